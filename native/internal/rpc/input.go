package rpc

import (
	"encoding/binary"
	"math"
	"net/http"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/internal/bufpool"
)

const (
	errProtocol    = http2.ConnectionError(http2.ErrCodeProtocol)
	errFlowControl = http2.ConnectionError(http2.ErrCodeFlowControl)
)

// onFrame handles one incoming frame. It returns the error types of package http2.
func (c *conn) onFrame(f http2.Frame) error {
	switch f := f.(type) {
	case *http2.HeadersFrame:
		c.headers.beginBlock(f.StreamEnded())
		c.headers.malformed = f.HasPriority() && f.Priority.StreamDep == f.StreamID
		// Reading c.highestOpenedStream needs no lock, because only this goroutine sets it.
		c.headers.isTrailers = f.StreamID <= c.highestOpenedStream
		return c.onHeaders(f.StreamID, f.HeaderBlockFragment(), f.HeadersEnded())
	case *http2.ContinuationFrame:
		return c.onHeaders(f.StreamID, f.HeaderBlockFragment(), f.HeadersEnded())
	case *http2.DataFrame:
		return c.onData(f.StreamID, f.Data(), int(f.Length), f.StreamEnded())
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	switch f := f.(type) {
	case *http2.WindowUpdateFrame:
		return c.onWindowUpdate(f)
	case *http2.PingFrame:
		c.onPing(f)
	case *http2.SettingsFrame:
		return c.onSettings(f)
	case *http2.RSTStreamFrame:
		if c.isIdle(f.StreamID) {
			return errProtocol
		}
		c.lastCanceledStream = f.StreamID
		if call := c.calls[f.StreamID]; call != nil {
			c.removeCall(call)
		}
	case *http2.PriorityFrame:
		if f.StreamDep == f.StreamID {
			return http2.StreamError{StreamID: f.StreamID, Code: http2.ErrCodeProtocol}
		}
	case *http2.PushPromiseFrame:
		return errProtocol
	}
	return nil
}

// onHeaders decodes a fragment of a header block, and starts the call after the last fragment.
func (c *conn) onHeaders(id uint32, fragment []byte, last bool) error {
	h := &c.headers
	if err := h.decodeFragment(fragment, last); err != nil || !last {
		return err
	}
	if id%2 == 0 {
		return errProtocol
	}
	if h.isTrailers {
		return c.onTrailers(id)
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	c.highestOpenedStream = id
	c.quiet = false // this client does not wait for the handshake, so silence would not move it
	if c.state >= stateDraining || len(c.calls) == maxStreams {
		return http2.StreamError{StreamID: id, Code: http2.ErrCodeRefusedStream}
	}
	fields, fieldBytes := h.internMetadata()
	if !h.wellFormed() {
		return http2.StreamError{StreamID: id, Code: http2.ErrCodeProtocol}
	}

	call := &Call{
		conn:          c,
		streamID:      id,
		method:        c.server.methods[h.path],
		metadata:      fields,
		deadline:      h.deadline,
		usesGzip:      h.encoding == "gzip",
		sendWindow:    c.initialStreamWindow,
		requestDone:   h.endsStream,
		bodyBytesLeft: h.contentLength,
	}
	c.calls[id] = call
	c.highestAcceptedStream = id
	c.armDeadlineTimer(call.deadline)

	httpStatus, err := h.validate()
	isHTTP := httpStatus == http.StatusUnsupportedMediaType && c.server.httpHandler != nil
	if isHTTP {
		call.httpStatus = http.StatusTooManyRequests // in case it ends before its handler starts
	}
	switch {
	case !c.admitRequestBytes(call, fieldBytes, 0):
	case isHTTP:
		return c.startHTTPHandler(call, &h.requestHeaders)
	case err != nil:
		call.httpStatus = httpStatus
		c.finishCall(call, err)
	case call.method == nil:
		c.finishCall(call, c.server.opt.Unknown(h.path))
	case call.method.streamDesc != nil:
		go newServerStream(call).serveStream()
	case call.requestDone:
		c.finishCall(call, errNoMessage)
	}

	return nil
}

// onTrailers handles a header block on an existing stream. Such a block is only valid as the end of
// the request.
func (c *conn) onTrailers(id uint32) error {
	c.mu.Lock()
	call := c.calls[id]
	h := &c.headers
	wasReset := c.streamWasReset(id)
	c.mu.Unlock()
	switch {
	case call == nil && !wasReset:
		return http2.ConnectionError(http2.ErrCodeStreamClosed)
	case call != nil && !call.requestDone &&
		(!h.endsStream || h.malformed || !validHeaderFields(h.fields)):
		return http2.StreamError{StreamID: id, Code: http2.ErrCodeProtocol}
	}
	return c.onData(id, nil, 0, true)
}

var errNoMessage = status.Error(codes.Internal,
	"grpc: a unary request must contain exactly one complete message")

// onData handles part of a request body. length includes any padding.
func (c *conn) onData(id uint32, data []byte, length int, last bool) error {
	r, err := c.bufferRequestData(id, data, length, last)
	if r.call != nil {
		r.call.startUnary(r.message) // without mu, because it may answer the call at once
		bufpool.Put(r.buffer)
	}
	return err
}

// unaryRequest is the complete request of a unary call.
type unaryRequest struct {
	call    *Call
	message grpcMessage // valid only until the next frame is read
	buffer  []byte      // holds the message, if it took several frames
}

// bufferRequestData adds data to a call's request. If that completes a unary request, it returns
// that request.
func (c *conn) bufferRequestData(id uint32, body []byte, length int, last bool) (
	unaryRequest, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.pendingWindowUpdate += length
	if c.pendingWindowUpdate >= connRecvWindow/4 {
		c.queueUint32Frame(http2.FrameWindowUpdate, 0, uint32(c.pendingWindowUpdate))
		c.pendingWindowUpdate = 0
	}

	call := c.calls[id]
	size := int64(len(body))
	fail := func(code http2.ErrCode) (unaryRequest, error) {
		return unaryRequest{}, http2.StreamError{StreamID: id, Code: code}
	}
	switch {
	case c.isIdle(id):
		return unaryRequest{}, errProtocol
	case call == nil && !c.streamWasReset(id), call != nil && call.requestDone:
		return fail(http2.ErrCodeStreamClosed)
	case call == nil || call.finished:
		return unaryRequest{}, nil // the frame was in flight when the call ended
	case len(call.unreadBody)+call.pendingWindowUpdate+length > c.streamRecvWindow():
		return fail(http2.ErrCodeFlowControl)
	case call.bodyBytesLeft >= 0 &&
		(size > call.bodyBytesLeft || (last && size < call.bodyBytesLeft)):
		return fail(http2.ErrCodeProtocol)
	case call.bodyBytesLeft >= 0:
		call.bodyBytesLeft -= size
	}

	call.requestDone = last
	if (call.httpResponse != nil && call.httpResponse.bodyRefused) ||
		!c.admitRequestBytes(call, len(body), call.declaredBytes(body)) {
		return unaryRequest{}, nil
	}
	c.replenishWindow(call, length-len(body)) // padding counts as consumed immediately

	if call.stream != nil {
		call.unreadBody = append(call.unreadBody, body...)
		signalNonBlocking(call.stream.readable)
		return unaryRequest{}, nil
	}

	// Most requests fit into one frame and need no copy. Buffer the others. The buffer grows with
	// the bytes that have arrived, because a client may declare a length that it never sends.
	if len(call.unreadBody) > 0 || !last {
		call.unreadBody = bufpool.Append(call.unreadBody, body)
		body = call.unreadBody
	}

	m, rest, err := splitFirstMessage(body, c.server.opt.MaxMessageBytes)
	if err == nil && (len(rest) > 0 || (m.data == nil && last)) {
		err = errNoMessage
	}
	if err != nil {
		c.finishCall(call, err)
	} else if last {
		r := unaryRequest{call, m, call.unreadBody}
		call.unreadBody = nil
		return r, nil
	}
	return unaryRequest{}, nil
}

// isIdle reports whether a stream has not been opened yet. Even IDs belong to the server, which
// opens none.
func (c *conn) isIdle(id uint32) bool {
	return id > c.highestOpenedStream || (id != 0 && id%2 == 0)
}

// declaredBytes returns the size of the message that next begins or continues, or 0 if it is
// unknown. The caller holds mu.
func (call *Call) declaredBytes(next []byte) int {
	if len(call.unreadBody) > 0 {
		next = call.unreadBody
	}
	if call.httpResponse != nil || len(next) < messagePrefixBytes {
		return 0
	}
	return int(min(binary.BigEndian.Uint32(next[1:]), uint32(call.conn.server.opt.MaxMessageBytes)))
}

// streamWasReset reports whether the server may have reset a stream while the client was still
// sending. Late frames for such a stream are ignored (RFC 9113, 5.1). The caller holds mu.
func (c *conn) streamWasReset(id uint32) bool {
	return id <= c.highestResetStream && id != c.lastCanceledStream
}

// consumeBody discards request bytes that the handler has read. The caller holds mu.
func (c *conn) consumeBody(call *Call, bytes int) {
	call.unreadBody = call.unreadBody[bytes:]
	if len(call.unreadBody) == 0 {
		call.unreadBody = nil // an idle stream holds no memory
	}
	c.countRequestBytes(call, -bytes)
	if call.requestMemory != nil {
		call.requestMemory.Resize(call.requestBytes, 0) // shrinking causes no refusal
	}
	c.replenishWindow(call, bytes)
}

// replenishWindow returns consumed bytes to a stream's flow-control window, so that the client can
// send more. The caller holds mu.
func (c *conn) replenishWindow(call *Call, bytes int) {
	call.pendingWindowUpdate += bytes
	if call.pendingWindowUpdate >= c.streamRecvWindow()/4 && !call.requestDone {
		c.queueUint32Frame(http2.FrameWindowUpdate, call.streamID, uint32(call.pendingWindowUpdate))
		call.pendingWindowUpdate = 0
		c.flushSoon()
	}
}

func (c *conn) onWindowUpdate(f *http2.WindowUpdateFrame) error {
	switch call := c.calls[f.StreamID]; {
	case c.isIdle(f.StreamID):
		return errProtocol
	case f.StreamID == 0:
		c.sendWindow += int64(f.Increment)
		if c.sendWindow > math.MaxInt32 {
			return errFlowControl
		}
	case call != nil:
		call.sendWindow += int64(f.Increment)
		if call.sendWindow > math.MaxInt32 {
			return http2.StreamError{StreamID: call.streamID, Code: http2.ErrCodeFlowControl}
		}
		c.markCallReadyToSend(call)
	}
	c.fillWriteBuffer()
	return nil
}

func (c *conn) onSettings(f *http2.SettingsFrame) error {
	if f.IsAck() {
		return nil
	}

	was := c.initialStreamWindow
	err := f.ForeachSetting(func(s http2.Setting) error {
		switch s.ID {
		case http2.SettingInitialWindowSize:
			c.initialStreamWindow = int64(s.Val)
		case http2.SettingHeaderTableSize:
			c.hpackEncoder.SetMaxDynamicTableSize(s.Val)
		case http2.SettingMaxConcurrentStreams:
			// HAProxy binds a call to this server before the handshake, so silence would only make that
			// call hang. It allows streams here, whereas gRPC's libraries omit the setting, or send 0.
			if s.Val > 0 {
				c.quiet = false
			}
		case settingEager:
			c.quiet = false
		}
		return s.Valid()
	})
	if err != nil {
		return err
	}

	c.queueFrame(http2.FrameSettings, http2.FlagSettingsAck, 0, nil)
	if c.initialStreamWindow != was {
		for _, call := range c.calls {
			call.sendWindow += c.initialStreamWindow - was
			if call.sendWindow > math.MaxInt32 {
				return errFlowControl
			}
			c.markCallReadyToSend(call)
		}
		c.fillWriteBuffer()
	}

	return nil
}
