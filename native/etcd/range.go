package etcd

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/rpc"
)

const (
	// sharedBytes is the size from which a value is sent from the memory of the store: to note
	// where a smaller one lies costs as much as to copy it.
	sharedBytes = 512
	// sharingAnswer is the size from which an answer is worth sharing its values.
	sharingAnswer = 16 << 10
	// pieceBytes is the size of the pieces in which all else is encoded.
	pieceBytes = 64 << 10
	// pairBytes is what a pair takes besides its key and value while an answer is made.
	pairBytes = 160
)

// storeFor returns a copy of the node's store that may answer a request: it knows all that was
// acknowledged before, unless what this node knows is enough, and it permits the request.
func (s *kvServer) storeFor(ctx context.Context, node stateNode, request *kv.Request, local bool) (
	*kv.Store, error) {
	if err := s.check(request); err != nil {
		return nil, err
	}
	if !local {
		if err := s.confirm(ctx); err != nil {
			return nil, err
		}
	}
	var store *kv.Store
	err := s.asCaller(ctx, request, local, func() (err error) {
		if store, _, err = node.State(); err != nil {
			return nodeError(err)
		}
		if code := store.Permits(request); code != kv.OK {
			return refusal(code)
		}
		return nil
	})
	return store, err
}

// rangeOf answers from a copy of the node's store. The answer shares keys and values with it.
func (s *kvServer) rangeOf(ctx context.Context, node stateNode, request *kv.Request, local bool) (
	*pb.RangeResponse, error) {
	store, err := s.storeFor(ctx, node, request, local)
	if err != nil {
		return nil, err
	}
	var found []*kv.KeyValue
	bytes, shared := 0, 0
	response := store.Range(&request.Range, func(p *kv.KeyValue) {
		found = append(found, p)
		bytes += pairBytes + len(p.Key)
		if len(p.Value) < sharedBytes {
			bytes += len(p.Value)
		} else {
			shared += len(p.Value)
		}
	})
	if response.Code != kv.OK {
		return nil, refusal(response.Code)
	}
	answer := &pb.RangeResponse{Header: s.header(response.Revision), More: response.More,
		Count: response.Count}
	if s.answers != nil && bytes+shared >= sharingAnswer {
		release := func() {}
		if bytes+shared >= largeAnswer {
			if release, err = s.answers.reserve(ctx, bytes); err != nil {
				return nil, status.FromContextError(err).Err()
			}
		}
		give(s.answers, answer, release)
	}
	if len(found) > 0 {
		block := make([]mvccpb.KeyValue, len(found))
		answer.Kvs = make([]*mvccpb.KeyValue, len(found))
		for i, p := range found {
			block[i] = pair(p)
			answer.Kvs[i] = &block[i]
		}
	}
	return answer, nil
}

// readTxn answers a transaction that only reads from a copy of the node's store. What it reads is
// copied once, when the answer is encoded.
func (s *kvServer) readTxn(ctx context.Context, node stateNode, request *kv.Request, local bool) (
	*pb.TxnResponse, error) {
	store, err := s.storeFor(ctx, node, request, local)
	if err != nil {
		return nil, err
	}
	response := store.Query(request)
	if response.Code != kv.OK {
		return nil, refusal(response.Code)
	}
	answer := txnResponse(&response)
	answer.Header = s.header(response.Revision)
	if bytes := answer.Size(); s.answers != nil && bytes >= largeAnswer {
		release, err := s.answers.reserve(ctx, bytes)
		if err != nil {
			return nil, status.FromContextError(err).Err()
		}
		give(s.answers, answer, release)
	}
	return answer, nil
}

// encodeRange encodes an answer without copying its large values. release is called when the last
// byte was sent, or will never be, or after a while.
func encodeRange(r *pb.RangeResponse, release func()) (mem.BufferSlice, error) {
	e := encoder{size: pieceBytes}
	if len(r.Kvs) == 1 {
		e.size = 0 // each piece is as small as it can be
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
		e.pair(p)
	}
	e.cut()
	rest = pb.RangeResponse{More: r.More, Count: r.Count}
	last := make([]byte, 2<<10) // gRPC does not count the references of smaller ones
	n, err := rest.MarshalToSizedBuffer(last)
	if err != nil {
		release()
		return nil, err
	}
	last = append(last[:0], last[len(last)-n:]...)
	return append(e.out, untilSent(&last, release)), nil
}

// encoder writes pieces, and puts what is shared between them.
type encoder struct {
	out   mem.BufferSlice
	size  int // of a new piece, at least
	piece []byte
	from  int // what is before it in piece is in out
}

// grow returns the piece, with room for so many bytes more.
func (e *encoder) grow(bytes int) []byte {
	if cap(e.piece)-len(e.piece) < bytes {
		e.cut()
		e.piece, e.from = make([]byte, 0, max(bytes, e.size)), 0
	}
	return e.piece
}

// cut puts into out what was written since the last time.
func (e *encoder) cut() {
	if to := len(e.piece); to > e.from {
		e.out = append(e.out, mem.SliceBuffer(e.piece[e.from:to:to]))
		e.from = to
	}
}

// Numbers of fields, from etcd's rpc.proto and kv.proto.
const (
	rangeKvs = 2

	pairKey     = 1
	pairCreate  = 2
	pairMod     = 3
	pairVersion = 4
	pairValue   = 5
	pairLease   = 6
)

func (e *encoder) pair(p *mvccpb.KeyValue) {
	const numbers = 100 // bytes that all but key and value take at most
	copied := p.Value
	if len(copied) >= sharedBytes {
		copied = nil
	}
	b := e.grow(numbers + len(p.Key) + len(copied))
	b = protowire.AppendTag(b, rangeKvs, protowire.BytesType)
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
		e.cut()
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
