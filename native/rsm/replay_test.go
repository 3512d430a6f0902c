package rsm

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/backup"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/health"
)

const changedReplay = "differ after a restart"

// requireRefusal checks that nodes give only stale reads from their states, and that they say why.
func (r memCluster) requireRefusal(cause error, nodes ...int) {
	r.t.Helper()
	for _, node := range nodes {
		g, ctx := r.groups[node], r.t.Context()
		_, err := g.doHere(ctx, []byte("0"))
		for _, err := range []error{err, g.Read(ctx, nil), g.Snapshot(ctx),
			g.backUpHere(ctx, io.Discard)} {
			require.ErrorIs(r.t, err, cause)
			require.ErrorIs(r.t, err, ErrNoLeader)
		}
		r.eventually(func() bool { return g.ReadStale(ctx, nil) == nil })
		r.awaitTrouble(node, "serves no clients")
		if r.peers != nil {
			status, _ := r.health(node)
			require.Equal(r.t, http.StatusServiceUnavailable, status)
		}
	}
}

func (r memCluster) requireRefusedReplay(nodes ...int) {
	r.t.Helper()
	r.requireRefusal(base.ErrReplayChanged, nodes...)
}

func TestChangedReplayIsReportedUntilTheRollback(t *testing.T) {
	atEachVersion(t, func(t *testing.T, version int) {
		r := newMemCluster(t, 1)
		r.run(wallet{version: version}, 1)
		r.do(1, "70")
		for range 2 {
			r.run(wallet{version: version, fee: 5}, 1)
			r.requireRefusedReplay(1)
		}
		r.run(wallet{version: version}, 1)
		require.Equal(t, "70", r.do(1, "0"))
		require.NotContains(t, r.healthMessages(1), changedReplay)
	})
}

func TestResultsAfterANewSnapshotStayProtected(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r, m := newMemCluster(t, 1), new(wallet)
	r.mustOpen(1, m)
	r.do(1, "70")

	// The snapshot ends only after the digest of a later command has been saved.
	began, resume := make(chan struct{}), make(chan struct{})
	require.NoError(t, r.groups[1].Read(t.Context(), func() {
		m.view = func() io.WriterTo {
			m.view = nil
			view := m.Snapshot()
			close(began)
			return writerToFunc(func(w io.Writer) (int64, error) {
				<-resume
				return view.WriteTo(w)
			})
		}
	}))
	written := make(chan error)
	go func() { written <- r.groups[1].Snapshot(t.Context()) }()
	<-began
	r.do(1, "1")
	time.Sleep(3 * time.Duration(base.StatusPeriod))
	close(resume)
	require.NoError(t, <-written)

	r.run(wallet{fee: 5}, 1)
	r.requireRefusedReplay(1)
}

// ledgerAtVersion1 is a ledger whose commands all need version 1.
type ledgerAtVersion1 struct{ *ledger }

func (ledgerAtVersion1) Version() int                 { return 1 }
func (ledgerAtVersion1) VersionOf([]byte) (int, bool) { return 1, true }
func (ledgerAtVersion1) UseVersion(int)               {}

