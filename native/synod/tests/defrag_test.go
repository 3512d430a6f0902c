package tests

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestDefragFreesTheMemoryOfDeletedValuesBesideReaders(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newLoneNode(t)
	client, ctx := c.client(1), t.Context()
	put := func(key, value string) int64 {
		r, err := client.Put(ctx, key, value)
		require.NoError(t, err)
		return r.Header.Revision
	}

	// Values of three sizes take 30 MB each, and every tenth value stays.
	for _, size := range []int{1900, 2900, 5000} {
		for first := 0; first < 30e6/size; first += 100 {
			var puts []clientv3.Op
			for i := first; i < first+100; i++ {
				key := fmt.Sprint("drop/", size, "/", i)
				if i%10 == 0 {
					key = fmt.Sprint("keep/", size, "/", i)
				}
				puts = append(puts, clientv3.OpPut(key, key+strings.Repeat("v", size)))
			}
			_, err := client.Txn(ctx).Then(puts...).Commit()
			require.NoError(t, err)
		}
	}
	_, err := client.Delete(ctx, "drop/", clientv3.WithPrefix())
	require.NoError(t, err)
	old := put("counter", "0")
	_, err = client.Compact(ctx, old, clientv3.WithCompactPhysical())
	require.NoError(t, err)
	want, err := client.Get(ctx, "keep/", clientv3.WithPrefix())
	require.NoError(t, err)
	for _, pair := range want.Kvs[:100] {
		put(string(pair.Key), "overwritten")
	}

	// The snapshot is in progress, but its reader waits for a while, which keeps the old values in use.
	snapshot, err := c.client(1).Snapshot(ctx)
	require.NoError(t, err)
	defer snapshot.Close()
	var content []byte
	readSnapshot := sync.OnceFunc(func() {
		content, err = io.ReadAll(snapshot)
		require.NoError(t, err)
	})
	events := client.Watch(ctx, "counter", clientv3.WithRev(old))

	var ended atomic.Bool
	go func() {
		defer ended.Store(true)
		_, err := client.Defragment(ctx, c.addrs[0].client)
		assert.NoError(t, err)
	}()
	writes := 0
	for done := false; !done; {
		done = ended.Load()
		writes++
		if writes == 100 {
			readSnapshot()
		}
		put("counter", fmt.Sprint(writes))
		got, err := client.Get(ctx, "keep/", clientv3.WithPrefix(), clientv3.WithRev(old),
			clientv3.WithLimit(200))
		require.NoError(t, err)
		require.Equal(t, want.Kvs[:200], got.Kvs)
	}

	for next := 0; next <= writes; {
		batch, open := <-events
		require.True(t, open)
		for _, e := range batch.Events {
			require.Equal(t, fmt.Sprint(next), string(e.Kv.Value))
			next++
		}
	}

	readSnapshot()
	backup := filepath.Join(t.TempDir(), "backup")
	testenv.WriteFile(t, backup, content)
	runLine(t, 0, "disk verify "+backup)

	gaps := c.metric(1, "go_memstats_heap_inuse_bytes") - c.metric(1, "go_memstats_heap_alloc_bytes")
	require.Less(t, gaps, 30e6)
	got, err := client.Get(ctx, "keep/", clientv3.WithPrefix(), clientv3.WithRev(old))
	require.NoError(t, err)
	require.Equal(t, want.Kvs, got.Kvs)
}
