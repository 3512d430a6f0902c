package disk

import "errors"

// paceBytes is the size of each direct write of a snapshot. A sync of the log waits for the writes
// queued ahead of it on the disk, and must not have to wait for a whole snapshot.
const paceBytes = 256 << 10

// syncBytes is how much of a snapshot is written to the page cache between two syncs. It is larger
// than paceBytes because each step costs a sync.
const syncBytes = 2 << 20

// pacedFile is a file that syncs itself after every syncBytes of writes.
type pacedFile struct {
	File
	unsynced int
	err      error // the first sync error; a later sync might succeed even though data was lost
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

// appender writes a new file sequentially. It bypasses the page cache where the file system allows,
// which needs a third of the CPU time and leaves the cache for other uses.
type appender struct {
	pacedFile
	direct File   // the same file, opened for direct writes; nil if they are not used
	buf    []byte // aligned buffer of the bytes waiting for the next direct write
	offset int64  // number of bytes written so far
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
		a.buf = alignedBuffer(paceBytes)[:0]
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
	n, err := to.WriteAt(b, a.offset)
	a.offset += int64(n)
	return err
}

// Sync finishes the file. The buffered remainder need not fill whole blocks, so it is written
// through the page cache.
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
