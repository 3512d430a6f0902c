package rsm

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

var faultyWallet = wallet{version: 1, fee: 5}

// requireCureByRollback restarts nodes with the right code, and expects a balance of 70.
func (r memCluster) requireCureByRollback(nodes ...int) {
	r.run(wallet{version: 1}, nodes...)
	for _, node := range nodes {
		r.awaitServing(node)
		require.Equal(r.t, "70", r.do(node, "0"))
		r.eventually(func() bool { return r.healthMessages(node) == "" })
	}
}

func TestNewDiskDoesNotVouchForAChangedReplay(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newMemCluster(t, 3)
	r.foundWallets()
	r.run(faultyWallet, 1, 2, 3)
	r.stop(3)
	r.disks[3] = memfs.New(1 << 30)
	r.run(faultyWallet, 3)
	r.requireServingWithWarning(3)
	r.eventually(func() bool { return r.groups[1].Replace(t.Context(), 3) == nil })
	r.run(faultyWallet, 3)
	r.requireServingWithWarning(1, 2, 3)
	require.ErrorIs(t, r.groups[3].Snapshot(t.Context()), base.ErrReplayChanged)
	r.requireCureByRollback(1, 2, 3)
}

func TestNewDiskIsClearedByAnUnaffectedPeer(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newMemCluster(t, 3)
	r.foundWallets()
	r.stop(3) // first, so that only the new disk can help to contradict node 1
	r.run(faultyWallet, 1)
	r.disks[3] = memfs.New(1 << 30)
	r.run(wallet{version: 1}, 3)
	r.eventually(func() bool { return r.groups[2].Replace(t.Context(), 3) == nil })
	r.requireRefusedReplay(1)
	require.NotContains(t, r.healthMessages(3), changedReplay)
}

func TestKeptLogDoesNotUseUpTheTimeForARollback(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, down := range []bool{false, true} {
		t.Run(fmt.Sprint("node 3 is down: ", down), func(t *testing.T) {
			t.Parallel()
			r := newMemCluster(t, 3)
			r.foundWallets()
			r.stop(3)
			r.run(faultyWallet, 1, 2)
			r.growLog(1, 20)
			if !down {
				r.run(faultyWallet, 1) // the replay counts the whole log again
				r.run(wallet{version: 1}, 3)
				r.awaitServing(1, 3)
				r.eventually(func() bool {
					err := r.groups[1].Backup(t.Context(), io.Discard)
					return errors.Is(err, base.ErrReplayChanged)
				})
				r.stop(3)
			}
			// Now no node has the earlier state, so the others stop keeping their logs.
			r.disks[3] = memfs.New(1 << 30)
			r.run(faultyWallet, 3)
			r.requireServingWithWarning(3)
			r.eventually(func() bool { return r.groups[1].Replace(t.Context(), 3) == nil })
			r.run(wallet{version: 1}, 1, 2)
			for node := 1; node <= 2; node++ {
				r.awaitServing(node)
				require.Equal(t, "70", r.do(node, "0"))
			}
		})
	}
}

func TestSnapshotInAShutdownHookDoesNotPreventARollback(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 1)
	r.run(wallet{version: 1}, 1)
	r.do(1, "70")
	r.run(faultyWallet, 1)
	r.requireServingWithWarning(1)
	require.ErrorIs(t, r.groups[1].Snapshot(t.Context()), base.ErrReplayChanged)
	require.NoError(t, r.groups[1].Backup(t.Context(), io.Discard))
	r.requireCureByRollback(1)
}

func TestRemovingTheNewestSnapshotCompletesALateRollback(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 1)
	r.run(wallet{version: 1}, 1)
	r.do(1, "70")
	r.run(faultyWallet, 1)
	r.growLog(1, 10)
	r.eventually(func() bool {
		names := r.files(1, "snap-")
		return len(names) == 2 && len(names[0]) == len(names[1]) // neither is temporary
	})
	r.run(wallet{version: 1}, 1)
	r.requireServingWithWarning(1)
	require.NotEqual(t, "70", r.do(1, "0"))
	require.ErrorIs(t, r.groups[1].Snapshot(t.Context()), base.ErrReplayChanged)

	r.stop(1)
	r.disks[1].Replace(slices.Max(r.files(1, "snap-")), nil)
	r.requireCureByRollback(1)
}
