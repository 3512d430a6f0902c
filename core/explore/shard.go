package explore

import "math/bits"

// pageStates is the number of states in one page of a shard. It is large enough to make the
// overhead of a page negligible, and small enough that a tiny search uses little memory.
const (
	pageBits   = 12
	pageStates = 1 << pageBits
	pageMask   = pageStates - 1
)

// A hash table starts with 2^initialTableBits slots. They are grouped into buckets of 2^bucketBits
// slots, which fill one cache line.
const (
	initialTableBits = 10
	bucketBits       = 4
)

// A shard stores the states whose hashes have its number in their low bits. It holds the complete
// states in insertion order, where a state's index is called its place, and a hash table with
// linear probing. The top bits of a state's hash select a bucket, and a lookup probes from the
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
type shard struct {
	words int
	pages [][]uint64
	count int

	table      []uint32
	overflowed []uint64 // set of slots whose entry overflowed from an earlier bucket
	tableBits  uint
	capacity   int // number of states that fit before the table must grow

	memory    Memory
	canDecide []uint64 // bit set of the states that are known to lead to a decided state

	results     []uint32 // results of insertOne for this shard's part of the last batch
	blockStarts []int    // by block: the index of its first result in results

	startSlots [lookupBatch]int // for each state being looked up: the slot to start at
	candidates [lookupBatch]int // indexes of stored states that may match those lookups
	sink       uint64           // keeps the compiler from removing the loads in prefetch
	_          padding
}

// Memory allocates the large zeroed slices in which a search stores its states and hash tables. A
// custom implementation can use features of the machine, such as huge pages. If memory costs
// nothing until it is first used, States may return more words than requested, and Table may return
// extra capacity.
type Memory interface {
	States(words int) []uint64
	Table(slots int) []uint32
}

// heapMemory is the default Memory, which allocates with make.
type heapMemory struct{}

func (heapMemory) States(words int) []uint64 { return make([]uint64, words) }
func (heapMemory) Table(slots int) []uint32  { return make([]uint32, slots) }

func (s *shard) init(words int, memory Memory) {
	s.words, s.memory = words, memory
	s.resize(initialTableBits)
}

// state returns the state with the given index in this shard. The slice refers to the shard's
// storage.
func (s *shard) state(place int) []uint64 {
	from := (place & pageMask) * s.words
	return s.pages[place>>pageBits][from : from+s.words : from+s.words]
}

// slot returns the first slot of the bucket for the given hash.
func (s *shard) slot(hash uint64) int {
	return int(hash>>((64-s.tableBits+bucketBits)&63)) << bucketBits
}

// tag returns the upper bits of a table entry: the bits of the hash that follow those that select
// the bucket.
func (s *shard) tag(hash uint64) uint32 {
	return uint32(hash<<((s.tableBits-bucketBits)&63)>>32) &^ s.indexMask()
}

// indexMask returns the mask for the low bits of a table entry, which hold a state's index plus
// one.
func (s *shard) indexMask() uint32 { return 1<<(s.tableBits&63) - 1 }

// find looks up a state with the given hash, scanning the hash table from slot. It returns the
// state's slot in the table and its index in the shard. If the state is absent, it returns the free
// slot for it and -1.
func (s *shard) find(hash uint64, state []uint64, slot int) (at, place int) {
	at, place = s.probe(hash, slot)
	for place >= 0 && !sameState(s.state(place), state) {
		at, place = s.probe(hash, at+1)
	}
	return at, place
}

// probe scans the hash table from slot until it finds a free slot, or an entry whose stored hash
// bits match hash. It returns that slot and the index of the entry's state, or -1 as the index if
// the slot is free.
func (s *shard) probe(hash uint64, slot int) (at, place int) {
	tag, places, last := s.tag(hash), s.indexMask(), len(s.table)-1
	for ; ; slot++ {
		entry := s.table[slot&last]
		if entry == 0 {
			return slot, -1
		}
		if at := entry ^ tag; at <= places {
			return slot, int(at) - 1
		}
	}
}

// reserve grows the table to hold the given number of additional states. Call it before looking
// them up, because growing moves the entries.
func (s *shard) reserve(states int) {
	for s.capacity < states {
		s.resize(s.tableBits + 1)
	}
}

