package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// frequentSnapshots configures a node to take a snapshot every few records, and to use small log
// files.
func frequentSnapshots(c *Config) { c.SnapshotBytes, c.SegmentBytes = 20<<10, 64<<10 }

// fill writes the given number of one-kilobyte values through one node.
func (c *cluster) fill(id paxos.NodeID, from, count int) {
	c.t.Helper()
	value := strings.Repeat("x", 1000)
	for i := range count {
		do(c.t.(*testing.T), c.nodes[id], put(fmt.Sprint(from+i), value))
	}
}

// writeUntilLogsRelease keeps overwriting a key until every running node has dropped the given
// record from its log. Waiting is not enough, because the log is truncated only up to the older of
// two snapshots, and an idle node may never take another snapshot.
func (c *cluster) writeUntilLogsRelease(id paxos.NodeID, record uint64) {
	c.t.Helper()
	c.eventually("the logs to be released", func() bool {
		for _, n := range c.nodes {
			if n.engine.LogStatus().First <= record {
				c.fill(id, 0, 1)
				return false
			}
		}
		return true
	})
}

func (c *cluster) snapshotFiles(id paxos.NodeID) []string {
	files, err := filepath.Glob(filepath.Join(c.dir(id), "snap-*"))
	require.NoError(c.t, err)
	return files
}

func TestSnapshotsTruncateTheLogAndAreLoadedAtRestart(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 3, frequentSnapshots)
	c.startAll()
	leader := c.leader()
	for round := range 3 {
		c.fill(leader, 200*round, 200)
		c.writeUntilLogsRelease(leader, uint64(1+20*round))
		for id := range c.peers {
			c.stop(id)
			c.start(id)
			leader = c.leader()
		}
		c.awaitSameState()
		for id := range c.peers {
			require.LessOrEqual(t, len(c.snapshotFiles(id)), snapshot.Kept+1)
			n := c.nodes[id]
			require.Greater(t, metricOf(t, n, "synod_snapshot_bytes"), 1000.0)
			require.InDelta(t, time.Now().Unix(),
				metricOf(t, n, "synod_snapshot_timestamp_seconds"), 3600)
			require.EqualValues(t, 200*(round+1), c.nodes[id].Status().Store.Keys)
		}
	}
}

func TestNodeBehindTheTruncatedLogGetsASnapshot(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, frequentSnapshots)
	c.startAll()
	leader := c.leader()
	c.fill(leader, 0, 20)
	away := leader%3 + 1
	c.stop(away)
	last := uint64(c.nodes[leader].Status().Applied)
	c.fill(leader, 20, 400)
	c.writeUntilLogsRelease(leader, last+50)
	c.start(away)
	c.awaitSameState()
	c.awaitLog(away, "a snapshot was installed")
	c.stop(away)
	c.start(away)
	c.awaitSameState()
	c.stop(6 - leader - away)
	c.fill(leader, 1000, 10)
	c.awaitSameState()
	// The node that installed a snapshot can send it to another node.
	c.start(6 - leader - away)
	c.join(4)
	c.awaitSameState()
}

func TestNodeThatJoinsLateGetsASnapshotAndVotes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, frequentSnapshots)
	c.startAll()
	leader := c.leader()
	c.fill(leader, 0, 400)
	c.writeUntilLogsRelease(leader, 100)
	c.join(4)
	c.changeMembers(leader, Change{Op: Add, Node: 4})
	c.fill(leader, 1000, 200)
	c.awaitSameState()
	c.stop(4)
	c.start(4)
	c.eventually("it to vote after a restart", func() bool { return c.nodes[4].Status().Votes })
	c.awaitSameState()
}

// damageFile changes a byte in the middle of a file.
func damageFile(t *testing.T, name string) {
	b, err := os.ReadFile(name)
	require.NoError(t, err)
	b[len(b)/2] ^= 1
	require.NoError(t, os.WriteFile(name, b, 0o600))
}

// slotsBetween returns the difference between the slots of two snapshot files.
func slotsBetween(t *testing.T, files []string) int {
	var slots [2]int
	for i := range slots {
		_, err := fmt.Sscanf(filepath.Base(files[i]), "snap-%d", &slots[i])
		require.NoError(t, err)
	}
	return slots[1] - slots[0]
}

