package explore

import "math/bits"

// statesPerPage is the number of states in one page of a shard. It is large enough to make the
// overhead of a page negligible, and small enough that a tiny search uses little memory.
const (
	statePageBits = 12
	statesPerPage = 1 << statePageBits
	statePageMask = statesPerPage - 1
)

// A hash table starts with 2^initialTableBits slots. They are grouped into buckets of
// 2^hashBucketBits slots, which fill one cache line.
const (
	initialTableBits = 10
	hashBucketBits   = 4
)

// A stateShard stores the states whose hashes have its number in their low bits. It holds the
// complete states in insertion order, where a state's index is called its place, and a hash table
// with linear probing. The top bits of a state's hash select a bucket, and a lookup probes from the
// first slot of that bucket to the first free slot. In a table of 2^k slots, the low k bits of an
// entry hold the place plus one. The other bits, the tag, hold the next bits of the hash, which
// rule out most mismatches without loading the state:
//
//	31......k k......0
//	   tag    place+1
//
// A match is always confirmed by comparing the states. When the table doubles, the top bit of the
// tag selects which of two buckets an entry moves to, so the table can grow in place by being
// rewritten from end to start. Only strays, the entries that overflowed their bucket, must be
// rehashed from their states.
type stateShard struct {
	wordsPerState int
	pages         [][]uint64
	count         int

	hashTable     []uint32
	overflowSlots []uint64 // set of slots whose entry overflowed from an earlier bucket
	tableBits     uint
	freeCapacity  int // number of states that fit before the table must grow

	allocator       Memory
	reachesDecision []uint64 // bit set of the states that are known to lead to a decided state

	insertResults       []uint32 // from insertSuccessor, for this shard's part of the last batch
	resultOffsetByBlock []int    // the index of each block's first result in insertResults

	probeStartSlots  [lookupBatchSize]int // for each state being looked up: the slot to start at
	lookupCandidates [lookupBatchSize]int // indexes of stored states that may match those lookups
	prefetchSink     uint64               // keeps the compiler from removing the loads in prefetch
	_                cacheLinePadding
}

// Memory allocates the large zeroed slices in which a search stores its states and hash tables. A
// custom implementation can use features of the machine, such as huge pages. If memory costs
// nothing until it is first used, States may return more words than requested, and Table may return
// extra capacity.
type Memory interface {
	States(words int) []uint64
	Table(slots int) []uint32
}

// heapAllocator is the default Memory, which allocates with make.
type heapAllocator struct{}

func (heapAllocator) States(words int) []uint64 { return make([]uint64, words) }
func (heapAllocator) Table(slots int) []uint32  { return make([]uint32, slots) }

func (s *stateShard) init(words int, memory Memory) {
	s.wordsPerState = words
	s.allocator = memory
	s.resize(initialTableBits)
}

// stateAt returns the state with the given index in this shard. The slice refers to the shard's
// storage.
func (s *stateShard) stateAt(place int) []uint64 {
	from := (place & statePageMask) * s.wordsPerState
	return s.pages[place>>statePageBits][from : from+s.wordsPerState : from+s.wordsPerState]
}

// homeSlot returns the first slot of the bucket for the given hash.
func (s *stateShard) homeSlot(hash uint64) int {
	return int(hash>>((64-s.tableBits+hashBucketBits)&63)) << hashBucketBits
}

// hashTag returns the upper bits of a table entry: the bits of the hash that follow those that
// select the bucket.
func (s *stateShard) hashTag(hash uint64) uint32 {
	return uint32(hash<<((s.tableBits-hashBucketBits)&63)>>32) &^ s.indexMask()
}

// indexMask returns the mask for the low bits of a table entry, which hold a state's index plus
// one.
func (s *stateShard) indexMask() uint32 { return 1<<(s.tableBits&63) - 1 }

// find looks up a state with the given hash, scanning the hash table from slot. It returns the
// state's slot in the table and its index in the shard. If the state is absent, it returns the free
// slot for it and -1.
func (s *stateShard) find(hash uint64, state []uint64, slot int) (at, place int) {
	at, place = s.probe(hash, slot)
	for place >= 0 && !sameState(s.stateAt(place), state) {
		at, place = s.probe(hash, at+1)
	}
	return at, place
}

// probe scans the hash table from slot until it finds a free slot, or an entry whose stored hash
// bits match hash. It returns that slot and the index of the entry's state, or -1 as the index if
// the slot is free.
func (s *stateShard) probe(hash uint64, slot int) (at, place int) {
	tag := s.hashTag(hash)
	places := s.indexMask()
	last := len(s.hashTable) - 1
	for ; ; slot++ {
		entry := s.hashTable[slot&last]
		if entry == 0 {
			return slot, -1
		}
		if at := entry ^ tag; at <= places {
			return slot, int(at) - 1
		}
	}
}

// reserveCapacity grows the table to hold the given number of additional states. Call it before
// looking them up, because growing moves the entries.
func (s *stateShard) reserveCapacity(states int) {
	for s.freeCapacity < states {
		s.resize(s.tableBits + 1)
	}
}

