package peer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/frame"
)

func TestStoreHashesAreComparedOnlyAtTheSameSlot(t *testing.T) {
	p := noPeers()
	k := &Copies{cfg: p.cfg, replica: p.replica, peers: p,
		voters: paxos.NodeSet(0).With(1).With(2).With(3)}
	tell := func(id paxos.NodeID, slot paxos.Slot, hash uint64) {
		k.OnHolds(id, &frame.Holds{Process: 7, Slot: slot, Hash: hash})
	}
	for s := paxos.Slot(100); s < 110; s++ {
		k.Executed(s, uint64(s))
	}
	tell(2, 50, 1) // too old: this node has no hash for the slot
	tell(3, 112, 1)
	require.Zero(t, k.same|k.other)
	tell(3, 113, 113) // a newer report does not replace the pending one
	for s := paxos.Slot(110); s < 120; s++ {
		k.Executed(s, uint64(s))
	}
	k.compare(3)
	require.Equal(t, paxos.NodeSet(0).With(3), k.other)
	require.Len(t, k.Troubles(), 1)
	require.Contains(t, k.Troubles()[0], "no majority")
	tell(2, 119, 119)
	require.Equal(t, paxos.NodeSet(0).With(2), k.same)
	require.Equal(t, paxos.NodeSet(0).With(3), k.Wrong())

	// The peer has restarted and rebuilt its state.
	k.OnHolds(3, &frame.Holds{Process: 8, Slot: 119, Hash: 119})
	require.Empty(t, k.Troubles())

	k.Executed(1000, 1) // skips slots, as installing a snapshot does
	tell(2, 119, 5)
	require.Zero(t, k.other)
	for s := paxos.Slot(1001); s < 1001+hashedSlots; s++ {
		k.Executed(s, 1)
	}
	tell(2, 1000, 5)
	require.Zero(t, k.other, "it is too long ago")
}

func TestDivergenceVerdictRequiresTheNodesOwnComparison(t *testing.T) {
	p := noPeers()
	k := &Copies{cfg: p.cfg, replica: p.replica, peers: p,
		voters: paxos.NodeSet(0).With(1).With(2).With(3)}
	k.heard[3].Same = paxos.NodeSet(0).With(2) // stale: node 3's state has changed since
	k.other = paxos.NodeSet(0).With(3)
	require.Zero(t, k.Wrong())
	k.same = paxos.NodeSet(0).With(2)
	require.Equal(t, paxos.NodeSet(0).With(3), k.Wrong())
	k.same, k.other = 0, paxos.NodeSet(0).With(2).With(3)
	require.Equal(t, paxos.NodeSet(0).With(1), k.Wrong())
}

func TestStoresThatWereNotComparedWithEachOtherRaiseNoAlarm(t *testing.T) {
	p := noPeers()
	machine := new(testCodec)
	k := &Copies{cfg: p.cfg, replica: p.replica, peers: p,
		voters: paxos.NodeSet(0).With(1).With(2).With(3)}
	p.cfg.Codec = machine
	judge := func() {
		for range 2 * maxUndecided {
			k.judge()
		}
	}
	for s := paxos.Slot(1); s < 20; s++ {
		k.Executed(s, 1)
	}
	// The peers have the same state, but cannot reach each other.
	k.OnHolds(2, &frame.Holds{Slot: 10, Hash: 2})
	k.OnHolds(3, &frame.Holds{Slot: 11, Hash: 3})
	require.Equal(t, paxos.NodeSet(0).With(2).With(3), k.other)
	judge()
	require.Zero(t, machine.diverged)
	require.Zero(t, k.Wrong())
	k.OnHolds(2, &frame.Holds{Slot: 11, Hash: 3})
	require.Equal(t, paxos.NodeSet(0).With(1), k.Wrong(), "both reported the same slot")

	k.OnHolds(2, &frame.Holds{Slot: 12, Hash: 2, Other: paxos.NodeSet(0).With(3)})
	judge()
	require.EqualValues(t, 0b1110, machine.diverged, "all three differ")
}
