package explore

import "math/bits"

// stuckStateFinder finds the stuck states, from which no decided state is reachable. It marks the
// decided states, and then every state that leads to a marked state; the states left unmarked are
// stuck.
//
// The first pass marks the parents of marked states, which the search tree provides without running
// the model. Each further pass expands all unmarked states, newest first, until a pass marks
// nothing. Few passes are needed, because most transitions lead to newer states.
type stuckStateFinder struct {
	statesLeftInPass  int // states left in this pass
	parents           parentIterator
	firstPass         bool // this is the first pass, which follows parent links
	currentShard      int  // the shard that a later pass is working on
	statesLeftInShard int
	passMadeProgress  bool // this pass has marked a state
	expansionCount    int
	reachesDecision   bool
	stateBuf          []uint64
	search            *Search
}

// stuckCheckBatchSize is the number of states that one task examines while the search looks for
// states that cannot reach a decision.
const stuckCheckBatchSize = 8 * statesPerBlock

// finishExploration finishes the search, or starts the final phase, which finds the states that
// cannot reach a decision.
func (s *Search) finishExploration() int {
	// In an incomplete search, states whose successors are unknown would wrongly count as unable to
	// reach a decision.
	if s.valueDecidedPredicate() == nil || s.result.Bounded != "" || s.result.Violation != 0 {
		s.phase = phaseDone
		return 0
	}
	s.phase = phaseFindStuckStates
	t := &s.stuckFinder
	t.search, t.stateBuf = s, make([]uint64, s.model.Words())
	t.statesLeftInPass = s.result.Distinct
	t.firstPass = true
	t.parents = s.parentTree.iterator(s.result.Distinct)
	return s.scheduleStuckStateScan()
}

func (s *Search) scheduleStuckStateScan() int {
	t := &s.stuckFinder
	if t.statesLeftInPass > 0 {
		return 1
	}
	// Start another pass. A state may have been examined before one of its successors was found to
	// reach a decision.
	if (t.firstPass || t.passMadeProgress) && s.result.Distinct > 0 {
		t.firstPass = false
		t.passMadeProgress = false
		t.statesLeftInPass = s.result.Distinct
		t.currentShard = 0
		t.statesLeftInShard = s.shards[0].count
		return 1
	}
	s.countStuckStates()
	s.phase = phaseDone
	return 0
}

// countStuckStates counts the states that cannot reach a decision, and records the first one in the
// result.
func (s *Search) countStuckStates() {
	r := &s.result
	r.Settled = true
	r.Stuck = r.Distinct
	for i := range s.shards {
		for _, word := range s.shards[i].reachesDecision {
			r.Stuck -= bits.OnesCount64(word)
		}
	}
	if r.Stuck > 0 {
		for r.StuckAt = 0; s.canReachDecision(s.locateState(r.StuckAt)); r.StuckAt++ {
		}
	}
}

// Settling reports whether the search has found all states and is now determining which of them
// cannot reach a decision. That takes several passes over the states, and left is the number of
// states remaining in the current pass.
func (s *Search) Settling() (left int, going bool) {
	return s.stuckFinder.statesLeftInPass, s.phase == phaseFindStuckStates
}

// runStuckStateTask determines, for the next group of states, whether each can reach a decision. It
// examines the newest states first.
func (s *Search) runStuckStateTask() {
	t := &s.stuckFinder
	t.expansionCount += stuckCheckBatchSize / statesPerBlock
	if !t.firstPass {
		s.scanShardForStuckStates()
		return
	}
	for stop := max(0, t.statesLeftInPass-stuckCheckBatchSize); t.statesLeftInPass > stop; {
		t.statesLeftInPass--
		// Call parent for every state, even if the result is unused, because each call advances the
		// iterator.
		parent := t.parents.parent()
		number, place := s.locateState(t.statesLeftInPass)
		if !s.canReachDecision(number, place) && !s.successorReachesDecision(number, place) {
			continue
		}
		if parent >= 0 {
			s.markStateNotStuck(s.locateState(parent))
		}
	}
}

// scanShardForStuckStates examines the next group of states in one shard, skipping those that are
// already known to reach a decision.
func (s *Search) scanShardForStuckStates() {
	t := &s.stuckFinder
	for t.statesLeftInShard == 0 {
		t.currentShard++
		t.statesLeftInShard = s.shards[t.currentShard].count
	}
	shard := &s.shards[t.currentShard]
	for stop := max(0, t.statesLeftInShard-stuckCheckBatchSize); t.statesLeftInShard > stop; {
		word := (t.statesLeftInShard - 1) >> 6
		some := t.statesLeftInShard - word<<6
		t.statesLeftInPass -= some
		t.statesLeftInShard = word << 6
		for rest := ^shard.reachesDecision[word] & (1<<some - 1); rest != 0; {
			last := bits.Len64(rest) - 1
			rest &^= 1 << last
			s.successorReachesDecision(t.currentShard, word<<6+last)
		}
	}
}

// successorReachesDecision reports whether a state has a successor that is known to reach a
// decision. If so, it records that the state can reach one too.
func (s *Search) successorReachesDecision(number, place int) bool {
	t := &s.stuckFinder
	t.expansionCount++
	t.reachesDecision = false
	s.model.Next(s.shards[number].stateAt(place), t.visitSuccessor)
	if t.reachesDecision {
		s.markStateNotStuck(number, place)
	}
	return t.reachesDecision
}

func (s *Search) canReachDecision(number, place int) bool {
	return s.shards[number].reachesDecision[place>>6]>>(place&63)&1 != 0
}

// markStateNotStuck marks a state as able to reach a decided state.
func (s *Search) markStateNotStuck(number, place int) {
	word := &s.shards[number].reachesDecision[place>>6]
	bit := uint64(1) << (place & 63)
	if *word&bit == 0 {
		*word |= bit
		s.stuckFinder.passMadeProgress = true
	}
}

// visitSuccessor sets f.reachesDecision if next, a successor of the state being examined, is known
// to reach a decision.
func (f *stuckStateFinder) visitSuccessor(_ Action, next []uint64) {
	// Model.Next cannot be interrupted, so ignore the remaining successors.
	if f.reachesDecision {
		return
	}
	s := f.search
	copy(f.stateBuf, next)
	if s.serialWorker.canonicalize != nil {
		s.serialWorker.canonicalize(f.stateBuf)
	}
	h := hashState(f.stateBuf)
	number := int(h & uint64(len(s.shards)-1))
	shard := &s.shards[number]
	_, place := shard.find(h, f.stateBuf, shard.homeSlot(h))
	f.reachesDecision = s.canReachDecision(number, place)
}

// locateState returns the index of the shard that holds state i, and the state's index in that
// shard.
func (s *Search) locateState(i int) (number, place int) {
	if len(s.shards) == 1 {
		return 0, i
	}
	at := int(s.stateLocations[i>>statePageBits][i&statePageMask])
	return at & (len(s.shards) - 1), at / len(s.shards)
}
