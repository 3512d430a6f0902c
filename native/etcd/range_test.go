package etcd

import (
	"context"
	"fmt"
	"math/rand"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/pbwire"
	"github.com/synodlab/synod/native/internal/rpc"
)

// filledNode returns a node whose store has the given number of pairs under "f/", with values of
// the given size.
func filledNode(pairs, bytes int) *memoryNode {
	n := newMemoryNode()
	for i := range pairs {
		n.store.Apply(kv.AppendRequest(nil, &kv.Request{Op: kv.OpPut, Put: kv.Put{
			Key: fmt.Appendf(nil, "f/%08d", i), Value: make([]byte, bytes)}}), nil)
	}
	return n
}

func TestLargeResponseEncodingMatchesTheDefaultGRPCCodec(t *testing.T) {
	rng := rand.New(rand.NewSource(1))
	bytes := func(limit int) []byte {
		b := make([]byte, max(rng.Intn(2*limit)-limit, 0))
		rng.Read(b)
		return b
	}
	number := func() int64 { return int64(rng.Uint64() >> rng.Intn(64) >> rng.Intn(2)) }
	for range 200 {
		r := &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: number(), RaftTerm: 1},
			More: rng.Intn(2) == 0, Count: 1 + number()}
		for range 1 + rng.Intn(100) {
			r.Kvs = append(r.Kvs, &mvccpb.KeyValue{Key: bytes(2 * encodeBufferBytes / 100),
				Value:          bytes(4 * minZeroCopyValueBytes),
				CreateRevision: number(), ModRevision: number(),
				Version: number(), Lease: number()})
		}
		want, err := pbwire.Marshal(r)
		require.NoError(t, err)
		got, err := encodeInPieces(r, encodeBufferBytes)
		require.NoError(t, err)
		require.Equal(t, want, got.Materialize())
	}
}

// Building a response takes little memory if its values are large, because they are shared with the
// store. If they are small, it takes at most a few times the size of the response.
func TestReadResponseUsesLittleExtraMemory(t *testing.T) {
	for _, c := range []struct {
		pairs, bytes int
		maxRatio     float64 // bytes allocated for one byte of the answer
	}{{1000, 8000, 0.1}, {4000, 1000, 0.5}, {20_000, 100, 4}} {
		server := &kvServer{serviceBase: newServiceBase(filledNode(c.pairs, c.bytes), Logins{})}
		list := rangeFromProto(listRequest)
		txn := kv.Request{Op: kv.OpTxn, Txn: &kv.Txn{Success: []kv.Request{list, list}}}
		for _, request := range []kv.Request{list, txn} {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			answer, memory, err := server.read(t.Context(), &request, true)
			require.NoError(t, err)
			reserved := memory.Bytes()
			encoded, err := newProtoCodec().Marshal(memory.attach(answer))
			require.NoError(t, err)
			runtime.ReadMemStats(&after)
			require.Greater(t, encoded.Len(), c.pairs*c.bytes)
			took := float64(after.TotalAlloc - before.TotalAlloc)
			require.Less(t, took/float64(encoded.Len()), c.maxRatio, "%+v", c)
			require.Less(t, took, 1.25*float64(reserved), "%+v", c)
			require.InDelta(t, rpc.OwnBytes(encoded), server.responses.memory.Used(),
				2*encodeBufferBytes, "an unread response counts with its real size")
			encoded.Free()
			require.Zero(t, server.responses.memory.Used())
		}
	}
}

// A transaction that writes copies the values that it reads at most once.
func TestRangeInATransactionCopiesValuesOnce(t *testing.T) {
	node := filledNode(1000, 8000)
	var before, after runtime.MemStats
	write := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{
		Key: []byte("k")}}}
	request := txnFromProto(&pb.TxnRequest{Success: []*pb.RequestOp{write, listOp}})
	command := kv.AppendRequest(nil, &request)
	runtime.ReadMemStats(&before)
	response := node.store.Apply(command, nil)
	runtime.ReadMemStats(&after)
	require.Greater(t, len(response), 1000*8000)
	limit := 1.2
	if testenv.RaceEnabled() { // with the race detector, growing a slice allocates an extra copy
		limit = 2.2
	}
	require.Less(t, float64(after.TotalAlloc-before.TotalAlloc), limit*float64(len(response)))
}

func TestConcurrentLargeRangesReturnEveryKey(t *testing.T) {
	const pairs = 3000
	client := serve(t, filledNode(pairs, 1000))
	all := []clientv3.OpOption{clientv3.WithPrefix(), clientv3.WithSerializable()}
	errs := make(chan error)
	for range 8 {
		go func() {
			out, err := client.Get(context.Background(), "f/", all...)
			if err == nil && (len(out.Kvs) != pairs || out.Count != pairs ||
				!strings.HasSuffix(string(out.Kvs[pairs-1].Key), fmt.Sprint(pairs-1)) ||
				len(out.Kvs[pairs-1].Value) != 1000) {
				err = fmt.Errorf("%d pairs, count %d", len(out.Kvs), out.Count)
			}
			errs <- err
		}()
	}
	for range 8 {
		require.NoError(t, <-errs)
	}
}
