package rsm

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// These tests follow "When results differ" in operations.md.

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
}

// newRewordedGroup returns a group whose nodes all refuse, and whose snapshots are from different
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
	r.requireRefusedReplay(1, 2, 3)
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

func TestAcceptedStateReachesEveryNodeAndSurvivesRestarts(t *testing.T) {
	testenv.Slow(t)
	atEachVersion(t, func(t *testing.T, version int) {
		r := newMemCluster(t, 3)
		r.run(wallet{version: version}, 1, 2, 3)
		for node := 1; node <= 3; node++ {
			r.do(node, "10")
			require.NoError(t, r.groups[node].Snapshot(t.Context()))
		}
		r.do(1, "40")
		r.awaitServing(1, 2, 3)

		// The nodes replay three, two and one commands, so the fee gives each another balance.
		withFee := wallet{version: version, fee: 1}
		r.run(withFee, 1, 2, 3)
		r.requireRefusedReplay(1, 2, 3)
		r.stop(3)
		r.eventually(func() bool {
			answer, err := http.Post("http://"+r.peers[2]+"/accept-state", "", nil)
			return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
		})
		r.run(withFee, 3)
		for range 2 {
			for node := 1; node <= 3; node++ {
				r.awaitServing(node)
				require.Equal(t, "68", r.do(node, "1"))
				r.eventually(func() bool { return r.healthMessages(node) == "" })
			}
			r.run(withFee, 1, 2, 3)
		}
	})
}

func TestOutvotedNodeCanHaveItsStateAccepted(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for name, wrap := range map[string]func(*ledger) Machine{
		"on disk":   func(l *ledger) Machine { return l },
		"in memory": func(l *ledger) Machine { return memoryLedger{l} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newMemCluster(t, 3)
			ledgers := map[int]*ledger{1: newLedger(ledgerFile{}), 2: newLedger(ledgerFile{})}
			ledgers[3] = newLedger(ledgerFile{})
			for node, l := range ledgers {
				r.mustOpen(node, wrap(l))
			}
			r.fill(1, 1, 1)
			const lines = 2000 // the state needs several entries
			require.NoError(t, r.groups[3].Read(t.Context(), func() {
				for n := 2; n < lines; n++ {
					ledgers[3].file.Lines = append(ledgers[3].file.Lines, fmt.Sprint(n))
				}
			}))
			r.do(1, fmt.Sprint(lines))
			r.awaitVerdict(3)

			r.eventually(func() bool { return r.groups[3].AcceptState(t.Context()) == nil })
			for node, l := range ledgers {
				require.Equal(t, lines, r.checkLedger(node, l))
				r.stop(node)
				if name == "in memory" {
					l = newLedger(ledgerFile{})
				}
				r.mustOpen(node, wrap(l))
				require.Equal(t, lines, r.checkLedger(node, l))
				r.eventually(func() bool { return r.healthMessages(node) == "" })
			}
		})
	}
}

func TestAcceptingAStateNeverDiscardsALaterCommand(t *testing.T) {
	t.Parallel()
	r, slow := newMemCluster(t, 3), new(wallet)
	r.run(wallet{}, 1, 2)
	r.mustOpen(3, slow)
	r.do(3, "70")
	require.NoError(t, r.groups[3].Read(t.Context(), func() {
		slow.view = func() io.WriterTo {
			slow.view = nil
			r.do(1, "1")
			return strings.NewReader("70")
		}
	}))
	require.ErrorIs(t, r.groups[3].AcceptState(t.Context()), ErrBusy)
	for node := 1; node <= 3; node++ {
		require.Equal(t, "71", r.do(node, "0"))
	}
}

// A pickyWallet has a Restore that can fail.
type pickyWallet struct {
	renamedWallet
	calls   int
	restore func(w *pickyWallet) error // it runs after the right Restore
}

func (w *pickyWallet) Restore(r io.Reader) error {
	w.calls++
	return errors.Join(w.renamedWallet.Restore(r), w.restore(w))
}

func TestStateThatCannotBeRestoredIsNotAccepted(t *testing.T) {
	t.Parallel()
	for name, restore := range map[string]func(*pickyWallet) error{
		"error": func(*pickyWallet) error { return errors.New("secret") },
		"panic": func(*pickyWallet) error { panic("secret") },
	} {
		t.Run(name, func(t *testing.T) {
			r := newMemCluster(t, 1)
			open := func() {
				r.mustOpen(1, &pickyWallet{renamedWallet{property: "secret"}, 0, restore})
			}
			open()
			r.do(1, "70")
			for range 2 { // a retry must not accept the damaged state
				err := r.groups[1].AcceptState(t.Context())
				require.ErrorIs(t, err, ErrInvalid)
				require.NotContains(t, err.Error(), "secret")
			}
			r.requireRefusal(base.ErrRestoreLostData, 1)
			r.stop(1)
			open()
			require.Equal(t, "70", r.do(1, "0"))
		})
	}
}

func TestNodeRefusesIfItsTrialLosesAValueAndNothingIsAccepted(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 3)
	for node := 1; node <= 2; node++ {
		r.mustOpen(node, &renamedWallet{property: "a"})
	}
	r.mustOpen(3, &pickyWallet{renamedWallet{property: "a"}, 0, func(w *pickyWallet) error {
		if w.balance != 0 {
			w.balance = 0
			r.do(1, "0") // this ends the transfer
		}
		return nil
	}})
	r.do(3, "70")
	require.ErrorIs(t, r.groups[3].AcceptState(t.Context()), ErrBusy)
	r.requireRefusal(base.ErrRestoreLostData, 3)
	require.Equal(t, "70", r.do(1, "0"))
}

func TestAcceptStateFailsIfTheNodeStillRefuses(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 1)
	r.mustOpen(1, &pickyWallet{renamedWallet{property: "a"}, 0, func(w *pickyWallet) error {
		if w.calls > 1 {
			return errors.New("only the trial succeeds")
		}
		return nil
	}})
	r.do(1, "70")
	require.ErrorIs(t, r.groups[1].AcceptState(t.Context()), base.ErrRestoreLostData)
	r.stop(1)
	r.mustOpen(1, &renamedWallet{property: "a"})
	require.Equal(t, "70", r.do(1, "0"))
}
