package explore

import "slices"

// sleepSets stores the sleep set of each state that has been found but not expanded. A sleep set
// holds the steps that need not be taken, because they lead to states that are found anyway.
//
// Suppose that steps a and b commute, and lead from one state to the states A and B. If A is found
// first, it is expanded first and takes step b, so B need not take step a. A new state therefore
// inherits these steps from its parent, provided that they commute with the step that led to it:
// the parent's own sleep set, the steps that change nothing in the parent, and the steps that lead
// to states found before the new one.
type sleepSets struct {
	wordsPerSet                 int      // 0 if sleep sets are disabled
	currentLevel, upcomingLevel []uint64 // the sets of the states in each of the two levels
}

// resize resizes the stored sets of skippable steps to the size that worker w uses. The arguments
// now and next are the numbers of states in the current and the next level of the search.
func (s *sleepSets) resize(w *searchWorker, now, next int) {
	// If the size has changed, start with empty sets. That costs time but loses no state, because
	// no step is skipped.
	if w.sleepSetWords != s.wordsPerSet {
		s.currentLevel = make([]uint64, w.sleepSetWords*now)
		s.upcomingLevel = make([]uint64, w.sleepSetWords*next)
	}
	s.wordsPerSet = w.sleepSetWords
}

// advanceBFSLevel advances to the next level of the breadth-first search.
func (s *sleepSets) advanceBFSLevel() {
	s.currentLevel, s.upcomingLevel = s.upcomingLevel, s.currentLevel[:0]
}

// setsForStateRange returns the sleep sets (the skippable steps) of the states with indexes in
// [from, to) in the current level of the search.
func (s *sleepSets) setsForStateRange(from, to int) []uint64 {
	return s.currentLevel[from*s.wordsPerSet : to*s.wordsPerSet]
}

func (s *sleepSets) memoryBytes() int { return 8 * (cap(s.currentLevel) + cap(s.upcomingLevel)) }

// store stores the sleep sets (the skippable steps) of a block's new states.
func (s *sleepSets) store(b *frontierBlock) {
	if cap(s.upcomingLevel)-len(s.upcomingLevel) < len(b.inheritedSleepSets) {
		s.upcomingLevel = slices.Grow(s.upcomingLevel,
			max(len(s.upcomingLevel), len(b.inheritedSleepSets)))
	}
	s.upcomingLevel = append(s.upcomingLevel, b.inheritedSleepSets...)
}

// inheritSleepSets computes the steps that each new state can skip (its sleep set), for the n-th
// block of the batch being merged. An initial state can skip no steps.
func (w *searchWorker) inheritSleepSets(s *Search, n int) {
	b := &s.toMerge.blocks[n]
	if b.firstState < 0 {
		b.inheritedSleepSets = append(b.inheritedSleepSets,
			make([]uint64, w.sleepSetWords*len(b.successorHashes))...)
		return
	}
	answers := w.gatherShardInsertResults(s, n)
	from := 0
	for i := range b.expansions {
		to := int(b.expansions[i].successorsEnd)
		w.parentState = b.parentState(i, w.wordsPerState)
		w.inheritParentSleepSet(b, answers, b.sleepSetOf(i, w.sleepSetWords), from, to)
		from = to
	}
}

// inheritParentSleepSet computes the steps that each new successor of one parent state can skip.
// The successors have indexes in [from, to), and asleep holds the steps that the parent skips.
//
// If a step of the parent leads to a state that was already known, all the new states may skip that
// step. If it leads to a new state, only the new states after that one may skip it.
func (w *searchWorker) inheritParentSleepSet(
	b *frontierBlock, answers []uint32, asleep []uint64, from, to int,
) {
	for i := from; i < to; i++ {
		if answers[i] == stateAlreadyStored {
			w.addToSleepSet(asleep, b.actions[i])
		}
	}
	for i := from; i < to; i++ {
		switch answers[i] {
		case stateAlreadyStored:
			continue
		case 0:
			// An earlier step of the same parent led to this state, so the state has been handled.
		default:
			at := len(b.inheritedSleepSets)
			b.inheritedSleepSets = append(b.inheritedSleepSets, asleep...)
			w.sleepSetModel.Wake(b.actions[i], w.parentState, b.inheritedSleepSets[at:])
		}
		w.addToSleepSet(asleep, b.actions[i])
	}
}

// addToSleepSet adds action a to a bit set of skippable steps, unless a can never be skipped.
func (w *searchWorker) addToSleepSet(asleep []uint64, a Action) {
	if step := w.sleepSetModel.Step(a); step >= 0 {
		asleep[step/64] |= 1 << (step % 64)
	}
}
