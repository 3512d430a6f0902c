package rsmtest_test

import (
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/rsm/rsmtest"
)

// stored keeps a tally in one file.
type stored struct {
	*tally
	Bookmark []byte
	path     string
}

func storedWith(bug string) func(string) (*stored, error) {
	return func(dir string) (*stored, error) {
		m := &stored{tally: tallyWith(bug)(), path: filepath.Join(dir, "state")}
		if bug == "Apply writes" {
			m.onChange = func() { _ = m.save() }
		}
		b, err := os.ReadFile(m.path)
		if errors.Is(err, fs.ErrNotExist) {
			return m, nil
		}
		if err = errors.Join(err, json.Unmarshal(b, m)); bug == "field is not loaded" {
			m.Total = 0
		}
		return m, err
	}
}

func (m *stored) save() error {
	b, _ := json.Marshal(m)
	_ = os.Remove(m.path) // some file systems would sync a file that is truncated
	return os.WriteFile(m.path, b, 0o600)
}

func (m *stored) Commit(bookmark []byte) error {
	if m.bug != "bookmark is dropped" {
		m.Bookmark = bookmark
	}
	if m.bug == "only Close writes" || m.Total%4 != 0 { // a Commit need not reach the disk
		return nil
	}
	return m.save()
}

func (m *stored) Sync() ([]byte, error) {
	if m.bug == "only Close writes" {
		return m.Bookmark, nil
	}
	return m.Bookmark, m.save()
}

func (m *stored) Close() error { return m.save() }
func (m *stored) state() any   { return []any{maps.Clone(m.Counts), m.Total} }

func TestCorrectOnDiskStateMachinePassesTheSimulation(t *testing.T) {
	t.Parallel()
	rsmtest.RunOnDisk(t, storedWith(""), words, (*stored).state)
}

func TestEachOnDiskStateMachineBugIsDiagnosed(t *testing.T) {
	t.Parallel()
	for bug, want := range map[string]string{
		"Apply writes":        `(?s)do not survive a crash.*atomically`,
		"field is not loaded": `do not survive a crash: two machines differ`,
		"only Close writes":   `do not survive a crash.*Sync had returned`,
		"bookmark is dropped": `(?s)do not survive a crash.*bookmark`,
		"field is forgotten":  `does not bring the state back`,
	} {
		t.Run(bug, func(t *testing.T) {
			require.Regexp(t, want, messageOf(t, func(t testing.TB) {
				rsmtest.RunOnDisk(t, storedWith(bug), words, (*stored).state)
			}))
		})
	}
}

func TestRunRejectsAnOnDiskStateMachineAndSuggestsRunOnDisk(t *testing.T) {
	require.Contains(t, messageOf(t, func(t testing.TB) {
		rsmtest.Run(t, func() *stored { return new(stored) }, words)
	}), "use RunOnDisk")
}
