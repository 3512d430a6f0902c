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
	r := replay{record: record}
	if header != nil {
		r.header = func(s Segment) error { return header(s.Head) }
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
	return l.replay(replay{header: header, gap: gap, record: record})
}

// Skipped returns the damage that Open or ReplayWithGaps has skipped, or nil. The damage stays on
// the disk until the affected segments are released.
func (l *Log) Skipped() error { return errors.Join(l.skipped, l.gaps) }

func (l *Log) replay(r replay) error {
	l.io.Lock()
	defer l.io.Unlock()
	if l.dead != nil {
		return l.dead
	}
	if l.replayed && (r.gap == nil || l.stats.Records > 0) {
		return errors.New("disk: Replay was called twice")
	}
	r.log, r.want, l.gaps = l, l.segs[0].first, nil
	for i := range l.segs {
		if err := r.segment(i); err != nil {
			return err
		}
	}
	if err := l.die(r.finish()); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.next, l.durable = r.want, r.want-1
	l.replayed, l.foundTrailer, l.lostEnd = true, r.trailer, cmp.Or(l.ignored, r.lostEnd)
	return nil
}

// replay holds the state of one pass over the whole log.
type replay struct {
	log      *Log
	header   func(Segment) error
	record   func(uint64, []byte) error
	gap      func(Gap) error // nil if no gap is tolerated
	w        window
	want     uint64     // LSN of the next record
	off      int64      // segment offset of the next record
	batch    int64      // segment offset at which the previous record's batch started
	behind   []leftover // the intact records after the segment's first unreadable one, by LSN
	searched bool       // behind has been computed for this segment
	trailer  Summary    // the newest trailer found so far
	lostEnd  error      // unreadable bytes may hide records after the last one
}

// segment reads the records of the i-th segment.
func (r *replay) segment(i int) error {
	s := r.log.segs[i]
	if s.first != r.want {
		return corrupt(s.name, 32, "begins with record %d instead of %d", s.first, r.want)
	}
	if r.header != nil && s.head != nil {
		if err := r.header(Segment{First: s.first, Head: s.head, Name: s.name}); err != nil {
			return err
		}
	}
	r.w.open(s.file, s.size)
	r.off, r.batch, r.searched, s.marks = s.data, s.data, false, s.marks[:0]
	// Stop where the next segment begins. A damaged segment can have the remains of a torn write
	// after that point, because it was not erased.
	for i+1 == len(r.log.segs) || r.want < r.log.segs[i+1].first {
		f, b, ok, err := r.w.record(s, r.off, r.want)
		if err != nil {
			return fmt.Errorf("disk: reading %s at %d: %w", s.name, r.off, err)
		}
		if !ok {
			resumed, err := r.endOfChain(i)
			if err != nil {
				return err
			}
			if !resumed {
				break
			}
			continue
		}
		if f.index == 0 {
			r.batch = r.off
		}
		s.addMark(f.lsn, r.off)
		if err := r.record(f.lsn, b[frameBytes:]); err != nil {
			return err
		}
		r.off += int64(len(b))
		r.want++
	}
	return nil
}

// tolerate records damage in a segment, or returns it if the caller accepts no gaps.
func (r *replay) tolerate(s *segment, damage error) error {
	if damage == nil || r.gap == nil {
		return damage
	}
	s.damaged, r.log.gaps = true, errors.Join(r.log.gaps, r.log.damaged.note(damage))
	return nil
}

