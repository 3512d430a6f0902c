// Package bufpool lends out buffers for large commands.
//
// A command passes through several buffers on its way from the client to the store. A new buffer
// must be cleared, and often paged in, which costs several times as much as the copy into it. All
// stages share one pool, so that few buffers exist and the next one is likely to be in the cache.
// The garbage collector frees those that go unused for two collections.
package bufpool

import (
	"math/bits"
	"sync"
	"unsafe"
)

const (
	// MinBytes is the size from which a buffer is worth borrowing.
	MinBytes = 16 << 10
	maxBytes = MinBytes << (classes - 1)
	classes  = 9
)

// pools[i] holds buffers of MinBytes<<i bytes. It stores pointers to their first bytes, because
// storing a slice would allocate.
var pools [classes]sync.Pool

// class returns the index of the smallest pool whose buffers hold n bytes. n must be positive.
func class(n int) int { return bits.Len(uint((n - 1) / MinBytes)) }

// Get returns an empty buffer with room for n bytes. Its capacity is MinBytes or less than 2n, and
// holds the data of an earlier user.
func Get(n int) []byte {
	if n > maxBytes {
		return make([]byte, 0, n)
	}
	i := class(max(n, 1))
	if first, ok := pools[i].Get().(*byte); ok {
		return unsafe.Slice(first, MinBytes<<i)[:0]
	}
	return make([]byte, 0, MinBytes<<i)
}

// Put gives up b, including its spare capacity. Nothing else may refer to that memory. A buffer
// need not come from Get, and one from Get need not be returned.
func Put(b []byte) {
	if n := cap(b); n >= MinBytes && n <= maxBytes && n == MinBytes<<class(n) {
		pools[class(n)].Put(unsafe.SliceData(b))
	}
}

// Append is like the built-in append, but grows a large buffer with Get, and then passes the old
// one to Put.
func Append(b, data []byte) []byte {
	if n := len(b) + len(data); n > cap(b) && n >= MinBytes && n <= maxBytes {
		grown := append(Get(n), b...)
		Put(b)
		b = grown
	}
	return append(b, data...)
}
