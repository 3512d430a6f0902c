package node

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

func (c *cluster) awaitUnwritable(id paxos.NodeID) {
	c.t.Helper()
	c.eventually("the node to stop voting", func() bool {
		return c.nodes[id].Status().Full && strings.Contains(c.healthMessages(id), "synod backup")
	})
}

// stopUnwritable stops a node that cannot write, whose Close must say so.
func (c *cluster) stopUnwritable(id paxos.NodeID) {
	require.Error(c.t, c.nodes[id].Close())
	require.NoError(c.t, c.servers[id].Close())
	delete(c.nodes, id)
	delete(c.servers, id)
}

// deleteDir removes a directory at once. A running node could add a file during os.RemoveAll.
func deleteDir(t *testing.T, dir string) {
	require.NoError(t, os.Rename(dir, dir+".deleted"))
	require.NoError(t, os.RemoveAll(dir+".deleted"))
}

func TestNodeWhoseWriteFailedRefusesWritesAndKeepsItsData(t *testing.T) {
	t.Parallel()
	var failing atomic.Bool
	d := memfs.New(64 << 20)
	c := newCluster(t, 1, func(c *Config) {
		base.SetOverride(c, func(c *base.Config) {
			c.Files = hookedFS{d.Mount(), func(name string, _ []byte, _ int64) error {
				if name == "next" && failing.Load() {
					return syscall.EIO
				}
				return nil
			}}
		})
	})
	c.start(1)
	c.fill(1, 0, 10)
	failing.Store(true)
	_, err := c.nodes[1].Do(t.Context(), put("lost", "v"))
	require.ErrorIs(t, err, ErrUnknownOutcome)
	require.ErrorContains(t, err, "cannot write")
	c.awaitUnwritable(1)
	failing.Store(false) // the log must not be tried again
	_, err = c.nodes[1].Do(t.Context(), put("refused", "v"))
	require.ErrorIs(t, err, base.ErrUnwritable)
	require.EqualValues(t, 10, c.nodes[1].Status().Store.Keys)

	// Even if the log is lost too, the stop leaves the data where a rescue finds it.
	d.Replace(filesOf(d, "log-")[0], nil)
	c.stopUnwritable(1)
	m := newReplayStateMachine()
	_, err = storage.ReadSurvivor(base.Config{Dir: "d", Files: d.Mount()}, m)
	require.NoError(t, err)
	require.EqualValues(t, 10, m.store.Stats().Keys)
}

func TestSingleNodeRecreatesItsDeletedDirectory(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.fill(1, 0, 10)
	deleteDir(t, c.dir(1))
	c.awaitLog(1, "the damaged file has been replaced")
	c.execute(1, put("later", "v"))
	_, err := Open(Config{Dir: c.dir(1), Cluster: c.name, Node: 1, Peers: c.peers})
	require.ErrorContains(t, err, "in use")
	c.stop(1)
	require.FileExists(t, filepath.Join(c.dir(1), datafile.Writers))
	c.start(1)
	require.EqualValues(t, 11, c.nodes[1].Status().Store.Keys)
}

func TestSingleNodeWaitsForItsMovedDirectoryUntilItStops(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.fill(1, 0, 10)
	moved := c.dir(1) + ".moved"
	require.NoError(t, os.Rename(c.dir(1), moved))
	c.awaitUnwritable(1)
	_, err := c.nodes[1].Do(t.Context(), put("refused", "v"))
	require.ErrorIs(t, err, base.ErrUnwritable)
	require.NoError(t, os.Rename(moved, c.dir(1)))
	c.execute(1, put("later", "v"))

	require.NoError(t, os.Rename(c.dir(1), moved))
	c.stop(1)
	c.start(1)
	require.EqualValues(t, 11, c.nodes[1].Status().Store.Keys)
}

