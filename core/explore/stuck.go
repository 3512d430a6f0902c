package explore

import "math/bits"

// stuckFinder finds the stuck states, from which no decided state is reachable. It marks the
// decided states, and then every state that leads to a marked state; the states left unmarked are
// stuck.
//
// The first pass marks the parents of marked states, which the search tree provides without running
// the model. Each further pass expands all unmarked states, newest first, until a pass marks
// nothing. Few passes are needed, because most transitions lead to newer states.
type stuckFinder struct {
	remaining  int // states left in this pass
	parents    parentIterator
	firstPass  bool // this is the first pass, which follows parent links
	shard      int  // the shard that a later pass is working on; place counts its remaining states
	place      int
	changed    bool // this pass has marked a state
	expansions int
	reaches    bool
	scratch    []uint64
	search     *Search
}

// stuckTaskStates is the number of states that one task examines while the search looks for states
// that cannot reach a decision.
const stuckTaskStates = 8 * blockStates

// end finishes the search, or starts the final phase, which finds the states that cannot reach a
// decision.
func (s *Search) end() int {
	// In an incomplete search, states whose successors are unknown would wrongly count as unable to
	// reach a decision.
	if s.decided() == nil || s.result.Bounded != "" || s.result.Violation != 0 {
		s.phase = phaseDone
		return 0
	}
	s.phase = phaseFindStuck
	t := &s.stuck
	t.search, t.scratch = s, make([]uint64, s.model.Words())
	t.remaining, t.firstPass = s.result.Distinct, true
	t.parents = s.tree.iterator(s.result.Distinct)
	return s.nextStuckPass()
}

func (s *Search) nextStuckPass() int {
	t := &s.stuck
	if t.remaining > 0 {
		return 1
	}
	// Start another pass. A state may have been examined before one of its successors was found to
	// reach a decision.
	if (t.firstPass || t.changed) && s.result.Distinct > 0 {
		t.firstPass, t.changed = false, false
		t.remaining, t.shard, t.place = s.result.Distinct, 0, s.shards[0].count
		return 1
	}
	s.countStuck()
	s.phase = phaseDone
	return 0
}

// countStuck counts the states that cannot reach a decision, and records the first one in the
// result.
func (s *Search) countStuck() {
	r := &s.result
	r.Settled, r.Stuck = true, r.Distinct
	for i := range s.shards {
		for _, word := range s.shards[i].canDecide {
			r.Stuck -= bits.OnesCount64(word)
		}
	}
	if r.Stuck > 0 {
		for r.StuckAt = 0; s.canDecide(s.locate(r.StuckAt)); r.StuckAt++ {
		}
	}
}

// Settling reports whether the search has found all states and is now determining which of them
// cannot reach a decision. That takes several passes over the states, and left is the number of
// states remaining in the current pass.
func (s *Search) Settling() (left int, going bool) {
	return s.stuck.remaining, s.phase == phaseFindStuck
}

// runStuckTask determines, for the next group of states, whether each can reach a decision. It
// examines the newest states first.
func (s *Search) runStuckTask() {
	t := &s.stuck
	t.expansions += stuckTaskStates / blockStates
	if !t.firstPass {
		s.scanShard()
		return
	}
	for stop := max(0, t.remaining-stuckTaskStates); t.remaining > stop; {
		t.remaining--
		// Call parent for every state, even if the result is unused, because each call advances the
		// iterator.
		parent := t.parents.parent()
		number, place := s.locate(t.remaining)
		if !s.canDecide(number, place) && !s.reachesDecided(number, place) {
			continue
		}
		if parent >= 0 {
			s.setCanDecide(s.locate(parent))
		}
	}
}

// scanShard examines the next group of states in one shard, skipping those that are already known
// to reach a decision.
func (s *Search) scanShard() {
	t := &s.stuck
	for t.place == 0 {
		t.shard++
		t.place = s.shards[t.shard].count
	}
	shard := &s.shards[t.shard]
	for stop := max(0, t.place-stuckTaskStates); t.place > stop; {
		word := (t.place - 1) >> 6
		some := t.place - word<<6
		t.remaining, t.place = t.remaining-some, word<<6
		for rest := ^shard.canDecide[word] & (1<<some - 1); rest != 0; {
			last := bits.Len64(rest) - 1
			rest &^= 1 << last
			s.reachesDecided(t.shard, word<<6+last)
		}
	}
}

// reachesDecided reports whether a state has a successor that is known to reach a decision. If so,
// it records that the state can reach one too.
func (s *Search) reachesDecided(number, place int) bool {
	t := &s.stuck
	t.expansions++
	t.reaches = false
	if s.model.Next(s.shards[number].state(place), t.visit); t.reaches {
		s.setCanDecide(number, place)
	}
	return t.reaches
}

func (s *Search) canDecide(number, place int) bool {
	return s.shards[number].canDecide[place>>6]>>(place&63)&1 != 0
}

// setCanDecide marks a state as able to reach a decided state.
func (s *Search) setCanDecide(number, place int) {
	word, bit := &s.shards[number].canDecide[place>>6], uint64(1)<<(place&63)
	if *word&bit == 0 {
		*word |= bit
		s.stuck.changed = true
	}
}

// visit sets t.reaches if next, a successor of the state being examined, is known to reach a
// decision.
func (t *stuckFinder) visit(_ Action, next []uint64) {
	// Model.Next cannot be interrupted, so ignore the remaining successors.
	if t.reaches {
		return
	}
	s := t.search
	copy(t.scratch, next)
	if s.serialWorker.canonical != nil {
		s.serialWorker.canonical(t.scratch)
	}
	h := hash(t.scratch)
	number := int(h & uint64(len(s.shards)-1))
	shard := &s.shards[number]
	_, place := shard.find(h, t.scratch, shard.slot(h))
	t.reaches = s.canDecide(number, place)
}

// locate returns the index of the shard that holds state i, and the state's index in that shard.
func (s *Search) locate(i int) (number, place int) {
	if len(s.shards) == 1 {
		return 0, i
	}
	at := int(s.locations[i>>pageBits][i&pageMask])
	return at & (len(s.shards) - 1), at / len(s.shards)
}
