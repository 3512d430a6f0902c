package etcd

import (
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