func TestRefusalOutlastsARestartOnlyIfTheChangedStateIsStored(t *testing.T) {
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
	t.Run("not by a repair", func(t *testing.T) {
		r := prepare(t)
		r.disks[1].Replace(disk.SnapshotName(2), []byte("damaged"))
		for range 2 {
			r.run(wallet{version: 1, fee: 5}, 1)
			r.requireRefusedReplay(1)
		}
		r.run(wallet{version: 1}, 1)
		require.Equal(t, "71", r.do(1, "0"))
	})
	t.Run("by a machine on disk", func(t *testing.T) {
		r, l := prepare(t), newLedger(ledgerFile{})
		r.replaceSnapshots(nil, 1)
		for range 2 {
			r.mustOpen(1, ledgerAtVersion1{l}) // its results are not a wallet's
			r.requireRefusedReplay(1)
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
	r.requireRefusedReplay(1)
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

// foundWallets starts three wallets, and pays in 70 after their first snapshots.
func (r memCluster) foundWallets(version int) {
	r.run(wallet{version: version}, 1, 2, 3)
	r.eventually(func() bool {
		return r.groups[1].engine.UseLevel(r.t.Context(), uint16(version)) == nil
	})
	r.do(1, "0")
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
	atEachVersion(t, func(t *testing.T, version int) {
		r := newMemCluster(t, 3)
		r.foundWallets(version)
		r.run(wallet{version: version, fee: 5}, 1, 2)
		r.requireRefusedReplay(1, 2)
		r.eventually(func() bool { return r.leader() == 3 })
		r.growLog(3, 20)
		for node := 1; node <= 2; node++ {
			r.awaitTrouble(3, fmt.Sprint("nodes ", node, " and 3 differ"))
			require.Equal(t, "70", r.do(3, "0"))
			require.NoError(t, r.groups[3].Backup(t.Context(), io.Discard))
			require.NotContains(t, r.healthMessages(node), health.Diverged.New().Do)
			r.run(wallet{version: version}, node)
			r.awaitServing(node)
			require.Equal(t, "70", r.do(node, "0"))
		}
	})
}

func TestFaultyDeployToAllNodesAtOnceStopsThemUntilTheRollback(t *testing.T) {
	atEachVersion(t, func(t *testing.T, version int) {
		r := newMemCluster(t, 3)
		r.foundWallets(version)
		for node := 1; node <= 3; node++ {
			r.stop(node)
		}
		r.run(wallet{version: version, fee: 5}, 1, 2, 3)
		r.requireRefusedReplay(1, 2, 3)

		address := "http://" + r.peers[1] + backup.Path
		require.ErrorIs(t, r.groups[1].Backup(t.Context(), io.Discard), base.ErrReplayChanged)
		status, body := get(t, http.DefaultClient, address+"?"+backup.ForwardQuery)
		require.Equal(t, http.StatusServiceUnavailable, status, body)
		status, body = get(t, http.DefaultClient, address+"?"+backup.StaleQuery)
		require.Equal(t, http.StatusOK, status, body)

		r.requireCureByRollback(version, 1, 2, 3)
	})
}

// doublingLedger is a ledger that stores each command twice.
type doublingLedger struct{ *ledger }

func (l doublingLedger) Apply(slot uint64, command []byte) []byte {
	l.ledger.Apply(slot, command)
	return l.ledger.Apply(slot, command)
}

func TestChangedDatabaseIsRefusedUntilItIsDeleted(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newMemCluster(t, 3)
	l := newLedger(ledgerFile{})
	r.mustOpen(1, newLedger(ledgerFile{}))
	r.mustOpen(2, newLedger(ledgerFile{}))
	r.mustOpen(3, l)
	r.fill(3, 1, 1)
	var beforeCrash ledgerFile
	require.NoError(t, r.groups[3].Read(t.Context(), func() { beforeCrash = l.file }))
	require.NoError(t, r.groups[3].Snapshot(t.Context()))
	r.fill(3, 2, 2)
	r.stop(3)

	l = newLedger(beforeCrash)
	r.mustOpen(3, doublingLedger{l})
	r.requireRefusedReplay(3)
	r.stop(3)
	r.mustOpen(3, newLedger(l.file))
	require.Never(t, func() bool { return r.groups[3].Read(t.Context(), nil) == nil },
		7*time.Second, 50*time.Millisecond, "equal hashes say nothing about this data")
	r.stop(3)

	l = newLedger(ledgerFile{})
	r.mustOpen(3, l)
	require.Equal(t, 2, r.checkLedger(3, l))
}

func TestVersionDoesNotRiseAfterAChangedReplay(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 1)
	r.run(wallet{}, 1)
	r.do(1, "70")
	r.run(wallet{version: 1, fee: 5}, 1)
	r.requireRefusedReplay(1)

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
	r.run(wallet{version: 1, fee: 5}, 1)
	require.NoError(t, r.groups[1].AcceptState(t.Context()))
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
