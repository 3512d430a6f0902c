package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/synodlab/synod/native/internal/datafile"
)

// removeObsoleteSegments deletes the segments that are older than any that the manifest lists. A
// power failure during Release can leave them behind. If the log is damaged, they are set aside
// instead.
func (l *Log) removeObsoleteSegments(present []uint64) error {
	for _, seq := range present {
		if seq < l.manifest.oldestSegment {
			foreign, err := l.setAsideIfForeign(seq)
			if err != nil {
				return err
			}
			if foreign {
				continue
			}
			// In a damaged directory, the file may hold the only data that is left.
			if l.damageSkippedByOpen != nil || l.manifest.logDamaged {
				l.NoteDamage(newCorruptError(segmentName(seq), 0, "it was released"))
			}
			if err := l.damagedFiles.removeOrQuarantine(l.fs, segmentName(seq)); err != nil {
				return err
			}
		}
	}
	return nil
}

// newSegment creates a segment, and makes its header durable before giving the file its final name.
// It reuses the spare file if there is one of the right size. If the disk is full, the error wraps
// ErrNoRoom and the log is unchanged.
func (l *Log) newSegment(seq, first uint64) (*segment, error) {
	s := &segment{name: segmentName(seq), seq: seq, firstLSN: first, size: l.opt.SegmentBytes}
	s.headerRecord = l.opt.Header(nil)
	s.dataOffset = segmentHeaderBytes(len(s.headerRecord))
	if s.dataOffset > l.maxHeaderBytes {
		return nil, fmt.Errorf("disk: the header record has %d bytes, but the limit is %d",
			len(s.headerRecord), l.maxHeaderBytes)
	}

	var salt [4]byte
	if _, err := io.ReadFull(l.opt.Rand, salt[:]); err != nil {
		return nil, fmt.Errorf("disk: generating a salt: %w", err)
	}
	s.crcSalt = binary.LittleEndian.Uint32(salt[:])

	name, err := l.openBlankSegmentFile(s)
	if err != nil {
		return nil, err
	}

	_, err = s.file.WriteAt(s.encodeHeader(l.id), 0)
	// Sync before renaming. A file with a segment's name then always has a complete header, so a
	// bad header is proof of damage.
	if err == nil {
		err = s.file.Sync()
	}
	if err == nil {
		_, err = l.setAsideIfForeign(seq)
	}
	if err == nil {
		_, err = l.damagedFiles.quarantine(l.fs, s.name)
	}
	if err == nil {
		err = l.fs.Rename(name, s.name)
	}
	if err == nil {
		if err = l.fs.SyncDir(); Full(err) {
			return nil, l.withdrawSegment(s, err)
		}
	}

	if Full(err) {
		// Nothing refers to this file yet. Remove it and create a new one on the next attempt,
		// because its contents are unknown after a failed sync.
		err = wrapDiskFull(errors.Join(err, s.file.Close()))
		// The file has one of these names.
		_ = l.fs.Remove(name)
		_ = l.fs.Remove(s.name)
		return nil, err
	}
	if err != nil {
		return nil, errors.Join(err, s.file.Close())
	}

	s.allocateIndex()
	return s, nil
}

// withdrawSegment removes a segment whose name could not be made durable for lack of space. The log
// may then go on in its previous segment only if the removal is durable. Otherwise a power cut could
// bring the empty segment back, and it would hide all records that were written since.
func (l *Log) withdrawSegment(s *segment, cause error) error {
	cause = errors.Join(cause, s.file.Close())
	err := l.fs.Remove(s.name)
	if err == nil {
		err = l.fs.SyncDir()
	}
	if err != nil {
		// This must not look like a full disk, which the log survives, so it wraps neither error.
		return errors.New("disk: cannot create or durably remove " + s.name + ": " + err.Error())
	}
	return wrapDiskFull(cause)
}

// openBlankSegmentFile opens a file for a new segment, and returns its name. It reuses the file of
// a discarded segment if there is one.
func (l *Log) openBlankSegmentFile(s *segment) (name string, err error) {
	s.file, err = l.fs.Open(datafile.SpareSegment)
	if err == nil {
		size, err := s.file.Size()
		if err == nil && size == s.size && s.eraseStaleHeader() == nil {
			s.writeHighWaterMark = size
			return datafile.SpareSegment, nil
		}
		s.file.Close()
	}

	s.file, err = l.createSegmentFile()
	return datafile.NextSegment, err
}

// eraseStaleHeader durably erases a header with this segment's number, which a crash in newSegment
// may have left in the file. If the device lost the write of the new header, the old one would pass
// for it, and its salt would hide every record.
func (s *segment) eraseStaleHeader() error {
	old := segment{seq: s.seq, file: s.file}
	_, _ = old.readHeader() // the error only says why there is no such header
	if old.headerRecord == nil {
		return nil
	}

	if _, err := s.file.WriteAt(alignedBuffer(blockBytes), 0); err != nil {
		return err
	}
	return s.file.Sync()
}

