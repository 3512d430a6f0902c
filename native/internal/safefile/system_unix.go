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

// TryLock locks an existing file or directory until unlock is called or the process ends. It
// returns ErrLocked if another process holds the lock. After any other error, it is unknown whether
// one does.
func TryLock(path string) (unlock func(), err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}

	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		f.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, ErrLocked
		}
		return nil, err
	}

	return func() {
		// Closing is not enough, because a child process shares the lock between fork and exec.
		_ = syscall.Flock(int(f.Fd()), syscall.LOCK_UN)
		f.Close()
	}, nil
}
