package storage

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"syscall"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// ErrTransient reports that a read has failed, and has worked later.
var ErrTransient = errors.New("the device fails reads only some of the time")

// A ReadWatcher is a directory that remembers its failed reads, so that a tool can try them again
// before it declares data lost. It is not safe for concurrent use.
type ReadWatcher struct {
	disk.FS
	failures []failedRead
	seen     map[readCall]bool
}

type readCall struct {
	method, file string
	offset       int64
	bytes        int
}

type failedRead struct {
	err    error
	repeat func() error
}

// WatchReads returns a ReadWatcher for dir.
func WatchReads(dir disk.FS) *ReadWatcher {
	return &ReadWatcher{FS: dir, seen: map[readCall]bool{}}
}

// FirstError returns the error of the first failed read, or nil.
func (w *ReadWatcher) FirstError() error {
	if len(w.failures) == 0 {
		return nil
	}
	return w.failures[0].err
}

// ConfirmDamage returns an error if any failed read has another cause than lasting damage.
func (w *ReadWatcher) ConfirmDamage() error {
	for _, f := range w.failures {
		if errors.Is(f.err, fs.ErrPermission) || errors.Is(f.err, syscall.EMFILE) {
			return f.err
		}
		if !isReadFailure(f.repeat()) {
			// Do not wrap the error, which may be a *disk.CorruptError.
			return fmt.Errorf("%w (%s), so the data may be intact: try again. "+
				"If this keeps happening, copy the files to a healthy disk, for example with ddrescue, and use the copy",
				ErrTransient, snapshot.DescribeDamage(f.err))
		}
	}
	return nil
}

func isReadFailure(err error) bool { return err != nil && err != io.EOF && !disk.Missing(err) }

func (w *ReadWatcher) note(c readCall, err error, repeat func() error) {
	if isReadFailure(err) && !w.seen[c] {
		w.seen[c] = true
		w.failures = append(w.failures, failedRead{err, repeat})
	}
}

// noteForFile is like note, for a call whose file may be closed before it is repeated.
func (w *ReadWatcher) noteForFile(c readCall, err error, repeat func(disk.File) error) {
	w.note(c, err, func() error {
		f, err := w.FS.OpenBuffered(c.file)
		if err != nil {
			return err
		}
		defer f.Close()
		return repeat(f)
	})
}

// List implements disk.FS.
func (w *ReadWatcher) List() ([]string, error) {
	names, err := w.FS.List()
	w.note(readCall{method: "List"}, err, func() error {
		_, err := w.FS.List()
		return err
	})
	return names, err
}

// ReadFile implements disk.FS.
func (w *ReadWatcher) ReadFile(name string) ([]byte, error) {
	b, err := w.FS.ReadFile(name)
	w.note(readCall{method: "ReadFile", file: name}, err, func() error {
		_, err := w.FS.ReadFile(name)
		return err
	})
	return b, err
}

// Open implements disk.FS.
func (w *ReadWatcher) Open(name string) (disk.File, error) { return w.watch(name, w.FS.Open) }

// OpenBuffered implements disk.FS.
func (w *ReadWatcher) OpenBuffered(name string) (disk.File, error) {
	return w.watch(name, w.FS.OpenBuffered)
}

func (w *ReadWatcher) watch(name string, open func(string) (disk.File, error)) (disk.File, error) {
	f, err := open(name)
	if err == nil {
		return watchedFile{f, name, w}, nil
	}

	w.note(readCall{method: "Open", file: name}, err, func() error {
		f, err := open(name)
		if err == nil {
			_ = f.Close() // nothing was written to it
		}
		return err
	})
	return nil, err
}

type watchedFile struct {
	disk.File
	name    string
	watcher *ReadWatcher
}

func (f watchedFile) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(b, at)
	c := readCall{"ReadAt", f.name, at, len(b)}
	f.watcher.noteForFile(c, err, func(again disk.File) error {
		_, err := again.ReadAt(make([]byte, c.bytes), at)
		return err
	})
	return n, err
}

func (f watchedFile) Size() (int64, error) {
	size, err := f.File.Size()
	f.watcher.noteForFile(readCall{method: "Size", file: f.name}, err, func(again disk.File) error {
		_, err := again.Size()
		return err
	})
	return size, err
}

// Evict passes on the request to bypass the page cache.
func (f watchedFile) Evict() {
	if cached, ok := f.File.(interface{ Evict() }); ok {
		cached.Evict()
	}
}
