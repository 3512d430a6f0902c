package tests

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
)

// restoredReport describes a store that a release restored with its defaults, and then wrote to.
// Its data directory is in restored.tar.gz, and its backup in restored.db. The revisions of release
// 0.13 have 15 digits.
type restoredReport struct {
	Compacted int64              // the revision at which the restore resumed
	Revision  int64              // of the directory and of the backup
	Hash      uint32             // of the store at Revision
	Keys      []*mvccpb.KeyValue // at Revision
	Resumed   int64              // the revision at which the same release restored restored.db
}

// readAll reads every key at a revision, or at the current one if that is 0.
func readAll(t *testing.T, client *clientv3.Client, revision int64) (got *clientv3.GetResponse) {
	t.Helper()
	retry(t, func(ctx context.Context) (err error) {
		got, err = client.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(revision))
		return err
	})
	return got
}

// requireServesRestoredStore starts node 1, and checks its keys, history and lease, and a write.
func requireServesRestoredStore(t *testing.T, c *processCluster, report restoredReport) {
	c.start(1, c.listOnly(1))
	client := c.client(1)
	got := readAll(t, client, 0)
	require.Equal(t, report.Revision, got.Header.Revision)
	require.Equal(t, report.Keys, got.Kvs)

	history := readAll(t, client, report.Compacted).Kvs
	require.Len(t, history, 2)
	require.Equal(t, "before", string(history[0].Value))
	hash, err := client.HashKV(t.Context(), c.addrs[0].client, report.Revision)
	require.NoError(t, err)
	require.Equal(t, report.Hash, hash.Hash, "the hash that the release reported")
	leases, err := client.Leases(t.Context())
	require.NoError(t, err)
	require.Len(t, leases.Leases, 1)

	written, err := client.Put(t.Context(), "new", "4")
	require.NoError(t, err)
	require.Equal(t, report.Revision+1, written.Header.Revision)
}

func TestRestoredDataDirectoriesOfEarlierReleasesKeepTheirRevisions(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.13", func(t *testing.T, commit string) {
		report := testenv.ReadJSON[restoredReport](t, releasedFile(commit, "restored.json"))
		c := newProcessCluster(t)
		testenv.Unpack(t, releasedFile(commit, "restored.tar.gz"), c.dir)
		requireExit(t, 0, "disk", "verify", c.dataDir(1))
		requireServesRestoredStore(t, c, report)
	})
}

func TestBackupsOfRestoredStoresOfEarlierReleasesAreRestored(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.13", func(t *testing.T, commit string) {
		report := testenv.ReadJSON[restoredReport](t, releasedFile(commit, "restored.json"))
		backup := releasedFile(commit, "restored.db")
		c := newProcessCluster(t)
		requireExit(t, 0, "restore", backup, "--data-dir", c.dataDir(1), "--cluster", "test",
			"--bump-revision", "0")
		requireServesRestoredStore(t, c, report)

		dir := t.TempDir()
		requireExit(t, 0, "restore", backup, "--data-dir", dir, "--cluster", "test")
		got := readFromDir(t, dir, "test", 1, "changed")
		require.Equal(t, "after", string(got.KVs[0].Value))
		require.Greater(t, got.Revision, report.Resumed, "the release's own restore of this file")
	})
}

func TestPinReleaseWritesRestoredDataDirectoryAndBackupFixtures(t *testing.T) {
	commit := testenv.Pinning(t)
	c := newProcessCluster(t)
	ctx := t.Context()
	c.start(1, c.listOnly(1))
	client := c.client(1)
	put(t, client, "changed", "before")
	put(t, client, "kept", "before")
	first := filepath.Join(t.TempDir(), "first.db")
	c.runAt(1, 0, "backup", first)

	c.kill(1)
	require.NoError(t, os.RemoveAll(c.dataDir(1)))
	requireExit(t, 0, "restore", first, "--data-dir", c.dataDir(1), "--cluster", "test")
	c.start(1, c.listOnly(1))
	report := restoredReport{Compacted: readAll(t, client, 0).Header.Revision}

	put(t, client, "changed", "after")
	lease, err := client.Grant(ctx, 1_000_000)
	require.NoError(t, err)
	_, err = client.Put(ctx, "leased", "after", clientv3.WithLease(lease.ID))
	require.NoError(t, err)

	got := readAll(t, client, 0)
	hashed, err := client.HashKV(ctx, c.addrs[0].client, got.Header.Revision)
	require.NoError(t, err)
	report.Revision = got.Header.Revision
	report.Hash = hashed.Hash
	report.Keys = got.Kvs

	second := filepath.Join(t.TempDir(), "second.db")
	c.runAt(1, 0, "backup", second)
	c.kill(1)
	again := t.TempDir()
	requireExit(t, 0, "restore", second, "--data-dir", again, "--cluster", "test")
	report.Resumed = readFromDir(t, again, "test", 1, "kept").Revision

	testenv.Pack(t, releasedFile(commit, "restored.tar.gz"), c.dir)
	testenv.WriteFile(t, releasedFile(commit, "restored.db"), testenv.ReadFile(t, second))
	testenv.WriteJSON(t, releasedFile(commit, "restored.json"), report)
}
