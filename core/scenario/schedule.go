package scenario

import "github.com/synodlab/synod/core/sim"

// This file decides what happens next in a run. In a timed run, the virtual clock decides. In a
// manually scheduled (by-hand) run, the scenario's steps decide, except during a `run` or `step`.

// handOver starts a statement that lets time pass, such as `run 100ms` or `step 3`. The virtual
// clock drives the simulation until that statement ends.
func (r *Run) handOver(c *chain, s *Step) {
	g := &handover{chain: c, step: s, end: -1, left: -1, until: sim.Micros(virtualEnd)}
	switch a := s.Action.(type) {
	case *Advance:
		g.left = a.Events
	case *Proceed:
		switch a.Until {
		case UntilTime:
			g.end = r.World.Now + sim.Micros(a.For)
		case UntilCondition:
			var err *Error
			if g.cond, err = r.watch(&a.Condition); err != nil {
				r.unknownWord(s, err)
				r.passBarrier(c)
				r.scheduleNext(c)
				r.arm()
				return
			}
		}
	}
	r.script.handover = g
	if r.manual() {
		// In a manually scheduled run, make the time limit relative to the current time, and
		// restart the timers, which were suspended.
		g.until += r.World.Now
		r.World.Arm()
	}
}

// handoverDone reports whether g, a statement such as `run 100ms` or `step 3`, should end before
// the next event. any says whether there is a next event, and next is its time.
func (r *Run) handoverDone(g *handover, next sim.Micros, any bool) bool {
	switch {
	case g.left >= 0:
		return g.left == 0 || !any
	case g.cond != nil:
		return r.holds(g.cond)
	case g.end >= 0:
		return !any || next > g.end
	}
	// A plain `run` ends when the cluster is idle, or at the time limit.
	return r.World.Quiet() || !any || next > g.until
}

// endHandover ends a statement such as `run 100ms` or `step 3`, and starts the statements that were
// waiting for it.
func (r *Run) endHandover(g *handover) {
	r.advanceTo(max(r.World.Now, g.end))
	r.script.handover = nil
	if r.manual() {
		r.World.Rest()
	}
	r.passBarrier(g.chain)
	r.scheduleNext(g.chain)
	r.arm()
	r.afterEvent()
}

// advanceTo advances the clock to at. It first evaluates the expectations whose deadline is earlier
// than that, before the state can change.
func (r *Run) advanceTo(at sim.Micros) {
	r.closeDeadlines(at)
	r.World.Now = max(r.World.Now, at)
}

// stepByHand executes the next statement or event of a manually scheduled run. Statements run in
// text order, and each step advances the clock by one millisecond.
func (r *Run) stepByHand() {
	r.wakeChains()
	// Triggered `at event` and `whenever` lines take priority over the next line of the text,
	// because they react to the event that just happened.
	for _, c := range r.script.chains {
		if beginsChain(c.items[0]) && c.armed && !c.waits && !c.over() && !r.blocked(c) {
			r.execute(c)
			return
		}
	}
	if g := r.script.handover; g != nil {
		r.continueByHand(g)
		return
	}
	for _, c := range r.script.chains {
		if !beginsChain(c.items[0]) && c.armed && !c.over() {
			_, isStep := c.items[c.next].(*Step)
			r.execute(c)
			if isStep && r.script.handover == nil {
				r.advanceTo(r.World.Now + sim.Micros(Millisecond))
			}
			return
		}
	}
	r.end()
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
	if a, ok := s.Action.(*Proceed); ok {
		r.runFor(sim.Micros(a.For))
		return r.Err()
	}
	r.act(s)
	r.afterEvent()
	r.advanceTo(r.World.Now + sim.Micros(Millisecond))
	return r.Err()
}

// runFor lets the virtual clock drive a manually scheduled run for the given duration.
func (r *Run) runFor(length sim.Micros) {
	end := r.World.Now + length
	r.World.Arm()
	for next, any := r.World.Due(); any && next <= end && !r.full(); next, any = r.World.Due() {
		r.nextEvent(next)
	}
	r.advanceTo(end)
	r.World.Rest()
	r.afterEvent()
}

// continueByHand executes the next event of g, a statement such as `run 100ms` or `step 3` in a
// manually scheduled run. If g is complete, it ends g instead.
func (r *Run) continueByHand(g *handover) {
	next, any := r.World.Due()
	switch {
	case r.handoverDone(g, next, any):
		r.endHandover(g)
	case g.cond != nil && (!any || next > g.until || r.World.Quiet()):
		// Nothing is left that could make the condition true.
		if g.step.Try || r.maySkip(g.step) {
			r.miss(g.step, "its condition never became true")
			r.endHandover(g)
			return
		}
		r.end()
	default:
		r.nextEvent(next)
		g.left = max(g.left-1, -1)
	}
}

