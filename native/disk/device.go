package disk

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"syscall"
)

// This file reads files as a restart would: by name, and from the device instead of the page cache.
// An open descriptor or a cached page can hold data that the directory has lost.

const (
	accessAdvice     = "check that the directory and its files belong to the user that runs Synod, and that the file system is mounted for writing"
	descriptorAdvice = "raise the limit on open files"
	memoryAdvice     = "free some memory"
	busyAdvice       = "try again, and check whether another program is using the file"
)

// errorsThatAreNotDamage lists the errors that say nothing about the contents of a file, each with
// advice for the operator. Every other error counts as damage, because file systems and devices
// report damage in too many ways to list: EIO, ENODATA, EILSEQ, EBADMSG, EUCLEAN and more.
var errorsThatAreNotDamage = []struct {
	err    error
	advice string
}{
	// For these two, the caller knows whether it may do without the data.
	{io.EOF, ""},
	{fs.ErrNotExist, ""},

	{fs.ErrClosed, ""},
	{ErrNoRoom, ""},
	{fs.ErrPermission, accessAdvice},
	{syscall.EROFS, accessAdvice},
	{syscall.EMFILE, descriptorAdvice},
	{syscall.ENFILE, descriptorAdvice},
	{syscall.ENOMEM, memoryAdvice},
	{syscall.ENOBUFS, memoryAdvice},
	{errDiskFull, "free some disk space"},
	{syscall.EDQUOT, "raise the disk quota"},
	{syscall.EINTR, busyAdvice},
	{syscall.EBUSY, busyAdvice},
	{errLockHeld, busyAdvice},
	{errFileInUse, busyAdvice},
	{syscall.EINVAL, "use a file system that supports direct I/O in blocks of 4096 bytes"},
}

// isDamage reports whether an error from opening, listing or reading means that data is lost. If it
// does not, the second result may give advice.
func isDamage(err error) (damage bool, advice string) {
	for _, known := range errorsThatAreNotDamage {
		if errors.Is(err, known.err) {
			return false, known.advice
		}
	}
	return err != nil, ""
}

// isDeviceError reports whether a system call has failed in a way that suggests a failing device.
func isDeviceError(err error) bool {
	errno, isErrno := errors.AsType[syscall.Errno](err)
	if !isErrno || errno == syscall.EISDIR || errno.Is(errors.ErrUnsupported) {
		return false
	}
	damage, _ := isDamage(errno)
	return damage
}

// withAdvice adds advice to an error that is not damage, if there is any to give.
func withAdvice(err error) error {
	if _, advice := isDamage(err); advice != "" && !strings.Contains(err.Error(), advice) {
		return fmt.Errorf("%w; %s", err, advice)
	}
	return err
}

// wrapUnreadableBlockError turns an error from opening, listing or reading into a *CorruptError,
// unless it is known not to be damage.
func wrapUnreadableBlockError(name string, offset int64, err error) error {
	if damage, _ := isDamage(err); damage && !errors.As(err, new(*CorruptError)) {
		return &CorruptError{
			File:   name,
			Offset: offset,
			cause:  err,
			What:   fmt.Sprintf("the device cannot read it: %v", err),
		}
	}
	return withAdvice(err)
}

// wrapDirectoryError adds advice to an error that keeps a process from using the directory at all.
// No repair can help then, so the result is never a *CorruptError.
func wrapDirectoryError(err error) error {
	if damage, _ := isDamage(err); damage && !errors.Is(err, syscall.ENOTDIR) {
		return fmt.Errorf("%w; check the device and its file system", err)
	}
	return withAdvice(err)
}

// evictPages drops a file's pages from the page cache, if the file system supports that.
func evictPages(f File) {
	if cached, ok := f.(interface{ Evict() }); ok {
		cached.Evict()
	}
}

// readSmallFile reads a small file from the device.
func readSmallFile(dir FS, name string) ([]byte, error) {
	if f, err := dir.OpenBuffered(name); err == nil {
		evictPages(f)
		f.Close()
	}
	b, err := dir.ReadFile(name)
	return b, wrapUnreadableBlockError(name, 0, err)
}

// reopeningReader reads a segment from the device, and opens its file anew for each read. A missing
// file reads as an empty one.
type reopeningReader struct {
	fs   FS
	name string
}

func (r reopeningReader) ReadAt(b []byte, at int64) (int, error) {
	f, err := r.fs.Open(r.name)
	if Missing(err) {
		return 0, io.EOF
	}
	if err != nil {
		return 0, err
	}
	defer f.Close()

	evictPages(f)
	return f.ReadAt(b, at)
}

// absentSegmentFile stands in for the file of a segment that cannot be opened.
type absentSegmentFile struct {
	writeDiscardingFile
	readErr error // io.EOF if the file does not exist, and otherwise the error from opening it
}

func (f absentSegmentFile) ReadAt([]byte, int64) (int, error) { return 0, f.readErr }

func (absentSegmentFile) Size() (int64, error) { return 0, nil }
