package rsm

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// requireCureByRollback restarts nodes with the right code, and expects a balance of 70.
func (r memCluster) requireCureByRollback(version int, nodes ...int) {
	r.run(wallet{version: version}, nodes...)
	for _, node := range nodes {
		r.awaitServing(node)
		require.Equal(r.t, "70", r.do(node, "0"))
		r.eventually(func() bool { return r.healthMessages(node) == "" })
	}
}

func TestNewDiskDoesNotVouchForAChangedReplay(t *testing.T) {
	testenv.Slow(t)
	atEachVersion(t, func(t *testing.T, version int) {
		r, faulty := newMemCluster(t, 3), wallet{version: version, fee: 5}
		r.foundWallets(version)
		r.run(faulty, 1, 2, 3)
		r.stop(3)
		r.disks[3] = memfs.New(1 << 30)
		r.run(faulty, 3)
		r.awaitTrouble(3, changedReplay)
		r.eventually(func() bool { return r.groups[3].ReadStale(t.Context(), nil) == nil })
		r.run(faulty, 3)
		r.requireRefusedReplay(1, 2, 3)
		r.run(wallet{version: version}, 1, 2)
		r.eventually(func() bool { return r.groups[1].Replace(t.Context(), 3) == nil })
		r.requireCureByRollback(version, 1, 2, 3)
	})
}

func TestNewDiskIsClearedByAnUnaffectedPeer(t *testing.T) {
	testenv.Slow(t)
	atEachVersion(t, func(t *testing.T, version int) {
		r := newMemCluster(t, 3)
		r.foundWallets(version)
		r.stop(3)
		r.run(wallet{version: version, fee: 5}, 1)
		r.disks[3] = memfs.New(1 << 30)
		r.run(wallet{version: version}, 3)
		r.eventually(func() bool { return r.groups[2].Replace(t.Context(), 3) == nil })
		r.awaitServing(3)
		r.requireRefusedReplay(1)
	})
}

// A renamedWallet saves its balance as a JSON property. It ignores other properties.
type renamedWallet struct {
	wallet
	property string
	extra    map[string]int // further properties that it saves
}

func (w *renamedWallet) Snapshot() io.WriterTo {
	saved := map[string]int{w.property: w.balance}
	maps.Copy(saved, w.extra)
	b, _ := json.Marshal(saved)
	return bytes.NewReader(b)
}

func (w *renamedWallet) Restore(r io.Reader) error {
	var saved map[string]int
	err := json.NewDecoder(r).Decode(&saved)
	w.balance = saved[w.property]
	return err
}

// savedWallet returns a stopped node whose snapshot has a balance of 70, and no later command.
func savedWallet(t *testing.T, version int) memCluster {
	r := newMemCluster(t, 1)
	r.mustOpen(1, &renamedWallet{wallet: wallet{version: version}, property: "secret"})
	r.do(1, "70")
	require.NoError(t, r.groups[1].Snapshot(t.Context()))
	r.stop(1)
	return r
}

func TestRenamedPropertyIsRefusedUntilTheRollback(t *testing.T) {
	atEachVersion(t, func(t *testing.T, version int) {
		r := savedWallet(t, version)
		for range 2 {
			r.mustOpen(1, &renamedWallet{wallet: wallet{version: version}, property: "other"})
			r.requireRefusal(base.ErrRestoreLostData, 1)
			require.NotContains(t, r.healthMessages(1), "secret")
			r.stop(1)
		}
		r.mustOpen(1, &renamedWallet{wallet: wallet{version: version}, property: "secret"})
		require.Equal(t, "70", r.do(1, "0"))
	})
}

func TestAddedPropertyIsNoDifference(t *testing.T) {
	atEachVersion(t, func(t *testing.T, version int) {
		r := savedWallet(t, version)
		r.mustOpen(1, &renamedWallet{wallet{version: version}, "secret", map[string]int{"new": 5}})
		require.Equal(t, "70", r.do(1, "0"))
		require.Empty(t, r.healthMessages(1))
	})
}

func TestRollbackOfAnAddedPropertyServes(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 1)
	r.mustOpen(1, &renamedWallet{property: "a", extra: map[string]int{"new": 5}})
	r.do(1, "70")
	require.NoError(t, r.groups[1].Snapshot(t.Context()))
	r.stop(1)

	r.mustOpen(1, &renamedWallet{property: "a"})
	require.NoError(t, r.groups[1].Read(t.Context(), nil))
	require.Equal(t, "70", r.do(1, "0"))
	require.Empty(t, r.healthMessages(1))
}

func TestValueThatRestoreEmptiesOnPurposeCanBeAccepted(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 3)
	restartAll := func() {
		for node := 1; node <= 3; node++ {
			if r.groups[node] != nil {
				r.stop(node)
			}
			r.mustOpen(node, newCountingWallet())
		}
	}
	restartAll()
	for node := 1; node <= 3; node++ {
		r.do(node, "20")
		require.NoError(t, r.groups[node].Snapshot(t.Context()))
	}
	r.do(1, "10") // the replay fills the value again
	restartAll()
	r.requireRefusal(base.ErrRestoreLostData, 1, 2, 3)

	require.NoError(t, r.groups[1].AcceptState(t.Context()))
	for range 2 {
		r.awaitServing(1, 2, 3)
		require.Equal(t, "70", r.do(2, "0"))
		restartAll()
	}
}

