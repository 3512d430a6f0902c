package rsmtest_test

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/rsm/rsmtest"
)

// diskTally keeps a tally in one file.
type diskTally struct {
	*tally
	Bookmark []byte
	path     string
}

func diskTallyWithBug(bug string) func(string) (*diskTally, error) {
	return func(dir string) (*diskTally, error) {
		m := &diskTally{tally: tallyWithBug(bug)(), path: filepath.Join(dir, "state")}
		if bug == "Apply writes" {
			m.onChange = func() { _ = m.save() }
		}
		b, err := os.ReadFile(m.path)
		if errors.Is(err, fs.ErrNotExist) && os.Rename(m.path+".new", m.path) == nil {
			b, err = os.ReadFile(m.path) // save was interrupted
		}
		if errors.Is(err, fs.ErrNotExist) {
			return m, nil
		}
		err = errors.Join(err, json.Unmarshal(b, m))
		if bug == "field is not loaded" {
			m.Total = 0
		}
		return m, err
	}
}

func (m *diskTally) save() error {
	b, _ := json.Marshal(m)
	if m.bug == "Commit works in place" {
		_ = os.Truncate(m.path, 0)
		pauseAsForFsync()
	}
	err := os.WriteFile(m.path+".new", b, 0o600)
	_ = os.Remove(m.path) // some file systems would sync a file that replaces another
	return errors.Join(err, os.Rename(m.path+".new", m.path))
}

func pauseAsForFsync() { time.Sleep(2 * time.Millisecond) }

func (m *diskTally) Commit(bookmark []byte) error {
	if m.bug == "bookmark follows the data" {
		_ = m.save()
		pauseAsForFsync()
		m.Bookmark = bookmark
		return m.save()
	}
	if m.bug != "bookmark is dropped" {
		m.Bookmark = bookmark
	}
	if m.bug == "only Close writes" || m.Total%4 != 0 { // a Commit need not reach the disk
		return nil
	}
	return m.save()
}

func (m *diskTally) Sync() ([]byte, error) {
	if m.bug == "only Close writes" {
		return m.Bookmark, nil
	}
	return m.Bookmark, m.save()
}

func (m *diskTally) Restore(r io.Reader) error {
	if m.bug == "Restore works in place" {
		if err := os.Truncate(m.path, 0); err != nil {
			return err
		}
	}
	return errors.Join(m.tally.Restore(r), m.save())
}

func (m *diskTally) Close() error { return m.save() }
func (m *diskTally) state() any   { return []any{maps.Clone(m.Counts), m.Total} }

func TestCorrectOnDiskStateMachinePassesTheSimulation(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	rsmtest.RunOnDisk(t, diskTallyWithBug(""), randomCommand, (*diskTally).state)
}

func TestEachOnDiskStateMachineBugIsDiagnosed(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for bug, want := range map[string]string{
		"Apply writes":        `(?s)do not survive a crash.*atomically`,
		"field is not loaded": `do not survive a crash: two machines differ`,
		"only Close writes":   `do not survive a crash.*Sync had returned`,
		"bookmark is dropped": `(?s)do not survive a crash.*bookmark`,
		"field is forgotten":  `does not bring the state back`,
	} {
		t.Run(bug, func(t *testing.T) {
			require.Regexp(t, want, failureMessage(t, func(t testing.TB) {
				rsmtest.RunOnDisk(t, diskTallyWithBug(bug), randomCommand, (*diskTally).state)
			}))
		})
	}
}

func TestClassicBugsAreFoundByEverySeed(t *testing.T) {
	testenv.Slow(t)
	for bug, want := range map[string]string{
		"view is not frozen":     `does not bring the state back`,
		"Apply writes":           `Apply must store nothing`,
		"Restore works in place": `after a crash within Restore, opening the machine fails`,
	} {
		for _, seed := range []string{"1", "2", "3"} {
			t.Setenv("RSMTEST_SEED", seed)
			require.Regexp(t, want, failureMessage(t, func(t testing.TB) {
				rsmtest.RunOnDisk(t, diskTallyWithBug(bug), randomCommand, (*diskTally).state)
			}), "seed "+seed)
		}
	}
}

func TestCommitThatIsNotAtomicIsFound(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for bug, want := range map[string]string{
		"bookmark follows the data": `(?s)within Commit, two machines differ.*atomically`,
		"Commit works in place":     `opening the machine fails: after a crash within Commit`,
	} {
		require.Regexp(t, want, failureMessage(t, func(t testing.TB) {
			rsmtest.RunOnDisk(t, diskTallyWithBug(bug), randomCommand, (*diskTally).state)
		}))
	}
}

func TestRunRejectsAnOnDiskStateMachineAndSuggestsRunOnDisk(t *testing.T) {
	require.Contains(t, failureMessage(t, func(t testing.TB) {
		rsmtest.Run(t, func() *diskTally { return new(diskTally) }, randomCommand)
	}), "use RunOnDisk")
}