func TestDamagedSnapshotFallsBackToThePreviousOne(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(c *Config) {
		frequentSnapshots(c)
		c.SnapshotBytes = 20 << 10
	})
	c.start(1)
	c.fill(1, 0, 200)
	c.writeUntilLogsRelease(1, 1)
	c.eventually("two snapshots", func() bool { return len(c.snapshotFiles(1)) == snapshot.Kept })
	c.stop(1)
	files := c.snapshotFiles(1)
	require.Len(t, files, snapshot.Kept)
	require.Greater(t, slotsBetween(t, files), 35, "a large store is written less often")
	damageFile(t, files[1])
	unrepaired := t.TempDir() // the node replaces its files as soon as it runs
	require.NoError(t, os.CopyFS(unrepaired, os.DirFS(c.dir(1))))
	c.start(1)
	c.awaitLog(1, "a snapshot is damaged")
	c.awaitLog(1, filepath.Base(files[1]))
	require.NotContains(t, c.logs[1].String(), "must not vote", "it does")
	c.eventually("all to be there", func() bool { return c.nodes[1].Status().Store.Keys == 200 })
	c.stop(1)
	require.NoError(t, os.RemoveAll(c.dir(1)))
	require.NoError(t, os.CopyFS(c.dir(1), os.DirFS(unrepaired)))
	damageFile(t, files[0])
	_, err := Open(c.config(1))
	var corrupt *disk.CorruptError
	require.ErrorAs(t, err, &corrupt)
	require.ErrorContains(t, err, filepath.Base(files[0]))
	for _, f := range files {
		require.NoError(t, os.Remove(f))
	}
	_, err = Open(c.config(1))
	require.ErrorAs(t, err, &corrupt, "nor does it start from nothing")
}

func TestTruncatedOrModifiedSnapshotIsDetected(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, frequentSnapshots)
	c.start(1)
	c.fill(1, 0, 60)
	c.eventually("a snapshot", func() bool { return len(c.snapshotFiles(1)) > 0 })
	c.stop(1)
	name := c.snapshotFiles(1)[0]
	whole, err := os.ReadFile(name)
	require.NoError(t, err)
	cfg := c.config(1)
	l, err := disk.Open(cfg.Dir, disk.Options{Header: func(b []byte) []byte { return b }})
	require.NoError(t, err)
	defer l.Close()
	files := l.Snapshots()
	numbers, err := files.List()
	require.NoError(t, err)
	number := numbers[len(numbers)-1]
	read := func() error {
		r, err := files.Open(number)
		if err != nil {
			return err
		}
		defer r.Close()
		_, err = snapshot.Read(r, loadStore)
		return err
	}
	require.NoError(t, read())
	for n := 0; n < len(whole); n += 1 + len(whole)/100 {
		require.NoError(t, os.WriteFile(name, whole[:n], 0o600))
		require.Error(t, read(), n)
		changed := append([]byte(nil), whole...)
		changed[n] ^= 1
		require.NoError(t, os.WriteFile(name, changed, 0o600))
		require.Error(t, read(), n)
	}
}

func TestFrequentlyRestartedNodeStillWritesSnapshots(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, frequentSnapshots)
	c.start(1)
	c.fill(1, 0, 14)
	c.stop(1)
	require.Empty(t, c.snapshotFiles(1))
	c.start(1)
	c.fill(1, 14, 14)
	c.eventually("a snapshot", func() bool { return len(c.snapshotFiles(1)) > 0 })
}

func TestSnapshotThatCannotBeOpenedIsNotCalledDamaged(t *testing.T) {
	t.Parallel()
	d := memfs.New(64 << 20)
	c := newCluster(t, 1, func(c *Config) {
		frequentSnapshots(c)
		withMemoryDisk(c, d)
	})
	c.start(1)
	c.fill(1, 0, 200)
	c.writeUntilLogsRelease(1, 1)
	c.stop(1)

	isSnapshot := func(c memfs.Call) bool { return strings.HasPrefix(c.File, "snap-") }
	for _, errno := range []syscall.Errno{syscall.EMFILE, syscall.ENOMEM, syscall.EACCES} {
		d.FailCallsWith(errno, isSnapshot)
		_, err := Open(c.config(1))
		require.ErrorIs(t, err, errno)
		require.NotContains(t, err.Error(), "restore")
		require.NotContains(t, c.logs[1].String(), "damaged")
	}
	d.FailCalls(nil)
	c.start(1)
	c.eventually("all to be there", func() bool { return c.nodes[1].Status().Store.Keys == 200 })
}
