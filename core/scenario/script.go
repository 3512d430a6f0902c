package scenario

import (
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
)

// stepScheduler schedules the statements of a run.
//
// The statements are grouped into sequences. A sequence is a statement together with those that
// follow it immediately or `after` a delay. A new sequence starts with each `case` or `control`
// block, and with each line that has its own trigger, such as `at 5ms` or `when chosen m1`.
//
// The statements that let time pass, `run` and `step`, are wait steps: a sequence that begins below
// one does not start until it has finished.
type stepScheduler struct {
	sequences            []*stepSequence
	numFinishedWaitSteps int                // the number of finished `run`, `step` and `rest` steps
	activeWait           *activeWaitStep    // the `run` or `step` in progress, or nil
	deferredDeliveries   []deferredDelivery // deliveries deferred until the current event is over
	pendingManualSwitch  *stepSequence      // the sequence of a pending `at event N rest`, or nil
	idleUntil            sim.Micros         // no statement can run before this time; 0 if unknown
}

// stepSequence is a sequence of statements that run one after another.
type stepSequence struct {
	statements            []Statement
	nextIndex             int        // the index of the next statement
	numPrecedingWaitSteps int        // it starts once this many wait steps have finished
	started               bool       // the sequence has started
	awaitsTrigger         bool       // awaits a condition, an event, or the steps above its `rest`
	dueAt                 sim.Micros // when the next statement runs, unless awaitsTrigger is set
	trigger               *conditionTracker
	repeats               bool // it begins with `whenever`
	triggered             bool // its condition has been true at least once
	waitsCountedUpTo      int  // `run` and `step` lines before this index count as finished
	repeatingSend         *repeatingSend
}

// activeWaitStep is a statement in progress that lets time pass, such as `run 100ms` or `step 3`.
// The virtual clock drives the simulation until the statement ends.
type activeWaitStep struct {
	sequence     *stepSequence
	step         *Step
	endTime      sim.Micros        // the end time for `run 100ms`, or -1
	eventsLeft   int               // the remaining events for `step 3`, or -1
	timeLimit    sim.Micros        // the time limit
	endCondition *conditionTracker // the condition for `run until`, or nil
}

// buildStepSequences groups the statements into sequences that run in order.
// common is the index at which the statements of the `case` block begin, and own is the index at
// which those of a `control` block begin. In a timed run, a new sequence starts at each of those
// two indexes. In a manually scheduled run, all lines without a prefix such as `at` form one
// sequence.
func (r *Run) buildStepSequences(common, own int) {
	r.World.Hooks = sim.Hooks{
		Cut:    r.shouldCrashOnSend,
		Loses:  r.shouldDropMessage,
		Sent:   r.applyMessageRulesOnSend,
		Copied: r.applyRulesToDuplicate,
	}

	byHand := r.Scenario.Header.ByHand
	var main *stepSequence
	barriers := 0
	part := 0
	for i, s := range r.statements {
		if !byHand && ((part == 0 && i >= common) || (part < 2 && i >= own)) {
			main = nil
			part++
			if i >= own {
				part = 2
			}
		}

		if !r.registerStatement(s) {
			continue
		}

		// `rest` switches to manual scheduling. It is scheduled separately from the lines above it,
		// and the lines below it wait for it.
		if syntax.IsRest(s) && (!byHand || startsManualSchedulingAtEvent(s)) {
			c := &stepSequence{statements: r.statements[i : i+1]}
			r.scheduler.sequences = append(r.scheduler.sequences, c)
			if startsManualSchedulingAtEvent(s) && r.scheduler.pendingManualSwitch == nil {
				r.scheduler.pendingManualSwitch = c
			}
			main = nil
			byHand = true
			barriers++
			continue
		}

		c := main
		// In a manually scheduled run, a line with a prefix such as `whenever` is scheduled
		// separately. The lines after it continue the main sequence of statements.
		if isTimedIndependently(s) || main == nil {
			c = &stepSequence{numPrecedingWaitSteps: barriers}
			if x, ok := s.(*Step); ok && x.When.Kind == syntax.AtEvent && !byHand {
				// `at event N` does not wait for an earlier `run` or `step`
				c.numPrecedingWaitSteps = 0
			}
			r.scheduler.sequences = append(r.scheduler.sequences, c)
		}

		if !isTimedIndependently(s) || !byHand {
			main = c
		}
		c.statements = append(c.statements, s)
		if isWaitStep(s) && !byHand {
			barriers++
		}
	}

	r.startReadyStepSequences()
}

