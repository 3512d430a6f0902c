package paxos

import (
	"fmt"
	"slices"
	"testing"

	"github.com/synodlab/synod/.ci/testenv"
)

// These tests enumerate the stable networks in which some node has two-way links to a majority.

const (
	// testElection is the election timeout of configOf.
	testElection = 100 * millisecond
	// partitionRecovery is the time after which a partitioned cluster must have its final leader.
	partitionRecovery = 6 * testElection
	// partitionObservation is how long that leader must then answer every write and read.
	partitionObservation = 6 * testElection
)

// A topology has one bit for each direction of each link, which is set if messages arrive.
type topology struct{ nodes, links int }

func (g topology) bit(from, to int) int {
	if to > from {
		to--
	}
	return 1 << (from*(g.nodes-1) + to)
}

func (g topology) carries(from, to int) bool { return from == to || g.links&g.bit(from, to) != 0 }

func (g topology) String() (text string) {
	for from := range g.nodes {
		for to := range g.nodes {
			if !g.carries(from, to) {
				text += fmt.Sprintf(" %d>%d", from, to)
			}
		}
	}
	return "cut links:" + text
}

func (g topology) connectsAMajority() bool {
	for hub := range g.nodes {
		reached := 0
		for n := range g.nodes {
			if g.carries(hub, n) && g.carries(n, hub) {
				reached++
			}
		}
		if 2*reached > g.nodes {
			return true
		}
	}
	return false
}

func (g topology) renumbered(ids []int) (links int) {
	for from := range g.nodes {
		for to := range g.nodes {
			if from != to && g.carries(from, to) {
				links |= g.bit(ids[from], ids[to])
			}
		}
	}
	return links
}

// numberings returns the orders of the nodes that begin with node 0.
func numberings(nodes int) (all [][]int) {
	if nodes == 1 {
		return [][]int{{0}}
	}
	for _, ids := range numberings(nodes - 1) {
		for at := 1; at < nodes; at++ {
			all = append(all, slices.Insert(slices.Clone(ids), at, nodes-1))
		}
	}
	return all
}

// topologies returns the networks that connect a majority, but only one of those that the given
// numberings turn into each other.
func topologies(nodes int, equivalent [][]int) (all []topology) {
	seen := make([]bool, 1<<(nodes*(nodes-1)))
	for links := range seen {
		if g := (topology{nodes, links}); !seen[links] && g.connectsAMajority() {
			all = append(all, g)
			for _, ids := range equivalent {
				seen[g.renumbered(ids)] = true
			}
		}
	}
	return all
}

// statesBeforePartition holds the steps that lead to each starting state.
var statesBeforePartition = map[string]func(*network){
	"cold":   func(*network) {},
	"leader": (*network).electNode0,
	"lagging minority": func(w *network) {
		w.electNode0()
		var away NodeSet
		for range len(w.nodes) / 2 {
			away = away.With(w.anyFollower().id)
		}
		w.cutOff(away)
		w.commit(2 * w.limits.Window)
	},
	"higher ballot": func(w *network) {
		w.electNode0()
		nd := w.anyFollower()
		w.cutOff(NodeSet(0).With(nd.id))
		nd.r.Campaign()
		w.drain(nd)
		w.run(5 * millisecond)
	},
	"transfer": func(w *network) {
		w.electNode0()
		w.propose(w.nodes[0])
		w.transferLeader(w.nodes[0], w.anyFollower().id)
		w.run(w.randomDelay(4 * millisecond))
	},
}

func (w *network) electNode0() {
	w.nodes[0].r.Campaign()
	w.drain(w.nodes[0])
	w.run(testElection/2 + w.randomDelay(testElection/2))
	w.must(w.leader() == w.nodes[0], "node 0 does not lead")
}

func (w *network) anyFollower() *simNode { return w.nodes[1+w.rng.Intn(len(w.nodes)-1)] }

func (w *network) cutOff(nodes NodeSet) {
	w.cut = func(from, to NodeID) bool { return nodes.Has(from) || nodes.Has(to) }
}

// requireProgressIn applies a topology, and requires that one leader soon serves without a pause.
func (w *network) requireProgressIn(g topology) {
	w.cut = func(from, to NodeID) bool { return !g.carries(int(from), int(to)) }
	idle := w.rng.Intn(2) == 0
	for end := w.now + partitionRecovery; w.now < end; w.run(testElection / 2) {
		if lead := w.leader(); lead != nil && !idle {
			w.propose(lead)
		}
	}
	lead := w.leader()
	w.must(lead != nil, "no leader; %v", g)
	ballot := lead.r.Ballot()
	for end := w.now + partitionObservation; w.now < end; {
		reads := w.reads
		w.propose(lead)
		w.read(lead)
		w.run(testElection)
		w.must(lead.r.Ballot() == ballot, "the leader changes; %v", g)
		w.must(w.acked[w.seq] != 0 && w.reads > reads, "the leader does not answer; %v", g)
	}
}

func checkTopologies(t *testing.T, all []topology, seeds int) {
	t.Logf("%d networks", len(all))
	for name, prepare := range statesBeforePartition {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range seeds * len(all) {
				g := all[seed/seeds]
				w := newNetwork(t, g.nodes, smallLimits(), int64(seed))
				w.fifo = true
				for _, nd := range w.nodes {
					w.crash(nd)
					w.start(nd)
				}
				w.run(2 * millisecond)
				prepare(w)
				w.requireProgressIn(g)
			}
		})
	}
}

func TestThreeNodesProgressInEveryPartialPartition(t *testing.T) {
	testenv.Slow(t)
	checkTopologies(t, topologies(3, nil), 16)
}

// Five nodes have a million networks, so take one for each shape and position of the leader.
func TestFiveNodesProgressInEveryPartialPartition(t *testing.T) {
	testenv.Soak(t)
	checkTopologies(t, topologies(5, numberings(5)), 1)
}
