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

// finishLargeWrite answers a write whose encoded response is large. The response counts toward the
// connection's limit at once, but is converted on a new goroutine, so as not to block the node.
func (w *kvFastPathCall) finishLargeWrite(answer []byte) {
	if err := w.call.Reserve(len(answer)); err != nil {
		w.reply(nil, err)
		return
	}
	w.hasOwnGoroutine = true
	go func() {
		w.reply(w.buildLargeResponse(answer))
		w.Flush()
	}()
}

func (w *kvFastPathCall) buildLargeResponse(answer []byte) (any, error) {
	var response kv.Response
	if err := decodeResponse(answer, w.op, &response); err != nil {
		return nil, err
	}
	store, _, err := w.synodNode.State()
	shares := err == nil && borrowValuesFromStore(store, &response)
	message := responseToProto(&response, w.responseHeader(response.Revision))
	if shares {
		return zeroCopyWriteResponse{message.(pipeline.Message)}, nil
	}
	return message, nil
}

// borrowValuesFromStore replaces the large values in r with the store's own, so that r needs no
// memory for them while it waits for the client. It reports false if a compaction has discarded one
// of them.
func borrowValuesFromStore(store *kv.Store, r *kv.Response) bool {
	for i := range r.KVs {
		p := &r.KVs[i]
		if len(p.Value) < minZeroCopyValueBytes {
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
		if !borrowValuesFromStore(store, &r.Responses[i]) {
			return false
		}
	}
	return true
}

// zeroCopyWriteResponse is the response to a put, delete or transaction whose large values are sent
// directly from the store's memory.
type zeroCopyWriteResponse struct{ pipeline.Message }

// These are protobuf field numbers from etcd's rpc.proto.
const (
	putPrevKvField     = 2
	deletePrevKvsField = 3
	txnResponsesField  = 3

	responseOpRangeField  = 1
	responseOpPutField    = 2
	responseOpDeleteField = 3
	responseOpTxnField    = 4
)

func (r zeroCopyWriteResponse) encode() (mem.BufferSlice, error) {
	e := responseEncoder{minBufferBytes: 4 << 10} // small, because no limit counts the unused space
	err := e.encodeResponse(r.Message)
	e.flush()
	return e.out, err
}

// encodeResponse encodes the response to an operation. The pairs come last, which protobuf allows.
func (e *responseEncoder) encodeResponse(m pipeline.Message) error {
	switch r := m.(type) {
	case *pb.RangeResponse:
		rest := &pb.RangeResponse{Header: r.Header, More: r.More, Count: r.Count}
		return e.encodeWithKeyValues(rest, rangeKvsField, r.Kvs...)
	case *pb.DeleteRangeResponse:
		rest := &pb.DeleteRangeResponse{Header: r.Header, Deleted: r.Deleted}
		return e.encodeWithKeyValues(rest, deletePrevKvsField, r.PrevKvs...)
	case *pb.PutResponse:
		if r.PrevKv != nil {
			return e.encodeWithKeyValues(&pb.PutResponse{Header: r.Header},
				putPrevKvField, r.PrevKv)
		}
	case *pb.TxnResponse:
		err := e.encodeIntoOwnBuffer(&pb.TxnResponse{Header: r.Header, Succeeded: r.Succeeded})
		for i := 0; i < len(r.Responses) && err == nil; i++ {
			field, inner := unwrapResponseOp(r.Responses[i])
			e.beginField(txnResponsesField, r.Responses[i].Size())
			e.beginField(field, inner.Size())
			err = e.encodeResponse(inner)
		}
		return err
	}
	return e.encodeIntoOwnBuffer(m)
}

func unwrapResponseOp(op *pb.ResponseOp) (protowire.Number, pipeline.Message) {
	switch r := op.Response.(type) {
	case *pb.ResponseOp_ResponseRange:
		return responseOpRangeField, r.ResponseRange
	case *pb.ResponseOp_ResponsePut:
		return responseOpPutField, r.ResponsePut
	case *pb.ResponseOp_ResponseDeleteRange:
		return responseOpDeleteField, r.ResponseDeleteRange
	}
	return responseOpTxnField, op.GetResponseTxn()
}

func (e *responseEncoder) encodeWithKeyValues(rest pipeline.Message, field protowire.Number,
	pairs ...*mvccpb.KeyValue) error {
	err := e.encodeIntoOwnBuffer(rest)
	for _, p := range pairs {
		e.encodeKeyValue(field, p)
	}
	return err
}

// encodeIntoOwnBuffer encodes m without sharing any of its memory.
func (e *responseEncoder) encodeIntoOwnBuffer(m pipeline.Message) error {
	size := m.Size()
	b := e.grow(size)
	e.buf = b[:len(b)+size]
	_, err := m.MarshalToSizedBuffer(e.buf[len(b):])
	return err
}

// beginField encodes the tag and the size of an embedded message.
func (e *responseEncoder) beginField(field protowire.Number, size int) {
	b := e.grow(protowire.SizeTag(field) + protowire.SizeVarint(uint64(size)))
	b = protowire.AppendTag(b, field, protowire.BytesType)
	e.buf = protowire.AppendVarint(b, uint64(size))
}
