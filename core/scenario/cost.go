package scenario

// Beside its events a run costs what is asked between them: whether a waiting statement has its
// turn, whether a rule is for a message, whether a deadline is met. That is bounded too, so that a
// text of a few thousand such lines cannot keep a page or a server busy for minutes. The costs are
// counts, in units of some nanoseconds, and so the same on every machine.
const (
	maxCost     = 1_500_000_000 // of a run
	maxFileCost = 3_000_000_000 // of all runs of a file

	costOfGlance = 3  // of one look at a statement that waits
	costOfAsking = 6  // of asking whether a condition holds, or a message fits
	costOfRow    = 30 // of reading the table of state of one node
	costOfClaim  = 30 // of judging a claim, beside what it asks
)

// overBudget reports whether the run has cost more than a run may, which ends it.
func (r *Run) overBudget() bool {
	if r.cost > maxCost && r.err == nil {
		r.err = r.fault(Pos{Line: 1, Col: 1},
			"this run has too many pending steps to check after every event",
			"fewer pending steps, or fewer events")
	}
	return r.cost > maxCost
}

// chargeWaiting adds the cost of one look at everything that waits.
func (r *Run) chargeWaiting() {
	waiting := len(r.script.chains) + len(r.rules) + len(r.deadlines) + len(r.sampled)
	r.cost += costOfGlance * waiting
	r.glances++
}
