package scenario

import "github.com/synodlab/synod/core/scenario/internal/syntax"

// `rest` ends the clock's part of a run: from there on nothing moves unless a line moves it.

// manual reports whether nothing moves unless a line moves it.
func (r *Run) manual() bool { return r.Scenario.Header.ByHand || r.rested }

// awaitsRest reports whether c is a `rest` that waits for the steps above it.
func (c *chain) awaitsRest() bool {
	return syntax.IsRest(c.items[0]) && c.waits && !isCut(c.items[0])
}

// isCut reports whether s is an `at event 57 rest`.
func isCut(s Statement) bool { return syntax.IsRest(s) && beginsChain(s) }

// cutNow gives an `at event 57 rest` its turn as soon as that event has happened: before any step
// that is due, and before whatever else waits for the same event. It reports whether it did.
func (r *Run) cutNow() bool {
	c := r.script.cut
	if c == nil || uint64(len(r.Log.Records)) <= c.items[0].(*Step).When.Event {
		return false
	}
	// What the steps above would still have done is no failure: the run is cut short on purpose.
	r.script.cut, r.lenient, c.waits = nil, true, false
	r.execute(c)
	return true
}

// pending reports whether a chain above c is not over; for nil, whether any chain is not.
func (r *Run) pending(c *chain) bool {
	for _, x := range r.script.chains {
		if x == c {
			break
		}
		if !x.over() {
			return true
		}
	}
	return false
}

// startRest gives a `rest` its turn in a run that is over but for it, and reports whether there is
// one.
func (r *Run) startRest() bool {
	for _, c := range r.script.chains {
		if c.awaitsRest() {
			r.advanceToEnd()
			c.waits, c.due = false, r.World.Now
			return true
		}
	}
	return false
}

// rest ends all that lines above the `rest` of chain c would still do. A step among them that never
// had its turn fails the run. A `whenever` does not: it had its turn each time.
func (r *Run) rest(c *chain) {
	if g := r.script.handover; g != nil && g.cond != nil {
		r.miss(g.step, "its condition never became true")
	}
	r.script.handover = nil
	for _, x := range r.script.chains {
		if x == c {
			break
		}
		if !x.over() && !x.repeats && !r.manual() {
			r.script.missNext(r, x)
		}
		x.next, x.waits, x.repeats = len(x.items), false, false
	}
	r.script.dropRules(r)
	r.rested = true
	r.World.Rest()
	// There are no more barriers than statements: every chain below may start.
	r.script.barriersPassed = len(r.body)
	r.arm()
}

// dropRules ends all rules. A step that still waits for its message or its record was never done,
// and fails the run.
func (s *script) dropRules(r *Run) {
	for _, x := range r.rules {
		if x.once {
			r.miss(x.step, r.pairPrefix(x.step, &x.match)+r.whyMissed(x))
		}
	}
	for _, x := range r.sendCrashes {
		if !x.spent {
			r.miss(x.step, r.whyMissed(x))
		}
	}
	for _, x := range r.writeCrashes {
		if !x.spent {
			r.miss(x.step, "no such record was written")
		}
	}
	r.rules, r.sendCrashes, r.writeCrashes = nil, nil, nil
}
