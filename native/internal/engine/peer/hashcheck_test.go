package peer

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/internal/health"
)

func TestStateHashesOfDifferentSlotsAreNeverCompared(t *testing.T) {
	p := newTestPeers()
	k := &HashChecker{cfg: p.cfg, core: p.core, peers: p,
		voters: paxos.NodeSet(0).With(1).With(2).With(3)}
	report := func(id paxos.NodeID, slot paxos.Slot, hash uint64) {
		k.OnStateReport(id, &frame.StateReport{Process: 7, Slot: slot, Hash: hash})
	}
	for s := paxos.Slot(100); s < 110; s++ {
		k.Executed(s, uint64(s))
	}
	report(2, 50, 1) // too old: this node has no hash for the slot
	report(3, 112, 1)
	require.Zero(t, k.matchingPeers|k.differingPeers)
	report(3, 113, 113) // a newer report does not replace the pending one
	for s := paxos.Slot(110); s < 120; s++ {
		k.Executed(s, uint64(s))
	}
	k.compareWithPeer(3)
	require.Equal(t, paxos.NodeSet(0).With(3), k.differingPeers)
	require.Len(t, k.Conditions().Lines(), 1)
	require.Contains(t, k.Conditions().Lines()[0], "no majority")
	report(2, 119, 119)
	require.Equal(t, paxos.NodeSet(0).With(2), k.matchingPeers)
	require.Equal(t, paxos.NodeSet(0).With(3), k.Wrong())

	// The peer has restarted and rebuilt its state.
	k.OnStateReport(3, &frame.StateReport{Process: 8, Slot: 119, Hash: 119})
	require.Empty(t, k.Conditions().Lines())

	k.Executed(1000, 1) // skips slots, as a machine that is ahead of the log does
	report(2, 119, 5)
	require.Zero(t, k.differingPeers)
	for s := paxos.Slot(1001); s < 1001+stateHashHistoryLen; s++ {
		k.Executed(s, 1)
	}
	report(2, 1000, 5)
	require.Zero(t, k.differingPeers, "it is too long ago")
}

func TestNodeReportsDivergenceOnlyFromHashesThatItComparedItself(t *testing.T) {
	p := newTestPeers()
	k := &HashChecker{cfg: p.cfg, core: p.core, peers: p,
		voters: paxos.NodeSet(0).With(1).With(2).With(3)}
	k.peerReports[3].Same = paxos.NodeSet(0).With(2) // stale: node 3's state has changed since
	k.differingPeers = paxos.NodeSet(0).With(3)
	require.Zero(t, k.Wrong())
	k.matchingPeers = paxos.NodeSet(0).With(2)
	require.Equal(t, paxos.NodeSet(0).With(3), k.Wrong())
	k.matchingPeers, k.differingPeers = 0, paxos.NodeSet(0).With(2).With(3)
	require.Equal(t, paxos.NodeSet(0).With(1), k.Wrong())
}

func TestDivergenceAlarmWaitsUntilAllStateHashesAreCompared(t *testing.T) {
	p := newTestPeers()
	machine := new(testCodec)
	k := &HashChecker{cfg: p.cfg, core: p.core, peers: p,
		voters: paxos.NodeSet(0).With(1).With(2).With(3)}
	p.cfg.Codec, k.verdict.files = machine, new(storage.SideFiles)
	check := func() {
		for range 2 * maxHashChecksWithoutMajority {
			k.checkDivergence()
		}
	}
	for s := paxos.Slot(1); s < 20; s++ {
		k.Executed(s, 1)
	}
	// The peers have the same state, but cannot reach each other.
	k.OnStateReport(2, &frame.StateReport{Slot: 10, Hash: 2})
	k.OnStateReport(3, &frame.StateReport{Slot: 11, Hash: 3})
	require.Equal(t, paxos.NodeSet(0).With(2).With(3), k.differingPeers)
	check()
	require.Zero(t, machine.diverged)
	require.Zero(t, k.Wrong())
	k.OnStateReport(2, &frame.StateReport{Slot: 11, Hash: 3})
	require.Equal(t, paxos.NodeSet(0).With(1), k.Wrong(), "both reported the same slot")

	k.OnStateReport(2, &frame.StateReport{Slot: 12, Hash: 2, Other: paxos.NodeSet(0).With(3)})
	check()
	require.EqualValues(t, 0b1110, machine.diverged, "all three differ")
}

func TestVerdictDoesNotEndBecauseItsNodeIsTheOnlyVoter(t *testing.T) {
	p := newTestPeers()
	k := &HashChecker{cfg: p.cfg, core: p.core, peers: p, voters: paxos.NodeSet(0).With(1)}
	k.verdict.files = new(storage.SideFiles)
	k.verdict.inForce.Store(true)
	k.updateVerdict()
	require.True(t, k.Diverged())
	require.Contains(t, k.Conditions().Lines()[0], "no other voter is left")
}

