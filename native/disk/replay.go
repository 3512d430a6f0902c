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
// Replay cuts off a torn tail, and reports damage as a *CorruptError with the file and offset. If a
// callback fails, Replay stops and returns its error. Replay may be called only once.
func (l *Log) Replay(header func([]byte) error, record func(lsn uint64, rec []byte) error) error {
	r := replay{onRecord: record}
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
func (l *Log) ReplayWithGaps(header func(Segment) error, gap func(Gap) error,
	record func(lsn uint64, rec []byte) error) error {
	return l.replay(replay{onHeader: header, onGap: gap, onRecord: record})
}

// Skipped returns the damage that Open or ReplayWithGaps has skipped, or nil. The damage stays on
// the disk until the affected segments are released.
func (l *Log) Skipped() error { return errors.Join(l.skippedDamage, l.gaps) }

func (l *Log) replay(r replay) error {
	l.ioMu.Lock()
	defer l.ioMu.Unlock()
	if l.fatalErr != nil {
		return l.fatalErr
	}
	if l.replayed && (r.onGap == nil || l.stats.Records > 0) {
		return errors.New("disk: Replay was called twice")
	}
	r.log, r.nextLSN, l.gaps = l, l.segs[0].first, nil
	for i := range l.segs {
		if err := r.readSegment(i); err != nil {
			return err
		}
	}
	if err := l.fail(r.finish()); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.nextLSN, l.durableLSN = r.nextLSN, r.nextLSN-1
	l.replayed, l.foundTrailer, l.lostEnd = true, r.trailer, cmp.Or(l.ignoredDamage, r.lostEnd)
	return nil
}

// replay holds the state of one pass over the whole log.
type replay struct {
	log           *Log
	onHeader      func(Segment) error
	onRecord      func(uint64, []byte) error
	onGap         func(Gap) error // nil if no gap is tolerated
	w             readWindow
	nextLSN       uint64     // LSN of the next record
	off           int64      // segment offset of the next record
	batchStart    int64      // segment offset at which the previous record's batch started
	laterRecords  []leftover // the intact records after the segment's first unreadable one, by LSN
	searchedLater bool       // laterRecords has been computed for this segment
	trailer       Summary    // the newest trailer found so far
	lostEnd       error      // unreadable bytes may hide records after the last one
}

// readSegment reads the records of the i-th segment.
func (r *replay) readSegment(i int) error {
	s := r.log.segs[i]
	if s.first != r.nextLSN {
		return newCorruptError(s.name, 32, "begins with record %d instead of %d", s.first,
			r.nextLSN)
	}
	if r.onHeader != nil && s.head != nil {
		if err := r.onHeader(Segment{First: s.first, Head: s.head, Name: s.name}); err != nil {
			return err
		}
	}
	r.w.open(s.file, s.size)
	r.off, r.batchStart, r.searchedLater, s.index = s.dataOffset, s.dataOffset, false, s.index[:0]
	// Stop where the next segment begins. A damaged segment can have the remains of a torn write
	// after that point, because it was not erased.
	for i+1 == len(r.log.segs) || r.nextLSN < r.log.segs[i+1].first {
		f, b, ok, err := r.w.readRecord(s, r.off, r.nextLSN)
		if err != nil {
			return fmt.Errorf("disk: reading %s at %d: %w", s.name, r.off, err)
		}
		if !ok {
			resumed, err := r.handleUnreadable(i)
			if err != nil {
				return err
			}
			if !resumed {
				break
			}
			continue
		}
		if f.index == 0 {
			r.batchStart = r.off
		}
		s.addToIndex(f.lsn, r.off)
		if err := r.onRecord(f.lsn, b[frameBytes:]); err != nil {
			return err
		}
		r.off += int64(len(b))
		r.nextLSN++
	}
	return nil
}

// tolerateDamage records damage in a segment, or returns it if the caller accepts no gaps.
func (r *replay) tolerateDamage(s *segment, damage error) error {
	if damage == nil || r.onGap == nil {
		return damage
	}
	s.damaged, r.log.gaps = true, errors.Join(r.log.gaps, r.log.damaged.addFromError(damage))
	return nil
}

// handleUnreadable handles the point in the i-th segment where the next record cannot be read. It
// decides whether the segment is complete, torn or damaged, and reports whether reading resumes
// after a gap.
func (r *replay) handleUnreadable(i int) (resumed bool, err error) {
	s := r.log.segs[i]
	if err := r.findLaterRecords(s); err != nil {
		return false, err
	}
	// After a gap, replay may have followed a misdirected copy of a block. The original block can
	// hold further records, which must not be mistaken for a torn write.
	if s.damaged && len(r.laterRecords) > 0 && r.laterRecords[0].lsn == r.nextLSN {
		r.resume(s)
		return true, nil
	}
	end, proof := r.durableEnd(i)
	if end <= r.nextLSN {
		return false, r.cutTail(s)
	}
	g := Gap{First: r.nextLSN, Next: end, Bytes: -1,
		Err: newCorruptError(s.name, r.off, "record %d cannot be read, but %s", r.nextLSN, proof)}
	if err := r.tolerateDamage(s, g.Err); err != nil {
		return false, err
	}
	// Reading resumes only where no record can be missing for another reason. After a break in a
	// batch that may be incomplete, the rest of that batch is a torn write.
	if resumed = len(r.laterRecords) > 0 && r.laterRecords[0].lsn <= end; resumed {
		f := r.laterRecords[0]
		g.Next, g.Bytes = f.lsn, max(f.off-r.off-int64(f.lsn-r.nextLSN)*frameBytes, -1)
		r.resume(s)
	}
	if !resumed && i+1 == len(r.log.segs) {
		r.lostEnd = r.w.checkReadable(s.name, r.off, s.size)
	}
	if r.nextLSN = g.Next; g.Next == g.First { // a misdirected write only moved the record
		return true, nil
	}
	return resumed, r.onGap(g)
}

// resume continues reading a segment at the next intact record. It tries each record only once,
// because a failing disk may not return it a second time.
func (r *replay) resume(s *segment) {
	f := r.laterRecords[0]
	r.laterRecords = r.laterRecords[1:]
	r.off, r.batchStart, s.index = f.off, f.off, append(s.index, indexEntry{f.lsn, f.off})
}

// durableEnd returns the LSN after the last record of the i-th segment that is known to have been
// durable, and describes the proof.
func (r *replay) durableEnd(i int) (end uint64, proof string) {
	if l := r.log; i+1 < len(l.segs) {
		next := l.segs[i+1]
		return next.first, fmt.Sprintf("%s begins with record %d", next.name, next.first)
	}
	file, _ := r.log.Summaries()
	end = max(file.LSN, r.trailer.LSN) + 1
	proof = fmt.Sprintf("the log was durable up to record %d", end-1)
	for _, f := range slices.Backward(r.laterRecords) {
		// A batch is written only after all earlier batches are durable.
		if f.firstOfBatch() > end {
			return f.firstOfBatch(), fmt.Sprintf("record %d at byte %d was written after it was "+
				"acknowledged", f.lsn, f.off)
		}
	}
	return end, proof
}

// cutTail ends the log at r.off, and erases the remains of a torn write if there are any.
func (r *replay) cutTail(s *segment) error {
	b, err := r.w.bytesAt(r.off, frameBytes)
	if err != nil {
		return err
	}
	var end int64
	for _, f := range r.laterRecords {
		end = max(end, f.end())
	}
	// After the last record come zeros, a trailer, or stale data from an earlier use of the file. A
	// frame with the expected LSN therefore indicates a torn write.
	torn := end != 0 || len(b) == frameBytes && getFrame(b).lsn == r.nextLSN
	// Unreadable bytes matter only if they may hide a record. A read error can be temporary, so the
	// file is then kept.
	to := r.off + frameBytes
	if torn {
		to = s.size
	}
	r.lostEnd = r.w.checkReadable(s.name, r.off, to)
	if err := r.tolerateDamage(s, r.lostEnd); err != nil {
		return err
	}
	if !torn {
		return nil
	}
	r.log.cut = Cut{File: s.name, Offset: r.off, Bytes: max(end-r.off, 0)}
	r.log.opt.Logger.Warn("truncated a torn write at the end of the log", "dir", r.log.dir,
		"file", s.name, "offset", r.off, "next", r.nextLSN)
	if s.damaged {
		return nil // a damaged file is kept as it is, and the next record starts a new segment
	}
	return r.log.fail(r.eraseTornBatch(s, end))
}

// findLaterRecords sets r.laterRecords to the intact records that follow the unreadable record at
// r.off. It reads the rest of a segment only once, however many gaps there are.
func (r *replay) findLaterRecords(s *segment) (err error) {
	if !r.searchedLater {
		if r.laterRecords, err = r.leftovers(s); err != nil {
			return fmt.Errorf("disk: reading %s after offset %d: %w", s.name, r.off, err)
		}
		// A misdirected write can put later records before earlier ones.
		slices.SortStableFunc(r.laterRecords, func(a, b leftover) int {
			return cmp.Compare(a.lsn, b.lsn)
		})
		r.searchedLater = true
	}
	for len(r.laterRecords) > 0 && r.laterRecords[0].lsn < r.nextLSN {
		r.laterRecords = r.laterRecords[1:]
	}
	return nil
}

// eraseTornBatch zeroes the remains of a torn batch, from the tear up to end. Otherwise an old
// record could end up directly after a newly appended one, and be mistaken for its successor.
func (r *replay) eraseTornBatch(s *segment, end int64) error {
	start := roundDownToBlock(r.off)
	for start < end {
		n := min(roundUpToBlock(end)-start, windowBytes)
		b, err := r.w.bytesAt(start, int(n))
		if err != nil {
			return err
		}
		clear(b[max(r.off-start, 0):])
		if err := writeDurable(s.file, b, start); err != nil {
			return err
		}
		start += n
	}
	return nil
}

// finish rewrites the last batch, and positions the batch buffer at the end of the log. The process
// that wrote the batch may have died before syncing it, in which case replay read it from the page
// cache and it is not durable yet.
func (r *replay) finish() error {
	s := r.log.segs[len(r.log.segs)-1]
	if s.damaged {
		return s.file.Sync()
	}
	for start := roundDownToBlock(r.batchStart); start < r.off; {
		n := min(roundUpToBlock(r.off)-start, windowBytes)
		b, err := r.w.bytesAt(start, int(n))
		if err != nil {
			return err
		}
		if err := writeDurable(s.file, b, start); err != nil {
			return err
		}
		start += n
	}
	durable, err := r.w.bytesAt(roundDownToBlock(r.off), int(r.off-roundDownToBlock(r.off)))
	if err != nil {
		return err
	}
	r.log.active.reset(r.off, durable)
	return nil
}
