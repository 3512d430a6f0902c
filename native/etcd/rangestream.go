package etcd

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/synodlab/synod/core/kv"
)

const (
	// firstChunkPairs is the length of the first chunk, as in etcd: the client has work at once.
	// Each further one may be twice as long.
	firstChunkPairs = 10
	// chunkBytes ends a chunk. With the largest pair on top it stays below the 4 MiB that clients
	// of gRPC take by default.
	chunkBytes = 512 << 10
)

// rangeChunk is RangeStreamResponse of etcd 3.7, which the modules of 3.6 lack. Its only field,
// number 1, is a RangeResponse: on the wire the same as bytes that hold one.
type rangeChunk = wrapperspb.BytesValue

// RangeStream sends the answer of Range in chunks; only the last has header, count and more. All
// come from one copy of the store, so neither writes nor a compaction disturb a stream that has
// begun. They are made no faster than the client reads.
func (s *kvServer) RangeStream(r *pb.RangeRequest,
	stream grpc.ServerStreamingServer[rangeChunk]) error {
	request := rangeRequest(r)
	if err := s.check(&request); err != nil {
		return err
	}
	store, err := s.storeToStream(stream.Context(), &request, r.Serializable)
	if err != nil {
		return err
	}
	w := chunkWriter{stream: stream, keysOnly: r.KeysOnly, pairs: firstChunkPairs}
	request.Range.KeysOnly = false // the store would gather all pairs to take their values away
	response := store.Range(&request.Range, w.add)
	if response.Code != kv.OK {
		return refusal(response.Code)
	}
	w.chunk.Header = s.header(response.Revision)
	w.chunk.More, w.chunk.Count = response.More, response.Count
	w.flush()
	return w.err
}

// storeToStream is storeFor, for the requests that can be answered in chunks.
func (s *kvServer) storeToStream(ctx context.Context, r *kv.Request, local bool) (*kv.Store,
	error) {
	node, lends := s.node.(stateNode)
	switch q := &r.Range; {
	case !lends:
		return nil, notServed("KV.RangeStream", "Range reads in pages")
	case q.Target != kv.SortByKey || q.Order == kv.SortDescend:
		return nil, status.Error(codes.Unimplemented,
			"RangeStream does not support custom sort orders")
	case q.MinMod != 0 || q.MaxMod != 0 || q.MinCreate != 0 || q.MaxCreate != 0:
		return nil, status.Error(codes.Unimplemented,
			"RangeStream does not support revision filters")
	}
	return s.storeFor(ctx, node, r, local)
}

// chunkWriter gathers pairs into chunks, and sends them until that fails.
type chunkWriter struct {
	stream   grpc.ServerStreamingServer[rangeChunk]
	keysOnly bool
	chunk    pb.RangeResponse
	bytes    int // that chunk takes
	pairs    int // that it may have
	err      error
}

func (w *chunkWriter) add(p *kv.KeyValue) {
	if w.err != nil {
		return
	}
	// A full chunk waits for the next pair: if none comes, it is the last and needs the header.
	if len(w.chunk.Kvs) == w.pairs || w.bytes >= chunkBytes {
		w.flush()
	}
	out := pair(p)
	if w.keysOnly {
		out.Value = nil
	}
	w.chunk.Kvs = append(w.chunk.Kvs, &out)
	w.bytes += pairBytes + len(out.Key) + len(out.Value)
}

func (w *chunkWriter) flush() {
	if w.err != nil {
		return
	}
	var b []byte
	if b, w.err = w.chunk.Marshal(); w.err == nil {
		w.err = w.stream.Send(&rangeChunk{Value: b})
	}
	w.pairs, w.bytes, w.chunk.Kvs = 2*len(w.chunk.Kvs), 0, w.chunk.Kvs[:0]
}
