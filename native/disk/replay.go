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
	return l.replay(replay{header: header, record: record})
}

// ReplayCovered is Replay for a caller that has a snapshot of everything below an LSN. Damage in a
// segment that holds only such records is no error. Replay then calls resume with the next segment,
// whose header holds all that must be known of the lost records, and goes on there.
func (l *Log) ReplayCovered(below uint64, resume func(Segment) error,
	record func(lsn uint64, rec []byte) error) error {
	return l.replay(replay{covered: below, resume: resume, record: record})
}

// Skipped returns the damage that Open or ReplayCovered has passed over, or nil. It stays on the
// disk until its segments are released.
func (l *Log) Skipped() error { return l.skipped }

func (l *Log) replay(r replay) error {
	l.io.Lock()
	defer l.io.Unlock()
	if l.dead != nil {
		return l.dead
	}
	if l.replayed {
		return errors.New("disk: Replay was called twice")
	}
	r.log, r.want = l, l.segs[0].first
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
	log     *Log
	header  func([]byte) error
	record  func(uint64, []byte) error
	resume  func(Segment) error
	covered uint64
	w       window
	want    uint64 // LSN of the next record
	off     int64  // where it stands in the segment
	batch   int64  // where the batch of the record before began
}

// segment reads the records of the i-th segment.
func (r *replay) segment(i int) error {
	s := r.log.segs[i]
	if s.first != r.want {
		return corrupt(s.name, 32, "begins with record %d, expected is %d", s.first, r.want)
	}
	if r.header != nil {
		if err := r.header(s.head); err != nil {
			return err
		}
	}
	r.w.open(s.file, s.size)
	r.off, r.batch = s.data, s.data
	for {
		f, b, ok, err := r.w.record(s, r.off, r.want)
		if err != nil {
			return fmt.Errorf("disk: reading %s at %d: %w", s.name, r.off, err)
		}
		if !ok {
			return r.endOfChain(i)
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

// endOfChain judges why the chain of records in the i-th segment ends: it is whole, torn or
// damaged.
func (r *replay) endOfChain(i int) error {
	s := r.log.segs[i]
	if i+1 < len(r.log.segs) {
		next := r.log.segs[i+1]
		if next.first == r.want {
			return nil
		}
		err := corrupt(s.name, r.off, "record %d cannot be read, but %s begins with record %d",
			r.want, next.name, next.first)
		if next.first < r.want || next.first > r.covered {
			return err
		}
		r.log.skipped, r.want = errors.Join(r.log.skipped, err), next.first
		return r.resume(Segment{First: next.first, Head: next.head, Name: next.name})
	}
	b, err := r.w.at(r.off, frameBytes)
	if err != nil {
		return err
	}
	// Behind the last record there are zeros, or what an earlier use of the file left.
	torn := len(b) == frameBytes && getFrame(b).lsn == r.want
	rest, err := r.recordsBehind(s)
	if err != nil || rest == 0 && !torn {
		return err
	}
	r.log.cut = Cut{File: s.name, Offset: r.off, Bytes: max(rest-r.off, 0)}
	r.log.opt.Logger.Warn("a torn tail was cut", "dir", r.log.dir, "file", s.name,
		"offset", r.off, "next", r.want)
	return r.log.die(r.erase(s, rest))
}

// recordsBehind looks behind the end of the chain for whole records of the same segment. It returns
// where the last of them ends, 0 if there is none, or a *CorruptError if one of them proves that
// the missing record was durable.
func (r *replay) recordsBehind(s *segment) (end int64, err error) {
	found, err := r.leftovers(s)
	if err != nil {
		return 0, fmt.Errorf("disk: reading %s behind %d: %w", s.name, r.off, err)
	}
	for _, f := range found {
		if f.off < end { // bytes of the record before
			continue
		}
		// A batch is written when all before it is durable, so the missing record was, too.
		if f.firstOfBatch() > r.want {
			return 0, corrupt(s.name, r.off, "record %d cannot be read, but record %d at byte %d "+
				"was written after it was acknowledged", r.want, f.lsn, f.off)
		}
		end = f.end()
	}
	return end, nil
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
