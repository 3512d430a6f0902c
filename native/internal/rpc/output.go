package rpc

import (
	"bytes"
	"encoding/binary"
	"runtime"
	"slices"
	"sync"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/synodlab/synod/native/internal/socket"
)

const (
	frameHeaderBytes = 9
	// bufferBytes is how far messages fill the buffer of a connection.
	bufferBytes = 64 << 10
	// backlogBytes is how far other frames may fill it, before the client is not read any more.
	backlogBytes = 1 << 20
	// keptBytes is the largest buffer that an idle connection keeps.
	keptBytes = 16 << 10
)

// output is what a connection has to send. All in this file is called with the connection's mu.
type output struct {
	buf, spare []byte // frames, and the memory for those that come while these are written
	writing    bool   // a goroutine writes, and goes on until buf is empty
	room       sync.Cond

	ready      []*Call // have something to send, and a window for it; they take turns
	window     int64   // bytes that the client takes on the connection
	peerWindow int64   // and on a new stream

	encoder *hpack.Encoder
	block   bytes.Buffer // of the encoder
}

func (o *output) init(mu *sync.Mutex) {
	o.room.L, o.window, o.peerWindow = mu, firstWindow, firstWindow
	o.encoder = hpack.NewEncoder(&o.block)
}

func (o *output) frameHeader(kind http2.FrameType, flags http2.Flags, id uint32, length int) {
	o.buf = append(o.buf, byte(length>>16), byte(length>>8), byte(length), byte(kind), byte(flags))
	o.buf = binary.BigEndian.AppendUint32(o.buf, id)
}

func (o *output) frame(kind http2.FrameType, flags http2.Flags, id uint32, payload []byte) {
	o.frameHeader(kind, flags, id, len(payload))
	o.buf = append(o.buf, payload...)
}

// numbers adds a frame that holds nothing but numbers.
func (o *output) numbers(kind http2.FrameType, id uint32, numbers ...uint32) {
	o.frameHeader(kind, 0, id, 4*len(numbers))
	for _, n := range numbers {
		o.buf = binary.BigEndian.AppendUint32(o.buf, n)
	}
}

// headerFrames adds the header block that was made.
func (o *output) headerFrames(id uint32, flags http2.Flags) {
	kind := http2.FrameHeaders
	for o.block.Len() > frameBytes {
		o.frame(kind, flags, id, o.block.Next(frameBytes))
		kind, flags = http2.FrameContinuation, 0
	}
	o.frame(kind, flags|http2.FlagHeadersEndHeaders, id, o.block.Bytes())
	o.block.Reset()
}

// begin adds the headers of an answer, once.
func (o *output) begin(call *Call) {
	if !call.begun {
		o.headerFields(call)
		o.headerFrames(call.id, 0)
	}
}

// send sends call.message, which was set just now, as far as there is room.
func (c *conn) send(call *Call) {
	c.begin(call)
	if len(c.ready) == 0 && c.hasRoom() {
		c.sendFrame(call)
	}
	c.schedule(call)
	c.fill()
}

func (o *output) hasRoom() bool { return o.window > 0 && len(o.buf) < bufferBytes }

// schedule gives a call a turn, if it can use one.
func (o *output) schedule(call *Call) {
	if call.message.left > 0 && call.window > 0 && !call.scheduled {
		call.scheduled = true
		o.ready = append(o.ready, call)
	}
	if len(o.ready) > 2*maxStreams { // the client gives no window, and cancels call after call
		o.ready = slices.DeleteFunc(o.ready, func(call *Call) bool { return call.gone.Load() })
	}
}

// fill fills the buffer with a frame of each call in turn, so that no large answer holds up others.
func (c *conn) fill() {
	for len(c.ready) > 0 && c.hasRoom() {
		call := c.ready[0]
		c.ready[0], c.ready = nil, c.ready[1:]
		call.scheduled = false
		c.sendFrame(call)
		c.schedule(call)
	}
}

