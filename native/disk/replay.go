package disk

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Replay reads the log from its oldest record and prepares it for Append. For each segment, it
// calls header (if not nil) with the header record, and then record for each record in LSN order.
// The callbacks must not retain their arguments or call the log. The first header record holds the
// state that must be kept from the records released before it.
//
// Replay cuts off a torn tail, and reports damage as a *CorruptError with the file and offset. That
// includes the damage that Open has skipped. If a callback fails, Replay stops and returns its
// error. Replay may be called only once.
func (l *Log) Replay(header func([]byte) error, record func(lsn uint64, rec []byte) error) error {
	// The oldest records may be missing, and no gap would show that.
	if l.damageSkippedByOpen != nil {
		return l.damageSkippedByOpen
	}

	r := logReplayer{onRecord: record}
	if header != nil {
		r.onHeader = func(s Segment) error { return header(s.Head) }
	}
	return l.replay(r)
}

// A Gap is a run of acknowledged records that cannot be read.
type Gap struct {
	First, Next uint64 // LSNs of the first lost record and of the first record after the gap
	// Bytes is the total size of the lost records. It is -1 if they were the last of their segment.
	Bytes int64
	Err   error // a *CorruptError with the location of the damage
}

// ReplayWithGaps is like Replay, for a caller that may be able to do without some records. It calls
// gap for each gap, and continues after the gap if the callback returns nil. It skips headers that
// are damaged. It may be called repeatedly until the first Append.
//
// If device errors hide the end of the log, it returns the *CorruptError that Status gives as
// LostEnd. Nothing can be appended then, but a Reader can read the records that were found.
func (l *Log) ReplayWithGaps(header func(Segment) error, gap func(Gap) error,
	record func(lsn uint64, rec []byte) error) error {
	return l.replay(logReplayer{onHeader: header, onLostRecords: gap, onRecord: record})
}

// Skipped returns the damage that Open or ReplayWithGaps has skipped, or nil. The damage stays on
// the disk until the affected segments are released.
func (l *Log) Skipped() error { return errors.Join(l.damageSkippedByOpen, l.damageSkippedByReplay) }