// endOfChain handles the point in the i-th segment where the next record cannot be read. It decides
// whether the segment is complete, torn or damaged, and reports whether reading resumes after a
// gap.
func (r *replay) endOfChain(i int) (resumed bool, err error) {
	s := r.log.segs[i]
	if err := r.searchBehind(s); err != nil {
		return false, err
	}
	// After a gap, replay may have followed a misdirected copy of a block. The original block can
	// hold further records, which must not be mistaken for a torn write.
	if s.damaged && len(r.behind) > 0 && r.behind[0].lsn == r.want {
		r.resume(s)
		return true, nil
	}
	end, proof := r.durableEnd(i)
	if end <= r.want {
		return false, r.cutTail(s)
	}
	g := Gap{First: r.want, Next: end, Bytes: -1,
		Err: corrupt(s.name, r.off, "record %d cannot be read, but %s", r.want, proof)}
	if err := r.tolerate(s, g.Err); err != nil {
		return false, err
	}
	// Reading resumes only where no record can be missing for another reason. After a break in a
	// batch that may be incomplete, the rest of that batch is a torn write.
	if resumed = len(r.behind) > 0 && r.behind[0].lsn <= end; resumed {
		f := r.behind[0]
		g.Next, g.Bytes = f.lsn, max(f.off-r.off-int64(f.lsn-r.want)*frameBytes, -1)
		r.resume(s)
	}
	if !resumed && i+1 == len(r.log.segs) {
		r.lostEnd = r.w.damage(s.name, r.off, s.size)
	}
	if r.want = g.Next; g.Next == g.First { // a misdirected write only moved the record
		return true, nil
	}
	return resumed, r.gap(g)
}

// resume continues reading a segment at the next intact record. It tries each record only once,
// because a failing disk may not return it a second time.
func (r *replay) resume(s *segment) {
	f := r.behind[0]
	r.behind = r.behind[1:]
	r.off, r.batch, s.marks = f.off, f.off, append(s.marks, mark{f.lsn, f.off})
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
	for _, f := range slices.Backward(r.behind) {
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
	b, err := r.w.at(r.off, frameBytes)
	if err != nil {
		return err
	}
	var end int64
	for _, f := range r.behind {
		end = max(end, f.end())
	}
	// After the last record come zeros, a trailer, or stale data from an earlier use of the file. A
	// frame with the expected LSN therefore indicates a torn write.
	torn := end != 0 || len(b) == frameBytes && getFrame(b).lsn == r.want
	// Unreadable bytes matter only if they may hide a record. A read error can be temporary, so the
	// file is then kept.
	to := r.off + frameBytes
	if torn {
		to = s.size
	}
	r.lostEnd = r.w.damage(s.name, r.off, to)
	if err := r.tolerate(s, r.lostEnd); err != nil {
		return err
	}
	if !torn {
		return nil
	}
	r.log.cut = Cut{File: s.name, Offset: r.off, Bytes: max(end-r.off, 0)}
	r.log.opt.Logger.Warn("truncated a torn write at the end of the log", "dir", r.log.dir,
		"file", s.name, "offset", r.off, "next", r.want)
	if s.damaged {
		return nil // a damaged file is kept as it is, and the next record starts a new segment
	}
	return r.log.die(r.erase(s, end))
}

// searchBehind sets r.behind to the intact records that follow the unreadable record at r.off. It
// reads the rest of a segment only once, however many gaps there are.
func (r *replay) searchBehind(s *segment) (err error) {
	if !r.searched {
		if r.behind, err = r.leftovers(s); err != nil {
			return fmt.Errorf("disk: reading %s after offset %d: %w", s.name, r.off, err)
		}
		// A misdirected write can put later records before earlier ones.
		slices.SortStableFunc(r.behind, func(a, b leftover) int {
			return cmp.Compare(a.lsn, b.lsn)
		})
		r.searched = true
	}
	for len(r.behind) > 0 && r.behind[0].lsn < r.want {
		r.behind = r.behind[1:]
	}
	return nil
}

// erase zeroes the remains of a torn batch, from the tear up to end. Otherwise an old record could
// end up directly after a newly appended one, and be mistaken for its successor.
func (r *replay) erase(s *segment, end int64) error {
	start := blockDown(r.off)
	for start < end {
		n := min(blockUp(end)-start, windowBytes)
		b, err := r.w.at(start, int(n))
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
	for start := blockDown(r.batch); start < r.off; {
		n := min(blockUp(r.off)-start, windowBytes)
		b, err := r.w.at(start, int(n))
		if err != nil {
			return err
		}
		if err := writeDurable(s.file, b, start); err != nil {
			return err
		}
		start += n
	}
	durable, err := r.w.at(blockDown(r.off), int(r.off-blockDown(r.off)))
	if err != nil {
		return err
	}
	r.log.fill.reset(r.off, durable)
	return nil
}
