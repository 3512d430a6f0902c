package etcd

import (
	"bytes"
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/internal/rpc"
	"github.com/synodlab/synod/native/pipeline"
	"github.com/synodlab/synod/native/wire"
)

// pipePaths maps the method numbers of /kv to gRPC method paths.
var pipePaths = [256]string{
	pipeline.Range:        "/etcdserverpb.KV/Range",
	pipeline.Put:          "/etcdserverpb.KV/Put",
	pipeline.DeleteRange:  "/etcdserverpb.KV/DeleteRange",
	pipeline.Txn:          "/etcdserverpb.KV/Txn",
	pipeline.Compact:      "/etcdserverpb.KV/Compact",
	pipeline.Authenticate: "/etcdserverpb.Auth/Authenticate",
}

// pipeWriteTimeout is how long a client may take to read one message.
const pipeWriteTimeout = time.Minute

// Pipeline returns the handler for /kv, whose protocol package pipeline describes. It refuses web
// pages from other origins. When the frontend stops, each connection closes as soon as its requests
// have been answered.
func (f *Frontend) Pipeline() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn, err := wire.Accept(w, r, wire.AcceptOptions{
			ReadLimit: max(pipeline.MaxMessageBytes, f.limits.messageBytes()),
			Protocols: []string{pipeline.Protocol}})
		if err != nil {
			return // Accept has already sent an error response
		}
		ctx, cancel := context.WithCancel(peer.NewContext(context.Background(), httpPeer(r)))
		p := &pipe{frontend: f, conn: conn, ctx: ctx, wake: make(chan struct{}, 1),
			inFlight: make(chan struct{}, pipeline.MaxOutstanding)}
		p.token.Store(new(string))
		go func() {
			defer cancel()
			p.read()
		}()
		p.write()
		cancel()
		conn.Cut()
	})
}

// pipe is one connection to /kv. One goroutine reads from it, and another writes.
type pipe struct {
	frontend *Frontend
	conn     *wire.Conn
	ctx      context.Context // carries the peer, and is canceled when the connection ends
	token    atomic.Pointer[string]
	inFlight chan struct{} // semaphore with one entry per request whose response is unsent
	wake     chan struct{} // signaled when responses are waiting

	mu     sync.Mutex
	unsent pipeAnswers
	memory rpc.Unsent // of the responses that are being prepared, waiting or being sent
}

// pipeAnswers holds the responses that are waiting for the writing goroutine.
type pipeAnswers struct {
	count int
	bytes int               // their share of pipe.memory
	small []byte            // encoded records, concatenated
	large []mem.BufferSlice // one record each; these may share memory with the store
}

func (p *pipe) read() {
	var message []byte
	for {
		var text bool
		var err error
		if message, text, err = p.conn.Read(message); err != nil {
			return
		}
		if text || p.beginAll(message) != nil {
			p.conn.Close(wire.CodeGarbage, "messages must be binary and hold whole records")
			return
		}
	}
}

// beginAll starts all requests in a WebSocket message.
func (p *pipe) beginAll(message []byte) (err error) {
	work := p.frontend.fastPath.afterBatch
	defer p.Flush()
	defer work()
	for len(message) > 0 {
		var r pipeline.Record
		if r, message, err = pipeline.Cut(message); err != nil {
			return err
		}
		select {
		case p.inFlight <- struct{}{}:
		default:
			work() // the limit is reached, so the earlier requests must run to free a slot
			p.Flush()
			select {
			case p.inFlight <- struct{}{}:
			case <-p.ctx.Done():
				return nil
			}
		}
		p.begin(&r)
	}
	return nil
}

func (p *pipe) begin(r *pipeline.Record) {
	call, path := &pipeCall{pipe: p, id: r.ID, authToken: p.token.Load()}, pipePaths[r.Kind]
	switch s := p.frontend.fastPath.methods[path]; {
	case path == "":
		call.Answer(nil, status.Errorf(codes.Unimplemented, "synod: /kv has no method %d", r.Kind))
	case p.frontend.stopped.Err() != nil:
		call.Answer(nil, nodeError(ErrStopped))
	case s == nil || !s.start(call, r.Body):
		go call.serve(p.frontend.methods[path], bytes.Clone(r.Body))
	}
}

