package rpc

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/internal/rpc/budget"
	"github.com/synodlab/synod/native/internal/rpc/intake"
	"github.com/synodlab/synod/native/internal/socket"
)

const testMessageLimit = 256 << 10

// bytesCodec is a codec for *[]byte that splits each message into several parts.
type bytesCodec struct{}

func (bytesCodec) Name() string { return "proto" }

func (bytesCodec) Marshal(v any) (mem.BufferSlice, error) {
	b := *v.(*[]byte)
	return mem.BufferSlice{mem.SliceBuffer(b[:len(b)/3]), mem.SliceBuffer(nil),
		mem.SliceBuffer(b[len(b)/3:])}, nil
}

func (bytesCodec) Unmarshal(data mem.BufferSlice, v any) error {
	*v.(*[]byte) = data.Materialize()
	return nil
}

// echoServer is a server whose methods echo their requests. The method Held lets the test answer
// its calls.
type echoServer struct {
	*Server
	heldCalls chan *Call
	waiting   chan context.Context
}

const testResponseBudget = 64 << 20

func newEchoServer() *echoServer {
	e := &echoServer{heldCalls: make(chan *Call, 1), waiting: make(chan context.Context, 1)}
	e.Server = NewServer(Options{Codec: bytesCodec{}, MaxMessageBytes: testMessageLimit,
		Started: func() {}, Refused: func(*Call, bool, int) {},
		Requests:  intake.New(2 * maxConnMemory),
		Responses: budget.New(testResponseBudget),
		Unknown:   func(m string) error { return status.Error(codes.Unimplemented, m) },
		Stream: func(v any, s grpc.ServerStream, _ *grpc.StreamServerInfo,
			next grpc.StreamHandler) error {
			return next(v, s)
		}})
	method := func(name string, do func(context.Context, []byte) error) grpc.MethodDesc {
		return grpc.MethodDesc{MethodName: name, Handler: func(_ any, ctx context.Context,
			decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
			var b []byte
			_ = decode(&b)
			return &b, do(ctx, b)
		}}
	}
	e.RegisterService(&grpc.ServiceDesc{ServiceName: "t", Methods: []grpc.MethodDesc{
		method("Held", nil),
		method("Echo", func(ctx context.Context, _ []byte) error {
			md := metadata.MD{"a-bin": metadata.ValueFromIncomingContext(ctx, "a-bin")}
			_ = grpc.SetTrailer(ctx, md)
			return grpc.SetHeader(ctx, md)
		}),
		method("Fail", func(_ context.Context, b []byte) error {
			return status.Error(codes.NotFound, string(b))
		}),
		method("Wait", func(ctx context.Context, _ []byte) error {
			e.waiting <- ctx
			<-ctx.Done()
			return ctx.Err()
		}),
	}, Streams: []grpc.StreamDesc{{StreamName: "Stream", Handler: echoStream}}}, nil)
	e.RegisterStarter("/t/Held", func(c *Call, _ []byte) bool { e.heldCalls <- c; return true })
	e.RegisterStarter("/t/Echo", func(c *Call, b []byte) bool {
		b = bytes.Clone(b)
		if len(b)%2 == 1 && !c.TryAnswer((*sizedBytes)(&b)) {
			c.Answer(&b, nil)
		}
		return len(b)%2 == 1
	})
	return e
}

func echoStream(_ any, s grpc.ServerStream) (err error) {
	for err == nil {
		var b []byte
		if err = s.RecvMsg(&b); err == io.EOF {
			return nil
		} else if err == nil {
			err = s.SendMsg(&b)
		}
	}
	return err
}

func (e *echoServer) listen(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close(); e.Stop() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go e.ServeConn(socket.Wrap(c), nil)
		}
	}()
	return l.Addr().String()
}

func (e *echoServer) dial(t *testing.T, opts ...grpc.DialOption) *grpc.ClientConn {
	c, err := grpc.NewClient("passthrough:///"+e.listen(t), append(opts,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(bytesCodec{})))...)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func invoke(ctx context.Context, c *grpc.ClientConn, method string, in []byte,
	opts ...grpc.CallOption) (out []byte, err error) {
	err = c.Invoke(ctx, "/t/"+method, &in, &out, opts...)
	return out, err
}

func openStream(t *testing.T, c *grpc.ClientConn) grpc.ClientStream {
	s, err := c.NewStream(t.Context(), &grpc.StreamDesc{ClientStreams: true, ServerStreams: true},
		"/t/Stream")
	require.NoError(t, err)
	return s
}

