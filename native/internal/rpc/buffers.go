package rpc

import (
	"io"
	"sync"
)

const (
	// readBufferBytes is the size of a connection's own input buffer, and maxIdleBufferBytes is the
	// size of the largest output buffer that an idle connection keeps.
	readBufferBytes, maxIdleBufferBytes = 8 << 10, 16 << 10
	// largeBufferBytes leaves room for the frames that take an output buffer beyond
	// writeBufferBytes.
	largeBufferBytes = writeBufferBytes + 2*maxFrameBytes
)

// largeBufferPool holds the buffers that connections borrow while much data flows. A buffer has one
// owner at a time: a connReader until its next read from the socket, or a frameWriter until it is
// empty.
var largeBufferPool = sync.Pool{New: func() any { return new([largeBufferBytes]byte) }}

// connReader is a buffered reader that reads more at a time while the client is ahead of the
// server.
type connReader struct {
	source            io.Reader
	unread            []byte
	err               error
	lastReadFilledBuf bool // the last read filled the buffer
	unpooledBuf       []byte
	pooledBuf         *[largeBufferBytes]byte
}

// Read implements io.Reader.
func (r *connReader) Read(b []byte) (int, error) {
	if len(r.unread) == 0 && r.err == nil {
		r.fill()
	}
	if len(r.unread) == 0 {
		return 0, r.err
	}
	n := copy(b, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

func (r *connReader) fill() {
	if r.pooledBuf != nil {
		largeBufferPool.Put(r.pooledBuf)
		r.pooledBuf = nil
		r.unread = nil
	}
	buf := r.unpooledBuf
	if r.lastReadFilledBuf {
		r.pooledBuf = largeBufferPool.Get().(*[largeBufferBytes]byte)
		buf = r.pooledBuf[:]
	}
	n, err := r.source.Read(buf)
	r.unread = buf[:n]
	r.err = err
	r.lastReadFilledBuf = n == len(buf)
}

// growBuffer moves the output to a borrowed buffer, if n more bytes would make its own too large to
// keep.
func (fw *frameWriter) growBuffer(n int) {
	n += len(fw.buf)
	if n > max(cap(fw.buf), maxIdleBufferBytes/2) && n <= largeBufferBytes {
		large := largeBufferPool.Get().(*[largeBufferBytes]byte)
		fw.buf, fw.unpooledBuf = append(large[:0], fw.buf...), fw.buf[:0]
	}
}

// releaseLargeBuffer gives up an output buffer if it is too large to keep, and returns the buffer
// to use in its place. No write may be in progress.
func (fw *frameWriter) releaseLargeBuffer(b []byte) []byte {
	if cap(b) == largeBufferBytes {
		largeBufferPool.Put((*[largeBufferBytes]byte)(b[:largeBufferBytes]))
		b = fw.unpooledBuf
		fw.unpooledBuf = nil
	}
	if cap(b) > maxIdleBufferBytes {
		return nil
	}
	return b
}
