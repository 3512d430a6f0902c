package disk

import (
	"errors"
	"fmt"
	"syscall"
)

// ErrNoRoom says that the disk is full, and nothing else: the log is as it was, and what was asked
// for may be asked for again.
var ErrNoRoom = errors.New("disk: no room")

// ballastName is a small file that is given up when a full disk has no room for DISK, or for
// another small file.
const ballastName = "ballast"

// Full reports whether an error says that a disk, or somebody's share of it, is full.
func Full(err error) bool {
	return errors.Is(err, ErrNoRoom) || errors.Is(err, syscall.ENOSPC) ||
		errors.Is(err, syscall.EDQUOT) || errors.Is(err, errDiskFull)
}

// noRoom wraps the error of a full disk in ErrNoRoom, and returns any other as it is.
func noRoom(err error) error {
	if !Full(err) || errors.Is(err, ErrNoRoom) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrNoRoom, err)
}

// Free returns how many bytes the disk can still take. known is false if the file system does not
// tell.
func (l *Log) Free() (bytes int64, known bool) { return free(l.fs) }

// Free is [Log.Free].
func (s *Snapshots) Free() (bytes int64, known bool) { return free(s.fs) }

// Begun returns how many bytes there are of the snapshot that is being written.
func (s *Snapshots) Begun() int64 { return s.begun.Load() }

func free(dir FS) (bytes int64, known bool) {
	d, ok := dir.(interface{ Free() (int64, error) })
	if !ok {
		return 0, false
	}
	bytes, err := d.Free()
	return bytes, err == nil
}

// Taken returns how many bytes the files of the directory take.
func (l *Log) Taken() (bytes int64) {
	names, _ := l.fs.List()
	for _, name := range names {
		file, err := l.fs.OpenBuffered(name)
		if err != nil {
			continue // it went just now
		}
		if size, err := file.Size(); err == nil {
			bytes += size
		}
		file.Close()
	}
	return bytes
}

// KeepFree has the log make no file that would leave less room on the disk than so many bytes, if
// the file system tells how much there is: the next snapshot may need them. What the one has that
// is being written counts as free. Any goroutine may call it.
func (l *Log) KeepFree(bytes int64) { l.floor.Store(bytes) }

// HasSpare reports whether the blocks of a released segment are there for the next one.
func (l *Log) HasSpare() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.spare
}

// SegmentBytesFor returns a size for the segments of a log in a directory: the usual one, and less
// on a small disk, which would otherwise be full before anything is in it.
func SegmentBytesFor(dir string) int64 { return segmentBytesFor(diskSize(dir)) }

func segmentBytesFor(all int64) int64 {
	if all == 0 {
		return DefaultSegmentBytes
	}
	return min(max(all/32>>20<<20, 8<<20), DefaultSegmentBytes)
}

// createSegment makes a file with the room of a segment.
func (l *Log) createSegment() (File, error) {
	floor := max(l.floor.Load()-l.begun.Load(), 0)
	need := l.opt.SegmentBytes + floor
	free, known := l.Free()
	tooFew := known && free < need
	var f File
	var err error
	if !tooFew || floor == 0 { // what it says may be wrong
		f, err = l.fs.Create(nextName, l.opt.SegmentBytes)
		if !Full(err) {
			return f, err
		}
	}
	if tooFew {
		return nil, fmt.Errorf("%w in %s: the next file of the log needs %d MiB, and %d MiB are "+
			"free", ErrNoRoom, l.dir, (need+1<<20-1)>>20, free>>20)
	}
	return nil, noRoom(err)
}

// writeManifest replaces DISK, with the room of the ballast if there is no other. A disk that is
// too full for that leaves the old one, and changes nothing else. The caller holds io.
func (l *Log) writeManifest(m manifest) error {
	err := l.replaceSmall(manifestName, m.text())
	if err == nil {
		l.disk, l.unnamed = m, false
	}
	return err
}

// replaceSmall replaces a small file, with the room of the ballast if there is no other. The caller
// holds io.
func (l *Log) replaceSmall(name string, b []byte) error {
	err := replace(l.fs, name, b)
	if Full(err) && l.fs.Remove(ballastName) == nil {
		l.ballast = false
		// Some file systems give the blocks back only when that is durable.
		if err = l.fs.SyncDir(); err == nil {
			err = replace(l.fs, name, b)
		}
	}
	if err != nil {
		return noRoom(err)
	}
	l.keepBallast()
	return nil
}

// keepBallast sees that there is ballast. A full disk has no room for it: the next call may find
// some.
func (l *Log) keepBallast() {
	if l.ballast {
		return
	}
	size := max(4*blockBytes, blockDown(l.opt.SegmentBytes/256))
	if f, err := l.fs.Create(ballastName, size); err == nil {
		l.ballast = f.Close() == nil
	}
}
