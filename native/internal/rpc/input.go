package rpc

import (
	"math"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	errProtocol = http2.ConnectionError(http2.ErrCodeProtocol)
	errWindow   = http2.ConnectionError(http2.ErrCodeFlowControl)
)

// onFrame does what a frame asks for. Its errors are those of package http2.
func (c *conn) onFrame(f http2.Frame) error {
	switch f := f.(type) {
	case *http2.HeadersFrame:
		c.headers.begin(f.StreamEnded())
		return c.onHeaders(f.StreamID, f.HeaderBlockFragment(), f.HeadersEnded())
	case *http2.ContinuationFrame:
		return c.onHeaders(f.StreamID, f.HeaderBlockFragment(), f.HeadersEnded())
	case *http2.DataFrame:
		call, body, err := c.onData(f)
		if call != nil {
			call.start(body) // without mu: a starter may answer at once
		}
		return err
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
		if f.StreamID > c.highest {
			return errProtocol
		}
		if call := c.calls[f.StreamID]; call != nil {
			c.forget(call)
		}
	case *http2.PushPromiseFrame:
		return errProtocol
	}
	return nil
}

// onHeaders begins a call when all of its headers are there.
func (c *conn) onHeaders(id uint32, fragment []byte, last bool) error {
	h := &c.headers
	if err := h.read(fragment, last); err != nil || !last {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if id%2 == 0 || id <= c.highest { // clients of gRPC send no trailers
		return errProtocol
	}
	c.highest = id
	if c.state >= draining || len(c.calls) == maxStreams {
		return http2.StreamError{StreamID: id, Code: http2.ErrCodeRefusedStream}
	}
	call := &Call{conn: c, id: id, method: c.server.methods[h.path], fields: h.shared(),
		deadline: h.deadline, window: c.peerWindow, requested: h.endsStream}
	c.calls[id], c.admitted = call, id
	httpStatus, err := h.judge()
	switch {
	case err != nil:
		call.httpStatus = httpStatus
		c.finish(call, err)
	case call.method == nil:
		c.finish(call, c.server.opt.Unknown(h.path))
	case call.method.stream != nil:
		go newStream(call).serveStream()
	case call.requested:
		c.finish(call, errNoMessage)
	}
	return nil
}

var errNoMessage = status.Error(codes.Internal, "grpc: exactly one whole message is expected")

// onData takes in a part of a request. It returns a unary call that is whole by that, and its
// message, borrowed until the next frame is read.
func (c *conn) onData(f *http2.DataFrame) (whole *Call, message []byte, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.taken += int(f.Length); c.taken >= connWindow/4 {
		c.numbers(http2.FrameWindowUpdate, 0, uint32(c.taken))
		c.taken = 0
	}
	call := c.calls[f.StreamID]
	switch {
	case f.StreamID > c.highest:
		return nil, nil, errProtocol
	case call == nil || call.finished:
		return nil, nil, nil // it was on its way when the call ended
	case call.requested:
		return nil, nil, http2.StreamError{StreamID: call.id, Code: http2.ErrCodeStreamClosed}
	case len(call.body)+call.taken+int(f.Length) > c.streamWindow():
		return nil, nil, http2.StreamError{StreamID: call.id, Code: http2.ErrCodeFlowControl}
	}
	call.requested = f.StreamEnded()
	body := f.Data()
	c.giveBack(call, int(f.Length)-len(body)) // the padding
	// Most requests are one frame, and need no copy.
	if len(call.body) > 0 || !call.requested || call.stream != nil {
		call.body = append(call.body, body...)
		body = call.body
	}
	if call.stream != nil {
		signal(call.stream.readable)
		return nil, nil, nil
	}
	message, rest, err := cutMessage(body, c.server.opt.MaxMessageBytes)
	if err == nil && (len(rest) > 0 || message == nil && call.requested) {
		err = errNoMessage
	}
	if err != nil {
		c.finish(call, err)
	} else if call.requested {
		call.body = nil
		return call, message, nil
	}
	return nil, nil, nil
}

// giveBack lets the client send so many bytes more on a stream. The caller holds mu.
func (c *conn) giveBack(call *Call, bytes int) {
	if call.taken += bytes; call.taken >= c.streamWindow()/4 && !call.requested {
		c.numbers(http2.FrameWindowUpdate, call.id, uint32(call.taken))
		call.taken = 0
		c.flushSoon()
	}
}

func (c *conn) onWindowUpdate(f *http2.WindowUpdateFrame) error {
	switch call := c.calls[f.StreamID]; {
	case f.StreamID > c.highest:
		return errProtocol
	case f.StreamID == 0:
		if c.window += int64(f.Increment); c.window > math.MaxInt32 {
			return errWindow
		}
	case call != nil:
		if call.window += int64(f.Increment); call.window > math.MaxInt32 {
			return http2.StreamError{StreamID: call.id, Code: http2.ErrCodeFlowControl}
		}
		c.schedule(call)
	}
	c.fill()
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
			call.window += c.peerWindow - was
			c.schedule(call)
		}
		c.fill()
	}
	return nil
}
