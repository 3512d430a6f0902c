package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestReplicasAgreeThroughEveryFault checks the package's main guarantee under message loss,
// duplication, reordering, partitions, slow disks, and crashes that lose unsynced writes. All nodes
// must execute the same log in order, no chosen command may be lost, and no command may get two
// outcomes. The cluster must also make progress once the faults end (B-01, B-06, B-12 to B-17,
// B-21, B-24 to B-30).
func TestReplicasAgreeThroughEveryFault(t *testing.T) {
	first, seeds := seedRange(600)
	commands := 0
	for seed := first; seed < first+seeds; seed++ {
		commands += runChaosSeed(t, int64(seed))
	}
	require.Greater(t, commands, 20*seeds, "the runs must not be idle")
}

func runChaosSeed(t testing.TB, seed int64) int {
	sizes := []int{1, 2, 3, 3, 3, 4, 5, 5}
	w := newNetwork(t, sizes[seed%8], smallLimits(), seed)
	if seed%3 == 0 { // clusters with mixed rules must be safe too
		w.oldRules = NodeSet(w.rng.Intn(32))
	}
	return runChaos(w)
}

func runChaos(w *network) int {
	w.lossPercent, w.dupPercent = w.rng.Intn(25), w.rng.Intn(15)
	w.maxLatency = millisecond * Time(1+w.rng.Intn(20))
	w.maxSyncTime = millisecond * Time(1+w.rng.Intn(20))
	for range 60 {
		switch w.rng.Intn(12) {
		case 0:
			nd := w.nodes[w.rng.Intn(w.initialSize)]
			if nd.up {
				w.crash(nd)
			}
		case 1, 2:
			nd := w.nodes[w.rng.Intn(w.initialSize)]
			if !nd.up {
				w.start(nd)
			}
		case 3:
			side := NodeSet(w.rng.Intn(1 << w.initialSize))
			w.cut = func(a, b NodeID) bool { return side.Has(a) != side.Has(b) }
		case 4, 5:
			w.cut = nil
		default:
			for range w.rng.Intn(20) {
				nd := w.nodes[w.rng.Intn(w.initialSize)]
				if lead := w.leader(); lead != nil && w.rng.Intn(4) > 0 {
					nd = lead
				}
				if nd.up {
					w.propose(nd)
				}
				if w.rng.Intn(2) == 0 {
					w.step(w.now + millisecond)
				}
			}
		}
		w.run(w.randomDelay(60 * millisecond))
	}
	w.heal()
	w.requireAckedInLog()
	return len(w.acked)
}
