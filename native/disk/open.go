package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/native/internal/datafile"
)

// openFiles opens every segment that must exist, or creates the first segment.
func (l *Log) openFiles() error {
	// A killed process may have left directory entries that are visible but not durable yet.
	if err := l.fs.SyncDir(); err != nil {
		return wrapDirectoryError(err)
	}

	names, err := l.fs.List()
	if err != nil {
		return err
	}
	for _, name := range names {
		l.knownFiles.Store(name, true)
	}

	present := segmentNumbersAmong(names)
	summary, isNew, err := l.findSegments(&present)
	if err != nil {
		return err
	}
	if isNew {
		return l.createFirstSegment(present)
	}

	l.id = l.manifest.id
	// Power may have failed after a new segment was renamed but before the manifest listed it.
	l.manifestStale = slices.Contains(present, l.manifest.newestSegment+1)
	if l.manifestStale {
		l.manifest.newestSegment++
	}

	if err := l.openSegments(summary); err != nil {
		return err
	}
	// If no segment confirms the manifest, the files that it does not list may be the right ones.
	if slices.ContainsFunc(l.segments, func(s *segment) bool { return s.headerRecord != nil }) {
		if err := l.removeObsoleteSegments(present); err != nil {
			return err
		}
	}

	l.findSpareAndBallast()
	if l.manifestStale && l.damageSkippedByOpen == nil {
		if err := l.writeManifest(l.manifest); err != nil && !errors.Is(err, ErrNoRoom) {
			return err
		}
	}
	l.ensureBallastFile()
	return nil
}

// recordSkippedDamage records damage that does not prevent Open from succeeding.
func (l *Log) recordSkippedDamage(damage error) {
	l.damageSkippedByOpen = errors.Join(l.damageSkippedByOpen, l.damagedFiles.addFromError(damage))
}

// findSegments sets l.manifest to the range of segments that must exist, and returns the summary if
// there is one. It reports isNew if the directory holds no log yet. It removes the segments of
// other disks from the list of segment numbers.
func (l *Log) findSegments(numbers *[]uint64) (summary *logSummaryFile, isNew bool, err error) {
	m, found, damage := readManifest(l.fs)
	if damage != nil && !errors.As(damage, new(*CorruptError)) {
		return nil, false, damage
	}
	if *numbers, err = l.setAsideOtherKindsOfFile(*numbers, m.newestSegment); err != nil {
		return nil, false, err
	}

	if damage == nil && found {
		*numbers, damage = l.checkOwner(m, *numbers)
	}
	if damage != nil && !errors.As(damage, new(*CorruptError)) {
		return nil, false, damage
	}

	if damage != nil || !found {
		m.id, err = l.ownerWithoutManifest(*numbers)
		if err == nil && m.id != (ID{}) {
			*numbers, err = l.checkOwner(m, *numbers)
		}
		if err != nil && !errors.As(err, new(*CorruptError)) {
			return nil, false, err
		}
	}

	present := *numbers
	summary, err = l.readSummaryFiles(m.id)
	if err != nil {
		return nil, false, err
	}

	if damage == nil && !found {
		isNew, err = l.isUninitialized(present)
		if err != nil || (isNew && summary == nil) {
			return nil, isNew, cmp.Or(err, l.damageSkippedByOpen)
		}
		damage = newCorruptError(datafile.Manifest, 0, "missing, but the directory has %d segments",
			len(present))
	}

	switch {
	case damage == nil: // the manifest gives the range
	case summary != nil:
		m = manifest{
			id:            summary.diskID,
			oldestSegment: summary.oldestSegment,
			newestSegment: summary.newestSegment(),
		}
	case len(present) > 0:
		// If the newest segment was lost too, only the node's peers can detect that.
		m.oldestSegment = present[0]
		m.newestSegment = present[len(present)-1]
	default:
		return nil, false, damage
	}

	l.manifest = m
	damage = cmp.Or(damage, l.updateSegmentRange(present, summary))
	l.recordSkippedDamage(damage)
	return summary, false, nil
}

// updateSegmentRange moves the range in l.manifest forward if the other files show that it is out
// of date. It returns that finding as a *CorruptError.
func (l *Log) updateSegmentRange(present []uint64, summary *logSummaryFile) error {
	m := l.manifest
	if n := len(present); n > 0 && present[n-1] > m.newestSegment+1 {
		l.manifest.newestSegment = present[n-1]
	}

	if summary != nil {
		l.manifest.oldestSegment = max(m.oldestSegment, summary.oldestSegment)
		// The summary lists a new segment before the manifest does, which is not damage.
		seq := summary.newestSegment()
		if seq > m.newestSegment+1 || !slices.Contains(present, seq) {
			l.manifest.newestSegment = max(l.manifest.newestSegment, seq)
		}
	}

	if l.manifest == m {
		return nil
	}
	return newCorruptError(datafile.Manifest, 0, "it lists segments %d to %d instead of %d to %d",
		m.oldestSegment, m.newestSegment, l.manifest.oldestSegment, l.manifest.newestSegment)
}

