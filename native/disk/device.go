package disk

import (
	"errors"
	"io"
	"slices"
)

// This file reads files as a restart would: by name, and from the device instead of the page cache.
// An open descriptor or a cached page can hold data that the directory has lost.

// isUnreadableBlockError reports whether err means that the device cannot read a block. Other
// errors, such as a lack of file descriptors, say nothing about the file.
func isUnreadableBlockError(err error) bool {
	return slices.ContainsFunc(unreadableBlockErrors, func(e error) bool {
		return errors.Is(err, e)
	})
}

// wrapUnreadableBlockError turns an error for an unreadable block into a *CorruptError, and returns
// any other error unchanged.
func wrapUnreadableBlockError(name string, offset int64, err error) error {
	if isUnreadableBlockError(err) {
		return newCorruptError(name, offset, "the device cannot read it: %v", err)
	}
	return err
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

func (n reopeningReader) ReadAt(b []byte, at int64) (int, error) {
	f, err := n.fs.Open(n.name)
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

// missingSegmentFile stands in for the file of a segment that cannot be opened.
type missingSegmentFile struct{ writeDiscardingFile }

func (missingSegmentFile) ReadAt([]byte, int64) (int, error) { return 0, io.EOF }

func (missingSegmentFile) Size() (int64, error) { return 0, nil }
