package rpc

import (
	"context"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// stream implements grpc.ServerStream for a call that a handler serves.
type stream struct {
	call   *Call
	ctx    context.Context
	cancel context.CancelFunc

	readable chan struct{} // signaled when more of the request has arrived
	writable chan struct{} // signaled when the outgoing message has been sent

	header, trailer metadata.MD // guarded by the connection's mu
}

// newStream creates the stream for a call. The caller holds the connection's mu.
func newStream(call *Call) *stream {
	s := &stream{call: call}
	if call.plain != nil || call.method.stream != nil {
		s.readable, s.writable = make(chan struct{}, 1), make(chan struct{}, 1)
	}
	ctx := metadata.NewIncomingContext(call.conn.ctx, toMetadata(call.fields))
	ctx = grpc.NewContextWithServerTransportStream(ctx, transportStream{s})
	if call.deadline.IsZero() {
		s.ctx, s.cancel = context.WithCancel(ctx)
	} else {
		s.ctx, s.cancel = context.WithDeadline(ctx, call.deadline)
	}
	call.stream = s
	return s
}

func signal(token chan struct{}) {
	select {
	case token <- struct{}{}:
	default:
	}
}

func (s *stream) serveUnary(request []byte) {
	server, m := s.call.conn.server, s.call.method
	decode := func(v any) error { return server.decode(request, v) }
	s.call.Answer(m.unary(m.service, s.ctx, decode, server.opt.Unary))
	s.call.Flush()
}

func (s *stream) serveStream() {
	c, m := s.call.conn, s.call.method
	err := c.server.opt.Stream(m.service, s, &grpc.StreamServerInfo{FullMethod: m.path,
		IsClientStream: m.stream.ClientStreams, IsServerStream: m.stream.ServerStreams,
	}, m.stream.Handler)
	s.cancel() // stop any goroutines that the handler left running
	c.mu.Lock()
	defer c.mu.Unlock()
	c.finishCall(s.call, err)
	c.flushSoon()
}

// Context implements grpc.ServerStream.
func (s *stream) Context() context.Context { return s.ctx }

// await releases the connection's mu, waits for a signal on token or for the call to end, and locks
// mu again.
func (s *stream) await(token chan struct{}) {
	s.call.conn.mu.Unlock()
	defer s.call.conn.mu.Lock()
	select {
	case <-token:
	case <-s.ctx.Done():
	}
}

// SendMsg implements grpc.ServerStream. It first waits until the previous message has been sent.
func (s *stream) SendMsg(v any) error {
	call, c := s.call, s.call.conn
	parts, err := c.server.encode(v)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for ; s.ctx.Err() == nil; s.await(s.writable) {
		if call.message.left == 0 {
			if !c.holdAnswer(call, parts) {
				parts.Free()
				return errManyAnswers
			}
			call.message.set(parts)
			c.send(call)
			// Waiting for more messages pays only while the write would be short.
			if len(c.buf) >= frameBytes {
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
func (s *stream) RecvMsg(v any) error {
	m, err := s.receive()
	if err != nil {
		return err
	}
	content, err := s.call.decompress(m)
	if err != nil {
		return err
	}
	return s.call.conn.server.decode(content, v)
}

func (s *stream) receive() (message, error) {
	call, c := s.call, s.call.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	for ; s.ctx.Err() == nil; s.await(s.readable) {
		m, rest, err := cutMessage(call.body, c.server.opt.MaxMessageBytes)
		switch {
		case err != nil:
			return m, err
		case m.data != nil:
			c.consume(call, len(call.body)-len(rest))
			return m, nil
		case call.requestDone && len(call.body) > 0:
			return m, status.Error(codes.Internal, "grpc: the stream ends with a partial message")
		case call.requestDone:
			return m, io.EOF
		}
	}
	return message{}, Status(s.ctx.Err()).Err()
}

// SetHeader implements grpc.ServerStream.
func (s *stream) SetHeader(md metadata.MD) error { return s.addHeader(md, false) }

// SendHeader implements grpc.ServerStream.
func (s *stream) SendHeader(md metadata.MD) error { return s.addHeader(md, true) }

func (s *stream) addHeader(md metadata.MD, send bool) error {
	c := s.call.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.call.headersSent || s.call.removed.Load() {
		return status.Error(codes.Internal, "grpc: headers were already sent or the call has ended")
	}
	if s.header = metadata.Join(s.header, md); send {
		c.queueHeaders(s.call)
		c.flushSoon()
	}
	return nil
}

// SetTrailer implements grpc.ServerStream.
func (s *stream) SetTrailer(md metadata.MD) {
	s.call.conn.mu.Lock()
	defer s.call.conn.mu.Unlock()
	s.trailer = metadata.Join(s.trailer, md)
}

// transportStream implements grpc.ServerTransportStream, which grpc.Method and grpc.SetHeader look
// up in the context.
type transportStream struct{ *stream }

// Method implements grpc.ServerTransportStream.
func (s transportStream) Method() string { return s.call.method.path }

// SetTrailer implements grpc.ServerTransportStream.
func (s transportStream) SetTrailer(md metadata.MD) error {
	s.stream.SetTrailer(md)
	return nil
}
