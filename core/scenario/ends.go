package scenario

import (
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/explore"
)

// endAnalysis tracks the end states of a search, in which nothing more can happen, and the claims
// about them. End states are found and checked incrementally, like the search itself.
type endAnalysis struct {
	claims        []endClaim
	states        []int // the end states found so far
	scannedStates int   // the number of states tested for being an end state
	checkedStates int   // the number of end states at which all claims have been evaluated
	done          bool
}

// endClaim is an expectation about the end states of a search, in which nothing more can happen.
type endClaim struct {
	*Ends
	holdCount int    // the number of end states at which it holds
	byVotes   bool   // it can be evaluated from the votes in a state, without replaying a run
	refusal   string // why it cannot be evaluated, or ""
}

// decidableFromVotes reports whether a condition can be evaluated from the acceptors' votes in a
// state alone.
func (s *Search) decidableFromVotes(c *Condition) bool {
	return (c.Kind == Chosen || c.Kind == NothingChosen) && s.run.Protocol.Judged != nil &&
		len(s.run.commands) == 0
}

// maxEndStates limits the number of end states when a claim can be evaluated only by replaying a
// run to each of them.
const maxEndStates = 5_000

// endReplayCost is the cost of replaying a run to one end state. It is expressed as the number of
// states that a search could visit in the same time.
const endReplayCost = 512

// prepareEndClaims prepares to evaluate the claims about end states.
func (s *Search) prepareEndClaims() {
	// An incomplete search may have missed end states, so the claims cannot be evaluated.
	if s.ends.done = !s.exploredAll() || s.Result.Bounded != ""; s.ends.done {
		return
	}
	for _, o := range s.claims() {
		if c, ok := o.Expect.Claim.(*Ends); ok {
			s.ends.claims = append(s.ends.claims,
				endClaim{Ends: c, byVotes: s.decidableFromVotes(&c.Condition)})
		}
	}
	s.ends.done = len(s.ends.claims) == 0
}

// checkEndStates continues to find end states, in which nothing more can happen, and to evaluate
// the expectations about them. It does about as much work as visiting the given number of states.
func (s *Search) checkEndStates(states int) {
	e := &s.ends
	for spent := 0; spent < states && !e.done; {
		switch {
		case e.scannedStates < s.Result.Distinct:
			spent++
			if s.isEndState(e.scannedStates) {
				e.states = append(e.states, e.scannedStates)
			}
			e.scannedStates++
		case e.checkedStates < len(e.states):
			spent += s.checkEndState(e.states[e.checkedStates])
			e.checkedStates++
		default:
			e.done = true
		}
	}
}

// checkEndState evaluates all expectations at one end state. It returns the work done, as the
// number of states that a search could visit in the same time.
func (s *Search) checkEndState(state int) (states int) {
	for i := range s.ends.claims {
		c := &s.ends.claims[i]
		holds, cost := false, 1
		switch {
		case c.refusal != "":
		case c.byVotes:
			holds = s.chosenInState(state, &c.Condition) != c.Not
		case len(s.ends.states) > maxEndStates:
			// Each end state would need a replay of its own, which takes too long.
			c.refusal = "there are more than " + formatThousands(maxEndStates) + " end states"
		default:
			var err *Error
			if holds, err = s.holdsAtEnd(state, c.Ends); err != nil {
				c.refusal = err.Error()
			}
			cost = endReplayCost
		}
		if holds {
			c.holdCount++
		}
		states += cost
	}
	return states
}

// evalEndClaim returns the result of `every end CONDITION` or `some end CONDITION`.
func (s *Search) evalEndClaim(claim *Ends) (met bool, detail string) {
	i := slices.IndexFunc(s.ends.claims, func(c endClaim) bool { return c.Ends == claim })
	if i < 0 {
		return false, s.Text()
	}
	c, all := &s.ends.claims[i], len(s.ends.states)
	if c.refusal != "" {
		return false, c.refusal
	}
	detail = "true at " + strconv.Itoa(c.holdCount) + " of "
	if !s.ends.done {
		return false, detail + strconv.Itoa(s.ends.checkedStates) + " end states; " + s.Text()
	}
	detail += strconv.Itoa(all) + " end states; " + s.Text()
	if c.Every {
		// Without any end state the claim would be vacuously true, so it counts as unmet.
		return c.holdCount == all && all > 0, detail
	}
	return c.holdCount > 0, detail
}

// chosenInState evaluates a `chosen` or `nothing chosen` condition from the votes in a state.
func (s *Search) chosenInState(state int, c *Condition) bool {
	chosen := s.real.Chosen(s.graph.State(state))
	if c.Kind == NothingChosen {
		return len(chosen) == 0
	}
	names := &s.scene.Judge.Log.Names
	return slices.ContainsFunc(chosen, func(x check.Choice) bool {
		return sameText(c.Value, names.Bytes(x.Value)) &&
			(!c.HasSlot || x.Slot == int64(c.Slot))
	})
}

// isEndState reports whether a state is an end state, which means that no transition changes it.
func (s *Search) isEndState(state int) bool {
	words, changes := s.graph.State(state), false
	s.real.Next(words, func(_ explore.Action, next []uint64) {
		changes = changes || !slices.Equal(next, words)
	})
	return !changes
}

// holdsAtEnd replays a run to an end state, and evaluates the claim's condition there.
func (s *Search) holdsAtEnd(state int, c *Ends) (bool, *Error) {
	_, end := s.writePath(state)
	if end == nil {
		return false, s.run.errorAt(c.Condition.Pos,
			"no run reaches one of the end states that were found", "")
	}
	w, err := end.newWatch(&c.Condition)
	if err != nil || end.conditionHolds(w) == c.Not {
		return false, err
	}
	if err = end.vacuousCondition(&c.Condition); err != nil {
		return false, err
	}
	return true, nil
}
