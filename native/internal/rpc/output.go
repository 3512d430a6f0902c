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
	// bufferBytes is the size up to which response data may fill a connection's output buffer.
	bufferBytes = 64 << 10
	// backlogBytes is the size of the output buffer at which the server stops reading from the
	// client. Only frames other than data can fill it that far.
	backlogBytes = 1 << 20
)

// output holds the data that a connection has to send. Unless noted otherwise, the functions in
// this file require the connection's mu.
type output struct {
	buf, spare []byte // buf collects frames; spare replaces it while it is being written
	ownBuf     []byte // the buffer that a borrowed one has replaced
	writing    bool   // a goroutine is writing, and will continue until buf is empty
	spaceFreed sync.Cond

	ready      []*Call // calls that flow control allows to send, served round-robin
	window     int64   // the connection's flow-control window for sending
	peerWindow int64   // the initial sending window of each new stream

	encoder     *hpack.Encoder
	headerBlock bytes.Buffer // receives the encoder's output
}

func (o *output) init(mu *sync.Mutex) {
	o.spaceFreed.L, o.window, o.peerWindow = mu, initialWindow, initialWindow
	o.encoder = hpack.NewEncoder(&o.headerBlock)
}

func (o *output) frameHeader(kind http2.FrameType, flags http2.Flags, id uint32, length int) {
	o.reserve(frameHeaderBytes + length)
	o.buf = append(o.buf, byte(length>>16), byte(length>>8), byte(length), byte(kind), byte(flags))
	o.buf = binary.BigEndian.AppendUint32(o.buf, id)
}

func (o *output) frame(kind http2.FrameType, flags http2.Flags, id uint32, payload []byte) {
	o.frameHeader(kind, flags, id, len(payload))
	o.buf = append(o.buf, payload...)
}

// uint32Frame queues a frame whose payload is a list of 32-bit numbers.
func (o *output) uint32Frame(kind http2.FrameType, id uint32, numbers ...uint32) {
	o.frameHeader(kind, 0, id, 4*len(numbers))
	for _, n := range numbers {
		o.buf = binary.BigEndian.AppendUint32(o.buf, n)
	}
}

// headerFrames queues the current header block as one or more frames.
func (o *output) headerFrames(id uint32, flags http2.Flags) {
	kind := http2.FrameHeaders
	for o.headerBlock.Len() > frameBytes {
		o.frame(kind, flags, id, o.headerBlock.Next(frameBytes))
		kind, flags = http2.FrameContinuation, 0
	}
	o.frame(kind, flags|http2.FlagHeadersEndHeaders, id, o.headerBlock.Bytes())
	o.headerBlock.Reset()
}

// queueHeaders queues the response headers, unless they have already been queued.
func (o *output) queueHeaders(call *Call) {
	if !call.headersSent {
		o.headerFields(call)
		o.headerFrames(call.id, 0)
	}
}

// send starts sending call.message, as far as the output buffer and flow control allow.
func (c *conn) send(call *Call) {
	c.queueHeaders(call)
	if len(c.ready) == 0 && c.hasSpace() {
		c.sendFrame(call)
	}
	c.schedule(call)
	c.fillOutput()
}

func (o *output) hasSpace() bool { return o.window > 0 && len(o.buf) < bufferBytes }

// schedule adds a call to the ready list if it has data to send and flow control allows sending.
func (o *output) schedule(call *Call) {
	if call.message.left > 0 && call.window > 0 && !call.scheduled {
		call.scheduled = true
		o.ready = append(o.ready, call)
	}
	if len(o.ready) > 2*maxStreams { // ended calls pile up if a client cancels but never reads
		o.ready = slices.DeleteFunc(o.ready, func(call *Call) bool { return call.removed.Load() })
	}
}

// fillOutput fills the buffer with one frame from each ready call in turn, so that a large response
// does not delay the others.
func (c *conn) fillOutput() {
	for len(c.ready) > 0 && c.hasSpace() {
		call := c.ready[0]
		c.ready[0] = nil
		if len(c.ready) == 1 {
			c.ready = c.ready[:0] // keep the capacity, since the call is often scheduled again
		} else {
			c.ready = c.ready[1:]
		}
		call.scheduled = false
		c.sendFrame(call)
		c.schedule(call)
	}
}

