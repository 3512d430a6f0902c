package scenario

import (
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
)

// This file evaluates claims about searches, and describes the results of a search in English.

// evalClaimAboutSearch evaluates an expectation against the result of the preceding `explore` line.
func (r *Run) evalClaimAboutSearch(x *Expect) (met bool, detail string) {
	s := r.searchForExpectation(x)
	if s == nil {
		return false, "the search above it did not run"
	}
	switch c := x.Claim.(type) {
	case *syntax.Safe:
		return s.provedSafe(c.Checks), s.Text()
	case *syntax.Violation:
		return s.violatesProperty(c.Check, x.Runs.Kind == syntax.NoRun), s.Text()
	case *syntax.Count:
		n, known := s.statisticByName(c.What, r.expectedViolationName(s, x))
		return known && n == c.N, s.Text()
	case *syntax.Ends:
		return s.evalEndStateClaim(c)
	case *syntax.Reachable:
		return s.evalReachable(c)
	}
	return false, ""
}

// provedSafe reports whether the search is complete and found no violation of the given properties,
// or no violation at all if checks is empty. A named property does not count as safe if no state
// was relevant to it, and neither does a search that had nothing at all to check.
func (s *Search) provedSafe(checks []string) bool {
	if !s.isConclusive() || s.Unknown() != "" {
		return false
	}
	if len(checks) == 0 {
		return len(s.Breaks) == 0 && !s.checkedNothing()
	}
	return !slices.ContainsFunc(checks, func(name string) bool {
		return s.findViolation(name) != nil || slices.Contains(s.vacuousProperties(), name)
	})
}

// isConclusive reports whether the search has covered all that its author is likely to have meant.
func (s *Search) isConclusive() bool {
	return s.Complete() && syntax.UnknownSearchBound(s.Explore) == ""
}

// checkedNothing reports whether no state was relevant to any property.
func (s *Search) checkedNothing() bool {
	return len(s.vacuousProperties()) == len(s.modelConfig.Goals)
}

// violatesProperty reports whether the search found a violation of the named property. denied is
// set if the scenario expects no such violation (`in no run violation …`). An inconclusive search
// must not satisfy that expectation, so violatesProperty then returns true unless the search proved
// the property.
func (s *Search) violatesProperty(check string, denied bool) bool {
	return s.findViolation(check) != nil || (denied && !s.provedSafe([]string{check}))
}

// expectedViolationName returns the property that x, an expectation such as `shortest 17`, refers
// to. That is the property in the last `expect violation` line above x. If there is no such line it
// returns "", which stands for the first violation found.
func (r *Run) expectedViolationName(s *Search, x *Expect) (check string) {
	for _, o := range r.claimOutcomes {
		if o.Expect == x {
			break
		}
		c, ok := o.Expect.Claim.(*syntax.Violation)
		if ok && o.Expect.Runs.Kind != syntax.NoRun && r.searchForExpectation(o.Expect) == s {
			check = c.Check
		}
	}
	return check
}

// searchForExpectation returns the search that expectation x refers to, which belongs to the last
// `explore` line before x.
func (r *Run) searchForExpectation(x *Expect) (last *Search) {
	for _, s := range r.statements {
		switch s := s.(type) {
		case *syntax.Explore:
			last = nil
			for _, search := range r.searches {
				if search.Explore == s && search.handlesClaim(x.Claim) {
					last = search
				}
			}
		case *Expect:
			if s == x {
				return last
			}
		}
	}
	return nil
}

// expectationOutcomes returns the outcomes of the expectations about s.
func (s *Search) expectationOutcomes() (claims []*Outcome) {
	for _, o := range s.run.claimOutcomes {
		if Searches(o.Expect.Claim) && s.run.searchForExpectation(o.Expect) == s {
			claims = append(claims, o)
		}
	}
	return claims
}

