//go:build unix

package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/datafile"
)

// failingFS fails one kind of call on one file.
type failingFS struct {
	FS
	call, name string
	err        error
}

func (f *failingFS) fail(call, name string, err error) error {
	if f.call == call && f.name == name {
		return &fs.PathError{Op: call, Path: name, Err: f.err}
	}
	return err
}

func (f *failingFS) ReadFile(name string) ([]byte, error) {
	if err := f.fail(f.call, name, nil); err != nil {
		return nil, err
	}
	return f.FS.ReadFile(name)
}

func (f *failingFS) Open(name string) (File, error) {
	if err := f.fail("open", name, nil); err != nil {
		return nil, err
	}
	file, err := f.FS.Open(name)
	return failingFile{file, f, name}, err
}

func (f *failingFS) OpenBuffered(name string) (File, error) { return f.Open(name) }

type failingFile struct {
	File
	fs   *failingFS
	name string
}

func (f failingFile) ReadAt(b []byte, at int64) (int, error) {
	if err := f.fs.fail("read", f.name, nil); err != nil {
		return 0, err
	}
	return f.File.ReadAt(b, at)
}

func (f failingFile) Size() (int64, error) {
	size, err := f.File.Size()
	return size, f.fs.fail("stat", f.name, err)
}

func TestEveryReadErrorIsDamageOrComesWithAdvice(t *testing.T) {
	dir, opt := t.TempDir(), smallLogOptions()
	files := &failingFS{FS: &osFS{dir: dir}}
	opt.FS = files
	l := openSmallLog(t, dir, opt)
	require.NoError(t, l.WriteSummary(Summary{Data: []byte("summary")}))
	w, err := l.Snapshots().Create(1)
	require.NoError(t, err)
	require.NoError(t, w.Commit())
	check := func() error {
		_, _, err := l.Snapshots().Piece(1, 0, make([]byte, blockBytes))
		return errors.Join(err, l.CheckHeads())
	}
	require.NoError(t, check())

	unknown := syscall.Errno(4000)
	for _, files.name = range []string{datafile.Manifest, "SUMMARY-1", segmentName(1), SnapshotName(1)} {
		for _, files.call = range []string{"open", "stat", "read"} {
			for _, files.err = range []error{syscall.EIO, syscall.ESTALE, unknown} {
				require.ErrorAs(t, check(), new(*CorruptError), "%+v", files)
			}
			for failure, advice := range map[error]string{syscall.EMFILE: descriptorAdvice,
				syscall.ENOMEM: memoryAdvice, syscall.EACCES: accessAdvice} {
				files.err = failure
				err, name := check(), fmt.Sprintf("%+v", files)
				require.ErrorIs(t, err, failure, name)
				require.NotErrorAs(t, err, new(*CorruptError), name)
				require.ErrorContains(t, err, advice, name)
			}
		}
	}
}

func TestLogOpensWithAnyOneUnreadableCopyOfItsMetadata(t *testing.T) {
	for _, name := range []string{datafile.Manifest, "SUMMARY-1", "SUMMARY-2"} {
		dir, opt := t.TempDir(), smallLogOptions()
		l := openSmallLog(t, dir, opt)
		require.NoError(t, l.WriteSummary(Summary{Data: []byte("summary")}))
		require.NoError(t, l.Close())
		opt.FS = &failingFS{&osFS{dir: dir}, "read", name, syscall.Errno(4000)}
		summary, _ := openSmallLog(t, dir, opt).Summaries()
		require.Equal(t, "summary", string(summary.Data), name)
	}
}

func TestDirectoryThatCannotBeListedIsDamaged(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "loop")
	require.NoError(t, os.Symlink(dir, dir))
	_, err := ReadOnly(dir)
	require.ErrorAs(t, err, new(*CorruptError))
}
