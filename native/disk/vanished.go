package disk

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/synodlab/synod/native/internal/datafile"
)

// This file handles a directory that is deleted, moved, replaced or unmounted while its log is
// open. The log finds its files by name, so it must change nothing until the name is its own again.

// vanishedError is the error for a change to such a directory. Like a full disk, it leaves the log
// unchanged and may go away, so it counts as ErrNoRoom.
type vanishedError struct {
	dir     string
	statErr error // the error of the check, if that has failed
}

func (e vanishedError) Error() string {
	if e.statErr != nil && !Missing(e.statErr) {
		return fmt.Sprintf("disk: cannot check that %s is still in place: %v", e.dir, e.statErr)
	}
	return "disk: " + e.dir + " has been deleted, moved, replaced or unmounted"
}

func (vanishedError) Unwrap() error { return ErrNoRoom }

// pin remembers the directory that now has f's name. It stays open, so that no other directory can
// get its inode number.
func (f *osFS) pin() error {
	dir, err := os.Open(f.dir)
	if err != nil {
		return err
	}
	f.resolvedDir, _ = filepath.EvalSymlinks(f.dir) // only RecreateDirectory needs it
	if old := f.pinned.Swap(dir); old != nil {
		_ = old.Close() // it was only used for Stat
	}
	return nil
}

// checkPresent returns a vanishedError unless f's name certainly still leads to the pinned
// directory, and that has not passed to another process.
func (f *osFS) checkPresent() error {
	pinned := f.pinned.Load()
	if pinned == nil {
		return nil
	}

	own, err := pinned.Stat()
	if err != nil || f.takenOver.Load() {
		return vanishedError{f.dir, err}
	}
	named, err := os.Stat(f.dir)
	if err != nil || !os.SameFile(own, named) {
		return vanishedError{f.dir, err}
	}
	return nil
}

// ifPresent makes a change unless the directory has vanished.
func (f *osFS) ifPresent(change func() error) error {
	if err := f.checkPresent(); err != nil {
		return err
	}

	err := change()
	if Missing(err) && f.checkPresent() != nil { // it has vanished in between
		return vanishedError{f.dir, err}
	}
	return err
}

// CheckDirectory reports whether the log's directory still has the name under which it was opened
// and has not received the manifest of another disk. Otherwise the log opens, creates, renames and
// removes nothing under that name, and such attempts fail with ErrNoRoom. The directory may then
// still exist elsewhere, unless deleted is true.
func (l *Log) CheckDirectory() (present, deleted bool) {
	f, ok := l.osDirectory()
	if !ok || f.checkPresent() == nil {
		return l.checkOwnManifest() == nil, false
	}
	return false, isUnlinked(f.pinned.Load())
}

// RecreateDirectory gives the log a new directory in place of one that has vanished, unless another
// log is there now. Every file is then missing, and the caller must replace them as after damage.
// If the old directory still exists, the two have the same ID, and only one may ever be used.
func (l *Log) RecreateDirectory() error {
	f, ok := l.osDirectory()
	if !ok {
		return l.checkOwnManifest()
	}

	// The name may be a symbolic link, whose target has been deleted.
	if err := makeDir(filepath.Clean(f.dir)); err != nil && makeDir(f.resolvedDir) != nil {
		return err
	}

	names, err := f.List()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(names, datafile.IsData) {
		return fmt.Errorf("disk: %s now holds other data, which must not be overwritten", f.dir)
	}

	// Lock it first, because another process may be about to create a log there.
	if k, ok := l.dirLock.(*directoryLock); ok {
		if err := k.acquire(); err != nil {
			return err
		}
	}
	return f.pin()
}
