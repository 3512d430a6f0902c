package etcd

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
)

// protoCodec encodes etcd's messages once, directly into the buffer that is sent. gRPC's default
// codec cannot ask these older message types for their size, so it encodes them twice and copies
// the result. That would triple the memory of a large range response, and double the work for
// watches.
type protoCodec struct {
	encoding.CodecV2
	memoryBudget *responseMemoryBudget
}

func newProtoCodec(a *responseMemoryBudget) protoCodec {
	return protoCodec{encoding.GetCodecV2(proto.Name), a}
}

// isLargeResponse reports whether a response of the given encoded size may share memory with the
// store or hold part of the memory budget for large responses. Such a response must be encoded with
// Marshal.
func isLargeResponse(answer any, bytes int) bool {
	switch r := answer.(type) {
	case zeroCopyRangeResponse, zeroCopyWriteResponse:
		return true
	case *pb.RangeResponse:
		return bytes+pairOverheadBytes*len(r.Kvs) >= minZeroCopyResponseBytes
	}
	return bytes >= largeResponseBytes
}

// zeroCopyRangeResponse is the response to a single-key read whose value is sent directly from the
// store's memory.
type zeroCopyRangeResponse struct{ *pb.RangeResponse }

// Marshal implements encoding.CodecV2.
func (c protoCodec) Marshal(v any) (mem.BufferSlice, error) {
	m, ok := v.(interface {
		Size() int
		MarshalToSizedBuffer(exact []byte) (int, error)
	})
	if !ok {
		return c.CodecV2.Marshal(v)
	}
	if r, ok := v.(zeroCopyRangeResponse); ok {
		return encodeRangeResponse(r.RangeResponse, func() {})
	}
	if r, ok := v.(zeroCopyWriteResponse); ok {
		return r.encode()
	}
	size := m.Size()
	if r, ok := v.(*pb.RangeResponse); ok && isLargeResponse(v, size) {
		if release, large := detachMemoryReservation(c.memoryBudget, r); large {
			return encodeRangeResponse(r, release)
		}
	}
	if r, ok := v.(*pb.TxnResponse); ok && isLargeResponse(v, size) {
		if release, given := detachMemoryReservation(c.memoryBudget, r); given {
			// Do not use the pool, which would retain a buffer this large even if it is never
			// needed again.
			b := make([]byte, size)
			_, err := m.MarshalToSizedBuffer(b)
			return mem.BufferSlice{newBufferWithReleaseHook(&b, release)}, err
		}
	}
	if mem.IsBelowBufferPoolingThreshold(size) {
		b := make([]byte, size)
		_, err := m.MarshalToSizedBuffer(b)
		return mem.BufferSlice{mem.SliceBuffer(b)}, err
	}
	pool := &messageBufferPool
	b := pool.Get(size)
	if _, err := m.MarshalToSizedBuffer(*b); err != nil {
		pool.Put(b)
		return nil, err
	}
	return mem.BufferSlice{mem.NewBuffer(b, pool)}, nil
}
