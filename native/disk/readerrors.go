package disk

import (
	"fmt"
	"io"
	"maps"
	"slices"
)

// Replay treats an unreadable block as lost. This file keeps a transient error from turning
// into a real loss in that way. The replay fails instead, and the next one finds all records.

func transientReadError(name string) error {
	return fmt.Errorf(
		"disk: the device fails reads of %s only some of the time; check the disk, and start again",
		name)
}

// readForRewrite reads bytes at the end of the log that are about to be written back. Zeros in
// place of an unreadable block would destroy the records in it.
func (r *logReplayer) readForRewrite(s *segment, start, n int64) ([]byte, error) {
	b, err := r.readWindow.bytesAt(start, int(n))
	holdsRecords := start < r.offset
	if err == nil && holdsRecords && r.readWindow.checkReadable(s.name, start, r.offset) != nil {
		err = transientReadError(s.name)
	}
	return b, err
}

// confirmLostTail checks that the log may go on without the unreadable blocks at its end. They may
// hold the newest votes, which no summary lists yet. If the error is a *CorruptError, the log's end
// is unknown, but all records that were found may be read.
func (r *logReplayer) confirmLostTail() error {
	if r.lostTailErr == nil {
		return nil
	}

	s := r.log.segments[len(r.log.segments)-1]
	failed := r.failedTailBlocks()
	offsets := slices.Sorted(maps.Keys(failed))
	if len(failed) > 1 && !r.summaryCoversLastBatch() {
		cause := failed[offsets[0]]
		return &CorruptError{
			File:   s.name,
			Offset: offsets[0],
			cause:  cause,
			What: fmt.Sprintf(
				"the device cannot read %d blocks (%v), so the end of the log is unknown",
				len(failed), cause),
		}
	}

	block := alignedBuffer(blockBytes)
	for _, offset := range offsets {
		if _, err := s.file.ReadAt(block, offset); err == nil {
			return transientReadError(s.name)
		}
	}
	return nil
}

// failedTailBlocks returns the errors of the blocks that could hold further records, by offset.
func (r *logReplayer) failedTailBlocks() map[int64]error {
	failed := map[int64]error{}
	for _, lost := range r.readWindow.unreadableRanges {
		pastTrailer := r.foundLastTrailer() && lost.from > r.trailerOffset
		if lost.to > r.offset && !pastTrailer && lost.err != io.ErrUnexpectedEOF {
			failed[lost.from] = lost.err
		}
	}
	return failed
}

// foundLastTrailer reports whether the trailer of the last batch is readable. A later batch would
// have overwritten it, so no record follows it. A trailer that predates the last readable batch
// was left by a torn write, and shows nothing.
func (r *logReplayer) foundLastTrailer() bool {
	return r.trailerOffset >= r.offset && r.newestTrailer.LSN+1 >= r.batchFirstLSN
}

// summaryCoversLastBatch reports whether the summary is known to describe the whole log. A trailer
// describes only the earlier batches, so a newer summary must include the last batch.
func (r *logReplayer) summaryCoversLastBatch() bool {
	summary, _ := r.log.Summaries()
	return r.foundLastTrailer() && summary.LSN > r.newestTrailer.LSN
}

// hidesFirstRecord reports whether the device cannot read the block after a segment's first one.
func hidesFirstRecord(s *segment) bool {
	_, err := s.file.ReadAt(alignedBuffer(blockBytes), blockBytes)
	damage, _ := isDamage(err)
	return damage
}
