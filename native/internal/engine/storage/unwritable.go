package storage

import (
	"cmp"
	"errors"

	"github.com/synodlab/synod/native/internal/health"
)

// This file handles a node that cannot write its log, for a reason other than a lack of space. Its
// memory may hold the only copy of the data, so it keeps running. As on a full disk, its records
// wait in memory, and no vote or acknowledgment that depends on them is sent.
// restart.go determines when it can safely restart.

// The advice for the operator of such a node.
const (
	backupAdvice = "Unless other nodes are healthy, save its data with " +
		"`synod backup --allow-stale` before you stop it"
	vanishedAdvice = "it resumes if you put the same directory back. " + backupAdvice
	waitAdvice     = "check the disk. Once it works, the node needs a restart, which " +
		"`synod serve` does by itself. If the file system is read-only or has shut down, stop " +
		"the node and mount it again. " + backupAdvice
	pauseAdvice = "the error keeps returning, so replace the disk. The node now waits for up " +
		"to five minutes before each restart. " + backupAdvice
	damageAdvice = "a file is damaged or missing (%s), so the node does not restart by itself. " +
		"Check the disk, and then restart the node. " + backupAdvice
	duplicateAdvice = "do not restart it, because another process uses a copy of its directory"
	restartAdvice   = "the disk works again and holds all acknowledged data, so it is safe to " +
		"restart the node, which `synod serve` does by itself"
)

// Unwritable returns why the node cannot write its log, or nil. A full disk does not count. Any
// goroutine may call it.
func (s *Storage) Unwritable() error {
	if err := s.Journal.failure.Load(); err != nil {
		return *err
	}
	if s.directoryVanished.Load() {
		return errDirectoryVanished
	}
	return nil
}

var errDirectoryVanished = errors.New("the data directory has been deleted, moved, replaced or " +
	"unmounted")

// unwritableWarning returns the condition for an error from Unwritable.
func unwritableWarning(err error, advice string) health.Condition {
	return health.DiskUnwritable.Saying("this node cannot write its log, and does not vote: %v",
		err).Advising("%s", advice)
}

// stopWriting makes the journal give up after an error. It never tries again, because only a
// restart can determine what has reached the disk (B-08).
func (j *Journal) stopWriting(err error) {
	if err != nil && j.failure.CompareAndSwap(nil, &err) {
		j.diskFull = false
		j.cfg.Logger.Error(unwritableWarning(err, waitAdvice).String(), "dir", j.cfg.Dir)
	}
}

// A directoryCheck finds out whether the data directory is still in place, and recreates it if that
// is safe.
type directoryCheck struct {
	storage *Storage
	// These flags determine when the job may create a new directory.
	recreateIfDeleted, recreateIfMoved bool

	present, recreated bool
	err                error // why the directory could not be recreated
}

// newDirectoryCheck prepares a check. stopping is true if it is the last one before a clean stop.
func (s *Storage) newDirectoryCheck(stopping bool) directoryCheck {
	// Even a deleted directory may have been moved to another file system. If it came back, two
	// disks would have one ID, and the older one could vote against the promises of the newer. That
	// is harmless only for a node that has no peers.
	alone := s.HasOnlyCopy != nil && s.HasOnlyCopy()
	// A directory that still exists may return, and would then lack the writes that went to its
	// replacement. Wait for it as long as possible, which is until the node stops.
	return directoryCheck{storage: s, recreateIfDeleted: alone, recreateIfMoved: alone && stopping}
}

// run runs in the background.
func (c *directoryCheck) run() {
	log, deleted := c.storage.Log, false
	c.present, deleted = log.CheckDirectory()
	mayRecreate := c.recreateIfMoved || deleted && c.recreateIfDeleted
	if !c.present && mayRecreate {
		c.err = log.RecreateDirectory()
		c.present, c.recreated = c.err == nil, c.err == nil
	}
}

// finish acts on the result of run.
func (c *directoryCheck) finish() {
	s := c.storage
	if c.recreated {
		s.cfg.Logger.Error("the data directory had vanished, and has been created again; if the "+
			"old one still exists, never start a node from it", "dir", s.cfg.Dir)
		s.Repair.begin(errDirectoryVanished)
	}
	if s.directoryVanished.Swap(!c.present) != c.present {
		return
	}
	s.Space.healthChanged = true
	if c.present {
		s.cfg.Logger.Warn("the data directory is back", "dir", s.cfg.Dir)
	} else {
		s.cfg.Logger.Error(unwritableWarning(errDirectoryVanished, vanishedAdvice).String(),
			"dir", s.cfg.Dir, "err", cmp.Or(c.err, errDirectoryVanished))
	}
}
