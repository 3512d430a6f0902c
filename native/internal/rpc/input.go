package rpc

import (
	"math"
	"net/http"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	errProtocol    = http2.ConnectionError(http2.ErrCodeProtocol)
	errFlowControl = http2.ConnectionError(http2.ErrCodeFlowControl)
)

// onFrame handles one incoming frame. It returns the error types of package http2.
func (c *conn) onFrame(f http2.Frame) error {
	switch f := f.(type) {
	case *http2.HeadersFrame:
		c.headers.begin(f.StreamEnded())
		c.headers.malformed = f.HasPriority() && f.Priority.StreamDep == f.StreamID
		// Reading c.highestOpened needs no lock, because only this goroutine sets it.
		c.headers.trailers = f.StreamID <= c.highestOpened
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
		if f.StreamID > c.highestOpened {
			return errProtocol
		}
		c.lastCanceled = f.StreamID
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
	if err := h.read(fragment, last); err != nil || !last {
		return err
	}
	if id%2 == 0 {
		return errProtocol
	}
	if h.trailers {
		return c.onTrailers(id)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.highestOpened = id
	if c.state >= stateDraining || len(c.calls) == maxStreams {
		return http2.StreamError{StreamID: id, Code: http2.ErrCodeRefusedStream}
	}
	fields, fieldBytes := h.sharedMetadata()
	if !h.wellFormed() {
		return http2.StreamError{StreamID: id, Code: http2.ErrCodeProtocol}
	}
	call := &Call{conn: c, id: id, method: c.server.methods[h.path], fields: fields,
		deadline: h.deadline, gzip: h.encoding == "gzip", window: c.peerWindow,
		requestDone: h.endsStream, contentLeft: h.contentLength}
	c.calls[id], c.highestAccepted = call, id
	c.watchDeadline(call.deadline)
	httpStatus, err := h.validate()
	switch {
	case !c.holdRequest(call, fieldBytes):
		c.finishCall(call, errManyRequests)
	case httpStatus == http.StatusUnsupportedMediaType && c.server.http != nil:
		return c.beginPlain(call, &h.request)
	case err != nil:
		call.httpStatus = httpStatus
		c.finishCall(call, err)
	case call.method == nil:
		c.finishCall(call, c.server.opt.Unknown(h.path))
	case call.method.stream != nil:
		go newStream(call).serveStream()
	case call.requestDone:
		c.finishCall(call, errNoMessage)
	}
	return nil
}

// onTrailers handles a header block on an existing stream. Such a block is only valid as the end of
// the request.
func (c *conn) onTrailers(id uint32) error {
	c.mu.Lock()
	call, h := c.calls[id], &c.headers
	wasReset := c.wasReset(id)
	c.mu.Unlock()
	switch {
	case call == nil && !wasReset:
		return http2.ConnectionError(http2.ErrCodeStreamClosed)
	case call != nil && !call.requestDone &&
		(!h.endsStream || h.malformed || !validFields(h.fields)):
		return http2.StreamError{StreamID: id, Code: http2.ErrCodeProtocol}
	}
	return c.onData(id, nil, 0, true)
}

var errNoMessage = status.Error(codes.Internal,
	"grpc: a unary request must contain exactly one complete message")

// onData handles part of a request body. length includes any padding.
func (c *conn) onData(id uint32, data []byte, length int, last bool) error {
	call, m, err := c.takeData(id, data, length, last)
	if call != nil {
		call.start(m) // mu must not be held, because start may answer the call at once
	}
	return err
}

// takeData adds data to a call's request. If that completes a unary request, it returns the call
// and its message, which is valid only until the next frame is read.
func (c *conn) takeData(id uint32, body []byte, length int, last bool) (*Call, message, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.windowCredit += length; c.windowCredit >= connWindow/4 {
		c.uint32Frame(http2.FrameWindowUpdate, 0, uint32(c.windowCredit))
		c.windowCredit = 0
	}
	call, size := c.calls[id], int64(len(body))
	fail := func(code http2.ErrCode) (*Call, message, error) {
		return nil, message{}, http2.StreamError{StreamID: id, Code: code}
	}
	switch {
	case id > c.highestOpened:
		return nil, message{}, errProtocol
	case call == nil && !c.wasReset(id), call != nil && call.requestDone:
		return fail(http2.ErrCodeStreamClosed)
	case call == nil || call.finished:
		return nil, message{}, nil // the frame was in flight when the call ended
	case len(call.body)+call.windowCredit+length > c.streamWindow():
		return fail(http2.ErrCodeFlowControl)
	case call.contentLeft >= 0 && (size > call.contentLeft || last && size < call.contentLeft):
		return fail(http2.ErrCodeProtocol)
	case call.contentLeft >= 0:
		call.contentLeft -= size
	}
	call.requestDone = last
	if !c.holdRequest(call, len(body)) {
		if call.plain != nil || call.message.left > 0 {
			return fail(http2.ErrCodeEnhanceYourCalm)
		}
		c.finishCall(call, errManyRequests)
		return nil, message{}, nil
	}
	c.replenishWindow(call, length-len(body)) // padding counts as consumed immediately
	// Most requests fit into one frame and need no copy. Buffer the others.
	if len(call.body) > 0 || !last || call.stream != nil {
		call.body = append(call.body, body...)
		body = call.body
	}
	if call.stream != nil {
		signal(call.stream.readable)
		return nil, message{}, nil
	}
	m, rest, err := cutMessage(body, c.server.opt.MaxMessageBytes)
	if err == nil && (len(rest) > 0 || m.data == nil && last) {
		err = errNoMessage
	}
	if err != nil {
		c.finishCall(call, err)
	} else if last {
		call.body = nil
		return call, m, nil
	}
	return nil, message{}, nil
}

// wasReset reports whether the server may have reset a stream while the client was still sending.
// Late frames for such a stream are ignored (RFC 9113, 5.1). The caller holds mu.
func (c *conn) wasReset(id uint32) bool { return id <= c.highestReset && id != c.lastCanceled }

// consume discards request bytes that the handler has read. The caller holds mu.
func (c *conn) consume(call *Call, bytes int) {
	if call.body = call.body[bytes:]; len(call.body) == 0 {
		call.body = nil // an idle stream holds no memory
	}
	c.holdRequest(call, -bytes)
	c.replenishWindow(call, bytes)
}

// replenishWindow returns consumed bytes to a stream's flow-control window, so that the client can
// send more. The caller holds mu.
func (c *conn) replenishWindow(call *Call, bytes int) {
	if call.windowCredit += bytes; call.windowCredit >= c.streamWindow()/4 && !call.requestDone {
		c.uint32Frame(http2.FrameWindowUpdate, call.id, uint32(call.windowCredit))
		call.windowCredit = 0
		c.flushSoon()
	}
}

func (c *conn) onWindowUpdate(f *http2.WindowUpdateFrame) error {
	switch call := c.calls[f.StreamID]; {
	case f.StreamID > c.highestOpened:
		return errProtocol
	case f.StreamID == 0:
		if c.window += int64(f.Increment); c.window > math.MaxInt32 {
			return errFlowControl
		}
	case call != nil:
		if call.window += int64(f.Increment); call.window > math.MaxInt32 {
			return http2.StreamError{StreamID: call.id, Code: http2.ErrCodeFlowControl}
		}
		c.schedule(call)
	}
	c.fillOutput()
	return nil
}

func (c *conn) onSettings(f *http2.SettingsFrame) error {
	if f.IsAck() {
		return nil
	}
	was := c.peerWindow
	err := f.ForeachSetting(func(s http2.Setting) error {
		switch s.ID {
		case http2.SettingInitialWindowSize:
			c.peerWindow = int64(s.Val)
		case http2.SettingHeaderTableSize:
			c.encoder.SetMaxDynamicTableSize(s.Val)
		}
		return s.Valid()
	})
	if err != nil {
		return err
	}
	c.frame(http2.FrameSettings, http2.FlagSettingsAck, 0, nil)
	if c.peerWindow != was {
		for _, call := range c.calls {
			if call.window += c.peerWindow - was; call.window > math.MaxInt32 {
				return errFlowControl
			}
			c.schedule(call)
		}
		c.fillOutput()
	}
	return nil
}
