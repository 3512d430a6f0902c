package disk

import (
	"cmp"
	"errors"
	"io/fs"
	"slices"

	"github.com/synodlab/synod/native/internal/datafile"
)

// ReadFile returns the contents of a small file in the log's directory. If the file does not exist,
// the error wraps fs.ErrNotExist.
func (l *Log) ReadFile(name string) ([]byte, error) {
	b, err := l.fs.ReadFile(name)
	_, known := l.knownFiles.Load(name)
	// A lookup can fail although there is no such file, and some files count by merely existing.
	if err != nil && !Missing(err) && !known {
		if names, _ := l.fs.List(); !slices.Contains(names, name) {
			return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
		}
	}

	err = withAdvice(err)
	// Most callers can do without their file, and would let a failing disk go unnoticed.
	if err != nil && !Missing(err) {
		l.opt.Logger.Warn("a file cannot be read", "dir", l.dir, "file", name, "err", err)
	}
	return b, err
}

// WriteFile atomically and durably replaces a small file in the log's directory: after a power
// failure, the file has either its old or its new contents. WriteFile may run concurrently with any
// method except Close, but not with another WriteFile for the same name.
func (l *Log) WriteFile(name string, b []byte) error {
	l.knownFiles.Store(name, true) // even a failed attempt may create it
	err := l.changeSmallFile(func() error { return replaceFile(l.fs, name, b) })
	if !Full(err) {
		return err
	}

	l.ioMu.Lock()
	defer l.ioMu.Unlock()
	return l.replaceSmallFile(name, b)
}

// RemoveFile durably removes a small file from the log's directory.
func (l *Log) RemoveFile(name string) error {
	return l.changeSmallFile(func() error {
		err := l.fs.Remove(name)
		if err == nil {
			l.knownFiles.Delete(name)
		}
		// If the file is missing, an earlier call may have failed to make its removal durable.
		if err == nil || (Missing(err) && l.hadWriteError.Load()) {
			err = cmp.Or(l.fs.SyncDir(), err)
		}
		return err
	})
}

// changeSmallFile makes a change to the directory. Once the device has failed a write, it first has
// to pass a harmless test.
func (l *Log) changeSmallFile(change func() error) error {
	if l.hadWriteError.Load() {
		if err := l.probeWithoutMetadata(); err != nil {
			return err
		}
	}
	return l.noteWriteError(change())
}

// noteWriteError remembers if err comes from the device, and returns err.
func (l *Log) noteWriteError(err error) error {
	if isDeviceError(err) {
		l.hadWriteError.Store(true)
	}
	return err
}

// retryIfDeleted calls create again if its temporary file was deleted before it could be renamed.
// That leaves the directory unchanged, and is no sign of a failing disk.
func retryIfDeleted(create func() error) error {
	const maxAttempts = 3
	for attempt := 1; ; attempt++ {
		if err := create(); !Missing(err) || attempt == maxAttempts {
			return err
		}
	}
}

// replaceFile writes a file under a temporary name, syncs it, and then renames it into place.
func replaceFile(dir FS, name string, b []byte) error {
	return retryIfDeleted(func() error { return writeAndRename(dir, name, b) })
}

func writeAndRename(dir FS, name string, b []byte) error {
	f, err := dir.Create(name+datafile.UnfinishedSuffix, 0)
	if err != nil {
		return err
	}

	_, err = f.WriteAt(b, 0)
	if err == nil {
		err = f.Sync()
	}
	err = errors.Join(err, f.Close())
	if err == nil {
		err = dir.Rename(name+datafile.UnfinishedSuffix, name)
	}
	if err != nil {
		return errors.Join(err, dir.Remove(name+datafile.UnfinishedSuffix))
	}
	return dir.SyncDir()
}
