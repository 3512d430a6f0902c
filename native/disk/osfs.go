package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/synodlab/synod/native/internal/datafile"
)

// osFS implements FS with a directory in the operating system's file system.
type osFS struct {
	dir      string
	directIO bool // segments bypass the page cache, and each write is durable when it returns

	pinned      atomic.Pointer[os.File] // the directory, if a Log has opened it; see vanished.go
	resolvedDir string                  // its name without symbolic links
	takenOver   atomic.Bool             // another process has got the lock

	gradualDeleteMu sync.Mutex   // held while the blocks of a removed file are freed
	bytesBeingFreed atomic.Int64 // total size of the removed files that still hold blocks
}

// openDir durably creates the directory if it is missing, and checks whether its file system
// supports direct writes. If direct writes are not used, the second result gives the reason.
func openDir(dir string, buffered bool) (*osFS, string, error) {
	if err := makeDir(filepath.Clean(dir)); err != nil {
		return nil, "", err
	}

	f := &osFS{dir: dir}
	if buffered {
		return f, "requested by the caller", nil
	}

	err := f.probeDirectIO()
	if Full(err) {
		err = f.probeDirectRead()
	}
	for _, hopeless := range [...]error{syscall.ENOTDIR, syscall.EROFS, syscall.EACCES} {
		if errors.Is(err, hopeless) {
			return nil, "", err // buffered writes would fail in the same way
		}
	}
	// The error may pass, whereas the choice of buffered writes would last until the next start.
	if isDeviceError(err) {
		return nil, "", err
	}
	if err != nil {
		return f, "direct writes refused: " + err.Error(), nil
	}

	f.directIO = true
	return f, "", nil
}

// ReadWrite returns the FS of a directory, which it durably creates if it is missing. It is for
// tools that must look at the files, or add their own, before they open the log.
func ReadWrite(dir string) (FS, error) {
	if err := makeDir(filepath.Clean(dir)); err != nil {
		return nil, err
	}
	return &osFS{dir: dir}, nil
}

// makeDir creates a directory and any missing parents, making each durable before the next.
func makeDir(dir string) error {
	_, err := os.Stat(dir)
	if !errors.Is(err, os.ErrNotExist) {
		return err
	}

	parent := filepath.Dir(dir)
	if parent == dir { // the drive itself does not exist
		return err
	}
	if err := makeDir(parent); err != nil {
		return err
	}

	// Nodes that start together may race to create a shared parent directory. Unlike Mkdir,
	// MkdirAll succeeds for all of them.
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return syncPath(parent)
}

// probeDirectIO tests direct writes by writing one block to a temporary file.
func (f *osFS) probeDirectIO() error {
	path := filepath.Join(f.dir, datafile.Probe)
	file, err := openDirect(path, os.O_CREATE)
	if err != nil {
		os.Remove(path)
		return err
	}

	_, err = file.WriteAt(alignedBuffer(blockBytes), 0)
	file.Close()
	return errors.Join(err, os.Remove(path))
}

// probeDirectRead tests direct I/O by reading an existing segment. It replaces probeDirectIO when
// the disk is too full for a new file.
func (f *osFS) probeDirectRead() error {
	names, err := filepath.Glob(filepath.Join(f.dir, datafile.SegmentPrefix+"*"))
	if err != nil || len(names) == 0 {
		return errors.Join(err, errors.New("the disk is full"))
	}

	file, err := openDirect(names[0], 0)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = file.ReadAt(alignedBuffer(blockBytes), 0)
	return err
}

func (f *osFS) usesDirectIO() bool { return f.directIO }

func (f *osFS) List() ([]string, error) {
	entries, err := os.ReadDir(f.dir)
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, wrapUnreadableBlockError(".", 0, err)
}

func (f *osFS) ReadFile(name string) ([]byte, error) {
	return os.ReadFile(filepath.Join(f.dir, name))
}

func (f *osFS) Open(name string) (File, error) {
	if err := f.checkPresent(); err != nil {
		return nil, err
	}

	path := filepath.Join(f.dir, name)
	if !f.directIO {
		file, err := openFile(path, os.O_RDWR)
		return newOSFile(file, false, err)
	}
	file, err := openDirect(path, 0)
	return newOSFile(file, true, err)
}

func (f *osFS) OpenBuffered(name string) (File, error) {
	file, err := openFile(filepath.Join(f.dir, name), os.O_RDONLY)
	return newOSFile(file, false, err)
}

func (f *osFS) Create(name string, bytes int64) (File, error) {
	path := filepath.Join(f.dir, name)
	var file *os.File
	err := f.ifPresent(func() (err error) {
		file, err = openFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
		return err
	})

	if err != nil || bytes == 0 {
		return newOSFile(file, false, err)
	}

	if err := errors.Join(preallocate(file, bytes), file.Sync()); err != nil {
		// Remove the partly allocated file, because other files may need its space.
		err = errors.Join(err, file.Close(), os.Remove(path))
		return nil, fmt.Errorf("reserving %d bytes for %s: %w", bytes, path, err)
	}

	if !f.directIO {
		return newOSFile(file, false, nil)
	}
	file.Close() // reopen the file, because direct I/O can only be requested on open
	return f.Open(name)
}

func (f *osFS) Rename(old, new string) error {
	return f.ifPresent(func() error {
		return renameFile(filepath.Join(f.dir, old), filepath.Join(f.dir, new))
	})
}

func (f *osFS) Remove(name string) error {
	return f.ifPresent(func() error { return f.remove(filepath.Join(f.dir, name)) })
}

func (f *osFS) SyncDir() error {
	return f.ifPresent(func() error { return syncPath(f.dir) })
}

func (f *osFS) Lock() (io.Closer, error) { return lockDirectory(f.dir, true) }

// osFile implements File with an operating system file.
type osFile struct {
	*os.File
	syncsOnWrite bool
}

func newOSFile(f *os.File, durable bool, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return &osFile{File: f, syncsOnWrite: durable}, nil
}

func (f *osFile) Durable() bool { return f.syncsOnWrite }

func (f *osFile) Sync() error { return syncData(f.File) }

func (f *osFile) Evict() {
	if !f.syncsOnWrite { // direct reads already bypass the page cache
		dropCache(f.File)
	}
}

func (f *osFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}
