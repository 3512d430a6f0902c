package disk

import (
	"errors"
	"io/fs"
	"slices"

	"github.com/synodlab/synod/native/internal/datafile"
)

// setAsideForeignFile durably gives a file an unused name that begins with datafile.ForeignPrefix.
func setAsideForeignFile(dir FS, name string) error {
	_, err := datafile.SetAside(dir, name)
	return err
}

// belongsToAnotherUser reports whether this process may not read a file. It then cannot have
// written the file, and cannot tell whose data it holds.
func belongsToAnotherUser(dir FS, name string) bool {
	file, err := dir.OpenBuffered(name)
	if err == nil {
		file.Close()
	}
	return errors.Is(err, fs.ErrPermission)
}

// segmentOwner returns the disk ID in a segment's header, or zero if that is unreadable.
func (l *Log) segmentOwner(seq uint64) ID {
	file, err := l.fs.Open(segmentName(seq))
	if err != nil {
		return ID{}
	}
	defer file.Close()

	s := segment{seq: seq, file: file}
	id, _ := s.readHeader()
	if s.headerRecord != nil { // a truncated file still has an owner
		return id
	}
	return ID{}
}

// setAsideOtherKindsOfFile sets aside the files that have only the name of a segment, and returns
// the numbers of the rest. A name such as log-20261231 would pass for the end of a log with huge
// gaps. listed is the newest segment in the manifest, or 0 if that is unknown.
func (l *Log) setAsideOtherKindsOfFile(present []uint64, listed uint64) (own []uint64, err error) {
	// The next segment exists before the manifest lists it.
	if len(present) == 0 || present[len(present)-1] <= listed+1 {
		return present, nil
	}

	newest := max(listed, l.newestEvidentSegment(present))
	if newest == 0 {
		newest = present[0] // all evidence is lost, so the log may have begun anywhere
	}

	for _, seq := range present {
		if seq <= newest+1 || l.mayBeDamagedSegment(seq, newest) {
			own = append(own, seq)
			newest = max(newest, seq)
			continue
		}

		l.opt.Logger.Warn("setting aside a file that has the name of a log file, but is none",
			"dir", l.dir, "file", segmentName(seq))
		if err := setAsideForeignFile(l.fs, segmentName(seq)); err != nil {
			return nil, err
		}
	}
	return own, nil
}

// newestEvidentSegment returns the highest number that a summary or a valid header has, or 0.
func (l *Log) newestEvidentSegment(present []uint64) (newest uint64) {
	for _, summary := range l.readableSummaries() {
		newest = max(newest, summary.newestSegment())
	}
	for _, seq := range slices.Backward(present) {
		if seq > newest && l.segmentOwner(seq) != (ID{}) {
			return seq
		}
	}
	return newest
}

// mayBeDamagedSegment applies datafile.MayBeDamagedSegment to a file without a valid header. An
// unreadable file is judged by its number alone.
func (l *Log) mayBeDamagedSegment(seq, newest uint64) bool {
	var head []byte
	var size int64
	if file, err := l.fs.OpenBuffered(segmentName(seq)); err == nil {
		defer file.Close()
		size, _ = file.Size()
		head = make([]byte, len(segmentMagic))
		n, _ := file.ReadAt(head, 0)
		head = head[:n]
	}
	return datafile.MayBeDamagedSegment(head, size, seq, newest)
}

// setAsideIfForeign renames the file with a segment's name if it belongs to another disk, and
// reports whether it does. Call it before such a file is deleted or overwritten.
func (l *Log) setAsideIfForeign(seq uint64) (foreign bool, err error) {
	id := l.segmentOwner(seq)
	mayBeOurs := id == (ID{}) && !belongsToAnotherUser(l.fs, segmentName(seq))
	if id == l.id || mayBeOurs {
		return false, nil
	}

	l.opt.Logger.Error("setting aside a log file of another disk", "dir", l.dir,
		"file", segmentName(seq))
	return true, setAsideForeignFile(l.fs, segmentName(seq))
}

// readableSummaries returns the intact copies of the summary, whichever disk they belong to.
func (l *Log) readableSummaries() (all []*logSummaryFile) {
	for _, name := range datafile.Summaries {
		b, _ := readSmallFile(l.fs, name) // readSummaryFiles reports the error
		if f := parseSummaryFile(b); f != nil {
			all = append(all, f)
		}
	}
	return all
}

// summaryOwners returns the disk IDs in the readable copies of the summary.
func (l *Log) summaryOwners() (all []ID) {
	for _, summary := range l.readableSummaries() {
		all = append(all, summary.diskID)
	}
	return all
}

// ownerWithoutManifest returns the disk ID of a directory whose manifest is lost. Each summary and
// each segment's header repeats it, but any one of those files may be foreign.
func (l *Log) ownerWithoutManifest(present []uint64) (ID, error) {
	for _, id := range l.summaryOwners() {
		confirms := func(seq uint64) bool { return l.segmentOwner(seq) == id }
		if slices.ContainsFunc(present, confirms) {
			return id, nil
		}
	}

	id, _, err := firstReadableHeader(l.fs)
	return id, err
}

// checkOwner compares the manifest's disk ID with that of the other files. If they confirm it, it
// sets aside the segments of other disks, and returns the remaining ones. If they agree on another
// ID, it returns a *CorruptError for the manifest. In every other case it changes nothing, because
// it cannot tell which files are the foreign ones.
func (l *Log) checkOwner(m manifest, present []uint64) (own []uint64, err error) {
	summaries := l.summaryOwners()
	segments := make([]ID, len(present))
	for i, seq := range present {
		segments[i] = l.segmentOwner(seq)
	}

	confirmed := slices.Contains(summaries, m.id) && slices.Contains(segments, m.id)
	if len(summaries) == 0 {
		confirmed = l.segmentOwner(m.newestSegment) == m.id
	}
	if !confirmed {
		othersAgree := len(summaries) > 0 && slices.Contains(segments, summaries[0])
		if !othersAgree || slices.Contains(segments, m.id) {
			return present, nil
		}
		l.strayManifestID = m.id
		return present, newCorruptError(datafile.Manifest, 0, "belongs to disk %s, but this is disk %s",
			m.id, summaries[0])
	}

	for i, seq := range present {
		if segments[i] == m.id || segments[i] == (ID{}) {
			own = append(own, seq)
			continue
		}
		if err := setAsideForeignFile(l.fs, segmentName(seq)); err != nil {
			return nil, err
		}
		l.recordSkippedDamage(newCorruptError(segmentName(seq), 8,
			"belongs to disk %s, but this is disk %s", segments[i], m.id))
	}
	return own, nil
}

// setAsideStraySegments sets aside the segments of other disks that were copied into the directory
// while the log was open. The caller holds ioMu.
func (l *Log) setAsideStraySegments() error {
	present, err := l.segmentNumbers()
	for _, seq := range present {
		unlisted := seq < l.manifest.oldestSegment || seq > l.manifest.newestSegment
		if err == nil && unlisted {
			_, err = l.setAsideIfForeign(seq)
		}
	}
	return err
}