// checkerOfThree returns the checker of node 1, whose hash is 1 after each slot below 20.
func checkerOfThree() *HashChecker {
	p := newTestPeers()
	k := &HashChecker{cfg: p.cfg, core: p.core, peers: p, voters: 0b1110, connected: 0b1100}
	for s := paxos.Slot(1); s < 20; s++ {
		k.Executed(s, 1)
	}
	return k
}

func TestMatchFromBeforeADifferenceIsNoVote(t *testing.T) {
	reports := map[paxos.NodeID]*frame.StateReport{2: {Slot: 10, Hash: 2}, 3: {Slot: 9, Hash: 1}}
	for _, order := range [][]paxos.NodeID{{2, 3}, {3, 2}} {
		k := checkerOfThree()
		for _, id := range order {
			k.OnStateReport(id, reports[id])
		}
		require.Zero(t, k.Wrong())
		require.True(t, k.MayBeWrong())

		k.OnStateReport(3, &frame.StateReport{Slot: 10, Hash: 1})
		k.OnStateReport(2, &frame.StateReport{Slot: 15, Hash: 2})
		require.Equal(t, paxos.NodeSet(0).With(2), k.Wrong(), "node 3 has passed the difference")
	}
}

func TestPeersMatchFromBeforeADifferenceIsNoVote(t *testing.T) {
	k := checkerOfThree()
	k.OnStateReport(2, &frame.StateReport{Slot: 10, Hash: 2, Same: 0b1010})
	k.OnStateReport(3, &frame.StateReport{Slot: 11, Hash: 3, Same: 0b0110})
	require.Zero(t, k.Wrong(), "both still report a match with this node too")
	k.OnStateReport(2, &frame.StateReport{Slot: 11, Hash: 2, Same: 0b1000, Other: 0b0010})
	require.Zero(t, k.Wrong(), "their hashes contradict the reported match")
	k.OnStateReport(2, &frame.StateReport{Slot: 12, Hash: 3, Same: 0b1000, Other: 0b0010})
	require.Equal(t, paxos.NodeSet(0).With(1), k.Wrong())
}

func TestLaggingNodeReportsThatItsPeersDiffer(t *testing.T) {
	k := checkerOfThree()
	k.OnStateReport(2, &frame.StateReport{Slot: 19, Hash: 1})
	k.OnStateReport(2, &frame.StateReport{Slot: 30, Hash: 2, Other: 0b1000})
	require.Len(t, k.Conditions(), 1)
	require.Equal(t, health.StatesDiffer, k.Conditions()[0].Name)
}

func TestWrongNodeBlamesOnlyPeersThatDifferFromTheMajority(t *testing.T) {
	k := checkerOfThree()
	k.OnStateReport(2, &frame.StateReport{Slot: 10, Hash: 2})
	k.OnStateReport(3, &frame.StateReport{Slot: 10, Hash: 2})
	k.OnStateReport(4, &frame.StateReport{Slot: 9, Hash: 3})
	require.Equal(t, paxos.NodeSet(0).With(1), k.Wrong())
	k.OnStateReport(4, &frame.StateReport{Slot: 10, Hash: 3})
	require.Equal(t, paxos.NodeSet(0).With(1).With(4), k.Wrong())
}

func TestReplacedStateIsNoEvidenceAgainstAPeer(t *testing.T) {
	// A snapshot of slot 20 leaves no gap after the last slot that was executed.
	for _, slot := range []paxos.Slot{20, 25} {
		k := checkerOfThree()
		k.OnStateReport(2, &frame.StateReport{Slot: 19, Hash: 2})
		k.Restored(slot, &base.Summary{Hash: 3})
		k.OnStateReport(3, &frame.StateReport{Slot: slot, Hash: 3})
		require.Zero(t, k.Wrong(), "node 2 differed only from the old state")

		k.OnStateReport(2, &frame.StateReport{Slot: 19, Hash: 2})
		require.Zero(t, k.Differing(), "the hash of slot 19 belongs to the old state")

		k.OnStateReport(2, &frame.StateReport{Slot: slot, Hash: 4})
		require.Equal(t, paxos.NodeSet(0).With(2), k.Wrong())
	}
}

func TestMatchWithAReplacedStateIsNoVote(t *testing.T) {
	k := checkerOfThree()
	k.OnStateReport(2, &frame.StateReport{Slot: 19, Hash: 1})
	k.Restored(20, &base.Summary{Hash: 3})
	require.Zero(t, k.Matching())
}

// checkWith runs one check of a node that can send to the given peers.
func checkWith(k *HashChecker, connected paxos.NodeSet) {
	k.updateReachability(connected)
	k.updateVerdict()
}

