package disk

import "errors"

// ReadFile returns the contents of a small file in the log's directory. If the file does not exist,
// the error wraps fs.ErrNotExist.
func (l *Log) ReadFile(name string) ([]byte, error) {
	b, err := l.fs.ReadFile(name)
	// Most callers can do without their file, and would let a failing disk go unnoticed.
	if err = withAdvice(err); err != nil && !Missing(err) {
		l.opt.Logger.Warn("a file cannot be read", "dir", l.dir, "file", name, "err", err)
	}
	return b, err
}

// WriteFile atomically and durably replaces a small file in the log's directory: after a power
// failure, the file has either its old or its new contents. WriteFile may run concurrently with any
// method except Close, but not with another WriteFile for the same name.
func (l *Log) WriteFile(name string, b []byte) error {
	err := replaceFile(l.fs, name, b)
	if !Full(err) {
		return err
	}
	l.ioMu.Lock()
	defer l.ioMu.Unlock()
	return l.replaceSmallFile(name, b)
}

// RemoveFile durably removes a small file from the log's directory.
func (l *Log) RemoveFile(name string) error {
	if err := l.fs.Remove(name); err != nil {
		return err
	}
	return l.fs.SyncDir()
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
	f, err := dir.Create(name+".new", 0)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(b, 0); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = dir.Rename(name+".new", name)
	}
	if err != nil {
		return errors.Join(err, dir.Remove(name+".new"))
	}
	return dir.SyncDir()
}
