package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
)

// ReadOnly returns the directory of an existing log for Options.FS, to look at it and leave it as
// it is: a Log opened so replays as ever, and what it would write, to mend a torn tail for
// instance, is dropped. Nothing may be appended. The directory may be on a file system that is
// mounted read-only. As long as the Log is open, no node can start there, and none may run.
//
// The error wraps fs.ErrNotExist if the directory holds no log.
func ReadOnly(dir string) (FS, error) {
	if _, err := os.Stat(filepath.Join(dir, manifestName)); err != nil {
		return nil, fmt.Errorf("disk: %s is no data directory of a node: %w", dir, err)
	}
	return &readOnlyFS{osFS{dir: dir}}, nil
}

// SnapshotsIn gives access to the snapshots of a directory whose log may be damaged.
func SnapshotsIn(dir FS) *Snapshots { return &Snapshots{dir, new(atomic.Int64)} }

// HeaderIn returns the header record of any segment that still has one, and the id of the disk, to
// tell whose a log is that cannot be opened; nil if there is none.
func HeaderIn(dir FS) (ID, []byte) {
	numbers, err := (&Log{fs: dir}).segmentNumbers()
	if err != nil {
		return ID{}, nil
	}
	for _, seq := range numbers {
		s := &segment{name: segmentName(seq)}
		file, err := dir.Open(s.name)
		if err != nil {
			continue
		}
		s.file = rounded{file}
		id, _ := s.readHead() // whose file is too short is told by its header all the same
		file.Close()
		if s.head != nil {
			return id, s.head
		}
	}
	return ID{}, nil
}

// rounded is a file that was cut, as if it ended with a whole block.
type rounded struct{ File }

func (r rounded) Size() (int64, error) {
	size, err := r.File.Size()
	return blockUp(size), err
}

type readOnlyFS struct{ osFS }

func (f *readOnlyFS) Open(name string) (File, error) {
	file, err := f.OpenBuffered(name)
	if err != nil {
		return nil, err
	}
	return unwritten{file}, nil
}

func (f *readOnlyFS) Create(string, int64) (File, error) { return unwritten{}, nil }

func (f *readOnlyFS) Rename(_, _ string) error { return nil }

func (f *readOnlyFS) Remove(string) error { return nil }

func (f *readOnlyFS) SyncDir() error { return nil }

// Lock claims the directory by the file that is there. A copy of a directory may lack it.
func (f *readOnlyFS) Lock() (io.Closer, error) {
	file, err := os.Open(filepath.Join(f.dir, lockName))
	if errors.Is(err, os.ErrNotExist) {
		return io.NopCloser(nil), nil
	}
	if err != nil {
		return nil, err
	}
	err = lockFile(file)
	if errors.Is(err, errLockHeld) {
		return nil, errors.Join(lockedBy(f.dir, file), file.Close())
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("locking %s: %w", file.Name(), err), file.Close())
	}
	return file, nil
}

// unwritten is a file that keeps nothing of what is written to it. That of Create is empty.
type unwritten struct{ File }

func (u unwritten) WriteAt(b []byte, _ int64) (int, error) { return len(b), nil }

func (u unwritten) Sync() error { return nil }

func (u unwritten) Durable() bool { return true }

func (u unwritten) Close() error {
	if u.File == nil {
		return nil
	}
	return u.File.Close()
}
