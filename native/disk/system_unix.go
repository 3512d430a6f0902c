//go:build unix

package disk

import (
	"errors"
	"os"
	"syscall"
)

const (
	errLockHeld  = syscall.EWOULDBLOCK
	errDiskFull  = syscall.ENOSPC
	errFileInUse = syscall.ETXTBSY
)

// retryInterrupted repeats a system call for as long as a signal interrupts it. Package os does
// that for its own calls, but packages syscall and unix do not.
func retryInterrupted(call func() error) error {
	for {
		if err := call(); !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
}

func openFile(path string, flags int) (*os.File, error) { return os.OpenFile(path, flags, 0o600) }

func renameFile(old, new string) error { return os.Rename(old, new) }

// lockFile locks a file until it is closed. It returns errLockHeld if the file is already locked.
// NFS grants an exclusive lock only if the file is open for writing.
func lockFile(f *os.File, exclusive bool) error {
	how := syscall.LOCK_SH
	if exclusive {
		how = syscall.LOCK_EX
	}
	return retryInterrupted(func() error { return syscall.Flock(int(f.Fd()), how|syscall.LOCK_NB) })
}

// unlockFile releases a lock before its file is closed. Closing is not enough, because a child
// process shares the lock between fork and exec. After an error, the lock ends with that exec.
func unlockFile(f *os.File) { _ = syscall.Flock(int(f.Fd()), syscall.LOCK_UN) }

// isUnlinked reports whether an open file is known to have no name left.
func isUnlinked(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Sys().(*syscall.Stat_t).Nlink == 0
}

func syncPath(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
