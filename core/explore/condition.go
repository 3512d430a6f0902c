package explore

import (
	"math/bits"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// Condition is a conjunction of predicates that must all hold in the same state. A search with
// [Actors] can find the nearest state that satisfies it.
type Condition []Part

// Part is one predicate of a Condition. It tests a node's local state, a past event, or the current
// state of the checker. Exactly one of its functions must be set, and Not negates the result.
type Part struct {
	Node   sim.Node                   // the node that Local tests
	Local  func(w *sim.World) bool    // w is a simulation in which only Node has run
	Fact   func(r *trace.Record) bool // the part holds once a matching record has occurred
	Judged func(j *check.Judge) bool  // tests the chosen values or the current leaders
	Not    bool
}

// MaxConditions limits the number of conditions in a search, and MaxParts limits the total number
// of predicates in them. Each condition uses one bit of the 32-bit violation code. The remaining
// bit is reserved for a violation that never occurs.
const (
	MaxParts      = 64
	MaxConditions = 31
)

// conditions holds the conditions that a search looks for. Each of their predicates (parts) is one
// bit in the bit sets below. A predicate is evaluated once for each local state of a node or each
// history of events, not for each global state.
type conditions struct {
	parts     []Part
	negated   uint64
	onChecker uint64   // set of the predicates that have a Judged function
	masks     []uint64 // by condition: the set of its predicates
}

func newConditions(all []Condition) (c conditions) {
	for _, parts := range all {
		var set uint64
		for _, p := range parts {
			bit := uint64(1) << len(c.parts)
			if set |= bit; p.Not {
				c.negated |= bit
			}
			if p.Judged != nil {
				c.onChecker |= bit
			}
			c.parts = append(c.parts, p)
		}
		c.masks = append(c.masks, set)
	}
	return c
}

// evalLocal evaluates the predicates on the local state of node n, and returns the bit set of those
// that hold.
func (c *conditions) evalLocal(w *sim.World, n sim.Node) (set uint64) {
	for i := range c.parts {
		if p := &c.parts[i]; p.Local != nil && p.Node == n && p.Local(w) {
			set |= 1 << i
		}
	}
	return set
}

// evalRecord evaluates the predicates on past events, and returns the bit set of those that match
// trace record r.
func (c *conditions) evalRecord(r *trace.Record) (set uint64) {
	for i := range c.parts {
		if p := &c.parts[i]; p.Fact != nil && p.Fact(r) {
			set |= 1 << i
		}
	}
	return set
}

// evalChecker reevaluates the predicates on the checker's state, and updates their bits in the bit
// set passed as the first argument. Unlike a predicate on a past event, such a predicate can stop
// holding, for example when a leader steps down.
func (c *conditions) evalChecker(so uint64, j *check.Judge) uint64 {
	so &^= c.onChecker
	for rest := c.onChecker; rest != 0; rest &= rest - 1 {
		if i := bits.TrailingZeros64(rest); c.parts[i].Judged(j) {
			so |= 1 << i
		}
	}
	return so
}

// met returns the bit set of the conditions that hold. Its argument is the bit set of the
// predicates whose functions returned true, before any negation by Part.Not.
func (c *conditions) met(so uint64) (set uint32) {
	for i, parts := range c.masks {
		// The XOR inverts the bits of the negated predicates.
		if (so^c.negated)&parts == parts {
			set |= 1 << i
		}
	}
	return set
}

// conditionsMet returns the conditions that hold in a state.
func (s *modelBase) conditionsMet(state []uint64) uint32 {
	so := s.histories.list[s.history.get(state)].predicates
	for i, a := range s.actors {
		so |= a.locals[s.locals[i].get(state)].predicates
	}
	return s.histories.conditions.met(so)
}
