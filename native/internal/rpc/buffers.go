package rpc

import (
	"io"
	"sync"
)

const (
	// readBytes is the size of a connection's own input buffer, and keptBytes is the size of the
	// largest output buffer that an idle connection keeps.
	readBytes, keptBytes = 8 << 10, 16 << 10
	// largeBytes leaves room for the frames that take an output buffer beyond bufferBytes.
	largeBytes = bufferBytes + 2*frameBytes
)

// largeBuffers holds the buffers that connections borrow while much data flows. A buffer has one
// owner at a time: an input until its next read from the socket, or an output until it is empty.
var largeBuffers = sync.Pool{New: func() any { return new([largeBytes]byte) }}

// input is a buffered reader that reads more at a time while the client is ahead of the server.
type input struct {
	source   io.Reader
	unread   []byte
	err      error
	behind   bool // the last read filled the buffer
	own      []byte
	borrowed *[largeBytes]byte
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
	buf := in.own
	if in.behind {
		in.borrowed = largeBuffers.Get().(*[largeBytes]byte)
		buf = in.borrowed[:]
	}
	n, err := in.source.Read(buf)
	in.unread, in.err, in.behind = buf[:n], err, n == len(buf)
}

// reserve moves the output to a borrowed buffer, if n more bytes would make its own too large to
// keep.
func (o *output) reserve(n int) {
	if n += len(o.buf); n > max(cap(o.buf), keptBytes/2) && n <= largeBytes {
		large := largeBuffers.Get().(*[largeBytes]byte)
		o.buf, o.own = append(large[:0], o.buf...), o.buf[:0]
	}
}

// shrink gives up an output buffer if it is too large to keep, and returns the buffer to use in its
// place. No write may be in progress.
func (o *output) shrink(b []byte) []byte {
	if cap(b) == largeBytes {
		largeBuffers.Put((*[largeBytes]byte)(b[:largeBytes]))
		b, o.own = o.own, nil
	}
	if cap(b) > keptBytes {
		return nil
	}
	return b
}
