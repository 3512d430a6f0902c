package tests

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
)

// These tests open directories in states that only an earlier release could produce.
// testdata/README.md says how each was made.

// stateFile returns the absolute path of a file that a release, such as "0.4", wrote.
func stateFile(t *testing.T, version, name string) string {
	path, err := filepath.Abs(releasedFile(testenv.Releases(t, version)[0].Commit, name))
	require.NoError(t, err)
	return path
}

// clusterInState returns a cluster, not yet started, on the data directories in an archive.
func clusterInState(t *testing.T, version, archive string, flags ...string) *processCluster {
	c := newProcessCluster(t, flags...)
	testenv.Unpack(t, stateFile(t, version, archive), c.dir)
	return c
}

// awaitRange returns the keys with a prefix, as soon as a node can read them.
func (c *processCluster) awaitRange(number int, prefix string) (got *clientv3.GetResponse) {
	client := c.client(number)
	retry(c.t, func(ctx context.Context) (err error) {
		got, err = client.Get(ctx, prefix, clientv3.WithPrefix())
		return err
	})
	return got
}

func TestFullStoreAtLevelZeroFinishesItsCompactionWhileAVoterIsDown(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const compactedRevision = 211
	c := clusterInState(t, "0.12", "compacting.tar.gz", "--quota-backend-bytes", "4MiB")
	c.start(1)
	c.start(2)

	// Nobody has to compact again. The test writes afterwards, because a write waits for the
	// compaction for only one election timeout, and is then refused.
	c.awaitRange(1, "kept")
	c.eventually("the deleted values to be freed", func() bool {
		return c.metric(1, "synod_store_versions") < 30_000
	})
	value := strings.Repeat("v", 100<<10)
	put(t, c.client(1), "new", value)

	c.start(3)
	for n := 1; n <= clusterSize; n++ {
		got := c.awaitRange(n, "")
		values := map[string]string{}
		for _, pair := range got.Kvs {
			values[string(pair.Key)] = string(pair.Value)
		}
		require.Equal(t, map[string]string{"kept": "1", "new": value}, values)
		require.Greater(t, got.Header.Revision, int64(compactedRevision))
	}
}

func TestClusterThatATransactionKilledInRelease04StartsAgain(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := &fullCluster{
		processCluster: clusterInState(t, "0.4", "killed.tar.gz", "--election", "3s"),
		mib:            512,
	}
	limited := withMemoryLimit(t, commandWithoutRaceDetector(t), c.mib)
	c.programs = [clusterSize]string{limited, limited, limited}
	c.startAll()
	c.Client = c.client(1)

	c.awaitEqualHashes(t)
	require.Len(t, c.awaitRange(1, "marker").Kvs, 1)
	require.Len(t, c.awaitRange(1, "v/").Kvs, largeValues)
	require.Len(t, c.awaitRange(1, "k/").Kvs, 1000)

	// HashKV leaves out the digests of replies. The nodes compare their whole states twice a
	// second, so give them time for several comparisons.
	time.Sleep(3 * time.Second)
	for n := 1; n <= clusterSize; n++ {
		require.Contains(t, c.httpGet(n, "/metrics"), "\nsynod_other_stores 0\n")
		require.Less(t, c.peakMiB(t, n), c.mib)
	}
}

// Release 0.5 did not notice rivals, so both may have clients. An upgrade must stop neither.
func TestRivalsOfRelease05AreReportedButKeepServing(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := clusterInState(t, "0.5", "rivals.tar.gz")
	c.start(1)
	c.start(2)
	for n := 1; n <= 2; n++ {
		c.awaitRivalReport(metRival, n)
		c.requireServes(n, true)
		require.NoError(t, c.stop(n))
		require.NoFileExists(t, filepath.Join(c.dataDir(n), "RIVAL"))
		c.start(n)
	}
}

// versionAtLoneNode starts node 1 without peers, and returns how often its key k has been written.
func (c *processCluster) versionAtLoneNode() int64 {
	c.start(1, c.listOnly(1))
	got := c.awaitRange(1, "k")
	require.Len(c.t, got.Kvs, 1)
	return got.Kvs[0].Version
}

// Release 0.3 ignores the summaries of the log, so they are out of date after a rollback to it.
func TestDirectoryThatWasRolledBackToRelease03HasAllItsWrites(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := clusterInState(t, "0.3", "rolled-back.tar.gz")
	require.EqualValues(t, 60, c.versionAtLoneNode())
}

// Release 0.3 also ignores the summaries that `tar x` leaves in place, and keeps writing.
func TestLeftoverSummariesAreNamedAndCanBeDeleted(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := clusterInState(t, "0.3", "leftover-summaries.tar.gz")
	_, log, code := run(t, append(c.arguments(1), c.listOnly(1))...)
	require.NotZero(t, code)
	require.Contains(t, log, "delete SUMMARY-1 and SUMMARY-2")

	require.NoError(t, os.Remove(filepath.Join(c.dataDir(1), "SUMMARY-1")))
	require.NoError(t, os.Remove(filepath.Join(c.dataDir(1), "SUMMARY-2")))
	require.EqualValues(t, 10, c.versionAtLoneNode())
}

func TestUpgradedNodeLeavesItsAddressToATunnel(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, 1, operatorHost)
	const serve = "synod serve --segment-mib 8 --insecure --peers 1=10.0.0.1:4001"
	r.runInNamespaces(1, fmt.Sprintf("mkdir '%s'; tar -C '%[1]s' -xzf '%s'",
		filepath.Join(r.root(1), "home/operator/old"), stateFile(t, "0.5", "single.tar.gz")))
	r.start(1, serve+" --data-dir new").stop()
	for _, dir := range []string{"old", "new"} {
		for range 2 {
			node := r.start(1, serve+",2=10.0.0.1:4002 --data-dir "+dir)
			require.Equal(t, dir == "new", strings.Contains(r.run(1, "ss -Hltn"), ":4001"), dir)
			node.stop()
		}
	}
}

func TestFoldersOfRelease06GetARecord(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, operatorHost)
	r.unpackFolders(testenv.Releases(t, "0.6")[0].Commit)
	r.run(operatorHost, "cp node-1/synod.yaml original; test ! -e node-1/state")
	r.startLocalFolders()

	r.run(operatorHost, "cmp original node-1/synod.yaml; test -s node-1/state/node-1.json")
	r.run(operatorHost, "synod init --add localhost:4000 && synod init --rebuild 4 && "+
		"synod init --move 4 localhost:5000")
	r.start(operatorHost, "synod serve --segment-mib 8 --config node-4")
}