// add stores a new state and returns its index in the shard. The caller must have reserved space,
// and the argument at must be the free slot that find returned.
func (s *shard) add(hash uint64, state []uint64, at int) (place int) {
	place = s.count
	if place>>pageBits == len(s.pages) {
		s.addPages()
	}
	s.count++
	s.capacity--
	copyState(s.state(place), state)
	s.setEntry(hash, place, at)
	return place
}

// setCanDecide records whether a value is decided in the state that was just added. place is that
// state's index in the shard.
func (s *shard) setCanDecide(place int, hopeful bool) {
	if place>>6 == len(s.canDecide) {
		s.canDecide = append(s.canDecide, 0)
	}
	if hopeful {
		s.canDecide[place>>6] |= 1 << (place & 63)
	}
}

// addPages allocates more pages for states: a sixteenth of the current number, but at least one.
func (s *shard) addPages() {
	pages := max(1, len(s.pages)/16)
	size := pageStates * s.words
	block := s.memory.States(pages * size)
	for ; len(block) >= size; block = block[size:] {
		s.pages = append(s.pages, block[:size:size])
	}
}

// setEntry writes the hash table entry for a state to the given slot. If the entry has overflowed
// from the state's own bucket, enter also adds the slot to s.overflowed.
func (s *shard) setEntry(hash uint64, place, at int) {
	slot := at & (len(s.table) - 1)
	s.table[slot] = s.tag(hash) | uint32(place+1)
	if at>>bucketBits != s.slot(hash)>>bucketBits {
		s.overflowed[slot>>6] |= 1 << (slot & 63)
	}
}

// reinsert rehashes a stored state and adds it to the table.
func (s *shard) reinsert(place int) {
	h := hash(s.state(place))
	at := s.slot(h)
	for last := len(s.table) - 1; s.table[at&last] != 0; at++ {
	}
	s.setEntry(h, place, at)
}

// resize creates the first table or doubles the current one, to 2^k slots. The maximum load factor
// is 3/4.
func (s *shard) resize(k uint) {
	old, strays := s.table, s.overflowed
	// Grow in place if the Memory provided spare capacity.
	if s.tableBits = k; cap(old) >= 1<<k {
		s.table = old[:1<<k]
	} else {
		s.table = s.memory.Table(1 << k)
		copy(s.table, old)
	}
	s.overflowed = make([]uint64, 1<<k>>6)
	s.capacity = len(s.table)/4*3 - s.count
	s.redistribute(len(old), strays)
}

// redistribute redistributes the entries in the first half of a table that has just doubled.
func (s *shard) redistribute(half int, strays []uint64) {
	place, displaced := uint32(1)<<(s.tableBits-1)-1, []uint32(nil)
	for bucket := half - 1<<bucketBits; bucket >= 0; bucket -= 1 << bucketBits {
		var entries [1 << bucketBits]uint32
		// Copy the bucket, because bucket 0 is also one of its own two destinations.
		copy(entries[:], s.table[bucket:])
		two := s.table[2*bucket : 2*bucket+2<<bucketBits]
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
				two[int(upper)<<bucketBits+used[upper]] = entry&^place<<1 | entry&place
				used[upper]++
			}
		}
	}
	for _, place := range displaced {
		s.reinsert(int(place))
	}
}

// rewrite converts all states in place with move, and rebuilds the table. The argument state is
// scratch space for one state.
func (s *shard) rewrite(state []uint64, move func(out, state []uint64)) {
	clear(s.table)
	clear(s.overflowed)
	for place := range s.count {
		clear(state)
		move(state, s.state(place))
		copy(s.state(place), state)
	}
	for place := range s.count {
		s.reinsert(place)
	}
}

// bytes returns the memory that the shard uses, counting only pages that hold a state.
func (s *shard) bytes() int {
	begun := (s.count + pageMask) &^ pageMask
	return 8*begun*s.words + 4*len(s.table) +
		8*(len(s.overflowed)+cap(s.canDecide))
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

// hash returns a 64-bit hash of a state. It is used only for lookups, so collisions do not affect
// the result.
func hash(state []uint64) uint64 {
	h := uint64(0x9E3779B97F4A7C15)
	for _, w := range state {
		hi, lo := bits.Mul64(h^w, 0xD6E8FEB86659FD93)
		h = hi ^ lo
	}
	return h
}
