package storage

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/recording"
)

const (
	// retryEvery is the pause before a write that failed on a full disk is tried again.
	retryEvery = paxos.Time(time.Second)
	// maxReusedBytes is the size of the largest buffer of records that is reused.
	maxReusedBytes = 8 << 20
)

// Journal writes the replica's records to the log. The event loop encodes records into one buffer
// while a background job writes and syncs a second buffer. All records that arrive during one sync
// are therefore made durable by the next.
type Journal struct {
	// Durable is the last record that is durable.
	Durable paxos.LSN
	// OnSync, if it is not nil, is called with the duration of each sync, outside the event loop.
	OnSync func(time.Duration)

	cfg        *base.Config
	turn       *base.Turn
	replica    *recording.Replica
	log        *disk.Log
	summarizer *Summarizer

	pending       records
	slots         Slots
	status        disk.Status // the log's status after the last job
	unwritten     int         // bytes of records that are not in the log yet
	sinceSnapshot int64       // bytes of records since the last snapshot was started
	appended      int64       // bytes of all records

	full      bool       // the last write failed for lack of space
	retryAt   paxos.Time // when a write that found no space is retried
	startedAt paxos.Time // when the running job started

	obsoleteUpTo  paxos.Slot // the log is not needed up to this slot
	releasedUpTo  paxos.Slot // the log has been truncated up to this slot
	releaseFailed bool       // the last truncation failed for lack of space
	releaseAt     paxos.Time // when the truncation is retried

	rollDue bool   // a new segment is needed, so that a damaged one can be removed
	first   uint64 // the oldest record that is kept
	rolled  rolledSegment
	// damaged is true while the directory must be marked as damaged, and marked while it is.
	damaged, marked bool

	job base.Job
	// The remaining fields belong to the background job while it runs.
	writing   records
	format    []byte     // the encoded disk identity and promise, for a new segment's header
	maxSlot   paxos.Slot // the highest slot in the log
	releasing paxos.Slot // the slot to truncate the log up to, or 0
	rolling   bool
	marking   bool // the value that the mark must have
	trailer   disk.Summary
	result    journalResult
}

// rolledSegment describes the segment that a repair has started, so that the damaged segments
// before it can be removed.
type rolledSegment struct {
	first   uint64
	maxSlot paxos.Slot // the highest slot in the earlier segments
}

type journalResult struct {
	durable, first           uint64
	rolled                   rolledSegment
	removedTop               paxos.Slot // the highest slot in the segments that were removed
	status                   disk.Status
	err, releaseErr, markErr error
}

// records is a series of encoded records.
type records struct {
	data []byte
	list []pendingRecord
	next int // the first one that is not appended to the log
}

type pendingRecord struct {
	lo, hi  int // in data
	lsn     paxos.LSN
	maxSlot paxos.Slot // the highest slot in this record or any earlier one
}

// remainingBytes returns the size of the records that are not appended to the log.
func (r *records) remainingBytes() int {
	if r.next == len(r.list) {
		return 0
	}
	return len(r.data) - r.list[r.next].lo
}

func newJournal(cfg *base.Config, turn *base.Turn, r *recording.Replica) *Journal {
	j := &Journal{cfg: cfg, turn: turn, replica: r, summarizer: new(Summarizer)}
	j.job = base.Job{Kind: base.DiskJob, Work: j.runJob, Done: j.finishJob}
	return j
}

// open opens the data directory and checks that it is this node's.
func (j *Journal) open() error {
	c := j.cfg
	l, err := disk.Open(c.Dir, disk.Options{
		Header: func(dst []byte) []byte { return appendHeader(dst, c, j.maxSlot, j.format) },
		Logger: c.Logger, Buffered: c.Buffered, KeepSummary: true,
		FS: c.Files, Rand: base.RandomReader{Env: c.Env},
		SegmentBytes: c.SegmentBytes, BatchBytes: int(min(disk.DefaultBatchBytes, c.SegmentBytes)),
	})
	if err != nil {
		return c.WithDir(err)
	}
	if err := checkHeader(c, l); err != nil {
		return errors.Join(err, l.Close())
	}
	j.log, j.status = l, l.Status()
	return nil
}

