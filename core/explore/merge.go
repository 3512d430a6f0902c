package explore

// mergeBatch numbers the new states of a batch, in the order in which a single worker would have
// found them.
func (s *Search) mergeBatch(w *searchWorker) {
	for n := range s.toMerge.usedBlocks {
		b := &s.toMerge.blocks[n]
		answers := w.gatherShardInsertResults(s, n)
		from := int32(0)
		for _, p := range b.expansions {
			going := s.assignNumbersToNewStates(b, answers, int(from), int(p.successorsEnd))
			from = p.successorsEnd
			s.result.Generated += int(p.transitionCount)
			if b.firstState >= 0 {
				s.expandedStateCount++
				if !p.changesState {
					s.result.Terminal++
				}
			}

			// Call s.saveResultInNewFindings even if the search is about to stop, so that the last
			// violation found also gets a snapshot of the Result.
			s.saveResultInNewFindings()
			if !going {
				return
			}
			s.parentTree.advanceToNextParent()
		}
	}

	if s.limits.Bytes > 0 && s.Bytes()+s.modelMemoryBytes() > s.limits.Bytes {
		s.result.Bounded = BoundedMemory
	}
}

// assignNumbersToNewStates assigns state numbers to the new states among the block's successors
// with indexes in [from, to). These are the successors of one state, or the initial states. It
// reports whether the search should continue.
func (s *Search) assignNumbersToNewStates(b *frontierBlock, answers []uint32, from, to int) bool {
	r := &s.result
	for i := from; i < to; i++ {
		if answers[i] == 0 || answers[i] == stateAlreadyStored {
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

		number := int(b.successorHashes[i] & uint64(len(s.shards)-1))
		place := int(answers[i] - 1)
		s.assignStateNumber(number, place)
		s.parentTree.addChild()
		s.recordViolations(b.successorViolationCode(i))
		if s.wantedViolations == 0 {
			return false
		}
	}
	return true
}

// recordViolations records the violations of the state that was just numbered.
func (s *Search) recordViolations(violation uint32) {
	// States are numbered in order of depth, so only the first state with each violation matters.
	fresh := violation & s.wantedViolations
	if fresh == 0 {
		return
	}
	s.wantedViolations &^= fresh
	if !s.findAllViolations {
		s.wantedViolations = 0
	}
	r := &s.result
	s.findings = append(s.findings, Finding{Violation: fresh, At: r.Distinct - 1})
	if r.Violation == 0 {
		r.Violation = fresh
		r.At = r.Distinct - 1
	}
}

// saveResultInNewFindings stores a snapshot of the current Result in each Finding that was just
// added.
func (s *Search) saveResultInNewFindings() {
	for i := len(s.findings) - 1; i >= 0 && s.findings[i].Then.Distinct == 0; i-- {
		f := &s.findings[i]
		f.Then = s.Result()
		f.Then.Distinct = f.At + 1
		f.Then.Frontier = f.Then.Distinct - s.expandedStateCount
		f.Then.Violation = f.Violation
		f.Then.At = f.At
	}
}
