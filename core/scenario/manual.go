package scenario

import "github.com/synodlab/synod/core/scenario/internal/syntax"

// This file implements the `rest` step, which switches a timed run to manual scheduling. After it,
// nothing happens unless a step says so.

// IsManuallyScheduled reports whether the run is scheduled manually, so that nothing happens unless
// a step says so.
func (r *Run) IsManuallyScheduled() bool { return r.Scenario.Header.ByHand || r.switchedToManual }

// isPendingManualScheduling reports whether s is a `rest` step (a switch to manual scheduling) that
// is waiting for the steps above it to finish.
func (s *stepSequence) isPendingManualScheduling() bool {
	return syntax.IsRest(s.statements[0]) && s.awaitsTrigger &&
		!startsManualSchedulingAtEvent(s.statements[0])
}

// startsManualSchedulingAtEvent reports whether s switches to manual scheduling after a given
// event, as in `at event 57 rest`.
func startsManualSchedulingAtEvent(s Statement) bool {
	return syntax.IsRest(s) && isTimedIndependently(s)
}

// startManualSchedulingIfDue executes a pending `at event N rest`, which switches to manual
// scheduling, if event N has happened. It reports whether it did. This takes priority over steps
// that are due, and over other steps that wait for the same event.
func (r *Run) startManualSchedulingIfDue() bool {
	c := r.scheduler.pendingManualSwitch
	if c == nil || uint64(len(r.Log.Records)) <= c.statements[0].(*Step).When.Event {
		return false
	}
	// The run is cut short on purpose, so earlier steps that have not run are skipped instead of
	// failing it.
	r.scheduler.pendingManualSwitch = nil
	r.skipImpossibleSteps = true
	c.awaitsTrigger = false
	r.executeNextStatement(c)
	return true
}

// hasUnfinishedStepsBefore reports whether any sequence of statements that precedes c is
// unfinished. If c is nil, it considers all of them.
func (r *Run) hasUnfinishedStepsBefore(c *stepSequence) bool {
	for _, x := range r.scheduler.sequences {
		if x == c {
			break
		}
		if !x.finished() {
			return true
		}
	}
	return false
}

// triggerPendingManualScheduling is called when a timed run is about to end. If a `rest` step is
// waiting to switch the run to manual scheduling, triggerPendingManualScheduling lets it run and
// returns true.
func (r *Run) triggerPendingManualScheduling() bool {
	for _, c := range r.scheduler.sequences {
		if c.isPendingManualScheduling() {
			r.advanceClockToEnd()
			c.awaitsTrigger = false
			c.dueAt = r.World.Now
			return true
		}
	}
	return false
}

// startManualScheduling executes c, a `rest` step. It switches the run to manual scheduling, and
// cancels all pending steps above it. A canceled step that never ran fails the run. The exception
// is a `whenever` step, which need not ever trigger.
func (r *Run) startManualScheduling(c *stepSequence) {
	if g := r.scheduler.activeWait; g != nil && g.endCondition != nil {
		r.recordUnexecutedStep(g.step, "its condition never became true")
	}
	r.scheduler.activeWait = nil
	for _, x := range r.scheduler.sequences {
		if x == c {
			break
		}
		if !x.finished() && !x.repeats && !r.IsManuallyScheduled() {
			r.scheduler.reportNextStepAsUnexecuted(r, x)
		}
		x.nextIndex = len(x.statements)
		x.awaitsTrigger = false
		x.repeats = false
	}
	r.scheduler.cancelMessageAndDiskRules(r)
	r.switchedToManual = true
	r.World.Rest()
	// Later statements wait until the `run`, `step` and `rest` steps above them have finished.
	// Release them all by setting the count of finished steps to its highest possible value.
	r.scheduler.numFinishedWaitSteps = len(r.statements)
	r.startReadyStepSequences()
}

// cancelMessageAndDiskRules cancels all steps that apply to future messages or disk writes. A step
// that was still waiting for its message or write is reported as missed.
func (s *stepScheduler) cancelMessageAndDiskRules(r *Run) {
	for _, x := range r.messageRules {
		if x.oneShot {
			r.recordUnexecutedStep(x.step,
				r.endpointsErrorPrefix(x.step, &x.matcher)+r.explainUnmatchedRule(x))
		}
	}
	for _, x := range r.crashesOnSend {
		if !x.expired {
			r.recordUnexecutedStep(x.step, r.explainUnmatchedRule(x))
		}
	}
	for _, x := range r.crashesOnWrite {
		if !x.fired {
			r.recordUnexecutedStep(x.step, "no such record was written")
		}
	}
	r.messageRules = nil
	r.crashesOnSend = nil
	r.crashesOnWrite = nil
}
