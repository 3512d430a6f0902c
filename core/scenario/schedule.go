package scenario

import (
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
)

// This file decides what happens next in a run. In a timed run, the virtual clock decides. In a
// manually scheduled (by-hand) run, the scenario's steps decide, except during a `run` or `step`.

// beginWaitStep starts a statement that lets time pass, such as `run 100ms` or `step 3`. The
// virtual clock drives the simulation until that statement ends.
func (r *Run) beginWaitStep(c *stepSequence, s *Step) {
	g := &activeWaitStep{
		sequence:   c,
		step:       s,
		endTime:    -1,
		eventsLeft: -1,
		timeLimit:  sim.Micros(maxVirtualTime),
	}

	switch a := s.Action.(type) {
	case *syntax.Advance:
		g.eventsLeft = a.Events
	case *syntax.Proceed:
		switch a.Until {
		case syntax.UntilTime:
			g.endTime = r.World.Now + sim.Micros(a.For)
		case syntax.UntilCondition:
			var err *Error
			if g.endCondition, err = r.trackCondition(&a.Condition); err != nil {
				r.reportUnknownName(s, err)
				r.countFinishedWaitStep(c)
				r.scheduleNextStatement(c)
				r.startReadyStepSequences()
				return
			}
		}
	}

	r.scheduler.activeWait = g
	if r.IsManuallyScheduled() {
		// In a manually scheduled run, make the time limit relative to the current time, and
		// restart the timers, which were suspended.
		g.timeLimit += r.World.Now
		r.World.Arm()
	}
}

// isWaitStepDone reports whether g, a statement such as `run 100ms` or `step 3`, should end before
// the next event. any says whether there is a next event, and next is its time.
func (r *Run) isWaitStepDone(g *activeWaitStep, next sim.Micros, any bool) bool {
	switch {
	case g.eventsLeft >= 0:
		return g.eventsLeft == 0 || !any
	case g.endCondition != nil:
		return r.conditionHolds(g.endCondition)
	case g.endTime >= 0:
		return !any || next > g.endTime
	}
	// A plain `run` ends when the cluster is idle, or at the time limit.
	return r.World.Quiet() || !any || next > g.timeLimit
}

// endWaitStep ends a statement such as `run 100ms` or `step 3`, and starts the statements that were
// waiting for it.
func (r *Run) endWaitStep(g *activeWaitStep) {
	r.advanceTo(max(r.World.Now, g.endTime))
	r.scheduler.activeWait = nil
	if r.IsManuallyScheduled() {
		r.World.Rest()
	}
	r.countFinishedWaitStep(g.sequence)
	r.scheduleNextStatement(g.sequence)
	r.startReadyStepSequences()
	r.afterEvent()
}

// advanceTo advances the clock to at. It first evaluates the expectations whose deadline is earlier
// than that, before the state can change.
func (r *Run) advanceTo(at sim.Micros) {
	r.evalOverdueClaims(at)
	r.World.Now = max(r.World.Now, at)
}

// advanceManualSchedule executes the next statement or event of a manually scheduled run.
// Statements run in text order, and each step advances the clock by one millisecond.
func (r *Run) advanceManualSchedule() {
	r.wakeWaitingStepSequences()
	// Triggered `at event` and `whenever` lines take priority over the next line of the text,
	// because they react to the event that just happened.
	for _, c := range r.scheduler.sequences {
		if isTimedIndependently(c.statements[0]) && c.started &&
			!c.awaitsTrigger && !c.finished() && !r.isBlockedByActiveWaitStep(c) {
			r.executeNextStatement(c)
			return
		}
	}

	if g := r.scheduler.activeWait; g != nil {
		r.advanceWaitStepInManualMode(g)
		return
	}

	for _, c := range r.scheduler.sequences {
		if !isTimedIndependently(c.statements[0]) && c.started && !c.finished() {
			_, isStep := c.statements[c.nextIndex].(*Step)
			r.executeNextStatement(c)
			if isStep && r.scheduler.activeWait == nil {
				r.advanceTo(r.World.Now + sim.Micros(Millisecond))
			}
			return
		}
	}

	r.endScript()
}

// Do executes one more step in a manually scheduled run, as if it were the next line of the text.
// It lets a program choose each step after inspecting the run. The step must have no prefix other
// than `try`, and must not be `step` or `rest`. The only form of `run` that is allowed is `run
// TIME`.
//
// The simulator is configured from the original text, which determines the largest command size and
// whether disks can be wiped. A caller that never calls Advance can add steps to that text just for
// this purpose.
func (r *Run) Do(s *Step) error {
	if a, ok := s.Action.(*syntax.Proceed); ok {
		r.runFor(sim.Micros(a.For))
		return r.Err()
	}
	r.performAction(s)
	r.afterEvent()
	r.advanceTo(r.World.Now + sim.Micros(Millisecond))
	return r.Err()
}

// runFor lets the virtual clock drive a manually scheduled run for the given duration.
func (r *Run) runFor(length sim.Micros) {
	end := r.World.Now + length
	r.World.Arm()
	next, any := r.World.Due()
	for ; any && next <= end && !r.exceedsEventLimit(); next, any = r.World.Due() {
		r.runNextEvent(next)
	}
	r.advanceTo(end)
	r.World.Rest()
	r.afterEvent()
}

