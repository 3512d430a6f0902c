package storage

import (
	"github.com/synodlab/synod/native/internal/health"
)

// This file handles a node that cannot write its log, for a reason other than a lack of space. Its
// memory may hold the only copy of the data, so it keeps running. As on a full disk, its records
// wait in memory, and no vote or acknowledgment that depends on them is sent.
// restart.go determines when it can safely restart.

// The advice for the operator of such a node.
const (
	backupAdvice = "Unless other nodes are healthy, save its data with `synod backup --allow-stale --endpoint ITS_ADDRESS FILE` before you stop it"
	waitAdvice   = "check the disk. " +
		"Once it works, the node needs a restart, which `synod serve` does by itself. " +
		"If the file system is read-only or has shut down, stop the node and mount it again. " +
		backupAdvice
	pauseAdvice = "the error keeps returning, so replace the disk. " +
		"The node now waits for up to five minutes before each restart. " + backupAdvice
	damageAdvice = "a file is damaged or missing (%s), so the node does not restart by itself. " +
		"Check the disk, and then restart the node. " + backupAdvice
	duplicateAdvice = "do not restart it, because another process uses a copy of its directory"
	restartAdvice   = "the disk works again and holds all acknowledged data, so it is safe to restart the node, which `synod serve` does by itself"
)

// Unwritable returns why the node cannot write its log, or nil. A full disk does not count. Any
// goroutine may call it.
func (s *Storage) Unwritable() error {
	if err := s.Journal.failure.Load(); err != nil {
		return *err
	}
	if loss := s.directoryLoss.Load(); loss != nil {
		return loss.err
	}
	return nil
}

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