func TestNodeLeavesAnotherDirectoryWithItsNameAlone(t *testing.T) {
	t.Parallel()
	other, c := newCluster(t, 1, nil), newCluster(t, 1, nil)
	other.start(1)
	other.execute(1, put("theirs", "v"))
	other.stop(1)
	c.start(1)
	c.fill(1, 0, 10)
	require.NoError(t, os.Rename(c.dir(1), c.dir(1)+".moved"))
	require.NoError(t, os.Rename(other.dir(1), c.dir(1)))
	c.awaitUnwritable(1)
	c.stopUnwritable(1)
	d, err := Examine(c.dir(1), true, nil)
	require.NoError(t, err)
	require.Empty(t, d.Damage)
	require.EqualValues(t, 1, d.State.Keys)
}

func TestNodeWithPeersNeverRecreatesItsDirectory(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	leader := c.leader()
	other := leader%3 + 1
	c.fill(leader, 0, 10)
	deleteDir(t, c.dir(leader))
	c.awaitUnwritable(leader)
	c.execute(other, put("later", "v"))
	c.eventually("a hand-over", func() bool {
		return c.nodes[leader].Status().Role != paxos.Leader
	})

	// Its vote must not complete a quorum.
	c.stop(other)
	ctx, cancel := context.WithTimeout(t.Context(), 3*c.nodes[leader].ElectionTimeout())
	defer cancel()
	_, err := c.nodes[other%3+1].Do(ctx, put("unacknowledged", "v"))
	require.Error(t, err)
	c.stop(other%3 + 1)
	c.stopUnwritable(leader)
	require.NoDirExists(t, c.dir(leader))
}

func TestDeletedTargetOfASymbolicLinkIsRecreated(t *testing.T) {
	t.Parallel()
	c, target := newCluster(t, 1, nil), filepath.Join(t.TempDir(), "target")
	require.NoError(t, os.Mkdir(target, 0o700))
	require.NoError(t, os.Symlink(target, c.dir(1)))
	c.start(1)
	c.fill(1, 0, 10)
	deleteDir(t, target)
	c.awaitLog(1, "the damaged file has been replaced")
	c.stop(1)
	c.start(1)
	require.EqualValues(t, 10, c.nodes[1].Status().Store.Keys)
}

// A link to itself makes Stat fail with an error that does not say whether the directory exists.
func TestUnreachableDirectoryCountsAsVanished(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.fill(1, 0, 10)
	require.NoError(t, os.Rename(c.dir(1), c.dir(1)+".moved"))
	require.NoError(t, os.Symlink(c.dir(1), c.dir(1)))
	c.awaitUnwritable(1)
	c.stopUnwritable(1)
}

// deniedFS does not let the node open one of its files, as after a copy by another user.
type deniedFS struct {
	*memfs.FS
	name *atomic.Value
}

func (d deniedFS) Open(name string) (disk.File, error) {
	if d.name.Load() == name {
		return nil, syscall.EACCES
	}
	return d.FS.Open(name)
}

func (d deniedFS) OpenBuffered(name string) (disk.File, error) { return d.Open(name) }

func TestLogFileThatAnotherUserHasReplacedIsRepaired(t *testing.T) {
	t.Parallel()
	d, denied := memfs.New(64<<20), new(atomic.Value)
	c := newCluster(t, 1, func(c *Config) {
		base.SetOverride(c, func(c *base.Config) { c.Files = deniedFS{d.Mount(), denied} })
	})
	c.start(1)
	c.fill(1, 0, 10)
	denied.Store("log-00000001")
	d.Replace("log-00000001", d.Stored("log-00000001"))
	c.fill(1, 10, 10)
	c.awaitLog(1, "the damaged file has been replaced")
	c.stop(1)
	c.start(1)
	require.EqualValues(t, 20, c.nodes[1].Status().Store.Keys)
	require.Contains(t, d.Names(), "foreign-log-00000001")
}

// observedFS calls a function after each change to the directory.
type observedFS struct {
	disk.FS
	changed func()
}

func (o observedFS) Create(name string, bytes int64) (disk.File, error) {
	defer o.changed()
	return o.FS.Create(name, bytes)
}

func (o observedFS) Rename(from, to string) error {
	defer o.changed()
	return o.FS.Rename(from, to)
}

func (o observedFS) SyncDir() error {
	defer o.changed()
	return o.FS.SyncDir()
}

