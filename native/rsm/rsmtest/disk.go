package rsmtest

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"os"
	"testing/fstest"
)

const losesCommit = "the machine's files do not survive a crash"

// dirContents is a copy of a machine's directory, by path.
type dirContents fstest.MapFS

// write copies the files into a new temporary directory.
func (f dirContents) write() (dir string, err error) {
	if dir, err = os.MkdirTemp("", "rsmtest"); err != nil {
		return "", err
	}
	return dir, os.CopyFS(dir, fstest.MapFS(f))
}

// readFiles copies a directory. A database may change its files in the background, so it reads them
// until two passes agree.
func readFiles(dir fs.FS) (dirContents, error) {
	same := func(a, b *fstest.MapFile) bool { return bytes.Equal(a.Data, b.Data) }
	for last := dirContents(nil); ; {
		next := dirContents{}
		err := fs.WalkDir(dir, ".", func(path string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			if next[path] = (&fstest.MapFile{Mode: d.Type()}); !d.IsDir() {
				next[path].Data, err = fs.ReadFile(dir, path)
			}
			return err
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) || maps.EqualFunc(last, next, same) {
			return next, err
		}
		last = next
	}
}

// A crashImage is a state in which a crash may leave a machine's directory: its files at some
// moment since the last Sync.
type crashImage struct {
	files     dirContents
	synced    uint64 // the number of commands that Sync has made durable
	restoring bool   // a Restore is not durable yet, so the files may hold anything
}

// captureCrashImage makes the current files the ones that the node finds after a crash.
func (m *checkedMachine) captureCrashImage() {
	if !m.onDisk {
		return
	}
	m.s.call("copying the machine's files", func() (err error) {
		m.image.restoring = m.restoring
		m.image.files, err = readFiles(os.DirFS(m.dir))
		return err
	})
}

// checkFiles checks that a machine that has just been opened holds the state that its bookmark
// names, and has lost nothing that it had synced.
func (m *checkedMachine) checkFiles() {
	if m.restoring = m.image.restoring; m.restoring {
		return // the node must repeat the Restore
	}
	bookmark := m.sync()
	at, known := m.s.bookmarks[string(bookmark)]
	m.applied = at.applied
	m.UseVersion(at.version)
	switch {
	case !known:
		m.s.fail(losesCommit, "Sync returns the bookmark %x, which Commit never received", bookmark)
	case m.applied < m.image.synced:
		m.s.fail(losesCommit, "the bookmark is that of command %d, but Sync had returned after "+
			"command %d", m.applied, m.image.synced)
	default:
		if diff := m.difference(); diff != "" {
			m.failAs(losesCommit, diff, "The second was opened from its files. Commit must store "+
				"the whole batch and the bookmark atomically, and Apply must store nothing.")
		}
	}
	m.UseVersion(0) // as in a new process, the node has to announce the version
}

// A position identifies the state that a bookmark names.
type position struct {
	applied uint64
	version int
}

// checkedDiskMachine adds the methods of rsm.DiskMachine to checked.
type checkedDiskMachine struct{ *checkedMachine }

func (m checkedDiskMachine) Commit(bookmark []byte) error {
	m.s.bookmarks[string(bookmark)] = position{m.applied, m.version}
	m.commit(bookmark)
	m.committed = true
	return nil
}

func (m checkedDiskMachine) Sync() ([]byte, error) {
	bookmark := m.sync()
	if m.committed {
		m.restoring, m.image.synced = false, m.applied
		if at, known := m.s.bookmarks[string(bookmark)]; !known || len(bookmark) == 0 ||
			at.applied != m.applied {
			m.s.fail(losesCommit, "Sync does not return the bookmark of the last Commit")
		}
	}
	m.captureCrashImage()
	return bookmark, nil
}
