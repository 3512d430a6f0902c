package etcd

import (
	"context"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/bufpool"
	"github.com/synodlab/synod/native/internal/rpc"
	"github.com/synodlab/synod/native/node"
)

// unaryCall is a unary call as the transport, gRPC or /kv, presents it. See rpc.Call for the
// methods.
type unaryCall interface {
	Header(name string) string
	Connection() context.Context
	Err() error
	Answer(message any, err error)
	Flush()
}

// kvFastPath is the fast path, which serves writes and single-key reads without a goroutine per
// call. It takes a call only if the call can be submitted immediately, and leaves all other calls,
// including those to be refused, to the method's regular handler.
type kvFastPath struct {
	flushStartedCalls func() // must be called after a batch of calls has been started

	// methods is keyed by method path. It is empty unless the Node comes from FromNode.
	methods map[string]*kvFastPathHandler
}

// kvFastPathHandler submits the calls of one gRPC method on the fast path, without a goroutine per
// call.
type kvFastPathHandler struct {
	serviceBase
	synodNode nodeAdapter
	op        kv.Op
	metrics   *methodMetrics
}

func newKVFastPath(e serviceBase, counts *callMetrics) kvFastPath {
	r := e.node.synodNode
	if r == nil {
		return kvFastPath{flushStartedCalls: func() {}}
	}
	s := kvFastPath{flushStartedCalls: r.Work, methods: map[string]*kvFastPathHandler{}}
	for name, op := range map[string]kv.Op{"Range": kv.OpRange, "Put": kv.OpPut,
		"DeleteRange": kv.OpDelete, "Txn": kv.OpTxn} {
		path := "/etcdserverpb.KV/" + name
		s.methods[path] = &kvFastPathHandler{e, *r, op, counts.forMethod("unary", path)}
	}
	return s
}

// decode decodes a request, and reports whether it qualifies for the fast path. Range reads and
// read-only transactions do not, because they may take long or have to wait for memory.
func (w *kvFastPathCall) decode(message []byte, r *kv.Request) (local, ok bool) {
	if local, ok = w.decoder.decode(w.op, message, r); !ok {
		local, ok = unmarshalRequest(w.op, message, &w.limits, r)
	} else if t := r.Txn; t != nil {
		ok = max(len(t.Compare), len(t.Success), len(t.Failure)) <= w.limits.maxTxnOps()
	}
	return local, ok && len(r.Range.End) == 0 && (w.op != kv.OpTxn || !r.ReadOnly())
}

// alwaysFailReadBarrier replaces the function that catches up with the leader, for the fast path,
// which must not block. It always fails, which leaves the call to the method's regular handler.
func alwaysFailReadBarrier(serviceBase, context.Context) error { return ErrBehind }

// tryStartCall tries to serve a call on the fast path, and reports whether it took the call. See
// rpc.Starter.
func (s *kvFastPathHandler) tryStartCall(c unaryCall, message []byte) bool {
	var r kv.Request
	w := kvFastPathCallPool.Get().(*kvFastPathCall)
	w.kvFastPathHandler, w.call, w.startedAt = s, c, time.Now()
	local, ok := w.decode(message, &r)
	if !ok || lacksRequiredLeader(s.node, c.Header) ||
		(s.node.unavailable() && (isGoClient(c.Header) || requiresLeader(c.Header))) ||
		s.authenticate(c.Connection(), c.Header, &r, local, alwaysFailReadBarrier) != nil {
		return false
	}
	if n := len(message) + commandOverheadBytes; n > bufpool.MinBytes {
		w.command = bufpool.Get(n)
	}
	command, err := s.encodeCommand(w.command[:0], &r)
	if err != nil || r.Large {
		return false
	}
	w.decoder.reset() // message belongs to the transport
	w.command, w.commandNamesCaller = command, r.Caller != anonymousCaller
	w.user = r.Caller.User
	switch {
	case local:
		w.Answer(nil, nil)
	case s.op == kv.OpRange:
		ok = s.synodNode.Confirm(w)
	default:
		ok = s.synodNode.Start(command, w)
	}
	if ok {
		s.metrics.beginUnary()
	}
	return ok
}

// kvFastPathCall is a fast-path call that is waiting for the node.
type kvFastPathCall struct {
	*kvFastPathHandler
	call               unaryCall
	command            []byte
	startedAt          time.Time
	user               string // the caller's name, if authentication is enabled
	commandNamesCaller bool   // the command names its caller
	hasOwnGoroutine    bool   // a separate goroutine will answer the call

	decoder requestDecoder
	// messages can be reused, because a response is encoded before unaryCall.Answer returns.
	messages reusableResponses
}

