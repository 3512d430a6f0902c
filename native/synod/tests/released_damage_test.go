package tests

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// lostValue is the value of the key "lost" in damaged.tar.gz. Only node 1 has it. Node 3 was down,
// and node 2 has found that its copy is damaged.
const lostValue = "the write that node 2 loses"

func releasedDamagedCluster(t *testing.T, commit string) *processCluster {
	c := newProcessCluster(t)
	testenv.Unpack(t, releasedFile(commit, "damaged.tar.gz"), c.dir)
	return c
}

// hasUnrepairedDamage reports whether a node's data directory has format 2.
func (c *processCluster) hasUnrepairedDamage(number int) bool {
	manifest := testenv.ReadFile(c.t, filepath.Join(c.dataDir(number), "DISK"))
	return bytes.HasPrefix(manifest, []byte("synod disk 2\n"))
}

func TestDamageThatAnEarlierReleaseFoundIsRepaired(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	testenv.EachRelease(t, "0.4", func(t *testing.T, commit string) {
		c := releasedDamagedCluster(t, commit)
		require.True(t, c.hasUnrepairedDamage(2))
		c.startAll()
		c.eventually("the repair", func() bool { return !c.hasUnrepairedDamage(2) })
		client := c.client(2)
		var got *clientv3.GetResponse
		retry(t, func(ctx context.Context) (err error) {
			got, err = client.Get(ctx, "lost")
			return err
		})
		require.Len(t, got.Kvs, 1)
		require.Equal(t, lostValue, string(got.Kvs[0].Value))
	})
}

// Without a summary, the loss of the last records looks like a write that a crash interrupted.
func TestLogSummariesOfEarlierReleasesRevealLostRecords(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	testenv.EachRelease(t, "0.4", func(t *testing.T, commit string) {
		verifyWith := func(files, trailer bool) (code int) {
			dir := releasedDamagedCluster(t, commit).dataDir(1)
			name := filepath.Join(dir, "log-00000001")
			log := testenv.ReadFile(t, name)
			end := len(log)
			if trailer {
				end = bytes.LastIndex(log, []byte("synodtr1"))
			}
			clear(log[bytes.Index(log, []byte(lostValue)):end])
			testenv.WriteFile(t, name, log)
			if !files {
				require.NoError(t, os.Remove(filepath.Join(dir, "SUMMARY-1")))
				require.NoError(t, os.Remove(filepath.Join(dir, "SUMMARY-2")))
			}
			_, _, code = run(t, "disk", "verify", dir)
			return code
		}
		require.Zero(t, verifyWith(false, false))
		require.Equal(t, cli.ExitUnmet, verifyWith(true, false), "the summary files")
		require.Equal(t, cli.ExitUnmet, verifyWith(false, true), "the summary after a batch")
	})
}

func TestPinReleaseWritesDamagedDataDirectoryFixture(t *testing.T) {
	commit, program := testenv.Pinning(t), os.Getenv("SYNOD_COMMAND")
	c := newProcessCluster(t, "--flight-mib", "1")
	c.programs = [clusterSize]string{program, program, program}
	c.startAll()
	for n := 1; n <= clusterSize; n++ {
		put(t, c.client(n), "first", "1")
	}
	require.NoError(t, c.stop(3))
	put(t, c.client(2), "lost", lostValue)
	put(t, c.client(2), "last", "2") // the summary after this batch covers the one before
	require.NoError(t, c.stop(2))
	require.NoError(t, c.stop(1))
	c.zeroLogFrom(2, lostValue)
	c.start(2, "--record", filepath.Join(c.dir, "recording"))
	c.eventually("node 2 to report the damage", func() bool {
		return c.hasUnrepairedDamage(2) && strings.Contains(c.httpGet(2, "/healthz"), "damage")
	})
	require.NoError(t, c.stop(2))
	testenv.Pack(t, releasedFile(commit, "damaged.tar.gz"), c.dir)
}
