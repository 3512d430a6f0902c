package disk

import (
	"errors"
	"io"
	"slices"
)

// This file reads files as a restart would: by name, and from the device instead of the page cache.
// An open descriptor or a cached page can hold data that the directory has lost.

// unreadable reports whether err means that the device cannot read a block. Other errors, such as a
// lack of file descriptors, say nothing about the file.
func unreadable(err error) bool {
	return slices.ContainsFunc(mediumErrors, func(e error) bool { return errors.Is(err, e) })
}

// asDamage turns an error for an unreadable block into a *CorruptError, and returns any other error
// unchanged.
func asDamage(name string, offset int64, err error) error {
	if unreadable(err) {
		return corrupt(name, offset, "the device cannot read it: %v", err)
	}
	return err
}

// evict drops a file's pages from the page cache, if the file system supports that.
func evict(f File) {
	if cached, ok := f.(interface{ Evict() }); ok {
		cached.Evict()
	}
}

// readSmall reads a small file from the device.
func readSmall(dir FS, name string) ([]byte, error) {
	if f, err := dir.OpenBuffered(name); err == nil {
		evict(f)
		f.Close()
	}
	b, err := dir.ReadFile(name)
	return b, asDamage(name, 0, err)
}

// byName reads a segment from the device, and opens its file anew for each read. A missing file
// reads as an empty one.
type byName struct {
	fs   FS
	name string
}

func (n byName) ReadAt(b []byte, at int64) (int, error) {
	f, err := n.fs.Open(n.name)
	if Missing(err) {
		return 0, io.EOF
	}
	if err != nil {
		return 0, err
	}
	defer f.Close()
	evict(f)
	return f.ReadAt(b, at)
}

// absent stands in for the file of a segment that cannot be opened.
type absent struct{ unwritten }

func (absent) ReadAt([]byte, int64) (int, error) { return 0, io.EOF }

func (absent) Size() (int64, error) { return 0, nil }