// resume positions the journal at the end of a log that has been surveyed.
func (j *Journal) resume(v *Survey) {
	j.slots, j.status, j.sinceSnapshot = v.slots, j.log.Status(), 0
	j.slots.maxSlot, j.maxSlot = v.known.maxSlot, v.known.maxSlot
}

// Add queues a record for the next write to the log.
func (j *Journal) Add(rec *paxos.Record) {
	f, lo := &j.pending, len(j.pending.data)
	f.data = paxos.AppendRecord(f.data, rec)
	j.slots.Add(rec)
	j.summarizer.add(rec, f.data[lo:])
	f.list = append(f.list, pendingRecord{lo, len(f.data), rec.LSN, j.slots.maxSlot})
	size := len(f.data) - lo
	j.unwritten += size
	j.sinceSnapshot += int64(size)
	j.appended += int64(size)
}

// MaxSlot returns the highest slot in any record.
func (j *Journal) MaxSlot() paxos.Slot { return j.slots.maxSlot }

// Bytes returns the size of the log's files.
func (j *Journal) Bytes() int64 { return int64(j.status.Files) * j.cfg.SegmentBytes }

// Overloaded reports whether the backlog of unwritten records is too large. If so, the node drops
// new entries, and its peers resend those later.
func (j *Journal) Overloaded() bool { return j.unwritten > 2*j.cfg.Limits.WindowBytes }

// BusyFor returns how long the current write to the log has taken so far, or 0 if none is in
// progress.
func (j *Journal) BusyFor() time.Duration {
	if !j.job.Running() {
		return 0
	}
	return time.Duration(j.turn.Now - j.startedAt)
}

// Retry makes the next call of Work retry a write that failed on a full disk, without the usual
// pause.
func (j *Journal) Retry() { j.retryAt, j.releaseAt = 0, 0 }

// Trim releases the buffers that are not in use.
func (j *Journal) Trim() {
	if j.unwritten == 0 && !j.job.Running() {
		j.pending, j.writing = records{}, records{}
	}
}

// Work starts the background job if there are records to write or old segments to remove.
func (j *Journal) Work() {
	if j.job.Running() {
		return
	}
	now := j.turn.Now
	j.releasing = 0
	if j.obsoleteUpTo > j.releasedUpTo && now >= j.releaseAt {
		j.releasing = j.obsoleteUpTo
	}
	// A new segment's header comes from the replica, so none can be started before bootstrap.
	j.rolling = j.rollDue && !j.full && now >= j.retryAt && j.replica.IsOpen()
	writes := j.rolling || j.unwritten > 0 && !j.full || j.full && now >= j.retryAt
	if j.marking = j.marked; now >= j.retryAt {
		j.marking = j.damaged
	}
	if !writes && j.releasing == 0 && j.marking == j.marked {
		return
	}
	// Records that found no space are written before any later ones.
	if j.writing.remainingBytes() == 0 {
		empty := records{data: j.writing.data[:0], list: j.writing.list[:0]}
		if cap(empty.data) > maxReusedBytes {
			empty = records{}
		}
		j.writing, j.pending = j.pending, empty
	}
	// Prepare the header for a new segment. Its promise and incarnation number may come from a
	// record that is not durable yet, which is safe. A promise that is stored too early only makes
	// the node reject more, and an incarnation number comes from a configuration that is already
	// chosen.
	if j.replica.IsOpen() {
		j.format = j.replica.AppendHeader(j.format[:0])
	}
	j.trailer = j.summarizer.trailer(j.trailer.Data)
	j.startedAt = now
	j.turn.Start(&j.job)
}

