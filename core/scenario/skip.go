package scenario

import "math/bits"

// This file handles steps that are impossible or that never run. Depending on the step, that is an
// error, fails the run, or only skips the step.

// skipBarrier skips an optional step that is still waiting and keeps later statements from
// starting. It reports whether there was one. Such a step may wait forever if the scenario runs
// with a protocol that it was not written for.
func (r *Run) skipBarrier() bool {
	if g := r.script.wait; g != nil && !r.isRequired(g.step) && r.anyChainUnstarted() {
		r.recordMissed(g.step, "its condition never became true")
		r.endWait(g)
		return true
	}
	for _, c := range r.script.chains {
		if c.finished() || !c.started || r.chainBlocked(c) || !r.anyChainUnstarted() {
			continue
		}
		if x, ok := c.items[c.next].(*Step); ok && !r.isRequired(x) {
			before := r.script.barriersPassed
			r.recordMissed(x, "it was never reached")
			r.abandonChain(c)
			if r.script.barriersPassed > before {
				r.startReadyChains()
				return true
			}
		}
	}
	return false
}

// anyChainUnstarted reports whether any chain of statements has yet to start.
func (r *Run) anyChainUnstarted() bool {
	for _, c := range r.script.chains {
		if !c.started {
			return true
		}
	}
	return false
}

// maySkip reports whether s is skipped if it is impossible. That applies if s was written for
// another protocol, or if a user's action has changed the course of the run.
func (r *Run) maySkip(s *Step) bool { return r.lenient && !r.controlSteps[s] }

// skip records that a step, or one of its actions, was skipped.
func (r *Run) skip(s *Step, why string) {
	r.skipped = append(r.skipped, Skip{Line: s.Pos.Line, Text: s.Text, Reason: why, step: s})
}

// markDone records that an action of step s succeeded. For a skippable step, this lets the verdict
// say whether the step was skipped entirely or only in part.
func (r *Run) markDone(s *Step) {
	if !r.maySkip(s) || r.partlyDone[s] {
		return
	}
	if r.partlyDone == nil {
		r.partlyDone = map[*Step]bool{}
	}
	r.partlyDone[s] = true
}

// skippedSteps returns the skipped steps, with their Part fields filled in.
func (r *Run) skippedSteps() []Skip {
	for i := range r.skipped {
		r.skipped[i].Part = r.partlyDone[r.skipped[i].step]
	}
	return r.skipped
}

// pairPrefix returns a prefix such as "S1 -> S2: " that identifies the message of m in an error. It
// returns "" if the step concerns only one message.
func (r *Run) pairPrefix(s *Step, m *matcher) string {
	a, ok := s.Action.(*Move)
	if !ok || max(len(a.Message.From), 1)*max(len(a.Message.To), 1) == 1 {
		return ""
	}
	return r.endName(m.from) + " -> " + r.endName(m.to) + ": "
}

func (r *Run) endName(set uint64) string {
	if set == anyNode {
		return "*"
	}
	return r.place.Nodes[bits.TrailingZeros64(set)]
}

// unknownWord handles the error err for a step that uses a name that the protocol does not define.
func (r *Run) unknownWord(s *Step, err *Error) {
	if s.Try || r.maySkip(s) {
		r.recordAttempt(s, err.Problem)
	} else if r.err == nil {
		r.err = err
	}
}

// recordMissed records that step s never ran, which fails the run unless the step is optional. It
// is not inlined, to keep the WebAssembly download small.
//
//go:noinline
func (r *Run) recordMissed(s *Step, why string) {
	switch {
	case s.Try || r.err != nil:
	case r.maySkip(s):
		r.skip(s, why)
	default:
		r.missedSteps = append(r.missedSteps, Outcome{Expect: &Expect{Origin: s.Origin},
			Judged: true, Detail: "this step never ran: " + why})
	}
}

// skipUntriggered records that the steps after a `whenever` were skipped because its condition
// never became true. This does not fail the run.
func (c *chain) skipUntriggered(r *Run) {
	if !c.repeats || c.triggered || len(c.items) < 2 {
		return
	}
	if x, ok := c.items[1].(*Step); ok {
		r.skipped = append(r.skipped, Skip{Line: x.Pos.Line, Text: x.Text,
			Reason: "it follows a `whenever` that never became true"})
	}
}

// missRemaining is called at the end of the run. For each unfinished sequence of statements, it
// reports that the next step never ran.
func (s *script) missRemaining(r *Run) {
	if g := s.wait; g != nil && g.cond != nil {
		r.recordMissed(g.step, "its condition never became true")
	}
	for _, c := range s.chains {
		c.skipUntriggered(r)
		// If c is waiting for an unfinished `run until`, that step was already reported above.
		reported := s.wait != nil && s.wait.chain == c && s.wait.cond != nil
		if c.finished() || c.repeats || reported {
			continue
		}
		s.missNext(r, c)
	}
	s.dropRules(r)
}

// missNext reports the next statement of c as missed, if it is a step.
func (s *script) missNext(r *Run, c *chain) {
	// A repeating send (`every 5s`) never finishes, so it does not count as missed.
	if x, ok := c.items[c.next].(*Step); ok && c.series == nil {
		why := "the run ended first"
		if c.waits {
			why = "the event that it waits for did not happen"
		}
		r.recordMissed(x, why)
	}
}
