package scenario

// Between events, a run spends time on checking waiting statements, message rules and deadlines.
// That work is limited too, so that a text with thousands of such lines cannot keep a browser or a
// server busy for minutes. Cost is counted rather than measured, so it is the same on every
// machine. One unit corresponds to a few nanoseconds.
const (
	maxRunEvalCost  = 1_500_000_000 // per run
	maxFileEvalCost = 3_000_000_000 // for all runs of a file

	costPerPolledStatement = 3  // looking at one waiting statement
	costPerConditionEval   = 6  // evaluating a condition, or matching a message
	costPerNodeStateRead   = 30 // reading the state variables of one node
	costPerClaimEval       = 30 // evaluating a claim, in addition to its conditions
)

// overCostLimit reports whether the run has exceeded maxRunEvalCost. If so, it ends the run with an
// error.
func (r *Run) overCostLimit() bool {
	if r.evalCost > maxRunEvalCost && r.err == nil {
		r.err = r.errorAt(Pos{Line: 1, Col: 1},
			"this run has too many pending steps to check after every event",
			"fewer pending steps, or fewer events")
	}
	return r.evalCost > maxRunEvalCost
}

// chargeForRechecks adds to r.evalCost the cost of one pass over everything that is rechecked after
// each event: waiting statements, message rules, deadlines and conditions.
func (r *Run) chargeForRechecks() {
	waiting := len(r.scheduler.sequences) + len(r.messageRules) + len(r.deadlineClaims) +
		len(r.polledConditions)
	r.evalCost += costPerPolledStatement * waiting
	r.pollCount++
}
