package rsm

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/datafile"
)

// These tests follow "When a restart changes results" in operations.md.

// A wordyWallet begins its results with a word, from a version on. The command "+0" needs the
// version after the wallet's, and the others need the wallet's own.
type wordyWallet struct {
	wallet
	from int
}

const neverReworded = 99

func (w *wordyWallet) Apply(slot uint64, command []byte) []byte {
	result := w.wallet.Apply(slot, command)
	if w.inEffect < w.from {
		return result
	}
	return fmt.Appendf(nil, "balance %s", result)
}

func (w *wordyWallet) Version() int { return w.version + 1 }

func (w *wordyWallet) VersionOf(command []byte) (int, bool) {
	return w.version + bytes.Count(command, []byte("+")), true
}

func (r memCluster) deployWording(version, from int) {
	for node := 1; node <= 3; node++ {
		if r.groups[node] != nil {
			r.stop(node)
		}
		r.mustOpen(node, &wordyWallet{wallet{version: version}, from})
	}
	r.awaitServing(1, 2, 3)
}

// newRewordedGroup returns a group whose nodes all warn, and whose snapshots are from different
// slots. If each accepted its own replay, their hashes would differ.
func newRewordedGroup(t *testing.T, version int) memCluster {
	r := newMemCluster(t, 3)
	r.deployWording(version, neverReworded)
	for node := 1; node <= 3; node++ {
		r.do(node, "10")
		require.NoError(t, r.groups[node].Snapshot(t.Context()))
	}
	r.do(1, "40")
	r.awaitServing(1, 2, 3)
	r.deployWording(version, 0)
	r.requireServingWithWarning(1, 2, 3)
	_, err := r.groups[1].Do(t.Context(), []byte("+0"))
	require.ErrorIs(t, err, ErrVersion)
	require.NotContains(t, err.Error(), datafile.Results)
	return r
}

func (r memCluster) requireHealthyAndReworded() {
	r.eventually(func() bool {
		_, err := r.groups[1].Do(r.t.Context(), []byte("+0"))
		return err == nil
	})
	for node := 1; node <= 3; node++ {
		require.Equal(r.t, "balance 70", r.do(node, "0"))
		r.eventually(func() bool { return r.healthMessages(node) == "" })
	}
	// Nodes need a moment to report different hashes, so compare the ones that they save.
	r.awaitServing(1, 2, 3)
	r.eventually(func() bool {
		return r.savedHash(1) == r.savedHash(2) && r.savedHash(2) == r.savedHash(3)
	})
}

func (r memCluster) savedHash(node int) string {
	saved, _ := r.disks[node].Copy().Mount().ReadFile(datafile.Results)
	_, rest, found := bytes.Cut(saved, []byte(`"hash":`))
	hash, _, _ := bytes.Cut(rest, []byte(","))
	lastSlot := fmt.Appendf(nil, `"slot":%d,`, r.groups[1].Status().Applied)
	if !found || !bytes.Contains(saved, lastSlot) {
		return fmt.Sprint("not yet saved by ", node)
	}
	return string(hash)
}

func TestRollbackAndANewVersionChangeAGroupsResults(t *testing.T) {
	testenv.Slow(t)
	atEachVersion(t, func(t *testing.T, version int) {
		r := newRewordedGroup(t, version)
		r.deployWording(version, neverReworded)
		r.deployWording(version, version+1)
		r.requireHealthyAndReworded()
	})
}

func TestSnapshotsAtOneSlotLetAGroupAcceptNewResults(t *testing.T) {
	testenv.Slow(t)
	atEachVersion(t, func(t *testing.T, version int) {
		r := newRewordedGroup(t, version)
		r.deployWording(version, neverReworded)
		for node := 1; node <= 3; node++ {
			require.NoError(t, r.groups[node].Read(t.Context(), nil))
			require.NoError(t, r.groups[node].Snapshot(t.Context()))
		}
		r.deployWording(version, 0)
		require.Equal(t, "balance 70", r.do(1, "0"))
		r.requireHealthyAndReworded()
	})
}

func TestRestoredBackupEndsAWarningThatNoRollbackCan(t *testing.T) {
	testenv.Slow(t)
	atEachVersion(t, func(t *testing.T, version int) {
		r := newRewordedGroup(t, version)
		var backup bytes.Buffer
		r.eventually(func() bool {
			backup.Reset()
			return r.groups[1].Backup(t.Context(), &backup) == nil
		})
		config := Config{Dir: t.TempDir(), Node: 1}
		require.NoError(t, Restore(t.Context(), config, &backup))
		for range 2 {
			g, err := Open(config, &wordyWallet{wallet: wallet{version: version}})
			require.NoError(t, err)
			result, err := g.Do(t.Context(), []byte("+0"))
			require.NoError(t, err)
			require.Equal(t, "balance 70", string(result))
			require.NotContains(t, fmt.Sprint(g.Status().Troubles), changedReplay)
			require.NoError(t, g.Close())
		}
	})
}
