package etcd

import (
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/node"
)

func TestWritesThatRequireALeaderSucceedDuringLeadershipTransfer(t *testing.T) {
	t.Parallel()
	peers, servers := map[paxos.NodeID]string{}, map[paxos.NodeID]*httptest.Server{}
	for id := paxos.NodeID(1); id <= 2; id++ {
		servers[id] = httptest.NewUnstartedServer(nil)
		peers[id] = servers[id].Listener.Addr().String()
		t.Cleanup(servers[id].Close)
	}
	var member Node
	for id, server := range servers {
		n, err := node.Open(node.Config{Dir: t.TempDir(), Cluster: "test", Node: id, Peers: peers,
			SegmentBytes: 16 << 20, Election: 4 * time.Second, Beat: 100 * time.Millisecond})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, n.Close()) })
		server.Config.Handler, member = n.Peers(), FromNode(n)
		server.Start()
	}
	client := serve(t, member)
	_, err := client.Put(t.Context(), "k", "v")
	require.NoError(t, err)

	var writers sync.WaitGroup
	var done atomic.Bool
	defer writers.Wait()
	defer done.Store(true)
	for range 8 {
		writers.Go(func() {
			for ok := true; ok && !done.Load(); {
				_, err := client.Put(clientv3.WithRequireLeader(t.Context()), "k", "v")
				ok = assert.NoError(t, err)
			}
		})
	}
	for i := range uint64(10) {
		require.NoError(t, member.Lead(t.Context(), 1+i%2))
		_, err := client.Put(t.Context(), "k", "v")
		require.NoError(t, err)
	}
}
