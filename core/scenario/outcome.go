package scenario

import (
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
)

// Outcome is the result of one expectation in one run. An Outcome whose Expect has no Claim
// represents a step that never ran, or a search whose answer is unknown, and counts as unmet.
type Outcome struct {
	Expect *Expect
	Judged bool
	Met    bool
	Moot   bool   // the check did not apply, because the run gave it nothing to check
	Detail string // what actually happened, or why the expectation is unmet

	firstCondition, secondCondition *conditionTracker // for the conditions of the claim, if any
	messageCounter                  messageCounter    // counts messages for a claim about a metric
	replyTracker                    replyTracker      // tracks the replies for a `heard` claim
}

// newOutcome creates the Outcome for an expectation. For a `before` claim it starts to track both
// conditions now, because the claim depends on when each first became true.
func (r *Run) newOutcome(x *Expect) *Outcome {
	o := &Outcome{Expect: x}
	if c, ok := x.Claim.(*syntax.Before); ok {
		o.firstCondition, _ = r.trackCondition(&c.First) // evalHappensBefore reports any error
		o.secondCondition, _ = r.trackCondition(&c.Second)
		for _, w := range [...]*conditionTracker{o.firstCondition, o.secondCondition} {
			if (w.cond.Kind == syntax.RowIs && w.stateVar >= 0) || w.cond.Kind == syntax.Quiet {
				r.polledConditions = append(r.polledConditions, w)
			}
		}
	}
	return o
}

// evalExpectationNow evaluates an expectation that is placed between steps or at a given time.
func (r *Run) evalExpectationNow(x *Expect) {
	r.Judge.End(int64(r.World.Now), r.World.Quiet())
	r.runChecks()
	for _, o := range r.claimOutcomes {
		if o.Expect == x {
			r.evalExpectation(o)
			return
		}
	}
}

// evalFinalExpectations evaluates the remaining expectations at the end of the run.
func (r *Run) evalFinalExpectations() {
	for _, o := range r.claimOutcomes {
		if !o.Judged && !r.overCostLimit() {
			r.evalExpectation(o)
		}
	}
}

// pollExpectationsWithDeadline evaluates the pending `expect by TIME` lines. An expectation that is
// already met passes now, without waiting for its deadline.
func (r *Run) pollExpectationsWithDeadline() {
	for _, o := range r.deadlineClaims {
		if o.Judged {
			continue
		}
		switch o.Expect.Claim.(type) {
		case *syntax.CheckIs, *syntax.SameState, *syntax.SameChosen:
			// These claims may hold now and fail later, so they are evaluated only at the deadline.
			continue
		}
		r.evaluatingClaimEarly = true
		r.evalExpectation(o)
		r.evaluatingClaimEarly = false
		o.Judged = o.Met
	}
}

// evalOverdueClaims evaluates the expectations whose deadline is earlier than next, the time to
// which the clock is about to advance.
func (r *Run) evalOverdueClaims(next sim.Micros) {
	for _, o := range r.deadlineClaims {
		if o.Judged || sim.Micros(o.Expect.By) >= next {
			continue
		}
		// Tell the checks that the deadline has come, so that they report unfinished work, such as
		// an unanswered command.
		r.Judge.End(int64(o.Expect.By), r.World.Quiet())
		r.runChecks()
		r.evalExpectation(o)
		if !o.Met && o.Detail != "" {
			o.Detail = "not by the deadline; " + o.Detail
		}
	}
}

// evalExpectation evaluates one expectation and stores the result in o.
func (r *Run) evalExpectation(o *Outcome) {
	o.Judged = true
	r.evalCost += costPerClaimEval + len(o.Expect.Text)
	if Searches(o.Expect.Claim) {
		o.Met, o.Detail = r.evalClaimAboutSearch(o.Expect)
		return
	}
	var err *Error
	o.Met, o.Moot, o.Detail, err = r.evalClaim(o)
	// If the expectation passed, make sure that it could have failed at all. `in no run` inverts an
	// expectation, so it passes if o.Met is false. That result is not final before the deadline.
	none := o.Expect.Runs.Kind == syntax.NoRun
	if err == nil && o.Met != none && !(none && r.evaluatingClaimEarly) {
		err = r.rejectVacuousClaim(o.Expect.Claim)
	}
	if err != nil && r.err == nil && !r.protocolOverridden {
		if err.Pos.Line == 0 {
			err.Pos = o.Expect.Pos
		}
		r.err = err
	}
}

// evalClaim evaluates an expectation against the current state. vacuous is true if the expectation
// names a property and nothing in the run was relevant to it.
func (r *Run) evalClaim(o *Outcome) (met, vacuous bool, detail string, err *Error) {
	switch c := o.Expect.Claim.(type) {
	case *syntax.CheckIs:
		met, vacuous, detail = r.evalPropertyClaim(c)
	case *syntax.Holds:
		met, detail, err = r.evalCondition(o, c)
	case *syntax.Before:
		met, detail, err = r.evalHappensBefore(o, c)
	case *syntax.ExecutedIs:
		met, detail = r.evalExecutedClaim(c)
	case *syntax.HeardIs:
		met, detail = r.evalClientRepliesClaim(o, c)
	case *syntax.RowsAre:
		met, detail, err = r.evalStateVarClaim(c)
	case *syntax.LeadersAre:
		met, detail = r.evalLeadersClaim(c)
	case *syntax.FigureIs:
		met, detail, err = r.evalMetric(o, c)
	case *syntax.SameState:
		met, detail, err = r.evalSameNodeStateClaim(c)
	case *syntax.SameChosen:
		met, detail, err = r.evalSameChosenValuesClaim(c)
	}
	return met, vacuous, detail, err
}

// evalPropertyClaim evaluates an expectation about a named property, such as `agree`.
func (r *Run) evalPropertyClaim(c *syntax.CheckIs) (met, vacuous bool, detail string) {
	res := r.propertyResult(c)
	wanted := check.Holds
	if c.Breaks {
		wanted = check.Breaks
	}
	detail = res.Status.String()
	if res.Status == check.Breaks {
		detail = "violated"
	}
	if res.Detail != "" {
		detail += ": " + res.Detail
	}
	if res.Status == check.NotApplicable && res.Detail == "" {
		detail += ": there was nothing to check"
	}
	return res.Status == wanted, res.Status == check.NotApplicable, detail
}

func (r *Run) propertyResult(c *syntax.CheckIs) check.Result {
	n := max(c.N, 1)
	switch c.Check {
	case "decides":
		return r.Judge.Decides(c.N)
	case "livelock":
		return r.Judge.Livelock(n)
	case "no-progress":
		return r.Judge.NoProgress(n, check.SetOf(r.nodesByName(c.For)...))
	case "blocked":
		return r.Judge.Blocked(n)
	}
	return r.Judge.Result(c.Check)
}
