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
	// writeBufferBytes is the size up to which response data may fill a connection's output buffer.
	writeBufferBytes = 64 << 10
	// maxWriteBacklogBytes is the size of the output buffer at which the server stops reading from
	// the client. Only frames other than data can fill it that far.
	maxWriteBacklogBytes = 1 << 20
)

// frameWriter holds the data that a connection has to send. Unless noted otherwise, the functions
// in this file require the connection's mu.
type frameWriter struct {
	buf, spareBuf []byte // buf collects frames; spareBuf replaces it while it is being written
	unpooledBuf   []byte // the buffer that a borrowed one has replaced
	writing       bool   // a goroutine is writing, and will continue until buf is empty
	spaceFreed    sync.Cond

	readyCalls          []*Call // calls that flow control allows to send, served round-robin
	sendWindow          int64   // the connection's flow-control window for sending
	initialStreamWindow int64   // the initial sending window of each new stream

	hpackEncoder *hpack.Encoder
	headerBlock  bytes.Buffer // receives the encoder's output
}

func (fw *frameWriter) init(mu *sync.Mutex) {
	fw.spaceFreed.L = mu
	fw.sendWindow = initialWindow
	fw.initialStreamWindow = initialWindow
	fw.hpackEncoder = hpack.NewEncoder(&fw.headerBlock)
}

func (fw *frameWriter) queueFrameHeader(kind http2.FrameType, flags http2.Flags, id uint32,
	length int) {
	fw.growBuffer(frameHeaderBytes + length)
	fw.buf = append(fw.buf, byte(length>>16), byte(length>>8), byte(length))
	fw.buf = append(fw.buf, byte(kind), byte(flags))
	fw.buf = binary.BigEndian.AppendUint32(fw.buf, id)
}

func (fw *frameWriter) queueFrame(kind http2.FrameType, flags http2.Flags, id uint32,
	payload []byte) {
	fw.queueFrameHeader(kind, flags, id, len(payload))
	fw.buf = append(fw.buf, payload...)
}

// queueUint32Frame queues a frame whose payload is a list of 32-bit numbers.
func (fw *frameWriter) queueUint32Frame(kind http2.FrameType, id uint32, numbers ...uint32) {
	fw.queueFrameHeader(kind, 0, id, 4*len(numbers))
	for _, n := range numbers {
		fw.buf = binary.BigEndian.AppendUint32(fw.buf, n)
	}
}

// queueHeaderBlock queues the current header block as one or more frames.
func (fw *frameWriter) queueHeaderBlock(id uint32, flags http2.Flags) {
	kind := http2.FrameHeaders
	for fw.headerBlock.Len() > maxFrameBytes {
		fw.queueFrame(kind, flags, id, fw.headerBlock.Next(maxFrameBytes))
		kind = http2.FrameContinuation
		flags = 0
	}
	fw.queueFrame(kind, flags|http2.FlagHeadersEndHeaders, id, fw.headerBlock.Bytes())
	fw.headerBlock.Reset()
}

// queueHeaders queues the response headers, unless they have already been queued.
func (fw *frameWriter) queueHeaders(call *Call) {
	if !call.headersSent {
		fw.addResponseHeaders(call)
		fw.queueHeaderBlock(call.streamID, 0)
	}
}

// sendMessage starts sending call.outgoingMessage, as far as the output buffer and flow control
// allow. If a part has to wait, ownBytes count toward the memory budget until it has been sent.
func (c *conn) sendMessage(call *Call, ownBytes int) {
	c.queueHeaders(call)
	if len(c.readyCalls) == 0 && c.hasSpace() {
		c.queueDataFrame(call)
	}
	c.markCallReadyToSend(call)
	c.fillWriteBuffer()
	if call.outgoingMessage.unsentBytes > 0 {
		c.responses.Hold(&call.responseMemory, ownBytes+unsentCallBytes)
	}
}

func (fw *frameWriter) hasSpace() bool {
	return fw.sendWindow > 0 && len(fw.buf) < writeBufferBytes
}

// markCallReadyToSend adds a call to the ready list if it has data to send and flow control allows
// sending.
func (fw *frameWriter) markCallReadyToSend(call *Call) {
	if call.outgoingMessage.unsentBytes > 0 && call.sendWindow > 0 && !call.inSendQueue {
		call.inSendQueue = true
		fw.readyCalls = append(fw.readyCalls, call)
	}
	if len(fw.readyCalls) > 2*maxStreams {
		// Ended calls pile up if a client cancels but never reads.
		fw.readyCalls = slices.DeleteFunc(fw.readyCalls, func(call *Call) bool {
			return call.removedFromConn.Load()
		})
	}
}

// fillWriteBuffer fills the buffer with one frame from each ready call in turn, so that a large
// response does not delay the others.
func (c *conn) fillWriteBuffer() {
	for len(c.readyCalls) > 0 && c.hasSpace() {
		call := c.readyCalls[0]
		c.readyCalls[0] = nil
		if len(c.readyCalls) == 1 {
			// Keep the capacity, since the call is often scheduled again.
			c.readyCalls = c.readyCalls[:0]
		} else {
			c.readyCalls = c.readyCalls[1:]
		}
		call.inSendQueue = false
		c.queueDataFrame(call)
		c.markCallReadyToSend(call)
	}
}

