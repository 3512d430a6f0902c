package node

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// requireSalvaging checks that a node with damaged files starts, but neither votes nor serves
// reads.
func requireSalvaging(t *testing.T, cfg Config) {
	t.Helper()
	n, err := Open(cfg)
	require.NoError(t, err)
	defer func() { require.NoError(t, n.Close()) }()
	require.Eventually(t, func() bool { return len(n.Status().Troubles) > 0 }, timeout,
		time.Millisecond)
	require.True(t, n.engine.Repairing())
	require.False(t, n.Status().Votes)
	_, err = n.ReadLocal(get("k"))
	require.ErrorIs(t, err, ErrNotReady)
}

const salvagedKeys = 40

// stoppedWithVotes returns three stopped nodes whose logs have one record per key. The records span
// fewer than Limits.Window slots.
func stoppedWithVotes(t *testing.T) *cluster {
	c := newCluster(t, 3, nil)
	c.startAll()
	for i := range salvagedKeys {
		c.execute(1, put(fmt.Sprint("fill/", i), fmt.Sprintf("value %02d", i)))
		for id := range c.nodes {
			c.execute(id, get("fill/0"))
		}
	}
	for id := range c.peers {
		c.stop(id)
	}
	return c
}

// zeroLogBytes zeroes size bytes in a node's log, starting where the given test value is stored.
func (c *cluster) zeroLogBytes(id paxos.NodeID, value, size int) {
	name := filepath.Join(c.dir(id), "log-00000001")
	log, err := os.ReadFile(name)
	require.NoError(c.t, err)
	at := bytes.LastIndex(log, fmt.Appendf(nil, "value %02d", value))
	require.Positive(c.t, at)
	clear(log[at : at+size])
	require.NoError(c.t, os.WriteFile(name, log, 0o600))
}

func (c *cluster) requireAllKeys(ids ...paxos.NodeID) {
	c.t.Helper()
	for _, id := range ids {
		c.awaitLog(id, "the damaged file has been replaced")
		require.EqualValues(c.t, salvagedKeys, c.execute(id, countFillKeys()).Count)
		require.EqualValues(c.t, 1, metricOf(c.t, c.nodes[id], "synod_damage_found_total"))
	}
	c.awaitSameState()
}

func TestNodeFetchesRecordsThatItCannotReadAndVotesAgain(t *testing.T) {
	t.Parallel()
	c := stoppedWithVotes(t)
	c.zeroLogBytes(3, 10, 512)
	requireSalvaging(t, c.config(3))
	c.startAll()
	c.requireAllKeys(3)
	c.stop(3)
	require.Empty(t, examineReadOnly(t, c.dir(3), true).Damage)
	c.stop(1)
	c.start(3)
	require.Equal(t, kv.OK, c.execute(3, put("k", "needs the vote of node 3")).Code)
}

// unreadableSnapshotsFS can write snapshots, but cannot read them.
type unreadableSnapshotsFS struct{ disk.FS }

func (f unreadableSnapshotsFS) OpenBuffered(name string) (disk.File, error) {
	if strings.HasPrefix(name, "snap-") {
		return nil, syscall.EIO
	}
	return f.FS.OpenBuffered(name)
}

func TestNodeThatLosesItsSalvagedSnapshotExecutesNothingTwice(t *testing.T) {
	t.Parallel()
	c := stoppedWithVotes(t)
	c.zeroLogBytes(3, 10, 512)
	c.start(1, 2)
	c.adjustConfig = func(cfg *Config) {
		files, err := disk.ReadWrite(cfg.Dir)
		require.NoError(t, err)
		base.SetOverride(cfg, func(c *base.Config) { c.Files = unreadableSnapshotsFS{files} })
	}
	c.start(3)
	select {
	case <-c.nodes[3].Done():
	case <-time.After(timeout):
	}
	require.ErrorContains(t, c.nodes[3].Close(), "was just written, but cannot be read",
		c.logs[3].String())
	c.stopUnwritable(3)
	c.adjustConfig = nil
	c.start(3)
	c.requireAllKeys(3)
}

