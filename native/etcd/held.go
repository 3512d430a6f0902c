package etcd

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"

	"github.com/synodlab/synod/native/internal/pbwire"
	"github.com/synodlab/synod/native/internal/rpc/budget"
)

// This file carries the memory that was reserved for a response from its handler to the transport,
// which releases it once the client has read the response.

// heldResponse is a long response together with its reservation.
type heldResponse struct {
	pbwire.Message
	size responseSize
	end  *responseEnd
}

// Marshal is called by gRPC's default codec, which an option of NewServer may select.
func (r *heldResponse) Marshal() ([]byte, error) { return pbwire.Marshal(r.Message) }

// Reserved implements rpc.Reserved.
func (*heldResponse) Reserved() {}

// attach returns what to pass to the transport for a message, and gives up the reservation.
func (m *responseMemory) attach(message any) any {
	response, ok := message.(pbwire.Message)
	if !ok || !m.size.isLong() {
		m.Release() // the transport counts a short response if it has to wait
		return message
	}
	end := &responseEnd{reservation: new(m.Reservation)}
	end.references.Store(1)
	m.Reservation = budget.Reservation{}
	return &heldResponse{response, m.size, end}
}

// responseEnd is an empty buffer that follows an encoded response. It releases the response's
// memory when the transport frees it, after the response has been sent or discarded.
type responseEnd struct {
	mem.SliceBuffer
	references    atomic.Int32
	reservation   *budget.Reservation
	pooledBuffers []*encodeBuffer
	cleanup       runtime.Cleanup
}

// Ref implements mem.Buffer.
func (e *responseEnd) Ref() { e.references.Add(1) }

// Free implements mem.Buffer.
func (e *responseEnd) Free() {
	if e.references.Add(-1) > 0 {
		return
	}
	e.cleanup.Stop()
	e.reservation.Release()
	for _, b := range e.pooledBuffers {
		encodeBufferPool.Put(b)
	}
}

// transportKind says what a server does with a heldResponse.
type transportKind uint8

const (
	// ownTransport is a Frontend, which always frees the response.
	ownTransport transportKind = iota
	// grpcTransport is the server from NewServer. It leaves the response to the garbage collector
	// if the connection breaks, or if an option has replaced the codec.
	grpcTransport
)

// kvHandler is a handler that returns the memory of its response, unless it returns an error.
type kvHandler[In, Out any] func(context.Context, *In) (*Out, responseMemory, error)

// withKVMethod is like withUnaryMethod, for a kvHandler. Interceptors see etcd's own message,
// because the reservation is attached only after they have returned.
func withKVMethod[In, Out any](name string, s *kvServer,
	serve kvHandler[In, Out]) serviceDescOption {
	return func(d *grpc.ServiceDesc) {
		path := "/" + d.ServiceName + "/" + name
		handle := func(server any, ctx context.Context, decode func(any) error,
			intercept grpc.UnaryServerInterceptor) (any, error) {
			c := &kvCall[In, Out]{
				serve: serve,
				info:  grpc.UnaryServerInfo{Server: server, FullMethod: path},
			}
			var err error
			c.refusal, err = s.decodeRequest(decode, &c.request)
			if err != nil {
				return nil, err
			}
			if intercept == nil {
				answer, err := c.run(ctx, &c.request)
				return c.finish(answer, err, s.transport)
			}
			answer, err := intercept(ctx, &c.request, &c.info, c.run)
			return c.finish(answer, err, s.transport)
		}
		d.Methods = append(d.Methods, grpc.MethodDesc{MethodName: name, Handler: handle})
	}
}

// kvCall is one call of a kvHandler.
type kvCall[In, Out any] struct {
	request In
	refusal error // if not nil, the request was too large to decode
	info    grpc.UnaryServerInfo
	serve   kvHandler[In, Out]

	// An interceptor may call the handler several times, or return without waiting for it.
	mu       sync.Mutex
	finished bool
	memory   responseMemory
}

func (c *kvCall[In, Out]) run(ctx context.Context, request any) (any, error) {
	if c.refusal != nil {
		return nil, c.refusal
	}
	c.mu.Lock()
	c.memory.Release() // a retry must not wait for the memory of the previous attempt
	c.mu.Unlock()
	answer, memory, err := c.serve(ctx, request.(*In))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.memory.Release()
	c.memory = memory
	if c.finished {
		c.memory.Release()
	}
	return answer, err
}

func (c *kvCall[In, Out]) finish(answer any, err error, transport transportKind) (any, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.finished = true
	// A Frontend counts a plain response itself, and does so more cheaply.
	if err != nil || (transport == ownTransport && c.memory.size.isPlain()) {
		c.memory.Release()
		return answer, err
	}
	answer = c.memory.attach(answer)
	if held, ok := answer.(*heldResponse); ok && transport == grpcTransport {
		end := held.end
		end.cleanup = runtime.AddCleanup(end, (*budget.Reservation).Release, end.reservation)
	}
	return answer, nil
}

// callInProcess calls a handler for a caller in this process, whose use of the response is brief.
func callInProcess[In, Out any](ctx context.Context, serve kvHandler[In, Out], r *In) (
	*Out, error) {
	answer, memory, err := serve(ctx, r)
	memory.Release()
	return answer, err
}
