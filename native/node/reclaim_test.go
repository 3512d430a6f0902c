package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// fillQuota writes keys until not even a tiny one fits.
func (c *cluster) fillQuota() {
	for _, size := range []int{1000, 1} {
		for i := 0; ; i++ {
			r := putOfSize(fmt.Sprintf("fill/%d/%d", size, i), size)
			if c.execute(1, encode(r)).Code == kv.NoSpace {
				break
			}
		}
	}
}

func deleteAndCompact(t *testing.T, n *Node) (revision int64) {
	revision = do(t, n, deleteFillKeys()).Revision
	do(t, n, compactCommand(revision))
	return revision
}

func TestFullStoreAtLevelZeroIsFreedWhileAVoterIsDown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(c *Config) { c.QuotaBytes, c.InitialLevel = 20_000, -1 })
	c.startAll()
	c.requireLevel(t, 0)
	c.stop(3)
	c.eventually("node 3 to be missed", func() bool {
		return !c.nodes[1].engine.Network().Status()[1].Up
	})
	c.fillQuota()
	revision := deleteAndCompact(t, c.nodes[2])
	c.eventually("space, without any further write", func() bool {
		s := c.nodes[1].Stats()
		return s.Bytes < 1000 && s.Keys == 1
	})
	require.Equal(t, revision+1, c.nodes[1].Stats().CompactRevision)
	c.requireLevel(t, 0)
}

func TestSpacerIsWrittenOnlyForAWriteThatDoesNotFit(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(c *Config) {
		c.QuotaBytes, c.InitialLevel, c.Election = 5000, -1, timeout
	})
	c.startAll()
	n := c.nodes[1]
	do(t, n, encode(putOfSize("fill/1", 3000)))
	revision := deleteAndCompact(t, n)
	time.Sleep(time.Second)
	require.Equal(t, revision, n.Stats().Revision)

	do(t, n, encode(putOfSize("fill/2", 3000)))
	require.Zero(t, n.featureLevel())

	deleteAndCompact(t, n)
	require.NoError(t, n.finishCompaction(t.Context()))
	do(t, n, compactCommand(n.Stats().Revision))
	require.Zero(t, n.machine.stuckCompaction(), "a spacer needs no further spacer")
}

func TestFullDisksAtLevelZeroAreFreedWhileAVoterIsDown(t *testing.T) {
	t.Parallel()
	const size = 2 << 20
	onDisks := withMemoryDisks(map[paxos.NodeID]*memfs.Disk{
		1: memfs.New(size), 2: memfs.New(size), 3: memfs.New(size)})
	c := newCluster(t, 3, func(c *Config) { onDisks(c); atLevelZero(c) })
	c.startAll()
	c.requireLevel(t, 0)
	c.stop(3)
	c.fillDisks(1)
	c.freeSpace(2)
	require.Zero(t, c.nodes[2].featureLevel())
}
