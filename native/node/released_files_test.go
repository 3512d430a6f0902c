package node

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// releasedSmallFiles holds two data directories. Node 1 has filled its quota, and a rival has
// stopped it. Node 2 has not joined it yet.
const releasedSmallFiles = "testdata/%s-small-files.tar.gz"

func newClusterWithSmallFiles(t *testing.T) *cluster {
	return newCluster(t, 2, func(cfg *Config) {
		cfg.QuotaBytes, cfg.KeepFor = 10_000, time.Hour
		cfg.Join = cfg.Node != 1
		if !cfg.Join {
			delete(cfg.Peers, 2)
		}
	})
}

func TestSmallFilesOfEarlierReleasesKeepTheirMeaning(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.6", func(t *testing.T, commit string) {
		c := newClusterWithSmallFiles(t)
		testenv.Unpack(t, fmt.Sprintf(releasedSmallFiles, commit), c.root)
		c.start(1, 2)
		n := c.nodes[1]
		require.True(t, c.stoppedByRival())
		require.NotZero(t, n.quotaAlarmSince())
		_, err := c.nodes[2].ReadLocal(get("k"))
		require.ErrorIs(t, err, ErrNotReady)

		require.NoError(t, n.engine.Keep(t.Context(), 1))
		deleteAndCompact(t, n)
		c.eventually("the alarm to end", func() bool { return n.Stats().Alarms.NoSpace == 0 })
		c.stop(1)
		require.NotContains(t, c.logs[1].String(), "file=")
	})
}

func TestPinReleaseWritesSmallFileFixtures(t *testing.T) {
	commit, c := testenv.Pinning(t), newClusterWithSmallFiles(t)
	c.start(1)
	c.fillQuota()
	require.NoError(t, c.nodes[1].engine.Snapshot(t.Context()))
	c.meetRival()
	c.stop(1)
	c.start(2)
	c.stop(2)
	for _, name := range []string{"ALARM", "HISTORY", "PROBATION", "RIVAL"} {
		require.FileExists(t, filepath.Join(c.dir(1), name))
	}
	require.FileExists(t, filepath.Join(c.dir(2), "INCOMPLETE"))
	testenv.Pack(t, fmt.Sprintf(releasedSmallFiles, commit), c.root)
}
