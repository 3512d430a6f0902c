package rsm

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// wallet adds each command to its balance, less a fee. Every command needs its version.
type wallet struct {
	balance, fee      int
	version, inEffect int
	view              func() io.WriterTo // replaces Snapshot, unless it is nil
}

func (w *wallet) Apply(_ uint64, command []byte) []byte {
	n, _ := strconv.Atoi(strings.TrimSpace(string(command)))
	w.balance += n - w.fee
	return fmt.Append(nil, w.balance)
}

func (w *wallet) Snapshot() io.WriterTo {
	if w.view != nil {
		return w.view()
	}
	return strings.NewReader(fmt.Sprint(w.balance))
}

func (w *wallet) Restore(r io.Reader) error    { _, err := fmt.Fscan(r, &w.balance); return err }
func (w *wallet) Version() int                 { return w.version }
func (w *wallet) VersionOf([]byte) (int, bool) { return w.version, true }
func (w *wallet) UseVersion(v int)             { w.inEffect = v }

// run starts or restarts nodes, each with a copy of w.
func (r memCluster) run(w wallet, nodes ...int) {
	for _, node := range nodes {
		if r.groups[node] != nil {
			r.stop(node)
		}
		r.mustOpen(node, new(w))
	}
}

func (r memCluster) awaitSnapshot(nodes ...int) {
	committed := regexp.MustCompile(`^snap-\d+$`).MatchString
	for _, node := range nodes {
		r.eventually(func() bool { return slices.ContainsFunc(r.files(node, "snap-"), committed) })
	}
}

func (r memCluster) awaitTrouble(node int, text string) {
	r.t.Helper()
	r.eventually(func() bool { return strings.Contains(r.healthMessages(node), text) })
}

// crash stops a node, and discards whatever it writes while it stops.
func (r memCluster) crash(node int) {
	crashed := r.disks[node].Copy()
	r.stop(node)
	r.disks[node] = crashed
}

func atEachVersion(t *testing.T, test func(t *testing.T, version int)) {
	t.Parallel()
	for version := range 2 {
		t.Run(fmt.Sprint("version ", version), func(t *testing.T) {
			t.Parallel()
			test(t, version)
		})
	}
}

func TestGroupKeepsItsStateWhateverMachineItIsOpenedWith(t *testing.T) {
	atEachVersion(t, func(t *testing.T, version int) {
		r := newMemCluster(t, 1)
		r.run(wallet{balance: 100, version: version}, 1)
		require.Equal(t, "70", r.do(1, "-30"))
		// Try a new default, the old one, and data that reflects the log.
		for _, balance := range []int{20, 100, 70} {
			r.crash(1)
			r.run(wallet{balance: balance, version: version}, 1)
			require.Equal(t, "70", r.do(1, "0"))
		}
	})
}

func TestFirstSnapshotHasTheVersionOfTheFirstCommand(t *testing.T) {
	t.Parallel()
	r, w := newMemCluster(t, 1), &wallet{version: 3}
	w.view = func() io.WriterTo { return strings.NewReader(fmt.Sprint(w.inEffect)) }
	r.mustOpen(1, w)
	r.do(1, "0")
	r.stop(1)
	r.disks[1].Replace(datafile.Results, nil)
	r.run(wallet{version: 3}, 1)
	require.Equal(t, "3", r.do(1, "0"))
}

func TestFounderThatMissedTheFirstCommandGetsTheInitialState(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 3)
	r.run(wallet{balance: 100}, 1, 2, 3)
	r.awaitServing(1, 2, 3)
	r.stop(3)
	r.do(1, "-30")
	r.run(wallet{balance: 20}, 3)
	r.awaitServing(3)
	require.Equal(t, "70", r.do(3, "0"))
}

