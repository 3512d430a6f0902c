package explore

// atDepthLimit reports whether the search has reached its depth limit, in which case it stores no
// further successors.
func (s *Search) atDepthLimit() bool {
	return s.limits.Depth > 0 && s.result.Depth >= s.limits.Depth
}

// lookupBatchSize is the number of states that are looked up in the hash table together. The search
// is limited by memory latency, and grouping the lookups lets their loads overlap.
const lookupBatchSize = 64

// insertIntoShard looks up, in order, the successor states that belong to one shard, and stores the
// new ones. The results stay in the shard until the next batch, because writing them to the blocks
// would make several workers write to the same cache lines.
func (s *Search) insertIntoShard(number int) {
	shard := &s.shards[number]
	shard.insertResults = shard.insertResults[:0]
	shard.resultOffsetByBlock = shard.resultOffsetByBlock[:0]
	for n := range s.toInsert.usedBlocks {
		b := &s.toInsert.blocks[n]
		p := 0
		before := shard.count
		shard.resultOffsetByBlock = append(shard.resultOffsetByBlock, len(shard.insertResults))
		mine := b.successorsInShard(number)
		for at := 0; at < len(mine); at += lookupBatchSize {
			some := mine[at:min(at+lookupBatchSize, len(mine))]
			shard.prefetch(b, some)
			for j, i := range some {
				for ; i >= b.expansions[p].successorsEnd; p++ {
					before = shard.count
				}
				answer := s.insertSuccessor(shard, b, int(i), shard.probeStartSlots[j], before)
				shard.insertResults = append(shard.insertResults, answer)
			}
		}
	}
}

// prefetch prefetches the hash table slots and stored states that are needed to look up the given
// successor states. It uses separate tight loops so that the processor can keep many loads in
// flight.
func (s *stateShard) prefetch(b *frontierBlock, some []int32) {
	s.reserveCapacity(len(some))
	near := s.probeStartSlots[:len(some)]
	sink := uint64(0)
	for j, i := range some {
		near[j] = s.homeSlot(b.successorHashes[i])
	}
	for _, slot := range near {
		sink += uint64(s.hashTable[slot])
	}
	known := s.lookupCandidates[:0]
	for j, i := range some {
		at, place := s.probe(b.successorHashes[i], near[j])
		near[j] = at
		if place >= 0 {
			known = append(known, place)
		}
	}
	for _, place := range known {
		// Go has no prefetch instruction, so read the state instead. Adding it to sink keeps the
		// compiler from removing the read.
		sink += s.stateAt(place)[0]
	}
	s.prefetchSink = sink
}

// insertSuccessor looks up the i-th successor state of block b, starting at the given hash table
// slot, and stores it if it is new. The argument before is the number of states that the shard held
// before any successor of the same parent was inserted.
//
// If the state is new, the result is its index in the shard plus one. The result is 0 if an earlier
// successor of the same parent added the state, and stateAlreadyStored if the state is older.
func (s *Search) insertSuccessor(
	shard *stateShard, b *frontierBlock, i, slot, before int,
) (answer uint32) {
	state := b.successors[i*shard.wordsPerState : (i+1)*shard.wordsPerState]
	at, place := shard.find(b.successorHashes[i], state, slot)
	switch {
	case place >= before:
		return 0
	case place >= 0:
		return stateAlreadyStored
	case s.atDepthLimit():
		// Do not store a state beyond the depth limit. It only matters that one exists.
		return 1
	}
	place = shard.add(b.successorHashes[i], state, at)
	if len(b.successorDecided) > 0 {
		shard.recordWhetherDecided(place, b.successorDecided[i])
	}
	return uint32(place + 1)
}
