package scenario

import (
	"math/bits"
	"slices"

	"github.com/synodlab/synod/core/scenario/internal/syntax"
)

// This file handles steps that are impossible or that never run. Depending on the step, that is an
// error, fails the run, or only skips the step.

// skipStuckOptionalStep skips an optional step that is still waiting and keeps later statements
// from starting. It reports whether there was one. Such a step may wait forever if the scenario
// runs with a protocol that it was not written for.
func (r *Run) skipStuckOptionalStep() bool {
	if g := r.scheduler.activeWait; g != nil && !r.mustExecuteToPass(g.step) &&
		r.hasUnstartedStepSequence() {
		r.recordUnexecutedStep(g.step, "its condition never became true")
		r.endWaitStep(g)
		return true
	}
	for _, c := range r.scheduler.sequences {
		if c.finished() || !c.started || r.isBlockedByActiveWaitStep(c) ||
			!r.hasUnstartedStepSequence() {
			continue
		}
		if x, ok := c.statements[c.nextIndex].(*Step); ok && !r.mustExecuteToPass(x) {
			before := r.scheduler.numFinishedWaitSteps
			r.recordUnexecutedStep(x, "it was never reached")
			r.abandonStepSequence(c)
			if r.scheduler.numFinishedWaitSteps > before {
				r.startReadyStepSequences()
				return true
			}
		}
	}
	return false
}

// hasUnstartedStepSequence reports whether any sequence of statements has yet to start.
func (r *Run) hasUnstartedStepSequence() bool {
	for _, c := range r.scheduler.sequences {
		if !c.started {
			return true
		}
	}
	return false
}

// maySkipStep reports whether s is skipped if it is impossible. That applies if s was written for
// another protocol, or if a user's action has changed the course of the run.
func (r *Run) maySkipStep(s *Step) bool { return r.skipImpossibleSteps && !r.controlBlockSteps[s] }

// recordSkippedStep records that a step, or one of its actions, was skipped.
func (r *Run) recordSkippedStep(s *Step, why string) {
	r.skippedSteps = append(r.skippedSteps,
		Skip{Line: s.Pos.Line, Text: s.Text, Reason: why, step: s})
}

// standaloneText returns the text of s for a scenario that repeats this run with its protocol in
// the header. If s was written for another protocol, it must not be an error there.
func (r *Run) standaloneText(s *Step) string {
	if !r.isControlExperiment && !r.protocolOverridden {
		return s.Text
	}

	prefix, rest := syntax.SplitPrefix(s)
	if move, ok := s.Action.(*syntax.Move); ok {
		// The parser refuses an unknown message even after `try`. Keep only the step's timing.
		if _, err := r.newMessageMatcher(&move.Message); err != nil {
			return prefix + "open here"
		}
	}
	if slices.ContainsFunc(r.skippedSteps, func(x Skip) bool { return x.step == s }) {
		return prefix + "try " + rest
	}
	return s.Text
}

// markStepPartlyDone records that an action of step s succeeded. For a skippable step, this lets
// the verdict say whether the step was skipped entirely or only in part.
func (r *Run) markStepPartlyDone(s *Step) {
	if !r.maySkipStep(s) || r.partlyDoneSteps[s] {
		return
	}
	if r.partlyDoneSteps == nil {
		r.partlyDoneSteps = map[*Step]bool{}
	}
	r.partlyDoneSteps[s] = true
}

// reportSkippedSteps returns the skipped steps, with their Part fields filled in.
func (r *Run) reportSkippedSteps() []Skip {
	for i := range r.skippedSteps {
		r.skippedSteps[i].Part = r.partlyDoneSteps[r.skippedSteps[i].step]
	}
	return r.skippedSteps
}

// endpointsErrorPrefix returns a prefix such as "S1 -> S2: " that identifies the message of m in an
// error. It returns "" if the step concerns only one message.
func (r *Run) endpointsErrorPrefix(s *Step, m *messageMatcher) string {
	a, ok := s.Action.(*syntax.Move)
	if !ok || max(len(a.Message.From), 1)*max(len(a.Message.To), 1) == 1 {
		return ""
	}
	return r.endpointName(m.from) + " -> " + r.endpointName(m.to) + ": "
}

func (r *Run) endpointName(set uint64) string {
	if set == allNodesMask {
		return "*"
	}
	return r.cluster.Nodes[bits.TrailingZeros64(set)]
}

// reportUnknownName handles the error err for a step that uses a name that the protocol does not
// define.
func (r *Run) reportUnknownName(s *Step, err *Error) {
	if s.Try || r.maySkipStep(s) {
		r.recordStepResult(s, err.Problem)
	} else if r.err == nil {
		r.err = err
	}
}

// recordUnexecutedStep records that step s never ran, which fails the run unless the step is
// optional. It is not inlined, to keep the WebAssembly download small.
//
//go:noinline
func (r *Run) recordUnexecutedStep(s *Step, why string) {
	switch {
	case s.Try || r.err != nil:
	case r.maySkipStep(s):
		r.recordSkippedStep(s, why)
	default:
		r.neverRunSteps = append(r.neverRunSteps, Outcome{
			Expect: &Expect{Origin: s.Origin},
			Judged: true,
			Detail: "this step never ran: " + why,
		})
	}
}

// reportUntriggeredSteps records that the steps after a `whenever` were skipped because its
// condition never became true. This does not fail the run.
func (s *stepSequence) reportUntriggeredSteps(r *Run) {
	if !s.repeats || s.triggered || len(s.statements) < 2 {
		return
	}
	if x, ok := s.statements[1].(*Step); ok {
		r.skippedSteps = append(r.skippedSteps, Skip{
			Line:   x.Pos.Line,
			Text:   x.Text,
			Reason: "it follows a `whenever` that never became true",
		})
	}
}

// reportUnexecutedSteps is called at the end of the run. For each unfinished sequence of
// statements, it reports that the next step never ran.
func (s *stepScheduler) reportUnexecutedSteps(r *Run) {
	if g := s.activeWait; g != nil && g.endCondition != nil {
		r.recordUnexecutedStep(g.step, "its condition never became true")
	}
	for _, c := range s.sequences {
		c.reportUntriggeredSteps(r)
		// If c is waiting for an unfinished `run until`, that step was already reported above.
		reported := s.activeWait != nil && s.activeWait.sequence == c &&
			s.activeWait.endCondition != nil
		if c.finished() || c.repeats || reported {
			continue
		}
		s.reportNextStepAsUnexecuted(r, c)
	}
	s.cancelMessageAndDiskRules(r)
}

// reportNextStepAsUnexecuted reports the next statement of c as missed, if it is a step.
func (s *stepScheduler) reportNextStepAsUnexecuted(r *Run, c *stepSequence) {
	// A repeating send (`every 5s`) never finishes, so it does not count as missed.
	if x, ok := c.statements[c.nextIndex].(*Step); ok && c.repeatingSend == nil {
		why := "the run ended first"
		if c.awaitsTrigger {
			why = "the event that it waits for did not happen"
		}
		r.recordUnexecutedStep(x, why)
	}
}