// queueDataFrame queues the next data frame of a call's message.
func (c *conn) queueDataFrame(call *Call) {
	n := min(int64(call.outgoingMessage.unsentBytes), call.sendWindow, c.sendWindow, maxFrameBytes)
	if n <= 0 { // the call has ended since it was scheduled, or its window was made smaller
		return
	}
	c.queueFrameHeader(http2.FrameData, 0, call.streamID, int(n))
	c.buf = call.outgoingMessage.appendNextBytes(c.buf, int(n))
	c.chargeSendWindows(call, int(n))
	if call.outgoingMessage.unsentBytes > 0 {
		return
	}
	call.responseMemory.Release()
	if call.finished {
		c.sendTrailers(call)
	} else if call.stream != nil {
		signalNonBlocking(call.stream.writable)
	}
}

// chargeSendWindows accounts for a data frame that has been queued.
func (c *conn) chargeSendWindows(call *Call, bytes int) {
	call.sendWindow -= int64(bytes)
	c.sendWindow -= int64(bytes)
	c.countBDPBytes(bytes)
}

// finishCall ends a call with a status, which is sent after any message in progress.
func (c *conn) finishCall(call *Call, err error) {
	if call.removedFromConn.Load() {
		return
	}
	c.freeRequest(call) // the client may take long to read the response
	call.finished = true
	call.err = err
	if call.outgoingMessage.unsentBytes == 0 {
		c.sendTrailers(call)
	}
}

func (c *conn) sendTrailers(call *Call) {
	if call.httpResponse != nil {
		c.queueHeaders(call)
		c.queueFrame(http2.FrameData, http2.FlagDataEndStream, call.streamID, nil)
	} else {
		if !call.headersSent {
			c.addResponseHeaders(call)
		}
		c.addResponseTrailers(call)
		c.queueHeaderBlock(call.streamID, http2.FlagHeadersEndStream)
	}
	if !call.requestDone { // the client may stop sending (RFC 9113, 8.1)
		c.queueUint32Frame(http2.FrameRSTStream, call.streamID, uint32(http2.ErrCodeNo))
		c.highestResetStream = max(c.highestResetStream, call.streamID)
	}
	c.removeCall(call)
}

// resetStream ends a stream without a status.
func (c *conn) resetStream(id uint32, code http2.ErrCode) {
	c.queueUint32Frame(http2.FrameRSTStream, id, uint32(code))
	c.highestResetStream = max(c.highestResetStream, min(id, c.highestOpenedStream))
	if call := c.calls[id]; call != nil {
		c.removeCall(call)
	}
}

// removeCall removes a call from the connection and frees its resources. Every call ends here.
func (c *conn) removeCall(call *Call) {
	delete(c.calls, call.streamID)
	call.removedFromConn.Store(true)
	call.outgoingMessage.free()
	call.responseMemory.Release()
	c.freeRequest(call)
	if call.stream != nil {
		call.stream.cancel()
	}
}

// flush writes as much as the socket accepts without blocking, and leaves the rest to a goroutine.
func (c *conn) flush() {
	if c.writing || c.quiet {
		return
	}
	if w, ok := c.socket.(socket.TryWriter); ok && len(c.buf) > 0 {
		n := w.TryWrite(c.buf)
		c.countSent(n)
		c.buf = c.buf[:copy(c.buf, c.buf[n:])]
		c.fillWriteBuffer()
	}
	c.flushSoon()
}

func (c *conn) countSent(bytes int) {
	c.server.bytesSent.Add(uint64(bytes))
	c.responses.Sent(bytes)
}

// flushSoon starts a goroutine to write the buffer. Frames queued before that goroutine runs go
// into the same write.
func (c *conn) flushSoon() {
	switch {
	case c.writing || c.quiet || c.state == stateClosed:
	case len(c.buf) > 0:
		c.writing = true
		go c.writeLoop()
	default:
		c.onWriteBufferEmpty()
	}
}

// onWriteBufferEmpty runs when the output buffer is empty. It frees large buffers. If the
// connection is shutting down and has no calls left, it is also allowed to close.
func (c *conn) onWriteBufferEmpty() {
	if len(c.readyCalls) == 0 {
		c.buf, c.spareBuf = c.releaseLargeBuffer(c.buf), c.releaseLargeBuffer(c.spareBuf)
	}
	c.closeIfDrained()
}

// writeLoop writes the buffer until it is empty. It runs on its own goroutine because it may block
// on the socket, and is called without mu.
func (c *conn) writeLoop() {
	runtime.Gosched() // let runnable handlers add their messages first
	c.mu.Lock()
	for len(c.buf) > 0 {
		b := c.buf
		c.buf = c.spareBuf[:0]
		c.spaceFreed.Broadcast()
		c.mu.Unlock()
		n, err := c.socket.Write(b)
		c.countSent(n)
		if err != nil {
			c.close()
			return
		}
		c.mu.Lock()
		c.spareBuf = b
		c.fillWriteBuffer()
	}
	c.writing = false
	c.onWriteBufferEmpty()
	c.mu.Unlock()
}
