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
	words         int      // size of one set in 64-bit words; 0 if sleep sets are disabled
	current, next []uint64 // the sets of the states in the current level and in the next
}

// resize resizes the stored sets of skippable steps to the size that worker w uses. The arguments
// now and next are the numbers of states in the current and the next level of the search.
func (z *sleepSets) resize(w *worker, now, next int) {
	// If the size has changed, start with empty sets. That costs time but loses no state, because
	// no step is skipped.
	if w.steps != z.words {
		z.current, z.next = make([]uint64, w.steps*now), make([]uint64, w.steps*next)
	}
	z.words = w.steps
}

// nextLevel advances to the next level of the breadth-first search.
func (z *sleepSets) nextLevel() { z.current, z.next = z.next, z.current[:0] }

// slice returns the sleep sets (the skippable steps) of the states with indexes in [from, to) in
// the current level of the search.
func (z *sleepSets) slice(from, to int) []uint64 { return z.current[from*z.words : to*z.words] }

func (z *sleepSets) bytes() int { return 8 * (cap(z.current) + cap(z.next)) }

// store stores the sleep sets (the skippable steps) of a block's new states.
func (z *sleepSets) store(b *block) {
	if cap(z.next)-len(z.next) < len(b.inherited) {
		z.next = slices.Grow(z.next, max(len(z.next), len(b.inherited)))
	}
	z.next = append(z.next, b.inherited...)
}

// inheritSleepSets computes the steps that each new state can skip (its sleep set), for the n-th
// block of the batch being merged. An initial state can skip no steps.
func (w *worker) inheritSleepSets(s *Search, n int) {
	b := &s.merge.blocks[n]
	if b.from < 0 {
		b.inherited = append(b.inherited, make([]uint64, w.steps*len(b.hashes))...)
		return
	}
	answers, from := w.insertResults(s, n), 0
	for i := range b.parents {
		to := int(b.parents[i].end)
		w.state = b.state(i, w.words)
		w.inheritFrom(b, answers, b.sleepSetOf(i, w.steps), from, to)
		from = to
	}
}

// inheritFrom computes the steps that each new successor of one parent state can skip. The
// successors have indexes in [from, to), and asleep holds the steps that the parent skips.
//
// If a step of the parent leads to a state that was already known, all the new states may skip that
// step. If it leads to a new state, only the new states after that one may skip it.
func (w *worker) inheritFrom(b *block, answers []uint32, asleep []uint64, from, to int) {
	for i := from; i < to; i++ {
		if answers[i] == foundEarlier {
			w.addAsleep(asleep, b.actions[i])
		}
	}
	for i := from; i < to; i++ {
		switch answers[i] {
		case foundEarlier:
			continue
		case 0:
			// An earlier step of the same parent led to this state, so the state has been handled.
		default:
			at := len(b.inherited)
			b.inherited = append(b.inherited, asleep...)
			w.sleeper.Wake(b.actions[i], w.state, b.inherited[at:])
		}
		w.addAsleep(asleep, b.actions[i])
	}
}

// addAsleep adds action a to a bit set of skippable steps, unless a can never be skipped.
func (w *worker) addAsleep(asleep []uint64, a Action) {
	if step := w.sleeper.Step(a); step >= 0 {
		asleep[step/64] |= 1 << (step % 64)
	}
}
