package scenario

import "math/bits"

// Steps that cannot be done, or whose turn never comes: an error, a failed run, or a step skipped.

// skipBarrier skips a `run` or a waiting step that keeps others from starting, if it may be
// skipped, and reports whether there was one. On another protocol its condition may never come
// true, and the steps below would be lost with it.
func (r *Run) skipBarrier() bool {
	if g := r.script.handover; g != nil && !r.required(g.step) && r.anyUnarmed() {
		r.miss(g.step, "its condition never became true")
		r.endHandover(g)
		return true
	}
	for _, c := range r.script.chains {
		if c.over() || !c.armed || r.blocked(c) || !r.anyUnarmed() {
			continue
		}
		if x, ok := c.items[c.next].(*Step); ok && !r.required(x) {
			before := r.script.barriersPassed
			r.miss(x, "it was never reached")
			r.abandon(c)
			if r.script.barriersPassed > before {
				r.arm()
				return true
			}
		}
	}
	return false
}

// anyUnarmed reports whether a chain has not started yet.
func (r *Run) anyUnarmed() bool {
	for _, c := range r.script.chains {
		if !c.armed {
			return true
		}
	}
	return false
}

// maySkip reports whether s is skipped if it cannot be done: it was written for another protocol,
// or for a run that went another way.
func (r *Run) maySkip(s *Step) bool { return r.lenient && !r.own[s] }

// skip notes that a step was skipped, or one of the things that it does.
func (r *Run) skip(s *Step, why string) {
	r.skipped = append(r.skipped, Skip{Line: s.Pos.Line, Text: s.Text, Reason: why, step: s})
}

// markDone notes that something that a step says was done. It matters for steps that may be
// skipped: the verdict tells whether all of one was skipped, or a part.
func (r *Run) markDone(s *Step) {
	if !r.maySkip(s) || r.partlyDone[s] {
		return
	}
	if r.partlyDone == nil {
		r.partlyDone = map[*Step]bool{}
	}
	r.partlyDone[s] = true
}

// skippedSteps returns the steps that were skipped, each with whether a part of it was done.
func (r *Run) skippedSteps() []Skip {
	for i := range r.skipped {
		r.skipped[i].Part = r.partlyDone[r.skipped[i].step]
	}
	return r.skipped
}

// pairPrefix names the ends of the one message that m is for, to begin a refusal with; "" if the
// step is about one message only.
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

// unknownWord notes that a step names what the protocol does not have.
func (r *Run) unknownWord(s *Step, err *Error) {
	if s.Try || r.maySkip(s) {
		r.attempted(s, err.Problem)
	} else if r.err == nil {
		r.err = err
	}
}

// miss notes that the turn of a step never came, which fails the run. It is not inlined: the tab
// would download it for each call.
//
//go:noinline
func (r *Run) miss(s *Step, why string) {
	switch {
	case s.Try || r.err != nil:
	case r.maySkip(s):
		r.skip(s, why)
	default:
		r.missed = append(r.missed, Outcome{Expect: &Expect{Origin: s.Origin}, Judged: true,
			Detail: "this step never ran: " + why})
	}
}

// skipUntriggered notes that the steps below a `whenever` were not done, since it never came true.
// That is no failure: "each time" may be no time.
func (c *chain) skipUntriggered(r *Run) {
	if !c.repeats || c.triggered || len(c.items) < 2 {
		return
	}
	if x, ok := c.items[1].(*Step); ok {
		r.skipped = append(r.skipped, Skip{Line: x.Pos.Line, Text: x.Text,
			Reason: "it follows a `whenever` that never became true"})
	}
}

// missRemaining fails the run at the first step of each chain whose turn never came.
func (s *script) missRemaining(r *Run) {
	if g := s.handover; g != nil && g.cond != nil {
		r.miss(g.step, "its condition never became true")
	}
	for _, c := range s.chains {
		c.skipUntriggered(r)
		// The `run until` that holds this chain back was told above: one cause is enough.
		told := s.handover != nil && s.handover.chain == c && s.handover.cond != nil
		if c.over() || c.repeats || told {
			continue
		}
		s.missNext(r, c)
	}
	s.dropRules(r)
}

// missNext notes that the turn of the next statement of a chain did not come.
func (s *script) missNext(r *Run, c *chain) {
	// A series has no last command, so the end of the run always interrupts it.
	if x, ok := c.items[c.next].(*Step); ok && c.series == nil {
		why := "the run ended first"
		if c.waits {
			why = "the event that it waits for did not happen"
		}
		r.miss(x, why)
	}
}
