package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/synodlab/synod/native/internal/datafile"
)

const (
	// relockInterval limits how long a deleted LOCK admits a process that locks only that file.
	relockInterval = time.Second
)

// directoryLock keeps other processes out of a directory, with two locks. The lock on the directory
// itself survives the deletion of any file. The lock on the file LOCK is for releases up to 0.4,
// which know no other, for file systems that cannot lock a directory, and for other NFS clients.
type directoryLock struct {
	dir       string
	exclusive bool          // false for a process that only reads
	closed    chan struct{} // is closed by Close

	mu sync.Mutex
	// held includes files that have been moved away, because the log's open files may have moved
	// with them.
	held []*os.File
}

func lockDirectory(dir string, exclusive bool) (io.Closer, error) {
	k := &directoryLock{dir: dir, exclusive: exclusive, closed: make(chan struct{})}
	if err := k.acquire(); err != nil {
		_ = k.Close() // nothing of value was written
		return nil, err
	}
	return k, nil
}

// acquire locks the directory and the file that now have the two names, unless it already holds
// their locks.
func (l *directoryLock) acquire() error {
	l.mu.Lock()
	defer l.mu.Unlock()

	select {
	case <-l.closed:
		return nil
	default:
	}

	// Lock the directory first, so that a process that is refused does not create LOCK.
	err := l.lockDir()
	if err == nil {
		err = l.lockLockFile()
	}
	switch {
	case errors.Is(err, errLockHeld):
		return &LockedError{Dir: l.dir, PID: l.holderPID()}
	case err != nil:
		return fmt.Errorf("disk: locking %s: %w", l.dir, wrapDirectoryError(err))
	}
	return nil
}

func (l *directoryLock) lockDir() error {
	dir, err := l.openUnlessHeld(l.dir, os.O_RDONLY)
	if dir == nil {
		return err
	}
	if err := l.lock(dir, true); errors.Is(err, errLockHeld) {
		return err
	}
	return nil // any other failure means that this file system cannot lock a directory
}

func (l *directoryLock) lockLockFile() error {
	path := filepath.Join(l.dir, datafile.Lock)
	if !l.exclusive {
		file, err := os.Open(path)
		// A copy of a data directory may lack the file, and its damage must not prevent a rescue.
		if damage, _ := isDamage(err); damage || Missing(err) {
			return nil
		}
		if err != nil {
			return err
		}
		// NFS refuses an exclusive lock on a file that is open only for reading.
		return l.lock(file, false)
	}

	file, err := l.openUnlessHeld(path, os.O_RDWR|os.O_CREATE)
	if file == nil {
		return err
	}
	if err := l.lock(file, true); err != nil {
		return err
	}

	err = file.Truncate(0)
	if err == nil {
		_, err = file.WriteAt([]byte(strconv.Itoa(os.Getpid())+"\n"), 0)
	}
	if Full(err) {
		return nil // the process ID is only informational, so the node starts without it
	}
	return err
}

// openUnlessHeld opens a file, or returns nil if l has locked it. A second lock on the same file
// would fail as if another process held the first.
func (l *directoryLock) openUnlessHeld(path string, flags int) (*os.File, error) {
	if held, _ := l.holds(os.Stat(path)); held { // after an error, the check below decides
		return nil, nil
	}

	file, err := os.OpenFile(path, flags, 0o600)
	if err != nil {
		return nil, err
	}
	if held, err := l.holds(file.Stat()); held || err != nil {
		file.Close()
		return nil, err
	}
	return file, nil
}

// holds reports whether l has locked the file that a call of Stat has described.
func (l *directoryLock) holds(info os.FileInfo, err error) (bool, error) {
	for i := 0; i < len(l.held) && err == nil; i++ {
		var locked os.FileInfo
		locked, err = l.held[i].Stat()
		if err == nil && os.SameFile(locked, info) {
			return true, nil
		}
	}
	return false, err
}

// lock locks a file and keeps it open, in place of any deleted file of the same name. If that
// fails, it closes the file.
func (l *directoryLock) lock(f *os.File, exclusive bool) error {
	if err := lockFile(f, exclusive); err != nil {
		f.Close()
		return err
	}

	l.held = slices.DeleteFunc(l.held, func(old *os.File) bool {
		deleted := old.Name() == f.Name() && isUnlinked(old)
		if deleted {
			old.Close()
		}
		return deleted
	})
	l.held = append(l.held, f)
	return nil
}

// holderPID returns the process ID in the file LOCK, or 0.
func (l *directoryLock) holderPID() int {
	text, _ := os.ReadFile(filepath.Join(l.dir, datafile.Lock))
	pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return pid
}

// Close releases the locks.
func (l *directoryLock) Close() (err error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	select {
	case <-l.closed:
		return os.ErrClosed
	default:
		close(l.closed)
	}

	// Release the directory last, so that a process that gets its lock finds LOCK free as well.
	for _, f := range slices.Backward(l.held) {
		unlockFile(f)
		err = errors.Join(err, f.Close())
	}
	return err
}

// keepLocked calls relock regularly until the lock is closed.
func (l *Log) keepLocked(k *directoryLock) {
	ticker := time.NewTicker(relockInterval)
	defer ticker.Stop()
	for {
		select {
		case <-k.closed:
			return
		case <-ticker.C:
			_ = l.relock() // CheckHeads reports an error that persists
		}
	}
}

// relock locks the directory again if it, or the file LOCK, was deleted or replaced. If another
// process was faster, the log becomes unusable, because each would overwrite the other's records.
func (l *Log) relock() error {
	k, ok := l.dirLock.(*directoryLock)
	present, _ := l.CheckDirectory()
	// Another directory with the same name is not this log's to lock.
	if !ok || !k.exclusive || !present {
		return nil
	}

	err := k.acquire()
	if errors.As(err, new(*LockedError)) {
		if f, ok := l.osDirectory(); ok {
			f.takenOver.Store(true) // snapshots and small files do not check for a failed log
		}
		l.ioMu.Lock()
		defer l.ioMu.Unlock()
		return l.markFailed(err)
	}
	return err
}