func TestNewNodeGetsTheFoundersData(t *testing.T) {
	t.Parallel()
	for name, wrap := range map[string]func(*ledger) Machine{
		"on disk":   func(l *ledger) Machine { return l },
		"in memory": func(l *ledger) Machine { return memoryLedger{l} },
	} {
		for last := 2; last <= 3; last++ {
			t.Run(fmt.Sprint(name, " after commands: ", last-2), func(t *testing.T) {
				t.Parallel()
				r, own := newMemCluster(t, 2), newLedger(ledgerFile{Lines: []string{"1", "2"}})
				both := r.peers
				r.peers = map[int]string{1: both[1]}
				r.mustOpen(1, wrap(own))
				r.fill(1, 3, last)
				if name == "on disk" {
					require.Zero(t, own.snapshots.Load(), "nobody needs a copy yet")
				}
				r.peers = both
				config, cfg := r.config(2, r.disks[2].Mount())
				cfg.Join = true
				joined := newLedger(ledgerFile{})
				g, err := openGroup(config, cfg, wrap(joined))
				require.NoError(t, err)
				r.groups[2] = g
				require.Equal(t, last, r.checkLedger(2, joined))
				r.addVoters(1, 2)
				r.fill(2, last+1, last+1)

				// The founder's log alone cannot bring its data back.
				r.awaitSnapshot(1)
				r.stop(1)
				own = newLedger(ledgerFile{})
				if name == "in memory" {
					for _, file := range r.files(1, "snap-") {
						r.disks[1].Replace(file, []byte("damaged"))
					}
				}
				r.mustOpen(1, wrap(own))
				require.Equal(t, last+1, r.checkLedger(1, own))
			})
		}
	}
}

func TestFailedFirstSnapshotOnlyWarns(t *testing.T) {
	t.Parallel()
	failing := func(f writerToFunc) func() io.WriterTo { return func() io.WriterTo { return f } }
	for name, view := range map[string]func() io.WriterTo{
		"nil":         func() io.WriterTo { return nil },
		"panic":       func() io.WriterTo { panic("unimplemented") },
		"later panic": failing(func(io.Writer) (int64, error) { panic("unimplemented") }),
		"error":       failing(func(io.Writer) (int64, error) { return 0, errors.ErrUnsupported }),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newMemCluster(t, 3)
			r.run(wallet{view: view}, 1, 2, 3)
			require.Equal(t, "5", r.do(1, "5"))
			r.awaitTrouble(1, "the first snapshot could not be written")
			r.eventually(func() bool { status, _ := r.health(1); return status == http.StatusOK })
			r.stop(3)
			r.disks[3] = memfs.New(1 << 30)
			r.run(wallet{view: view}, 3)
			require.Equal(t, "6", r.do(3, "1"))
		})
	}
}

// makeOld stops a node, and removes the files that release 0.5 would not have written yet.
func (r memCluster) makeOld(node int) {
	r.stop(node)
	for _, name := range slices.Concat(r.files(node, "snap-"), r.files(node, datafile.Results),
		r.files(node, datafile.Origin)) {
		r.disks[node].Replace(name, nil)
	}
}

func TestStubThatWritesNothingLosesNoState(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 1)
	stub := wallet{view: func() io.WriterTo { return strings.NewReader("") }}
	for n := 1; n <= 4; n++ {
		r.run(stub, 1)
		require.Equal(t, fmt.Sprint(n), r.do(1, "1"))
		if n == 2 {
			r.makeOld(1)
		}
	}
}

// carelessWallet is a wallet whose Restore does nothing.
type carelessWallet struct {
	wallet
	err error
}

func (w *carelessWallet) Restore(io.Reader) error { return w.err }