// rollSegment starts the next segment. The batch must be empty, and the caller holds ioMu. If the
// error wraps ErrNoRoom, the call may be retried.
func (l *Log) rollSegment() error {
	if l.manifestStale { // Open tolerates only one segment that the manifest does not list
		if err := l.writeManifest(l.manifest); err != nil {
			return err
		}
	}

	last := l.segments[len(l.segments)-1]
	var s *segment
	err := retryIfDeleted(func() (err error) {
		s, err = l.newSegment(last.seq+1, l.nextLSN)
		return err
	})
	if err != nil {
		return err
	}

	l.filesMu.Lock()
	l.mu.Lock()
	l.segments = append(l.segments, s)
	l.hasSpareSegment = false
	l.activeBatch.reset(s.dataOffset, nil)
	l.stats.Segments++
	l.mu.Unlock()
	l.filesMu.Unlock()

	l.refreshSummaryFiles()
	l.manifest.newestSegment = s.seq
	l.manifestStale = true
	if err := l.writeManifest(l.manifest); !errors.Is(err, ErrNoRoom) {
		return err
	}
	return nil
}

// A Segment describes one file of the log: the LSN of its first record, its header record and its
// name.
type Segment struct {
	First uint64
	Head  []byte // must not be modified; nil if the header is damaged
	Name  string // file name
}

// Segments lists the files of the log, oldest first.
func (l *Log) Segments() []Segment {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := make([]Segment, len(l.segments))
	for i, s := range l.segments {
		out[i] = Segment{First: s.firstLSN, Head: s.headerRecord, Name: s.name}
	}
	return out
}

// Release discards the segments that hold only records with LSNs less than below. The last segment
// is always kept. Call Release once a durable snapshot covers every slot that those records refer
// to. One file is kept for reuse, and the others are removed.
//
// Only the appending goroutine may call Release. If the disk is too full to update the manifest,
// the error wraps ErrNoRoom and the log is unchanged.
func (l *Log) Release(below uint64) error {
	l.ioMu.Lock()
	defer l.ioMu.Unlock()

	l.mu.Lock()
	err := l.checkWritable()
	l.mu.Unlock()

	if err != nil {
		return err
	}

	n := 0
	for n+1 < len(l.segments) && l.segments[n+1].firstLSN <= below {
		n++
	}
	if n == 0 {
		return nil
	}

	// Update the manifest first, so that a crash can leave unused files behind, but never a missing
	// segment.
	named := l.manifest
	named.oldestSegment = l.segments[n].seq
	err = l.writeManifest(named)
	if errors.Is(err, ErrNoRoom) {
		return err
	}
	if err != nil {
		return l.markFailed(err)
	}

	if err := l.dropSegments(n); err != nil || l.damageSkippedByOpen == nil {
		return l.markFailed(err)
	}

	present, err := l.segmentNumbers() // Open may have left obsolete segments in a damaged log
	if err == nil {
		err = l.removeObsoleteSegments(present)
	}
	return l.markFailed(err)
}

// closeSegments removes the first n segments from l.segments, closes their files and returns them.
func (l *Log) closeSegments(n int) (gone []*segment, err error) {
	l.filesMu.Lock()
	defer l.filesMu.Unlock()

	l.mu.Lock()
	gone = slices.Clone(l.segments[:n])
	l.segments = slices.Delete(l.segments, 0, n)
	l.mu.Unlock()

	for _, s := range gone {
		err = errors.Join(err, s.file.Close())
	}
	return gone, err
}

// dropSegments removes the first n segments from l.segments and from the directory. The caller
// holds ioMu.
func (l *Log) dropSegments(n int) error {
	gone, err := l.closeSegments(n)
	if err != nil {
		return err
	}

	// Update the summary before removing any file, because Open relies on it if the manifest is
	// unreadable.
	l.refreshSummaryFiles()

	for _, s := range gone {
		aside, err := l.setAsideIfForeign(s.seq)
		if !aside {
			aside, err = l.damagedFiles.quarantine(l.fs, s.name)
		}

		switch {
		case aside || err != nil: // there is nothing more to do with this file
		// Never rename over an existing spare file: the rename would block until that file's blocks
		// are freed.
		case !l.hasSpareSegment && s.size == l.opt.SegmentBytes:
			err = l.fs.Rename(s.name, datafile.SpareSegment)
			l.mu.Lock()
			l.hasSpareSegment = err == nil
			l.mu.Unlock()
		default:
			err = l.fs.Remove(s.name)
		}
		if err != nil && !Missing(err) { // a lost file is as good as a removed one
			return err
		}
	}
	return l.fs.SyncDir()
}
