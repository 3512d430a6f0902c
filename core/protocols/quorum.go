package protocols

import "github.com/synodlab/synod/core/sim"

// responderSet is the set of nodes that have answered a request.
//
// Paxos relies on the fact that any two majorities of the same nodes share a node. A proposer that
// asks a majority therefore hears from at least one node that took part in any earlier decision
// (K-11, M-50). A minority may know nothing about that decision (L-15).
type responderSet struct {
	nodes      uint64 // set of nodes
	replyCount int    // number of answers, duplicates included
}

func (s *responderSet) add(from sim.Node) {
	s.nodes |= 1 << from
	s.replyCount++
}

// hasAtLeast reports whether at least needed distinct nodes have answered.
func (s *responderSet) hasAtLeast(needed int) bool { return s.size() >= needed }

// hasQuorum is like hasAtLeast, but if byMessage is set it counts messages instead of nodes. That
// rule is deliberately wrong: one node's answer and its duplicate can then form a majority (B-17).
func (s *responderSet) hasQuorum(needed int, byMessage bool) bool {
	if byMessage {
		return s.replyCount >= needed
	}
	return s.hasAtLeast(needed)
}

// hasMajorityOf reports whether more than half of members have answered.
func (s *responderSet) hasMajorityOf(members uint64) bool {
	among := responderSet{nodes: s.nodes & members}
	all := responderSet{nodes: members}
	return members != 0 && among.size()*2 > all.size()
}

// size returns how many nodes have answered.
func (s *responderSet) size() (n int) {
	for rest := s.nodes; rest != 0; rest &= rest - 1 {
		n++
	}
	return n
}

// voteTally counts the votes for one value under one proposal number. Votes under different numbers
// must not be added up, because two values could then appear to be chosen (B-20).
type voteTally struct {
	ballot int64
	value  sim.Value
	votes  responderSet
}