func TestCallsOfAllSizesShareAConnection(t *testing.T) {
	for _, window := range []grpc.DialOption{grpc.EmptyDialOption{},
		grpc.WithStaticStreamWindowSize(initialWindow)} {
		c := newEchoServer().dial(t, window)
		var all sync.WaitGroup
		for seed := range 16 {
			s, source := openStream(t, c), rand.NewChaCha8([32]byte{byte(seed)})
			all.Go(func() {
				for i := range 100 { // more data than the flow-control windows hold
					in := make([]byte, testMessageLimit>>(i%19)-int(source.Uint64()%2))
					_, _ = source.Read(in)
					out, err := invoke(t.Context(), c, "Echo", in)
					assert.True(t, err == nil && bytes.Equal(in, out), err)
					assert.NoError(t, s.SendMsg(&in))
					assert.True(t, s.RecvMsg(&out) == nil && bytes.Equal(in, out))
				}
				assert.NoError(t, s.CloseSend())
				assert.Equal(t, io.EOF, s.RecvMsg(new([]byte)))
			})
		}
		all.Wait()
	}
}

func TestErrorsAndMetadataArriveUnchanged(t *testing.T) {
	c := newEchoServer().dial(t)
	for _, text := range []string{" 100% größer\n ", strings.Repeat("ü", 2*maxFrameBytes)} {
		_, err := invoke(t.Context(), c, "Fail", []byte(text))
		require.ErrorIs(t, err, status.Error(codes.NotFound, text))
		var header, trailer metadata.MD
		_, err = invoke(metadata.AppendToOutgoingContext(t.Context(), "a-bin", text),
			c, "Echo", nil, grpc.Header(&header), grpc.Trailer(&trailer))
		require.NoError(t, err)
		require.Equal(t, []string{text, text}, append(header["a-bin"], trailer["a-bin"]...))
	}
	_, err := invoke(t.Context(), c, "Nothing", nil)
	require.Equal(t, codes.Unimplemented, status.Code(err))
	large := make([]byte, 4*testMessageLimit)
	_, err = invoke(t.Context(), c, "Echo", large)
	require.Equal(t, codes.ResourceExhausted, status.Code(err))
	s := openStream(t, c)
	require.NoError(t, s.SendMsg(&large))
	require.Equal(t, codes.ResourceExhausted, status.Code(s.RecvMsg(&large)))
}

func TestClientCancellationReachesHandlers(t *testing.T) {
	e := newEchoServer()
	c := e.dial(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	go invoke(ctx, c, "Wait", nil)
	go invoke(metadata.AppendToOutgoingContext(ctx, "token", "x"), c, "Held", nil)
	handler, call := <-e.waiting, <-e.heldCalls
	deadline, _ := handler.Deadline()
	require.WithinDuration(t, time.Now().Add(time.Hour), deadline, time.Minute)
	require.Equal(t, "x", call.Header("token"))
	require.NoError(t, call.Err())
	cancel()
	<-handler.Done()
	require.Eventually(t, func() bool { return call.Err() != nil }, time.Minute, time.Millisecond)
	call.Answer(new([]byte), nil)
	_, err := invoke(t.Context(), c, "Echo", nil)
	require.NoError(t, err, "the late answer did no harm")
}

func TestUnreadStreamDoesNotBlockOtherCalls(t *testing.T) {
	c := newEchoServer().dial(t, grpc.WithStaticStreamWindowSize(initialWindow))
	s, b := openStream(t, c), make([]byte, testMessageLimit)
	for range 3 {
		require.NoError(t, s.SendMsg(&b))
	}
	_, err := invoke(t.Context(), c, "Echo", b)
	require.NoError(t, err)
}

func TestGracefulStopWaitsForCallsInFlight(t *testing.T) {
	e := newEchoServer()
	c, answered, stopped := e.dial(t), make(chan []byte), make(chan struct{}, 1)
	go func() {
		out, _ := invoke(t.Context(), c, "Held", nil)
		answered <- out
	}()
	call := <-e.heldCalls
	go func() { e.GracefulStop(); stopped <- struct{}{} }()
	require.Eventually(t, func() bool {
		_, err := invoke(t.Context(), c, "Echo", nil)
		return status.Code(err) == codes.Unavailable
	}, time.Minute, time.Millisecond)
	require.Empty(t, stopped)
	call.Answer(&[]byte{7}, nil)
	call.Flush()
	require.Equal(t, []byte{7}, <-answered)
	<-stopped
}
