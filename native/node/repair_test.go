package node

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// newScrubCluster returns a one-node cluster and its in-memory disk, which holds two snapshots and
// several log files.
func newScrubCluster(t *testing.T, pause time.Duration) (*cluster, *memfs.Disk) {
	d := memfs.New(64 << 20)
	c := newCluster(t, 1, func(c *Config) {
		c.SnapshotBytes = 600 << 10
		base.SetOverride(c, func(c *base.Config) { c.Files, c.ScrubPause = d.Mount(), pause })
	})
	c.start(1)
	for i := range 400 {
		c.execute(1, put(fmt.Sprintf("fill/%d", i%100), strings.Repeat("x", 4000)))
	}
	c.eventually("two snapshots", func() bool { return len(filesOf(d, "snap-")) == 2 })
	// Trimming rewrites the list of segments, which would undo any damage to it.
	c.eventually("the log is trimmed", func() bool {
		return filesOf(d, "log-")[0] != "log-00000001"
	})
	return c, d
}

func filesOf(d *memfs.Disk, prefix string) []string {
	return slices.DeleteFunc(d.Names(), func(name string) bool {
		return !strings.HasPrefix(name, prefix)
	})
}

func (c *cluster) requireRepaired(id paxos.NodeID) {
	c.t.Helper()
	c.awaitLog(id, "the damaged file has been replaced")
	c.stop(id)
	c.start(id)
	require.False(c.t, c.nodes[id].engine.Repairing())
	require.EqualValues(c.t, 100, c.execute(id, countFillKeys()).Count)
}

func TestRunningNodeFindsAndRepairsDamageInAnyOfItsFiles(t *testing.T) {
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
			c, d := newScrubCluster(t, 100*time.Millisecond)
			files := filesOf(d, place.prefix)
			d.Edit(files[len(files)-place.fromEnd], func(b []byte) { b[place.at] ^= 4 })
			c.requireRepaired(1)
		})
	}
}

func TestDamageCoveredByASnapshotDoesNotPreventAStart(t *testing.T) {
	t.Parallel()
	for _, at := range []int{30, 4100, 100_000} {
		c, d := newScrubCluster(t, time.Hour)
		c.stop(1)
		d.Edit(filesOf(d, "log-")[0], func(b []byte) { b[at] ^= 4 })
		c.start(1)
		c.requireRepaired(1)
	}
}

func TestDamageThatNoSnapshotCoversStillPreventsAStart(t *testing.T) {
	t.Parallel()
	c, d := newScrubCluster(t, time.Hour)
	c.execute(1, put("k", "the last write"))
	c.stop(1)
	files := filesOf(d, "log-")
	newest := files[len(files)-1]
	d.Edit(newest, func(b []byte) { b[bytes.Index(b, []byte("the last write"))] ^= 4 })
	_, err := Open(c.config(1))
	require.ErrorAs(t, err, new(*disk.CorruptError))
	require.ErrorContains(t, err, newest)
	require.True(t, markedAsDamaged(d))
}

// markedAsDamaged reports whether a directory has the format that earlier releases refuse.
func markedAsDamaged(d *memfs.Disk) bool {
	return bytes.HasPrefix(d.Stored("DISK"), []byte("synod disk 2\n"))
}

func TestSingleNodeSurvivesTheLossOfEveryLogHeader(t *testing.T) {
	t.Parallel()
	c, d := newScrubCluster(t, time.Hour)
	c.stop(1)
	for _, name := range filesOf(d, "log-") {
		d.Edit(name, func(b []byte) { clear(b[:4096]) })
	}
	c.start(1)
	c.requireRepaired(1)
}

func TestStoppingNodeSavesItsStateIfItsLogWasRemoved(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.fill(1, 0, 1)
	n := c.nodes[1]
	var acknowledged atomic.Int64
	var writers sync.WaitGroup
	for range 32 {
		writers.Go(func() {
			for _, err := n.Do(t.Context(), put("k", "v")); err == nil; {
				acknowledged.Add(1)
				_, err = n.Do(t.Context(), put("k", "v"))
			}
		})
	}
	c.eventually("some writes", func() bool { return acknowledged.Load() > 100 })
	require.NoError(t, os.Remove(filepath.Join(c.dir(1), "log-00000001")))
	c.stop(1)
	writers.Wait()
	c.start(1)
	require.GreaterOrEqual(t, c.execute(1, get("k")).KVs[0].Version, acknowledged.Load())
}