func (p *pipe) write() {
	var a pipeAnswers
	for stopped := p.frontend.stopped.Done(); stopped != nil || len(p.inFlight) > 0; {
		select {
		case <-p.ctx.Done():
			return
		case <-stopped:
			stopped = nil
		case <-p.wake:
		}
		if cap(a.small) > largeResponseBytes {
			a.small = nil
		}
		p.mu.Lock()
		a, p.unsent = p.unsent, pipeAnswers{small: a.small[:0]}
		p.mu.Unlock()
		sent := len(a.small) == 0 || p.send(a.small)
		for _, record := range a.large {
			sent = sent && p.send(record.Materialize())
			record.Free()
		}
		if !sent {
			return
		}
		p.mu.Lock()
		p.memory.Release(a.bytes)
		p.mu.Unlock()
		for range a.count {
			<-p.inFlight
		}
	}
	p.conn.Close(wire.CodeAway, "the node is stopping")
}

func (p *pipe) send(message []byte) bool {
	defer time.AfterFunc(pipeWriteTimeout, p.conn.Cut).Stop()
	return p.conn.Write(message, false) == nil
}

// Connection implements caller.
func (p *pipe) Connection() context.Context { return p.ctx }

// Err implements caller.
func (p *pipe) Err() error { return p.ctx.Err() }

// Flush implements caller.
func (p *pipe) Flush() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// pipeCall is one request on a pipe.
type pipeCall struct {
	*pipe
	id        uint32
	authToken *string // the connection's token at the time that the request arrived
	reserved  int     // see Reserve
}

// Reserve implements caller.
func (c *pipeCall) Reserve(bytes int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.memory.Hold(bytes)
	if err == nil {
		c.reserved = bytes
	}
	return err
}

// Header implements caller.
func (c *pipeCall) Header(name string) string {
	if name == rpctypes.TokenFieldNameGRPC {
		return *c.authToken
	}
	return ""
}

// serve runs the method's regular handler and sends its response.
func (c *pipeCall) serve(m registeredMethod, request []byte) {
	md := metadata.MD{}
	if *c.authToken != "" {
		md.Set(rpctypes.TokenFieldNameGRPC, *c.authToken)
	}
	decode := func(v any) error {
		err := c.frontend.codec.Unmarshal(mem.BufferSlice{mem.SliceBuffer(request)}, v)
		if err != nil {
			return status.Errorf(codes.InvalidArgument, "synod: malformed request: %v", err)
		}
		return nil
	}
	ctx := metadata.NewIncomingContext(c.ctx, md)
	answer, err := m.unary(m.server, ctx, decode, c.frontend.unary)
	if a, ok := answer.(*pb.AuthenticateResponse); ok && err == nil {
		c.token.Store(&a.Token)
	}
	c.Answer(answer, err)
	c.Flush()
}

// Answer implements caller.
func (c *pipeCall) Answer(message any, err error) {
	var large mem.BufferSlice
	size := 0
	if err == nil {
		if size = message.(pipeline.Message).Size(); isLarge(message, size) {
			large, err = c.frontend.codec.Marshal(message)
			size = rpc.OwnBytes(large)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	a := &c.unsent
	a.count++
	c.memory.Release(c.reserved)
	if full := c.memory.Hold(size); full != nil {
		large.Free()
		err = full
	} else {
		a.bytes += size
	}
	switch {
	case err != nil:
		s := rpc.Status(err)
		a.small = pipeline.AppendHeader(a.small, c.id, uint8(s.Code()), len(s.Message()))
		a.small = append(a.small, s.Message()...)
	case large != nil:
		header := mem.SliceBuffer(pipeline.AppendHeader(nil, c.id, 0, large.Len()))
		a.large = append(a.large, append(mem.BufferSlice{header}, large...))
	default:
		a.small = pipeline.Append(a.small, c.id, 0, message.(pipeline.Message))
	}
}
