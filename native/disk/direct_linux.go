package disk

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// dropCache removes a file's clean pages from the page cache.
func dropCache(f *os.File) {
	// If this fails, a check reads the cache.
	_ = retryInterrupted(func() error {
		return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	})
}

// adviseReadAhead says whether the kernel should read ahead of this file handle's reads.
func adviseReadAhead(f *os.File, on bool) {
	advice := unix.FADV_RANDOM
	if on {
		advice = unix.FADV_NORMAL
	}
	// A failure affects only the cost of the reads.
	_ = retryInterrupted(func() error { return unix.Fadvise(int(f.Fd()), 0, 0, advice) })
}

// openDirect opens a file so that a write bypasses the page cache and is durable on return.
func openDirect(path string, flags int) (*os.File, error) {
	return os.OpenFile(path, flags|os.O_RDWR|syscall.O_DIRECT|syscall.O_DSYNC, 0o600)
}

// newDirectIOBuffer returns an aligned buffer for direct writes, and asks the kernel to put it
// in huge pages. A batch and its trailer then reach the device as one piece of memory
// instead of one piece per block, which makes the write faster, especially on a virtual disk.
func newDirectIOBuffer(n int) []byte {
	const hugePageBytes = 2 << 20
	if n < hugePageBytes {
		return alignedBuffer(n)
	}
	b := bufferAlignedTo(n, hugePageBytes)
	_ = unix.Madvise(b, unix.MADV_HUGEPAGE) // ordinary pages work too
	return b
}

// preallocate reserves the blocks of a file, so that later writes change no metadata that a sync
// would also have to write. On file systems without fallocate, such as some network file systems,
// it creates a sparse file instead.
func preallocate(f *os.File, bytes int64) error {
	err := retryInterrupted(func() error { return syscall.Fallocate(int(f.Fd()), 0, 0, bytes) })
	if errors.Is(err, syscall.EOPNOTSUPP) || errors.Is(err, syscall.ENOSYS) {
		return f.Truncate(bytes)
	}
	return err
}

// syncData calls fdatasync, which flushes the contents and the metadata needed to read them, but
// not the timestamps.
func syncData(f *os.File) error {
	err := retryInterrupted(func() error { return syscall.Fdatasync(int(f.Fd())) })
	return os.NewSyscallError("fdatasync", err)
}
