//go:build linux || darwin || freebsd

package disk

import (
	"errors"
	"path/filepath"
	"syscall"
)

func statfs(dir string, s *syscall.Statfs_t) error {
	return retryInterrupted(func() error { return syscall.Statfs(dir, s) })
}

// Free returns the space that df shows as available, which is the same for every user. It returns
// an error if the file system does not report a usable number.
func (f *osFS) Free() (int64, error) {
	var s syscall.Statfs_t
	if err := statfs(f.dir, &s); err != nil {
		return 0, err
	}
	return availableBytes(&s)
}

func availableBytes(s *syscall.Statfs_t) (int64, error) {
	return freeBytesFromBlockCounts(uint64(s.Blocks), uint64(s.Bfree), int64(s.Bavail),
		countedBlockBytes(s))
}

// freeBytesFromBlockCounts converts a file system's block counts to free bytes, and rejects
// implausible counts. An unlimited tmpfs and some virtual file systems report no blocks at all, and
// others report more free blocks than total blocks.
func freeBytesFromBlockCounts(all, free uint64, available, blockSize int64) (int64, error) {
	if all == 0 || free > all || blockSize <= 0 {
		return 0, errors.ErrUnsupported
	}

	// On FreeBSD, the count is negative while root uses the reserved blocks.
	free = min(uint64(max(available, 0)), free)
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
	return totalBytes(&s)
}

func totalBytes(s *syscall.Statfs_t) int64 {
	blockSize := countedBlockBytes(s)
	if blockSize <= 0 || uint64(s.Blocks) > uint64(1<<62/blockSize) {
		return 0
	}
	return int64(s.Blocks) * blockSize
}
