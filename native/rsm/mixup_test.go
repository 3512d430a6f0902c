package rsm

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/engine/backup"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// stoppedMemoryLedger returns a single node that has ten commands and a whole snapshot.
func stoppedMemoryLedger(t *testing.T) memCluster {
	r := newMemCluster(t, 1)
	r.mustOpen(1, memoryLedger{newLedger(ledgerFile{})})
	r.fill(1, 1, 10)
	// Waiting for a file would not do, because the first snapshot has none of the commands.
	require.NoError(t, r.groups[1].Snapshot(t.Context()))
	r.stop(1)
	return r
}

// recoverFrom gives node 1 a new directory, as `synod restore --survivor --accept-loss` does.
func (r memCluster) recoverFrom(survivor *memfs.Disk) {
	s, err := backup.ReadSurvivor(base.Config{Dir: r.dir, Files: survivor.Copy().Mount()})
	require.NoError(r.t, err)
	cfg, err := (&Config{Dir: r.dir, Node: 1}).engineConfig()
	require.NoError(r.t, err)
	r.disks[1] = memfs.New(1 << 30)
	cfg.Files = r.disks[1].Mount()
	require.NoError(r.t, backup.Recover(r.t.Context(), *cfg, s))
}

func TestMovingStateToDiskDoesNotOverwriteAnotherNodesDatabase(t *testing.T) {
	t.Parallel()
	r := stoppedMemoryLedger(t)
	_, foreign := stoppedLedger(t, 3)
	m := newLedger(foreign.file)
	require.ErrorContains(t, r.tryOpen(1, m), "belongs to another data directory")
	require.Equal(t, foreign.file, m.file)
	require.Contains(t, string(r.disks[1].Stored("DISK")), "synod disk 1\n", "a rollback works")
}

func TestRepeatedRecoveryDoesNotOverwriteTheNewGroupsDatabase(t *testing.T) {
	t.Parallel()
	r, l := stoppedMemoryLedger(t), newLedger(ledgerFile{})
	survivor := r.disks[1]
	r.recoverFrom(survivor)
	r.mustOpen(1, l)
	r.fill(1, 11, 12)
	r.stop(1)
	r.recoverFrom(survivor)
	err := r.tryOpen(1, l)
	require.Len(t, l.file.Lines, 12)
	require.ErrorContains(t, err, "belongs to another data directory")
}

func TestRecoveryRefusesWrongDatabasesAndThenAcceptsTheRightOne(t *testing.T) {
	t.Parallel()
	r, l := stoppedLedger(t, 5)
	stale := l.file
	r.mustOpen(1, l)
	r.fill(1, 6, 20)
	r.awaitTrimming(1)
	r.stop(1)
	_, foreign := stoppedLedger(t, 3)
	r.recoverFrom(r.disks[1])
	for _, file := range []ledgerFile{{}, stale, foreign.file} {
		m := newLedger(file)
		require.Error(t, r.tryOpen(1, m))
		require.Equal(t, file, m.file)
	}
	r.mustOpen(1, l)
	require.Equal(t, 20, r.checkLedger(1, l))
}

func TestRecoveryRefusesAPartlyRestoredDatabaseIfItsSnapshotIsDamaged(t *testing.T) {
	t.Parallel()
	r, l := stoppedMemoryLedger(t), newLedger(ledgerFile{})
	l.beforeIO = func() error {
		if len(l.file.Lines) > 0 {
			return fmt.Errorf("failed after %d lines", len(l.file.Lines))
		}
		return nil
	}
	require.ErrorContains(t, r.tryOpen(1, l), "failed after")
	intact, damaged := r.disks[1], r.disks[1].Copy()
	for _, name := range r.files(1, "snap-") {
		damaged.Truncate(name, 30)
	}
	for _, bookmark := range [][]byte{l.file.Bookmark, nil, []byte("half of one")} {
		m := newLedger(ledgerFile{l.file.Lines, bookmark})
		r.recoverFrom(damaged)
		err := r.tryOpen(1, m)
		require.ErrorContains(t, err, "restored only a part")
		require.NotContains(t, err.Error(), "was reached", "no slot makes such data acceptable")
		r.recoverFrom(intact)
		r.mustOpen(1, m)
		require.Equal(t, 10, r.checkLedger(1, m))
		r.stop(1)
	}
}

func TestGroupSurvivesTheLossOfUnsyncedCommitsOnAllNodes(t *testing.T) {
	t.Parallel()
	r, ledgers := newMemCluster(t, 3), map[int]*ledger{}
	for node := 1; node <= 3; node++ {
		ledgers[node] = newLedger(ledgerFile{})
		r.mustOpen(node, ledgers[node])
	}
	r.fill(1, 1, 41)
	crashed := map[int]*memfs.Disk{}
	for node, l := range ledgers {
		// The machine cannot sync during a read, so the two copies belong together.
		r.eventually(func() bool {
			return r.groups[node].Read(t.Context(), func() {
				crashed[node], ledgers[node] = r.disks[node].Copy(), newLedger(l.durable)
			}) == nil
		})
	}
	for node := range ledgers {
		r.stop(node)
	}
	r.disks = crashed
	for node, l := range ledgers {
		r.mustOpen(node, l)
	}
	for node, l := range ledgers {
		require.Equal(t, 41, r.checkLedger(node, l))
	}
}

