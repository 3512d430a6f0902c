package etcd

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/rpc"
	"github.com/synodlab/synod/native/pipeline"
)

func TestFastPathDoesNotChangeLargeTxnResponses(t *testing.T) {
	t.Parallel()
	large, prev := strings.Repeat("v", largeResponseBytes), clientv3.WithPrevKV()
	txn := func(ops ...clientv3.Op) clientv3.Op { return clientv3.OpTxn(nil, ops, nil) }
	fast, regular := serve(t, newReplica(t, nil)), serve(t, newMemoryNode())
	for i, op := range []clientv3.Op{
		txn(clientv3.OpPut("a", large+"a"), clientv3.OpPut("b", ""), clientv3.OpPut("c", large)),
		txn(clientv3.OpPut("a", large+"new", prev), clientv3.OpPut("d", "small"), txn(),
			txn(clientv3.OpGet("a", clientv3.WithFromKey(), clientv3.WithLimit(3)))),
		txn(clientv3.OpDelete("a", clientv3.WithFromKey(), prev), clientv3.OpGet("none")),
	} {
		want, err := regular.Do(t.Context(), op)
		require.NoError(t, err)
		got, err := fast.Do(t.Context(), op)
		require.NoError(t, err)
		require.Equal(t, want.Txn().Header.Revision, got.Txn().Header.Revision)
		got.Txn().Header = want.Txn().Header
		require.Equal(t, want.Txn(), got.Txn(), i)
	}
}

func TestWriteResponseSharesValuesWithTheStoreUnlessCompacted(t *testing.T) {
	t.Parallel()
	store := kv.New(kv.Limits{})
	do := func(r kv.Request) (out kv.Response) {
		require.NoError(t, kv.DecodeResponse(store.Apply(kv.AppendRequest(nil, &r), nil), &out))
		return out
	}
	put := kv.Request{Op: kv.OpPut,
		Put: kv.Put{Key: []byte("k"), Value: make([]byte, largeResponseBytes), PrevKV: true}}
	do(put)
	own := store.Query(watchAsReadRequest(put.Put.Key, nil)).KVs[0].Value
	replaced := do(put)
	require.True(t, borrowValuesFromStore(store, &replaced))
	require.Same(t, &own[0], &replaced.KVs[0].Value[0])
	parts, err := zeroCopyWriteResponse{toPutResponse(&replaced)}.encode()
	require.NoError(t, err)
	require.Less(t, rpc.OwnBytes(parts), 100)

	do(kv.Request{Op: kv.OpCompact, Revision: replaced.Revision})
	require.False(t, borrowValuesFromStore(store, &replaced))
}

func TestWebSocketAPIDropsResponsesBeyondItsMemoryLimit(t *testing.T) {
	t.Parallel()
	p := new(webSocketConn)
	first, second := &webSocketCall{webSocketConn: p}, &webSocketCall{webSocketConn: p}
	require.NoError(t, first.Reserve(1<<30), "a single response may have any size")
	require.Equal(t, codes.ResourceExhausted, status.Code(second.Reserve(largeResponseBytes)))
	second.Answer(&pb.AuthenticateResponse{Token: strings.Repeat("t", 1<<16)}, nil)
	r, _, err := pipeline.Cut(p.unsentResponses.smallRecords)
	require.NoError(t, err)
	require.EqualValues(t, codes.ResourceExhausted, r.Kind)
	first.Answer(new(pb.PutResponse), nil)
	require.Zero(t, p.responseMemory)
}
