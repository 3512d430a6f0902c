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

// goalConditions holds the conditions that a search looks for. Each of their predicates (parts) is
// one bit in the bit sets below. A predicate is evaluated once for each local state of a node or
// each history of events, not for each global state.
type goalConditions struct {
	predicates        []Part
	negatedMask       uint64
	checkerPredicates uint64   // set of the predicates that have a Judged function
	predicateMasks    []uint64 // by condition: the set of its predicates
}

func newGoalConditions(all []Condition) (c goalConditions) {
	for _, parts := range all {
		var set uint64
		for _, p := range parts {
			bit := uint64(1) << len(c.predicates)
			set |= bit
			if p.Not {
				c.negatedMask |= bit
			}
			if p.Judged != nil {
				c.checkerPredicates |= bit
			}
			c.predicates = append(c.predicates, p)
		}
		c.predicateMasks = append(c.predicateMasks, set)
	}
	return c
}

// evalOnLocalState evaluates the predicates on the local state of node n, and returns the bit set
// of those that hold.
func (c *goalConditions) evalOnLocalState(w *sim.World, n sim.Node) (set uint64) {
	for i := range c.predicates {
		if p := &c.predicates[i]; p.Local != nil && p.Node == n && p.Local(w) {
			set |= 1 << i
		}
	}
	return set
}

// evalOnRecord evaluates the predicates on past events, and returns the bit set of those that match
// trace record r.
func (c *goalConditions) evalOnRecord(r *trace.Record) (set uint64) {
	for i := range c.predicates {
		if p := &c.predicates[i]; p.Fact != nil && p.Fact(r) {
			set |= 1 << i
		}
	}
	return set
}

// evalOnCheckerState reevaluates the predicates on the checker's state, and updates their bits in
// the bit set passed as the first argument. Unlike a predicate on a past event, such a predicate
// can stop holding, for example when a leader steps down.
func (c *goalConditions) evalOnCheckerState(so uint64, j *check.Judge) uint64 {
	so &^= c.checkerPredicates
	for rest := c.checkerPredicates; rest != 0; rest &= rest - 1 {
		if i := bits.TrailingZeros64(rest); c.predicates[i].Judged(j) {
			so |= 1 << i
		}
	}
	return so
}

// met returns the bit set of the conditions that hold. Its argument is the bit set of the
// predicates whose functions returned true, before any negation by Part.Not.
func (c *goalConditions) met(so uint64) (set uint32) {
	for i, parts := range c.predicateMasks {
		// The XOR inverts the bits of the negated predicates.
		if (so^c.negatedMask)&parts == parts {
			set |= 1 << i
		}
	}
	return set
}

// goalConditionsMet returns the conditions that hold in a state.
func (b *modelBase) goalConditionsMet(state []uint64) uint32 {
	so := b.histories.byID[b.historyID.get(state)].truePredicates
	for i, a := range b.actors {
		so |= a.localStates[b.localStates[i].get(state)].truePredicates
	}
	return b.histories.goalConditions.met(so)
}
