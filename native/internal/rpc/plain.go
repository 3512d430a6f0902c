package rpc

import (
	"cmp"
	"context"
	"io"
	"log"
	"maps"
	"net/http"
	"net/url"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/peer"
)

// This file serves plain HTTP requests, meaning those that are not gRPC.

const (
	// plainTimeout is the timeout of a plain request, unless its handler changes the deadline.
	plainTimeout = 2 * time.Minute
	// plainBufferBytes is how much of a response is buffered before it is sent.
	plainBufferBytes = 32 << 10
)

// plainResponse implements http.ResponseWriter. Only the handler's goroutine uses its first group
// of fields.
type plainResponse struct {
	*stream
	isHead  bool // this is a HEAD request, so the body is discarded
	header  http.Header
	status  int // 0 until the handler has set one
	pending []byte

	// These are guarded by the connection's mu.
	sent        http.Header // copy of header, taken when the status was set
	readStopped bool
}

// beginPlain starts the HTTP handler for a plain request. The caller holds mu.
func (c *conn) beginPlain(call *Call, h *request) error {
	target, err := url.ParseRequestURI(h.path)
	if err != nil {
		return http2.StreamError{StreamID: call.id, Code: http2.ErrCodeProtocol}
	}
	w := &plainResponse{isHead: h.verb == http.MethodHead, header: http.Header{}}
	call.plain, call.deadline = w, time.Time{}
	w.stream = newStream(call)
	call.deadline = time.Now().Add(plainTimeout)
	c.watchDeadline(call.deadline)
	r := &http.Request{Method: h.verb, URL: target, RequestURI: h.path, Proto: "HTTP/2.0",
		ProtoMajor: 2, Header: http.Header{}, Body: plainBody{w}, ContentLength: h.contentLength}
	if call.requestDone {
		r.Body, r.ContentLength = http.NoBody, 0
	}
	for _, f := range call.fields {
		r.Header.Add(f.Name, f.Value)
	}
	for name, value := range map[string]string{"Content-Type": h.contentType,
		"Grpc-Timeout": h.timeout} {
		if value != "" {
			r.Header.Set(name, value)
		}
	}
	client, _ := peer.FromContext(c.ctx)
	r.Host, r.RemoteAddr = cmp.Or(h.authority, r.Header.Get("Host")), client.Addr.String()
	if secure, ok := client.AuthInfo.(credentials.TLSInfo); ok {
		r.TLS = &secure.State
	}
	ctx := context.WithValue(w.ctx, http.LocalAddrContextKey, client.LocalAddr)
	go w.serve(r.WithContext(ctx))
	return nil
}

func (w *plainResponse) serve(r *http.Request) {
	c := w.call.conn
	defer func() {
		// As in package http, a handler that panics ends only its own request.
		p := recover()
		if p != nil && p != http.ErrAbortHandler {
			log.Printf("rpc: panic serving %s: %v\n%s", r.URL.Path, p, debug.Stack())
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if p != nil && !w.call.removed.Load() {
			c.resetStream(w.call.id, http2.ErrCodeInternal)
		}
		c.finishCall(w.call, nil)
		c.flush()
	}()
	c.server.http.ServeHTTP(w, r)
	_ = w.FlushError() // it fails only if the client has gone
}

// Header implements http.ResponseWriter.
func (w *plainResponse) Header() http.Header { return w.header }

// WriteHeader implements http.ResponseWriter.
func (w *plainResponse) WriteHeader(status int) {
	if w.status != 0 || status < http.StatusOK {
		return
	}
	c := w.call.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	w.status, w.sent = status, w.header.Clone()
}

// Write implements http.ResponseWriter.
func (w *plainResponse) Write(b []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if !w.isHead {
		w.pending = append(w.pending, b...)
	}
	if len(w.pending) < plainBufferBytes {
		return len(b), nil
	}
	return len(b), w.FlushError()
}

// Flush implements http.Flusher.
func (w *plainResponse) Flush() { _ = w.FlushError() } // the next Write reports the error

// FlushError supports http.ResponseController. It first waits until the previously flushed data has
// been sent.
func (w *plainResponse) FlushError() error {
	w.WriteHeader(http.StatusOK)
	call, c := w.call, w.call.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	for ; w.ctx.Err() == nil; w.await(w.writable) {
		if call.message.left > 0 {
			continue
		}
		if !call.headersSent && w.sent["Content-Type"] == nil && len(w.pending) > 0 {
			w.sent.Set("Content-Type", http.DetectContentType(w.pending))
		}
		if !c.holdAnswer(call, mem.BufferSlice{mem.SliceBuffer(w.pending)}) {
			c.resetStream(call.id, http2.ErrCodeEnhanceYourCalm)
			c.flushSoon()
			break
		}
		call.message.setPlain(w.pending)
		w.pending = nil
		c.send(call)
		c.flushSoon()
		return nil
	}
	return w.ctx.Err()
}

// plainFields adds the response headers of a plain request to the current header block.
func (o *output) plainFields(w *plainResponse) {
	o.field(":status", strconv.Itoa(cmp.Or(w.status, http.StatusOK)))
	for _, name := range slices.Sorted(maps.Keys(w.sent)) {
		for _, value := range w.sent[name] {
			f := hpack.HeaderField{Name: strings.ToLower(name), Value: value}
			if validFields([]hpack.HeaderField{f}) { // skip HTTP/1 headers such as Connection
				_ = o.encoder.WriteField(f) // writes to memory, and cannot fail
			}
		}
	}
}

// SetWriteDeadline supports http.ResponseController. The deadline applies to the whole request.
func (w *plainResponse) SetWriteDeadline(at time.Time) error {
	c := w.call.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	w.call.deadline = at
	c.watchDeadline(at)
	return nil
}

// SetReadDeadline supports http.ResponseController. Only a deadline in the past has any effect.
func (w *plainResponse) SetReadDeadline(at time.Time) error {
	c := w.call.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	w.readStopped = !at.IsZero() && time.Until(at) <= 0
	signal(w.readable)
	return nil
}

// EnableFullDuplex supports http.ResponseController. It does nothing, because HTTP/2 is always full
// duplex.
func (w *plainResponse) EnableFullDuplex() error { return nil }

// plainBody is the body of a plain request.
type plainBody struct{ w *plainResponse }

// Read implements io.Reader.
func (b plainBody) Read(p []byte) (int, error) {
	w := b.w
	call, c := w.call, w.call.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	for ; w.ctx.Err() == nil; w.await(w.readable) {
		switch {
		case w.readStopped:
			return 0, os.ErrDeadlineExceeded
		case len(call.body) > 0:
			n := copy(p, call.body)
			c.consume(call, n)
			return n, nil
		case call.requestDone:
			return 0, io.EOF
		}
	}
	return 0, w.ctx.Err()
}

// Close implements io.Closer.
func (plainBody) Close() error { return nil }
