package disk

import "errors"

// snapshotBytesPerWrite is the size of each direct write of a snapshot. A sync of the log waits for
// the writes queued ahead of it on the disk, and must not have to wait for a whole snapshot.
const snapshotBytesPerWrite = 256 << 10

// snapshotBytesPerSync is how much of a snapshot is written to the page cache between two syncs. It
// is larger than snapshotBytesPerWrite because each step costs a sync.
const snapshotBytesPerSync = 2 << 20

// periodicSyncFile is a file that syncs itself after every snapshotBytesPerSync of writes.
type periodicSyncFile struct {
	File
	unsyncedBytes int
	err           error // the first sync error; a later sync might succeed despite lost data
}

func (f *periodicSyncFile) WriteAt(b []byte, at int64) (int, error) {
	n, err := f.File.WriteAt(b, at)
	f.unsyncedBytes += n
	if err == nil && f.unsyncedBytes >= snapshotBytesPerSync {
		err = f.Sync()
	}
	return n, err
}

func (f *periodicSyncFile) Sync() error {
	f.unsyncedBytes = 0
	if f.err == nil {
		f.err = f.File.Sync()
	}
	return f.err
}

// fileAppender writes a new file sequentially. It bypasses the page cache where the file system
// allows, which needs a third of the CPU time and leaves the cache for other uses.
type fileAppender struct {
	periodicSyncFile
	directIOFile File   // the same file, opened for direct writes; nil if they are not used
	buf          []byte // aligned buffer of the bytes waiting for the next direct write
	offset       int64  // number of bytes written so far
}

func newFileAppender(dir FS, name string) (*fileAppender, error) {
	file, err := dir.Create(name, 0)
	if err != nil {
		return nil, err
	}

	a := &fileAppender{periodicSyncFile: periodicSyncFile{File: file}}
	if d, ok := unguarded(dir).(interface{ usesDirectIO() bool }); ok && d.usesDirectIO() {
		a.directIOFile, err = dir.Open(name)
		if err != nil {
			return nil, errors.Join(err, file.Close())
		}
		a.buf = alignedBuffer(snapshotBytesPerWrite)[:0]
	}

	return a, nil
}

func (a *fileAppender) append(b []byte) error {
	if a.directIOFile == nil {
		return a.write(&a.periodicSyncFile, b)
	}

	for len(b) > 0 {
		n := min(len(b), cap(a.buf)-len(a.buf))
		a.buf = append(a.buf, b[:n]...)
		b = b[n:]
		if len(a.buf) == cap(a.buf) {
			if err := a.write(a.directIOFile, a.buf); err != nil {
				return err
			}
			a.buf = a.buf[:0]
		}
	}
	return nil
}

func (a *fileAppender) write(to File, b []byte) error {
	n, err := to.WriteAt(b, a.offset)
	a.offset += int64(n)
	return err
}

// Sync finishes the file. The buffered remainder need not fill whole blocks, so it is written
// through the page cache.
func (a *fileAppender) Sync() error {
	if len(a.buf) > 0 {
		if err := a.write(a.File, a.buf); err != nil {
			return err
		}
	}
	return a.periodicSyncFile.Sync()
}

func (a *fileAppender) Close() error {
	if a.directIOFile == nil {
		return a.File.Close()
	}
	return errors.Join(a.directIOFile.Close(), a.File.Close())
}