// nextEvent executes the simulator's next event, which is due at the given time.
func (r *Run) nextEvent(due sim.Micros) {
	r.closeDeadlines(due)
	r.World.Next()
	r.afterEvent()
}

// stepTimed advances a timed run by one step or event. In order of priority, it executes a
// statement that is due, resumes the statements whose condition has become true, or executes the
// simulator's next event.
func (r *Run) stepTimed() {
	// A long run has thousands of events between two steps, and need not look at every statement
	// for each of them.
	if next, any := r.World.Due(); any && next < r.script.idleUntil {
		r.nextEvent(next)
		return
	}
	r.script.idleUntil = 0
	if c := r.dueChain(); c != nil {
		r.execute(c)
		return
	}
	if r.wakeChains() {
		return
	}
	step, steps := r.nextDue()
	next, events := r.World.Due()
	g := r.script.handover
	first, any := next, events
	// A step runs before an event at the same time, so `at 5ms crash S1` prevents a delivery to S1
	// at 5ms.
	stepsFirst := steps && (!events || step <= next)
	if stepsFirst {
		first, any = step, true
	}
	switch {
	case g != nil && r.handoverDone(g, first, any):
		r.endHandover(g)
	case r.finished(first, any, steps):
		if !r.startRest() && !r.skipBarrier() {
			r.finishTimed()
		}
	case stepsFirst:
		r.advanceTo(step)
		r.expireRules()
	default:
		if g != nil && g.left > 0 {
			g.left--
		}
		r.noteIdle(step, steps)
		r.nextEvent(next)
	}
}

// noteIdle records how long only the simulator has work to do. steps says whether a step is
// scheduled, and step is its time.
func (r *Run) noteIdle(step sim.Micros, steps bool) {
	// Any event may end a run without `until`, end a `run` statement, or satisfy a condition.
	s, until := &r.script, sim.Micros(r.Scenario.Header.Until)
	if until == 0 || s.handover != nil {
		return
	}
	for _, c := range s.chains {
		if c.waits {
			return
		}
	}
	if s.idleUntil = until; steps {
		s.idleUntil = min(until, step)
	}
}

// finished reports whether a timed run has reached its end. any says whether an event or a step is
// scheduled, and first is the time of the earliest one. steps says whether a step is scheduled.
func (r *Run) finished(first sim.Micros, any, steps bool) bool {
	until := sim.Micros(r.Scenario.Header.Until)
	if until > 0 {
		return !any || first > until
	}
	if !any || first > sim.Micros(virtualEnd) {
		return true
	}
	return !steps && r.script.handover == nil && !r.requiredWaits() && r.World.Quiet()
}

// requiredWaits reports whether a step that must run is still waiting. In that case the run
// continues even if the cluster is idle, because a timer may still trigger the step.
func (r *Run) requiredWaits() bool {
	for _, c := range r.script.chains {
		if c.armed && c.waits && !c.over() && !c.repeats && !c.awaitsRest() &&
			r.required(c.items[c.next]) {
			return true
		}
	}
	for _, x := range r.rules {
		if x.once && r.required(x.step) {
			return true
		}
	}
	for _, x := range r.sendCrashes {
		if !x.spent && r.required(x.step) {
			return true
		}
	}
	for _, x := range r.writeCrashes {
		if !x.spent && r.required(x.step) {
			return true
		}
	}
	return false
}

// required reports whether the run fails if s is never executed.
func (r *Run) required(s Statement) bool {
	x, ok := s.(*Step)
	return ok && !x.Try && !r.maySkip(x)
}

// finishTimed ends a timed run.
func (r *Run) finishTimed() {
	r.notQuiet = r.advanceToEnd()
	r.end()
}

// advanceToEnd moves the clock to the end time of a finished timed run. It reports whether the
// cluster was still busy when the run hit the default time limit.
func (r *Run) advanceToEnd() (early bool) {
	end := sim.Micros(r.Scenario.Header.Until)
	if end == 0 {
		_, any := r.World.Due()
		if !any || r.World.Quiet() {
			return false
		}
		end, early = sim.Micros(virtualEnd), true
	}
	r.advanceTo(end)
	return early
}
