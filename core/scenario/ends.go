package scenario

import (
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/explore"
)

// ends is what is known of the states in which nothing more can happen, each the end of a run, and
// of what is claimed of them. They are found and judged in slices, as the search itself goes on.
type ends struct {
	claims []endClaim
	states []int // the ends
	looked int   // states that were asked whether they are an end
	judged int   // ends at which all claims were judged
	over   bool
}

// endClaim is a claim about the ends of a search.
type endClaim struct {
	*Ends
	holding int    // at how many ends it holds
	byVotes bool   // the votes in a state decide it, without a run to that state
	refused string // why it cannot be judged
}

// toldByVotes reports whether the votes in a state decide a condition.
func (s *Search) toldByVotes(c *Condition) bool {
	return (c.Kind == Chosen || c.Kind == NothingChosen) && s.run.Protocol.Judged != nil &&
		len(s.run.commands) == 0
}

// maxEnds is how many ends are judged by a run to each.
const maxEnds = 5_000

// statesInEnd is how many states a search looks at in the time that judging one end takes.
const statesInEnd = 512

// openEnds prepares the claims about the ends of a search.
func (s *Search) openEnds() {
	// Unless every state was found, the ends that are known are not those of all runs.
	if s.ends.over = !s.covers() || s.Result.Bounded != ""; s.ends.over {
		return
	}
	for _, o := range s.claims() {
		if c, ok := o.Expect.Claim.(*Ends); ok {
			s.ends.claims = append(s.ends.claims,
				endClaim{Ends: c, byVotes: s.toldByVotes(&c.Condition)})
		}
	}
	s.ends.over = len(s.ends.claims) == 0
}

// judgeEnds goes on to judge the ends, for as long as so many states take.
func (s *Search) judgeEnds(states int) {
	e := &s.ends
	for spent := 0; spent < states && !e.over; {
		switch {
		case e.looked < s.Result.Distinct:
			spent++
			if s.terminal(e.looked) {
				e.states = append(e.states, e.looked)
			}
			e.looked++
		case e.judged < len(e.states):
			spent += s.judgeEnd(e.states[e.judged])
			e.judged++
		default:
			e.over = true
		}
	}
}

// judgeEnd judges all claims at one end, and returns what that cost, in states.
func (s *Search) judgeEnd(state int) (states int) {
	for i := range s.ends.claims {
		c := &s.ends.claims[i]
		holds, cost := false, 1
		switch {
		case c.refused != "":
		case c.byVotes:
			holds = s.choseAt(state, &c.Condition) != c.Not
		case len(s.ends.states) > maxEnds:
			// Each of these would need a run of its own.
			c.refused = "there are more than " + grouped(maxEnds) + " ends"
		default:
			var err *Error
			if holds, err = s.endIs(state, c.Ends); err != nil {
				c.refused = err.Error()
			}
			cost = statesInEnd
		}
		if holds {
			c.holding++
		}
		states += cost
	}
	return states
}

// endsAre answers `every end CONDITION` and `some end CONDITION`.
func (s *Search) endsAre(claim *Ends) (met bool, detail string) {
	i := slices.IndexFunc(s.ends.claims, func(c endClaim) bool { return c.Ends == claim })
	if i < 0 {
		return false, s.Text()
	}
	c, all := &s.ends.claims[i], len(s.ends.states)
	if c.refused != "" {
		return false, c.refused
	}
	detail = "true at " + strconv.Itoa(c.holding) + " of "
	if !s.ends.over {
		return false, detail + strconv.Itoa(s.ends.judged) + " ends; " + s.Text()
	}
	detail += strconv.Itoa(all) + " ends; " + s.Text()
	if c.Every {
		// A search whose runs never end shows nothing about ends.
		return c.holding == all && all > 0, detail
	}
	return c.holding > 0, detail
}

// choseAt judges what is chosen in a state, by the votes in it.
func (s *Search) choseAt(state int, c *Condition) bool {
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

// terminal reports whether a state is an end: no transition changes it.
func (s *Search) terminal(state int) bool {
	words, changes := s.graph.State(state), false
	s.real.Next(words, func(_ explore.Action, next []uint64) {
		changes = changes || !slices.Equal(next, words)
	})
	return !changes
}

// endIs judges a condition in a run that ends in a state.
func (s *Search) endIs(state int, c *Ends) (bool, *Error) {
	_, end := s.writePath(state)
	if end == nil {
		return false, s.run.fault(c.Condition.Pos,
			"no run reaches one of the end states that were found", "")
	}
	w, err := end.watch(&c.Condition)
	if err != nil || end.holds(w) == c.Not {
		return false, err
	}
	if err = end.vacuousCondition(&c.Condition); err != nil {
		return false, err
	}
	return true, nil
}
