package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"

	"github.com/synodlab/synod/native/internal/datafile"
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
	_, err := os.Stat(filepath.Join(dir, datafile.Manifest))
	if err == nil {
		return files, nil
	}

	// A log can be opened without its manifest, if a segment or a summary is left.
	names, listErr := files.List()
	switch {
	case slices.ContainsFunc(names, func(name string) bool {
		return datafile.IsSegment(name) || datafile.IsSummary(name)
	}):
		return files, nil
	case errors.Is(err, syscall.ENOTDIR), Missing(err) && (listErr == nil || Missing(listErr)):
		return nil, fmt.Errorf("disk: %s is not a node's data directory: %w", dir, err)
	}
	return nil, cmp.Or(listErr, wrapUnreadableBlockError(datafile.Manifest, 0, err))
}

// SnapshotsIn gives access to the snapshots of a directory whose log may be damaged.
func SnapshotsIn(dir FS) *Snapshots { return &Snapshots{fs: dir, writtenBytes: new(atomic.Int64)} }

// HeaderIn returns the disk ID and the header record of the first segment whose header is readable,
// or a nil record if there is none. It identifies the owner of a log that cannot be opened.
func HeaderIn(dir FS) (ID, []byte) {
	id, record, _ := firstReadableHeader(dir)
	return id, record
}

// firstReadableHeader implements HeaderIn. If it finds no header, the error reports the segments
// that it could not read for a reason other than damage.
func firstReadableHeader(dir FS) (ID, []byte, error) {
	numbers, failure := (&Log{fs: dir}).segmentNumbers()
	for _, seq := range numbers {
		var id ID
		var err error
		s := &segment{name: segmentName(seq), seq: seq}
		s.file, err = dir.Open(s.name)
		if err == nil {
			id, err = s.readHeader()
			s.file.Close()
		}

		if s.headerRecord != nil { // a truncated file is an error, but its header is still usable
			return id, s.headerRecord, nil
		}
		if damage, _ := isDamage(err); !damage && !Missing(err) {
			failure = withAdvice(err)
		}
	}
	return ID{}, nil, failure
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

// Lock locks the directory without creating or changing the file LOCK.
func (f *readOnlyFS) Lock() (io.Closer, error) { return lockDirectory(f.dir, false) }

// writeDiscardingFile is a file that discards all writes. Its File is nil when it comes from
// Create.
type writeDiscardingFile struct{ File }

func (f writeDiscardingFile) WriteAt(b []byte, _ int64) (int, error) { return len(b), nil }

func (f writeDiscardingFile) Sync() error { return nil }

func (f writeDiscardingFile) Durable() bool { return true }

func (f writeDiscardingFile) Evict() { evictPages(f.File) }

func (f writeDiscardingFile) Close() error {
	if f.File == nil {
		return nil
	}
	return f.File.Close()
}
