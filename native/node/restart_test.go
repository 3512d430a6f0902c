package node

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// startSingleNodeOn starts a cluster of one node with small files, which mount supplies.
func startSingleNodeOn(t *testing.T, mount func() disk.FS) *cluster {
	// A scan for damage would repair files at a moment that the test does not control.
	return startScrubbingNodeOn(t, time.Hour, mount)
}

func startScrubbingNodeOn(t *testing.T, pause time.Duration, mount func() disk.FS) *cluster {
	c := newCluster(t, 1, func(c *Config) {
		frequentSnapshots(c)
		base.SetOverride(c, func(c *base.Config) { c.Files, c.ScrubPause = mount(), pause })
	})
	c.start(1)
	return c
}

// writeUntilTheLogFails returns the number of new keys that node 1 has acknowledged.
func (c *cluster) writeUntilTheLogFails() (keys int64) {
	for ; ; keys++ {
		command := put(fmt.Sprint("new", keys), strings.Repeat("x", 3000))
		if _, err := c.nodes[1].Do(c.t.Context(), command); err != nil {
			require.ErrorContains(c.t, err, "cannot write")
			c.awaitUnwritable(1)
			return keys
		}
	}
}

func (c *cluster) restartableWithin(limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(c.t.Context(), limit)
	defer cancel()
	return c.nodes[1].engine.AwaitRestartable(ctx, 0) == nil
}

func (c *cluster) restartWhenSafe() {
	require.True(c.t, c.restartableWithin(timeout), c.logs[1])
	c.stopUnwritable(1)
	c.start(1)
}

// The changes include writes, syncs, new segments, snapshots and the removal of old files.
func TestRestartAfterAnyFailedChangeSurvivesAPowerCut(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	var runs sync.WaitGroup
	const workers = 10 // the runs mostly wait for timers
	for first := range workers {
		runs.Go(func() {
			for after := first; after < 150; after += workers {
				t.Run(fmt.Sprint(after), func(t *testing.T) { failRestartAndCutPower(t, after) })
			}
		})
	}
	runs.Wait()
}

func failRestartAndCutPower(t *testing.T, after int) {
	d := memfs.New(64 << 20)
	c := startSingleNodeOn(t, func() disk.FS { return d.Mount() })
	c.fill(1, 0, 10)
	d.FailChanges(after, math.MaxInt)
	keys := 10 + c.writeUntilTheLogFails()
	d.FailChanges(0, 0)
	log := c.logs[1]
	c.restartWhenSafe()
	c.execute(1, put("later", "v"))
	served := c.nodes[1].Status().Store.Keys
	require.Greater(t, int64(served), keys)
	require.NotContains(t, log.String()+c.logs[1].String(), "damaged")

	d = d.Copy()
	d.CutPower(rand.New(rand.NewPCG(1, uint64(after))))
	c.stop(1)
	c.start(1)
	c.execute(1, put("later", "v"))
	require.Equal(t, served, c.nodes[1].Status().Store.Keys)
}

func TestNodeIsNotRestartableWhileOnlyItsMemoryHasTheData(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(d *memfs.Disk, file string){
		"deleted":    func(d *memfs.Disk, file string) { d.Replace(file, nil) },
		"truncated":  func(d *memfs.Disk, file string) { d.Truncate(file, 8192) },
		"unreadable": func(d *memfs.Disk, file string) { d.FailReads(file, 8192) },
		"changed":    func(d *memfs.Disk, file string) { d.Corrupt(file, 8192, []byte("bad")) },
	} {
		for _, prefix := range []string{"log-", "snap-"} {
			t.Run(prefix+name, func(t *testing.T) {
				t.Parallel()
				d := memfs.New(64 << 20)
				c := startSingleNodeOn(t, func() disk.FS { return d.Mount() })
				c.fill(1, 0, 15)
				c.defragment(1)
				d.FailChanges(0, math.MaxInt)
				c.writeUntilTheLogFails()
				damage(d, filesOf(d, prefix)[0])
				d.FailChanges(0, 0)
				c.awaitLog(1, "does not restart by itself")
				require.False(t, c.restartableWithin(50*time.Millisecond))
				c.stopUnwritable(1)
			})
		}
	}
}

// Unlike the log, a snapshot can be written again from memory after the log has failed.
func TestNodeIsRestartableOnceItHasReplacedItsDamagedSnapshot(t *testing.T) {
	t.Parallel()
	d := memfs.New(64 << 20)
	c := startScrubbingNodeOn(t, 50*time.Millisecond, func() disk.FS { return d.Mount() })
	c.fill(1, 0, 100)
	c.defragment(1)
	d.FailChanges(0, math.MaxInt)
	c.writeUntilTheLogFails()
	d.Truncate(filesOf(d, "snap-")[0], 8192)
	d.FailChanges(0, 0)
	c.restartWhenSafe()
	c.execute(1, put("later", "v"))
	require.EqualValues(t, 101, c.nodes[1].Status().Store.Keys)
	require.NotContains(t, c.logs[1].String(), "damaged")
}

// failingLogFS fails the reads or the writes of the log files that are opened by name.
type failingLogFS struct {
	*memfs.FS
	reads, writes *atomic.Bool
}

func (f failingLogFS) Open(name string) (disk.File, error) {
	file, err := f.FS.Open(name)
	switch {
	case err != nil || !strings.HasPrefix(name, "log-"):
		return file, err
	case f.reads.Load():
		return nil, syscall.EIO
	}
	return hookedFile{file, hookedFS{beforeWrite: func(string, []byte, int64) error {
		if f.writes.Load() {
			return syscall.EIO
		}
		return nil
	}}, name}, nil
}

// Failed reads start a repair, which a failed log can never finish.
func TestNodeIsRestartableOnceItsLogFileCanBeReadAndWritten(t *testing.T) {
	t.Parallel()
	var reads, writes atomic.Bool
	d := memfs.New(64 << 20)
	// Without the scrubber, the node would read its log only if its summary happened to be due.
	c := startScrubbingNodeOn(t, 50*time.Millisecond,
		func() disk.FS { return failingLogFS{d.Mount(), &reads, &writes} })
	c.fill(1, 0, 10)
	d.FailChanges(0, math.MaxInt)
	reads.Store(true)
	writes.Store(true)
	c.writeUntilTheLogFails()
	c.eventually("a repair", c.nodes[1].engine.Repairing)
	d.FailChanges(0, 0)
	reads.Store(false)
	require.False(t, c.restartableWithin(700*time.Millisecond))
	writes.Store(false)
	c.restartWhenSafe()
	c.execute(1, put("later", "v"))
	require.EqualValues(t, 11, c.nodes[1].Status().Store.Keys)
}

// Another program can fill the disk and free it again between two measurements of the free space.
func TestSnapshotIsRetriedSoonAfterAWriteError(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]error{"EIO": syscall.EIO, "ENOSPC": syscall.ENOSPC} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var failed atomic.Bool
			d := memfs.New(64 << 20)
			c := startSingleNodeOn(t, func() disk.FS {
				return hookedFS{d.Mount(), func(name string, _ []byte, _ int64) error {
					if name == "snapshot.new" && !failed.Swap(true) {
						return fault
					}
					return nil
				}}
			})
			c.fill(1, 0, 25)
			require.Eventually(t, func() bool { return len(filesOf(d, "snap-")) > 0 },
				20*time.Second, 10*time.Millisecond)
		})
	}
}
