package kv

// largeValueBytes is the size from which digesting a value takes much longer than executing a
// command.
const largeValueBytes = 32 << 10

// The set has 2^20 bits, in pages that are allocated when they are first needed.
const largeValuePages, wordsPerLargeValuePage = 128, 128

// LargeValues tells [WorkOf] which keys may have a large value, at any revision. It is immutable,
// so a driver can use it without locking the store. The zero value has no keys.
//
// It holds one bit for each hash of a key. Bits are cleared only by restoring a snapshot, so it may
// include other keys too. It is not part of the replicated state.
type LargeValues struct {
	pages *[largeValuePages]*[wordsPerLargeValuePage]uint64
}

// LargeValues returns the keys that may have a large value. It takes constant time.
func (s *Store) LargeValues() LargeValues { return s.largeValues }

// largeValueBit returns the position of a key's bit. It uses the hash FNV-1a.
func largeValueBit(key []byte) (page, word uint32, mask uint64) {
	h := uint32(2166136261)
	for _, b := range key {
		h = (h ^ uint32(b)) * 16777619
	}
	h ^= h >> 20
	return h / 64 / wordsPerLargeValuePage % largeValuePages, h / 64 % wordsPerLargeValuePage,
		1 << (h % 64)
}

func (l LargeValues) mayHave(key []byte) bool {
	if l.pages == nil {
		return false
	}
	page, word, mask := largeValueBit(key)
	return l.pages[page] != nil && l.pages[page][word]&mask != 0
}

// with returns a set that also has key.
func (l LargeValues) with(key []byte) LargeValues {
	if l.mayHave(key) {
		return l
	}
	page, word, mask := largeValueBit(key)
	pages := copyOrNew(l.pages)
	pages[page] = copyOrNew(pages[page])
	pages[page][word] |= mask
	return LargeValues{pages}
}

func copyOrNew[T any](old *T) *T {
	c := new(T)
	if old != nil {
		*c = *old
	}
	return c
}
