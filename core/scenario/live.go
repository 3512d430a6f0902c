package scenario

import "github.com/synodlab/synod/core/sim"

// A live run is a timed run that a person watches and changes while it goes on. AdvanceTo keeps it
// level with their clock, and Append adds their actions without running it again from the start.

// AdvanceTo lets everything happen that is due before a time, and reports whether the run is over.
// Like Advance, it does not change how the run goes.
func (r *Run) AdvanceTo(at Micros) (over bool) {
	r.reached = max(r.reached, at)
	for !r.Ended() && !r.scriptDone && r.dueBefore(sim.Micros(at)) {
		r.Advance(1)
	}
	return r.Ended() || r.scriptDone
}

// dueBefore reports whether an event or a step is due before a time.
func (r *Run) dueBefore(at sim.Micros) bool {
	if next, any := r.World.Due(); any && next < at {
		return true
	}
	next, any := r.nextDue()
	return any && next < at
}

// Append adds a step to a timed run. The run goes on as if the step had been the last line of its
// text from the start. The step must begin with `at TIME`, at or after the time that AdvanceTo has
// reached. The limits on commands and disks that Do describes apply here too.
func (r *Run) Append(s *Step) error {
	if r.manual() || s.When.Kind != At || s.When.Time < r.reached || isBarrier(s) {
		return r.fault(s.Pos, "this step cannot be added to a run in progress",
			"`at TIME`, with a time that the run has not passed")
	}
	c := &chain{items: []Statement{s}}
	for _, above := range r.body {
		if isBarrier(above) {
			c.barriersAbove++
		}
	}
	r.script.chains = append(r.script.chains, c)
	r.arm()
	// A run of the whole text pays for the waiting step from its start. Paying the same here stops
	// a live run before it outgrows what its own text can reproduce.
	r.cost += costOfGlance * r.glances
	return nil
}