// hasEndStateClaims reports whether any expectation concerns the end states of the search.
func (s *Search) hasEndStateClaims() bool {
	return slices.ContainsFunc(s.expectationOutcomes(), func(o *Outcome) bool {
		_, ends := o.Expect.Claim.(*syntax.Ends)
		return ends
	})
}

// statisticByName returns the statistic named by what. States and transitions are counted as if
// there were no symmetry reduction. check is the violation that `shortest` refers to.
func (s *Search) statisticByName(what, check string) (n uint64, known bool) {
	if what == "shortest" {
		if b := s.findViolation(check); b != nil {
			return uint64(b.Shortest), true
		}
		return 0, false
	}
	// The other statistics are final only when the search is complete.
	counts := s.finalCounts()
	if counts == nil {
		return 0, false
	}
	switch what {
	case "depth":
		return uint64(counts.depth), true
	case "states":
		return uint64(counts.states), true
	}
	return uint64(counts.generated), true
}

// Text says in one line what the search found, and after how many states.
func (s *Search) Text() string { return strings.Join(s.Said(), "; ") }

// Said returns the parts of Text: each finding, the result for the remaining states, and the checks
// that were verified.
func (s *Search) Said() (parts []string) {
	for i := range s.Breaks {
		parts = append(parts, s.Breaks[i].Text())
	}
	for i := range s.Reached {
		parts = append(parts, s.Reached[i].Text())
	}
	switch {
	case s.reachedAllGoals():
	case s.purpose == forVotes:
		parts = append(parts, s.summaryText())
	case s.Complete():
		parts = append(parts, s.summaryText()+": "+s.sizeText())
		if n := s.Result.Stuck; s.Result.Settled && n > 0 && len(s.reachabilityClaims) == 0 {
			parts = append(parts, "from "+formatThousands(n)+" states no decision can be reached")
		}
	default:
		parts = append(parts, s.summaryText(), s.sizeText())
	}
	if analysis := s.Judged(); analysis != "" {
		parts = append(parts, analysis)
	}
	return parts
}

// sizeText describes the size of the search, and that of the full search if one followed.
func (s *Search) sizeText() string {
	ending := " so far"
	if s.Complete() {
		ending = ", complete"
	}

	text := s.stateCountText(&s.Result)
	if full := s.confirmation; full != nil {
		text += " in the quick search, and "
		text += full.stateCountText(&full.Result) + " in the full search"
	}
	return text + ending
}

// stateCountText describes the size of a search: its states, transitions and depth.
func (s *Search) stateCountText(r *explore.Result) string {
	return formatThousands(r.Distinct) + " states" + s.symmetryText() + ", " +
		formatThousands(r.Generated) + " generated, depth " + strconv.Itoa(r.Depth)
}

// symmetryText describes the symmetry reduction that was applied, or why none was.
func (s *Search) symmetryText() string {
	switch {
	case s.Alike != "":
		return " up to symmetry of " + s.Alike
	case s.Differs != "":
		return " without symmetry (" + s.Differs + ")"
	}
	return ""
}

// Outcome describes what the search found, without the statistics.
func (s *Search) Outcome() string {
	var parts []string
	for i := range s.Breaks {
		parts = append(parts, s.Breaks[i].Outcome())
	}
	for i := range s.Reached {
		parts = append(parts, s.Reached[i].Outcome())
	}
	if !s.reachedAllGoals() {
		parts = append(parts, s.summaryText())
	}
	return strings.Join(parts, "; ")
}

