package rpc

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/mem"

	"github.com/synodlab/synod/native/internal/rpc/budget"
	"github.com/synodlab/synod/native/internal/rpc/intake"
)

// Call is one gRPC call, carried by one HTTP/2 stream. None of its methods waits for the client.
type Call struct {
	conn            *conn
	streamID        uint32
	method          *registeredMethod
	metadata        []hpack.HeaderField
	deadline        time.Time
	usesGzip        bool        // the request's messages may be gzip-compressed
	removedFromConn atomic.Bool // the call has ended and was removed from the connection

	// The rest is guarded by the connection's mu.
	stream              *serverStream       // nil unless a handler goroutine serves the call
	unreadBody          []byte              // request bytes received but not consumed yet
	pendingWindowUpdate int                 // consumed bytes not yet returned to the receive window
	requestDone         bool                // the client has sent its whole request
	bodyBytesLeft       int64               // bytes still due according to content-length, or -1
	httpResponse        *httpResponseWriter // nil for gRPC

	requestBytes   int                // this call's share of the connection's memory for requests
	requestMemory  *intake.Request    // nil for most small requests; only the reader sets it
	responseMemory budget.Reservation // of outgoingMessage

	headersSent     bool // the response headers have been queued
	inSendQueue     bool // the call is in the connection's ready list
	finished        bool // err holds the final status
	outgoingMessage outgoingMessage
	sendWindow      int64 // the stream's flow-control window for sending
	httpStatus      int   // 0 means 200
	err             error
}

// startUnary begins to serve a unary call. It first tries the method's Starter, a fast path that
// needs no new goroutine. If there is no Starter or it declines, startUnary runs the regular
// handler on a new goroutine.
func (call *Call) startUnary(m grpcMessage) {
	c := call.conn
	request, err := call.decompress(m)
	if err != nil {
		call.Answer(nil, err)
		return
	}
	if (m.compressed || call.requestMemory != nil) && !c.completeRequest(call, m, request) {
		return
	}
	if start := call.method.inlineHandler; start != nil && start(call, request) {
		c.hasStartedInlineCalls = true
		return
	}
	request = bytes.Clone(request)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !call.removedFromConn.Load() {
		go newServerStream(call).serveUnary(request)
	}
}

// Header returns the first value of the named request metadata, or "" if there is none.
func (call *Call) Header(name string) string {
	for i := range call.metadata {
		if f := &call.metadata[i]; f.Name == name {
			return f.Value
		}
	}
	return ""
}

// Connection returns the connection's context, for use with peer.FromContext. It is never canceled.
func (call *Call) Connection() context.Context { return call.conn.ctx }

// Deadline returns the client's deadline, if it has set one.
func (call *Call) Deadline() (time.Time, bool) { return call.deadline, !call.deadline.IsZero() }

// Err returns nil while the client is waiting for the response, and otherwise the reason why it
// stopped, like context.Context.Err.
func (call *Call) Err() error {
	switch {
	case !call.deadline.IsZero() && time.Until(call.deadline) <= 0:
		return context.DeadlineExceeded
	case call.removedFromConn.Load():
		return context.Canceled
	}
	return nil
}

// Answer finishes the call with a message or an error. The response is sent by the next Flush of
// any call on the same connection. A Starter that answers before it returns does not need to call
// Flush.
func (call *Call) Answer(message any, err error) {
	c := call.conn
	var parts mem.BufferSlice
	if err == nil {
		parts, err = c.server.encodeMessage(message)
	}
	bytes := 0
	if _, reserved := message.(Reserved); !reserved {
		bytes = OwnBytes(parts)
	}
	if !c.responses.HasRoom(bytes) {
		err = ErrResponseDropped
		c.server.opt.Refused(call, true, bytes)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil || call.removedFromConn.Load() {
		parts.Free()
	} else {
		call.outgoingMessage.setGRPCPayload(parts)
		c.sendMessage(call, bytes)
	}
	c.finishCall(call, err)
}

// Sized is a message that can encode itself into a buffer of exactly its size.
type Sized interface {
	Size() int
	MarshalToSizedBuffer(exact []byte) (int, error)
}

// TryAnswer is like Answer, but bypasses the codec and encodes the message straight into the
// connection's buffer. It reports false if the message is long or would have to wait. The caller
// must then use Answer.
func (call *Call) TryAnswer(m Sized) bool {
	c, size := call.conn, m.Size()
	n := messagePrefixBytes + size
	c.mu.Lock()
	defer c.mu.Unlock()
	if call.removedFromConn.Load() || len(c.readyCalls) > 0 || !c.hasSpace() ||
		int64(n) > min(call.sendWindow, c.sendWindow, maxFrameBytes) {
		return false
	}
	c.queueHeaders(call)
	before := len(c.buf)
	c.queueFrameHeader(http2.FrameData, 0, call.streamID, n)
	b := slices.Grow(binary.BigEndian.AppendUint32(append(c.buf, 0), uint32(size)), size)
	c.buf = b[:len(b)+size]
	if _, err := m.MarshalToSizedBuffer(c.buf[len(b):]); err != nil {
		c.buf = c.buf[:before]
		return false
	}
	c.chargeSendWindows(call, n)
	c.finishCall(call, nil)
	return true
}

// Flush sends all queued responses on the call's connection.
func (call *Call) Flush() {
	call.conn.mu.Lock()
	defer call.conn.mu.Unlock()
	call.conn.flush()
}
