package scenario

import "github.com/synodlab/synod/core/scenario/internal/syntax"

// This file implements the `rest` step, which switches a timed run to manual scheduling. After it,
// nothing happens unless a step says so.

// isManual reports whether the run is scheduled manually, so that nothing happens unless a step
// says so.
func (r *Run) isManual() bool { return r.Scenario.Header.ByHand || r.switchedToManual }

// awaitsRest reports whether c is a `rest` step (a switch to manual scheduling) that is waiting for
// the steps above it to finish.
func (c *chain) awaitsRest() bool {
	return syntax.IsRest(c.items[0]) && c.waits && !isRestAtEvent(c.items[0])
}

// isRestAtEvent reports whether s switches to manual scheduling after a given event, as in `at
// event 57 rest`.
func isRestAtEvent(s Statement) bool { return syntax.IsRest(s) && beginsChain(s) }

// restIfEventReached executes a pending `at event N rest`, which switches to manual scheduling, if
// event N has happened. It reports whether it did. This takes priority over steps that are due, and
// over other steps that wait for the same event.
func (r *Run) restIfEventReached() bool {
	c := r.script.restAtEvent
	if c == nil || uint64(len(r.Log.Records)) <= c.items[0].(*Step).When.Event {
		return false
	}
	// The run is cut short on purpose, so earlier steps that have not run are skipped instead of
	// failing it.
	r.script.restAtEvent, r.lenient, c.waits = nil, true, false
	r.execute(c)
	return true
}

// hasPendingChain reports whether any sequence of statements that precedes c is unfinished. If c is
// nil, it considers all of them.
func (r *Run) hasPendingChain(c *chain) bool {
	for _, x := range r.script.chains {
		if x == c {
			break
		}
		if !x.finished() {
			return true
		}
	}
	return false
}

// startRest is called when a timed run is about to end. If a `rest` step is waiting to switch the
// run to manual scheduling, startRest lets it run and returns true.
func (r *Run) startRest() bool {
	for _, c := range r.script.chains {
		if c.awaitsRest() {
			r.advanceToEnd()
			c.waits, c.dueAt = false, r.World.Now
			return true
		}
	}
	return false
}

// switchToManual executes c, a `rest` step. It switches the run to manual scheduling, and cancels
// all pending steps above it. A canceled step that never ran fails the run. The exception is a
// `whenever` step, which need not ever trigger.
func (r *Run) switchToManual(c *chain) {
	if g := r.script.wait; g != nil && g.cond != nil {
		r.recordMissed(g.step, "its condition never became true")
	}
	r.script.wait = nil
	for _, x := range r.script.chains {
		if x == c {
			break
		}
		if !x.finished() && !x.repeats && !r.isManual() {
			r.script.missNext(r, x)
		}
		x.next, x.waits, x.repeats = len(x.items), false, false
	}
	r.script.dropRules(r)
	r.switchedToManual = true
	r.World.Rest()
	// Later statements wait until the `run`, `step` and `rest` steps above them have finished.
	// Release them all by setting the count of finished steps to its highest possible value.
	r.script.barriersPassed = len(r.body)
	r.startReadyChains()
}

// dropRules cancels all steps that apply to future messages or disk writes. A step that was still
// waiting for its message or write is reported as missed.
func (s *script) dropRules(r *Run) {
	for _, x := range r.rules {
		if x.once {
			r.recordMissed(x.step, r.pairPrefix(x.step, &x.match)+r.explainMissed(x))
		}
	}
	for _, x := range r.sendCrashes {
		if !x.expired {
			r.recordMissed(x.step, r.explainMissed(x))
		}
	}
	for _, x := range r.writeCrashes {
		if !x.fired {
			r.recordMissed(x.step, "no such record was written")
		}
	}
	r.rules, r.sendCrashes, r.writeCrashes = nil, nil, nil
}