func (l *Log) replay(r logReplayer) error {
	l.ioMu.Lock()
	defer l.ioMu.Unlock()

	if l.fatalErr != nil {
		return l.fatalErr
	}
	if l.replayed && (r.onLostRecords == nil || l.stats.Records > 0) {
		return errors.New("disk: Replay was called twice")
	}

	r.log = l
	r.nextLSN = l.segments[0].firstLSN
	l.damageSkippedByReplay = nil
	for i := range l.segments {
		if err := r.readSegment(i); err != nil {
			return err
		}
	}

	err := r.confirmLostTail()
	endUnknown := errors.As(err, new(*CorruptError))
	if err == nil {
		err = l.markFailed(r.ensureLogTailDurable())
	}
	if err != nil && !endUnknown {
		return err
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	l.nextLSN = r.nextLSN
	l.durableLSN = r.nextLSN - 1
	l.replayed = !endUnknown
	l.replayedBatchTrailer = r.newestTrailer
	l.lostTailErr = cmp.Or(err, l.emptySegmentErr, r.lostTailErr)
	return err
}

// logReplayer holds the state of one pass over the whole log.
type logReplayer struct {
	log                  *Log
	onHeader             func(Segment) error
	onRecord             func(uint64, []byte) error
	onLostRecords        func(Gap) error // nil if no gap is tolerated
	readWindow           bufferedBlockReader
	nextLSN              uint64           // LSN of the next record
	offset               int64            // segment offset of the next record
	batchOffset          int64            // segment offset of the previous record's batch
	recordsPastDamage    []possibleRecord // intact records after the first bad one, by LSN
	hasScannedPastDamage bool             // recordsPastDamage has been computed for this segment
	newestTrailer        Summary          // the newest trailer found so far
	trailerOffset        int64            // its offset, or 0 if it is not in this segment
	batchFirstLSN        uint64           // the first record of the previous record's batch
	lostTailErr          error            // unreadable bytes may hide records after the last one
}

// readSegment reads the records of the i-th segment.
func (r *logReplayer) readSegment(i int) error {
	s := r.log.segments[i]
	if s.firstLSN != r.nextLSN {
		return newCorruptError(s.name, 32, "begins with record %d instead of %d", s.firstLSN,
			r.nextLSN)
	}
	if r.onHeader != nil && s.headerRecord != nil {
		err := r.onHeader(Segment{First: s.firstLSN, Head: s.headerRecord, Name: s.name})
		if err != nil {
			return err
		}
	}

	r.readWindow.reset(s.file, s.size)
	r.offset = s.dataOffset
	r.batchOffset = s.dataOffset
	r.trailerOffset = 0
	r.hasScannedPastDamage = false
	s.index = s.index[:0]

	// Stop where the next segment begins. A damaged segment can have the remains of a torn write
	// after that point, because it was not erased.
	for i+1 == len(r.log.segments) || r.nextLSN < r.log.segments[i+1].firstLSN {
		f, b, ok, err := r.readWindow.readRecord(s, r.offset, r.nextLSN)
		if err != nil {
			return fmt.Errorf("disk: reading %s at %d: %w", s.name, r.offset, err)
		}
		if !ok {
			resumed, err := r.handleUnreadableRecord(i)
			if err != nil {
				return err
			}
			if !resumed {
				break
			}
			continue
		}

		if f.indexInBatch == 0 {
			r.batchOffset = r.offset
		}
		r.batchFirstLSN = f.firstLSNOfBatch()
		s.addToIndex(f.lsn, r.offset)
		if err := r.onRecord(f.lsn, b[frameHeaderBytes:]); err != nil {
			return err
		}
		r.offset += int64(len(b))
		r.nextLSN++
	}
	return nil
}

// tolerateDamage records damage in a segment, or returns it if the caller accepts no gaps.
func (r *logReplayer) tolerateDamage(s *segment, damage error) error {
	if damage == nil || r.onLostRecords == nil {
		return damage
	}
	s.damaged = true
	r.log.damageSkippedByReplay = errors.Join(r.log.damageSkippedByReplay,
		r.log.damagedFiles.addFromError(damage))
	return nil
}

// handleUnreadableRecord handles the point in the i-th segment where the next record cannot be
// read. It decides whether the segment is complete, torn or damaged, and reports whether reading
// resumes after a gap.
func (r *logReplayer) handleUnreadableRecord(i int) (resumed bool, err error) {
	s := r.log.segments[i]
	if err := r.findRecordsPastDamage(s); err != nil {
		return false, err
	}

	// After a gap, replay may have followed a misdirected copy of a block. The original block can
	// hold further records, which must not be mistaken for a torn write.
	if s.damaged && len(r.recordsPastDamage) > 0 && r.recordsPastDamage[0].lsn == r.nextLSN {
		r.resumePastDamage(s)
		return true, nil
	}

	end, proof := r.durableEndLSN(i)
	if end <= r.nextLSN {
		return false, r.truncateTornTail(s)
	}

	g := Gap{
		First: r.nextLSN,
		Next:  end,
		Bytes: -1,
		Err: newCorruptError(s.name, r.offset, "record %d cannot be read, but %s",
			r.nextLSN, proof),
	}
	if err := r.tolerateDamage(s, g.Err); err != nil {
		return false, err
	}

	// Reading resumes only where no record can be missing for another reason. After a break in a
	// batch that may be incomplete, the rest of that batch is a torn write.
	resumed = len(r.recordsPastDamage) > 0 && r.recordsPastDamage[0].lsn <= end
	if resumed {
		f := r.recordsPastDamage[0]
		g.Next = f.lsn
		frameBytes := int64(f.lsn-r.nextLSN) * frameHeaderBytes
		g.Bytes = max(f.offset-r.offset-frameBytes, -1)
		r.resumePastDamage(s)
	}
	if !resumed && i+1 == len(r.log.segments) {
		r.lostTailErr = r.readWindow.checkReadable(s.name, r.offset, s.size)
	}

	r.nextLSN = g.Next
	if g.Next == g.First { // a misdirected write only moved the record
		return true, nil
	}
	return resumed, r.onLostRecords(g)
}

// resumePastDamage continues reading a segment at the next intact record. It tries each record only
// once, because a failing disk may not return it a second time.
func (r *logReplayer) resumePastDamage(s *segment) {
	f := r.recordsPastDamage[0]
	r.recordsPastDamage = r.recordsPastDamage[1:]
	r.offset = f.offset
	r.batchOffset = f.offset
	s.index = append(s.index, indexEntry{f.lsn, f.offset})
}

// durableEndLSN returns the LSN after the last record of the i-th segment that is known to have
// been durable, and describes the proof.
func (r *logReplayer) durableEndLSN(i int) (end uint64, proof string) {
	if i+1 < len(r.log.segments) {
		next := r.log.segments[i+1]
		return next.firstLSN, fmt.Sprintf("%s begins with record %d", next.name, next.firstLSN)
	}

	file, _ := r.log.Summaries()
	end = max(file.LSN, r.newestTrailer.LSN) + 1
	proof = fmt.Sprintf("the log was durable up to record %d", end-1)
	for _, f := range slices.Backward(r.recordsPastDamage) {
		// A batch is written only after all earlier batches are durable.
		if f.firstLSNOfBatch() > end {
			return f.firstLSNOfBatch(), fmt.Sprintf(
				"record %d at byte %d was written after it was acknowledged", f.lsn, f.offset)
		}
	}
	return end, proof
}

// truncateTornTail ends the log at r.offset, and erases the remains of a torn write if there are
// any.
func (r *logReplayer) truncateTornTail(s *segment) error {
	b, err := r.readWindow.bytesAt(r.offset, frameHeaderBytes)
	if err != nil {
		return err
	}

	var end int64
	for _, f := range r.recordsPastDamage {
		end = max(end, f.endOffset())
	}
	// After the last record come zeros, a trailer, or stale data from an earlier use of the file. A
	// frame with the expected LSN therefore indicates a torn write.
	torn := end != 0 || (len(b) == frameHeaderBytes && decodeFrameHeader(b).lsn == r.nextLSN)

	// Unreadable bytes matter only if they may hide a record. A read error can be temporary, so the
	// file is then kept.
	to := r.offset + frameHeaderBytes
	if torn {
		to = s.size
	}
	r.lostTailErr = r.readWindow.checkReadable(s.name, r.offset, to)
	if err := r.tolerateDamage(s, r.lostTailErr); err != nil {
		return err
	}

	if !torn {
		return nil
	}

	r.log.tornTail = Cut{File: s.name, Offset: r.offset, Bytes: max(end-r.offset, 0)}
	r.log.opt.Logger.Warn("truncated a torn write at the end of the log", "dir", r.log.dir,
		"file", s.name, "offset", r.offset, "next", r.nextLSN)
	if s.damaged {
		return nil // a damaged file is kept as it is, and the next record starts a new segment
	}
	return r.log.markFailed(r.eraseTornBatch(s, end))
}

// findRecordsPastDamage sets r.recordsPastDamage to the intact records that follow the unreadable
// record at r.offset. It reads the rest of a segment only once, however many gaps there are.
func (r *logReplayer) findRecordsPastDamage(s *segment) (err error) {
	if !r.hasScannedPastDamage {
		r.recordsPastDamage, err = r.intactRecordsPastDamage(s)
		if err != nil {
			return fmt.Errorf("disk: reading %s after offset %d: %w", s.name, r.offset, err)
		}
		// A misdirected write can put later records before earlier ones.
		slices.SortStableFunc(r.recordsPastDamage, func(a, b possibleRecord) int {
			return cmp.Compare(a.lsn, b.lsn)
		})
		r.hasScannedPastDamage = true
	}

	for len(r.recordsPastDamage) > 0 && r.recordsPastDamage[0].lsn < r.nextLSN {
		r.recordsPastDamage = r.recordsPastDamage[1:]
	}
	return nil
}

// eraseTornBatch zeroes the remains of a torn batch, from the tear up to end. Otherwise an old
// record could end up directly after a newly appended one, and be mistaken for its successor.
func (r *logReplayer) eraseTornBatch(s *segment, end int64) error {
	start := roundDownToBlock(r.offset)
	for start < end {
		n := min(roundUpToBlock(end)-start, blockReaderBufferBytes)
		b, err := r.readForRewrite(s, start, n)
		if err != nil {
			return err
		}
		clear(b[max(r.offset-start, 0):])
		if err := writeDurable(s.file, b, start); err != nil {
			return err
		}
		start += n
	}
	return nil
}

// ensureLogTailDurable rewrites the last batch, and positions the batch buffer at the end of the
// log. The process that wrote the batch may have died before syncing it, in which case replay read
// it from the page cache and it is not durable yet.
func (r *logReplayer) ensureLogTailDurable() error {
	s := r.log.segments[len(r.log.segments)-1]
	if s.damaged {
		return s.file.Sync()
	}

	for start := roundDownToBlock(r.batchOffset); start < r.offset; {
		n := min(roundUpToBlock(r.offset)-start, blockReaderBufferBytes)
		b, err := r.readForRewrite(s, start, n)
		if err != nil {
			return err
		}
		if err := writeDurable(s.file, b, start); err != nil {
			return err
		}
		start += n
	}

	lastBlock := roundDownToBlock(r.offset)
	durable, err := r.readForRewrite(s, lastBlock, r.offset-lastBlock)
	if err != nil {
		return err
	}
	r.log.activeBatch.reset(r.offset, durable)
	return nil
}
