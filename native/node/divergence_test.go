package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
)

// divergenceMessage is the log message for diverged stores.
const divergenceMessage = "the states of two nodes differ"

func TestDivergedStoreIsIdentifiedByEveryNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.expectDivergence = true
	c.startAll()
	c.leader()
	do(t, c.nodes[1], put("a", "1"))
	c.awaitSameState()
	c.eventually("node 3 to be ready", func() bool { return c.nodes[3].Status().Ready })
	followed := make(chan error, 1)
	go func() { followed <- c.nodes[3].Follow(t.Context(), func(*kv.Store) {}) }()
	m := c.nodes[3].machine
	m.mu.Lock()
	m.store.Apply(put("a", "changed by a cosmic ray"), nil)
	m.mu.Unlock()
	do(t, c.nodes[1], put("b", "1"))
	for id := range c.peers {
		c.awaitHealthMessage(id, 3, ": its state differs from that of nodes 1, 2, which agree")
	}
	c.awaitLog(1, divergenceMessage)
	// These fields are updated twice a second, whereas a warning may appear in between.
	c.eventually("nodes 1 and 3 to compare the stores", func() bool {
		return c.nodes[3].Status().OtherStores == paxos.NodeSet(0).With(1).With(2) &&
			c.nodes[1].Status().WrongStores == paxos.NodeSet(0).With(3) &&
			c.nodes[3].Status().WrongStores == paxos.NodeSet(0).With(3)
	})

	// The cluster continues, but this node serves no clients.
	_, err := c.nodes[3].ReadLocal(get("a"))
	require.ErrorIs(t, err, ErrAstray)
	_, err = c.nodes[3].Do(t.Context(), put("b", "2"))
	require.ErrorIs(t, err, ErrAstray)
	do(t, c.nodes[1], put("b", "2"))
	require.ErrorIs(t, <-followed, ErrAstray)
	c.eventually("another to lead", func() bool {
		return c.nodes[1].Status().Role == paxos.Leader || c.nodes[2].Status().Role == paxos.Leader
	})

	// A restart rebuilds the store from the log, which is still correct.
	c.stop(3)
	c.start(3)
	c.eventually("all to agree", func() bool {
		for _, n := range c.nodes {
			if s := n.Status(); s.OtherStores != 0 || len(s.Troubles) > 0 {
				return false
			}
		}
		return true
	})
}

func TestDivergenceWithoutAMajorityStopsAllWrites(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, nil)
	c.expectDivergence = true
	c.startAll()
	c.leader()
	m := c.nodes[2].machine
	m.mu.Lock()
	m.store.Apply(put("a", "changed by a cosmic ray"), nil)
	m.mu.Unlock()
	do(t, c.nodes[1], put("b", "1"))
	c.awaitHealthMessage(1, 1, " differs from that of node 2, and no majority")
	c.eventually("the alarm", func() bool { return c.nodes[1].Status().Store.Alarms.Corrupt == 6 })
	b, err := c.nodes[1].Do(t.Context(), put("b", "2"))
	require.NoError(t, err)
	var r kv.Response
	require.NoError(t, kv.DecodeResponse(b, &r))
	require.Equal(t, kv.Corrupt, r.Code)
}
