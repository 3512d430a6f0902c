package protocols

import "github.com/synodlab/synod/core/sim"

// responders is the set of nodes that have answered a request.
//
// Paxos relies on the fact that any two majorities of the same nodes share a node. A proposer that
// asks a majority therefore hears from at least one node that took part in any earlier decision
// (K-11, M-50). A minority may know nothing about that decision (L-15).
type responders struct {
	nodes    uint64 // set of nodes
	messages int    // number of answers, duplicates included
}

func (q *responders) add(from sim.Node) { q.nodes, q.messages = q.nodes|1<<from, q.messages+1 }

// hasAtLeast reports whether at least needed distinct nodes have answered.
func (q *responders) hasAtLeast(needed int) bool { return q.size() >= needed }

// hasQuorum is like hasAtLeast, but if byMessage is set it counts messages instead of nodes. That
// rule is deliberately wrong: one node's answer and its duplicate can then form a majority (B-17).
func (q *responders) hasQuorum(needed int, byMessage bool) bool {
	if byMessage {
		return q.messages >= needed
	}
	return q.hasAtLeast(needed)
}

// hasMajorityOf reports whether more than half of members have answered.
func (q *responders) hasMajorityOf(members uint64) bool {
	among := responders{nodes: q.nodes & members}
	all := responders{nodes: members}
	return members != 0 && among.size()*2 > all.size()
}

// size returns how many nodes have answered.
func (q *responders) size() (n int) {
	for rest := q.nodes; rest != 0; rest &= rest - 1 {
		n++
	}
	return n
}

// tally counts the votes for one value under one proposal number. Votes under different numbers
// must not be added up, because two values could then appear to be chosen (B-20).
type tally struct {
	n     int64
	value sim.Value
	votes responders
}