func TestClusterWithDifferentDamageOnEveryNodeRecovers(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 512} {
		c := stoppedWithVotes(t)
		for id := range c.peers {
			c.zeroLogBytes(id, 10*int(id)-5, size)
		}
		c.startAll()
		c.requireAllKeys(1, 2, 3)
	}
}

func TestClusterDecidesSlotsWhoseVotesWereInDamagedLogRecords(t *testing.T) {
	t.Parallel()
	c := stoppedWithVotes(t)
	var prefix paxos.Slot
	appendRecords(t, c.dir(3), func(p paxos.Slot, b paxos.Ballot) []paxos.Record {
		lost := voteRecord(b, p+5, p)
		lost.Entries[0].Data, prefix = put("k", "value 99"), p
		return []paxos.Record{lost}
	})
	appendRecords(t, c.dir(3), func(p paxos.Slot, b paxos.Ballot) []paxos.Record {
		return []paxos.Record{voteRecord(b, p+1, p)}
	})
	c.zeroLogBytes(3, 99, 1)
	c.startAll()
	c.requireAllKeys(3)
	require.GreaterOrEqual(t, c.nodes[3].Status().Chosen, prefix+paxos.Slot(testLimits().Window))
}

// The records are newer than the summary and have no trailer, as if an earlier release wrote them.
func TestNodeRefusesToStartIfNoCopyOfItsPromiseIsLeft(t *testing.T) {
	t.Parallel()
	c := stoppedWithVotes(t)
	appendRecords(t, c.dir(3), func(p paxos.Slot, b paxos.Ballot) []paxos.Record {
		lost := voteRecord(b, p+1, p)
		lost.Entries[0].Data = put("k", "value 99")
		return []paxos.Record{lost}
	})
	appendRecords(t, c.dir(3), func(p paxos.Slot, _ paxos.Ballot) []paxos.Record {
		return []paxos.Record{{Kind: paxos.Chosen, Span: paxos.Span{Lo: 1, Hi: 1}, Chosen: p}}
	})
	c.zeroLogBytes(3, 99, 1)
	_, err := Open(c.config(3))
	require.ErrorAs(t, err, new(*disk.CorruptError))
}

func TestNodeThatLostItsSnapshotsFetchesOneFromAPeer(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, frequentSnapshots)
	c.startAll()
	c.fill(1, 0, 300)
	c.writeUntilLogsRelease(1, 1)
	c.stop(3)
	for _, name := range c.snapshotFiles(3) {
		damageFile(t, name)
	}
	c.start(3)
	c.awaitLog(3, "the damaged file has been replaced")
	c.awaitSameState()
}

func TestDamagedSegmentListIsRewrittenAtStartup(t *testing.T) {
	t.Parallel()
	c, d := newScrubCluster(t, time.Hour)
	c.stop(1)
	d.Edit("DISK", func(b []byte) { b[20] ^= 4 })
	c.start(1)
	c.requireRepaired(1)
}

func TestLargeStoreIsFreedFromMemoryBeforeASnapshotIsLoaded(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(c *Config) { frequentSnapshots(c); c.largeStoreThreshold = 1 })
	c.startAll()
	c.fill(1, 0, 10)
	c.awaitSameState()
	n, ended := c.nodes[3], make(chan error, 1)
	_, err := n.Read(t.Context(), get("k"))
	require.NoError(t, err)
	began := make(chan struct{}, 1)
	go func() {
		ended <- n.Follow(t.Context(), func(*kv.Store) {
			select {
			case began <- struct{}{}:
			default:
			}
		})
	}()
	<-began
	n.machine.dropStore()
	require.ErrorIs(t, <-ended, ErrNotReady)
	_, err = n.Peek(get("k"))
	require.ErrorIs(t, err, ErrNotReady)
	c.stop(3)

	c.fill(1, 10, 300)
	c.writeUntilLogsRelease(1, 50)
	c.start(3)
	c.awaitLog(3, "a snapshot was installed")
	c.awaitSameState()
}
