package scene

import (
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// leader returns the node that leads with the highest ballot, or NoNode.
func (s *state) leader() trace.Node {
	best := trace.NoNode
	for id := range s.nodes {
		n := &s.nodes[id]
		if n.role == leader &&
			(best == trace.NoNode || rank(n.ballot) > rank(s.nodes[best].ballot)) {
			best = trace.Node(id)
		}
	}
	return best
}

// running returns the members that are up.
func (s *state) running() (set check.Set) {
	for id := range s.nodes {
		if !s.nodes[id].down {
			set = set.With(trace.Node(id))
		}
	}
	return set & s.members
}

// linked returns the members that have a working link with a node in both directions. A member is
// linked with itself.
func (s *state) linked(from trace.Node) (set check.Set) {
	for id := range s.nodes {
		if to := trace.Node(id); !s.nodes[from].cut.Has(to) && !s.nodes[to].cut.Has(from) {
			set = set.With(to)
		}
	}
	return set & s.members
}

// reach returns the members that can answer a node.
func (s *state) reach(from trace.Node) check.Set { return s.linked(from) & s.running() }

// side returns the members that a node is connected to, directly or through other members.
func (s *state) side(from trace.Node) check.Set {
	set := s.linked(from)
	for before := check.Set(0); set != before; {
		before = set
		for id := range s.nodes {
			if set.Has(trace.Node(id)) {
				set |= s.linked(trace.Node(id))
			}
		}
	}
	return set
}

// hasQuorum reports whether any running member can reach a majority.
func (s *state) hasQuorum() bool {
	for id := range s.nodes {
		if n := trace.Node(id); s.running().Has(n) && s.reach(n).Len() >= s.quorum() {
			return true
		}
	}
	return false
}
