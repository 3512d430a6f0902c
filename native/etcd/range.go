package etcd

import (
	"context"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/rpc"
)

const (
	// minZeroCopyValueBytes is the size from which a value is sent directly from the store's
	// memory. For a smaller value, keeping a reference costs as much as copying it.
	minZeroCopyValueBytes = 512
	// minZeroCopyResponseBytes is the response size from which it pays to send values directly from
	// the store's memory instead of copying them.
	minZeroCopyResponseBytes = 16 << 10
	// encodeBufferBytes is the size of the buffers that hold the unshared parts of a response.
	encodeBufferBytes = 64 << 10
	// pairOverheadBytes estimates the memory overhead of each key-value pair while a response is
	// built.
	pairOverheadBytes = 160
)

// readAsCaller checks that a request is valid, names its caller in it, and calls read. Unless local
// is set, the node has by then applied every write acknowledged before the call.
func (s *kvServer) readAsCaller(ctx context.Context, request *kv.Request, local bool,
	read func() error) error {
	if err := s.validateRequest(request); err != nil {
		return err
	}
	if !local {
		if err := s.readBarrier(ctx); err != nil {
			return err
		}
	}
	return s.runAsCaller(ctx, request, local, read)
}

// copyStoreForRead returns a copy of the node's store from which to answer a request, if it is
// permitted.
func (s *kvServer) copyStoreForRead(ctx context.Context, request *kv.Request, local bool) (
	store *kv.Store, err error) {
	err = s.readAsCaller(ctx, request, local, func() (err error) {
		if store, _, err = s.node.storeCopier.State(); err != nil {
			return nodeErrorToGRPC(err)
		}
		if code := store.Permits(request); code != kv.OK {
			return storeCodeToGRPC(code)
		}
		return nil
	})
	return store, err
}

// query executes a read-only request. The response shares its keys and values with the store.
func (s *kvServer) query(ctx context.Context, request *kv.Request, local bool) (
	response kv.Response, err error) {
	err = s.readAsCaller(ctx, request, local, func() (err error) {
		if response, err = s.node.query(request); err != nil {
			return nodeErrorToGRPC(err)
		}
		if response.Code != kv.OK {
			return storeCodeToGRPC(response.Code)
		}
		return nil
	})
	return response, err
}

func (b *nodeWithCapabilities) query(request *kv.Request) (kv.Response, error) {
	// A node of this module copies its store only for a long read.
	if b.synodNode != nil && !request.Large {
		return b.synodNode.Query(kv.AppendRequest(nil, request))
	}
	store, _, err := b.storeCopier.State()
	if err != nil {
		return kv.Response{}, err
	}
	return store.Query(request), nil
}

// serveRange answers a range request. The response shares its keys and values with the store.
func (s *kvServer) serveRange(ctx context.Context, request *kv.Request, local bool) (
	*pb.RangeResponse, error) {
	response, err := s.query(ctx, request, local)
	if err != nil {
		return nil, err
	}
	found, bytes, shared := response.KVs, 0, 0
	for i := range found {
		p := &found[i]
		bytes += pairOverheadBytes + len(p.Key)
		if len(p.Value) < minZeroCopyValueBytes {
			bytes += len(p.Value)
		} else {
			shared += len(p.Value)
		}
	}
	answer := &pb.RangeResponse{Header: s.responseHeader(response.Revision), More: response.More,
		Count: response.Count}
	// A moderate answer with nothing to share is cheaper to encode into one pooled buffer.
	if s.memoryBudget != nil && (shared > 0 && bytes+shared >= minZeroCopyResponseBytes ||
		bytes >= largeResponseBytes) {
		release := func() {}
		if bytes+shared >= largeResponseBytes {
			if release, err = s.memoryBudget.reserve(ctx, bytes); err != nil {
				return nil, status.FromContextError(err).Err()
			}
		}
		attachMemoryReservation(s.memoryBudget, answer, release)
	}
	if len(found) > 0 {
		block := make([]mvccpb.KeyValue, len(found))
		answer.Kvs = make([]*mvccpb.KeyValue, len(found))
		for i := range found {
			block[i] = keyValueToProto(&found[i])
			answer.Kvs[i] = &block[i]
		}
	}
	return answer, nil
}

// serveReadOnlyTxn answers a read-only transaction. Keys and values are copied only once, when the
// response is encoded.
func (s *kvServer) serveReadOnlyTxn(ctx context.Context, request *kv.Request, local bool) (
	*pb.TxnResponse, error) {
	response, err := s.query(ctx, request, local)
	if err != nil {
		return nil, err
	}
	answer := toTxnResponse(&response)
	answer.Header = s.responseHeader(response.Revision)
	if bytes := answer.Size(); s.memoryBudget != nil && bytes >= largeResponseBytes {
		release, err := s.memoryBudget.reserve(ctx, bytes)
		if err != nil {
			return nil, status.FromContextError(err).Err()
		}
		attachMemoryReservation(s.memoryBudget, answer, release)
	}
	return answer, nil
}

// encodeRangeResponse encodes a range response without copying its large values. It calls release
// once the response has been sent or discarded, or after a timeout.
func encodeRangeResponse(r *pb.RangeResponse, release func()) (mem.BufferSlice, error) {
	e := responseEncoder{minBufferBytes: encodeBufferBytes}
	if len(r.Kvs) == 1 {
		e.minBufferBytes = 0 // allocate only as much as each piece needs
	}
	rest := *r
	rest.Kvs, rest.More, rest.Count = nil, false, 0
	head, err := rest.Marshal()
	if err != nil {
		release()
		return nil, err
	}
	e.buf = append(e.grow(len(head)), head...)
	for _, p := range r.Kvs {
		e.encodeKeyValue(rangeKvsField, p)
	}
	e.flush()
	rest = pb.RangeResponse{More: r.More, Count: r.Count}
	last := make([]byte, 2<<10) // gRPC does not reference-count smaller buffers
	n, err := rest.MarshalToSizedBuffer(last)
	if err != nil {
		release()
		return nil, err
	}
	last = append(last[:0], last[len(last)-n:]...)
	return append(e.out, newBufferWithReleaseHook(&last, release, e.pooledBuffers...)), nil
}

// responseEncoder builds a response as a list of buffers, in which encoded pieces alternate with
// values that are shared with the store.
type responseEncoder struct {
	out            mem.BufferSlice
	minBufferBytes int // minimum size of a new piece
	buf            []byte
	flushedBytes   int             // buf[:flushedBytes] has already been added to out
	pooledBuffers  []*encodeBuffer // the pieces that came from encodeBufferPool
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
			e.buf, e.pooledBuffers = p[:0], append(e.pooledBuffers, p)
		} else {
			e.buf = make([]byte, 0, size)
		}
		e.flushedBytes = 0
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
	rangeKvsField = 2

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
	b = protowire.AppendVarint(b, uint64(p.Size()))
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