// advanceWaitStepInManualMode executes the next event of g, a statement such as `run 100ms` or
// `step 3` in a manually scheduled run. If g is complete, it ends g instead.
func (r *Run) advanceWaitStepInManualMode(g *activeWaitStep) {
	next, any := r.World.Due()
	switch {
	case r.isWaitStepDone(g, next, any):
		r.endWaitStep(g)
	case g.endCondition != nil && (!any || next > g.timeLimit || r.World.Quiet()):
		// Nothing is left that could make the condition true.
		if g.step.Try || r.maySkipStep(g.step) {
			r.recordUnexecutedStep(g.step, "its condition never became true")
			r.endWaitStep(g)
			return
		}
		r.endScript()
	default:
		r.runNextEvent(next)
		g.eventsLeft = max(g.eventsLeft-1, -1)
	}
}

// runNextEvent executes the simulator's next event, which is due at the given time.
func (r *Run) runNextEvent(due sim.Micros) {
	r.evalOverdueClaims(due)
	r.World.Next()
	r.afterEvent()
}

// advanceTimedSchedule advances a timed run by one step or event. In order of priority, it executes
// a statement that is due, resumes the statements whose condition has become true, or executes the
// simulator's next event.
func (r *Run) advanceTimedSchedule() {
	// A long run has thousands of events between two steps, and need not look at every statement
	// for each of them.
	if next, any := r.World.Due(); any && next < r.scheduler.idleUntil {
		r.runNextEvent(next)
		return
	}

	r.scheduler.idleUntil = 0
	if c := r.dueStepSequence(); c != nil {
		r.executeNextStatement(c)
		return
	}
	if r.wakeWaitingStepSequences() {
		return
	}

	step, steps := r.nextDueTime()
	next, events := r.World.Due()
	g := r.scheduler.activeWait
	first := next
	any := events
	// A step runs before an event at the same time, so `at 5ms crash S1` prevents a delivery to S1
	// at 5ms.
	stepsFirst := steps && (!events || step <= next)
	if stepsFirst {
		first = step
		any = true
	}

	switch {
	case g != nil && r.isWaitStepDone(g, first, any):
		r.endWaitStep(g)
	case r.isTimedRunOver(first, any, steps):
		if !r.triggerPendingManualScheduling() && !r.skipStuckOptionalStep() {
			r.endTimedRun()
		}
	case stepsFirst:
		r.advanceTo(step)
		r.expireMessageRules()
	default:
		if g != nil && g.eventsLeft > 0 {
			g.eventsLeft--
		}
		r.updateScriptIdleUntil(step, steps)
		r.runNextEvent(next)
	}
}

// updateScriptIdleUntil records how long only the simulator has work to do. steps says whether a
// step is scheduled, and step is its time.
func (r *Run) updateScriptIdleUntil(step sim.Micros, steps bool) {
	// Any event may end a run without `until`, end a `run` statement, or satisfy a condition.
	s := &r.scheduler
	until := sim.Micros(r.Scenario.Header.Until)
	if until == 0 || s.activeWait != nil {
		return
	}
	for _, c := range s.sequences {
		if c.awaitsTrigger {
			return
		}
	}
	s.idleUntil = until
	if steps {
		s.idleUntil = min(until, step)
	}
}

// isTimedRunOver reports whether a timed run has reached its end. any says whether an event or a
// step is scheduled, and first is the time of the earliest one. steps says whether a step is
// scheduled.
func (r *Run) isTimedRunOver(first sim.Micros, any, steps bool) bool {
	until := sim.Micros(r.Scenario.Header.Until)
	if until > 0 {
		return !any || first > until
	}
	if !any || first > sim.Micros(maxVirtualTime) {
		return true
	}
	return !steps && r.scheduler.activeWait == nil && !r.hasWaitingRequiredStep() && r.World.Quiet()
}

// hasWaitingRequiredStep reports whether a step that must run is still waiting. In that case the
// run continues even if the cluster is idle, because a timer may still trigger the step.
func (r *Run) hasWaitingRequiredStep() bool {
	for _, c := range r.scheduler.sequences {
		if c.started && c.awaitsTrigger && !c.finished() && !c.repeats &&
			!c.isPendingManualScheduling() && r.mustExecuteToPass(c.statements[c.nextIndex]) {
			return true
		}
	}
	for _, x := range r.messageRules {
		if x.oneShot && r.mustExecuteToPass(x.step) {
			return true
		}
	}
	for _, x := range r.crashesOnSend {
		if !x.expired && r.mustExecuteToPass(x.step) {
			return true
		}
	}
	for _, x := range r.crashesOnWrite {
		if !x.fired && r.mustExecuteToPass(x.step) {
			return true
		}
	}
	return false
}

// mustExecuteToPass reports whether the run fails if s is never executed.
func (r *Run) mustExecuteToPass(s Statement) bool {
	x, ok := s.(*Step)
	return ok && !x.Try && !r.maySkipStep(x)
}

// endTimedRun ends a timed run.
func (r *Run) endTimedRun() {
	r.busyAtTimeLimit = r.advanceClockToEnd()
	r.endScript()
}

// advanceClockToEnd moves the clock to the end time of a finished timed run. It reports whether the
// cluster was still busy when the run hit the default time limit.
func (r *Run) advanceClockToEnd() (early bool) {
	end := sim.Micros(r.Scenario.Header.Until)
	if end == 0 {
		_, any := r.World.Due()
		if !any || r.World.Quiet() {
			return false
		}
		end = sim.Micros(maxVirtualTime)
		early = true
	}
	r.advanceTo(end)
	return early
}
