package robustness

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/framework/e2e"
	"go.uber.org/zap"

	"github.com/synodlab/synod/.ci/testenv"
)

func init() { testenv.DisableCache() }

const nodes = 3

// member presents a node as an e2e.EtcdProcess. etcd's test code calls only EndpointsGRPC.
type member struct {
	e2e.EtcdProcess
	address string
}

func (m *member) EndpointsGRPC() []string { return []string{m.address} }

// cluster is three Synod processes on this machine.
type cluster struct {
	t       *testing.T
	program string
	dir     string
	flags   [nodes][]string
	clients [nodes]string
	running [nodes]*exec.Cmd
	logs    [nodes]bytes.Buffer
}

func newCluster(t *testing.T) *cluster {
	program, err := filepath.Abs(filepath.Join("..", "..", "bin", "synod"))
	require.NoError(t, err)
	if p := os.Getenv("SYNOD"); p != "" {
		program = p
	}
	require.FileExists(t, program, "`make bin/synod` builds it")
	c := &cluster{t: t, program: program, dir: t.TempDir()}
	var peers []string
	var listen [nodes][3]string
	for i := range nodes {
		for j := range listen[i] {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			require.NoError(t, err)
			defer l.Close() // hold every port until the end, so that they are all different
			listen[i][j] = l.Addr().String()
		}
		peers = append(peers, fmt.Sprintf("%d=%s", i+1, listen[i][1]))
		c.clients[i] = listen[i][0]
	}
	for i := range nodes {
		c.flags[i] = []string{"serve", "--node", fmt.Sprint(i + 1), "--data-dir", c.data(i),
			"--peers", strings.Join(peers, ","), "--client-listen", listen[i][0],
			"--peer-listen", listen[i][1], "--http-listen", listen[i][2],
			// Avoid snapshots, because the test needs the whole log to find the chosen commands.
			"--snapshot-mib", "4096"}
	}
	t.Cleanup(c.stop)
	return c
}

func (c *cluster) data(i int) string { return filepath.Join(c.dir, fmt.Sprint(i+1)) }

func (c *cluster) start(which ...int) {
	for _, i := range which {
		cmd := exec.Command(c.program, c.flags[i]...)
		cmd.Stdout, cmd.Stderr = &c.logs[i], &c.logs[i]
		require.NoError(c.t, cmd.Start())
		c.running[i] = cmd
	}
}

// end sends a signal to the given nodes and waits for them to exit.
func (c *cluster) end(signal syscall.Signal, which ...int) {
	for _, i := range which {
		require.NoError(c.t, c.running[i].Process.Signal(signal))
	}
	for _, i := range which {
		_ = c.running[i].Wait() // Wait reports the signal as an error
		c.running[i] = nil
	}
}

func (c *cluster) stop() {
	for i, cmd := range c.running {
		if cmd != nil {
			c.end(syscall.SIGTERM, i)
		}
	}
	if c.t.Failed() {
		for i := range c.logs {
			c.t.Logf("node %d:\n%s", i+1, c.logs[i].String())
		}
	}
}

// leader waits until the cluster has a leader, and returns the leader's index.
func (c *cluster) leader() int {
	client, err := clientv3.New(clientv3.Config{Endpoints: c.clients[:], Logger: zap.NewNop()})
	require.NoError(c.t, err)
	defer client.Close()
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(20 * time.Millisecond) {
		for i := range nodes {
			ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
			status, err := client.Status(ctx, c.clients[i])
			cancel()
			if err == nil && status.Leader == status.Header.MemberId {
				return i
			}
		}
	}
	c.t.Fatal("no leader within a minute")
	return 0
}

// asEtcd wraps the cluster in the type that etcd's test code expects.
func (c *cluster) asEtcd() *e2e.EtcdProcessCluster {
	all := &e2e.EtcdProcessCluster{}
	for i := range nodes {
		all.Procs = append(all.Procs, &member{address: c.clients[i]})
	}
	return all
}