// summaryText describes the result apart from the individual findings: either that the remaining
// checks hold, or why the search is incomplete.
func (s *Search) summaryText() string {
	switch {
	case s.confirmation != nil && !s.Complete():
		return s.unconfirmedText()
	case s.Full == stopReasonUser:
		return "stopped before it finished"
	case s.Full == explore.Uneven:
		return "not complete: " + s.Full + ", so symmetry does not apply"
	case s.Full != "":
		return "not complete: there are too many " + s.Full
	case s.Complete() && !s.isConclusive():
		return "inconclusive: `" + syntax.UnknownSearchBound(s.Explore) + "` is not a bound of this protocol, so it was searched as two more values (if they are values, list the number first)"
	case s.Complete() && s.Unknown() != "":
		return s.unknownText()
	case s.Complete() && s.askedVotes != nil && s.purpose == forVotes:
		return "no run ends with these votes"
	case s.Complete() && s.askedVotes != nil:
		return "no run ends with the " + s.Bounds()
	case s.Complete() && len(s.reachabilityClaims) > 0:
		return s.describeUnreachedGoals() + " within " + s.Bounds() + s.stoppedBeforeCheckingText()
	case s.Complete() && len(s.modelConfig.Goals) == 0:
		return "all states visited, no property checked, within " + s.Bounds() +
			s.stoppedBeforeCheckingText()
	case s.Complete() && s.Named:
		return s.satisfiedPropertiesText() + " within " + s.Bounds() + s.stoppedBeforeCheckingText()
	case s.Complete() && s.checkedNothing():
		return "inconclusive: no property had anything to check within " + s.Bounds() +
			s.stoppedBeforeCheckingText()
	case s.Complete():
		return "safe within " + s.Bounds() + s.stoppedBeforeCheckingText()
	case s.Over:
		return "not complete: reached its limit of " + s.Result.Bounded
	}
	return "not complete"
}

// unconfirmedText says why the full search has not confirmed the result of the quick search.
func (s *Search) unconfirmedText() string {
	text := "not complete: the quick search found nothing"
	if len(s.Breaks)+len(s.Reached) > 0 {
		text += " else"
	}

	text += ", but it leaves out some runs, and the full search "
	switch {
	case s.Full == stopReasonUser:
		return text + "was stopped before it finished"
	case s.Full == stopReasonSpurious:
		return text + "found " + s.Full
	case s.Full != "":
		return text + "found too many " + s.Full
	case s.Over:
		return text + "reached its limit of " + s.Result.Bounded
	}
	return text + "is still running"
}

// satisfiedPropertiesText says in English which of the searched properties hold, and for which
// there was nothing to check.
func (s *Search) satisfiedPropertiesText() (text string) {
	vacuous := s.vacuousProperties()
	kept := slices.DeleteFunc(slices.Clone(s.modelConfig.Goals), func(name string) bool {
		return s.findViolation(name) != nil || slices.Contains(vacuous, name)
	})
	if len(kept) == 1 {
		text = kept[0] + " holds"
	} else if len(kept) > 1 {
		text = strings.Join(kept, ", ") + " hold"
	}
	if len(vacuous) > 0 {
		if text != "" {
			text += ", and "
		}
		text += "there is nothing to check for " + strings.Join(vacuous, ", ")
	}
	return text
}

// vacuousProperties returns the checks that had nothing to check in any state.
func (s *Search) vacuousProperties() []string {
	return s.summarizeModel().vacuousProperties
}

// Judged describes which checks a complete search verified. It returns "" if the search is
// incomplete or had no checks.
func (s *Search) Judged() string {
	switch {
	case !s.Complete() || len(s.modelConfig.Goals) == 0:
		return ""
	case s.Named:
		return "no other property is checked"
	}
	text := "checked every property that " + s.run.Protocol.Name + " must satisfy: " +
		strings.Join(s.modelConfig.Goals, ", ")
	if vacuous := s.vacuousProperties(); len(vacuous) > 0 {
		text += "; there was nothing to check for " + strings.Join(vacuous, ", ")
	}
	return text
}

// stoppedBeforeCheckingText describes the analysis that was skipped because the user stopped the
// search.
func (s *Search) stoppedBeforeCheckingText() string {
	if s.skippedAnalysis == "" {
		return ""
	}
	return "; stopped before checking " + s.skippedAnalysis
}

// formatThousands formats n with commas as thousands separators.
func formatThousands(n int) string {
	text := strconv.Itoa(n)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
