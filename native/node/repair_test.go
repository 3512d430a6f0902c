package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/memfs"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// scrubbed returns a one-node cluster and its in-memory disk, which holds two snapshots and several
// log files.
func scrubbed(t *testing.T, pause time.Duration) (*cluster, *memfs.Disk) {
	d := memfs.New(64 << 20)
	c := newCluster(t, 1, func(c *Config) {
		c.SnapshotBytes = 600 << 10
		c.adjust = func(c *base.Config) { c.Files, c.ScrubPause = d.Mount(), pause }
	})
	c.start(1)
	for i := range 400 {
		c.answer(1, put(fmt.Sprintf("fill/%d", i%100), strings.Repeat("x", 4000)))
	}
	c.eventually("two snapshots", func() bool { return len(filesOf(d, "snap-")) == 2 })
	return c, d
}

func filesOf(d *memfs.Disk, prefix string) []string {
	return slices.DeleteFunc(d.Names(), func(name string) bool {
		return !strings.HasPrefix(name, prefix)
	})
}

func (c *cluster) repairedAndWhole(id paxos.NodeID) {
	c.t.Helper()
	c.logged(id, "the damaged file has been replaced")
	c.stop(id)
	c.start(id)
	require.False(c.t, c.nodes[id].engine.Repairing())
	require.EqualValues(c.t, 100, c.answer(id, countFill()).Count)
}

func TestARunningNodeFindsAndRepairsDamageInAnyOfItsFiles(t *testing.T) {
	t.Parallel()
	for name, place := range map[string]struct {
		prefix      string
		fromEnd, at int
	}{
		"the newest snapshot": {"snap-", 1, 5000}, "the older snapshot": {"snap-", 2, 5000},
		"the open segment": {"log-", 1, 4100}, "its header": {"log-", 1, 30},
		"a closed segment": {"log-", 2, 5000}, "the list of segments": {"DISK", 1, 20},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, d := scrubbed(t, 100*time.Millisecond)
			files := filesOf(d, place.prefix)
			d.Edit(files[len(files)-place.fromEnd], func(b []byte) { b[place.at] ^= 4 })
			c.repairedAndWhole(1)
		})
	}
}

func TestDamageInAFileThatTheNewestSnapshotCoversDoesNotPreventAStart(t *testing.T) {
	t.Parallel()
	for _, at := range []int{30, 4100, 100_000} {
		c, d := scrubbed(t, time.Hour)
		c.stop(1)
		d.Edit(filesOf(d, "log-")[0], func(b []byte) { b[at] ^= 4 })
		c.start(1)
		c.repairedAndWhole(1)
	}
}

func TestDamageThatNoSnapshotCoversStillPreventsAStart(t *testing.T) {
	t.Parallel()
	c, d := scrubbed(t, time.Hour)
	c.stop(1)
	files := filesOf(d, "log-")
	d.Edit(files[len(files)-2], func(b []byte) { b[4100] ^= 4 })
	_, err := Open(c.config(1))
	require.ErrorAs(t, err, new(*disk.CorruptError))
	require.ErrorContains(t, err, files[len(files)-2])
}

func TestASingleNodeSurvivesTheLossOfEveryLogHeader(t *testing.T) {
	t.Parallel()
	c, d := scrubbed(t, time.Hour)
	c.stop(1)
	for _, name := range filesOf(d, "log-") {
		d.Edit(name, func(b []byte) { clear(b[:4096]) })
	}
	c.start(1)
	c.repairedAndWhole(1)
}
