package rsm

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

const changedReplay = "differ after a restart"

func (r memCluster) requireRefusedReplay(node int) {
	r.awaitTrouble(node, "serves no clients")
	g, ctx := r.groups[node], r.t.Context()
	// The refusal can lapse until the peers have reported that they match each other.
	require.EventuallyWithT(r.t, func(t *assert.CollectT) {
		_, err := g.Do(ctx, []byte("0"))
		for _, err := range []error{err, g.Read(ctx, nil), g.ReadStale(ctx, nil), g.Snapshot(ctx),
			g.Backup(ctx, io.Discard)} {
			require.ErrorIs(t, err, base.ErrReplayChanged)
		}
		status, _ := r.health(node)
		require.Equal(t, http.StatusServiceUnavailable, status)
	}, timeout, 100*time.Millisecond)
}

func (r memCluster) requireServingWithWarning(nodes ...int) {
	for _, node := range nodes {
		r.awaitServing(node)
		r.awaitTrouble(node, changedReplay)
	}
}

func TestChangedReplayIsReportedUntilTheRollback(t *testing.T) {
	atEachVersion(t, func(t *testing.T, version int) {
		r := newMemCluster(t, 1)
		r.run(wallet{version: version}, 1)
		r.do(1, "70")
		for range 2 {
			r.run(wallet{version: version, fee: 5}, 1)
			r.requireServingWithWarning(1)
		}
		r.run(wallet{version: version}, 1)
		require.Equal(t, "70", r.do(1, "0"))
		require.NotContains(t, r.healthMessages(1), changedReplay)
	})
}

func TestRollbackToRelease05ClearsTheWarning(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 1)
	r.run(wallet{version: 1}, 1)
	r.do(1, "70")
	r.run(wallet{version: 1, fee: 5}, 1)
	r.requireServingWithWarning(1)
	r.stop(1)

	// Release 0.5 leaves the file alone, while its snapshots pass the slot that the file names.
	untouched := r.disks[1].Stored(datafile.Results)
	r.run(wallet{version: 1}, 1)
	r.do(1, "1")
	require.NoError(t, r.groups[1].Snapshot(t.Context()))
	r.stop(1)
	r.disks[1].Replace(datafile.Results, untouched)

	r.run(wallet{version: 1}, 1)
	require.Equal(t, "71", r.do(1, "0"))
	require.NotContains(t, r.healthMessages(1), changedReplay)
}

// ledgerAtVersion1 is a ledger whose commands all need version 1.
type ledgerAtVersion1 struct{ *ledger }

func (ledgerAtVersion1) Version() int                 { return 1 }
func (ledgerAtVersion1) VersionOf([]byte) (int, bool) { return 1, true }
func (ledgerAtVersion1) UseVersion(int)               {}

func TestWarningOutlastsARestartOnceTheChangedStateIsStored(t *testing.T) {
	t.Parallel()
	// The last command is missing from the digest, so the stored state is of a later slot.
	prepare := func(t *testing.T) memCluster {
		r := newMemCluster(t, 1)
		r.run(wallet{version: 1}, 1)
		r.do(1, "70")
		r.run(wallet{version: 1}, 1)
		earlier := r.disks[1].Stored(datafile.Results)
		r.do(1, "1")
		r.stop(1)
		r.disks[1].Replace(datafile.Results, earlier)
		return r
	}
	t.Run("by a repair", func(t *testing.T) {
		r := prepare(t)
		r.disks[1].Replace(disk.SnapshotName(2), []byte("damaged"))
		r.run(wallet{version: 1, fee: 5}, 1)
		repaired := disk.SnapshotName(3)
		r.eventually(func() bool { return slices.Contains(r.disks[1].Names(), repaired) })
		r.run(wallet{version: 1, fee: 5}, 1)
		r.requireServingWithWarning(1)
	})
	t.Run("by a machine on disk", func(t *testing.T) {
		r, l := prepare(t), newLedger(ledgerFile{})
		r.replaceSnapshots(nil, 1)
		for range 2 {
			r.mustOpen(1, ledgerAtVersion1{l}) // its results are not a wallet's
			r.requireServingWithWarning(1)
			r.stop(1)
		}
	})
}

func TestChangedReplayIsFoundAfterACrash(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 1)
	r.run(wallet{version: 1}, 1)
	r.do(1, "70")
	r.eventually(func() bool {
		b, _ := r.disks[1].Copy().Mount().ReadFile(datafile.Results)
		return bytes.Contains(b, fmt.Appendf(nil, `"slot":%d,`, r.groups[1].Status().Applied))
	})
	r.crash(1)
	r.run(wallet{version: 1, fee: 5}, 1)
	r.requireServingWithWarning(1)
}

func TestNodeWithoutAUsableDigestServes(t *testing.T) {
	t.Parallel()
	for _, content := range [][]byte{nil, []byte("{")} {
		r := newMemCluster(t, 1)
		r.run(wallet{version: 1}, 1)
		r.do(1, "70")
		r.stop(1)
		r.disks[1].Replace(datafile.Results, content)
		r.run(wallet{version: 1, fee: 5}, 1)
		require.Equal(t, "60", r.do(1, "0"))
	}
}

// foundWallets starts three wallets at version 1, and pays in 70 after their first snapshots.
func (r memCluster) foundWallets() {
	r.run(wallet{version: 1}, 1, 2, 3)
	r.eventually(func() bool { return r.groups[1].engine.UseLevel(r.t.Context(), 1) == nil })
	r.awaitSnapshot(1, 2, 3)
	r.do(1, "70")
	r.awaitServing(1, 2, 3)
}

