package scenario

import (
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
)

// script schedules the statements of a run.
//
// The statements are grouped into chains. A chain is a statement together with those that follow it
// immediately or `after` a delay. A new chain starts with each `case` or `control` block, and with
// each line that has its own trigger, such as `at 5ms` or `when chosen m1`.
//
// The statements that let time pass, `run` and `step`, are barriers: a chain that begins below a
// barrier does not start until the barrier has finished.
type script struct {
	chains             []*chain
	barriersPassed     int         // the number of finished `run`, `step` and `rest` steps
	wait               *activeWait // the `run` or `step` in progress, or nil
	deferredDeliveries []delivery  // deliveries deferred until the current event is over
	restAtEvent        *chain      // the chain of a pending `at event N rest`, or nil
	idleUntil          sim.Micros  // no statement can run before this time; 0 if that is not known
}

// chain is a sequence of statements that run one after another.
type chain struct {
	items         []Statement
	next          int        // the index of the next statement in items
	barriersAbove int        // it starts once script.barriersPassed reaches this number
	started       bool       // the chain has started
	waits         bool       // it waits for a condition, an event, or the steps above its `rest`
	dueAt         sim.Micros // when the next statement runs, unless waits is set
	cond          *watch
	repeats       bool // it begins with `whenever`
	triggered     bool // its condition has been true at least once
	itemsPassed   int  // `run` and `step` items before this index count as finished
	series        *series
}

// activeWait is a statement in progress that lets time pass, such as `run 100ms` or `step 3`. The
// virtual clock drives the simulation until the statement ends.
type activeWait struct {
	chain      *chain
	step       *Step
	end        sim.Micros // the end time for `run 100ms`, or -1
	eventsLeft int        // the remaining events for `step 3`, or -1
	until      sim.Micros // the time limit
	cond       *watch     // the condition for `run until`, or nil
}

// buildChains groups the statements into chains, which are sequences that run in order. common is
// the index at which the statements of the `case` block begin, and own is the index at which those
// of a `control` block begin. In a timed run, a new chain starts at each of those two indexes. In a
// manually scheduled run, all lines without a prefix such as `at` form one chain.
func (r *Run) buildChains(common, own int) {
	r.World.Hooks = sim.Hooks{Cut: r.crashesAtSend, Loses: r.losesMessage, Sent: r.applyToSent,
		Copied: r.applyToDuplicate}
	byHand := r.Scenario.Header.ByHand
	var main *chain
	barriers, part := 0, 0
	for i, s := range r.body {
		if !byHand && (part == 0 && i >= common || part < 2 && i >= own) {
			main, part = nil, part+1
			if i >= own {
				part = 2
			}
		}
		if !r.inScript(s) {
			continue
		}
		// `rest` switches to manual scheduling. It is scheduled separately from the lines above it,
		// and the lines below it wait for it.
		if syntax.IsRest(s) && (!byHand || isRestAtEvent(s)) {
			c := &chain{items: r.body[i : i+1]}
			r.script.chains = append(r.script.chains, c)
			if isRestAtEvent(s) && r.script.restAtEvent == nil {
				r.script.restAtEvent = c
			}
			main, byHand = nil, true
			barriers++
			continue
		}
		c := main
		// In a manually scheduled run, a line with a prefix such as `whenever` is scheduled
		// separately. The lines after it continue the main sequence of statements.
		if beginsChain(s) || main == nil {
			c = &chain{barriersAbove: barriers}
			if x, ok := s.(*Step); ok && x.When.Kind == AtEvent && !byHand {
				// `at event N` does not wait for an earlier `run` or `step`
				c.barriersAbove = 0
			}
			r.script.chains = append(r.script.chains, c)
		}
		if !beginsChain(s) || !byHand {
			main = c
		}
		c.items = append(c.items, s)
		if isBarrier(s) && !byHand {
			barriers++
		}
	}
	r.startReadyChains()
}

// inScript reports whether statement s must be scheduled at a particular point of the run. If s is
// an expectation, inScript also adds it to r.outcomes. An expectation without a time and without a
// later step is not scheduled, because it is evaluated at the end of the run.
func (r *Run) inScript(s Statement) bool {
	switch x := s.(type) {
	case *Step:
		return true
	case *Expect:
		o := r.outcomeOf(x)
		r.outcomes = append(r.outcomes, o)
		if x.HasBy {
			r.deadlines = append(r.deadlines, o)
		}
		return x.HasAt || x.Here && !x.HasBy && !Searches(x.Claim)
	}
	return false
}

// beginsChain reports whether s has a prefix, such as `at` or `when`, that makes its timing
// independent of the previous statement.
func beginsChain(s Statement) bool {
	switch x := s.(type) {
	case *Step:
		return x.When.Kind != Next && x.When.Kind != After
	case *Expect:
		return x.HasAt
	}
	return false
}

// isBarrier reports whether s is a step, such as `run`, that must finish before any later statement
// may start.
func isBarrier(s Statement) bool {
	x, ok := s.(*Step)
	if !ok {
		return false
	}
	switch x.Action.(type) {
	case *Proceed, *Advance:
		return true
	}
	return false
}

// startReadyChains starts each sequence of statements (chain) that is no longer waiting for an
// earlier `run` or `step` statement to finish.
func (r *Run) startReadyChains() {
	for _, c := range r.script.chains {
		if !c.started && c.barriersAbove <= r.script.barriersPassed {
			c.started = true
			r.startChain(c)
		}
	}
}

