package disk

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"syscall"

	"github.com/synodlab/synod/native/internal/datafile"
)

// ErrNoRoom reports that the disk is full and that nothing else went wrong. The log is unchanged,
// and the operation may be retried.
var ErrNoRoom = errors.New("disk: not enough free space")

// Full reports whether err means that the disk is full or a quota is exhausted.
func Full(err error) bool {
	return errors.Is(err, ErrNoRoom) || errors.Is(err, syscall.ENOSPC) ||
		errors.Is(err, syscall.EDQUOT) || errors.Is(err, errDiskFull)
}

// wrapDiskFull wraps a disk-full error in ErrNoRoom, and returns any other error unchanged.
func wrapDiskFull(err error) error {
	if !Full(err) || errors.Is(err, ErrNoRoom) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrNoRoom, err)
}

// Free returns the free space on the disk in bytes, as df shows it. known is false if the file
// system does not report it.
func (l *Log) Free() (bytes int64, known bool) { return freeBytes(l.fs) }

// Free returns the free space on the disk, like [Log.Free].
func (s *Snapshots) Free() (bytes int64, known bool) { return freeBytes(s.fs) }

// RootReserve returns how many bytes this process can probably write beyond [Log.Free]. That is 0
// unless it runs as root on ext4. Never plan to fill this space. It only shows that a write which
// would free space is worth trying.
func (l *Log) RootReserve() int64 { return rootReserveOf(l.fs) }

// RootReserve is like [Log.RootReserve].
func (s *Snapshots) RootReserve() int64 { return rootReserveOf(s.fs) }

func rootReserveOf(dir FS) int64 {
	if d, ok := unguarded(dir).(interface{ rootReserve() int64 }); ok {
		return d.rootReserve()
	}
	return 0
}

// Begun returns how many bytes of the snapshot in progress have been written.
func (s *Snapshots) Begun() int64 { return s.writtenBytes.Load() }

func freeBytes(dir FS) (bytes int64, known bool) {
	d, ok := unguarded(dir).(interface{ Free() (int64, error) })
	if !ok {
		return 0, false
	}
	bytes, err := d.Free()
	return bytes, err == nil
}

// reusableFileName matches the files besides its segments whose space a node frees or reuses:
// snapshots, damaged or exported copies, and the files of the flight recorder.
var reusableFileName = regexp.MustCompile(`^(damaged-|export-)?(damaged-log-\d{8,}|` +
	`snap-\d{20}|snapshot\.(new|part)|next|spare|ballast|flight-\d{10,}\.(events|inputs))$`)

// Taken returns the total size in bytes of the files in the directory whose space the node can use
// again. Other files, such as a backup, do not count.
func (l *Log) Taken() (bytes int64) {
	names, _ := l.fs.List()
	segments := l.Segments()
	for _, name := range names {
		isSegment := slices.ContainsFunc(segments, func(s Segment) bool { return s.Name == name })
		if !isSegment && !reusableFileName.MatchString(name) {
			continue
		}

		file, err := l.fs.OpenBuffered(name)
		if err != nil {
			continue // the file was removed after it was listed
		}
		if size, err := file.Size(); err == nil {
			bytes += size
		}
		file.Close()
	}
	return bytes
}

// KeepFree reserves space for the next snapshot: the log will not create a segment that would leave
// less than the given number of bytes free. Bytes already written of a snapshot in progress count
// as free, and so does [Log.RootReserve]. KeepFree has no effect if the file system does not report
// its free space. Any goroutine may call it.
func (l *Log) KeepFree(bytes int64) { l.minFreeBytes.Store(bytes) }

// HasSpare reports whether a released segment's file is available for reuse as the next segment.
func (l *Log) HasSpare() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.hasSpareSegment
}

// SegmentBytesFor returns a suitable segment size for a log in dir. This is the default size,
// except on a small disk, which a few empty segments of the default size would fill.
func SegmentBytesFor(dir string) int64 { return segmentBytesForDiskSize(diskSize(dir)) }

func segmentBytesForDiskSize(all int64) int64 {
	if all == 0 {
		return DefaultSegmentBytes
	}
	size := (all / 32) >> 20 << 20 // rounded down to whole MiB
	return min(max(size, 8<<20), DefaultSegmentBytes)
}

// createSegmentFile creates and preallocates the file for a new segment.
func (l *Log) createSegmentFile() (File, error) {
	floor := max(l.minFreeBytes.Load()-l.snapshotBytesWritten.Load(), 0)
	need := l.opt.SegmentBytes + floor
	free, known := l.Free()
	free += l.RootReserve()
	tooFew := known && free < need

	var f File
	var err error
	// If no space is reserved for a snapshot, try even if the disk seems too full, because the file
	// system may report its free space wrongly.
	if !tooFew || floor == 0 {
		f, err = l.fs.Create(datafile.NextSegment, l.opt.SegmentBytes)
		if !Full(err) {
			return f, err
		}
	}

	if tooFew {
		needMiB := (need + (1 << 20) - 1) >> 20 // rounded up
		return nil, fmt.Errorf("%w in %s: the next log file needs %d MiB, but only %d MiB are free",
			ErrNoRoom, l.dir, needMiB, free>>20)
	}
	return nil, wrapDiskFull(err)
}

// writeManifest replaces the manifest file. If the disk is full, it deletes the ballast file, which
// exists to reserve space for this. If the disk is still too full, the old manifest stays in place.
// The caller holds ioMu.
func (l *Log) writeManifest(m manifest) error {
	err := l.replaceSmallFile(datafile.Manifest, m.encode())
	if err == nil {
		l.manifest = m
		l.manifestStale = false
	}
	return err
}

// replaceSmallFile replaces a small file. If the disk is full, it deletes the ballast file to free
// some space, and tries again. The caller holds ioMu.
func (l *Log) replaceSmallFile(name string, b []byte) error {
	err := replaceFile(l.fs, name, b)
	if Full(err) && l.fs.Remove(datafile.Ballast) == nil {
		l.hasBallastFile = false
		l.ballastWritten.Store(false)
		// Some file systems free the blocks only once the removal is durable.
		err = l.fs.SyncDir()
		if err == nil {
			err = replaceFile(l.fs, name, b)
		}
	}
	if err != nil {
		return wrapDiskFull(err)
	}
	l.ensureBallastFile()
	return nil
}

// ensureBallastFile creates the ballast file, which reserves a few blocks for a full disk, if it is
// missing. If the disk is too full for that, a later call tries again.
func (l *Log) ensureBallastFile() {
	if !l.hasBallastFile {
		size := max(4*blockBytes, roundDownToBlock(l.opt.SegmentBytes/256))
		if f, err := l.fs.Create(datafile.Ballast, size); err == nil {
			l.hasBallastFile = f.Close() == nil
		}
	}

	// probeWithoutMetadata needs a block that has been written before.
	if l.hasBallastFile && !l.ballastWritten.Load() {
		err := overwriteFile(l.fs, datafile.Ballast, alignedBuffer(blockBytes))
		l.ballastWritten.Store(err == nil)
	}
}