// add stores a new state and returns its index in the shard. The caller must have reserved space,
// and the argument at must be the free slot that find returned.
func (s *stateShard) add(hash uint64, state []uint64, at int) (place int) {
	place = s.count
	if place>>statePageBits == len(s.pages) {
		s.allocStatePages()
	}
	s.count++
	s.freeCapacity--
	copyState(s.stateAt(place), state)
	s.setEntry(hash, place, at)
	return place
}

// recordWhetherDecided records whether a value is decided in the state that was just added. place
// is that state's index in the shard.
func (s *stateShard) recordWhetherDecided(place int, hopeful bool) {
	if place>>6 == len(s.reachesDecision) {
		s.reachesDecision = append(s.reachesDecision, 0)
	}
	if hopeful {
		s.reachesDecision[place>>6] |= 1 << (place & 63)
	}
}

// allocStatePages allocates more pages for states: a sixteenth of the current number, but at least
// one.
func (s *stateShard) allocStatePages() {
	pages := max(1, len(s.pages)/16)
	size := statesPerPage * s.wordsPerState
	block := s.allocator.States(pages * size)
	for ; len(block) >= size; block = block[size:] {
		s.pages = append(s.pages, block[:size:size])
	}
}

// setEntry writes the hash table entry for a state to the given slot. If the entry has overflowed
// from the state's own bucket, it also adds the slot to s.overflowSlots.
func (s *stateShard) setEntry(hash uint64, place, at int) {
	slot := at & (len(s.hashTable) - 1)
	s.hashTable[slot] = s.hashTag(hash) | uint32(place+1)
	if at>>hashBucketBits != s.homeSlot(hash)>>hashBucketBits {
		s.overflowSlots[slot>>6] |= 1 << (slot & 63)
	}
}

// reinsert rehashes a stored state and adds it to the table.
func (s *stateShard) reinsert(place int) {
	h := hashState(s.stateAt(place))
	at := s.homeSlot(h)
	for last := len(s.hashTable) - 1; s.hashTable[at&last] != 0; at++ {
	}
	s.setEntry(h, place, at)
}

// resize creates the first table or doubles the current one, to 2^k slots. The maximum load factor
// is 3/4.
func (s *stateShard) resize(k uint) {
	old := s.hashTable
	strays := s.overflowSlots
	s.tableBits = k
	// Grow in place if the Memory provided spare capacity.
	if cap(old) >= 1<<k {
		s.hashTable = old[:1<<k]
	} else {
		s.hashTable = s.allocator.Table(1 << k)
		copy(s.hashTable, old)
	}
	s.overflowSlots = make([]uint64, 1<<k>>6)
	s.freeCapacity = len(s.hashTable)/4*3 - s.count
	s.splitBuckets(len(old), strays)
}

// splitBuckets redistributes the entries in the first half of a table that has just doubled.
func (s *stateShard) splitBuckets(half int, strays []uint64) {
	place := uint32(1)<<(s.tableBits-1) - 1
	displaced := []uint32(nil)
	for bucket := half - 1<<hashBucketBits; bucket >= 0; bucket -= 1 << hashBucketBits {
		var entries [1 << hashBucketBits]uint32
		// Copy the bucket, because bucket 0 is also one of its own two destinations.
		copy(entries[:], s.hashTable[bucket:])
		two := s.hashTable[2*bucket : 2*bucket+2<<hashBucketBits]
		clear(two)

		stray := strays[bucket>>6] >> (bucket & 63)
		var used [2]int
		for i, entry := range entries {
			switch {
			case entry == 0:
			case stray>>i&1 != 0:
				displaced = append(displaced, entry&place-1)
			default:
				upper := entry >> 31
				two[int(upper)<<hashBucketBits+used[upper]] = entry&^place<<1 | entry&place
				used[upper]++
			}
		}
	}

	for _, place := range displaced {
		s.reinsert(int(place))
	}
}

// reencodeStates converts all states in place with move, and rebuilds the table. The argument state
// is scratch space for one state.
func (s *stateShard) reencodeStates(state []uint64, move func(out, state []uint64)) {
	clear(s.hashTable)
	clear(s.overflowSlots)
	for place := range s.count {
		clear(state)
		move(state, s.stateAt(place))
		copy(s.stateAt(place), state)
	}
	for place := range s.count {
		s.reinsert(place)
	}
}

// memoryBytes returns the memory that the shard uses, counting only pages that hold a state.
func (s *stateShard) memoryBytes() int {
	begun := (s.count + statePageMask) &^ statePageMask
	return 8*begun*s.wordsPerState + 4*len(s.hashTable) +
		8*(len(s.overflowSlots)+cap(s.reachesDecision))
}

// copyState copies the slice from into state. A state has so few words that a loop is faster than
// the built-in copy.
func copyState(state, from []uint64) {
	state = state[:len(from)]
	//lint:ignore S1001 see above
	for i, word := range from {
		state[i] = word
	}
}

func sameState(a, b []uint64) bool {
	for i, w := range a {
		if b[i] != w {
			return false
		}
	}
	return true
}

// hashState returns a 64-bit hash of a state. It is used only for lookups, so collisions do not
// affect the result.
func hashState(state []uint64) uint64 {
	h := uint64(0x9E3779B97F4A7C15)
	for _, w := range state {
		hi, lo := bits.Mul64(h^w, 0xD6E8FEB86659FD93)
		h = hi ^ lo
	}
	return h
}
