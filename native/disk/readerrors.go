package disk

import (
	"fmt"
	"slices"
)

// Replay takes a block that it cannot read for lost. This file keeps a passing error from turning
// into a real loss in that way. The replay fails instead, and the next one finds all records.

func passingReadError(name string) error {
	return fmt.Errorf("disk: the device fails reads of %s only some of the time; check the disk, "+
		"and start again", name)
}

// readForRewrite reads bytes at the end of the log that are about to be written back. Zeros in
// place of an unreadable block would destroy the records in it.
func (r *logReplayer) readForRewrite(s *segment, start, n int64) ([]byte, error) {
	b, err := r.readWindow.bytesAt(start, int(n))
	holdsRecords := start < r.offset
	if err == nil && holdsRecords && r.readWindow.checkReadable(s.name, start, r.offset) != nil {
		err = passingReadError(s.name)
	}
	return b, err
}

// confirmLostTail checks that unreadable blocks at the end of the log are really bad. They may hold
// the newest votes, which no summary lists yet.
func (r *logReplayer) confirmLostTail() error {
	if r.lostTailErr == nil {
		return nil
	}
	l, block := r.log, alignedBuffer(blockBytes)
	s := l.segments[len(l.segments)-1]
	readable := func(name string) bool {
		_, err := readSmallFile(l.fs, name)
		return err == nil
	}
	// If the summary that Open has just read is unreadable too, the whole device is failing.
	summary, _ := l.Summaries()
	if summary.Data != nil && !slices.ContainsFunc(logSummaryFileNames[:], readable) {
		return passingReadError(s.name)
	}
	for _, lost := range r.readWindow.unreadableRanges {
		if lost.to > r.offset && isDeviceError(lost.err) {
			if _, err := s.file.ReadAt(block, lost.from); err == nil {
				return passingReadError(s.name)
			}
		}
	}
	return nil
}