func TestNodeIsOutvotedByAVoterThatItCannotHear(t *testing.T) {
	for name, connected := range map[string]paxos.NodeSet{
		"no link to node 3":   0b0100,
		"no link from node 3": 0b1100,
	} {
		k := checkerOfThree()
		k.verdict.files = new(storage.SideFiles)
		k.OnStateReport(3, &frame.StateReport{Slot: 5, Hash: 1}) // before the link broke
		checkAfter := func(report frame.StateReport) {
			for range maxChecksWithoutReport + 1 {
				k.OnStateReport(2, &report)
				checkWith(k, connected)
			}
		}

		checkAfter(frame.StateReport{Slot: 10, Hash: 2, Same: 0b1000})
		require.False(t, k.Diverged(), "%s: node 2's match may precede the difference", name)

		checkAfter(frame.StateReport{Slot: 10, Hash: 2, Same: 0b1000, Other: 0b0010})
		require.True(t, k.Diverged(), name)
		require.Equal(t, paxos.NodeSet(0).With(1), k.Wrong(), name)

		// Node 3 has diverged from node 2 just afterwards, so no majority is left.
		checkAfter(frame.StateReport{Slot: 11, Hash: 2, Other: 0b1010})
		require.False(t, k.Diverged(), name)
	}
}

// Each node executes, reports and checks at its own pace. Nodes 2 and 3 lose their link at a random
// moment, or never. For a while, the reports of each node still list matches with the others.
func TestNodesThatAllDivergeAtOnceAreNotOutvoted(t *testing.T) {
	const steps, firstWrongSlot = 150, 28
	random := rand.New(rand.NewPCG(1, 1))
	for range 300 {
		var nodes [4]*HashChecker
		for id := paxos.NodeID(1); id <= 3; id++ {
			nodes[id] = checkerOfThree()
			nodes[id].cfg.Node = id
			nodes[id].verdict.files = new(storage.SideFiles)
		}
		linkBreaksAt := random.IntN(steps / 2)
		if random.IntN(4) == 0 {
			linkBreaksAt = steps
		}

		for step := range steps {
			id := paxos.NodeID(1 + random.IntN(3))
			k := nodes[id]
			for range random.IntN(3) {
				hash := uint64(1)
				if k.lastSlot+1 >= firstWrongSlot {
					hash += uint64(id)
				}
				k.Executed(k.lastSlot+1, hash)
			}

			peers := k.voters.Without(id)
			if step >= linkBreaksAt && id != 1 {
				peers = 0b0010
			}
			report := frame.StateReport{Slot: k.lastSlot, Hash: k.hashes[k.lastSlot],
				Same: k.matchingPeers, Other: k.differingPeers}
			for peer := peers.Next(0); peer != paxos.NoNode; peer = peers.Next(peer + 1) {
				nodes[peer].OnStateReport(id, &report)
				k.compareWithPeer(peer)
			}
			checkWith(k, peers)
			require.False(t, k.Diverged(), "node %d", id)
		}
		for _, k := range nodes[1:] {
			require.NotZero(t, k.Differing())
		}
	}
}

func TestLastReportOfAStoppedVoterIsNoVote(t *testing.T) {
	k := checkerOfThree()
	k.OnStateReport(3, &frame.StateReport{Slot: 10, Hash: 2})
	k.OnStateReport(2, &frame.StateReport{Slot: 10, Hash: 2, Other: 0b0010})
	k.updateReachability(0b0100)
	require.Zero(t, k.Wrong())
}

// A peer's match may date from before the difference.
func TestPeersMatchIsNoVoteWhileThatVoterReportsItself(t *testing.T) {
	k := checkerOfThree()
	k.verdict.files = new(storage.SideFiles)
	for range 2 * maxChecksWithoutReport {
		k.OnStateReport(2, &frame.StateReport{Slot: 10, Hash: 2, Same: 0b1000, Other: 0b0010})
		k.OnStateReport(3, &frame.StateReport{Slot: 9, Hash: 1})
		checkWith(k, 0b1100)
	}
	require.False(t, k.Diverged())
}

func TestOnlyANodeItselfSaysThatItServesNoClients(t *testing.T) {
	right := checkerOfThree()
	right.OnStateReport(2, &frame.StateReport{Slot: 10, Hash: 1})
	right.OnStateReport(3, &frame.StateReport{Slot: 10, Hash: 2})
	require.Equal(t, health.PeerDiverged, right.Conditions()[0].Name)
	require.NotContains(t, right.Conditions()[0].What, "serves")
	require.NotContains(t, health.PeerDiverged.New().What, "serves")

	wrong := checkerOfThree()
	wrong.OnStateReport(2, &frame.StateReport{Slot: 10, Hash: 2})
	wrong.OnStateReport(3, &frame.StateReport{Slot: 10, Hash: 2})
	require.Contains(t, wrong.Conditions()[0].What, "serves no clients")
}

func TestEveryRemedyForAnOutvotedNodeKeepsItsDirectory(t *testing.T) {
	all := health.Set{health.Diverged.New(), health.PeerDiverged.New()}
	for _, voters := range []paxos.NodeSet{0b0010, 0b1110} {
		k := checkerOfThree()
		k.voters = voters
		k.verdict.inForce.Store(true)
		all.Add(k.Conditions()...)
	}
	require.Len(t, all, 4)
	for _, c := range all {
		for _, hasLeader := range []bool{false, true} {
			require.Regexp(t, "(?i)keep its (old )?directory", c.At(1, hasLeader).Do)
		}
	}
}
