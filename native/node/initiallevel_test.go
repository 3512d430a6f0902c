package node

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/datafile"
)

func atLevelZero(c *Config) { c.InitialLevel = -1 }

// requireLevel checks the feature level that each running node has after a write.
func (c *cluster) requireLevel(t *testing.T, want uint16) {
	t.Helper()
	for id, n := range c.nodes {
		do(t, n, put("k", "v"))
		require.Equal(t, want, n.featureLevel(), "node %d", id)
	}
}

// requireLevelStaysZero allows time for a follower to propose a level.
func (c *cluster) requireLevelStaysZero(t *testing.T) {
	t.Helper()
	c.requireLevel(t, 0)
	time.Sleep(300 * time.Millisecond)
	c.requireLevel(t, 0)
}

func (c *cluster) awaitLevel(want uint16) {
	c.t.Helper()
	for _, n := range c.nodes {
		c.eventually("the feature level", func() bool { return n.featureLevel() == want })
	}
}

func TestNewClusterBeginsAtTheLowestLevelOfItsFounders(t *testing.T) {
	t.Parallel()
	for want, third := range map[uint16]func(*Config){
		DefaultInitialLevel: func(*Config) {},
		3:                   func(c *Config) { c.maxFeatureLevel = 3 },
		2:                   func(c *Config) { c.InitialLevel = 2 },
		0:                   atLevelZero,
	} {
		c := newCluster(t, 3, func(c *Config) {
			c.maxFeatureLevel = kv.Level + 1
			if c.Node == 3 {
				third(c)
			}
		})
		c.startAll()
		c.awaitLevel(want)
		c.requireLevel(t, want)

		c.stop(3)
		c.adjustConfig = nil
		c.start(3)
		c.requireLevel(t, want)
	}
}

func TestFounderThatStopsAfterItsHandshakeDoesNotPreventTheInitialLevel(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.start(1, 3)
	c.eventually("a handshake", func() bool {
		return c.nodes[1].engine.Roster().SupportedLevel(3) > 0
	})
	c.stop(3)
	c.start(2)
	c.awaitLevel(DefaultInitialLevel)
}

// bootstrapWithoutElection returns three stopped nodes that have founded a cluster.
func bootstrapWithoutElection(t *testing.T) *cluster {
	c := newCluster(t, 3, func(c *Config) { c.Election = time.Hour })
	c.startAll()
	for _, n := range c.nodes {
		c.eventually("the bootstrap", func() bool { return n.engine.Roster().Genesis() != nil })
	}
	for id, n := range c.nodes {
		require.Zero(t, n.featureLevel())
		c.stop(id)
	}
	c.adjustConfig = nil
	return c
}

func TestInitialLevelSurvivesARestartAfterTheBootstrap(t *testing.T) {
	t.Parallel()
	c := bootstrapWithoutElection(t)
	c.start(1, 2)
	c.requireLevelStaysZero(t) // the release of node 3 is unknown
	c.start(3)
	c.awaitLevel(DefaultInitialLevel)
}

func TestUpgradeOfFoundersThatNeverCaughtUpKeepsTheLevel(t *testing.T) {
	t.Parallel()
	c := bootstrapWithoutElection(t)
	released, err := os.ReadFile("testdata/INCOMPLETE-1")
	require.NoError(t, err)
	for id := range c.peers {
		marker := filepath.Join(c.dir(id), datafile.Incomplete)
		require.NoError(t, os.WriteFile(marker, released, 0o600))
	}
	c.startAll()
	c.requireLevelStaysZero(t)
}

func TestNoDiskRaisesTheLevelOfAnExistingCluster(t *testing.T) {
	t.Parallel()
	c := bootstrapWithoutElection(t)
	c.adjustConfig = atLevelZero
	c.start(1, 2)
	c.requireLevel(t, 0)

	c.adjustConfig = func(c *Config) { c.Join = c.Node == 4 }
	c.stop(1)
	c.stop(2)
	c.startAll() // two upgraded founders, and one that has never caught up
	c.requireLevelStaysZero(t)

	c.stop(3)
	require.NoError(t, os.RemoveAll(c.dir(3)))
	c.peers[4] = testenv.FreeAddress(t)
	c.start(3, 4)
	c.requireLevelStaysZero(t)
}

func TestRestoredMarkerRaisesTheLevelOnlyOfAnUnusedDirectory(t *testing.T) {
	t.Parallel()
	for want, first := range map[uint16]func(*Config){DefaultInitialLevel: nil, 0: atLevelZero} {
		c := newCluster(t, 1, first)
		require.NoError(t, Restore(t.Context(), c.config(1), foreignStore(t)))
		for range 2 {
			c.start(1)
			c.awaitLevel(want)
			c.requireLevel(t, want)
			marker := filepath.Join(c.dir(1), datafile.Restored)
			c.eventually("the marker to be removed", func() bool {
				_, err := os.Stat(marker)
				return os.IsNotExist(err)
			})
			c.stop(1)
			// Package node of an earlier release would have left the marker.
			require.NoError(t, os.WriteFile(marker, nil, 0o600))
			c.adjustConfig = nil
		}
	}
}

func TestInitialLevelMustBeSupported(t *testing.T) {
	c := newCluster(t, 1, func(c *Config) { c.InitialLevel = kv.Level + 1 }).config(1)
	require.ErrorContains(t, c.Check(), "initial feature level")
}
