package rsm

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/plain"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// stoppedLedger returns a single node that has applied the given number of commands.
func stoppedLedger(t *testing.T, commands int) (memCluster, *ledger) {
	r, l := newMemCluster(t, 1), newLedger(ledgerFile{})
	r.mustOpen(1, l)
	r.fill(1, 1, commands)
	if commands > 50 {
		r.awaitTrimming(1)
	}
	r.stop(1)
	return r, l
}

// awaitTrimming proposes no-ops until a node has removed all of its present log files.
func (r memCluster) awaitTrimming(node int) {
	last := slices.Max(r.files(node, "log-"))
	// If a peer has had to fetch an entry, the node keeps its log for another minute.
	deadline := time.Now().Add(3 * time.Minute)
	for slices.Contains(r.files(node, "log-"), last) {
		require.Positive(r.t, time.Until(deadline), "node %d keeps %s", node, last)
		_, _ = r.groups[node].engine.Do(r.t.Context(), plain.Codec{}.NoopCommand())
	}
}

func TestOnDiskStateMachineRestartsWithoutSnapshotOrReplay(t *testing.T) {
	t.Parallel()
	r, l := stoppedLedger(t, 60)
	require.EqualValues(t, 60, l.commits.Load(), "no-ops cause no commits")
	require.True(t, bytes.HasPrefix(r.disks[1].Stored("DISK"), []byte("synod disk 3\n")))
	for n := 61; n < 64; n++ {
		r.mustOpen(1, l)
		r.fill(1, n, n)
		r.stop(1)
		require.EqualValues(t, n, l.applied.Load())
	}
	require.Zero(t, l.snapshots.Load()+l.restores.Load())
}

// The directory begins with a whole snapshot, so the steps include those of Restore.
func TestOnDiskStateMachineSurvivesACrashAtEveryStep(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const before, after = 10, 22
	r := newMemCluster(t, 1)
	r.mustOpen(1, memoryLedger{newLedger(ledgerFile{})})
	r.fill(1, 1, before)
	require.NoError(t, r.groups[1].Snapshot(t.Context()))
	r.stop(1)
	original, repeatedRestores := r.disks[1], int64(0)
	for step := 1; ; step++ {
		crashed, l, acknowledged := original.Copy(), newLedger(ledgerFile{}), before
		var died atomic.Bool
		files := crashed.Mount()
		files.KillAt(step, func() { died.Store(true) })
		l.beforeIO = func() error { _, err := files.Create("step", 0); return err }
		if g, err := r.open(1, files, l); err == nil {
			for ; acknowledged < after; acknowledged++ {
				if _, err := g.Do(t.Context(), []byte(paddedNumber(acknowledged+1))); err != nil {
					break
				}
			}
			_ = g.Close()
		}
		if !died.Load() {
			require.Equal(t, after, acknowledged)
			require.Greater(t, repeatedRestores, int64(8))
			return
		}
		for _, file := range []ledgerFile{l.file, l.durable} {
			r.disks[1] = crashed.Copy()
			r.disks[1].CutPower(rand.New(rand.NewPCG(uint64(step), 0)))
			next := newLedger(file)
			r.mustOpen(1, next)
			n := r.checkLedger(1, next)
			require.GreaterOrEqual(t, n, acknowledged, "step %d", step)
			r.fill(1, n+1, n+1)
			r.stop(1)
			repeatedRestores += next.restores.Load()
		}
	}
}

func TestCommandIsNotAcknowledgedIfTheDatabaseCommitFails(t *testing.T) {
	t.Parallel()
	r, l := stoppedLedger(t, 1)
	g, err := r.open(1, r.disks[1].Mount(), l)
	require.NoError(t, err)
	broken := errors.New("input/output error")
	require.NoError(t, g.Read(t.Context(), func() { l.beforeIO = func() error { return broken } }))
	_, err = g.Do(t.Context(), []byte("2"))
	require.ErrorIs(t, err, ErrUnknownOutcome)
	<-g.Done()
	require.ErrorIs(t, g.Close(), broken)

	l = newLedger(l.file)
	r.mustOpen(1, l)
	require.Equal(t, 2, r.checkLedger(1, l))
}

func TestHealthCheckFailsAfterAFailedCommit(t *testing.T) {
	t.Parallel()
	r, l := newMemCluster(t, 1), newLedger(ledgerFile{})
	r.peers = map[int]string{1: testenv.FreeAddress(t)}
	g, err := r.open(1, r.disks[1].Mount(), l)
	require.NoError(t, err)
	broken := errors.New("input/output error")
	r.eventually(func() bool {
		return g.Read(t.Context(), func() { l.beforeIO = func() error { return broken } }) == nil
	})
	_, err = g.Do(t.Context(), []byte("1"))
	require.ErrorIs(t, err, ErrUnknownOutcome)
	status, _ := r.health(1)
	require.Equal(t, http.StatusServiceUnavailable, status)
	require.ErrorIs(t, g.Close(), broken)
}

