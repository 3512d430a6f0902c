package disk

import (
	"bytes"
	"errors"
	"io/fs"
	"sync"

	"github.com/synodlab/synod/native/internal/datafile"
)

// This file keeps an open log from overwriting another disk, whose files somebody has moved or
// copied into its directory.

// otherDiskError is the error for a change to such a directory. Like a vanishedError, it counts as
// ErrNoRoom.
type otherDiskError struct{}

func (otherDiskError) Error() string {
	return "disk: the file " + datafile.Manifest + " now belongs to another disk or another user"
}

func (otherDiskError) Unwrap() error { return ErrNoRoom }

// guardedFS refuses to open a file for writing, and to change the directory, while the manifest
// names another disk.
type guardedFS struct {
	FS
	idLine []byte // the line of the manifest that names this disk

	mu sync.Mutex
	// strayID is the ID in a manifest that Open has found to contradict all other files. The log
	// may replace that manifest, once.
	strayID  ID
	occupied bool // the result of the last check that could read the manifest
}

func manifestIDLine(id ID) []byte { return []byte("\nid " + id.String() + "\n") }

// guardDirectory must be called once the log knows its ID.
func (l *Log) guardDirectory() {
	l.fs = &guardedFS{FS: l.fs, idLine: manifestIDLine(l.id), strayID: l.strayManifestID}
}

// checkOwnManifest returns an otherDiskError if the manifest names another disk.
func (l *Log) checkOwnManifest() error {
	if g, ok := l.fs.(*guardedFS); ok && errors.Is(g.check(), otherDiskError{}) {
		return otherDiskError{}
	}
	return nil
}

// osDirectory returns the directory of a log that uses the operating system's file system.
func (l *Log) osDirectory() (*osFS, bool) {
	f, ok := unguarded(l.fs).(*osFS)
	return f, ok
}

// unguarded gives access to the optional methods of dir.
func unguarded(dir FS) FS {
	if g, ok := dir.(*guardedFS); ok {
		return g.FS
	}
	return dir
}

// check returns an error unless the directory may be changed.
func (g *guardedFS) check() error {
	b, err := g.ReadFile(datafile.Manifest)
	if isDeviceError(err) { // it may be transient
		b, err = g.ReadFile(datafile.Manifest)
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case errors.Is(err, fs.ErrPermission):
		g.occupied = true // this is how a copy by root looks, so it may well be another disk
	case err != nil && !Missing(err):
		// The error shows nothing new, but a manifest on a bad block must remain replaceable.
		if damage, _ := isDamage(err); !damage && !g.occupied {
			return err
		}
	case bytes.Contains(b, g.idLine):
		g.occupied = false
		g.strayID = ID{}
	default: // the checksum has the same form in every version of the file
		g.occupied = hasValidCRCLine(b) && !bytes.Contains(b, manifestIDLine(g.strayID))
	}

	if g.occupied {
		return otherDiskError{}
	}
	return nil
}

func (g *guardedFS) Open(name string) (File, error) {
	if err := g.check(); err != nil {
		return nil, err
	}
	return g.FS.Open(name)
}

func (g *guardedFS) Create(name string, size int64) (File, error) {
	if err := g.check(); err != nil {
		return nil, err
	}
	return g.FS.Create(name, size)
}

func (g *guardedFS) Rename(old, new string) error {
	if err := g.check(); err != nil {
		return err
	}
	return g.FS.Rename(old, new)
}

func (g *guardedFS) Remove(name string) error {
	if err := g.check(); err != nil {
		return err
	}
	return g.FS.Remove(name)
}
