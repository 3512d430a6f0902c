package storage

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/health"
)

// This file notices that the data directory has vanished, or has received another disk's files. The
// node then writes nothing until the directory is its own again.
//
// The exception is the only voter of a cluster, if it has no connected peers. It recreates a
// deleted directory from memory, and keeps serving. It waits for a moved directory to return, and
// recreates that only when it stops. It never does so if another directory with data has taken the
// name.

// A directoryLoss is a reason why the data directory is no longer this node's.
type directoryLoss struct {
	err    error
	advice string
}

var (
	directoryVanished = &directoryLoss{
		errors.New("the data directory has been deleted, moved, replaced or unmounted, or cannot be looked up"),
		"it resumes once the same directory is back in place. " + backupAdvice,
	}
	directoryOccupied = &directoryLoss{
		errors.New("the data directory or its file DISK has been replaced with another disk's"),
		"if you have moved this node's data back, restart the node once all files are there. " +
			"It then uses that data instead of its present state. " +
			"If only DISK was copied here by mistake, delete that file, and the node resumes. " +
			"It also resumes if you put its own directory back. " + backupAdvice,
	}
	directoryForbidden = &directoryLoss{
		errors.New("it has no permission to read the file DISK, which may belong to another disk"),
		"let the node's user read and write the data directory and all its files. " +
			"The node resumes if they are its own. " + backupAdvice,
	}
)

func (l *directoryLoss) condition() health.Condition { return unwritableWarning(l.err, l.advice) }

// lacksDirectory reports whether the last check found a directoryLoss.
func (s *Storage) lacksDirectory() bool { return s.directoryLoss.Load() != nil }

// explainDirectoryLoss finds out why disk.Log.CheckDirectory has failed. It blocks on the disk.
func (s *Storage) explainDirectoryLoss() *directoryLoss {
	read := os.ReadFile
	name := filepath.Join(s.cfg.Dir, datafile.Manifest)
	if s.cfg.Files != nil {
		read = s.cfg.Files.ReadFile
		name = datafile.Manifest
	}

	manifest, err := read(name)
	switch {
	case NamesOtherDisk(manifest, s.Log.ID().String()):
		return directoryOccupied
	case errors.Is(err, fs.ErrPermission):
		return directoryForbidden
	}
	return directoryVanished
}

// MayHoldOtherDisk reports whether the files under the directory's name may be another disk's. It
// is for code that writes there without package disk, and blocks on the disk.
func (s *Storage) MayHoldOtherDisk() bool {
	present, _ := s.Log.CheckDirectory()
	return !present && s.explainDirectoryLoss() != directoryVanished
}

// A directoryCheck finds out whether the data directory is still in place, and recreates it if that
// is safe.
type directoryCheck struct {
	storage *Storage
	// These flags determine when the job may create a new directory.
	recreateIfDeleted, recreateIfMoved bool

	loss      *directoryLoss // nil if the directory is in place
	recreated bool
	err       error // why the directory could not be recreated
}

// newDirectoryCheck prepares a check. stopping is true if it is the last one before a clean stop.
func (s *Storage) newDirectoryCheck(stopping bool) directoryCheck {
	// Even a deleted directory may have been moved to another file system. If it came back, two
	// disks would have one ID, and the older one could vote against the promises of the newer. That
	// is harmless only for a node that has no peers.
	alone := s.core.IsOpen() && s.HasOnlyCopy != nil && s.HasOnlyCopy()
	// A directory that still exists may return, and would then lack the writes that went to its
	// replacement. Wait for it as long as possible, which is until the node stops.
	return directoryCheck{storage: s, recreateIfDeleted: alone, recreateIfMoved: alone && stopping}
}

// run runs in the background.
func (c *directoryCheck) run() {
	present, deleted := c.storage.Log.CheckDirectory()
	if present {
		return
	}

	if c.recreateIfMoved || (deleted && c.recreateIfDeleted) {
		c.err = c.storage.Log.RecreateDirectory()
		c.recreated = c.err == nil
	}
	if !c.recreated {
		c.loss = c.storage.explainDirectoryLoss()
	}
}

// finish acts on the result of run.
func (c *directoryCheck) finish() {
	s := c.storage
	if c.recreated {
		s.cfg.Logger.Error(
			"the data directory had vanished, and has been created again; if the old one still exists, never start a node from it",
			"dir", s.cfg.Dir)
		s.Repair.begin(directoryVanished.err)
	}

	s.Journal.awaitsDirectory = c.loss != nil
	if s.directoryLoss.Swap(c.loss) == c.loss {
		return
	}

	s.Space.healthChanged = true
	if c.loss != nil {
		s.cfg.Logger.Error(c.loss.condition().String(), "dir", s.cfg.Dir,
			"err", cmp.Or(c.err, c.loss.err))
		return
	}

	s.cfg.Logger.Warn("the data directory is back", "dir", s.cfg.Dir)
	s.scrubber.checkHeadersSoon() // it lacks DISK if a stray one has been deleted
}
