package rpc

import (
	"bytes"
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/mem"
)

// Call is one call of a method: a stream of HTTP/2. None of its methods waits for the client.
type Call struct {
	conn     *conn
	id       uint32
	method   *method
	fields   []hpack.HeaderField
	deadline time.Time
	gzip     bool        // its messages may be compressed
	gone     atomic.Bool // the connection has forgotten it

	// The rest is guarded by the connection's mu.
	stream    *stream      // nil unless a handler serves it
	body      []byte       // of the request, as far as it has come and was not taken
	taken     int          // bytes of it that were not given back to the stream's window yet
	requested bool         // the client has sent all
	announced int64        // what content-length still promises; -1 without it
	plain     *plainAnswer // nil for gRPC

	requestBytes, answerBytes int // that count for the connection

	begun      bool // the headers are sent
	scheduled  bool // it is among the connection's calls that are ready
	finished   bool // err is known
	message    outgoing
	window     int64 // bytes that the client takes on this stream
	httpStatus int   // 0 is 200
	err        error
}

// start offers a unary call to the starter of its method, and else gives it to the handler.
func (call *Call) start(m message) {
	c := call.conn
	request, err := call.open(m)
	if m.compressed {
		c.mu.Lock()
		if err == nil && !call.gone.Load() && !c.holdRequest(call, len(request)) {
			err = errManyRequests
		}
		c.mu.Unlock()
	}
	if err != nil {
		call.Answer(nil, err)
		return
	}
	if start := call.method.start; start != nil && start(call, request) {
		c.started = true
		return
	}
	request = bytes.Clone(request)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !call.gone.Load() {
		go newStream(call).serveUnary(request)
	}
}

// Header returns the first value of the request's metadata under a name, "" if there is none.
func (call *Call) Header(name string) string {
	for i := range call.fields {
		if f := &call.fields[i]; f.Name == name {
			return f.Value
		}
	}
	return ""
}

// Connection returns a context for peer.FromContext, which never ends.
func (call *Call) Connection() context.Context { return call.conn.ctx }

// Deadline returns when the client stops waiting, if it has said so.
func (call *Call) Deadline() (time.Time, bool) { return call.deadline, !call.deadline.IsZero() }

// Err returns why the client waits no more, as a context does; nil while it waits.
func (call *Call) Err() error {
	switch {
	case !call.deadline.IsZero() && time.Until(call.deadline) <= 0:
		return context.DeadlineExceeded
	case call.gone.Load():
		return context.Canceled
	}
	return nil
}

// Answer ends the call, with a message or an error. It is sent by the next Flush of any call of the
// connection; an answer that a starter gives before it returns needs none.
func (call *Call) Answer(message any, err error) {
	c := call.conn
	var parts mem.BufferSlice
	if err == nil {
		parts, err = c.server.encode(message)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if call.gone.Load() {
		parts.Free()
		return
	}
	if err == nil && !c.holdAnswer(call, parts) {
		parts.Free()
		err = errManyAnswers
	}
	if err == nil {
		call.message.set(parts)
		c.send(call)
	}
	c.finish(call, err)
}

// Flush sends the answers of the call's connection.
func (call *Call) Flush() {
	call.conn.mu.Lock()
	defer call.conn.mu.Unlock()
	call.conn.flush()
}