func TestQueuedCommandsAreBatchedIntoOneCommit(t *testing.T) {
	t.Parallel()
	r, l := stoppedLedger(t, 1)
	r.mustOpen(1, l)
	g := r.groups[1]
	var clients sync.WaitGroup
	require.NoError(t, g.Read(t.Context(), func() {
		for range 8 {
			chosen := g.engine.Status().Chosen
			clients.Go(func() {
				_, err := g.Do(t.Context(), nil)
				assert.NoError(t, err)
			})
			r.eventually(func() bool { return g.engine.Status().Chosen > chosen })
		}
	}))
	clients.Wait()
	require.EqualValues(t, 2, l.commits.Load())
}

func TestOpenRefusesAStateMachineInconsistentWithTheDataDirectory(t *testing.T) {
	t.Parallel()
	r, l := stoppedLedger(t, 5)
	oldFile, oldDisk := l.file, r.disks[1].Copy()
	r.mustOpen(1, l)
	r.fill(1, 6, 20)
	r.awaitTrimming(1)
	r.stop(1)
	_, foreign := stoppedLedger(t, 20)
	current := r.disks[1]
	for _, c := range []struct {
		disk *memfs.Disk
		file ledgerFile
		want string
	}{
		{current, foreign.file, "belongs to another data directory"},
		{memfs.New(1 << 30), l.file, "belongs to another data directory"},
		{current, oldFile, "missing or are an old copy"},
		{current, ledgerFile{}, "missing or are an old copy"},
		{current, ledgerFile{Bookmark: []byte("x")}, "bookmark is damaged"},
		{oldDisk, l.file, "the directory is an old copy"},
	} {
		r.disks[1] = c.disk
		m := newLedger(c.file)
		require.ErrorContains(t, r.tryOpen(1, m), c.want)
		require.Equal(t, c.file, m.file)
	}
	r.disks[1] = current
	require.ErrorContains(t, r.tryOpen(1, new(listMachine)), "belongs to a DiskMachine")
	r.mustOpen(1, l)
	require.Equal(t, 20, r.checkLedger(1, l))
}

func TestOnDiskStateMachineCatchesUpFromAPeer(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, loss := range []string{"nothing", "machine", "checkpoints", "everything"} {
		t.Run(loss, func(t *testing.T) {
			t.Parallel()
			r, l := newMemCluster(t, 3), newLedger(ledgerFile{})
			peers := []*ledger{newLedger(ledgerFile{}), newLedger(ledgerFile{})}
			r.mustOpen(1, peers[0])
			r.mustOpen(2, peers[1])
			r.mustOpen(3, l)
			r.fill(3, 1, 20)
			r.awaitTrimming(3)
			r.stop(3)
			// A restart makes the peers forget which part of the log they keep for node 3.
			for i, peer := range peers {
				r.stop(i + 1)
				r.mustOpen(i+1, peer)
			}
			r.leader()
			r.fill(1, 21, 60)
			r.awaitTrimming(1)
			r.awaitTrimming(2)
			switch loss {
			case "machine":
				l = newLedger(ledgerFile{})
			case "checkpoints":
				for _, name := range r.files(3, "snap-") {
					r.disks[3].Truncate(name, 30)
				}
			case "everything":
				l, r.disks[3] = newLedger(ledgerFile{}), memfs.New(1<<30)
			}
			r.mustOpen(3, l)
			require.Equal(t, 60, r.checkLedger(3, l))
			r.eventually(func() bool { // a checkpoint replaces the peer's snapshot
				return !r.groups[3].engine.Repairing() &&
					!slices.ContainsFunc(r.files(3, "snap-"), func(name string) bool {
						return bytes.Contains(r.disks[3].Stored(name), []byte("Lines"))
					})
			})
			r.stop(3)
			r.mustOpen(3, l)
			require.Equal(t, 60, r.checkLedger(3, l))
			require.EqualValues(t, 1, l.restores.Load())
		})
	}
}

func TestExportedSnapshotFileIsRemovedAfterUseOrACrash(t *testing.T) {
	t.Parallel()
	r, l := stoppedLedger(t, 2)
	r.mustOpen(1, l)
	var crashed *memfs.Disk
	require.NoError(t, r.groups[1].engine.Export(t.Context(),
		func(_ paxos.Slot, file io.Reader) error {
			r.fill(1, 3, 20)
			require.Len(t, r.files(1, "export-"), 1)
			crashed = r.disks[1].Copy()
			b, err := io.ReadAll(file)
			require.Contains(t, string(b), `["1","2"]`)
			return err
		}))
	r.eventually(func() bool { return len(r.files(1, "export-")) == 0 })
	r.stop(1)
	r.disks[1] = crashed
	r.mustOpen(1, l)
	require.Empty(t, r.files(1, "export-"))
}

func TestSnapshotTooLargeToExportIsReportedAndLeavesSpaceForTheLog(t *testing.T) {
	t.Parallel()
	r, l := stoppedLedger(t, 1)
	l.file.Lines = []string{string(bytes.Repeat([]byte("x"), 1<<20))}
	r.disks[1].Resize(r.disks[1].Used() + 1<<20 + 16<<10)
	r.mustOpen(1, l)
	r.fill(1, 2, 2)
	require.ErrorIs(t, r.groups[1].engine.Export(t.Context(), nil), disk.ErrNoRoom)
	require.Empty(t, r.files(1, "export-"))
	r.eventually(func() bool {
		return strings.Contains(r.healthMessages(1), "could not be written")
	})
	r.fill(1, 3, 40)
}
