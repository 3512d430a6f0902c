package rpc

import (
	"context"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// serverStream implements grpc.ServerStream for a call that a handler serves.
type serverStream struct {
	call   *Call
	ctx    context.Context
	cancel context.CancelFunc

	readable chan struct{} // signaled when more of the request has arrived
	writable chan struct{} // signaled when the outgoing message has been sent

	header, trailer metadata.MD // guarded by the connection's mu
}

// newServerStream creates the stream for a call. The caller holds the connection's mu.
func newServerStream(call *Call) *serverStream {
	s := &serverStream{call: call}
	if call.httpResponse != nil || call.method.streamDesc != nil {
		s.readable = make(chan struct{}, 1)
		s.writable = make(chan struct{}, 1)
	}
	ctx := metadata.NewIncomingContext(call.conn.ctx, toMetadata(call.metadata))
	ctx = grpc.NewContextWithServerTransportStream(ctx, transportStream{s})
	if call.deadline.IsZero() {
		s.ctx, s.cancel = context.WithCancel(ctx)
	} else {
		s.ctx, s.cancel = context.WithDeadline(ctx, call.deadline)
	}
	call.stream = s
	return s
}

func signalNonBlocking(token chan struct{}) {
	select {
	case token <- struct{}{}:
	default:
	}
}

func (s *serverStream) serveUnary(request []byte) {
	server := s.call.conn.server
	m := s.call.method
	decode := func(v any) error { return server.decodeMessage(request, v) }
	s.call.Answer(m.unaryHandler(m.service, s.ctx, decode, server.opt.Unary))
	s.call.Flush()
}

func (s *serverStream) serveStream() {
	c := s.call.conn
	m := s.call.method
	err := c.server.opt.Stream(m.service, s, &grpc.StreamServerInfo{
		FullMethod:     m.path,
		IsClientStream: m.streamDesc.ClientStreams,
		IsServerStream: m.streamDesc.ServerStreams,
	}, m.streamDesc.Handler)
	s.cancel() // stop any goroutines that the handler left running
	c.mu.Lock()
	defer c.mu.Unlock()
	c.finishCall(s.call, err)
	c.flushSoon()
}

// Context implements grpc.ServerStream.
func (s *serverStream) Context() context.Context { return s.ctx }

// waitUnlocked releases the connection's mu, waits for a signal on token or for the call to end,
// and locks mu again.
func (s *serverStream) waitUnlocked(token chan struct{}) {
	s.call.conn.mu.Unlock()
	defer s.call.conn.mu.Lock()
	select {
	case <-token:
	case <-s.ctx.Done():
	}
}

// SendMsg implements grpc.ServerStream. It first waits until the previous message has been sent.
// It never drops a message, so the handler must reserve memory before it sends a large one.
func (s *serverStream) SendMsg(v any) error {
	call := s.call
	c := s.call.conn
	parts, err := c.server.encodeMessage(v)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for ; s.ctx.Err() == nil; s.waitUnlocked(s.writable) {
		if call.outgoingMessage.unsentBytes == 0 {
			call.outgoingMessage.setGRPCPayload(parts)
			c.sendMessage(call, OwnBytes(parts))
			// Waiting for more messages pays only while the write would be short.
			if len(c.buf) >= maxFrameBytes {
				c.flush()
			} else {
				c.flushSoon()
			}
			return nil
		}
	}
	parts.Free()
	return Status(s.ctx.Err()).Err()
}

// RecvMsg implements grpc.ServerStream.
func (s *serverStream) RecvMsg(v any) error {
	m, err := s.receive()
	if err != nil {
		return err
	}
	content, err := s.call.decompress(m)
	if err != nil {
		return err
	}
	return s.call.conn.server.decodeMessage(content, v)
}

func (s *serverStream) receive() (grpcMessage, error) {
	call := s.call
	c := s.call.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	for ; s.ctx.Err() == nil; s.waitUnlocked(s.readable) {
		m, rest, err := splitFirstMessage(call.unreadBody, c.server.opt.MaxMessageBytes)
		switch {
		case err != nil:
			return m, err
		case m.data != nil:
			c.consumeBody(call, len(call.unreadBody)-len(rest))
			return m, nil
		case call.requestDone && len(call.unreadBody) > 0:
			return m, status.Error(codes.Internal, "grpc: the stream ends with a partial message")
		case call.requestDone:
			return m, io.EOF
		}
	}
	return grpcMessage{}, Status(s.ctx.Err()).Err()
}

// SetHeader implements grpc.ServerStream.
func (s *serverStream) SetHeader(md metadata.MD) error { return s.addHeader(md, false) }

// SendHeader implements grpc.ServerStream.
func (s *serverStream) SendHeader(md metadata.MD) error { return s.addHeader(md, true) }

func (s *serverStream) addHeader(md metadata.MD, send bool) error {
	c := s.call.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.call.headersSent || s.call.removedFromConn.Load() {
		return status.Error(codes.Internal, "grpc: headers were already sent or the call has ended")
	}
	s.header = metadata.Join(s.header, md)
	if send {
		c.queueHeaders(s.call)
		c.flushSoon()
	}
	return nil
}

// SetTrailer implements grpc.ServerStream.
func (s *serverStream) SetTrailer(md metadata.MD) {
	s.call.conn.mu.Lock()
	defer s.call.conn.mu.Unlock()
	s.trailer = metadata.Join(s.trailer, md)
}

// transportStream implements grpc.ServerTransportStream, which grpc.Method and grpc.SetHeader look
// up in the context.
type transportStream struct{ *serverStream }

// Method implements grpc.ServerTransportStream.
func (s transportStream) Method() string { return s.call.method.path }

// SetTrailer implements grpc.ServerTransportStream.
func (s transportStream) SetTrailer(md metadata.MD) error {
	s.serverStream.SetTrailer(md)
	return nil
}
