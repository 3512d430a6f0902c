package etcd

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
)

// codec encodes etcd's messages once, into the memory that is sent. gRPC's own encodes them twice
// and copies the result, since they are of a kind that does not tell their size in its way: that
// would triple what a large range takes, and double the work for watches.
type codec struct {
	encoding.CodecV2
	answers *answers
}

func newCodec(a *answers) codec { return codec{encoding.GetCodecV2(proto.Name), a} }

// isLarge reports whether an answer of so many bytes may have been given to the codec, which
// Marshal then takes.
func isLarge(answer any, bytes int) bool {
	switch r := answer.(type) {
	case sharedRange:
		return true
	case *pb.RangeResponse:
		return bytes+pairBytes*len(r.Kvs) >= sharingAnswer
	}
	return bytes >= largeAnswer
}

// sharedRange is the answer to the read of one key, whose value lies in the store.
type sharedRange struct{ *pb.RangeResponse }

// Marshal is encoding.CodecV2's.
func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	m, ok := v.(interface {
		Size() int
		MarshalToSizedBuffer(exact []byte) (int, error)
	})
	if !ok {
		return c.CodecV2.Marshal(v)
	}
	if r, ok := v.(sharedRange); ok {
		return encodeRange(r.RangeResponse, func() {})
	}
	size := m.Size()
	if r, ok := v.(*pb.RangeResponse); ok && isLarge(v, size) {
		if release, large := take(c.answers, r); large {
			return encodeRange(r, release)
		}
	}
	if r, ok := v.(*pb.TxnResponse); ok && isLarge(v, size) {
		if release, given := take(c.answers, r); given {
			// Not from the pool, which would keep as much for answers that may never come.
			b := make([]byte, size)
			_, err := m.MarshalToSizedBuffer(b)
			return mem.BufferSlice{untilSent(&b, release)}, err
		}
	}
	if mem.IsBelowBufferPoolingThreshold(size) {
		b := make([]byte, size)
		_, err := m.MarshalToSizedBuffer(b)
		return mem.BufferSlice{mem.SliceBuffer(b)}, err
	}
	pool := mem.DefaultBufferPool()
	b := pool.Get(size)
	if _, err := m.MarshalToSizedBuffer(*b); err != nil {
		pool.Put(b)
		return nil, err
	}
	return mem.BufferSlice{mem.NewBuffer(b, pool)}, nil
}
