package disk

import (
	"errors"
	"fmt"
)

// Replay reads the log from its oldest record and makes it ready for Append. For each segment it
// calls header, unless that is nil, with the header record, then record for each record in the
// order of their LSNs; both borrow their argument and may not call the log. The first header holds
// what must be known of the records that were released before it.
//
// A torn tail is cut; damage is a *CorruptError, which names file and offset. An error of a
// callback ends Replay and is returned. Replay is called once.
func (l *Log) Replay(header func([]byte) error, record func(lsn uint64, rec []byte) error) error {
	r := replay{record: record}
	if header != nil {
		r.header = func(s Segment) error { return header(s.Head) }
	}
	return l.replay(r)
}

// A Gap is a run of acknowledged records that cannot be read.
type Gap struct {
	First, Next uint64 // the first record that is lost, and the first after those
	// Bytes is the total size of the lost records. It is -1 if they were the last of their segment.
	Bytes int64
	Err   error // a *CorruptError that names the place
}

// ReplayWithGaps is Replay for a caller that may be able to do without some records. It reports
// each gap, and continues behind it if gap returns nil. It may be called again until the first
// Append.
func (l *Log) ReplayWithGaps(header func(Segment) error, gap func(Gap) error,
	record func(lsn uint64, rec []byte) error) error {
	return l.replay(replay{header: header, gap: gap, record: record})
}

// Skipped returns the damage that Open or ReplayWithGaps has passed over, or nil. It stays on the
// disk until its segments are released.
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
	l.replayed = true
	return nil
}

// replay is one reading of the whole log.
type replay struct {
	log      *Log
	header   func(Segment) error
	record   func(uint64, []byte) error
	gap      func(Gap) error // nil if no gap is tolerated
	w        window
	want     uint64     // LSN of the next record
	off      int64      // its offset in the segment
	batch    int64      // where the batch of the record before began
	behind   []leftover // the whole records after the first break in the segment
	searched bool       // behind is known
}

// segment reads the records of the i-th segment.
func (r *replay) segment(i int) error {
	s := r.log.segs[i]
	if s.first != r.want {
		return corrupt(s.name, 32, "begins with record %d, expected is %d", s.first, r.want)
	}
	if r.header != nil {
		if err := r.header(Segment{First: s.first, Head: s.head, Name: s.name}); err != nil {
			return err
		}
	}
	r.w.open(s.file, s.size)
	r.off, r.batch, r.searched, s.marks = s.data, s.data, false, s.marks[:0]
	for {
		f, b, ok, err := r.w.record(s, r.off, r.want)
		if err != nil {
			return fmt.Errorf("disk: reading %s at %d: %w", s.name, r.off, err)
		}
		if !ok {
			if resumed, err := r.endOfChain(i); err != nil || !resumed {
				return err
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
}

// endOfChain decides why the chain of records in the i-th segment ends: it is whole, torn or
// damaged. It reports whether the chain resumes behind a gap.
func (r *replay) endOfChain(i int) (resumed bool, err error) {
	s := r.log.segs[i]
	if i+1 == len(r.log.segs) {
		return r.endOfLog(s)
	}
	next := r.log.segs[i+1]
	if next.first == r.want {
		return false, nil
	}
	damage := corrupt(s.name, r.off, "record %d cannot be read, but %s begins with record %d",
		r.want, next.name, next.first)
	if next.first < r.want || r.gap == nil {
		return false, damage
	}
	if err := r.searchBehind(s); err != nil {
		return false, err
	}
	if len(r.behind) > 0 {
		return true, r.resumeBehind(s, damage)
	}
	return false, r.skip(Gap{First: r.want, Next: next.first, Bytes: -1, Err: damage})
}

// endOfLog is endOfChain for the last segment.
func (r *replay) endOfLog(s *segment) (resumed bool, err error) {
	b, err := r.w.at(r.off, frameBytes)
	if err != nil {
		return false, err
	}
	// Behind the last record there are zeros, or what an earlier use of the file left.
	torn := len(b) == frameBytes && getFrame(b).lsn == r.want
	if err := r.searchBehind(s); err != nil {
		return false, err
	}
	var end int64
	for _, f := range r.behind {
		// A batch is written when all before it is durable, so the missing record was, too.
		if f.firstOfBatch() > r.want {
			return true, r.resumeBehind(s, corrupt(s.name, r.off, "record %d cannot be read, but "+
				"record %d at byte %d was written after it was acknowledged", r.want, f.lsn, f.off))
		}
		end = max(end, f.end())
	}
	if end == 0 && !torn {
		return false, nil
	}
	r.log.cut = Cut{File: s.name, Offset: r.off, Bytes: max(end-r.off, 0)}
	r.log.opt.Logger.Warn("a torn tail was cut", "dir", r.log.dir, "file", s.name,
		"offset", r.off, "next", r.want)
	return false, r.log.die(r.erase(s, end))
}

// searchBehind finds the whole records behind the end of the chain. It reads the rest of a segment
// only once, however many gaps there are.
func (r *replay) searchBehind(s *segment) (err error) {
	if !r.searched {
		if r.behind, err = r.leftovers(s); err != nil {
			return fmt.Errorf("disk: reading %s behind %d: %w", s.name, r.off, err)
		}
		r.searched = true
	}
	for len(r.behind) > 0 && r.behind[0].off < r.off {
		r.behind = r.behind[1:]
	}
	return nil
}

// resumeBehind continues at the first whole record behind the damage.
func (r *replay) resumeBehind(s *segment, damage error) error {
	f := r.behind[0]
	if r.gap == nil || f.lsn == r.want {
		return damage
	}
	size := f.off - r.off - int64(f.lsn-r.want)*frameBytes
	r.off, r.batch, s.marks = f.off, f.off, append(s.marks, mark{f.lsn, f.off})
	return r.skip(Gap{First: r.want, Next: f.lsn, Bytes: size, Err: damage})
}

func (r *replay) skip(g Gap) error {
	r.log.gaps, r.want = errors.Join(r.log.gaps, g.Err), g.Next
	return r.gap(g)
}

// erase overwrites what a torn batch left behind its tear, so that none of it can follow a record
// that is appended later and be taken for its successor.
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

// finish writes the last batch again: the process that wrote it may have died before it was
// durable, and what was only read from a cache must not count as such. Then the batch buffers
// follow it.
func (r *replay) finish() error {
	s := r.log.segs[len(r.log.segs)-1]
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
