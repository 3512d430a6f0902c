package scenario

import "github.com/synodlab/synod/core/sim"

// What happens next in a run: by the clock, by hand, or by hand with a `run` in between.

// handOver begins a `run` or a `step`.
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
		// By hand the clock stands at any time already, so the limit counts from here. Timers were
		// at rest: they start again.
		g.until += r.World.Now
		r.World.Arm()
	}
}

// handoverDone reports whether a `run` or `step` is over before the next event, which is due at
// next if there is any.
func (r *Run) handoverDone(g *handover, next sim.Micros, any bool) bool {
	switch {
	case g.left >= 0:
		return g.left == 0 || !any
	case g.cond != nil:
		return r.holds(g.cond)
	case g.end >= 0:
		return !any || next > g.end
	}
	// `run` alone ends when the run is quiet. One that never is ends at its limit.
	return r.World.Quiet() || !any || next > g.until
}

// endHandover ends a `run` or `step`, and lets the chains below it start.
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

// advanceTo moves the clock. Deadlines that lie before that time are judged first, on the state
// that they are about.
func (r *Run) advanceTo(at sim.Micros) {
	r.closeDeadlines(at)
	r.World.Now = max(r.World.Now, at)
}

// stepByHand does the next thing in a run in which nothing moves by itself: the lines in their
// order, a millisecond each.
func (r *Run) stepByHand() {
	r.wakeChains()
	// `at event` and `whenever` lines come before the next line of the text: they belong to what
	// just happened.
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

// Do carries out one more step in a run that is scheduled by hand, as if it were the next line of
// the text. It lets a program choose each step after looking at the run. The step has no prefix but
// `try`, and is not `step` or `rest`; of the forms of `run`, only `run TIME` is allowed.
//
// The sizes of commands, and whether a disk is ever wiped, are taken from the text that began the
// run. A caller that does not Advance can put lines there for that purpose alone.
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

// runFor hands a run that is scheduled by hand over to the clock for a while.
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

// continueByHand lets the next event of a `run` or `step` happen, or ends it.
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

// nextEvent lets the next event of the world happen, which is due at that time.
func (r *Run) nextEvent(due sim.Micros) {
	r.closeDeadlines(due)
	r.World.Next()
	r.afterEvent()
}

// stepTimed does the next thing in a run that the clock drives: a statement that is due, else what
// waited for a moment that has come, else an event of the world.
func (r *Run) stepTimed() {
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
	// A step at 5ms comes before an event at 5ms: `at 5ms crash S1` stops a message that would
	// arrive then.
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
		r.nextEvent(next)
	}
}

// finished reports whether the end of a timed run has come. first is when the next event or step is
// due, if there is any; steps tells whether there is a step.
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

// requiredWaits reports whether a step still waits that would fail the run if its turn never came.
// Such a run is not over when it is quiet: a timer may yet bring what the step waits for.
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

// required reports whether the run fails if the turn of s never comes.
func (r *Run) required(s Statement) bool {
	x, ok := s.(*Step)
	return ok && !x.Try && !r.maySkip(x)
}

// finishTimed ends a timed run.
func (r *Run) finishTimed() {
	r.notQuiet = r.advanceToEnd()
	r.end()
}

// advanceToEnd moves the clock to the end of a timed run that is finished, and reports whether that
// end comes before the run is quiet.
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
