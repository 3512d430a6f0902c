package node

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// TestFeatureLevelRisesWhenNeededAndSupportedByAll mixes programs of two feature levels. A program
// that is too old for the cluster's level is refused with a clear reason, both with its data
// directory and with an empty one.
func TestFeatureLevelRisesWhenNeededAndSupportedByAll(t *testing.T) {
	t.Parallel()
	const next = kv.Level + 1
	knows := map[paxos.NodeID]uint16{1: next, 2: next, 3: kv.Level, 4: kv.Level}
	c := newCluster(t, 3, func(c *Config) {
		c.SnapshotBytes, c.Join = 16<<10, c.Node == 4
		c.maxFeatureLevel = knows[c.Node]
	})
	c.startAll()
	leader := c.leader()
	follower := leader%3 + 1
	do(t, c.nodes[1], put("k", "v"))
	require.EqualValues(t, baseFeatureLevel, c.nodes[1].featureLevel(), "nothing needs more")
	_, err := c.nodes[1].Do(t.Context(), encode(kv.Request{Op: kv.OpLevel, Level: 1}))
	require.ErrorIs(t, err, ErrReserved)
	awaitBlocked := func(why string) {
		c.eventually("it to be said that "+why, func() bool {
			err := c.nodes[1].engine.UseLevel(t.Context(), next)
			require.ErrorIs(t, err, ErrOlderNode)
			return strings.Contains(err.Error(), why)
		})
	}
	awaitBlocked("node 3 runs an older version")
	c.stop(3)
	awaitBlocked("node 3 is not connected")
	knows[3] = next
	c.start(3)
	c.eventually("all to know the next level", func() bool {
		return c.nodes[follower].engine.UseLevel(t.Context(), next) == nil
	})
	c.eventually("all to use it", func() bool {
		return c.nodes[1].featureLevel() == next && c.nodes[2].featureLevel() == next &&
			c.nodes[3].featureLevel() == next
	})

	c.peers[4] = testenv.FreeAddress(t)
	c.start(4)
	why := fmt.Sprintf("too old: it supports feature level %d, but the cluster uses level %d",
		kv.Level, next)
	c.awaitLog(4, why)
	c.stop(4)
	delete(c.peers, 4)

	refused := func(where string) {
		c.stop(3)
		knows[3] = kv.Level
		_, err := Open(c.config(3))
		var old *LevelError
		require.ErrorAs(t, err, &old)
		require.Equal(t, [2]uint16{next, kv.Level}, [2]uint16{old.Level, old.Knows})
		require.Contains(t, old.Reason, where)
		require.ErrorContains(t, err, "use a newer version")
		knows[3] = next
		c.start(3)
	}
	for i := range 3 { // each write records that the previous one is chosen
		do(t, c.nodes[3], put(fmt.Sprint("k", i), "v"))
	}
	refused("the log")
	for i := range 60 {
		do(t, c.nodes[3], put(fmt.Sprint("k", i), strings.Repeat("v", 2000)))
	}
	c.eventually("snapshots", func() bool { return len(c.snapshotFiles(3)) == snapshot.Kept })
	refused("snap-")
	do(t, c.nodes[3], put("last", "v"))
}