// startChain schedules the first statement of the sequence c.
func (r *Run) startChain(c *chain) {
	c.dueAt = r.World.Now
	switch x := c.items[0].(type) {
	case *Expect:
		if x.HasAt {
			c.dueAt = sim.Micros(x.At)
		}
	case *Step:
		if c.waits = syntax.IsRest(x) && !r.isManual(); c.waits {
			return
		}
		switch x.When.Kind {
		case At:
			c.dueAt = sim.Micros(x.When.Time)
		case After:
			c.dueAt += sim.Micros(x.When.Time)
		case Once, Whenever:
			c.waits, c.repeats = true, x.When.Kind == Whenever
			var err *Error
			if c.cond, err = r.newWatch(&x.When.Condition); err != nil {
				r.unknownWord(x, err)
				r.abandonChain(c)
			}
		case AtEvent:
			c.waits = true
		}
	}
}

// finished reports whether no statement of the chain is left.
func (c *chain) finished() bool { return c.next >= len(c.items) }

// dueChain returns the first sequence of statements whose next statement is due, or nil if there is
// none.
func (r *Run) dueChain() *chain {
	for _, c := range r.script.chains {
		if c.started && !c.waits && !c.finished() && c.dueAt <= r.World.Now && !r.chainBlocked(c) {
			return c
		}
	}
	return nil
}

// chainBlocked reports whether the statements in c must wait because a `run` or `step` statement is
// in progress. They must if that statement belongs to c, or if the next statement of c is another
// `run` or `step`.
func (r *Run) chainBlocked(c *chain) bool {
	g := r.script.wait
	return g != nil && (g.chain == c || !c.finished() && isBarrier(c.items[c.next]))
}

// passBarrier records that c has finished a `run` or `step`, for which later statements may be
// waiting. If c repeats because of `whenever`, only the first pass counts.
func (r *Run) passBarrier(c *chain) {
	if c.next > c.itemsPassed {
		c.itemsPassed = c.next
		r.script.barriersPassed++
	}
}

// nextDue returns the earliest time at which a statement is due or a rule expires.
func (r *Run) nextDue() (at sim.Micros, found bool) {
	at, found = r.nextExpiry()
	for _, c := range r.script.chains {
		if c.started && !c.waits && !c.finished() && !r.chainBlocked(c) &&
			(!found || c.dueAt < at) {
			at, found = c.dueAt, true
		}
	}
	return at, found
}

// execute runs the next statement of c.
func (r *Run) execute(c *chain) {
	if c.series != nil {
		r.sendNext(c)
		return
	}
	s := c.items[c.next]
	c.next++
	switch x := s.(type) {
	case *Expect:
		r.evalNow(x)
	case *Step:
		if isBarrier(s) {
			r.beginWait(c, x)
			return
		}
		if syntax.IsRest(x) {
			r.switchToManual(c)
		} else {
			r.performAction(x)
		}
		r.afterEvent()
	}
	r.scheduleNext(c)
}

// scheduleNext schedules the next statement of c, after one has finished.
func (r *Run) scheduleNext(c *chain) {
	c.dueAt = r.World.Now
	if c.finished() {
		if c.repeats {
			c.next, c.waits = 0, true
			// c begins with `whenever`, so it now waits for its condition again. Evaluate the
			// condition at once, because another step that is due could change it before the next
			// regular evaluation.
			r.wakeChains()
		}
		return
	}
	if x, ok := c.items[c.next].(*Step); ok && x.When.Kind == After {
		c.dueAt += sim.Micros(x.When.Time)
	}
}

// afterEvent must be called after each event and each step. It runs the checks, performs deferred
// deliveries, expires rules, and evaluates expectations with deadlines.
func (r *Run) afterEvent() {
	// Run the checks first, because conditions rely on them to know the chosen values and the
	// leaders.
	r.runChecks()
	r.deliverDeferred()
	r.World.Line = 0
	r.expireRules()
	r.watchDeadlines()
	// The trace records do not include state variables, so a condition on one must be sampled after
	// every event to find when it first became true.
	for _, w := range r.polledWatches {
		if w.firstTrueAt < 0 && r.conditionHolds(w) {
			w.firstTrueAt = max(len(r.Log.Records)-1, 0)
		}
	}
}

// wakeChains resumes the sequences of statements whose awaited condition has become true, and
// reports whether there were any.
func (r *Run) wakeChains() bool {
	any := false
	for _, c := range r.script.chains {
		if c.started && c.waits && !c.finished() && r.conditionMet(c) {
			c.waits, c.triggered, any = false, true, true
			c.dueAt = r.World.Now
		}
	}
	return any
}

// abandonChain ends a chain of statements that can never run. Any `run` or `step` in it counts as
// finished, because later statements would otherwise wait for it forever.
func (r *Run) abandonChain(c *chain) {
	for _, s := range c.items[c.next:] {
		if isBarrier(s) && !r.isManual() {
			r.script.barriersPassed++
		}
	}
	c.next, c.waits, c.repeats = len(c.items), false, false
}

// conditionMet reports whether the condition or event that c waits for has occurred.
func (r *Run) conditionMet(c *chain) bool {
	x := c.items[0].(*Step)
	if c.awaitsRest() {
		return r.script.wait == nil && !r.hasPendingChain(c)
	}
	if x.When.Kind == AtEvent {
		if uint64(len(r.Log.Records)) <= x.When.Event {
			return false
		}
		// An `at event` line is a user's change to an existing run. The other steps were written
		// for the unchanged run, so from now on an impossible step is skipped instead of causing an
		// error.
		r.lenient = true
		return true
	}
	if c.repeats {
		return r.becameTrue(c.cond)
	}
	return r.conditionHolds(c.cond)
}
