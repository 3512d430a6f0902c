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