// growLog sends commands that pay in nothing. Four of them are enough for a snapshot.
func (r memCluster) growLog(node, commands int) {
	for range commands {
		r.do(node, paddedNumber(0))
	}
}

func TestFaultyDeployToAMajorityLeavesTheRightNodeInService(t *testing.T) {
	t.Parallel()
	r, faulty := newMemCluster(t, 3), wallet{version: 1, fee: 5}
	r.foundWallets()
	r.run(faulty, 1)
	r.requireRefusedReplay(1)
	r.run(faulty, 2) // no majority is left to contradict node 1
	r.requireServingWithWarning(1, 2)
	r.growLog(3, 20)
	for node := 1; node <= 2; node++ {
		r.awaitTrouble(3, fmt.Sprint("nodes ", node, " and 3 differ"))
		require.Equal(t, "70", r.do(3, "0"))
		require.ErrorIs(t, r.groups[node].Snapshot(t.Context()), base.ErrReplayChanged)
		r.eventually(func() bool {
			return errors.Is(r.groups[node].Backup(t.Context(), io.Discard), base.ErrReplayChanged)
		})
		require.NoError(t, r.groups[3].Backup(t.Context(), io.Discard))
		require.NotContains(t, r.healthMessages(node), health.Diverged.New().Do)
		r.run(wallet{version: 1}, node)
		require.NoError(t, r.groups[node].ReadStale(t.Context(), nil))
		r.awaitServing(node)
		require.Equal(t, "70", r.do(node, "0"))
	}
}

func TestFaultyNodesKeepTheirLogsWhileTheRightNodeIsDown(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newMemCluster(t, 3)
	r.foundWallets()
	r.stop(3)
	for range 2 {
		r.run(wallet{version: 1, fee: 5}, 1, 2)
		r.requireServingWithWarning(1, 2)
		r.growLog(1, 20)
	}
	r.run(wallet{version: 1}, 3, 2, 1)
	for node := 1; node <= 3; node++ {
		r.awaitServing(node)
		require.Equal(t, "70", r.do(node, "0"))
	}
}

func TestChangedReplayPostponesASnapshotThatWasNearlyDue(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 1)
	r.run(wallet{version: 1}, 1)
	r.do(1, "70")
	r.growLog(1, 2)
	r.run(wallet{version: 1, fee: 5}, 1)
	r.growLog(1, 4)
	r.run(wallet{version: 1}, 1)
	require.Equal(t, "70", r.do(1, "0"))
}

func TestLogIsTrimmedIfNoPeerHasTheEarlierResults(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newMemCluster(t, 3)
	r.foundWallets()
	r.run(wallet{version: 1, fee: 5}, 1, 2, 3)
	r.requireServingWithWarning(1, 2, 3)
	for node := 1; node <= 3; node++ {
		r.eventually(func() bool {
			r.growLog(node, 1)
			return len(r.files(node, "log-00000001")) == 0
		})
	}
	require.NoError(t, r.groups[1].Snapshot(t.Context()))

	// Once one node has accepted the results, the others find a majority for theirs.
	r.stop(1)
	r.disks[1].Replace(datafile.Results, nil)
	r.run(wallet{version: 1, fee: 5}, 1)
	for node := 1; node <= 3; node++ {
		r.eventually(func() bool { return r.healthMessages(node) == "" })
	}
}

func TestDisputedLogDoesNotFillTheDisk(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newMemCluster(t, 3)
	r.disks[1] = memfs.New(1 << 20)
	r.foundWallets()
	r.stop(3)
	r.run(wallet{version: 1, fee: 5}, 1, 2)
	r.requireServingWithWarning(1, 2)
	for range 1500 {
		r.eventually(func() bool {
			_, err := r.groups[2].Do(t.Context(), []byte(paddedNumber(0)))
			return err == nil
		})
	}
	require.Empty(t, r.files(1, "log-00000001"))
	require.NotEmpty(t, r.files(2, "log-00000001"))
}

func TestVersionDoesNotRiseAfterAChangedReplay(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 1)
	r.run(wallet{}, 1)
	r.do(1, "70")
	r.run(wallet{version: 1, fee: 5}, 1)
	r.awaitServing(1)
	_, err := r.groups[1].Do(t.Context(), []byte("5"))
	require.ErrorIs(t, err, ErrVersion)
	require.ErrorContains(t, err, changedReplay)

	r.run(wallet{}, 1)
	require.Equal(t, "70", r.do(1, "0"))
	r.run(wallet{version: 1}, 1)
	require.Equal(t, "75", r.do(1, "5"))
	require.Equal(t, 1, r.groups[1].Status().Version)
}

func TestVersionRisesOnceAChangedReplayIsAccepted(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 1)
	r.run(wallet{}, 1)
	r.do(1, "70")
	r.stop(1)
	r.disks[1].Replace(datafile.Results, nil)
	r.run(wallet{version: 1, fee: 5}, 1)
	require.Equal(t, "65", r.do(1, "5"))
}

func TestVersionDoesNotRiseWhileNoMajorityAgrees(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 3)
	for i, stamp := range []string{"a", "b", "c"} {
		r.mustOpen(i+1, &versionedMachine{Machine: &stampingMachine{stamp: stamp}, version: 2})
	}
	r.do(1, "1")
	r.awaitTrouble(1, "no majority")
	_, err := r.groups[1].Do(t.Context(), []byte("2"))
	require.ErrorIs(t, err, ErrVersion)
	require.Equal(t, 1, r.groups[1].Status().Version)
}
