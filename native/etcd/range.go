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
	// minSharedValue is the size from which a value is sent directly from the store's memory. For a
	// smaller value, keeping a reference costs as much as copying it.
	minSharedValue = 512
	// minSharingResponse is the response size from which it pays to send values directly from the
	// store's memory instead of copying them.
	minSharingResponse = 16 << 10
	// pieceBytes is the size of the buffers that hold the unshared parts of a response.
	pieceBytes = 64 << 10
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

// storeFor returns a copy of the node's store from which to answer a request, if it is permitted.
func (s *kvServer) storeFor(ctx context.Context, request *kv.Request, local bool) (
	store *kv.Store, err error) {
	err = s.readAsCaller(ctx, request, local, func() (err error) {
		if store, _, err = s.node.state.State(); err != nil {
			return nodeError(err)
		}
		if code := store.Permits(request); code != kv.OK {
			return refusalError(code)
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
			return nodeError(err)
		}
		if response.Code != kv.OK {
			return refusalError(response.Code)
		}
		return nil
	})
	return response, err
}

func (b *backend) query(request *kv.Request) (kv.Response, error) {
	// A node of this module copies its store only for a long read.
	if b.own != nil && !request.Large {
		return b.own.Query(kv.AppendRequest(nil, request))
	}
	store, _, err := b.state.State()
	if err != nil {
		return kv.Response{}, err
	}
	return store.Query(request), nil
}

// rangeOf answers a range request. The response shares its keys and values with the store.
func (s *kvServer) rangeOf(ctx context.Context, request *kv.Request, local bool) (
	*pb.RangeResponse, error) {
	response, err := s.query(ctx, request, local)
	if err != nil {
		return nil, err
	}
	found, bytes, shared := response.KVs, 0, 0
	for i := range found {
		p := &found[i]
		bytes += pairOverheadBytes + len(p.Key)
		if len(p.Value) < minSharedValue {
			bytes += len(p.Value)
		} else {
			shared += len(p.Value)
		}
	}
	answer := &pb.RangeResponse{Header: s.header(response.Revision), More: response.More,
		Count: response.Count}
	// A moderate answer with nothing to share is cheaper to encode into one pooled buffer.
	if s.budget != nil && (shared > 0 && bytes+shared >= minSharingResponse ||
		bytes >= largeResponseBytes) {
		release := func() {}
		if bytes+shared >= largeResponseBytes {
			if release, err = s.budget.reserve(ctx, bytes); err != nil {
				return nil, status.FromContextError(err).Err()
			}
		}
		storeRelease(s.budget, answer, release)
	}
	if len(found) > 0 {
		block := make([]mvccpb.KeyValue, len(found))
		answer.Kvs = make([]*mvccpb.KeyValue, len(found))
		for i := range found {
			block[i] = pairToProto(&found[i])
			answer.Kvs[i] = &block[i]
		}
	}
	return answer, nil
}

// readTxn answers a read-only transaction. Keys and values are copied only once, when the
// response is encoded.
func (s *kvServer) readTxn(ctx context.Context, request *kv.Request, local bool) (
	*pb.TxnResponse, error) {
	response, err := s.query(ctx, request, local)
	if err != nil {
		return nil, err
	}
	answer := txnResponse(&response)
	answer.Header = s.header(response.Revision)
	if bytes := answer.Size(); s.budget != nil && bytes >= largeResponseBytes {
		release, err := s.budget.reserve(ctx, bytes)
		if err != nil {
			return nil, status.FromContextError(err).Err()
		}
		storeRelease(s.budget, answer, release)
	}
	return answer, nil
}

// encodeRange encodes a range response without copying its large values. It calls release once the
// response has been sent or discarded, or after a timeout.
func encodeRange(r *pb.RangeResponse, release func()) (mem.BufferSlice, error) {
	e := encoder{minPieceBytes: pieceBytes}
	if len(r.Kvs) == 1 {
		e.minPieceBytes = 0 // allocate only as much as each piece needs
	}
	rest := *r
	rest.Kvs, rest.More, rest.Count = nil, false, 0
	head, err := rest.Marshal()
	if err != nil {
		release()
		return nil, err
	}
	e.piece = append(e.grow(len(head)), head...)
	for _, p := range r.Kvs {
		e.pair(rangeKvs, p)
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
	return append(e.out, releaseWhenSent(&last, release, e.pooled...)), nil
}

// encoder builds a response as a list of buffers, in which encoded pieces alternate with values
// that are shared with the store.
type encoder struct {
	out           mem.BufferSlice
	minPieceBytes int // minimum size of a new piece
	piece         []byte
	flushed       int      // piece[:from] has already been added to out
	pooled        []*piece // the pieces that came from piecePool
}

// piece is the memory for a part of an encoded response.
type piece [pieceBytes]byte

// piecePool pools the pieces of sent responses, which would be most of the garbage of a list.
var piecePool = sync.Pool{New: func() any { return new(piece) }}

// grow returns the current piece, after starting a new one if fewer than the given number of bytes
// are free.
func (e *encoder) grow(bytes int) []byte {
	if cap(e.piece)-len(e.piece) < bytes {
		e.flush()
		if size := max(bytes, e.minPieceBytes); size == pieceBytes {
			p := piecePool.Get().(*piece)
			e.piece, e.pooled = p[:0], append(e.pooled, p)
		} else {
			e.piece = make([]byte, 0, size)
		}
		e.flushed = 0
	}
	return e.piece
}

// flush adds the bytes written since the previous flush to out.
func (e *encoder) flush() {
	if to := len(e.piece); to > e.flushed {
		e.out = append(e.out, mem.SliceBuffer(e.piece[e.flushed:to:to]))
		e.flushed = to
	}
}

// These are protobuf field numbers from etcd's rpc.proto and kv.proto.
const (
	rangeKvs = 2

	pairKey     = 1
	pairCreate  = 2
	pairMod     = 3
	pairVersion = 4
	pairValue   = 5
	pairLease   = 6
)

func (e *encoder) pair(field protowire.Number, p *mvccpb.KeyValue) {
	const numbers = 100 // upper bound on the encoded size of everything but key and value
	copied := p.Value
	if len(copied) >= minSharedValue {
		copied = nil
	}
	b := e.grow(numbers + len(p.Key) + len(copied))
	b = protowire.AppendTag(b, field, protowire.BytesType)
	b = protowire.AppendVarint(b, uint64(p.Size()))
	if len(p.Key) > 0 {
		b = protowire.AppendTag(b, pairKey, protowire.BytesType)
		b = protowire.AppendBytes(b, p.Key)
	}
	b = appendNumber(b, pairCreate, p.CreateRevision)
	b = appendNumber(b, pairMod, p.ModRevision)
	b = appendNumber(b, pairVersion, p.Version)
	if len(p.Value) > 0 {
		b = protowire.AppendTag(b, pairValue, protowire.BytesType)
		b = protowire.AppendVarint(b, uint64(len(p.Value)))
		b = append(b, copied...)
	}
	e.piece = b
	if len(copied) < len(p.Value) {
		e.flush()
		e.out = append(e.out, rpc.Shared{SliceBuffer: p.Value})
	}
	e.piece = appendNumber(e.piece, pairLease, p.Lease)
}

func appendNumber(b []byte, field protowire.Number, n int64) []byte {
	if n == 0 {
		return b
	}
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.VarintType), uint64(n))
}
