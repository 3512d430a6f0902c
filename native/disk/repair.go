package disk

import (
	"bytes"
	"cmp"
	"errors"

	"github.com/synodlab/synod/native/internal/datafile"
)

// CheckHeads rereads the manifest file, DISK, the summary, and the header of each segment. It opens
// them by name and bypasses the page cache. It returns a *CorruptError for the first one that has
// changed since it was written. Writes to the log wait during the check. It does not check records;
// use a Reader for that.
//
// CheckHeads also restores the directory's lock if the file LOCK was deleted or replaced.
func (l *Log) CheckHeads() error {
	lockErr := l.relock()
	return cmp.Or(l.checkHeads(), lockErr)
}

func (l *Log) checkHeads() error {
	l.ioMu.Lock()
	defer l.ioMu.Unlock()

	if l.fatalErr != nil {
		return nil // there is nothing left to repair
	}

	m, _, err := readManifest(l.fs)
	if err != nil {
		return err
	}
	if err := l.checkOwnManifest(); err != nil {
		return err
	}
	if m.id != l.id || (m != l.manifest && !l.manifestStale) {
		return newCorruptError(datafile.Manifest, 0,
			"the file is missing, or has changed since it was written")
	}

	if err := l.checkSegmentHeaders(); err != nil {
		return err
	}
	return cmp.Or(l.checkSummaryFiles(), l.setAsideStraySegments())
}

// checkSegmentHeaders rereads the header of each segment. The caller holds ioMu.
func (l *Log) checkSegmentHeaders() error {
	for _, s := range l.segments {
		again, err := l.openSegment(s.seq)
		again.file.Close()
		if err == nil && !s.agreesWithHeader(again) {
			err = newCorruptError(s.name, 0, "the header has changed since it was written")
		}
		if err != nil {
			return l.damagedFiles.addFromError(err)
		}
	}
	return nil
}

// agreesWithHeader reports whether a header that has just been read fits what Open learned about s.
func (s *segment) agreesWithHeader(read *segment) bool {
	// If Open could not read the header, it has at most the salt, from the summary.
	if s.headerRecord == nil {
		return s.size == 0 || read.crcSalt == s.crcSalt
	}
	return read.crcSalt == s.crcSalt && bytes.Equal(read.headerRecord, s.headerRecord)
}

// MarkDamaged records in the manifest whether the directory has damage that is not repaired yet.
// While it does, the releases that ignore the summary refuse the directory. If the error wraps
// ErrNoRoom, the call may be retried.
func (l *Log) MarkDamaged(damaged bool) error {
	l.ioMu.Lock()
	defer l.ioMu.Unlock()

	if !damaged {
		l.damagedFiles.forgetAll()
	}

	m := l.manifest
	if m.logDamaged == damaged {
		return nil
	}
	m.logDamaged = damaged
	return l.writeManifest(m)
}

// Roll makes all appended records durable, starts a new segment and rewrites the manifest file, so
// that Release can discard all earlier segments. It returns the LSN of the new segment's first
// record. Only the appending goroutine may call it. If the error wraps ErrNoRoom, the call may be
// retried.
func (l *Log) Roll() (first uint64, err error) {
	l.ioMu.Lock()
	defer l.ioMu.Unlock()

	if err := l.flush(); err != nil {
		return 0, err
	}

	err = l.rollSegment()
	if errors.Is(err, ErrNoRoom) {
		return 0, err
	}
	if err != nil {
		return 0, l.markFailed(err)
	}
	return l.segments[len(l.segments)-1].firstLSN, nil
}