// registerStatement reports whether statement s must be scheduled at a particular point of the run.
// If s is an expectation, registerStatement also adds it to r.claimOutcomes. An expectation without
// a time and without a later step is not scheduled, because it is evaluated at the end of the run.
func (r *Run) registerStatement(s Statement) bool {
	switch x := s.(type) {
	case *Step:
		return true
	case *Expect:
		o := r.newOutcome(x)
		r.claimOutcomes = append(r.claimOutcomes, o)
		if x.HasBy {
			r.deadlineClaims = append(r.deadlineClaims, o)
		}
		return x.HasAt || (x.Here && !x.HasBy && !Searches(x.Claim))
	}
	return false
}

// isTimedIndependently reports whether s has a prefix, such as `at` or `when`, that makes its
// timing independent of the previous statement.
func isTimedIndependently(s Statement) bool {
	switch x := s.(type) {
	case *Step:
		return x.When.Kind != syntax.Next && x.When.Kind != syntax.After
	case *Expect:
		return x.HasAt
	}
	return false
}

// isWaitStep reports whether s is a step, such as `run`, that must finish before any later
// statement may start.
func isWaitStep(s Statement) bool {
	x, ok := s.(*Step)
	if !ok {
		return false
	}
	switch x.Action.(type) {
	case *syntax.Proceed, *syntax.Advance:
		return true
	}
	return false
}

// startReadyStepSequences starts each sequence of statements that is no longer waiting for an
// earlier `run` or `step` statement to finish.
func (r *Run) startReadyStepSequences() {
	for _, c := range r.scheduler.sequences {
		if !c.started && c.numPrecedingWaitSteps <= r.scheduler.numFinishedWaitSteps {
			c.started = true
			r.startStepSequence(c)
		}
	}
}

// startStepSequence schedules the first statement of the sequence c.
func (r *Run) startStepSequence(c *stepSequence) {
	c.dueAt = r.World.Now
	switch x := c.statements[0].(type) {
	case *Expect:
		if x.HasAt {
			c.dueAt = sim.Micros(x.At)
		}
	case *Step:
		c.awaitsTrigger = syntax.IsRest(x) && !r.IsManuallyScheduled()
		if c.awaitsTrigger {
			return
		}

		switch x.When.Kind {
		case syntax.At:
			c.dueAt = sim.Micros(x.When.Time)
		case syntax.After:
			c.dueAt += sim.Micros(x.When.Time)
		case syntax.Once, syntax.Whenever:
			c.awaitsTrigger = true
			c.repeats = x.When.Kind == syntax.Whenever
			var err *Error
			if c.trigger, err = r.trackCondition(&x.When.Condition); err != nil {
				r.reportUnknownName(x, err)
				r.abandonStepSequence(c)
			}
		case syntax.AtEvent:
			c.awaitsTrigger = true
		}
	}
}

// finished reports whether no statement of the sequence is left.
func (s *stepSequence) finished() bool { return s.nextIndex >= len(s.statements) }

// dueStepSequence returns the first sequence of statements whose next statement is due, or nil if
// there is none.
func (r *Run) dueStepSequence() *stepSequence {
	for _, c := range r.scheduler.sequences {
		if c.started && !c.awaitsTrigger && !c.finished() && c.dueAt <= r.World.Now &&
			!r.isBlockedByActiveWaitStep(c) {
			return c
		}
	}
	return nil
}

// isBlockedByActiveWaitStep reports whether the statements in c must wait because a `run` or `step`
// statement is in progress. They must if that statement belongs to c, or if the next statement of c
// is another `run` or `step`.
func (r *Run) isBlockedByActiveWaitStep(c *stepSequence) bool {
	g := r.scheduler.activeWait
	return g != nil && (g.sequence == c || (!c.finished() && isWaitStep(c.statements[c.nextIndex])))
}

// countFinishedWaitStep records that c has finished a `run` or `step`, for which later statements
// may be waiting. If c repeats because of `whenever`, only the first pass counts.
func (r *Run) countFinishedWaitStep(c *stepSequence) {
	if c.nextIndex > c.waitsCountedUpTo {
		c.waitsCountedUpTo = c.nextIndex
		r.scheduler.numFinishedWaitSteps++
	}
}

