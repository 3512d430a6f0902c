package safefile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/gofrs/flock"
)

// ErrLocked reports that another process holds a lock.
var ErrLocked = errors.New("another process has locked it")

// ErrNoLocks reports that a file cannot be locked, as on some network file systems.
var ErrNoLocks = errors.New("the file system does not support locks")

// TryLock takes a lock that lasts until unlock is called or the process ends. It returns ErrLocked
// if another process holds the lock. After any other error, such as ErrNoLocks, it is unknown whether
// one does.
//
// The lock is on an empty file at path, which TryLock creates. The file stays, because removing it
// could give two processes a file each. Its name must be private to Synod, because a script may
// itself hold flock on any file or directory that it knows.
func TryLock(path string) (unlock func(), err error) {
	if err := createLockFile(path); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}

	// In a shared directory such as /tmp, Linux refuses O_CREATE for another user's file.
	lock := flock.New(path, flock.SetFlag(os.O_RDONLY))
	locked, err := lock.TryLock()
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.ENOLCK) {
		err = ErrNoLocks
	}
	if err != nil {
		return nil, fmt.Errorf("cannot lock %s: %w", path, err)
	}
	if !locked {
		return nil, ErrLocked
	}
	return func() { _ = lock.Unlock() }, nil // after an error, the lock ends with the process
}

// createLockFile creates a file that the directory's other users can lock later, whatever this
// process's user and umask are. On NFS, they need permission to write it.
func createLockFile(path string) error {
	const mode = 0o664
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_ = f.Chmod(mode) // not every file system has modes
	CopyOwner(filepath.Dir(path), path)
	return f.Close()
}
