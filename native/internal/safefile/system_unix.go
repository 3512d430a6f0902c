//go:build unix

package safefile

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// SyncDir makes a directory's entries durable.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	// A directory may let its user add files, but not open it.
	if errors.Is(err, fs.ErrPermission) {
		syscall.Sync()
		return nil
	}
	if err != nil {
		return err
	}
	defer d.Close()

	err = d.Sync()
	// Some network and FUSE file systems cannot sync a directory, so nothing more can be done.
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}

// CopyOwner gives a file the owner and the group of another one, as far as this process may.
func CopyOwner(from, to string) {
	info, err := os.Stat(from)
	if err != nil {
		return
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	// Only root may change the owner, but a node may also read the file through its group.
	if ok && os.Lchown(to, int(stat.Uid), int(stat.Gid)) != nil {
		_ = os.Lchown(to, -1, int(stat.Gid))
	}
}

// TryLock takes a lock that lasts until unlock is called or the process ends. It returns ErrLocked
// if another process holds the lock. After any other error, it is unknown whether one does.
//
// The lock is an empty file at path, which TryLock creates and unlock removes. Its name must be
// private to Synod, because a script may itself hold flock on any file or directory that it knows.
func TryLock(path string) (unlock func(), err error) {
	for range maxAttempts {
		unlock, err = lockFile(path)
		if !errors.Is(err, errLockRemoved) {
			return unlock, err
		}
	}
	return nil, ErrLocked
}

var errLockRemoved = errors.New("the previous holder has removed the lock file")

// lockFile makes one attempt for TryLock.
func lockFile(path string) (unlock func(), err error) {
	f, err := os.OpenFile(path, os.O_RDONLY|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	release := func() {
		// Closing is not enough, because a child process shares the lock between fork and exec.
		_ = syscall.Flock(int(f.Fd()), syscall.LOCK_UN)
		f.Close()
	}

	switch err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); {
	case errors.Is(err, syscall.EWOULDBLOCK):
		f.Close()
		return nil, ErrLocked
	case err != nil: // this file system has no locks, so the file is of no use
		f.Close()
		_ = Remove(path)
		return nil, err
	}

	// A lock on a file that has lost its name keeps nobody out.
	if !hasName(f, path) {
		release()
		return nil, errLockRemoved
	}

	return func() {
		_ = Remove(path) // otherwise the next holder removes it
		release()
	}, nil
}

// hasName reports whether path is known to name the open file f.
func hasName(f *os.File, path string) bool {
	opened, err := f.Stat()
	if err != nil {
		return false
	}
	named, err := os.Stat(path)
	return err == nil && os.SameFile(opened, named)
}
