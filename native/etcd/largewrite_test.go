package etcd

import (
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestSharingValuesDoesNotChangeLargeTxnResponses(t *testing.T) {
	t.Parallel()
	large, prev := strings.Repeat("v", largeResponseBytes), clientv3.WithPrevKV()
	txn := func(ops ...clientv3.Op) clientv3.Op { return clientv3.OpTxn(nil, ops, nil) }
	regular, fast := serve(t, newMemoryNode()), serve(t, newReplica(t, nil))
	blocking := clientv3.NewKVFromKVClient(
		pb.NewKVClient(dialServer(t, NewServer(newReplica(t, nil)))), nil)
	for i, op := range []clientv3.Op{
		txn(clientv3.OpPut("a", large+"a"), clientv3.OpPut("b", ""), clientv3.OpPut("c", large)),
		txn(clientv3.OpPut("a", large+"new", prev), clientv3.OpPut("d", "small"), txn(),
			txn(clientv3.OpGet("a", clientv3.WithFromKey(), clientv3.WithLimit(3)))),
		txn(clientv3.OpDelete("a", clientv3.WithFromKey(), prev), clientv3.OpGet("none")),
	} {
		want, err := regular.Do(t.Context(), op)
		require.NoError(t, err)
		for _, client := range []clientv3.KV{fast, blocking} {
			got, err := client.Do(t.Context(), op)
			require.NoError(t, err)
			require.Equal(t, want.Txn().Header.Revision, got.Txn().Header.Revision)
			got.Txn().Header = want.Txn().Header
			require.Equal(t, want.Txn(), got.Txn(), i)
		}
	}
}

func TestWriteResponseSharesValuesWithTheStore(t *testing.T) {
	const valueBytes, reads = 256 << 10, 100
	n := newReplica(t, nil)
	ops := []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{
		Key: []byte("f/1"), Value: make([]byte, valueBytes)}}}}
	ops = append(ops, slices.Repeat([]*pb.RequestOp{listOp}, reads)...)
	for _, server := range []grpcServer{NewFrontend(n), NewServer(n)} {
		client := pb.NewKVClient(dialServer(t, server))
		_, err := client.Put(t.Context(), &pb.PutRequest{Key: []byte("ready")})
		require.NoError(t, err)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		// The client refuses the response as soon as it learns its size.
		_, err = client.Txn(t.Context(), &pb.TxnRequest{Success: ops})
		runtime.ReadMemStats(&after)
		require.ErrorContains(t, err, "received message larger than max")
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(reads*valueBytes/2))
	}
}