func TestCleanStopRepairsWhatWasDeletedDuringARepair(t *testing.T) {
	t.Parallel()
	// The runs mostly wait for timers, so they need not take turns.
	var runs sync.WaitGroup
	var pastTheEnd atomic.Bool
	for changes := 1; changes <= 40; changes++ {
		runs.Go(func() {
			t.Run(fmt.Sprint("after change ", changes), func(t *testing.T) {
				if !deleteEverythingDuringARepair(t, changes) {
					pastTheEnd.Store(true)
				}
			})
		})
	}
	runs.Wait()
	require.True(t, pastTheEnd.Load(), "a repair makes more changes than this test covers")
}

// deleteEverythingDuringARepair deletes every file after the given number of a repair's changes to
// the directory, and restarts the node. It reports whether the repair made that many changes.
func deleteEverythingDuringARepair(t *testing.T, changes int) bool {
	d := memfs.New(64 << 20)
	var mu sync.Mutex
	remaining := -1
	countDownFrom := func(n int) (reached bool) {
		mu.Lock()
		defer mu.Unlock()
		reached, remaining = remaining == 0, n
		return reached
	}
	var deleted atomic.Bool
	changed := func() {
		mu.Lock()
		due := remaining == 1
		if remaining > 0 {
			remaining--
		}
		if due {
			for _, name := range d.Names() {
				d.Replace(name, nil)
			}
			deleted.Store(true)
		}
		mu.Unlock()
		if due {
			time.Sleep(30 * time.Millisecond) // the stop begins while this job is still running
		}
	}
	c := newCluster(t, 1, func(c *Config) {
		base.SetOverride(c, func(c *base.Config) { c.Files = observedFS{d.Mount(), changed} })
	})
	c.start(1)
	c.fill(1, 0, 10)
	d.Replace("log-00000001", nil)
	c.fill(1, 10, 1)
	countDownFrom(changes)
	c.eventually("the deletion, or the end of the repair", func() bool {
		return deleted.Load() || strings.Contains(c.logs[1].String(), "has been replaced")
	})
	reached := countDownFrom(-1)
	c.stop(1)
	c.start(1)
	require.EqualValues(t, 11, c.nodes[1].Status().Store.Keys)
	return reached
}

func TestCleanStopNoticesAnOutdatedCopyOfAnEarlierLogFile(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.fill(1, 0, 10)
	first := filepath.Join(c.dir(1), "log-00000001")
	outdated := testenv.ReadFile(t, first)
	c.fill(1, 10, 300)
	require.FileExists(t, filepath.Join(c.dir(1), "log-00000002"))
	testenv.WriteFile(t, first, outdated)
	c.stop(1)
	c.start(1)
	require.EqualValues(t, 310, c.nodes[1].Status().Store.Keys)
}

func TestCleanStopRewritesAMissingOrTruncatedSnapshot(t *testing.T) {
	t.Parallel()
	for _, damage := range []func(string) error{os.Remove,
		func(name string) error { return os.Truncate(name, 5000) }} {
		c := newCluster(t, 1, frequentSnapshots)
		c.start(1)
		c.fill(1, 0, 200)
		c.defragment(1)
		require.NoError(t, damage(c.snapshotFiles(1)[0]))
		c.stop(1)
		c.start(1)
		require.EqualValues(t, 200, c.nodes[1].Status().Store.Keys)
	}
}

func TestRepairWritesItsSnapshotDuringThePauseBeforeARestart(t *testing.T) {
	t.Parallel()
	d := memfs.New(64 << 20)
	c := newCluster(t, 1, func(c *Config) {
		base.SetOverride(c, func(c *base.Config) { c.Files, c.ScrubPause = d.Mount(), time.Second })
	})
	c.start(1)
	go c.nodes[1].engine.AwaitRestartable(t.Context(), time.Hour)
	c.fill(1, 0, 10)
	d.FailChanges(0, 1_000_000)
	_, err := c.nodes[1].Do(t.Context(), put("lost", "v"))
	require.Error(t, err)
	d.Replace("log-00000001", nil)
	d.FailChanges(0, 0)
	c.eventually("a snapshot", func() bool { return len(filesOf(d, "snap-")) > 0 })
	c.stopUnwritable(1)
}
