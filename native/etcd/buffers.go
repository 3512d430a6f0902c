package etcd

import (
	"math/bits"
	"sync"
)

// bufferPool is a mem.BufferPool with one class of buffers for each power of two, up to 4 MiB.
// gRPC's own pool clears a whole mebibyte for every message above 32 KiB. This one clears nothing,
// so the user must overwrite the whole buffer. The transport returns it once the message is sent.
type bufferPool [23]sync.Pool

var messageBufferPool bufferPool

// Get implements mem.BufferPool.
func (p *bufferPool) Get(length int) *[]byte {
	class := bits.Len(uint(length - 1))
	if class >= len(p) {
		return new(make([]byte, length))
	}
	if b, ok := p[class].Get().(*[]byte); ok {
		*b = (*b)[:length]
		return b
	}
	return new(make([]byte, length, 1<<class))
}

// Put implements mem.BufferPool. The buffer must come from Get.
func (p *bufferPool) Put(b *[]byte) {
	if class := bits.Len(uint(cap(*b) - 1)); class < len(p) {
		p[class].Put(b)
	}
}
