package certs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/synodlab/synod/native/internal/safefile"
)

// This file makes renewals and revocations take turns. Simultaneous ones could lose a revocation.
//
// A command takes a lock of package safefile, which ends with its process. It also creates the file
// ca.lock, because releases up to 0.11 know no other lock, and not every system has flock. That
// file has lockNote in it if its creator holds the first lock too. Whoever gets the first lock then
// knows that the file is a leftover. An empty file may belong to a command that is still running.

const (
	lockFileName = "ca.lock"
	lockNote     = "The command that created this file locks " + updateLockName + " while it runs.\n"

	updateLockName = ".synod-ca.lock"
	// creationLockName is a separate lock, because the creation of a CA includes an update.
	creationLockName = ".synod-new-ca.lock"
)

// lock waits until no other command uses the CA.
func (a *Authority) lock() (unlock func(), err error) {
	const patience, pause = 10 * time.Second, 10 * time.Millisecond
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); time.Sleep(pause) {
		unlock, err = a.tryLock()
		if !errors.Is(err, safefile.ErrLocked) && !errors.Is(err, fs.ErrExist) {
			return unlock, err
		}
	}

	if errors.Is(err, safefile.ErrLocked) {
		return nil, fmt.Errorf("another `synod cert` is using the CA in %s; try again once it has ended",
			a.dir)
	}
	return nil, fmt.Errorf("another `synod cert` is using the CA; if none is running, delete %s",
		filepath.Join(a.dir, lockFileName))
}

func (a *Authority) tryLock() (unlock func(), err error) {
	path := filepath.Join(a.dir, lockFileName)
	// A file that cannot be removed is taken over or reported by the next command.
	removeFile := func() { _ = safefile.Remove(path) }

	release, err := safefile.TryLock(filepath.Join(a.dir, updateLockName))
	if errors.Is(err, safefile.ErrLocked) {
		return nil, err
	}
	if err != nil { // this system has no flock, so the file alone must keep others out
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return nil, err
		}
		_ = f.Close() // nothing was written
		return removeFile, nil
	}

	switch text, err := os.ReadFile(path); {
	case err == nil && string(text) == lockNote: // its creator was interrupted
	case err == nil:
		release()
		return nil, fs.ErrExist
	default:
		if err := safefile.Create(path, []byte(lockNote), 0o644); err != nil {
			release()
			return nil, err
		}
	}

	return func() {
		removeFile()
		release()
	}, nil
}