// sendFrame adds the next frame of a call's message.
func (c *conn) sendFrame(call *Call) {
	n := min(int64(call.message.left), call.window, c.window, frameBytes)
	if n <= 0 { // the call has ended since it was scheduled, or its window was made smaller
		return
	}
	c.frameHeader(http2.FrameData, 0, call.id, int(n))
	c.buf = call.message.take(c.buf, int(n))
	call.window -= n
	c.window -= n
	c.countForProbe(int(n))
	if call.message.left > 0 {
		return
	}
	if c.releaseAnswer(call); call.finished {
		c.sendTrailers(call)
	} else if call.stream != nil {
		signal(call.stream.writable)
	}
}

// finish ends a call with a status, behind the message that is being sent.
func (c *conn) finish(call *Call, err error) {
	if call.gone.Load() {
		return
	}
	call.finished, call.err = true, err
	if call.message.left == 0 {
		c.sendTrailers(call)
	}
}

func (c *conn) sendTrailers(call *Call) {
	if call.plain != nil {
		c.begin(call)
		c.frame(http2.FrameData, http2.FlagDataEndStream, call.id, nil)
	} else {
		if !call.begun {
			c.headerFields(call)
		}
		c.trailerFields(call)
		c.headerFrames(call.id, http2.FlagHeadersEndStream)
	}
	if !call.requested { // the client may stop sending (RFC 9113, 8.1)
		c.numbers(http2.FrameRSTStream, call.id, uint32(http2.ErrCodeNo))
		c.highestReset = max(c.highestReset, call.id)
	}
	c.forget(call)
}

// reset ends a stream without a status.
func (c *conn) reset(id uint32, code http2.ErrCode) {
	c.numbers(http2.FrameRSTStream, id, uint32(code))
	c.highestReset = max(c.highestReset, min(id, c.highest))
	if call := c.calls[id]; call != nil {
		c.forget(call)
	}
}

// forget is the end of every call.
func (c *conn) forget(call *Call) {
	delete(c.calls, call.id)
	call.gone.Store(true)
	call.message.free()
	c.releaseAnswer(call)
	c.holdRequest(call, -call.requestBytes)
	call.body = nil
	if call.stream != nil {
		call.stream.cancel()
	}
}

// flush writes what the socket takes at once, and leaves the rest to a goroutine.
func (c *conn) flush() {
	if c.writing {
		return
	}
	if w, ok := c.socket.(socket.TryWriter); ok && len(c.buf) > 0 {
		n := w.TryWrite(c.buf)
		c.server.sent.Add(uint64(n))
		c.buf = c.buf[:copy(c.buf, c.buf[n:])]
		c.fill()
	}
	c.flushSoon()
}

// flushSoon leaves all to a goroutine: what comes until it runs goes into the same write.
func (c *conn) flushSoon() {
	switch {
	case c.writing || c.state == closed:
	case len(c.buf) > 0:
		c.writing = true
		go c.write()
	default:
		c.rest()
	}
}

// rest is what a connection does when all is written.
func (c *conn) rest() {
	if max(cap(c.buf), cap(c.spare)) > keptBytes && len(c.ready) == 0 {
		c.buf, c.spare = nil, nil
	}
	c.closeIfDrained()
}

// write is the goroutine that waits for the socket. It is called without mu.
func (c *conn) write() {
	runtime.Gosched() // handlers that can run add their messages first
	c.mu.Lock()
	for len(c.buf) > 0 {
		b := c.buf
		c.buf = c.spare[:0]
		c.room.Broadcast()
		c.mu.Unlock()
		n, err := c.socket.Write(b)
		c.server.sent.Add(uint64(n))
		if err != nil {
			c.close()
			return
		}
		c.mu.Lock()
		c.spare = b
		c.fill()
	}
	c.writing = false
	c.rest()
	c.mu.Unlock()
}
