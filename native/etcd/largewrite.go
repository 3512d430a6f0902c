package etcd

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/pipeline"
)

// This file limits the memory of large responses to writes. Unlike a read, a write cannot wait
// until there is memory for its response, because every replica executes it in log order.

// finishLarge answers a write whose encoded response is large. The response counts toward the
// connection's limit at once, but is converted on a new goroutine, so as not to block the node.
func (w *fastCall) finishLarge(answer []byte) {
	if err := w.call.Reserve(len(answer)); err != nil {
		w.reply(nil, err)
		return
	}
	w.handedOff = true
	go func() {
		w.reply(w.largeMessage(answer))
		w.Flush()
	}()
}

func (w *fastCall) largeMessage(answer []byte) (any, error) {
	var response kv.Response
	if err := decodeResponse(answer, w.op, &response); err != nil {
		return nil, err
	}
	store, _, err := w.replica.State()
	shares := err == nil && shareValues(store, &response)
	message := kvResponse(&response, w.header(response.Revision))
	if shares {
		return sharedWrite{message.(pipeline.Message)}, nil
	}
	return message, nil
}

// shareValues replaces the large values in r with the store's own, so that r needs no memory for
// them while it waits for the client. It reports false if a compaction has discarded one of them.
func shareValues(store *kv.Store, r *kv.Response) bool {
	for i := range r.KVs {
		p := &r.KVs[i]
		if len(p.Value) < minSharedValue {
			continue
		}
		q, found := kv.Range{Key: p.Key, Revision: max(p.Mod, store.Stats().CompactRevision)}, false
		store.Range(&q, func(own *kv.KeyValue) {
			if found = own.Mod == p.Mod; found {
				p.Value = own.Value
			}
		})
		if !found {
			return false
		}
	}
	for i := range r.Responses {
		if !shareValues(store, &r.Responses[i]) {
			return false
		}
	}
	return true
}

// sharedWrite is the response to a put, delete or transaction whose large values are sent directly
// from the store's memory.
type sharedWrite struct{ pipeline.Message }

// These are protobuf field numbers from etcd's rpc.proto.
const (
	putPrevKv     = 2
	deletePrevKvs = 3
	txnResponses  = 3

	opRange  = 1
	opPut    = 2
	opDelete = 3
	opTxn    = 4
)

func (r sharedWrite) encode() (mem.BufferSlice, error) {
	e := encoder{minPieceBytes: 4 << 10} // small, because no limit counts the unused space
	err := e.response(r.Message)
	e.flush()
	return e.out, err
}

// response encodes the response to an operation. The pairs come last, which protobuf allows.
func (e *encoder) response(m pipeline.Message) error {
	switch r := m.(type) {
	case *pb.RangeResponse:
		rest := &pb.RangeResponse{Header: r.Header, More: r.More, Count: r.Count}
		return e.withPairs(rest, rangeKvs, r.Kvs...)
	case *pb.DeleteRangeResponse:
		rest := &pb.DeleteRangeResponse{Header: r.Header, Deleted: r.Deleted}
		return e.withPairs(rest, deletePrevKvs, r.PrevKvs...)
	case *pb.PutResponse:
		if r.PrevKv != nil {
			return e.withPairs(&pb.PutResponse{Header: r.Header}, putPrevKv, r.PrevKv)
		}
	case *pb.TxnResponse:
		err := e.encodeCopy(&pb.TxnResponse{Header: r.Header, Succeeded: r.Succeeded})
		for i := 0; i < len(r.Responses) && err == nil; i++ {
			field, inner := responseIn(r.Responses[i])
			e.beginField(txnResponses, r.Responses[i].Size())
			e.beginField(field, inner.Size())
			err = e.response(inner)
		}
		return err
	}
	return e.encodeCopy(m)
}

func responseIn(op *pb.ResponseOp) (protowire.Number, pipeline.Message) {
	switch r := op.Response.(type) {
	case *pb.ResponseOp_ResponseRange:
		return opRange, r.ResponseRange
	case *pb.ResponseOp_ResponsePut:
		return opPut, r.ResponsePut
	case *pb.ResponseOp_ResponseDeleteRange:
		return opDelete, r.ResponseDeleteRange
	}
	return opTxn, op.GetResponseTxn()
}

func (e *encoder) withPairs(rest pipeline.Message, field protowire.Number,
	pairs ...*mvccpb.KeyValue) error {
	err := e.encodeCopy(rest)
	for _, p := range pairs {
		e.pair(field, p)
	}
	return err
}

// encodeCopy encodes m without sharing any of its memory.
func (e *encoder) encodeCopy(m pipeline.Message) error {
	size := m.Size()
	b := e.grow(size)
	e.piece = b[:len(b)+size]
	_, err := m.MarshalToSizedBuffer(e.piece[len(b):])
	return err
}

// beginField encodes the tag and the size of an embedded message.
func (e *encoder) beginField(field protowire.Number, size int) {
	b := e.grow(protowire.SizeTag(field) + protowire.SizeVarint(uint64(size)))
	b = protowire.AppendTag(b, field, protowire.BytesType)
	e.piece = protowire.AppendVarint(b, uint64(size))
}
