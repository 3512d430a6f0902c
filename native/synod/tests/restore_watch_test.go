package tests

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestEtcdWatcherReloadsAfterEachOfTwoRestores(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c := newProcessCluster(t)
	c.start(1, c.listOnly(1))
	client := c.client(1)
	put(t, client, "setting", "saved")
	file := filepath.Join(t.TempDir(), "backup.db")
	c.runAt(1, 0, "backup", file)

	// Like any cache, the client reads the key, and watches it from the next revision.
	load := func() clientv3.WatchChan {
		got, err := client.Get(ctx, "setting")
		require.NoError(t, err)
		require.Equal(t, "saved", string(got.Kvs[0].Value))
		return client.Watch(ctx, "setting", clientv3.WithRev(got.Header.Revision+1))
	}
	var highest int64
	requireSeesWrite := func(watch clientv3.WatchChan) {
		put(t, client, "setting", "later")
		events := (<-watch).Events
		require.NotEmpty(t, events)
		require.Greater(t, events[0].Kv.ModRevision, highest)
		highest = events[0].Kv.ModRevision
	}

	watch := load()
	requireSeesWrite(watch)
	for range 2 {
		c.kill(1)
		require.NoError(t, os.RemoveAll(c.dataDir(1)))
		requireExit(t, 0, "restore", file, "--data-dir", c.dataDir(1), "--cluster", "test")
		c.start(1, c.listOnly(1))

		ended := <-watch
		require.ErrorIs(t, ended.Err(), rpctypes.ErrCompacted)
		watch = load()
		requireSeesWrite(watch)
	}
}
