package etcd

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"

	"github.com/synodlab/synod/native/internal/pbwire"
	"github.com/synodlab/synod/native/internal/rpc"
)

// protoCodec encodes etcd's messages once, directly into the buffer that is sent. gRPC's default
// codec cannot ask the messages of etcd 3.6 for their size, so it encodes them twice and copies
// the result. That would triple the memory of a large range response, and double the work for
// watches.
type protoCodec struct{ encoding.CodecV2 }

func newProtoCodec() protoCodec { return protoCodec{encoding.GetCodecV2(proto.Name)} }

// zeroCopyRangeResponse is the response to a single-key read whose value is sent directly from the
// store's memory.
type zeroCopyRangeResponse struct{ *pb.RangeResponse }

// Marshal implements encoding.CodecV2.
func (c protoCodec) Marshal(v any) (mem.BufferSlice, error) {
	switch r := v.(type) {
	case *heldResponse:
		return r.encode()
	case zeroCopyRangeResponse:
		return encodeInPieces(r.RangeResponse, 0) // allocate only as much as each piece needs
	case pbwire.Message:
		size := pbwire.Size(r)
		if _, watch := v.(*pb.WatchResponse); watch && size >= largeResponseBytes {
			return encodeInPieces(r, 4<<10) // small, because no limit counts the unused space
		}
		return encodeInOneBuffer(r, size)
	}
	return c.CodecV2.Marshal(v)
}

func encodeInPieces(m pbwire.Message, pieceBytes int) (mem.BufferSlice, error) {
	e := responseEncoder{minBufferBytes: pieceBytes}
	err := e.encodeResponse(m)
	e.flush()
	return e.out, err
}

// encode encodes the response, and shrinks its reservation to the memory of the result.
func (r *heldResponse) encode() (parts mem.BufferSlice, err error) {
	var bytes int
	// Values that are not the store's must be copied, or their memory would stay in use uncounted.
	if r.size.isPlain() || r.size.hasForeignValues {
		bytes = pbwire.Size(r.Message)
		parts, err = encodeInOneBuffer(r.Message, bytes)
	} else {
		e := responseEncoder{
			minBufferBytes: encodeBufferBytes,
			out:            make(mem.BufferSlice, 0, 2*r.size.parts+4),
		}
		if r.size.pairs == 1 {
			e.minBufferBytes = 0
		}
		err = e.encodeResponse(r.Message)
		e.flush()
		parts = e.out
		bytes = e.bufferBytes
		r.end.pooledBuffers = e.pooledBuffers
	}

	if err != nil {
		r.end.Free()
		return nil, err
	}

	r.end.reservation.Sending(bytes + len(parts)*rpc.PartBytes)
	return append(parts, r.end), nil
}

func encodeInOneBuffer(m pbwire.Message, size int) (mem.BufferSlice, error) {
	if mem.IsBelowBufferPoolingThreshold(size) {
		b := make([]byte, size)
		_, err := pbwire.MarshalExact(m, b)
		return mem.BufferSlice{mem.SliceBuffer(b)}, err
	}
	pool := &messageBufferPool
	b := pool.Get(size)
	if _, err := pbwire.MarshalExact(m, *b); err != nil {
		pool.Put(b)
		return nil, err
	}
	return mem.BufferSlice{mem.NewBuffer(b, pool)}, nil
}
