//go:build unix

package disk

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/virtualtime"
)

func smallLogOptions() Options {
	return Options{SegmentBytes: minSegmentBytes, BatchBytes: 2 * blockBytes,
		Header: func(b []byte) []byte { return b }}
}

func openSmallLog(t *testing.T, dir string, opt Options) *Log {
	t.Helper()
	l, err := Open(dir, opt)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, l.Close()) })
	refuseGap := func(g Gap) error { return g.Err }
	require.NoError(t, l.ReplayWithGaps(nil, refuseGap, func(uint64, []byte) error { return nil }))
	return l
}

// lockAsEarlierRelease takes the lock in the way that releases up to 0.4 do, until the test ends.
func lockAsEarlierRelease(t *testing.T, dir string) error {
	file, err := os.OpenFile(filepath.Join(dir, datafile.Lock), os.O_RDWR|os.O_CREATE, 0o600)
	require.NoError(t, err)
	t.Cleanup(func() { file.Close() })
	return syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
}

// requireRefused checks that a node, a restore and a tool that only reads are all kept out.
func requireRefused(t *testing.T, dir string) {
	t.Helper()
	_, err := Open(dir, smallLogOptions())
	require.ErrorAs(t, err, new(*LockedError))
	for _, open := range []func(string) (FS, error){ReadWrite, ReadOnly} {
		files, err := open(dir)
		require.NoError(t, err)
		_, err = files.Lock()
		require.ErrorAs(t, err, new(*LockedError))
	}
}

var lockFileMistakes = map[string]func(path string) error{
	"deleted": os.Remove,
	"moved":   func(path string) error { return os.Rename(path, path+".old") },
	"replaced": func(path string) error {
		if err := os.WriteFile(path+".new", []byte("1\n"), 0o600); err != nil {
			return err
		}
		return os.Rename(path+".new", path)
	},
}

func TestLostLockFileAdmitsNoSecondProcess(t *testing.T) {
	for name, lose := range lockFileMistakes {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				l := openSmallLog(t, dir, smallLogOptions())
				require.NoError(t, lose(filepath.Join(dir, datafile.Lock)))
				requireRefused(t, dir)

				time.Sleep(relockInterval)
				synctest.Wait()
				require.ErrorIs(t, lockAsEarlierRelease(t, dir), errLockHeld)
				_, err := Open(dir, smallLogOptions())
				require.Equal(t, &LockedError{Dir: dir, PID: os.Getpid()}, err)
				require.NoError(t, l.CheckHeads())
			})
		})
	}
}

func TestLogStopsWritingIfAnEarlierReleaseTookItsLostLock(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		l := openSmallLog(t, dir, smallLogOptions())
		require.NoError(t, os.Remove(filepath.Join(dir, datafile.Lock)))
		require.NoError(t, lockAsEarlierRelease(t, dir))
		require.ErrorAs(t, l.CheckHeads(), new(*LockedError))
		_, err := l.Append([]byte("record"))
		require.ErrorIs(t, err, ErrDead)
	})
}

func TestEarlierReleaseAndThisOneExcludeEachOther(t *testing.T) {
	dir := t.TempDir()
	l := openSmallLog(t, dir, smallLogOptions())
	require.ErrorIs(t, lockAsEarlierRelease(t, dir), errLockHeld)
	require.NoError(t, l.Close())

	reader, err := lockDirectory(dir, false)
	require.NoError(t, err)
	require.ErrorIs(t, lockAsEarlierRelease(t, dir), errLockHeld)
	requireRefused(t, dir)
	// NFS refuses an exclusive lock on a file that is open only for reading.
	file, err := os.Open(filepath.Join(dir, datafile.Lock))
	require.NoError(t, err)
	require.NoError(t, lockFile(file, false), "a reader's lock on LOCK must be a shared one")
	require.NoError(t, file.Close())
	require.NoError(t, reader.Close())

	require.NoError(t, lockAsEarlierRelease(t, dir))
	requireRefused(t, dir)
}

func TestReaderKeepsOutANodeWithoutALockFile(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, openSmallLog(t, dir, smallLogOptions()).Close())
	require.NoError(t, os.Remove(filepath.Join(dir, datafile.Lock)))
	opt := smallLogOptions()
	opt.FS, _ = ReadOnly(dir)
	require.NoError(t, openSmallLog(t, dir, opt).CheckHeads())
	_, err := Open(dir, smallLogOptions())
	require.ErrorAs(t, err, new(*LockedError))
	require.NoFileExists(t, filepath.Join(dir, datafile.Lock))
}

func TestMovedDirectoryStaysLocked(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	l := openSmallLog(t, dir, smallLogOptions())
	require.NoError(t, os.Rename(dir, dir+".moved"))
	require.NoError(t, l.relock())
	require.NoDirExists(t, dir)

	require.NoError(t, os.Mkdir(dir, 0o700))
	require.NoError(t, l.relock())
	requireRefused(t, dir+".moved")
	require.ErrorIs(t, l.WriteFile("side", nil), ErrNoRoom)
	names, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, names, "that directory is somebody else's")

	require.NoError(t, os.Rename(dir, dir+".empty"))
	require.NoError(t, os.Rename(dir+".moved", dir))
	require.NoError(t, l.CheckHeads(), "the log must not mistake its own lock for another's")
}

func TestRestoringTheLockLeaksNoDescriptors(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		l := openSmallLog(t, dir, smallLogOptions())
		for range 3 {
			require.NoError(t, os.Remove(filepath.Join(dir, datafile.Lock)))
			require.NoError(t, l.CheckHeads())
		}
		require.Len(t, l.dirLock.(*directoryLock).held, 2)
	})
}

func TestClosedLockIsFreeAlthoughAChildProcessSharesItsFiles(t *testing.T) {
	dir := t.TempDir()
	lock, err := lockDirectory(dir, true)
	require.NoError(t, err)
	for _, f := range lock.(*directoryLock).held {
		inherited, err := syscall.Dup(int(f.Fd())) // as fork does
		require.NoError(t, err)
		t.Cleanup(func() { _ = syscall.Close(inherited) })
	}
	require.NoError(t, lock.Close())
	lock, err = lockDirectory(dir, true)
	require.NoError(t, err)
	require.NoError(t, lock.Close())
}
