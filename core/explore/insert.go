package explore

// atDepthLimit reports whether the search has reached its depth limit, in which case it stores no
// further successors.
func (s *Search) atDepthLimit() bool {
	return s.limits.Depth > 0 && s.result.Depth >= s.limits.Depth
}

// lookupBatch is the number of states that are looked up in the hash table together. The search is
// limited by memory latency, and grouping the lookups lets their loads overlap.
const lookupBatch = 64

// insertInto looks up, in order, the successor states that belong to one shard, and stores the new
// ones. The results stay in the shard until the next batch, because writing them to the blocks
// would make several workers write to the same cache lines.
func (s *Search) insertInto(number int) {
	shard := &s.shards[number]
	shard.results, shard.blockStarts = shard.results[:0], shard.blockStarts[:0]
	for n := range s.insert.used {
		b, p, before := &s.insert.blocks[n], 0, shard.count
		shard.blockStarts = append(shard.blockStarts, len(shard.results))
		mine := b.inShard(number)
		for at := 0; at < len(mine); at += lookupBatch {
			some := mine[at:min(at+lookupBatch, len(mine))]
			shard.prefetch(b, some)
			for j, i := range some {
				for ; i >= b.parents[p].end; p++ {
					before = shard.count
				}
				answer := s.insertOne(shard, b, int(i), shard.startSlots[j], before)
				shard.results = append(shard.results, answer)
			}
		}
	}
}

// prefetch prefetches the hash table slots and stored states that are needed to look up the given
// successor states. It uses separate tight loops so that the processor can keep many loads in
// flight.
func (s *shard) prefetch(b *block, some []int32) {
	s.reserve(len(some))
	near, sink := s.startSlots[:len(some)], uint64(0)
	for j, i := range some {
		near[j] = s.slot(b.hashes[i])
	}
	for _, slot := range near {
		sink += uint64(s.table[slot])
	}
	known := s.candidates[:0]
	for j, i := range some {
		at, place := s.probe(b.hashes[i], near[j])
		if near[j] = at; place >= 0 {
			known = append(known, place)
		}
	}
	for _, place := range known {
		// Go has no prefetch instruction, so read the state instead. Adding it to sink keeps the
		// compiler from removing the read.
		sink += s.state(place)[0]
	}
	s.sink = sink
}

// insertOne looks up the i-th successor state of block b, starting at the given hash table slot,
// and stores it if it is new. The argument before is the number of states that the shard held
// before any successor of the same parent was inserted.
//
// If the state is new, the result is its index in the shard plus one. The result is 0 if an earlier
// successor of the same parent added the state, and foundEarlier if the state is older.
func (s *Search) insertOne(shard *shard, b *block, i, slot, before int) (answer uint32) {
	state := b.states[i*shard.words : (i+1)*shard.words]
	at, place := shard.find(b.hashes[i], state, slot)
	switch {
	case place >= before:
		return 0
	case place >= 0:
		return foundEarlier
	case s.atDepthLimit():
		// Do not store a state beyond the depth limit. It only matters that one exists.
		return 1
	}
	place = shard.add(b.hashes[i], state, at)
	if len(b.decided) > 0 {
		shard.setCanDecide(place, b.decided[i])
	}
	return uint32(place + 1)
}