func TestUnchangedProgramDoesNotDependOnItsFirstSnapshot(t *testing.T) {
	t.Parallel()
	saving := func(part func(balance int) int) func() Machine {
		return func() Machine {
			w := &wallet{balance: 100}
			w.view = func() io.WriterTo { return strings.NewReader(fmt.Sprint(part(w.balance))) }
			return w
		}
	}
	restoring := func(err error) func() Machine {
		return func() Machine { return &carelessWallet{wallet{balance: 100}, err} }
	}
	for name, machine := range map[string]func() Machine{
		"constant Snapshot":   saving(func(int) int { return 0 }),
		"incomplete Snapshot": saving(func(balance int) int { return balance % 10 }),
		"empty Restore":       restoring(nil),
		"failing Restore":     restoring(errors.ErrUnsupported),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newMemCluster(t, 1)
			for n, end := range []func(int){r.crash, r.stop, r.makeOld, r.crash, r.stop, r.stop} {
				r.mustOpen(1, machine())
				require.Equal(t, fmt.Sprint(101+n), r.do(1, "1"))
				end(1)
			}
			if name == "constant Snapshot" {
				require.Empty(t, r.files(1, "snap-"), "release 0.5 would restore it")
			}
		})
	}
}

func TestNewNodeDoesNotTakeAConstantStubForItsState(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newMemCluster(t, 2)
	stub := wallet{view: func() io.WriterTo { return strings.NewReader("0") }}
	both := r.peers
	r.peers = map[int]string{1: both[1]}
	r.run(stub, 1)
	r.do(1, "70")
	r.makeOld(1) // the founder then has no snapshot, and sends its log
	r.peers = both
	r.run(stub, 1)

	config, cfg := r.config(2, r.disks[2].Mount())
	cfg.Join = true
	g, err := openGroup(config, cfg, new(stub))
	require.NoError(t, err)
	r.groups[2] = g
	require.Equal(t, "70", r.do(2, "0"))
	// A node saves its results once its peers have confirmed them. That may take several commands,
	// because it ignores a digest that arrives before it has executed the slot.
	r.eventually(func() bool {
		r.do(2, "0")
		time.Sleep(time.Duration(base.StatusPeriod) / 3)
		return slices.Contains(r.disks[2].Names(), datafile.Results)
	})
	r.run(stub, 2)
	require.Equal(t, "70", r.do(2, "0"))
}

func TestNewNodeRestoresTheInitialStateOnlyIfItsOwnDiffers(t *testing.T) {
	t.Parallel()
	for name, machine := range map[string]Machine{
		"same state":    &carelessWallet{wallet{balance: 100}, errors.ErrUnsupported},
		"other state":   &wallet{balance: 200},
		"longer state":  &wallet{balance: 1000},
		"shorter state": &wallet{balance: 10},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newMemCluster(t, 2)
			both := r.peers
			r.peers = map[int]string{1: both[1]}
			r.run(wallet{balance: 100}, 1)
			r.do(1, "-30")
			r.peers = both
			config, cfg := r.config(2, r.disks[2].Mount())
			cfg.Join = true
			g, err := openGroup(config, cfg, machine)
			require.NoError(t, err)
			r.groups[2] = g
			require.Equal(t, "70", r.do(2, "0"))
		})
	}
}

// restoreCountingWallet is a wallet whose commands need version 1, whatever its own version is.
type restoreCountingWallet struct {
	wallet
	restores int
}

func (*restoreCountingWallet) VersionOf([]byte) (int, bool) { return 1, true }

func (w *restoreCountingWallet) Restore(r io.Reader) error {
	w.restores++
	return w.wallet.Restore(r)
}

func TestOnlyNewerCodeRestoresAnInitialStateThatItAlreadyHas(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ founder, next, restores int }{
		{1, 1, 0}, {1, 2, 1}, {2, 1, 0}, {2, 2, 0}, {2, 3, 1},
	} {
		r := newMemCluster(t, 1)
		r.mustOpen(1, &restoreCountingWallet{wallet: wallet{version: c.founder}})
		r.do(1, "70")
		r.stop(1)
		next := &restoreCountingWallet{wallet: wallet{version: c.next}}
		r.mustOpen(1, next)
		require.Equal(t, "70", r.do(1, "0"))
		require.Equal(t, c.restores, next.restores, "%+v", c)
	}
}

