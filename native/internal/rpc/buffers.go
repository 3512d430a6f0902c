package rpc

import (
	"io"
	"sync"
)

const (
	// readBufferBytes is the size of a connection's own input buffer, and maxKeptBytes is the size
	// of the largest output buffer that an idle connection keeps.
	readBufferBytes, maxKeptBytes = 8 << 10, 16 << 10
	// largeBufferBytes leaves room for the frames that take an output buffer beyond bufferBytes.
	largeBufferBytes = bufferBytes + 2*frameBytes
)

// largeBuffers holds the buffers that connections borrow while much data flows. A buffer has one
// owner at a time: an input until its next read from the socket, or an output until it is empty.
var largeBuffers = sync.Pool{New: func() any { return new([largeBufferBytes]byte) }}

// input is a buffered reader that reads more at a time while the client is ahead of the server.
type input struct {
	source       io.Reader
	unread       []byte
	err          error
	lastReadFull bool // the last read filled the buffer
	ownBuf       []byte
	borrowed     *[largeBufferBytes]byte
}

// Read implements io.Reader.
func (in *input) Read(b []byte) (int, error) {
	if len(in.unread) == 0 && in.err == nil {
		in.fill()
	}
	if len(in.unread) == 0 {
		return 0, in.err
	}
	n := copy(b, in.unread)
	in.unread = in.unread[n:]
	return n, nil
}

func (in *input) fill() {
	if in.borrowed != nil {
		largeBuffers.Put(in.borrowed)
		in.borrowed, in.unread = nil, nil
	}
	buf := in.ownBuf
	if in.lastReadFull {
		in.borrowed = largeBuffers.Get().(*[largeBufferBytes]byte)
		buf = in.borrowed[:]
	}
	n, err := in.source.Read(buf)
	in.unread, in.err, in.lastReadFull = buf[:n], err, n == len(buf)
}

// reserve moves the output to a borrowed buffer, if n more bytes would make its own too large to
// keep.
func (o *output) reserve(n int) {
	if n += len(o.buf); n > max(cap(o.buf), maxKeptBytes/2) && n <= largeBufferBytes {
		large := largeBuffers.Get().(*[largeBufferBytes]byte)
		o.buf, o.ownBuf = append(large[:0], o.buf...), o.buf[:0]
	}
}

// shrink gives up an output buffer if it is too large to keep, and returns the buffer to use in its
// place. No write may be in progress.
func (o *output) shrink(b []byte) []byte {
	if cap(b) == largeBufferBytes {
		largeBuffers.Put((*[largeBufferBytes]byte)(b[:largeBufferBytes]))
		b, o.ownBuf = o.ownBuf, nil
	}
	if cap(b) > maxKeptBytes {
		return nil
	}
	return b
}
