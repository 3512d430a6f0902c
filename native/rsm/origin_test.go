package rsm

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/backup"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// replaceSnapshots stops nodes and overwrites their snapshots. Nil removes them.
func (r memCluster) replaceSnapshots(content []byte, nodes ...int) {
	for _, node := range nodes {
		if r.groups[node] != nil {
			r.awaitSnapshot(node)
			r.stop(node)
		}
		for _, name := range r.files(node, "snap-") {
			r.disks[node].Replace(name, content)
		}
	}
}

// grownGroup returns a founder that began with 100 and has spent 30, and a node that joined it.
func grownGroup(t *testing.T, version int) memCluster {
	r := newMemCluster(t, 2)
	both := r.peers
	r.peers = map[int]string{1: both[1]}
	r.run(wallet{balance: 100, version: version}, 1)
	r.do(1, "-30")
	r.awaitSnapshot(1)
	r.peers = both
	config, cfg := r.config(2, r.disks[2].Mount())
	cfg.Join = true
	g, err := openGroup(config, cfg, &wallet{version: version})
	require.NoError(t, err)
	r.groups[2] = g
	r.addVoters(1, 2)
	r.awaitServing(1, 2)
	return r
}

func TestStoredOriginFileKeepsItsFormatAndDigest(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 1)
	r.run(wallet{balance: 100}, 1)
	r.do(1, "-30")
	r.replaceSnapshots([]byte("damaged"), 1)
	written, own := r.disks[1].Stored(datafile.Origin), struct{ Disk string }{}
	require.NoError(t, json.Unmarshal(written, &own))
	stored, storedDisk := string(testenv.ReadFile(t, "testdata/ORIGIN-1")), [16]byte{1}
	require.Equal(t, stored,
		strings.Replace(string(written), own.Disk, hex.EncodeToString(storedDisk[:]), 1))

	// Without the snapshot, the node opens only if this file vouches for the machine.
	for _, useless := range [][]byte{nil, written[1:], []byte(stored)} {
		r.disks[1].Replace(datafile.Origin, useless)
		require.ErrorAs(t, r.tryOpen(1, &wallet{balance: 100}), new(*disk.CorruptError))
	}
	r.disks[1].Replace(datafile.Origin, written)
	r.run(wallet{balance: 100}, 1)
	require.Equal(t, "70", r.do(1, "0"))
}

func TestSingleNodeDoesNotRepairItsFirstSnapshotFromAnotherState(t *testing.T) {
	atEachVersion(t, func(t *testing.T, version int) {
		r := newMemCluster(t, 1)
		r.run(wallet{balance: 100, version: version}, 1)
		r.do(1, "-30")
		r.replaceSnapshots([]byte("damaged"), 1)
		for range 2 { // a supervisor tries again
			require.ErrorAs(t, r.tryOpen(1, &wallet{version: version}), new(*disk.CorruptError))
		}
		r.replaceSnapshots(nil, 1)
		r.run(wallet{balance: 100, version: version}, 1)
		require.Equal(t, "70", r.do(1, "0"))
	})
}

func TestJoinedNodeFetchesItsMissingSnapshotAgain(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := grownGroup(t, 0)
	r.replaceSnapshots(nil, 2)
	r.run(wallet{}, 2)
	r.awaitServing(1, 2)
	require.Equal(t, "70", r.do(2, "0"))
}

func TestFounderRebuildsTheFirstSnapshotForJoinedNodes(t *testing.T) {
	testenv.Slow(t)
	atEachVersion(t, func(t *testing.T, version int) {
		for _, movedAt := range [][]int{{1}, {1, 2}} {
			t.Run(fmt.Sprint("moved away at ", movedAt), func(t *testing.T) {
				t.Parallel()
				r := grownGroup(t, version)
				r.replaceSnapshots([]byte("damaged"), 1, 2)
				r.replaceSnapshots(nil, movedAt...)
				r.run(wallet{balance: 100, version: version}, 1)
				r.run(wallet{version: version}, 2)
				r.awaitServing(1, 2)
				require.Equal(t, "70", r.do(2, "0"))
			})
		}
	})
}

func TestLogBringsBackWhatALateFirstSnapshotHasDropped(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r, right := grownGroup(t, 1), wallet{balance: 100, version: 1}
	r.stop(2)
	// The founder replaces its first snapshot with a faulty one.
	r.replaceSnapshots(nil, 1, 2)
	faulty := new(right)
	faulty.view = func() io.WriterTo { return strings.NewReader(fmt.Sprint(faulty.balance / 10)) }
	r.mustOpen(1, faulty)
	r.run(right, 2)
	r.awaitServing(1, 2)
	r.run(right, 1)
	r.awaitServing(1)
	require.Equal(t, "8", r.do(1, "1"))

	r.replaceSnapshots(nil, 1, 2)
	for node := 1; node <= 2; node++ {
		r.disks[node].Replace(datafile.Results, nil)
	}
	r.run(right, 1)
	require.NoError(t, r.groups[1].Snapshot(t.Context()))
	r.run(right, 2)
	for node := 1; node <= 2; node++ {
		r.awaitServing(node)
		require.Equal(t, "71", r.do(node, "0"))
	}
}

func TestRecoveryKeepsTheInitialStateOrReportsItsLoss(t *testing.T) {
	t.Parallel()
	for _, damaged := range []bool{false, true} {
		r, next := newMemCluster(t, 1), wallet{version: 1}
		r.run(wallet{balance: 100, version: 1}, 1)
		r.do(1, "-30")
		r.awaitSnapshot(1)
		r.stop(1)
		if damaged {
			r.replaceSnapshots([]byte("damaged"), 1)
			next.balance = 100 // the operator accepts the loss, and supplies that state
		}
		s, err := backup.ReadSurvivor(base.Config{Dir: r.dir, Files: r.disks[1].Copy().Mount()})
		require.NoError(t, err)
		require.Equal(t, damaged, s.Damage != "")
		r.recoverFrom(r.disks[1])
		r.run(next, 1)
		require.Equal(t, "70", r.do(1, "0"))
	}
}

func TestVerifyPromisesNoStartWithoutTheFirstSnapshot(t *testing.T) {
	t.Parallel()
	r, dir := newMemCluster(t, 1), t.TempDir()
	r.run(wallet{balance: 100}, 1)
	r.do(1, "-30")
	r.awaitSnapshot(1)
	r.stop(1)
	for _, name := range r.disks[1].Names() {
		testenv.WriteFile(t, filepath.Join(dir, name), r.disks[1].Stored(name))
	}
	for _, intact := range []bool{true, false} {
		d, _, err := backup.Examine(dir, true, func(float64) {})
		require.NoError(t, err)
		require.Equal(t, intact, d.Starts, "%v", d.Damage)
		require.NoError(t, os.Truncate(filepath.Join(dir, r.files(1, "snap-")[0]), 1))
	}
}
