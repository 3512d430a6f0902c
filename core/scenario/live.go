package scenario

import (
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
)

// A live run is a timed run that a user watches and changes while it is in progress. AdvanceTo
// keeps it in step with the wall clock, and Append adds the user's actions without rerunning it
// from the start.

// AdvanceTo executes all events and steps that are due before the given time, and reports whether
// the run is over. As with Advance, the way the run is split into calls does not affect its result.
func (r *Run) AdvanceTo(at Micros) (over bool) {
	r.advancedToTime = max(r.advancedToTime, at)
	for !r.Ended() && !r.scriptDone && r.hasEventOrStepDueBefore(sim.Micros(at)) {
		r.Advance(1)
	}
	return r.Ended() || r.scriptDone
}

// hasEventOrStepDueBefore reports whether an event or a step is due before a time.
func (r *Run) hasEventOrStepDueBefore(at sim.Micros) bool {
	if next, any := r.World.Due(); any && next < at {
		return true
	}
	next, any := r.nextDueTime()
	return any && next < at
}

// Append adds a step to a timed run. The run continues as if the step had been the last line of its
// text from the start. The step must begin with `at TIME`, at or after the time that AdvanceTo has
// reached. The step cannot raise the largest command size or enable wiping disks, because the
// original text determines both.
func (r *Run) Append(s *Step) error {
	if r.IsManuallyScheduled() || s.When.Kind != syntax.At || s.When.Time < r.advancedToTime ||
		isWaitStep(s) {
		return r.errorAt(s.Pos, "this step cannot be added to a run in progress",
			"`at TIME`, with a time that the run has not passed")
	}
	c := &stepSequence{statements: []Statement{s}}
	for _, above := range r.statements {
		if isWaitStep(above) {
			c.numPrecedingWaitSteps++
		}
	}
	r.scheduler.sequences = append(r.scheduler.sequences, c)
	r.scheduler.idleUntil = 0
	r.startReadyStepSequences()
	// Replaying the final text would check after every event whether this step is due. Add that
	// cost for the events so far, so that a live run stops before its text becomes too expensive to
	// replay.
	r.evalCost += costPerPolledStatement * r.pollCount
	return nil
}
