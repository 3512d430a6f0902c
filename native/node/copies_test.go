package node

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/frame"
)

// differingStores is what the log says of them.
const differingStores = "the stores of two nodes differ"

func TestAStoreThatDiffersIsNoticedByAllWhoSayWhoseItIs(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.astray = true
	c.startAll()
	c.leader()
	do(t, c.nodes[1], put("a", "1"))
	c.sameState()
	followed := make(chan error, 1)
	go func() { followed <- c.nodes[3].Follow(t.Context(), func(*kv.Store) {}) }()
	m := c.nodes[3].machine
	m.mu.Lock()
	m.store.Apply(put("a", "changed by a cosmic ray"), nil)
	m.mu.Unlock()
	do(t, c.nodes[1], put("b", "1"))
	for id := range c.peers {
		c.says(id, 3, ": its store differs from that of nodes 1, 2, which agree")
	}
	require.Contains(t, c.logs[1].String(), differingStores)
	require.Equal(t, paxos.NodeSet(0).With(1).With(2), c.nodes[3].Status().OtherStores)
	require.Equal(t, paxos.NodeSet(0).With(3), c.nodes[1].Status().WrongStores)

	// The cluster goes on without its answers.
	_, err := c.nodes[3].ReadLocal(get("a"))
	require.ErrorIs(t, err, ErrAstray)
	_, err = c.nodes[3].Do(t.Context(), put("b", "2"))
	require.ErrorIs(t, err, ErrAstray)
	do(t, c.nodes[1], put("b", "2"))
	require.ErrorIs(t, <-followed, ErrAstray)
	c.eventually("another to lead", func() bool {
		return c.nodes[1].Status().Role == paxos.Leader || c.nodes[2].Status().Role == paxos.Leader
	})

	// Its store is made anew from its log, as the log is the truth.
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

func TestStoresAreComparedAfterTheSameSlotOrNotAtAll(t *testing.T) {
	p := noPeers()
	p.cfg.Node, p.cfg.Logger = 1, slog.New(slog.DiscardHandler)
	k := &copies{cfg: p.cfg, peers: p, voters: paxos.NodeSet(0).With(1).With(2).With(3)}
	tell := func(id paxos.NodeID, slot paxos.Slot, hash uint64) {
		k.onHolds(id, &frame.Holds{Process: 7, Slot: slot, Hash: hash})
	}
	for s := paxos.Slot(100); s < 110; s++ {
		k.executed(s, uint64(s))
	}
	tell(2, 50, 1) // from before a snapshot
	tell(3, 112, 1)
	require.Zero(t, k.same|k.other)
	tell(3, 113, 113) // what was told before is not forgotten
	for s := paxos.Slot(110); s < 120; s++ {
		k.executed(s, uint64(s))
	}
	k.compare(3)
	require.Equal(t, paxos.NodeSet(0).With(3), k.other)
	require.Len(t, k.troubles(), 1)
	require.Contains(t, k.troubles()[0], "no majority tells")
	tell(2, 119, 119)
	require.Equal(t, paxos.NodeSet(0).With(2), k.same)
	require.Equal(t, paxos.NodeSet(0).With(3), k.wrong())

	// Another process read its disk again.
	k.onHolds(3, &frame.Holds{Process: 8, Slot: 119, Hash: 119})
	require.Empty(t, k.troubles())

	k.executed(1000, 1) // a snapshot
	tell(2, 119, 5)
	require.Zero(t, k.other)
	for s := paxos.Slot(1001); s < 1001+hashedSlots; s++ {
		k.executed(s, 1)
	}
	tell(2, 1000, 5)
	require.Zero(t, k.other, "it is too long ago")
}

func TestWithoutAMajorityTheAlarmStopsAllWrites(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, nil)
	c.astray = true
	c.startAll()
	c.leader()
	m := c.nodes[2].machine
	m.mu.Lock()
	m.store.Apply(put("a", "changed by a cosmic ray"), nil)
	m.mu.Unlock()
	do(t, c.nodes[1], put("b", "1"))
	c.says(1, 1, " differs from that of node 2, and no majority tells which is right")
	c.eventually("the alarm", func() bool { return c.nodes[1].Status().Store.Alarms.Corrupt == 6 })
	b, err := c.nodes[1].Do(t.Context(), put("b", "2"))
	require.NoError(t, err)
	var r kv.Response
	require.NoError(t, kv.DecodeResponse(b, &r))
	require.Equal(t, kv.Corrupt, r.Code)
}

func TestOnlyWhatANodeComparedItselfMakesItLeaveItsClients(t *testing.T) {
	p := noPeers()
	p.cfg.Node = 1
	k := &copies{cfg: p.cfg, peers: p, voters: paxos.NodeSet(0).With(1).With(2).With(3)}
	k.heard[3].Same = paxos.NodeSet(0).With(2) // as it was before its store changed
	k.other = paxos.NodeSet(0).With(3)
	require.Zero(t, k.wrong())
	k.same = paxos.NodeSet(0).With(2)
	require.Equal(t, paxos.NodeSet(0).With(3), k.wrong())
	k.same, k.other = 0, paxos.NodeSet(0).With(2).With(3)
	require.Equal(t, paxos.NodeSet(0).With(1), k.wrong())
}

func TestStoresThatWereNotComparedWithEachOtherRaiseNoAlarm(t *testing.T) {
	p := noPeers()
	p.cfg.Node, p.cfg.Logger = 1, slog.New(slog.DiscardHandler)
	raised := kv.Alarms{}
	k := &copies{cfg: p.cfg, peers: p, voters: paxos.NodeSet(0).With(1).With(2).With(3),
		readiness: newReadiness(), raise: func(a kv.Alarms) { raised = a }}
	judge := func() {
		for range 2 * maxUndecided {
			k.judge()
		}
	}
	for s := paxos.Slot(1); s < 20; s++ {
		k.executed(s, 1)
	}
	// The others have the same store, and do not reach each other.
	k.onHolds(2, &frame.Holds{Slot: 10, Hash: 2})
	k.onHolds(3, &frame.Holds{Slot: 11, Hash: 3})
	require.Equal(t, paxos.NodeSet(0).With(2).With(3), k.other)
	judge()
	require.Zero(t, raised)
	require.Zero(t, k.wrong())
	k.onHolds(2, &frame.Holds{Slot: 11, Hash: 3})
	require.Equal(t, paxos.NodeSet(0).With(1), k.wrong(), "both told of the same slot")

	k.onHolds(2, &frame.Holds{Slot: 12, Hash: 2, Other: paxos.NodeSet(0).With(3)})
	judge()
	require.EqualValues(t, 0b1110, raised.Corrupt, "all three differ")
}
