package scenario

import (
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
)

// endStateAnalysis tracks the end states of a search, in which nothing more can happen, and the
// claims about them. End states are found and checked incrementally, like the search itself.
type endStateAnalysis struct {
	claims        []endStateClaim
	states        []int // the end states found so far
	scannedStates int   // the number of states tested for being an end state
	checkedStates int   // the number of end states at which all claims have been evaluated
	done          bool
}

// endStateClaim is an expectation about the end states of a search, in which nothing more can
// happen.
type endStateClaim struct {
	*syntax.Ends
	numSatisfyingStates int    // the number of end states at which it holds
	decidableFromVotes  bool   // evaluating it needs no replay of a run
	errorText           string // why it cannot be evaluated, or ""
}

// canEvalFromAcceptorVotes reports whether a condition can be evaluated from the acceptors' votes
// in a state alone.
func (s *Search) canEvalFromAcceptorVotes(c *syntax.Condition) bool {
	return (c.Kind == syntax.Chosen || c.Kind == syntax.NothingChosen) &&
		s.run.Protocol.Judged != nil &&
		len(s.run.issuedCommands) == 0
}

// maxEndStates limits the number of end states when a claim can be evaluated only by replaying a
// run to each of them.
const maxEndStates = 5_000

// replayCostInSearchStates is the cost of replaying a run to one end state. It is expressed as the
// number of states that a search could visit in the same time.
const replayCostInSearchStates = 512

// prepareEndStateClaims prepares to evaluate the claims about end states.
func (s *Search) prepareEndStateClaims() {
	// An incomplete search may have missed end states, so the claims cannot be evaluated.
	s.endStates.done = !s.exploredAll() || s.Result.Bounded != ""
	if s.endStates.done {
		return
	}
	for _, o := range s.expectationOutcomes() {
		if c, ok := o.Expect.Claim.(*syntax.Ends); ok {
			s.endStates.claims = append(s.endStates.claims,
				endStateClaim{
					Ends:               c,
					decidableFromVotes: s.canEvalFromAcceptorVotes(&c.Condition),
				})
		}
	}
	s.endStates.done = len(s.endStates.claims) == 0
}

// checkEndStates continues to find end states, in which nothing more can happen, and to evaluate
// the expectations about them. It does about as much work as visiting the given number of states.
func (s *Search) checkEndStates(states int) {
	e := &s.endStates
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
	for i := range s.endStates.claims {
		c := &s.endStates.claims[i]
		holds := false
		cost := 1
		switch {
		case c.errorText != "":
		case c.decidableFromVotes:
			holds = s.evalChosenCondition(state, &c.Condition) != c.Not
		case len(s.endStates.states) > maxEndStates:
			// Each end state would need a replay of its own, which takes too long.
			c.errorText = "there are more than " + formatThousands(maxEndStates) + " end states"
		default:
			var err *Error
			if holds, err = s.holdsInEndState(state, c.Ends); err != nil {
				c.errorText = err.Error()
			}
			cost = replayCostInSearchStates
		}

		if holds {
			c.numSatisfyingStates++
		}
		states += cost
	}
	return states
}

// evalEndStateClaim returns the result of `every end CONDITION` or `some end CONDITION`.
func (s *Search) evalEndStateClaim(claim *syntax.Ends) (met bool, detail string) {
	i := slices.IndexFunc(s.endStates.claims, func(c endStateClaim) bool { return c.Ends == claim })
	if i < 0 {
		return false, s.Text()
	}
	c := &s.endStates.claims[i]
	all := len(s.endStates.states)
	if c.errorText != "" {
		return false, c.errorText
	}
	detail = "true at " + strconv.Itoa(c.numSatisfyingStates) + " of "
	if !s.endStates.done {
		return false, detail + strconv.Itoa(s.endStates.checkedStates) + " end states; " + s.Text()
	}
	detail += strconv.Itoa(all) + " end states; " + s.Text()
	if c.Every {
		// Without any end state the claim would be vacuously true, so it counts as unmet.
		return c.numSatisfyingStates == all && all > 0, detail
	}
	return c.numSatisfyingStates > 0, detail
}

// evalChosenCondition evaluates a `chosen` or `nothing chosen` condition from the votes in a state.
func (s *Search) evalChosenCondition(state int, c *syntax.Condition) bool {
	chosen := s.model.Chosen(s.stateGraph.State(state))
	if c.Kind == syntax.NothingChosen {
		return len(chosen) == 0
	}
	names := &s.modelConfig.Judge.Log.Names
	return slices.ContainsFunc(chosen, func(x check.Choice) bool {
		return equalIgnoringSpaces(c.Value, names.Bytes(x.Value)) &&
			(!c.HasSlot || x.Slot == int64(c.Slot))
	})
}

// isEndState reports whether a state is an end state, which means that no transition changes it.
func (s *Search) isEndState(state int) bool {
	words := s.stateGraph.State(state)
	changes := false
	s.model.Next(words, func(_ explore.Action, next []uint64) {
		changes = changes || !slices.Equal(next, words)
	})
	return !changes
}

// holdsInEndState replays a run to an end state, and evaluates the claim's condition there.
func (s *Search) holdsInEndState(state int, c *syntax.Ends) (bool, *Error) {
	_, end := s.pathAsScenarioLines(state)
	if end == nil {
		return false, s.run.errorAt(c.Condition.Pos,
			"no run reaches one of the end states that were found", "")
	}
	w, err := end.trackCondition(&c.Condition)
	if err != nil || end.conditionHolds(w) == c.Not {
		return false, err
	}
	if err = end.rejectVacuousCondition(&c.Condition); err != nil {
		return false, err
	}
	return true, nil
}