// kvFastPathCallPool pools finished *kvFastPathCall values, which would otherwise make up most of a
// busy node's garbage.
var kvFastPathCallPool = sync.Pool{New: func() any { return new(kvFastPathCall) }}

// commandOverheadBytes is how much longer than its request a command usually is at most.
const commandOverheadBytes = 256

// maxUnsentCopyBytes is the backlog of a connection from which single reads avoid copying values.
const maxUnsentCopyBytes = 2 << 20

var _ node.Waiter = (*kvFastPathCall)(nil)

// Flush implements node.Waiter. It is the node's last call on w, so w can then be reused.
func (w *kvFastPathCall) Flush() {
	w.call.Flush()
	if w.hasOwnGoroutine {
		return
	}
	if cap(w.command) >= bufpool.MinBytes {
		bufpool.Put(w.command)
		w.command = nil
	}
	w.kvFastPathHandler, w.call = nil, nil
	w.messages.release()
	kvFastPathCallPool.Put(w)
}

// Answer implements node.Waiter.
func (w *kvFastPathCall) Answer(answer []byte, err error) {
	if err == nil && w.op == kv.OpRange {
		w.serveRead()
		return
	}
	w.finish(answer, err)
}

func (w *kvFastPathCall) finish(answer []byte, err error) {
	var message any
	var response kv.Response
	if err != nil {
		err = callErrorToGRPC(err, w.call.Err(), w.op == kv.OpRange)
	} else if err = decodeResponse(answer, w.op, &response); err == nil {
		message = w.toProto(&response)
	}
	w.reply(message, err)
}

// serveRead answers a single-key read from the store's current state.
func (w *kvFastPathCall) serveRead() {
	if response, ok := w.synodNode.TryQuery(w.command); ok {
		w.replyToRead(response)
		return
	}
	// The store is busy, possibly with a slow command. Wait on a new goroutine, because other calls
	// need this one.
	w.hasOwnGoroutine = true
	go func() {
		response, err := w.synodNode.Query(w.command)
		if err != nil {
			w.finish(nil, err)
		} else {
			w.replyToRead(response)
		}
		w.Flush()
	}()
}

func (w *kvFastPathCall) replyToRead(r kv.Response) {
	if r.Code != kv.OK {
		w.reply(nil, storeCodeToGRPC(r.Code))
		return
	}
	answer := w.toProto(&r)
	if len(r.KVs) > 0 && w.shouldShare(r.KVs[0].Value) {
		answer = zeroCopyRangeResponse{answer.(*pb.RangeResponse)}
	}
	w.reply(answer, nil)
}

// shouldShare reports whether to send a value directly from the store's memory. A moderate value is
// cheaper to copy, unless such copies are piling up because the client does not read them.
func (w *kvFastPathCall) shouldShare(value []byte) bool {
	if len(value) < minZeroCopyValueBytes || len(value) >= minZeroCopyResponseBytes {
		return len(value) >= minZeroCopyResponseBytes
	}
	account := w.responses.memory.FromContext(w.call.Connection())
	return account != nil && account.Unsent() > maxUnsentCopyBytes
}

func (w *kvFastPathCall) reply(message any, err error) {
	if err != nil && w.authJustEnabled(w.commandNamesCaller, err) {
		w.hasOwnGoroutine = true
		go w.retryInBlockingHandler()
		return
	}
	w.metrics.endUnary(w.startedAt, err)
	_, held := message.(*heldResponse) // only the codec releases its memory
	if call, ok := w.call.(*rpc.Call); !ok || err != nil || held ||
		!call.TryAnswer(message.(rpc.Sized)) {
		w.call.Answer(message, err)
	}
}

// toProto converts a response to etcd's message, which is valid until Flush.
func (w *kvFastPathCall) toProto(r *kv.Response) any {
	status := w.node.briefStatus()
	return w.messages.toProto(r, headerFromStatus(&status, r.Revision))
}

// responseToProto converts the result of a range, put, delete or transaction to etcd's response
// message.
func responseToProto(r *kv.Response, header *pb.ResponseHeader) any {
	switch r.Op {
	case kv.OpRange:
		a := toRangeResponse(r)
		a.Header = header
		return a
	case kv.OpPut:
		a := toPutResponse(r)
		a.Header = header
		return a
	case kv.OpDelete:
		a := toDeleteResponse(r)
		a.Header = header
		return a
	}
	a := toTxnResponse(r)
	a.Header = header
	return a
}
