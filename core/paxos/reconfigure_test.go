package paxos

import (
	"math/rand"
	"os"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestReplicasAgreeThroughEveryReconfiguration extends TestReplicasAgreeThroughEveryFault with
// membership changes, wiped disks, snapshots, leadership transfers and reads (B-05, B-11, B-33,
// B-34, B-38 to B-41, B-44 to B-47).
func TestReplicasAgreeThroughEveryReconfiguration(t *testing.T) {
	first, seeds := seedRange(300)
	var sum runTotals
	for seed := first; seed < first+seeds; seed++ {
		w := newNetwork(t, 1+seed%4, largeLimits(), int64(seed))
		if seed%3 == 2 {
			w.lease = 150 * millisecond
			w.restartEmpty()
		}
		for len(w.nodes) < 6 {
			w.start(w.addNode(DiskID{byte(len(w.nodes) + 1)}))
		}
		runMembershipChurn(w)
		sum.add(w)
	}
	sum.requireActivity(t, seeds, 10, 5, 3)
	require.Greater(t, sum.leaseReads, seeds)
}

// TestReplicasAgreeInEveryKindOfCluster checks agreement in random clusters with one to seven
// founders, up to twelve nodes, any valid quorum sizes, and random limits. It also injects clock
// jumps, pauses and one-way links (B-50, B-52).
func TestReplicasAgreeInEveryKindOfCluster(t *testing.T) {
	first, seeds := seedRange(200)
	var sum runTotals
	for seed := first; seed < first+seeds; seed++ {
		rng := rand.New(rand.NewSource(int64(seed) + 1<<32))
		w := newNetworkFromSpec(t, randomSpec(rng), int64(seed))
		w.clockFaults, w.maxCommandBytes = true, w.limits.EntryBytes
		for more := 1 + rng.Intn(5); more > 0; more-- {
			w.start(w.addNode(DiskID{byte(len(w.nodes) + 1)}))
		}
		runMembershipChurn(w)
		sum.add(w)
	}
	sum.requireActivity(t, seeds, 5, 1, 1)
}

// restartEmpty restarts all nodes with empty logs and the network's current settings.
func (w *network) restartEmpty() {
	w.queue = nil
	for _, nd := range w.nodes {
		nd.log, nd.durableRecords = nil, 0
		w.start(nd)
	}
}

// seedRange returns the first seed and the number of seeds to run. With -short, it returns a
// quarter of the given number. PAXOS_FIRST and PAXOS_SEEDS override the defaults.
func seedRange(seeds int) (first, n int) {
	if testing.Short() {
		seeds /= 4
	}
	if s := os.Getenv("PAXOS_SEEDS"); s != "" {
		seeds, _ = strconv.Atoi(s)
	}
	first, _ = strconv.Atoi(os.Getenv("PAXOS_FIRST"))
	return first, seeds
}

// runTotals adds up the activity of several runs.
type runTotals struct{ commands, reads, leaseReads, configChanges, events int }

func (s *runTotals) add(w *network) {
	s.commands += len(w.acked)
	s.reads += w.reads
	s.leaseReads += w.leaseReads
	s.configChanges += len(w.chosenConfigs) - 1
	s.events += w.events
}

// requireActivity checks that the runs were not idle, by requiring a minimum average number of
// commands, reads and configurations per run.
func (s *runTotals) requireActivity(t *testing.T, runs, commands, reads, eras int) {
	t.Logf("%d runs: %d commands, %d reads, %d configurations, %d events", runs, s.commands,
		s.reads, s.configChanges, s.events)
	require.Greater(t, s.commands, commands*runs)
	require.Greater(t, s.reads, reads*runs)
	require.Greater(t, s.configChanges, eras*runs)
}

func randomSpec(rng *rand.Rand) clusterSpec {
	n := 1 + rng.Intn(7)
	g := clusterSpec{initialSize: n}
	if rng.Intn(3) > 0 {
		g.acceptQuorum = 1 + rng.Intn(n)
		g.prepareQuorum = n + 1 - g.acceptQuorum + rng.Intn(g.acceptQuorum)
	}
	l := &g.limits
	l.Window = 1 << rng.Intn(5)
	l.BatchEntries = 1 + rng.Intn(min(l.Window, 4))
	l.EntryBytes = 20 + rng.Intn(100) // may be smaller than a configuration
	l.WindowBytes = l.EntryBytes * (2 + rng.Intn(3))
	l.BatchBytes = l.EntryBytes + rng.Intn(l.WindowBytes-l.EntryBytes+1)
	return g
}

// runMembershipChurn runs the cluster under a random mix of faults, membership changes, commands
// and reads.
func runMembershipChurn(w *network) {
	w.lossPercent, w.dupPercent = w.rng.Intn(20), w.rng.Intn(10)
	w.maxLatency = millisecond * Time(1+w.rng.Intn(15))
	w.maxSyncTime = millisecond * Time(1+w.rng.Intn(15))
	for range 80 {
		nd := w.nodes[w.rng.Intn(len(w.nodes))]
		lead := w.leader()
		switch w.rng.Intn(16) {
		case 0:
			if nd.up {
				w.crash(nd)
			}
		case 1, 2:
			if !nd.up {
				w.start(nd)
			}
		case 3:
			side := NodeSet(w.rng.Intn(1 << len(w.nodes)))
			w.cut = func(a, b NodeID) bool { return side.Has(a) != side.Has(b) }
		case 4, 5:
			w.cut = nil
		case 6:
			if w.mayWipe(nd) {
				w.wipe(nd)
				w.start(nd)
			}
		case 7, 8, 9:
			if lead != nil {
				w.reconfigureRandomly(lead)
			}
		case 10:
			if nd.up {
				w.checkpoint(nd)
			}
		case 11:
			if lead != nil {
				w.transferLeader(lead, nd.id)
			}
		default:
			for range w.rng.Intn(12) {
				if nd.up && w.rng.Intn(3) == 0 {
					w.propose(nd)
				}
				if lead != nil && lead.up {
					w.propose(lead)
				}
				for _, other := range w.nodes {
					if other.up && other.r.Role() == Leader {
						w.read(other)
					}
				}
				w.step(w.now + millisecond)
			}
		}
		if w.clockFaults {
			w.injectSilentFault(w.nodes[w.rng.Intn(len(w.nodes))])
		}
		w.run(w.randomDelay(60 * millisecond))
	}
	w.heal()
	w.requireAckedInLog()
}

// mayWipe reports whether the cluster can afford to lose nd's disk. Every configuration that may
// still be needed must keep its quorums, and the other voters must be up to date and have synced
// their logs.
func (w *network) mayWipe(nd *simNode) bool {
	var newest *simNode
	for _, other := range w.nodes {
		if newest == nil || other.r.Prefix() > newest.r.Prefix() {
			newest = other
		}
	}
	members := newest.r.Era().Members
	for v := members.Voters().Next(0); v != NoNode; v = members.Voters().Next(v + 1) {
		other := w.nodes[v]
		if other != nd && other.disk == members.Disk(v) && (!other.up ||
			other.r.Prefix() < newest.r.Prefix() || other.durableRecords < len(other.log)) {
			return false
		}
	}
	needed := append([]Governed(nil), newest.r.Governing(nil)...)
	for _, g := range w.proposedConfigs {
		if g.Era >= newest.r.Era().Era {
			needed = append(needed, g)
		}
	}
	for _, g := range needed {
		m := g.Members
		lost := 0
		for v := m.Voters().Next(0); v != NoNode; v = m.Voters().Next(v + 1) {
			if w.nodes[v].disk != m.Disk(v) || v == nd.id {
				lost++
			}
		}
		named := m.Disk(nd.id) == nd.disk
		if named && m.Voters().Len()-lost < max(m.Prepare(), m.Accept()) {
			return false
		}
	}
	return true
}

// reconfigureRandomly proposes a configuration with random voters and quorum sizes.
func (w *network) reconfigureRandomly(lead *simNode) {
	n := min(1+w.rng.Intn(5), len(w.nodes))
	ids := w.rng.Perm(len(w.nodes))[:n]
	var set []NodeID
	for _, id := range ids {
		set = append(set, NodeID(id))
	}
	accept := 1 + w.rng.Intn(n)
	if w.rng.Intn(2) == 0 {
		accept = n/2 + 1
	}
	w.reconfigure(lead, n+1-accept, accept, set...)
}

// injectSilentFault may inject a fault that other nodes cannot detect directly: a clock jump, a
// pause, or a partial loss of connectivity.
func (w *network) injectSilentFault(nd *simNode) {
	switch w.rng.Intn(12) {
	case 0:
		nd.clockOffset += w.randomDelay(1000 * millisecond)
	case 1:
		nd.clockOffset += w.randomDelay(30 * millisecond)
	case 2, 3:
		nd.pausedUntil = w.now + w.randomDelay(300*millisecond)
	case 4:
		deaf := nd.id
		w.cut = func(_, to NodeID) bool { return to == deaf }
	case 5:
		from, to := nd.id, NodeID(w.rng.Intn(len(w.nodes)))
		w.cut = func(a, b NodeID) bool { return a == from && b == to }
	case 6:
		hub := nd.id
		w.cut = func(a, b NodeID) bool { return a != hub && b != hub }
	}
}