// stubLedger is a ledger with stubs for Snapshot and Restore.
type stubLedger struct {
	*ledger
	view io.WriterTo
}

func (l stubLedger) Snapshot() io.WriterTo { return l.view }
func (stubLedger) Restore(io.Reader) error { return nil }

func TestEmptyDatabaseGetsTheLogIfTheSnapshotHasNoBytes(t *testing.T) {
	t.Parallel()
	returning := func(err error) io.WriterTo {
		return writerToFunc(func(io.Writer) (int64, error) { return 0, err })
	}
	for name, view := range map[string]io.WriterTo{
		"empty": returning(nil), "unsupported": returning(errors.ErrUnsupported), "nil": nil,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newMemCluster(t, 3)
			for node := 1; node <= 3; node++ {
				r.mustOpen(node, stubLedger{newLedger(ledgerFile{}), view})
			}
			r.fill(1, 1, 2)
			r.awaitServing(3)
			// The node loses its database, and then its directory too.
			for _, directory := range []*memfs.Disk{r.disks[3], memfs.New(1 << 30)} {
				r.stop(3)
				r.disks[3] = directory
				empty := newLedger(ledgerFile{})
				r.mustOpen(3, stubLedger{empty, view})
				require.Equal(t, 2, r.checkLedger(3, empty))
			}
		})
	}
}

func TestUnchangedProgramSurvivesDamageToEveryFirstSnapshot(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 2)
	r.run(wallet{balance: 100}, 1, 2)
	r.do(1, "-30")
	for node := 1; node <= 2; node++ {
		r.awaitSnapshot(node)
		r.stop(node)
		r.disks[node].Replace(r.files(node, "snap-")[0], []byte("damaged"))
	}
	r.run(wallet{balance: 100}, 1, 2)
	r.awaitServing(1, 2)
	require.Equal(t, "70", r.do(2, "0"))
}

func TestRequestedSnapshotEndsTheReplayOfOldCommands(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 1)
	r.run(wallet{balance: 100}, 1)
	r.do(1, "-30")
	r.makeOld(1)
	r.run(wallet{balance: 100}, 1)
	require.NoError(t, r.groups[1].Snapshot(t.Context()))
	r.run(wallet{balance: 100, fee: 5}, 1)
	require.Equal(t, "70", r.do(1, "5"))
}

func TestExistingGroupSavesAgreedResultsAndTakesNoSnapshot(t *testing.T) {
	testenv.Slow(t)
	atEachVersion(t, func(t *testing.T, version int) {
		r := newMemCluster(t, 3)
		right := wallet{balance: 100, version: version}
		faulty := wallet{balance: 20, version: version}
		r.run(right, 1, 2, 3)
		r.do(1, "-30")
		r.awaitServing(1, 2, 3)
		for node := 1; node <= 3; node++ {
			r.makeOld(node)
		}
		r.run(right, 3)
		for node := 1; node <= 2; node++ {
			r.run(faulty, node)
			r.awaitTrouble(node, "and 3 differ in slot")
		}
		require.Never(t, func() bool { return len(r.files(1, datafile.Results)) > 0 },
			2*time.Second, 50*time.Millisecond)
		r.makeOld(2) // it may have agreed with node 1 before it was connected to node 3
		r.run(right, 1, 2)
		r.awaitServing(1, 2, 3)
		for node := 1; node <= 3; node++ {
			r.eventually(func() bool { return len(r.files(node, datafile.Results)) > 0 })
		}
		for node := 1; node <= 3; node++ {
			r.run(right, node)
			r.awaitServing(node)
			require.Empty(t, r.files(node, "snap-"))
			require.NoError(t, r.groups[node].Snapshot(t.Context()))
		}
		r.run(faulty, 1, 2, 3)
		r.awaitServing(1, 2, 3)
		for node := 1; node <= 3; node++ {
			require.Equal(t, "70", r.do(node, "0"))
		}
	})
}
