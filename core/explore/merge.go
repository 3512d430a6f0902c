package explore

// mergeAll numbers the new states of a batch, in the order in which a single worker would have
// found them.
func (s *Search) mergeAll(w *worker) {
	for n := range s.merge.used {
		b, answers, from := &s.merge.blocks[n], w.insertResults(s, n), int32(0)
		for _, p := range b.parents {
			going := s.numberNewStates(b, answers, int(from), int(p.end))
			from = p.end
			s.result.Generated += int(p.emitted)
			if b.from >= 0 {
				s.expanded++
				if !p.changes {
					s.result.Terminal++
				}
			}
			// Call s.stampFindings even if the search is about to stop, so that the last violation
			// found also gets a snapshot of the Result.
			s.stampFindings()
			if !going {
				return
			}
			s.tree.nextParent()
		}
	}
	if s.limits.Bytes > 0 && s.Bytes()+s.modelBytes() > s.limits.Bytes {
		s.result.Bounded = BoundedMemory
	}
}

// numberNewStates assigns state numbers to the new states among the block's successors with indexes
// in [from, to). These are the successors of one state, or the initial states. It reports whether
// the search should continue.
func (s *Search) numberNewStates(b *block, answers []uint32, from, to int) bool {
	r := &s.result
	for i := from; i < to; i++ {
		if answers[i] == 0 || answers[i] == foundEarlier {
			continue
		}
		// Check the depth limit before the state limit. A state beyond the depth limit is never
		// counted, so it must not trigger the state limit.
		if s.atDepthLimit() {
			r.Bounded = BoundedDepth
			return true
		}
		if s.limits.States > 0 && r.Distinct == s.limits.States {
			r.Bounded = BoundedStates
			return false
		}
		number := int(b.hashes[i] & uint64(len(s.shards)-1))
		place := int(answers[i] - 1)
		s.numberState(number, place)
		s.tree.addChild()
		if s.recordViolations(b.violation(i)); s.sought == 0 {
			return false
		}
	}
	return true
}

// recordViolations records the violations of the state that was just numbered.
func (s *Search) recordViolations(violation uint32) {
	// States are numbered in order of depth, so only the first state with each violation matters.
	fresh := violation & s.sought
	if fresh == 0 {
		return
	}
	if s.sought &^= fresh; !s.findAll {
		s.sought = 0
	}
	r := &s.result
	s.found = append(s.found, Finding{Violation: fresh, At: r.Distinct - 1})
	if r.Violation == 0 {
		r.Violation, r.At = fresh, r.Distinct-1
	}
}

// stampFindings stores a snapshot of the current Result in each Finding that was just added.
func (s *Search) stampFindings() {
	for i := len(s.found) - 1; i >= 0 && s.found[i].Then.Distinct == 0; i-- {
		f := &s.found[i]
		f.Then = s.Result()
		f.Then.Distinct = f.At + 1
		f.Then.Frontier = f.Then.Distinct - s.expanded
		f.Then.Violation, f.Then.At = f.Violation, f.At
	}
}
