package tests

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestNodeSurvivesSIGHUPAndAClosedStderr(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	node := synod(t.Context(), append(c.arguments(1), "--peers", "1="+c.addrs[0].peer)...)
	reader, log, err := os.Pipe()
	require.NoError(t, err)
	defer log.Close()
	require.NoError(t, reader.Close())
	node.Stderr = log
	out, err := node.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, node.Start())
	_, err = bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)

	require.NoError(t, node.Process.Signal(syscall.SIGHUP))
	put(t, c.client(1), "k", "v")
	require.NoError(t, node.Process.Signal(syscall.SIGTERM))
	require.NoError(t, node.Wait())
}

func TestRemovedNodeClosesItsClientConnections(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	client := c.client()
	put(t, c.client(3), "k", "v")
	put(t, client, "k", "v")
	dial := func() net.Conn {
		conn, err := net.Dial("tcp", c.addrs[2].client)
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		require.NoError(t, conn.SetDeadline(time.Now().Add(waitLimit)))
		return conn
	}
	idle := dial()

	c.member(3, "remove", "3", "--wait=1m") // the node answers before it closes the connection
	_, err := idle.Read(make([]byte, 1))
	require.ErrorIs(t, err, io.EOF)
	require.Empty(t, get(c.addrs[2].client, "/version"))
	require.Contains(t, c.httpGet(3, "/healthz"), "was removed")
	for range 30 {
		_, err := client.Put(t.Context(), "k", "v")
		require.NoError(t, err)
	}
}

func TestSizeLimitRaisedAtBootstrapAppliesWhileANodeIsDown(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t, "--max-txn-ops", "1024")
	c.startAll()
	c.eventually("the feature level to rise", func() bool {
		return strings.Contains(c.nodes[0].log.String(), "uses a feature level")
	})
	require.NoError(t, c.stop(3))
	var puts []clientv3.Op
	for i := range 200 {
		puts = append(puts, clientv3.OpPut(fmt.Sprint(i), "v"))
	}
	client := c.client(1)
	retry(t, func(ctx context.Context) error {
		_, err := client.Txn(ctx).Then(puts...).Commit()
		return err
	})
}

func TestAdminCommandsConnectOverUnixSocketsWithOrWithoutTLS(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	dir, err := os.MkdirTemp("", "s") // the path of a socket must be short
	require.NoError(t, err)
	defer os.RemoveAll(dir)
	in := func(name string) string { return filepath.Join(dir, name) }
	peers := "1=" + c.addrs[0].peer
	_, log, code := run(t, "cert", "cluster", "--cluster", "test", "--dir", dir,
		"--peers", "1="+c.addrs[0].client)
	require.Zero(t, code, log)
	plain, secure := "unix:"+in("plain"), "unixs://"+in("secure")
	c.start(1, "--peers", peers, "--client-listen", plain+","+secure, "--client-cert-auth=false",
		"--cert-file", in("node-1.crt"), "--key-file", in("node-1.key"),
		"--trusted-ca-file", in("ca.crt"))

	for _, endpoint := range []string{plain, secure} {
		for _, command := range []string{"bench --total 1", "member list", "status"} {
			_, log, code := run(t, append(strings.Fields(command), "--endpoint", endpoint,
				"--cacert", in("ca.crt"))...)
			require.Zero(t, code, "%s at %s: %s", command, endpoint, log)
		}
	}
	require.Regexp(t, "WARN.*--client-cert-auth=false", c.nodes[0].log.String())
}
