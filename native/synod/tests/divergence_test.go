package tests

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// newDivergedCluster starts a cluster in which some stores have their own value for "greeting".
func newDivergedCluster(t *testing.T, wrong ...int) *processCluster {
	c := newProcessCluster(t)
	c.startAll()
	put(t, c.client(), "greeting", "hello")
	for n := 1; n <= clusterSize; n++ {
		c.requireGreeting(n)
	}
	for n := 1; n <= clusterSize; n++ {
		require.NoError(t, c.stop(n))
	}
	for _, n := range wrong {
		c.corruptStore(n)
	}
	c.startAll()
	return c
}

// corruptStore gives a stopped node a snapshot with a write that is not in the log.
func (c *processCluster) corruptStore(number int) {
	id := paxos.NodeID(number)
	n, err := node.Open(node.Config{Dir: c.dataDir(number), Cluster: "test", Node: id,
		Peers: map[paxos.NodeID]string{id: c.addrs[number-1].peer}, SegmentBytes: 8 << 20,
		Logger: slog.New(slog.DiscardHandler)})
	require.NoError(c.t, err)
	e := engine.Of(n)
	require.NoError(c.t, e.ReadStale(c.t.Context(), func() {
		m := e.Machine()
		m.BeginBatch()
		defer m.EndBatch()
		m.Apply(e.Status().Applied, &paxos.Entry{Kind: paxos.Value, Client: 15, Seq: 1,
			Data: kv.AppendRequest(nil, &kv.Request{Op: kv.OpPut,
				Put: kv.Put{Key: []byte("greeting"), Value: fmt.Append(nil, number)}})}, false)
	}))
	require.NoError(c.t, e.Rewrite(c.t.Context()))
	require.NoError(c.t, n.Close())
}

func (c *processCluster) requireGreeting(number int, options ...clientv3.OpOption) {
	client := c.client(number)
	retry(c.t, func(ctx context.Context) error {
		r, err := client.Get(ctx, "greeting", options...)
		if err == nil {
			require.Equal(c.t, "hello", string(r.Kvs[0].Value))
		}
		return err
	})
}

// This test follows the advice in docs/troubleshooting.md.
func TestAdviceForStoresWithoutAMajorityLeadsToAWorkingCluster(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newDivergedCluster(t, 1, 3)
	for n := 1; n <= clusterSize; n++ {
		c.eventually("the advice", func() bool {
			return strings.Contains(c.httpGet(n, "/healthz"), "restore that backup as a new")
		})
	}
	client := c.client(2)
	c.eventually("the alarm", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
		defer cancel()
		_, err := client.Put(ctx, "other", "")
		return err != nil && strings.Contains(err.Error(), "corrupt")
	})
	c.requireGreeting(2, clientv3.WithSerializable())
	file := filepath.Join(c.dir, "backup")
	requireExit(t, 0, "backup", file, "--endpoint", c.addrs[1].client)

	for n := 1; n <= clusterSize; n++ {
		c.kill(n)
		require.NoError(t, os.RemoveAll(c.dataDir(n)))
	}
	requireExit(t, 0, "restore", file, "--data-dir", c.dataDir(1), "--cluster", "test")
	c.startAll()
	c.member(1, "add", "2", "--wait", "1m")
	c.member(1, "add", "3", "--wait", "1m")
	for n := 1; n <= clusterSize; n++ {
		put(t, c.client(n), "other", "value")
		c.requireGreeting(n)
	}
}

func TestRestoreRefusesAnOutvotedSurvivor(t *testing.T) {
	t.Parallel()
	c := newDivergedCluster(t, 3)
	verdict := filepath.Join(c.dataDir(3), datafile.Verdict)
	c.eventually("the verdict", func() bool { _, err := os.Stat(verdict); return err == nil })
	c.kill(3)
	restore := []string{"restore", "--survivor", c.dataDir(3), "--data-dir", t.TempDir()}
	require.Contains(t, requireExit(t, cli.ExitBad, restore...), "delete its file DIVERGED")
	require.NoError(t, os.Remove(verdict))
	require.Contains(t, requireExit(t, cli.ExitBad, restore...), "add --accept-loss")
}

func TestOutvotedNodeServesNobodyWithOrWithoutRedirection(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newDivergedCluster(t, 3)
	verdict := filepath.Join(c.dataDir(3), datafile.Verdict)
	c.eventually("the verdict", func() bool { _, err := os.Stat(verdict); return err == nil })
	for _, flag := range []string{"--redirect-clients=false", "--redirect-clients"} {
		c.kill(3)
		c.start(3, flag)
		client := c.client(3)
		watch := make(chan clientv3.WatchResponse, 1)
		go func() { watch <- <-client.Watch(t.Context(), "greeting", clientv3.WithRev(1)) }()
		for _, op := range []clientv3.Op{clientv3.OpGet("greeting", clientv3.WithSerializable()),
			clientv3.OpGet("greeting"), clientv3.OpPut("other", "")} {
			ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
			_, err := client.Do(ctx, op)
			cancel()
			require.ErrorContains(t, err, node.ErrAstray.Error(), flag)
		}
		require.Empty(t, watch, flag)
	}
	all := c.client()
	for range 2 * clusterSize {
		_, err := all.Put(t.Context(), "other", "")
		require.NoError(t, err)
	}
}
