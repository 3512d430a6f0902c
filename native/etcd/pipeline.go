package etcd

import (
	"bufio"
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

	"github.com/synodlab/synod/native/internal/pbwire"
	"github.com/synodlab/synod/native/internal/rpc"
	"github.com/synodlab/synod/native/internal/rpc/budget"
	"github.com/synodlab/synod/native/internal/rpc/intake"
	"github.com/synodlab/synod/native/pipeline"
	"github.com/synodlab/synod/native/wire"
)

// grpcPathsByWebSocketMethod maps the method numbers of /kv to gRPC method paths.
var grpcPathsByWebSocketMethod = [256]string{
	pipeline.Range:        "/etcdserverpb.KV/Range",
	pipeline.Put:          "/etcdserverpb.KV/Put",
	pipeline.DeleteRange:  "/etcdserverpb.KV/DeleteRange",
	pipeline.Txn:          "/etcdserverpb.KV/Txn",
	pipeline.Compact:      "/etcdserverpb.KV/Compact",
	pipeline.Authenticate: "/etcdserverpb.Auth/Authenticate",
}

// webSocketWriteTimeout is how long a client may take to read one message.
const webSocketWriteTimeout = time.Minute

// Pipeline returns the handler for /kv, whose protocol package pipeline describes. It refuses web
// pages from other origins. When the frontend stops, each connection closes as soon as its requests
// have been answered.
func (f *Frontend) Pipeline() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn, err := wire.Accept(w, r, wire.AcceptOptions{
			ReadLimit: f.limits.maxWebSocketBytes(),
			Protocols: []string{pipeline.Protocol},
		})
		if err != nil {
			return // Accept has already sent an error response
		}

		account := f.responses.Open(conn.Cut)
		ctx := peer.NewContext(account.NewContext(context.Background()), grpcPeerFromHTTP(r))
		ctx, cancel := context.WithCancel(ctx)
		p := &webSocketConn{
			frontend:   f,
			conn:       conn,
			ctx:        ctx,
			wakeWriter: make(chan struct{}, 1),
			inFlight:   make(chan struct{}, pipeline.MaxOutstanding),
			account:    account,
			requests:   f.requests.Open(),
		}
		p.latestAuthToken.Store(new(string))

		go func() {
			defer cancel()
			p.readLoop()
		}()
		p.writeLoop()

		cancel()
		conn.Cut()
		p.discardResponses()
	})
}

// webSocketConn is one connection to /kv. One goroutine reads from it, and another writes.
type webSocketConn struct {
	frontend        *Frontend
	conn            *wire.Conn
	ctx             context.Context // carries the peer, and is canceled when the connection ends
	account         *budget.Account
	latestAuthToken atomic.Pointer[string]
	inFlight        chan struct{} // semaphore with one entry per request whose response is unsent
	wakeWriter      chan struct{} // signaled when responses are waiting

	// Only the reading goroutine uses these fields.
	requests        *intake.Account
	records         *bufio.Reader // nil until the first long message
	hasStartedCalls bool

	mu              sync.Mutex
	unsentResponses webSocketResponseQueue
	closed          bool // the writing goroutine has ended
}

// webSocketResponseQueue holds the responses that are waiting for the writing goroutine.
type webSocketResponseQueue struct {
	count        int
	smallRecords []byte            // encoded records, concatenated
	largeRecords []mem.BufferSlice // one record each; these may share memory with the store
	largeBytes   int               // of the large records without a reservation of their own
	memory       budget.Reservation
}

// free releases the memory of the responses, after they have been sent or discarded.
func (q *webSocketResponseQueue) free() {
	for _, record := range q.largeRecords {
		record.Free()
	}
	q.largeRecords = nil
	q.memory.Release()
}

func (c *webSocketConn) writeLoop() {
	var a webSocketResponseQueue
	for stopped := c.frontend.stopped.Done(); stopped != nil || len(c.inFlight) > 0; {
		select {
		case <-c.ctx.Done():
			return
		case <-stopped:
			stopped = nil
		case <-c.wakeWriter:
		}

		if cap(a.smallRecords) > largeResponseBytes {
			a.smallRecords = nil
		}
		c.mu.Lock()
		emptied := webSocketResponseQueue{smallRecords: a.smallRecords[:0]}
		a = c.unsentResponses
		c.unsentResponses = emptied
		c.mu.Unlock()

		sent := len(a.smallRecords) == 0 || c.send(a.smallRecords)
		for i, record := range a.largeRecords {
			sent = sent && c.sendParts(record)
			record.Free()
			a.largeRecords[i] = nil
		}
		a.free()

		if !sent {
			return
		}
		for range a.count {
			<-c.inFlight
		}
	}

	c.conn.Close(wire.CodeAway, "the node is stopping")
}