func TestSingleNodeRefusesToStartIfAVoteRecordIsLost(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.leader()
	c.stop(1)
	appendRecords(t, c.dir(1), func(p paxos.Slot, b paxos.Ballot) []paxos.Record {
		lost := voteRecord(b, p+1, p)
		lost.Entries[0].Data = put("k", "value 99")
		return []paxos.Record{lost}
	})
	appendRecords(t, c.dir(1), func(p paxos.Slot, b paxos.Ballot) []paxos.Record {
		return []paxos.Record{voteRecord(b, p+2, p)}
	})
	c.zeroLogBytes(1, 99, 1)
	_, err := Open(c.config(1))
	require.ErrorContains(t, err, "synod restore --survivor")
}

func TestRemovedLogIsNoticedAtTheNextWrite(t *testing.T) {
	t.Parallel()
	c, d := newScrubCluster(t, time.Hour)
	c.stop(1)
	c.start(1) // the scrubber's first pass is now ten seconds away
	files := filesOf(d, "log-")
	require.NoError(t, d.Mount().Remove(files[len(files)-1]))
	c.execute(1, put("k", "v"))
	c.awaitLog(1, "cannot be read") // the scrubber would report the missing file instead, and later
	c.requireRepaired(1)
}

func TestDamagedFileStaysQuarantinedUntilTheDiskFills(t *testing.T) {
	t.Parallel()
	c, d := newScrubCluster(t, 100*time.Millisecond)
	name := filesOf(d, "snap-")[1]
	d.Edit(name, func(b []byte) { b[5000] ^= 4 })
	c.requireRepaired(1)
	require.Equal(t, []string{"damaged-" + name}, filesOf(d, "damaged-"))
	d.Resize(d.Used())
	c.eventually("the file to be removed", func() bool { return len(filesOf(d, "damaged-")) == 0 })
}

// clusterNeedingSnapshot returns a cluster in which node 3 is stopped, and can catch up only from a
// snapshot.
func clusterNeedingSnapshot(t *testing.T) *cluster {
	c := newCluster(t, 3, func(c *Config) {
		base.SetOverride(c, func(c *base.Config) { c.ScrubPause = time.Hour })
	})
	c.startAll()
	c.leader()
	c.stop(3)
	c.fill(1, 0, 5)
	c.awaitSameState()
	for _, id := range []paxos.NodeID{1, 2} {
		c.defragment(id)
		c.stop(id)
		c.start(id)
	}
	c.leader()
	return c
}

func TestDamagedSnapshotIsDetectedByItsSender(t *testing.T) {
	t.Parallel()
	c := clusterNeedingSnapshot(t)
	c.stop(2)
	damageFile(t, c.snapshotFiles(1)[0])
	c.start(3)
	require.EqualValues(t, 1, c.execute(3, get("4")).Count)
	require.NotContains(t, c.logs[3].String(), "cannot use a peer's snapshot")
	c.awaitLog(1, "a snapshot cannot be read")
}

func TestDivergedNodesSupplyNoSnapshot(t *testing.T) {
	t.Parallel()
	c := clusterNeedingSnapshot(t)
	c.expectDivergence = true
	m := c.nodes[2].machine
	m.mu.Lock()
	m.store.Apply(put("a", "changed by a cosmic ray"), nil)
	m.mu.Unlock()
	do(t, c.nodes[1], put("b", "1"))
	c.awaitHealthMessage(1, 1, " differs from that of node 2, and no majority")
	c.awaitHealthMessage(2, 2, " differs from that of node 1, and no majority")
	c.start(3)
	require.Never(t, func() bool { return len(c.snapshotFiles(3)) > 0 }, time.Second,
		20*time.Millisecond)
	c.stop(2)
	require.EqualValues(t, 1, c.execute(3, get("4")).Count)
}
