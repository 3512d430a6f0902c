package etcd

import (
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/synodlab/synod/native/internal/pbwire"
	"github.com/synodlab/synod/native/internal/rpc"
)

const (
	// minZeroCopyValueBytes is the size from which a value is sent directly from the store's
	// memory. For a smaller value, keeping a reference costs as much as copying it.
	minZeroCopyValueBytes = 512
	// minZeroCopyResponseBytes is the response size from which it pays to send values directly from
	// the store's memory instead of copying them.
	minZeroCopyResponseBytes = 16 << 10
	// encodeBufferBytes is the size of the pooled buffers for the unshared parts of a response.
	encodeBufferBytes = 64 << 10
)

// responseEncoder builds a response as a list of buffers, in which encoded pieces alternate with
// values that are shared with the store.
type responseEncoder struct {
	out            mem.BufferSlice
	minBufferBytes int // minimum size of a new piece
	buf            []byte
	flushedBytes   int             // buf[:flushedBytes] has already been added to out
	pooledBuffers  []*encodeBuffer // the pieces that came from encodeBufferPool
	bufferBytes    int             // the capacity of all pieces
}

// encodeBuffer is the memory for a part of an encoded response.
type encodeBuffer [encodeBufferBytes]byte

// encodeBufferPool pools the pieces of sent responses, which would be most of the garbage of a
// list.
var encodeBufferPool = sync.Pool{New: func() any { return new(encodeBuffer) }}

// grow returns the current piece, after starting a new one if fewer than the given number of bytes
// are free.
func (e *responseEncoder) grow(bytes int) []byte {
	if cap(e.buf)-len(e.buf) < bytes {
		e.flush()
		if size := max(bytes, e.minBufferBytes); size == encodeBufferBytes {
			p := encodeBufferPool.Get().(*encodeBuffer)
			e.buf = p[:0]
			e.pooledBuffers = append(e.pooledBuffers, p)
		} else {
			e.buf = make([]byte, 0, size)
		}
		e.flushedBytes = 0
		e.bufferBytes = e.bufferBytes + cap(e.buf)
	}
	return e.buf
}

// flush adds the bytes written since the previous flush to out.
func (e *responseEncoder) flush() {
	if to := len(e.buf); to > e.flushedBytes {
		e.out = append(e.out, mem.SliceBuffer(e.buf[e.flushedBytes:to:to]))
		e.flushedBytes = to
	}
}

// These are protobuf field numbers from etcd's rpc.proto and kv.proto.
const (
	rangeKvsField      = 2
	putPrevKvField     = 2
	deletePrevKvsField = 3
	txnResponsesField  = 3
	watchEventsField   = 11

	responseOpRangeField  = 1
	responseOpPutField    = 2
	responseOpDeleteField = 3
	responseOpTxnField    = 4

	eventTypeField   = 1
	eventKvField     = 2
	eventPrevKvField = 3

	kvKeyField            = 1
	kvCreateRevisionField = 2
	kvModRevisionField    = 3
	kvVersionField        = 4
	kvValueField          = 5
	kvLeaseField          = 6
)

func (e *responseEncoder) encodeKeyValue(field protowire.Number, p *mvccpb.KeyValue) {
	const numbers = 100 // upper bound on the encoded size of everything but key and value
	copied := p.Value
	if len(copied) >= minZeroCopyValueBytes {
		copied = nil
	}

	b := e.grow(numbers + len(p.Key) + len(copied))
	b = protowire.AppendTag(b, field, protowire.BytesType)
	b = protowire.AppendVarint(b, uint64(pbwire.Size(p)))
	if len(p.Key) > 0 {
		b = protowire.AppendTag(b, kvKeyField, protowire.BytesType)
		b = protowire.AppendBytes(b, p.Key)
	}

	b = appendVarintField(b, kvCreateRevisionField, p.CreateRevision)
	b = appendVarintField(b, kvModRevisionField, p.ModRevision)
	b = appendVarintField(b, kvVersionField, p.Version)
	if len(p.Value) > 0 {
		b = protowire.AppendTag(b, kvValueField, protowire.BytesType)
		b = protowire.AppendVarint(b, uint64(len(p.Value)))
		b = append(b, copied...)
	}
	e.buf = b

	if len(copied) < len(p.Value) {
		e.flush()
		e.out = append(e.out, rpc.Shared{SliceBuffer: p.Value})
	}
	e.buf = appendVarintField(e.buf, kvLeaseField, p.Lease)
}

func appendVarintField(b []byte, field protowire.Number, n int64) []byte {
	if n == 0 {
		return b
	}
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.VarintType), uint64(n))
}

// encodeResponse encodes a message. It shares the large values of the KV and Watch services.
func (e *responseEncoder) encodeResponse(m pbwire.Message) error {
	switch r := m.(type) {
	case *pb.RangeResponse:
		rest := &pb.RangeResponse{Header: r.Header}
		if err := e.encodeWithKeyValues(rest, rangeKvsField, r.Kvs...); err != nil {
			return err
		}
		*rest = pb.RangeResponse{More: r.More, Count: r.Count}
		return e.encodeIntoOwnBuffer(rest)
	case *pb.WatchResponse:
		rest := *r
		rest.Events = nil
		err := e.encodeIntoOwnBuffer(&rest)
		for _, event := range r.Events {
			e.encodeEvent(event)
		}
		return err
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
			e.beginField(txnResponsesField, pbwire.Size(r.Responses[i]))
			e.beginField(field, pbwire.Size(inner))
			err = e.encodeResponse(inner)
		}
		return err
	}

	return e.encodeIntoOwnBuffer(m)
}

func (e *responseEncoder) encodeEvent(event *mvccpb.Event) {
	e.beginField(watchEventsField, pbwire.Size(event))
	const typeBytes = 2
	e.buf = appendVarintField(e.grow(typeBytes), eventTypeField, int64(event.Type))
	if event.Kv != nil {
		e.encodeKeyValue(eventKvField, event.Kv)
	}
	if event.PrevKv != nil {
		e.encodeKeyValue(eventPrevKvField, event.PrevKv)
	}
}

func unwrapResponseOp(op *pb.ResponseOp) (protowire.Number, pbwire.Message) {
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

func (e *responseEncoder) encodeWithKeyValues(rest pbwire.Message, field protowire.Number,
	pairs ...*mvccpb.KeyValue) error {
	err := e.encodeIntoOwnBuffer(rest)
	for _, p := range pairs {
		e.encodeKeyValue(field, p)
	}
	return err
}

// encodeIntoOwnBuffer encodes m without sharing any of its memory.
func (e *responseEncoder) encodeIntoOwnBuffer(m pbwire.Message) error {
	size := pbwire.Size(m)
	b := e.grow(size)
	e.buf = b[:len(b)+size]
	_, err := pbwire.MarshalExact(m, e.buf[len(b):])
	return err
}

// beginField encodes the tag and the size of an embedded message.
func (e *responseEncoder) beginField(field protowire.Number, size int) {
	b := e.grow(protowire.SizeTag(field) + protowire.SizeVarint(uint64(size)))
	b = protowire.AppendTag(b, field, protowire.BytesType)
	e.buf = protowire.AppendVarint(b, uint64(size))
}