// discardResponses frees the responses that can no longer be sent, and any later ones.
func (c *webSocketConn) discardResponses() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.unsentResponses.free()
}

func (c *webSocketConn) send(message []byte) bool {
	if len(message) > largeResponseBytes {
		return c.sendParts(mem.BufferSlice{mem.SliceBuffer(message)})
	}
	defer time.AfterFunc(webSocketWriteTimeout, c.conn.Cut).Stop()
	defer c.account.Sent(len(message))
	return c.conn.Write(message, false) == nil
}

// sendParts sends a message without making a copy of it, unless it is short.
func (c *webSocketConn) sendParts(parts mem.BufferSlice) bool {
	if parts.Len() <= largeResponseBytes {
		return c.send(parts.Materialize())
	}
	defer time.AfterFunc(webSocketWriteTimeout, c.conn.Cut).Stop()
	r := parts.Reader()
	defer r.Close()
	return c.conn.WriteFrom(progressReader{r, c.account}) == nil
}

// progressReader reads a response on behalf of a client, and reports the progress to its account.
type progressReader struct {
	response *mem.Reader
	account  *budget.Account
}

// Read implements io.Reader.
func (r progressReader) Read(b []byte) (int, error) {
	n, err := r.response.Read(b)
	r.account.Sent(n)
	return n, err
}

// Connection implements unaryCall.
func (c *webSocketConn) Connection() context.Context { return c.ctx }

// Err implements unaryCall.
func (c *webSocketConn) Err() error { return c.ctx.Err() }

// Flush implements unaryCall.
func (c *webSocketConn) Flush() {
	select {
	case c.wakeWriter <- struct{}{}:
	default:
	}
}

// webSocketCall is one request on a webSocketConn.
type webSocketCall struct {
	*webSocketConn
	id        uint32
	authToken *string // the connection's token at the time that the request arrived

	requestMemory *intake.Request // nil for a small request
}

// Header implements unaryCall.
func (c *webSocketCall) Header(name string) string {
	if name == rpctypes.TokenFieldNameGRPC {
		return *c.authToken
	}
	return ""
}

// serve runs the method's regular handler and sends its response.
func (c *webSocketCall) serve(m registeredMethod, request []byte) {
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
	answer, err := m.unaryHandler(m.server, ctx, decode, c.frontend.unaryInterceptor)
	if a, ok := answer.(*pb.AuthenticateResponse); ok && err == nil {
		c.latestAuthToken.Store(&a.Token)
	}
	c.Answer(answer, err)
	c.Flush()
}

// Answer implements unaryCall.
func (c *webSocketCall) Answer(message any, err error) {
	c.requestMemory.Release()
	large, largeBytes, err := c.encodeIfLarge(message, err)

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		large.Free()
		return
	}

	a := &c.unsentResponses
	a.count++
	a.largeBytes += largeBytes
	switch {
	case err != nil:
		s := rpc.Status(err)
		a.smallRecords = pipeline.AppendHeader(a.smallRecords, c.id, uint8(s.Code()),
			len(s.Message()))
		a.smallRecords = append(a.smallRecords, s.Message()...)
	case large != nil:
		header := mem.SliceBuffer(pipeline.AppendHeader(nil, c.id, 0, large.Len()))
		a.largeRecords = append(a.largeRecords, append(mem.BufferSlice{header}, large...))
	default:
		a.smallRecords = pipeline.Append(a.smallRecords, c.id, 0,
			pipeline.Adapt(message.(pbwire.Message)))
	}

	// Count in steps, so that a small response does not have to lock the budget.
	if bytes := len(a.smallRecords) + a.largeBytes; bytes >= a.memory.Bytes()+encodeBufferBytes {
		c.account.Hold(&a.memory, bytes)
	}
}

// encodeIfLarge encodes a message unless it is cheaper to copy it into a batch of records. bytes is
// the memory that the connection has to count for it. The error is the one to send to the client.
func (c *webSocketCall) encodeIfLarge(message any, err error) (
	parts mem.BufferSlice, bytes int, _ error) {
	if err != nil {
		return nil, 0, err
	}
	switch message.(type) {
	case *heldResponse:
		parts, err = c.frontend.codec.Marshal(message)
		return parts, 0, err
	case zeroCopyRangeResponse:
		parts, err = c.frontend.codec.Marshal(message)
		return parts, rpc.OwnBytes(parts), err
	}
	if !c.account.HasRoom(pbwire.Size(message.(pbwire.Message))) {
		return nil, 0, rpc.ErrResponseDropped
	}
	return nil, 0, nil
}