func TestAnotherNodesDatabaseIsRefusedAfterTheFirstCheckpoint(t *testing.T) {
	t.Parallel()
	_, foreign := stoppedLedger(t, 3)
	for _, origin := range []string{"move", "recovery"} {
		t.Run(origin, func(t *testing.T) {
			r, l := stoppedMemoryLedger(t), newLedger(ledgerFile{})
			if origin == "recovery" {
				r.recoverFrom(r.disks[1])
			}
			r.mustOpen(1, l)
			require.Equal(t, "11", r.do(1, "11"))
			require.NoError(t, r.groups[1].Snapshot(t.Context()))
			r.stop(1)
			m := newLedger(foreign.file)
			require.ErrorContains(t, r.tryOpen(1, m), "belongs to another data directory")
			require.Equal(t, foreign.file, m.file)
			r.mustOpen(1, l)
			require.Equal(t, 11, r.checkLedger(1, l))
		})
	}
}

func TestRecoveryKeepsADatabaseThatIsNewerThanTheSurvivingLog(t *testing.T) {
	t.Parallel()
	r, l := stoppedLedger(t, 5)
	survivor := r.disks[1].Copy()
	r.mustOpen(1, l)
	r.fill(1, 6, 9)
	r.stop(1)
	r.disks[1] = survivor
	require.ErrorContains(t, r.tryOpen(1, l), "synod restore --survivor")
	r.recoverFrom(survivor)
	r.mustOpen(1, l)
	r.fill(1, 10, 10)
	require.Equal(t, 10, r.checkLedger(1, l))
}

func TestAdviceForALostDirectoryKeepsTheOnlyDatabase(t *testing.T) {
	t.Parallel()
	r, l := stoppedLedger(t, 5)
	r.disks[1] = memfs.New(1 << 30)
	require.ErrorContains(t, r.tryOpen(1, l), "delete their bookmark")
	l = newLedger(ledgerFile{Lines: l.file.Lines})
	r.mustOpen(1, l)
	r.fill(1, 6, 6)
	require.Equal(t, 6, r.checkLedger(1, l))
}

func TestNodeWithAnOlderStateMachineCannotBecomeAVoter(t *testing.T) {
	t.Parallel()
	r, old := newMemCluster(t, 1), newVersionedMachine(1)
	r.peers = map[int]string{1: testenv.FreeAddress(t)}
	r.mustOpen(1, newVersionedMachine(2))
	r.do(1, "2")
	r.peers[2], r.disks[2] = testenv.FreeAddress(t), memfs.New(1<<30)
	r.mustOpen(2, old)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	require.Error(t, r.groups[1].Add(ctx, 2))
	r.stop(2)
	require.Empty(t, old.Machine.(*listMachine).lines)
	require.Equal(t, "2 at 2", r.do(1, "2"), "node 1 is still a majority")
}

func TestWrapperThatHidesCommitIsRefusedBeforeTheFirstCheckpoint(t *testing.T) {
	t.Parallel()
	r, l := newMemCluster(t, 1), newLedger(ledgerFile{})
	r.mustOpen(1, l)
	r.do(1, "1")
	r.stop(1)
	require.Empty(t, r.files(1, "snap-"))
	require.ErrorContains(t, r.tryOpen(1, memoryLedger{l}), "belongs to a DiskMachine")
	r.recoverFrom(r.disks[1])
	require.ErrorContains(t, r.tryOpen(1, memoryLedger{l}), "belongs to a DiskMachine")
	require.EqualValues(t, 1, l.applied.Load())
}

func TestDamagedCheckpointIsNoReasonToOverwriteAnotherGroupsDatabase(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 3)
	for node := 1; node <= 3; node++ {
		r.mustOpen(node, newLedger(ledgerFile{}))
	}
	r.fill(3, 1, 2)
	require.NoError(t, r.groups[3].Snapshot(t.Context()))
	r.stop(3)
	for _, name := range r.files(3, "snap-") {
		r.disks[3].Truncate(name, 30)
	}
	_, foreign := stoppedLedger(t, 7)
	require.ErrorContains(t, r.tryOpen(3, foreign), "belongs to another data directory")
	require.Len(t, foreign.file.Lines, 7)

	l := newLedger(ledgerFile{}) // the error advises moving the database away
	r.mustOpen(3, l)
	require.Equal(t, 2, r.checkLedger(3, l))
}
