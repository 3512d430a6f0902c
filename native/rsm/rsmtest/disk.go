package rsmtest

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"os"
	"testing/fstest"
)

const failureLostCommit = "the machine's files do not survive a crash"

// dirContents is a copy of a machine's directory, by path.
type dirContents fstest.MapFS

// writeToTempDir copies the files into a new temporary directory.
func (c dirContents) writeToTempDir() (dir string, err error) {
	if dir, err = os.MkdirTemp("", "rsmtest"); err != nil {
		return "", err
	}
	return dir, os.CopyFS(dir, fstest.MapFS(c))
}

func (c dirContents) equal(other dirContents) bool {
	return maps.EqualFunc(c, other, func(a, b *fstest.MapFile) bool {
		return bytes.Equal(a.Data, b.Data)
	})
}

// readDirContents copies a directory. A database may change its files in the background, so it
// reads them until two passes agree.
func readDirContents(dir fs.FS) (dirContents, error) {
	for last := dirContents(nil); ; {
		next := dirContents{}
		err := fs.WalkDir(dir, ".", func(path string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			next[path] = (&fstest.MapFile{Mode: d.Type()})
			if !d.IsDir() {
				next[path].Data, err = fs.ReadFile(dir, path)
			}
			return err
		})
		if (err != nil && !errors.Is(err, fs.ErrNotExist)) || last.equal(next) {
			return next, err
		}
		last = next
	}
}

// A crashImage is a state in which a crash may leave a machine's directory: its files at some
// moment since the last Sync.
type crashImage struct {
	files              dirContents
	syncedCommands     uint64 // the number of commands that Sync has made durable
	hasUnsyncedRestore bool   // a Restore is not durable yet, so the files may hold anything
}

// captureCrashImage makes the current files the ones that the node finds after a crash.
func (m *checkedMachine) captureCrashImage() {
	if !m.storesStateOnDisk {
		return
	}
	m.sim.callUserCode("copying the machine's files", func() (err error) {
		m.crashImage.hasUnsyncedRestore = m.hasUnsyncedRestore
		m.crashImage.files, err = readDirContents(os.DirFS(m.dir))
		return err
	})
}

// checkStateAfterCrash checks that a machine that has just been opened holds the state that its
// bookmark names, and has lost nothing that it had synced.
func (m *checkedMachine) checkStateAfterCrash() {
	m.hasUnsyncedRestore = m.crashImage.hasUnsyncedRestore
	if m.hasUnsyncedRestore {
		return // the node must repeat the Restore
	}

	bookmark := m.sync()
	at, known := m.sim.positionsByBookmark[string(bookmark)]
	m.appliedCount = at.appliedCount
	m.UseVersion(at.version)

	switch {
	case !known:
		m.sim.fail(failureLostCommit, "Sync returns the bookmark %x, which Commit never received",
			bookmark)
	case m.appliedCount < m.crashImage.syncedCommands:
		m.sim.fail(failureLostCommit,
			"the bookmark is that of command %d, but Sync had returned after command %d",
			m.appliedCount, m.crashImage.syncedCommands)
	default:
		if diff := m.diffFromReference(); diff != "" {
			m.reportNamedDivergence(failureLostCommit, diff,
				"The second was opened from its files. "+
					"Commit must store the whole batch and the bookmark atomically, and Apply must store nothing.")
		}
	}

	m.UseVersion(0) // as in a new process, the node has to announce the version
}

// An appliedPosition identifies the state that a bookmark names.
type appliedPosition struct {
	appliedCount uint64
	version      int
}

// checkedOnDiskMachine adds the methods of rsm.DiskMachine to checkedMachine.
type checkedOnDiskMachine struct{ *checkedMachine }

func (m checkedOnDiskMachine) Commit(bookmark []byte) error {
	m.sim.positionsByBookmark[string(bookmark)] = appliedPosition{m.appliedCount, m.version}
	m.commit(bookmark)
	m.committedSinceRestore = true
	return nil
}

func (m checkedOnDiskMachine) Sync() ([]byte, error) {
	bookmark := m.sync()
	if m.committedSinceRestore {
		m.hasUnsyncedRestore = false
		m.crashImage.syncedCommands = m.appliedCount
		if at, known := m.sim.positionsByBookmark[string(bookmark)]; !known || len(bookmark) == 0 ||
			at.appliedCount != m.appliedCount {
			m.sim.fail(failureLostCommit, "Sync does not return the bookmark of the last Commit")
		}
	}
	m.captureCrashImage()
	return bookmark, nil
}
