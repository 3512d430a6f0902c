package explore

import "slices"

// blockStates is the number of states whose successors one task generates. It is large enough for
// the memory loads of those successors to overlap, and small enough to balance the work between
// workers.
const blockStates = 128

// A block holds a range of consecutively numbered states and their successors, which are called
// candidates. A successor that equals its parent is counted but not stored.
type block struct {
	from, to   int      // range of state numbers
	sources    []uint64 // a copy of the states, which may be scattered over the shards
	hasSkipped bool     // a worker skipped some states; see expandSkipped
	parents    []parent
	states     []uint64 // the successors, after symmetry reduction
	hashes     []uint64
	violations []violatingState
	decided    []bool   // by successor, if the model implements Decided
	sleepSets  []uint64 // by state: the steps that it can skip (its sleep set)
	actions    []Action // by successor, if sleep sets are in use
	inherited  []uint64 // by new successor: the steps that it can skip
	sorted     []int32  // successor indexes grouped by shard, in order within each shard
	shardEnds  []int32  // by shard: the end of its group in sorted
	_          padding
}

// violatingState is a successor state in which Model.Judge found a violation.
type violatingState struct {
	candidate int
	violation uint32
}

// violationsBefore returns how many successor states with an index below candidate violate a
// property.
func (b *block) violationsBefore(candidate int) int {
	at, _ := slices.BinarySearchFunc(b.violations, candidate, func(f violatingState, c int) int {
		return f.candidate - c
	})
	return at
}

// violation returns the violation code of the successor state with the given index, or 0 if it has
// none.
func (b *block) violation(candidate int) uint32 {
	if len(b.violations) == 0 {
		return 0
	}
	at := b.violationsBefore(candidate)
	if at < len(b.violations) && b.violations[at].candidate == candidate {
		return b.violations[at].violation
	}
	return 0
}

// foundEarlier is the result of inserting a successor state that was already stored before any
// successor of the same parent was inserted.
const foundEarlier = 1<<32 - 1

// parent summarizes the transitions out of one state.
type parent struct {
	end     int32 // index just past its last successor
	emitted int32
	changes bool // some transition leads to a different state
	skipped bool // skipped for now, because its transitions were not cached
}

func (b *block) reset(from, to int, asleep []uint64) {
	b.from, b.to = from, to
	b.parents, b.states = b.parents[:0], b.states[:0]
	b.hashes = b.hashes[:0]
	b.violations, b.decided = b.violations[:0], b.decided[:0]
	b.sleepSets, b.actions, b.inherited = asleep, b.actions[:0], b.inherited[:0]
}

// groupByShard groups the block's successor states by the shard that will store them.
func (b *block) groupByShard(shards int) {
	mask := uint64(shards - 1)
	b.shardEnds = slices.Grow(b.shardEnds[:0], shards)[:shards]
	clear(b.shardEnds)
	for _, h := range b.hashes {
		b.shardEnds[h&mask]++
	}
	at := int32(0)
	for i, n := range b.shardEnds {
		b.shardEnds[i] = at
		at += n
	}
	b.sorted = slices.Grow(b.sorted[:0], len(b.hashes))[:len(b.hashes)]
	// The sort must be stable. Of two equal successors, the first must count as the new state, or
	// state numbers would depend on the number of workers.
	for i, h := range b.hashes {
		end := &b.shardEnds[h&mask]
		b.sorted[*end] = int32(i)
		*end++
	}
}

// inShard returns the indexes of the successor states that belong to a shard.
func (b *block) inShard(shard int) []int32 {
	from := int32(0)
	if shard > 0 {
		from = b.shardEnds[shard-1]
	}
	return b.sorted[from:b.shardEnds[shard]]
}

// state returns the i-th state of the block.
func (b *block) state(i, words int) []uint64 { return b.sources[i*words : (i+1)*words] }

// truncate truncates the block's list of successor states to the length kept.
func (b *block) truncate(kept, words int) {
	b.hashes, b.states = b.hashes[:kept], b.states[:kept*words]
	b.decided = b.decided[:min(kept, len(b.decided))]
	b.violations = b.violations[:b.violationsBefore(kept)]
	b.actions = b.actions[:min(kept, len(b.actions))]
}

// appendFrom appends to b the successor states of block old that have indexes in [from, to).
func (b *block) appendFrom(old *block, from, to, words int) {
	b.states = append(b.states, old.states[from*words:to*words]...)
	b.hashes = append(b.hashes, old.hashes[from:to]...)
	for _, f := range old.violations[old.violationsBefore(from):old.violationsBefore(to)] {
		b.violations = append(b.violations,
			violatingState{f.candidate + len(b.hashes) - to, f.violation})
	}
	if len(old.decided) > 0 {
		b.decided = append(b.decided, old.decided[from:to]...)
	}
	if len(old.actions) > 0 {
		b.actions = append(b.actions, old.actions[from:to]...)
	}
}

// sleepSetOf returns the sleep set of the block's i-th state: the steps that it can skip.
func (b *block) sleepSetOf(i, steps int) []uint64 { return b.sleepSets[i*steps : (i+1)*steps] }
