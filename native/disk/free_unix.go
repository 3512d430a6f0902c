//go:build linux || darwin || freebsd

package disk

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
)

func statfs(dir string, s *syscall.Statfs_t) error {
	return retryInterrupted(func() error { return syscall.Statfs(dir, s) })
}

// Free returns how many more bytes this process can write to the file system. It returns an error
// if the file system does not report a usable number.
func (f *osFS) Free() (int64, error) {
	var s syscall.Statfs_t
	if err := statfs(f.dir, &s); err != nil {
		return 0, err
	}
	return freeBytesFromBlockCounts(uint64(s.Blocks), uint64(s.Bfree), uint64(s.Bavail),
		int64(s.Bsize), os.Geteuid() == 0)
}

// freeBytesFromBlockCounts converts a file system's block counts to free bytes, and rejects
// implausible counts. An unlimited tmpfs and some virtual file systems report no blocks at all, and
// others report more free blocks than total blocks.
func freeBytesFromBlockCounts(all, free, available uint64,
	blockSize int64, root bool) (int64, error) {
	if all == 0 || free > all || blockSize <= 0 {
		return 0, errors.ErrUnsupported
	}

	if !root { // free blocks beyond the available ones are reserved for root
		free = min(available, free)
	}
	if free > uint64(1<<62/blockSize) {
		return 0, errors.ErrUnsupported
	}
	return int64(free) * blockSize, nil
}

// diskSize returns the total size in bytes of the file system that holds dir, or 0 if the size is
// unknown. The directory does not have to exist yet.
func diskSize(dir string) int64 {
	var s syscall.Statfs_t
	for statfs(dir, &s) != nil {
		parent := filepath.Dir(dir)
		if parent == dir {
			return 0
		}
		dir = parent
	}

	if s.Bsize <= 0 || uint64(s.Blocks) > uint64(1<<62)/uint64(s.Bsize) {
		return 0
	}
	return int64(s.Blocks) * int64(s.Bsize)
}
