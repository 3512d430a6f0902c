package etcd

import (
	"context"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/rpc"
	"github.com/synodlab/synod/native/node"
)

// caller is a unary call as its connection has it: rpc.Call explains the methods.
type caller interface {
	Header(name string) string
	Connection() context.Context
	Err() error
	Answer(message any, err error)
	Flush()
}

// starts serves the commonest calls without a goroutine: writes, and reads of one key. It takes a
// call only if nothing stands in its way, so every refusal is left to the method's handler.
type starts struct {
	work    func()              // to be called after calls were started
	methods map[string]*starter // by path; none unless the Node is one of FromNode
}

// starter starts the calls of one method.
type starter struct {
	endpoint
	replica replica
	op      kv.Op
	counts  *methodMetrics
}

func newStarts(e endpoint, counts *callMetrics) starts {
	r, ok := e.node.(replica)
	if !ok {
		return starts{work: func() {}}
	}
	s := starts{work: r.Work, methods: map[string]*starter{}}
	for name, op := range map[string]kv.Op{"Range": kv.OpRange, "Put": kv.OpPut,
		"DeleteRange": kv.OpDelete, "Txn": kv.OpTxn} {
		path := "/etcdserverpb.KV/" + name
		s.methods[path] = &starter{e, r, op, counts.of("unary", path)}
	}
	return s
}

// decode reads a request, and reports whether it can be started. Other reads may take long, and
// their answers may have to wait for room.
func (w *started) decode(message []byte, r *kv.Request) (local, ok bool) {
	switch w.op {
	case kv.OpRange:
		var in pb.RangeRequest
		ok = in.Unmarshal(message) == nil && len(in.RangeEnd) == 0
		*r, local = rangeRequest(&in), in.Serializable
	case kv.OpPut:
		in := &w.put
		*in = pb.PutRequest{Key: in.Key[:0], Value: in.Value[:0]}
		ok = in.Unmarshal(message) == nil
		*r = putRequest(in)
	case kv.OpDelete:
		var in pb.DeleteRangeRequest
		ok = in.Unmarshal(message) == nil
		*r = deleteRequest(&in)
	case kv.OpTxn:
		if in := new(pb.TxnRequest); in.Unmarshal(message) == nil && w.limits.checkTxn(in) == nil {
			*r = txnRequest(in)
			ok = !r.ReadOnly()
		}
	}
	return local, ok
}

// cannotWait is the catchUpFunc of the fast path. It leaves the call to the method's handler.
func cannotWait(endpoint, context.Context) error { return ErrBehind }

// start is an rpc.Starter.
func (s *starter) start(c caller, message []byte) bool {
	var r kv.Request
	w := idleCalls.Get().(*started)
	w.starter, w.call, w.began = s, c, time.Now()
	local, ok := w.decode(message, &r)
	if !ok || lacksLeader(s.node, c.Header) ||
		s.admit(c.Connection(), c.Header, &r, local, cannotWait) != nil {
		return false
	}
	command, err := s.encodeCommand(w.command[:0], &r)
	if err != nil || r.Large {
		return false
	}
	w.command, w.named = command, r.Caller != nobody
	switch {
	case local:
		w.Answer(nil, nil)
	case s.op == kv.OpRange:
		ok = s.replica.Confirm(w)
	default:
		ok = s.replica.Start(command, w)
	}
	if ok {
		s.counts.beginUnary()
	}
	return ok
}

// started is a call that waits for the node.
type started struct {
	*starter
	call     caller
	command  []byte
	began    time.Time
	named    bool          // the command names its caller
	handedOn bool          // a goroutine answers it
	put      pb.PutRequest // whose memory the next request is decoded into

	// The answer to a put. It is encoded before Answer returns.
	putAnswer pb.PutResponse
	putHeader pb.ResponseHeader
}

// idleCalls are *started that are over. Their memory would be most of the garbage of a busy node.
var idleCalls = sync.Pool{New: func() any { return new(started) }}

// reusedBytes is the longest command whose memory is kept.
const reusedBytes = 16 << 10

var _ node.Waiter = (*started)(nil)

// Gone is node.Waiter's.
func (w *started) Gone() bool { return w.call.Err() != nil || time.Since(w.began) > requestTimeout }

// Deadline tells the node when to drop the command, wherever it waits by then.
func (w *started) Deadline() (time.Time, bool) {
	latest := w.began.Add(requestTimeout)
	if call, ok := w.call.(*rpc.Call); ok {
		if at, known := call.Deadline(); known && at.Before(latest) {
			return at, true
		}
	}
	return latest, true
}

// Flush is node.Waiter's, and the last that the node does with it.
func (w *started) Flush() {
	w.call.Flush()
	if !w.handedOn && cap(w.command) <= reusedBytes {
		w.starter, w.call = nil, nil
		idleCalls.Put(w)
	}
}

// Answer is node.Waiter's.
func (w *started) Answer(answer []byte, err error) {
	if err == nil && w.op == kv.OpRange {
		w.read()
		return
	}
	if len(answer) < largeAnswer {
		w.finish(answer, err)
		return
	}
	w.handedOn = true
	go func(answer []byte) { // it takes a while, and the node needs this goroutine
		w.finish(answer, nil)
		w.Flush()
	}(answer)
}

func (w *started) finish(answer []byte, err error) {
	var message any
	var response kv.Response
	if err != nil {
		err = callError(err, w.call.Err(), w.op == kv.OpRange)
	} else if err = decodeResponse(answer, w.op, &response); err == nil {
		message = w.message(&response)
	}
	w.reply(message, err)
}

// read answers a read of one key from the store as it is now.
func (w *started) read() {
	if response, ok := w.replica.TryQuery(w.command); ok {
		w.replyToRead(response)
		return
	}
	// A slow command may hold the store, and other calls need this goroutine.
	w.handedOn = true
	go func() {
		response, err := w.replica.Query(w.command)
		if err != nil {
			w.finish(nil, err)
		} else {
			w.replyToRead(response)
		}
		w.Flush()
	}()
}

func (w *started) replyToRead(r kv.Response) {
	if r.Code != kv.OK {
		w.reply(nil, refusal(r.Code))
		return
	}
	answer := rangeResponse(&r)
	if answer.Header = w.header(r.Revision); len(r.KVs) > 0 &&
		len(r.KVs[0].Value) >= sharingAnswer {
		w.reply(sharedRange{answer}, nil)
	} else {
		w.reply(answer, nil)
	}
}

func (w *started) reply(message any, err error) {
	if err != nil && w.enabledMeanwhile(w.named, err) {
		w.handedOn = true
		go w.startAgain()
		return
	}
	w.counts.endUnary(w.began, err)
	w.call.Answer(message, err)
}

// message is kvAnswer, which for the commonest answer needs no new memory.
func (w *started) message(r *kv.Response) any {
	if r.Op != kv.OpPut || len(r.KVs) > 0 {
		return kvAnswer(r, w.header(r.Revision))
	}
	status := briefStatus(w.node)
	w.putHeader, w.putAnswer.Header = *statusHeader(&status, r.Revision), &w.putHeader
	return &w.putAnswer
}

// kvAnswer is the message that answers a range, put, delete or transaction.
func kvAnswer(r *kv.Response, header *pb.ResponseHeader) any {
	switch r.Op {
	case kv.OpRange:
		a := rangeResponse(r)
		a.Header = header
		return a
	case kv.OpPut:
		a := putResponse(r)
		a.Header = header
		return a
	case kv.OpDelete:
		a := deleteResponse(r)
		a.Header = header
		return a
	}
	a := txnResponse(r)
	a.Header = header
	return a
}
