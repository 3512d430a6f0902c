package etcd

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
)

// TestKubernetesStorageOperationsWork imitates a Kubernetes apiserver, using the same client. It
// updates objects by compare-and-swap, lists them in pages, keeps a cache with a watch and progress
// requests, and compacts as one of several apiservers. Kubernetes' own storage tests run in `make
// soak`.
func TestKubernetesStorageOperationsWork(t *testing.T) {
	t.Parallel()
	c := serve(t, newReplica(t, nil))
	k := kubernetes.Client{Client: c}
	ctx := t.Context()

	const pods, all = "/registry/pods/", 5
	name := func(i int) string { return fmt.Sprint(pods, "default/", i) }
	for i := range all {
		created, err := k.OptimisticPut(ctx, name(i), []byte("new"), 0, kubernetes.PutOptions{})
		require.NoError(t, err)
		require.True(t, created.Succeeded)
	}
	again, err := k.OptimisticPut(ctx, name(0), nil, 0, kubernetes.PutOptions{GetOnFailure: true})
	require.NoError(t, err)
	require.False(t, again.Succeeded)
	require.Equal(t, "new", string(again.KV.Value))

	list, err := k.List(ctx, pods, kubernetes.ListOptions{Limit: 3})
	require.NoError(t, err)
	require.Len(t, list.Kvs, 3)
	require.EqualValues(t, all, list.Count)
	changed, err := k.OptimisticPut(ctx, name(4), []byte("changed"), list.Revision,
		kubernetes.PutOptions{})
	require.NoError(t, err)
	require.True(t, changed.Succeeded, "it was the last one created")
	rest, err := k.List(ctx, pods, kubernetes.ListOptions{
		Revision: list.Revision, Continue: string(list.Kvs[2].Key) + "\x00"})
	require.NoError(t, err)
	require.Len(t, rest.Kvs, 2)
	require.Equal(t, "new", string(rest.Kvs[1].Value), "as it was when the list began")

	led := clientv3.WithRequireLeader(ctx)
	events := c.Watch(led, pods, clientv3.WithPrefix(), clientv3.WithPrevKV(),
		clientv3.WithProgressNotify(), clientv3.WithRev(list.Revision+1))
	update := (<-events).Events[0]
	require.True(t, update.IsModify())
	require.Equal(t, "new", string(update.PrevKv.Value))
	deleted, err := k.OptimisticDelete(ctx, name(0), again.KV.ModRevision,
		kubernetes.DeleteOptions{})
	require.NoError(t, err)
	require.True(t, deleted.Succeeded)
	gone := (<-events).Events[0]
	require.Equal(t, clientv3.EventTypeDelete, gone.Type)
	require.Equal(t, deleted.Revision, gone.Kv.ModRevision)
	require.Equal(t, "new", string(gone.PrevKv.Value))

	// A read from the cache is consistent once the cache has reached the revision that the store
	// had when the read began.
	_, err = c.Put(ctx, "/registry/events/a", "")
	require.NoError(t, err)
	now, err := k.Get(ctx, pods, kubernetes.GetOptions{})
	require.NoError(t, err)
	require.NoError(t, c.RequestProgress(led))
	progress := <-events
	require.True(t, progress.IsProgressNotify())
	require.Equal(t, now.Revision, progress.Header.Revision)

	turn, err := c.Txn(ctx).If(clientv3.Compare(clientv3.Version("compact_rev_key"), "=", 0)).
		Then(clientv3.OpPut("compact_rev_key", fmt.Sprint(now.Revision))).
		Else(clientv3.OpGet("compact_rev_key")).Commit()
	require.NoError(t, err)
	require.True(t, turn.Succeeded)
	_, err = c.Compact(ctx, now.Revision)
	require.NoError(t, err)
	late := <-c.Watch(led, pods, clientv3.WithPrefix(), clientv3.WithRev(list.Revision))
	require.Equal(t, rpctypes.ErrCompacted, late.Err())
	require.Equal(t, now.Revision, late.CompactRevision)
	_, err = k.List(ctx, pods, kubernetes.ListOptions{Revision: list.Revision})
	require.Equal(t, rpctypes.ErrCompacted, err)
}
