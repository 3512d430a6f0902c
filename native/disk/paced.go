package disk

import "errors"

// paceBytes is how much of a snapshot goes to the disk at a time. A sync of the log waits for what
// is ahead of it there, which must not be a whole snapshot.
const paceBytes = 256 << 10

// syncBytes is the same for what goes through the page cache, where each step costs a sync.
const syncBytes = 2 << 20

// pacedFile is a file that is synced while it is written.
type pacedFile struct {
	File
	unsynced int
	err      error // of a sync: a later one might succeed though bytes were lost
}

func (f *pacedFile) WriteAt(b []byte, at int64) (int, error) {
	n, err := f.File.WriteAt(b, at)
	if f.unsynced += n; err == nil && f.unsynced >= syncBytes {
		err = f.Sync()
	}
	return n, err
}

func (f *pacedFile) Sync() error {
	if f.unsynced = 0; f.err == nil {
		f.err = f.File.Sync()
	}
	return f.err
}

// appender writes a new file from front to back, past the page cache if the directory can: that
// takes a third of the CPU time, and leaves the cache to others.
type appender struct {
	pacedFile
	direct File   // the same file; nil if all goes through the cache
	buf    []byte // what waits for direct, aligned
	at     int64  // how much is written
}

func newAppender(dir FS, name string) (*appender, error) {
	file, err := dir.Create(name, 0)
	if err != nil {
		return nil, err
	}
	a := &appender{pacedFile: pacedFile{File: file}}
	if d, ok := dir.(interface{ writesDirectly() bool }); ok && d.writesDirectly() {
		if a.direct, err = dir.Open(name); err != nil {
			return nil, errors.Join(err, file.Close())
		}
		a.buf = aligned(paceBytes)[:0]
	}
	return a, nil
}

func (a *appender) add(b []byte) error {
	if a.direct == nil {
		return a.write(&a.pacedFile, b)
	}
	for len(b) > 0 {
		n := min(len(b), cap(a.buf)-len(a.buf))
		if a.buf, b = append(a.buf, b[:n]...), b[n:]; len(a.buf) == cap(a.buf) {
			if err := a.write(a.direct, a.buf); err != nil {
				return err
			}
			a.buf = a.buf[:0]
		}
	}
	return nil
}

func (a *appender) write(to File, b []byte) error {
	n, err := to.WriteAt(b, a.at)
	a.at += int64(n)
	return err
}

// Sync ends the file. What is left is no whole block, and goes through the cache.
func (a *appender) Sync() error {
	if len(a.buf) > 0 {
		if err := a.write(a.File, a.buf); err != nil {
			return err
		}
	}
	return a.pacedFile.Sync()
}

func (a *appender) Close() error {
	if a.direct == nil {
		return a.File.Close()
	}
	return errors.Join(a.direct.Close(), a.File.Close())
}
