package check

// hashTable maps pairs of numbers to a number. It is a hash table with open addressing, which is
// emptied and copied without allocating. Nothing iterates over it, so no result depends on its
// order.
type hashTable struct {
	buckets []hashBucket
	numUsed int
}

type hashBucket struct {
	key1, key2 int64
	value      int32 // the stored value plus 1; 0 if the cell is free
}

// get returns the value stored under the key (a, b), or -1 if there is none.
func (t *hashTable) get(a, b int64) int {
	if t.numUsed == 0 {
		return -1
	}
	return int(t.findBucket(a, b).value) - 1
}

// set stores the value at under the key (a, b).
func (t *hashTable) set(a, b int64, at int) {
	// Keep the table at most half full, so that probe sequences stay short.
	if 2*(t.numUsed+1) > len(t.buckets) {
		t.grow()
	}
	c := t.findBucket(a, b)
	if c.value == 0 {
		t.numUsed++
	}
	*c = hashBucket{key1: a, key2: b, value: int32(at) + 1}
}

// findBucket returns the cell that holds the key (a, b), or else the free cell in which to store
// it. The loop ends because the table is never full.
func (t *hashTable) findBucket(a, b int64) *hashBucket {
	mask := uint64(len(t.buckets) - 1)
	for i := hashPair(a, b) & mask; ; i = (i + 1) & mask {
		c := &t.buckets[i]
		if c.value == 0 || (c.key1 == a && c.key2 == b) {
			return c
		}
	}
}

func (t *hashTable) grow() {
	old := t.buckets
	t.buckets = make([]hashBucket, max(16, 2*len(old)))
	for i := range old {
		if old[i].value != 0 {
			*t.findBucket(old[i].key1, old[i].key2) = old[i]
		}
	}
}

func (t *hashTable) reset() {
	if t.numUsed > 0 {
		clear(t.buckets)
	}
	t.numUsed = 0
}

func (t *hashTable) copyFrom(o *hashTable) {
	t.buckets = cloneSliceInto(t.buckets, o.buckets)
	t.numUsed = o.numUsed
}

// hashPair hashes a pair of numbers with the finalizer of SplitMix64. Slots and ballots are
// sequential, and would otherwise cluster in neighboring cells.
func hashPair(a, b int64) uint64 {
	h := uint64(a) + 0x9e3779b97f4a7c15*uint64(b+1)
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return h ^ h>>31
}

// cloneSliceInto returns a copy of src in the memory of dst.
func cloneSliceInto[T any](dst, src []T) []T { return append(dst[:0], src...) }

// growToIndex returns a pointer to element i of *s, growing the slice if necessary. The pointer
// is valid until the slice grows again.
func growToIndex[T any](s *[]T, i int) *T {
	for len(*s) <= i {
		var zero T
		*s = append(*s, zero)
	}
	return &(*s)[i]
}
