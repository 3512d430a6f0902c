package node

import (
	"errors"
	"fmt"
	"testing"
	"time"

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

func TestNodesThatAllDivergeAtOnceRaiseTheAlarmAndStillAnswer(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.expectDivergence = true
	c.startAll()
	leader := c.leader()
	// A node that still lagged would diverge in an earlier slot, and would rightly be outvoted.
	do(t, c.nodes[leader], put("a", "1"))
	c.awaitSameState()
	for id, n := range c.nodes {
		n.machine.mu.Lock()
		n.machine.store.Apply(put("a", fmt.Sprint("changed at node ", id)), nil)
		n.machine.mu.Unlock()
	}
	_, _ = c.nodes[leader].Do(t.Context(), put("b", "1")) // a brief verdict may refuse it
	for _, n := range c.nodes {
		c.eventually("the alarm, and an answer", func() bool {
			_, err := n.ReadLocal(get("a"))
			return err == nil && n.Status().Store.Alarms.Corrupt != 0
		})
	}
}

// Node 1 goes back to an old copy, and continues with node 3, which was down. Node 2 then refuses
// node 1, so it can compare its state with only one of the two that outvote it.
func TestOutvotedNodeStopsServingAlthoughItRefusesAVoter(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.expectDivergence = true
	c.startAll()
	do(t, c.nodes[c.leader()], put("a", "1"))
	c.awaitSameState()
	c.stop(3)
	c.stop(1)
	old := c.copyDirs(1)
	c.start(1)
	c.writeDurably(2)
	c.stop(2)
	c.stop(1)

	c.restoreDirs(old)
	c.start(1, 3)
	c.fill(3, 100, 20)
	// Node 2 could not follow node 1, which may win an election at any time on a busy machine.
	makeNode3Lead := func() bool {
		_, err := c.nodes[3].Change(t.Context(), Change{Op: Lead, Node: 3, Wait: 5 * time.Second})
		return err == nil
	}
	c.eventually("node 3 to lead", makeNode3Lead)
	c.start(2)
	c.awaitHealthMessage(2, 1, lostRecordsMessage)
	c.eventually("node 2 to stop serving", func() bool {
		makeNode3Lead()
		_, err := c.nodes[2].ReadLocal(get("a"))
		return errors.Is(err, ErrAstray)
	})
	do(t, c.nodes[3], put("b", "1"))
}