// A countingWallet saves the number of its commands, which Restore resets on purpose.
type countingWallet struct{ renamedWallet }

func newCountingWallet() *countingWallet {
	return &countingWallet{renamedWallet{property: "a", extra: map[string]int{"commands": 0}}}
}

func (w *countingWallet) Restore(r io.Reader) error {
	w.extra = map[string]int{"commands": 0}
	return w.renamedWallet.Restore(r)
}

func (w *countingWallet) Apply(slot uint64, command []byte) []byte {
	w.extra = map[string]int{"commands": w.extra["commands"] + 1}
	return w.renamedWallet.Apply(slot, command)
}

// clearMustRoundTrip makes the snapshots of a stopped node look like those of release 0.12.
func (r memCluster) clearMustRoundTrip(node int) {
	files := disk.SnapshotsIn(r.disks[node].Mount())
	numbers, err := files.List()
	require.NoError(r.t, err)
	for _, number := range numbers {
		in, err := files.Open(number)
		require.NoError(r.t, err)
		var data []byte
		state, err := snapshot.Read(in, func(rest io.Reader) (image base.Image, err error) {
			data, err = io.ReadAll(rest)
			return image, err
		})
		require.NoError(r.t, errors.Join(err, in.Close()))

		state.Record.Ballot = 0
		state.Frozen = bytes.NewReader(data)
		out, err := files.Create(number)
		require.NoError(r.t, err)
		require.NoError(r.t, state.Encode(out, nil))
		require.NoError(r.t, out.Commit())
	}
}

func TestResetValueIsOnlyReportedAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 1)
	r.mustOpen(1, newCountingWallet())
	r.do(1, "70")
	require.NoError(t, r.groups[1].Snapshot(t.Context()))
	r.stop(1)
	r.clearMustRoundTrip(1)

	for range 3 {
		r.mustOpen(1, newCountingWallet())
		require.Equal(t, "70", r.do(1, "0"))
		r.awaitTrouble(1, "lacks data of the snapshot")
		require.NoError(t, r.groups[1].Snapshot(t.Context()))
		r.stop(1)
	}

	r.mustOpen(1, &renamedWallet{property: "a"})
	require.NoError(t, r.groups[1].AcceptState(t.Context()))
	r.eventually(func() bool { return r.healthMessages(1) == "" })
	require.Equal(t, "70", r.do(1, "0"))
}

func TestOutvotedNodeWithoutVersionsStaysOutUntilItsCodeIsCorrected(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newMemCluster(t, 3)
	r.foundWallets(0)
	require.NoError(t, r.groups[3].Snapshot(t.Context()))
	r.run(wallet{fee: 5}, 3) // no command follows the snapshot, so the replay shows nothing
	r.awaitServing(3)
	r.do(1, "0")
	r.awaitVerdict(3)

	// If node 3 fell behind the peers' snapshots, it would get their state, which ends its verdict.
	awaitNode3 := func(peer int) {
		r.eventually(func() bool {
			return r.groups[3].Status().Applied >= r.groups[peer].Status().Applied
		})
	}
	for range 20 {
		r.growLog(1, 1)
		awaitNode3(1)
	}

	// The hashes match, and after these restarts no peer has a digest that says otherwise.
	for node := 1; node <= 2; node++ {
		r.awaitServing(node)
		awaitNode3(node)
		require.NoError(t, r.groups[node].Snapshot(t.Context()))
		r.run(wallet{}, node)
	}
	r.run(wallet{fee: 5}, 3)
	r.awaitServing(1, 2)
	require.Never(t, func() bool { return r.groups[3].Read(t.Context(), nil) == nil },
		7*time.Second, 50*time.Millisecond)
	r.requireRefusal(base.ErrAstray, 3)

	r.requireCureByRollback(0, 3)
}

func TestReadInFlightSeesNothingOfAStateThatIsFoundToBeWrong(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 3)
	r.foundWallets(0)
	require.NoError(t, r.groups[3].Snapshot(t.Context()))
	r.run(wallet{fee: 5}, 3)
	r.do(1, "0")

	// Each read holds the machine until the verdict, so the second one is admitted before it.
	g, results := r.groups[3], make(chan error)
	r.eventually(func() bool { return g.Status().Applied == r.groups[1].Status().Applied })
	var calls atomic.Int32
	for range 2 {
		go func() {
			results <- g.Read(t.Context(), func() {
				calls.Add(1)
				for g.engine.CheckState() == nil && t.Context().Err() == nil {
					time.Sleep(time.Millisecond)
				}
			})
		}()
	}
	require.ErrorIs(t, errors.Join(<-results, <-results), base.ErrAstray)
	require.LessOrEqual(t, calls.Load(), int32(1))
}
