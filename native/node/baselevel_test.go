package node

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// awaitBaseLevel waits until each running node is at the base level, without any request.
func (c *cluster) awaitBaseLevel() {
	c.t.Helper()
	for _, n := range c.nodes {
		c.eventually("the base level", func() bool { return n.featureLevel() == baseFeatureLevel })
	}
}

func TestNewClusterRisesNoFurtherThanTheBaseLevel(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(c *Config) { c.maxFeatureLevel = kv.Level + 1 })
	c.startAll()
	c.awaitBaseLevel()
	do(t, c.nodes[1], put("k", "v"))
	require.EqualValues(t, baseFeatureLevel, c.nodes[1].featureLevel())
}

func TestFoundersThatNeverCaughtUpRiseWhileAVoterIsDown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(c *Config) { c.Election = time.Hour })
	c.startAll()
	for _, n := range c.nodes {
		c.eventually("the bootstrap", func() bool { return n.engine.Roster().Genesis() != nil })
	}
	released := testenv.ReadFile(t, "testdata/INCOMPLETE-1")
	for id, n := range c.nodes {
		require.Zero(t, n.featureLevel())
		c.stop(id)
		marker := filepath.Join(c.dir(id), datafile.Incomplete)
		require.NoError(t, os.WriteFile(marker, released, 0o600))
	}

	c.adjustConfig = nil
	c.start(1, 2)
	c.awaitBaseLevel()
}

func TestClusterOfRelease01AcceptsAUserWhileAVoterIsDown(t *testing.T) {
	t.Parallel()
	c := newVersion01Cluster(t)
	c.start(1, 2, 4)
	c.awaitBaseLevel()
	require.Equal(t, "changed", string(do(t, c.nodes[1], get("key01")).KVs[0].Value))

	add := kv.Request{Op: kv.OpAuth, Auth: &kv.AuthChange{Action: kv.AddUser, User: "ann"}}
	require.Equal(t, kv.OK, c.execute(2, encode(add)).Code)

	c.start(3)
	c.awaitBaseLevel()
}

// stuckStoreAtLevelZero returns a store whose keys were all deleted and compacted. At level 0, that
// frees none of their space.
func stuckStoreAtLevelZero(t *testing.T, keys, valueBytes int) *kv.Store {
	s := kv.New(storeLimits)
	for i := range keys {
		s.Apply(encode(putOfSize(fmt.Sprint("fill/", i), valueBytes)), nil)
	}
	s.Apply(deleteFillKeys(), nil)
	for first := true; first || s.Sweeping(); first = false {
		s.Apply(compactCommand(s.Stats().Revision), nil)
	}
	require.Greater(t, s.Stats().Bytes, int64(keys*valueBytes))
	return s
}

func TestFullStoreAtLevelZeroAcceptsItsFirstWriteWithoutAnAlarm(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(c *Config) {
		c.QuotaBytes = 1 << 20
		c.Election = 20 * time.Second // a write waits only this long for space to be freed
	})
	require.NoError(t, Import(t.Context(), c.config(1), stuckStoreAtLevelZero(t, 3000, 1000)))
	c.start(1)
	require.Equal(t, kv.OK, c.execute(1, put("k", "v")).Code)
	require.Zero(t, c.nodes[1].Stats().Alarms)

	c.eventually("the marker of the restore to be removed", func() bool {
		_, err := os.Stat(filepath.Join(c.dir(1), datafile.Restored))
		return os.IsNotExist(err)
	})
}

func TestFullDiskAtLevelZeroIsFreedWithoutARequest(t *testing.T) {
	t.Parallel()
	disk := memfs.New(2 << 20)
	c := newCluster(t, 1, func(c *Config) { withMemoryDisk(c, disk) })
	require.NoError(t, Import(t.Context(), c.config(1), stuckStoreAtLevelZero(t, 200, 4000)))
	c.start(1)
	c.awaitBaseLevel()
	c.eventually("the space to be freed", func() bool { return c.nodes[1].Stats().Bytes < 4000 })
	c.eventually("space for writes", func() bool {
		return c.execute(1, put("k", "v")).Code == kv.OK
	})
}