// runJob runs in the background, and writes and syncs the queued records. It removes old segments
// first, because that may free space for the new records.
func (j *Journal) runJob() {
	r := journalResult{}
	if j.releasing != 0 {
		r.removedTop, r.releaseErr = j.release(j.releasing)
	}
	if j.marking != j.marked {
		r.markErr = j.log.MarkDamaged(j.marking)
	}
	var appendErr error
	if j.rolling {
		// Ignore a full disk here. It only delays the repair, and an append will report it.
		if first, err := j.log.Roll(); !errors.Is(err, disk.ErrNoRoom) {
			// Nothing is removed without a snapshot, which needs at least one chosen slot.
			r.rolled, appendErr = rolledSegment{first, max(j.maxSlot, 1)}, err
		}
	}
	j.log.SetTrailer(j.trailer)
	appendErr = cmp.Or(appendErr, j.append())
	begin := j.cfg.Env.Now()
	r.durable, r.err = j.log.Sync()
	if j.OnSync != nil {
		j.OnSync(j.cfg.Env.Now().Sub(begin))
	}
	r.err = cmp.Or(r.err, appendErr)
	r.status, r.first = j.log.Status(), j.log.First()
	j.result = r
}

// append appends records until an error occurs. After disk.ErrNoRoom it may be called again.
func (j *Journal) append() error {
	for w := &j.writing; w.next < len(w.list); w.next++ {
		rec := &w.list[w.next]
		lsn, err := j.log.Append(w.data[rec.lo:rec.hi])
		if err != nil {
			return err
		}
		// The log's record numbers are reported to the replica as durable LSNs, so the two
		// numberings must agree.
		if lsn != uint64(rec.lsn) {
			return fmt.Errorf("node: record %d became record %d of the log", rec.lsn, lsn)
		}
		j.maxSlot = rec.maxSlot
	}
	return nil
}

// release removes the segments that contain no slot above the given one. The header of the first
// remaining segment preserves the replica's state, and was made durable before that segment's first
// record (B-05). release returns the highest slot in the removed segments.
func (j *Journal) release(to paxos.Slot) (paxos.Slot, error) {
	segments := j.log.Segments()
	// Search from the newest segment, to remove as many as possible. Skip damaged headers.
	magic := j.cfg.Codec.Format().Magic
	for i := len(segments) - 1; i > 0; i-- {
		if h, err := ParseHeader(segments[i].Head, magic); err == nil && h.Top <= to {
			return h.Top, j.log.Release(segments[i].First)
		}
	}
	return 0, nil
}

// finishJob handles the result of a background write. A write that found the disk full is retried.
// Any other error stops the node, because only a restart can determine what reached the disk
// (B-08).
func (j *Journal) finishJob() error {
	r, now := &j.result, j.turn.Now
	j.Durable, j.status = max(j.Durable, paxos.LSN(r.durable)), r.status
	j.unwritten, j.first = j.writing.remainingBytes()+j.pending.remainingBytes(), r.first
	j.summarizer.noteDurable(j.Durable)
	switch {
	case r.markErr == nil:
		j.marked = j.marking
	case errors.Is(r.markErr, disk.ErrNoRoom):
		j.retryAt = now + retryEvery
	default:
		return r.markErr
	}
	if j.releasing != 0 {
		j.releaseFailed = errors.Is(r.releaseErr, disk.ErrNoRoom)
		switch {
		case j.releaseFailed:
			j.releaseAt = now + retryEvery
		case r.releaseErr != nil:
			return r.releaseErr
		default:
			j.releasedUpTo = j.releasing
			j.slots.release(j.releasedUpTo)
			j.summarizer.facts.release(r.removedTop, paxos.Slot(j.cfg.Limits.Window))
		}
	}
	if r.rolled.first != 0 {
		j.rollDue, j.rolled = false, r.rolled
	} else if j.rolling {
		j.retryAt = now + retryEvery
	}
	if j.full = errors.Is(r.err, disk.ErrNoRoom); j.full {
		j.retryAt = now + retryEvery
		return nil
	}
	return r.err
}