// openSegments opens the segments that l.manifest lists. summary may be nil.
func (l *Log) openSegments(summary *logSummaryFile) error {
	for seq := l.manifest.oldestSegment; seq <= l.manifest.newestSegment; seq++ {
		s, damage := l.openSegment(seq)
		l.segments = append(l.segments, s)
		if damage == nil {
			continue
		}
		if !errors.As(damage, new(*CorruptError)) {
			return damage
		}

		p, placed := summary.lookupSegment(seq)
		newest := seq == l.manifest.newestSegment
		switch {
		case s.headerRecord != nil: // only the size of the file is wrong
		case placed:
			s.firstLSN = p.First
			s.size = p.Size
			s.dataOffset = p.Data
			s.crcSalt = p.Salt
		case newest && l.manifestStale && summary != nil && !hidesFirstRecord(s):
			// The summary lists a segment before its first record, so this one was most likely
			// empty. The next segment will take its name.
			l.manifest.newestSegment = seq - 1
			l.manifestStale = false
			l.emptySegmentErr = damage
			l.segments = l.segments[:len(l.segments)-1]
			_ = s.file.Close() // nothing was written to it
		case newest:
			return damage // for the newest segment, nothing shows where the log ended
		}
		s.damaged = true
		l.recordSkippedDamage(damage)
	}

	// If the newest segment was taken to be empty, the one before it must show where the log ended.
	if last := l.segments[len(l.segments)-1]; last.firstLSN == 0 {
		return newCorruptError(last.name, 0, "has no valid header, so the end of the log is unknown")
	}

	for i, s := range slices.Backward(l.segments) {
		// A segment about which nothing is known counts as empty. Its records then look like the
		// lost end of the previous segment.
		if s.firstLSN == 0 {
			s.firstLSN = l.segments[i+1].firstLSN
		}
		s.allocateIndex()
	}
	return nil
}

// openSegment opens a segment's file and checks that it belongs to this disk. It returns a segment
// even with an error, which has a header only if that is intact.
func (l *Log) openSegment(seq uint64) (*segment, error) {
	s := &segment{name: segmentName(seq), seq: seq, file: absentSegmentFile{readErr: io.EOF}}
	file, err := l.fs.Open(s.name)
	if Missing(err) {
		return s, newCorruptError(s.name, 0, "missing, but DISK lists segments %d to %d",
			l.manifest.oldestSegment, l.manifest.newestSegment)
	}
	if err != nil {
		s.file = absentSegmentFile{readErr: err}
		return s, wrapUnreadableBlockError(s.name, 0, err)
	}

	evictPages(file)
	s.file = file
	id, err := s.readHeader()
	if s.headerRecord != nil && l.id != (ID{}) && id != l.id {
		*s = segment{name: s.name, seq: seq, file: file}
		err = newCorruptError(s.name, 8, "belongs to disk %s, but this is disk %s", id, l.id)
	}
	return s, err
}

// findSpareAndBallast looks for two files that let the log continue on a full disk: the spare, a
// discarded segment that can be reused, and the ballast, which reserves a few blocks. It also
// removes unfinished files left by the previous process, which only waste space.
func (l *Log) findSpareAndBallast() {
	names, _ := l.fs.List()
	for _, name := range names {
		switch name {
		case datafile.NextSegment, datafile.TempSnapshot, datafile.IncomingSnapshot:
			_ = l.fs.Remove(name) // if this fails, the file is overwritten later
		case datafile.Ballast:
			l.hasBallastFile = true
		}
		if datafile.IsExport(name) {
			_ = l.fs.Remove(name) // if this fails, the next Open tries again
		}
	}

	if f, err := l.fs.Open(datafile.SpareSegment); err == nil {
		size, err := f.Size()
		l.hasSpareSegment = err == nil && size == l.opt.SegmentBytes
		f.Close()
		if !l.hasSpareSegment {
			_ = l.fs.Remove(datafile.SpareSegment) // it was made for a different segment size
		}
	}
}

// segmentNumbers lists the numbers of the segments in the directory.
func (l *Log) segmentNumbers() ([]uint64, error) {
	names, err := l.fs.List()
	if err != nil {
		return nil, err
	}
	return segmentNumbersAmong(names), nil
}

func segmentNumbersAmong(names []string) (out []uint64) {
	for _, name := range names {
		digits, ok := strings.CutPrefix(name, datafile.SegmentPrefix)
		if seq, err := strconv.ParseUint(digits, 10, 64); ok && err == nil &&
			name == segmentName(seq) {
			out = append(out, seq)
		}
	}
	slices.Sort(out)
	return out
}

// createFirstSegment creates the first segment and the manifest. It replaces the remains of an
// interrupted creation.
func (l *Log) createFirstSegment(present []uint64) error {
	if len(present) > 0 {
		if err := l.fs.Remove(segmentName(1)); err != nil { // the disk may only fit one segment
			return err
		}
	}

	if _, err := io.ReadFull(l.opt.Rand, l.manifest.id[:]); err != nil {
		return fmt.Errorf("disk: generating an ID for %s: %w", l.dir, err)
	}
	l.id = l.manifest.id
	l.manifest.oldestSegment = 1
	l.manifest.newestSegment = 1

	seg, err := l.newSegment(1, 1)
	if err != nil {
		return err
	}
	l.segments = []*segment{seg}
	l.newlyCreated = true

	if err := l.manifest.write(l.fs); err != nil {
		return err
	}
	l.ensureBallastFile()
	return nil
}

// isUninitialized reports whether a directory without a manifest is new, or holds only the empty
// first segment of an interrupted creation. Anything else means that the manifest was lost.
func (l *Log) isUninitialized(present []uint64) (bool, error) {
	if len(present) != 1 || present[0] != 1 {
		return len(present) == 0, nil
	}

	s, err := l.openSegment(1)
	if err != nil {
		_ = s.file.Close() // nothing was written to it
		if errors.As(err, new(*CorruptError)) {
			err = nil
		}
		return false, err
	}
	defer s.file.Close()

	// The file was created with zeros, so any other byte belongs to a record.
	w := bufferedBlockReader{file: s.file, fileSize: s.size}
	for at := s.dataOffset; at < s.size; at += blockBytes {
		b, err := w.bytesAt(at, blockBytes)
		if err != nil || len(w.unreadableRanges) > 0 || slices.Max(b) != 0 {
			return false, err
		}
	}
	return true, nil
}
