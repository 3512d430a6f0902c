package explore

import "slices"

// statesPerBlock is the number of states whose successors one task generates. It is large enough
// for the memory loads of those successors to overlap, and small enough to balance the work between
// workers.
const statesPerBlock = 128

// A frontierBlock holds a range of consecutively numbered states and their successors, which are
// called candidates. A successor that equals its parent is counted but not stored.
type frontierBlock struct {
	firstState, endState int      // range of state numbers
	parentStates         []uint64 // a copy of the states, which may be scattered over the shards
	hasDeferredStates    bool     // a worker skipped some states; see expandDeferredStates
	expansions           []stateExpansion
	successors           []uint64 // the successors, after symmetry reduction
	successorHashes      []uint64
	violations           []violatingState
	successorDecided     []bool   // by successor, if the model implements Decided
	sleepSets            []uint64 // by state: the steps that it can skip (its sleep set)
	actions              []Action // by successor, if sleep sets are in use
	inheritedSleepSets   []uint64 // by new successor: the steps that it can skip
	successorsByShard    []int32  // successor indexes grouped by shard, in order within each shard
	successorEndByShard  []int32  // by shard: the end of its group in successorsByShard
	_                    cacheLinePadding
}

// violatingState is a successor state in which Model.Judge found a violation.
type violatingState struct {
	successorIndex int
	violation      uint32
}

// countViolationsBefore returns how many successor states with an index below candidate violate a
// property.
func (b *frontierBlock) countViolationsBefore(candidate int) int {
	at, _ := slices.BinarySearchFunc(b.violations, candidate, func(f violatingState, c int) int {
		return f.successorIndex - c
	})
	return at
}

// successorViolationCode returns the violation code of the successor state with the given index, or
// 0 if it has none.
func (b *frontierBlock) successorViolationCode(candidate int) uint32 {
	if len(b.violations) == 0 {
		return 0
	}
	at := b.countViolationsBefore(candidate)
	if at < len(b.violations) && b.violations[at].successorIndex == candidate {
		return b.violations[at].violation
	}
	return 0
}

// stateAlreadyStored is the result of inserting a successor state that was already stored before
// any successor of the same parent was inserted.
const stateAlreadyStored = 1<<32 - 1

// stateExpansion summarizes the transitions out of one state.
type stateExpansion struct {
	successorsEnd       int32 // index just past its last successor
	transitionCount     int32
	changesState        bool // some transition leads to a different state
	deferredByCacheMiss bool // postponed because its transitions were not cached
}

func (b *frontierBlock) reset(from, to int, asleep []uint64) {
	b.firstState = from
	b.endState = to
	b.expansions = b.expansions[:0]
	b.successors = b.successors[:0]
	b.successorHashes = b.successorHashes[:0]
	b.violations = b.violations[:0]
	b.successorDecided = b.successorDecided[:0]
	b.sleepSets = asleep
	b.actions = b.actions[:0]
	b.inheritedSleepSets = b.inheritedSleepSets[:0]
}

// groupSuccessorsByShard groups the block's successor states by the shard that will store them.
func (b *frontierBlock) groupSuccessorsByShard(shards int) {
	mask := uint64(shards - 1)
	b.successorEndByShard = slices.Grow(b.successorEndByShard[:0], shards)[:shards]
	clear(b.successorEndByShard)
	for _, h := range b.successorHashes {
		b.successorEndByShard[h&mask]++
	}
	at := int32(0)
	for i, n := range b.successorEndByShard {
		b.successorEndByShard[i] = at
		at += n
	}
	count := len(b.successorHashes)
	b.successorsByShard = slices.Grow(b.successorsByShard[:0], count)[:count]
	// The sort must be stable. Of two equal successors, the first must count as the new state, or
	// state numbers would depend on the number of workers.
	for i, h := range b.successorHashes {
		end := &b.successorEndByShard[h&mask]
		b.successorsByShard[*end] = int32(i)
		*end++
	}
}

// successorsInShard returns the indexes of the successor states that belong to a shard.
func (b *frontierBlock) successorsInShard(shard int) []int32 {
	from := int32(0)
	if shard > 0 {
		from = b.successorEndByShard[shard-1]
	}
	return b.successorsByShard[from:b.successorEndByShard[shard]]
}

// parentState returns the i-th state of the block.
func (b *frontierBlock) parentState(i, words int) []uint64 {
	return b.parentStates[i*words : (i+1)*words]
}

// truncate truncates the block's list of successor states to the length kept.
func (b *frontierBlock) truncate(kept, words int) {
	b.successorHashes = b.successorHashes[:kept]
	b.successors = b.successors[:kept*words]
	b.successorDecided = b.successorDecided[:min(kept, len(b.successorDecided))]
	b.violations = b.violations[:b.countViolationsBefore(kept)]
	b.actions = b.actions[:min(kept, len(b.actions))]
}

// appendSuccessorsFrom appends to b the successor states of block old that have indexes in [from,
// to).
func (b *frontierBlock) appendSuccessorsFrom(old *frontierBlock, from, to, words int) {
	b.successors = append(b.successors, old.successors[from*words:to*words]...)
	b.successorHashes = append(b.successorHashes, old.successorHashes[from:to]...)
	first := old.countViolationsBefore(from)
	end := old.countViolationsBefore(to)
	for _, f := range old.violations[first:end] {
		b.violations = append(b.violations,
			violatingState{f.successorIndex + len(b.successorHashes) - to, f.violation})
	}
	if len(old.successorDecided) > 0 {
		b.successorDecided = append(b.successorDecided, old.successorDecided[from:to]...)
	}
	if len(old.actions) > 0 {
		b.actions = append(b.actions, old.actions[from:to]...)
	}
}

// sleepSetOf returns the sleep set of the block's i-th state: the steps that it can skip.
func (b *frontierBlock) sleepSetOf(i, steps int) []uint64 {
	return b.sleepSets[i*steps : (i+1)*steps]
}