// nextDueTime returns the earliest time at which a statement is due or a rule expires.
func (r *Run) nextDueTime() (at sim.Micros, found bool) {
	at, found = r.nextRuleExpiry()
	for _, c := range r.scheduler.sequences {
		if c.started && !c.awaitsTrigger && !c.finished() && !r.isBlockedByActiveWaitStep(c) &&
			(!found || c.dueAt < at) {
			at = c.dueAt
			found = true
		}
	}
	return at, found
}

// executeNextStatement runs the next statement of c.
func (r *Run) executeNextStatement(c *stepSequence) {
	if c.repeatingSend != nil {
		r.sendRepeatedCommand(c)
		return
	}
	s := c.statements[c.nextIndex]
	c.nextIndex++
	switch x := s.(type) {
	case *Expect:
		r.evalExpectationNow(x)
	case *Step:
		if isWaitStep(s) {
			r.beginWaitStep(c, x)
			return
		}
		if syntax.IsRest(x) {
			r.startManualScheduling(c)
		} else {
			r.performAction(x)
		}
		r.afterEvent()
	}
	r.scheduleNextStatement(c)
}

// scheduleNextStatement schedules the next statement of c, after one has finished.
func (r *Run) scheduleNextStatement(c *stepSequence) {
	c.dueAt = r.World.Now
	if c.finished() {
		if c.repeats {
			c.nextIndex = 0
			c.awaitsTrigger = true
			// c begins with `whenever`, so it now waits for its condition again. Evaluate the
			// condition at once, because another step that is due could change it before the next
			// regular evaluation.
			r.wakeWaitingStepSequences()
		}
		return
	}
	if x, ok := c.statements[c.nextIndex].(*Step); ok && x.When.Kind == syntax.After {
		c.dueAt += sim.Micros(x.When.Time)
	}
}

// afterEvent must be called after each event and each step. It runs the checks, performs deferred
// deliveries, expires rules, and evaluates expectations with deadlines.
func (r *Run) afterEvent() {
	// Run the checks first, because conditions rely on them to know the chosen values and the
	// leaders.
	r.runChecks()
	r.deliverDeferredMessages()
	r.World.Line = 0
	r.expireMessageRules()
	r.pollExpectationsWithDeadline()
	// The trace records do not include state variables, so a condition on one must be sampled after
	// every event to find when it first became true.
	for _, w := range r.polledConditions {
		if w.firstTrueAt < 0 && r.conditionHolds(w) {
			w.firstTrueAt = max(len(r.Log.Records)-1, 0)
		}
	}
}

// wakeWaitingStepSequences resumes the sequences of statements whose awaited condition has become
// true, and reports whether there were any.
func (r *Run) wakeWaitingStepSequences() bool {
	any := false
	for _, c := range r.scheduler.sequences {
		if c.started && c.awaitsTrigger && !c.finished() && r.triggerOccurred(c) {
			c.awaitsTrigger = false
			c.triggered = true
			any = true
			c.dueAt = r.World.Now
		}
	}
	return any
}

// abandonStepSequence ends a sequence of statements that can never run. Any `run` or `step` in it
// counts as finished, because later statements would otherwise wait for it forever.
func (r *Run) abandonStepSequence(c *stepSequence) {
	for _, s := range c.statements[c.nextIndex:] {
		if isWaitStep(s) && !r.IsManuallyScheduled() {
			r.scheduler.numFinishedWaitSteps++
		}
	}
	c.nextIndex = len(c.statements)
	c.awaitsTrigger = false
	c.repeats = false
}

// triggerOccurred reports whether the condition or event that c waits for has occurred.
func (r *Run) triggerOccurred(c *stepSequence) bool {
	x := c.statements[0].(*Step)
	if c.isPendingManualScheduling() {
		return r.scheduler.activeWait == nil && !r.hasUnfinishedStepsBefore(c)
	}
	if x.When.Kind == syntax.AtEvent {
		if uint64(len(r.Log.Records)) <= x.When.Event {
			return false
		}
		// An `at event` line is a user's change to an existing run. The other steps were written
		// for the unchanged run, so from now on an impossible step is skipped instead of causing an
		// error.
		r.skipImpossibleSteps = true
		return true
	}
	if c.repeats {
		return r.conditionBecameTrue(c.trigger)
	}
	return r.conditionHolds(c.trigger)
}