// sendFrame queues the next data frame of a call's message.
func (c *conn) sendFrame(call *Call) {
	n := min(int64(call.message.left), call.window, c.window, frameBytes)
	if n <= 0 { // the call has ended since it was scheduled, or its window was made smaller
		return
	}
	c.frameHeader(http2.FrameData, 0, call.id, int(n))
	c.buf = call.message.take(c.buf, int(n))
	c.accountForData(call, int(n))
	if call.message.left > 0 {
		return
	}
	if c.releaseAnswer(call); call.finished {
		c.sendTrailers(call)
	} else if call.stream != nil {
		signal(call.stream.writable)
	}
}

// accountForData accounts for a data frame that has been queued.
func (c *conn) accountForData(call *Call, bytes int) {
	call.window -= int64(bytes)
	c.window -= int64(bytes)
	c.countForProbe(bytes)
}

// finishCall ends a call with a status, which is sent after any message in progress.
func (c *conn) finishCall(call *Call, err error) {
	if call.removed.Load() {
		return
	}
	call.finished, call.err = true, err
	if call.message.left == 0 {
		c.sendTrailers(call)
	}
}

func (c *conn) sendTrailers(call *Call) {
	if call.plain != nil {
		c.queueHeaders(call)
		c.frame(http2.FrameData, http2.FlagDataEndStream, call.id, nil)
	} else {
		if !call.headersSent {
			c.headerFields(call)
		}
		c.trailerFields(call)
		c.headerFrames(call.id, http2.FlagHeadersEndStream)
	}
	if !call.requestDone { // the client may stop sending (RFC 9113, 8.1)
		c.uint32Frame(http2.FrameRSTStream, call.id, uint32(http2.ErrCodeNo))
		c.highestReset = max(c.highestReset, call.id)
	}
	c.removeCall(call)
}

// resetStream ends a stream without a status.
func (c *conn) resetStream(id uint32, code http2.ErrCode) {
	c.uint32Frame(http2.FrameRSTStream, id, uint32(code))
	c.highestReset = max(c.highestReset, min(id, c.highestOpened))
	if call := c.calls[id]; call != nil {
		c.removeCall(call)
	}
}

// removeCall removes a call from the connection and frees its resources. Every call ends here.
func (c *conn) removeCall(call *Call) {
	delete(c.calls, call.id)
	call.removed.Store(true)
	call.message.free()
	c.releaseAnswer(call)
	c.holdRequest(call, -call.requestBytes)
	call.body = nil
	if call.stream != nil {
		call.stream.cancel()
	}
}

// flush writes as much as the socket accepts without blocking, and leaves the rest to a goroutine.
func (c *conn) flush() {
	if c.writing {
		return
	}
	if w, ok := c.socket.(socket.TryWriter); ok && len(c.buf) > 0 {
		n := w.TryWrite(c.buf)
		c.server.bytesSent.Add(uint64(n))
		c.buf = c.buf[:copy(c.buf, c.buf[n:])]
		c.fillOutput()
	}
	c.flushSoon()
}

// flushSoon starts a goroutine to write the buffer. Frames queued before that goroutine runs go
// into the same write.
func (c *conn) flushSoon() {
	switch {
	case c.writing || c.state == stateClosed:
	case len(c.buf) > 0:
		c.writing = true
		go c.write()
	default:
		c.onOutputEmpty()
	}
}

// onOutputEmpty runs when the output buffer is empty. It frees large buffers. If the connection is
// shutting down and has no calls left, it is also allowed to close.
func (c *conn) onOutputEmpty() {
	if len(c.ready) == 0 {
		c.buf, c.spare = c.shrink(c.buf), c.shrink(c.spare)
	}
	c.closeIfDrained()
}

// write writes the buffer until it is empty. It runs on its own goroutine because it may block on
// the socket, and is called without mu.
func (c *conn) write() {
	runtime.Gosched() // let runnable handlers add their messages first
	c.mu.Lock()
	for len(c.buf) > 0 {
		b := c.buf
		c.buf = c.spare[:0]
		c.spaceFreed.Broadcast()
		c.mu.Unlock()
		n, err := c.socket.Write(b)
		c.server.bytesSent.Add(uint64(n))
		if err != nil {
			c.close()
			return
		}
		c.mu.Lock()
		c.spare = b
		c.fillOutput()
	}
	c.writing = false
	c.onOutputEmpty()
	c.mu.Unlock()
}
