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
	"google.golang.org/grpc/peer"

	"github.com/synodlab/synod/native/internal/rpc/intake"
)

// This file serves plain HTTP requests, meaning those that are not gRPC.

const (
	// httpRequestTimeout is the timeout of a plain request, unless its handler changes the
	// deadline.
	httpRequestTimeout = 2 * time.Minute
	// httpResponseBufferBytes is how much of a response is buffered before it is sent.
	httpResponseBufferBytes = 32 << 10
)

// httpResponseWriter implements http.ResponseWriter. Only the handler's goroutine uses its first
// group of fields.
type httpResponseWriter struct {
	*serverStream
	isHead       bool // this is a HEAD request, so the body is discarded
	header       http.Header
	status       int // 0 until the handler has set one
	bufferedBody []byte

	// These are guarded by the connection's mu.
	sentHeader      http.Header // copy of header, taken when the status was set
	bodyReadStopped bool
	bodyRefused     bool // there was no memory for the request
}

// startHTTPHandler starts the HTTP handler for a plain request. The caller holds mu.
func (c *conn) startHTTPHandler(call *Call, h *requestHeaders) error {
	target, err := url.ParseRequestURI(h.path)
	if err != nil {
		return http2.StreamError{StreamID: call.streamID, Code: http2.ErrCodeProtocol}
	}

	w := &httpResponseWriter{isHead: h.httpMethod == http.MethodHead, header: http.Header{}}
	call.httpResponse = w
	call.deadline = time.Time{}
	w.serverStream = newServerStream(call)
	call.deadline = time.Now().Add(httpRequestTimeout)
	c.armDeadlineTimer(call.deadline)

	r := &http.Request{
		Method:        h.httpMethod,
		URL:           target,
		RequestURI:    h.path,
		Proto:         "HTTP/2.0",
		ProtoMajor:    2,
		Header:        http.Header{},
		Body:          httpRequestBody{w},
		ContentLength: h.contentLength,
	}
	if call.requestDone {
		r.Body = http.NoBody
		r.ContentLength = 0
	}

	for _, f := range call.metadata {
		r.Header.Add(f.Name, f.Value)
	}
	for name, value := range map[string]string{
		"Content-Type": h.contentType,
		"Grpc-Timeout": h.timeout,
	} {
		if value != "" {
			r.Header.Set(name, value)
		}
	}

	if !call.requestDone && strings.EqualFold(r.Header.Get("Expect"), "100-continue") {
		c.addHeaderField(":status", "100")
		c.queueHeaderBlock(call.streamID, 0)
	}

	client, _ := peer.FromContext(c.ctx)
	r.Host, r.RemoteAddr = cmp.Or(h.authority, r.Header.Get("Host")), client.Addr.String()
	if secure, ok := client.AuthInfo.(credentials.TLSInfo); ok {
		r.TLS = &secure.State
	}

	ctx := context.WithValue(w.ctx, http.LocalAddrContextKey, client.LocalAddr)
	go w.runHandler(r.WithContext(ctx))
	return nil
}

func (w *httpResponseWriter) runHandler(r *http.Request) {
	c := w.call.conn
	defer func() {
		// As in package http, a handler that panics ends only its own request.
		p := recover()
		if p != nil && p != http.ErrAbortHandler {
			log.Printf("rpc: panic serving %s: %v\n%s", r.URL.Path, p, debug.Stack())
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if p != nil && !w.call.removedFromConn.Load() {
			c.resetStream(w.call.streamID, http2.ErrCodeInternal)
		}
		c.finishCall(w.call, nil)
		c.flush()
	}()
	c.server.httpHandler.ServeHTTP(w, r)
	_ = w.FlushError() // it fails only if the client has gone
}

// Header implements http.ResponseWriter.
func (w *httpResponseWriter) Header() http.Header { return w.header }

// WriteHeader implements http.ResponseWriter.
func (w *httpResponseWriter) WriteHeader(status int) {
	if w.status != 0 || status < http.StatusOK {
		return
	}
	c := w.call.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	w.status, w.sentHeader = status, w.header.Clone()
}

// Write implements http.ResponseWriter.
func (w *httpResponseWriter) Write(b []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if !w.isHead {
		w.bufferedBody = append(w.bufferedBody, b...)
	}
	if len(w.bufferedBody) < httpResponseBufferBytes {
		return len(b), nil
	}
	return len(b), w.FlushError()
}

// Flush implements http.Flusher.
func (w *httpResponseWriter) Flush() { _ = w.FlushError() } // the next Write reports the error

// FlushError supports http.ResponseController. It first waits until the previously flushed data has
// been sent.
func (w *httpResponseWriter) FlushError() error {
	w.WriteHeader(http.StatusOK)
	call := w.call
	c := w.call.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	for ; w.ctx.Err() == nil; w.waitUnlocked(w.writable) {
		if call.outgoingMessage.unsentBytes > 0 {
			continue
		}
		if !call.headersSent && w.sentHeader["Content-Type"] == nil && len(w.bufferedBody) > 0 {
			w.sentHeader.Set("Content-Type", http.DetectContentType(w.bufferedBody))
		}
		call.outgoingMessage.setHTTPBody(w.bufferedBody)
		c.sendMessage(call, cap(w.bufferedBody))
		w.bufferedBody = nil
		c.flushSoon()
		return nil
	}
	return w.ctx.Err()
}

// addHTTPHeaders adds the response headers of a plain request to the current header block.
func (fw *frameWriter) addHTTPHeaders(w *httpResponseWriter) {
	fw.addHeaderField(":status", strconv.Itoa(cmp.Or(w.status, http.StatusOK)))
	for _, name := range slices.Sorted(maps.Keys(w.sentHeader)) {
		for _, value := range w.sentHeader[name] {
			f := hpack.HeaderField{Name: strings.ToLower(name), Value: value}
			if validHeaderFields([]hpack.HeaderField{f}) { // skip HTTP/1 headers such as Connection
				_ = fw.hpackEncoder.WriteField(f) // writes to memory, and cannot fail
			}
		}
	}
}

// SetWriteDeadline supports http.ResponseController. The deadline applies to the whole request.
func (w *httpResponseWriter) SetWriteDeadline(at time.Time) error {
	c := w.call.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	w.call.deadline = at
	c.armDeadlineTimer(at)
	return nil
}

// SetReadDeadline supports http.ResponseController. Only a deadline in the past has any effect.
func (w *httpResponseWriter) SetReadDeadline(at time.Time) error {
	c := w.call.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	w.bodyReadStopped = !at.IsZero() && time.Until(at) <= 0
	signalNonBlocking(w.readable)
	return nil
}

// EnableFullDuplex supports http.ResponseController. It does nothing, because HTTP/2 is always full
// duplex.
func (w *httpResponseWriter) EnableFullDuplex() error { return nil }

// httpRequestBody is the body of a plain request.
type httpRequestBody struct{ response *httpResponseWriter }

// Read implements io.Reader.
func (b httpRequestBody) Read(p []byte) (int, error) {
	w := b.response
	call := w.call
	c := w.call.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	for ; w.ctx.Err() == nil; w.waitUnlocked(w.readable) {
		switch {
		case w.bodyRefused:
			return 0, intake.ErrRefused
		case w.bodyReadStopped:
			return 0, os.ErrDeadlineExceeded
		case len(call.unreadBody) > 0:
			n := copy(p, call.unreadBody)
			c.consumeBody(call, n)
			return n, nil
		case call.requestDone:
			return 0, io.EOF
		}
	}
	return 0, w.ctx.Err()
}

// Close implements io.Closer.
func (httpRequestBody) Close() error { return nil }
