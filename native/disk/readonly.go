package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
)

// ReadOnly returns an FS, for use as Options.FS, that inspects an existing log without changing it.
// A Log opened with it replays as usual, but its writes, such as the repair of a torn tail, are
// discarded. Nothing may be appended. The directory may be on a read-only mount. The Log still
// locks the directory: it cannot be opened while a node runs there, and no node can start until it
// is closed.
//
// The error wraps fs.ErrNotExist if the directory holds no log.
func ReadOnly(dir string) (FS, error) {
	files := &readOnlyFS{osFS{dir: dir}}
	_, err := os.Stat(filepath.Join(dir, manifestName))
	// A log can be opened without its manifest, if a segment or a summary is left.
	names, _ := files.List() // the error is as good as that of Stat
	if err != nil && !slices.ContainsFunc(names, func(name string) bool {
		return strings.HasPrefix(name, "log-") || slices.Contains(logSummaryFileNames[:], name)
	}) {
		return nil, fmt.Errorf("disk: %s is not a node's data directory: %w", dir, err)
	}
	return files, nil
}

// SnapshotsIn gives access to the snapshots of a directory whose log may be damaged.
func SnapshotsIn(dir FS) *Snapshots { return &Snapshots{fs: dir, writtenBytes: new(atomic.Int64)} }

// HeaderIn returns the disk ID and the header record of the first segment whose header is readable,
// or a nil record if there is none. It identifies the owner of a log that cannot be opened.
func HeaderIn(dir FS) (ID, []byte) {
	numbers, err := (&Log{fs: dir}).segmentNumbers()
	if err != nil {
		return ID{}, nil
	}
	for _, seq := range numbers {
		s := &segment{name: segmentName(seq), seq: seq}
		if s.file, err = dir.Open(s.name); err != nil {
			continue
		}
		id, _ := s.readHeader() // a truncated file is an error, but its header is still usable
		s.file.Close()
		if s.headerRecord != nil {
			return id, s.headerRecord
		}
	}
	return ID{}, nil
}

type readOnlyFS struct{ osFS }

func (f *readOnlyFS) Open(name string) (File, error) {
	file, err := f.OpenBuffered(name)
	if err != nil {
		return nil, err
	}
	return writeDiscardingFile{file}, nil
}

func (f *readOnlyFS) Create(string, int64) (File, error) { return writeDiscardingFile{}, nil }

func (f *readOnlyFS) Rename(_, _ string) error { return nil }

func (f *readOnlyFS) Remove(string) error { return nil }

func (f *readOnlyFS) SyncDir() error { return nil }

// Lock locks the existing lock file. It succeeds without locking if the file is missing, as it may
// be in a copy of a data directory.
func (f *readOnlyFS) Lock() (io.Closer, error) {
	file, err := os.Open(filepath.Join(f.dir, lockFileName))
	if errors.Is(err, os.ErrNotExist) {
		return io.NopCloser(nil), nil
	}
	if err != nil {
		return nil, err
	}
	err = lockFile(file)
	if errors.Is(err, errLockHeld) {
		return nil, errors.Join(newLockedError(f.dir, file), file.Close())
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("locking %s: %w", file.Name(), err), file.Close())
	}
	return file, nil
}

// writeDiscardingFile is a file that discards all writes. Its File is nil when it comes from
// Create.
type writeDiscardingFile struct{ File }

func (u writeDiscardingFile) WriteAt(b []byte, _ int64) (int, error) { return len(b), nil }

func (u writeDiscardingFile) Sync() error { return nil }

func (u writeDiscardingFile) Durable() bool { return true }

func (u writeDiscardingFile) Evict() { evictPages(u.File) }

func (u writeDiscardingFile) Close() error {
	if u.File == nil {
		return nil
	}
	return u.File.Close()
}
