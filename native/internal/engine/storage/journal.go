package storage

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/bufpool"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/recording"
)

const (
	// diskRetryInterval is the pause before a write that failed on a full disk is tried again.
	diskRetryInterval = paxos.Time(time.Second)
	// directoryCheckInterval is how long the journal relies on a check that the directory is its
	// own. A check before every write would slow a busy node down.
	directoryCheckInterval = paxos.Time(10 * time.Millisecond)
	// maxReusedBufferBytes is the size of the largest buffer of records that is reused.
	maxReusedBufferBytes = 8 << 20
)

// Journal writes the core's records to the log. The event loop encodes records into one buffer
// while a background job writes and syncs a second buffer. All records that arrive during one sync
// are therefore made durable by the next.
type Journal struct {
	// Durable is the last record that is durable.
	Durable paxos.LSN
	// OnSync, if it is not nil, is called with the duration of each sync, outside the event loop.
	OnSync func(time.Duration)

	cfg        *base.Config
	loopTurn   *base.Turn
	core       *recording.Core
	log        *disk.Log
	summarizer *Summarizer

	pendingBatch       recordBatch
	slotIndex          Slots
	logStatus          disk.Status // the log's status after the last job
	unwrittenBytes     int         // bytes of records that are not in the log yet
	bytesSinceSnapshot int64       // bytes of records since the last snapshot was started
	appendedBytes      int64       // bytes of all records

	failure atomic.Pointer[error] // see stopWriting

	// awaitsDirectory stops all writes until a directoryCheck has found the directory in place.
	awaitsDirectory bool

	diskFull       bool       // the last write failed for lack of space
	retryAt        paxos.Time // when a write that found no space is retried
	writeStartedAt paxos.Time // when the running job started

	obsoleteUpTo    paxos.Slot // the log is not needed up to this slot
	truncatedUpTo   paxos.Slot // the log has been truncated up to this slot
	truncateFailed  bool       // the last truncation failed for lack of space
	truncateRetryAt paxos.Time // when the truncation is retried

	newSegmentDue bool   // a new segment is needed, so that a damaged one can be removed
	firstLSN      uint64 // the oldest record that is kept
	repairSegment segmentStartedByRepair
	// needsDamageMark is true while the directory must be marked as damaged, and hasDamageMark
	// while it is.
	needsDamageMark, hasDamageMark bool

	writeJob base.Job
	// The remaining fields belong to the background job while it runs.
	writingBatch      recordBatch
	identityRecord    []byte     // with the promise, encoded for a new segment's header
	maxSlot           paxos.Slot // the highest slot in the log
	truncatingUpTo    paxos.Slot // the slot to truncate the log up to, or 0
	startingSegment   bool
	damageMarkToWrite bool // the value that the mark must have
	trailer           trailerWriter
	writeResult       logWriteResult
	checkDirectoryAt  paxos.Time
}

// segmentStartedByRepair describes the segment that a repair has started, so that the damaged
// segments before it can be removed.
type segmentStartedByRepair struct {
	firstLSN       uint64
	maxEarlierSlot paxos.Slot // the highest slot in the earlier segments
}

type logWriteResult struct {
	skipped                         bool // nothing was written; see mayWriteOpenFile
	durableLSN, firstLSN            uint64
	repairSegment                   segmentStartedByRepair
	maxRemovedSlot                  paxos.Slot // the highest slot in the segments that were removed
	logStatus                       disk.Status
	err, truncateErr, damageMarkErr error
}

// recordBatch is a series of encoded records.
type recordBatch struct {
	smallRecords   []byte // holds the small records; each large one has a buffer from bufpool
	records        []pendingRecord
	nextToAppend   int // the first one that is not appended to the log
	remainingBytes int // the size of the records from nextToAppend on
}

type pendingRecord struct {
	data    []byte
	pooled  bool // data comes from bufpool
	lsn     paxos.LSN
	maxSlot paxos.Slot // the highest slot in this record or any earlier one
}

// add encodes a record at the end of the batch, and returns the encoding.
func (b *recordBatch) add(rec *paxos.Record, maxSlot paxos.Slot) []byte {
	size := paxos.RecordHeaderBytes
	for i := range rec.Entries {
		size += paxos.EntryHeaderBytes + len(rec.Entries[i].Data)
	}

	r := pendingRecord{pooled: size >= bufpool.MinBytes, lsn: rec.LSN, maxSlot: maxSlot}
	if r.pooled {
		r.data = paxos.AppendRecord(bufpool.Get(size), rec)
	} else {
		at := len(b.smallRecords)
		b.smallRecords = paxos.AppendRecord(b.smallRecords, rec)
		r.data = b.smallRecords[at:]
	}

	b.records = append(b.records, r)
	b.remainingBytes += len(r.data)
	return r.data
}

// dropNext removes the first record that was not appended to the log.
func (b *recordBatch) dropNext() {
	r := &b.records[b.nextToAppend]
	b.nextToAppend++
	b.remainingBytes -= len(r.data)
	if r.pooled {
		bufpool.Put(r.data)
	}
	r.data = nil
}

func newJournal(cfg *base.Config, turn *base.Turn, r *recording.Core) *Journal {
	j := &Journal{cfg: cfg, loopTurn: turn, core: r, summarizer: new(Summarizer)}
	j.writeJob = base.Job{
		Kind: base.DiskJob,
		Work: j.writeIfStillOwn,
		Done: func() error {
			j.stopWriting(j.onBatchWritten())
			return nil
		},
	}
	return j
}

// open opens the data directory and checks that it is this node's.
func (j *Journal) open() error {
	c := j.cfg
	l, err := disk.Open(c.Dir, disk.Options{
		Header: func(dst []byte) []byte {
			return appendSegmentHeader(dst, c, j.maxSlot, j.identityRecord)
		},
		Logger:       c.Logger,
		Buffered:     c.Buffered,
		FS:           c.Files,
		Rand:         base.RandomReader{Env: c.Env},
		SegmentBytes: c.SegmentBytes,
		BatchBytes:   int(min(disk.DefaultBatchBytes, c.SegmentBytes)),
	})
	if err != nil {
		return c.WithDir(err)
	}
	if err := checkDataDirMatchesConfig(c, l); err != nil {
		return errors.Join(err, l.Close())
	}

	j.log = l
	j.logStatus = l.Status()
	return nil
}

// resumeAtLogEnd positions the journal at the end of a log that has been surveyed.
func (j *Journal) resumeAtLogEnd(v *Survey) {
	j.slotIndex = v.slotIndex
	j.logStatus = j.log.Status()
	j.bytesSinceSnapshot = 0
	j.slotIndex.maxSlot = v.expectedLog.maxSlot
	j.maxSlot = v.expectedLog.maxSlot
}

// Add queues a record for the next write to the log.
func (j *Journal) Add(rec *paxos.Record) {
	j.slotIndex.Add(rec)
	encoded := j.pendingBatch.add(rec, j.slotIndex.maxSlot)
	j.summarizer.queueUnsyncedRecord(rec, encoded)
	size := len(encoded)
	j.unwrittenBytes += size
	j.bytesSinceSnapshot += int64(size)
	j.appendedBytes += int64(size)
}

// MaxSlot returns the highest slot in any record.
func (j *Journal) MaxSlot() paxos.Slot { return j.slotIndex.maxSlot }

// Bytes returns the size of the log's files.
func (j *Journal) Bytes() int64 { return int64(j.logStatus.Files) * j.cfg.SegmentBytes }

// Overloaded reports whether the backlog of unwritten records is too large. If so, the node drops
// new entries, and its peers resend those later.
func (j *Journal) Overloaded() bool { return j.unwrittenBytes > 2*j.cfg.Limits.WindowBytes }

// BusyFor returns how long the current write to the log has taken so far, or 0 if none is in
// progress.
func (j *Journal) BusyFor() time.Duration {
	if !j.writeJob.Running() {
		return 0
	}
	return time.Duration(j.loopTurn.Now - j.writeStartedAt)
}

// Retry makes the next call of Work retry a write that failed on a full disk, without the usual
// pause.
func (j *Journal) Retry() {
	j.retryAt = 0
	j.truncateRetryAt = 0
}

// Trim releases the buffers that are not in use.
func (j *Journal) Trim() {
	if j.unwrittenBytes == 0 && !j.writeJob.Running() {
		j.pendingBatch = recordBatch{}
		j.writingBatch = recordBatch{}
		j.trailer = trailerWriter{}
	}
}

// Work starts the background job if there are records to write or old segments to remove.
func (j *Journal) Work() {
	if j.writeJob.Running() || j.failure.Load() != nil || j.awaitsDirectory {
		return
	}

	now := j.loopTurn.Now
	j.truncatingUpTo = 0
	if j.obsoleteUpTo > j.truncatedUpTo && now >= j.truncateRetryAt {
		j.truncatingUpTo = j.obsoleteUpTo
	}

	// A new segment's header comes from the core, so none can be started before bootstrap.
	j.startingSegment = j.newSegmentDue && !j.diskFull && now >= j.retryAt && j.core.IsOpen()
	flushDue := j.unwrittenBytes > 0 && !j.diskFull
	retryDue := j.diskFull && now >= j.retryAt
	writes := j.startingSegment || flushDue || retryDue

	j.damageMarkToWrite = j.hasDamageMark
	if now >= j.retryAt {
		j.damageMarkToWrite = j.needsDamageMark
	}
	if !writes && j.truncatingUpTo == 0 && j.damageMarkToWrite == j.hasDamageMark {
		return
	}

	// Records that found no space are written before any later ones.
	if j.writingBatch.remainingBytes == 0 {
		empty := recordBatch{
			smallRecords: j.writingBatch.smallRecords[:0],
			records:      j.writingBatch.records[:0],
		}
		if cap(empty.smallRecords) > maxReusedBufferBytes {
			empty = recordBatch{}
		}
		j.writingBatch = j.pendingBatch
		j.pendingBatch = empty
	}

	// Prepare the header for a new segment. Its promise and incarnation number may come from a
	// record that is not durable yet, which is safe. A promise that is stored too early only makes
	// the node reject more, and an incarnation number comes from a configuration that is already
	// chosen.
	if j.core.IsOpen() {
		j.identityRecord = j.core.AppendHeader(j.identityRecord[:0])
	}
	j.trailer.prepare(j.summarizer)

	j.writeStartedAt = now
	j.loopTurn.Start(&j.writeJob)
}

// writeIfStillOwn runs in the background, and writes the batch unless the directory has vanished.
func (j *Journal) writeIfStillOwn() {
	if !j.mayWriteOpenFile() {
		j.writeResult = logWriteResult{skipped: true}
		return
	}
	j.writeAndSync()
}

// writeAndSync writes and syncs the queued records. It removes old segments first, because that may
// free space for the new records.
func (j *Journal) writeAndSync() {
	r := logWriteResult{}
	if j.truncatingUpTo != 0 {
		r.maxRemovedSlot, r.truncateErr = j.truncateUpTo(j.truncatingUpTo)
	}
	if j.damageMarkToWrite != j.hasDamageMark {
		r.damageMarkErr = j.log.MarkDamaged(j.damageMarkToWrite)
	}

	var appendErr error
	if j.startingSegment {
		// Ignore a full disk here. It only delays the repair, and an append will report it.
		if first, err := j.log.Roll(); !errors.Is(err, disk.ErrNoRoom) {
			// Nothing is removed without a snapshot, which needs at least one chosen slot.
			r.repairSegment = segmentStartedByRepair{first, max(j.maxSlot, 1)}
			appendErr = err
		}
	}

	j.trailer.set(j.log)
	appendErr = cmp.Or(appendErr, j.append())

	begin := j.cfg.Env.Now()
	r.durableLSN, r.err = j.log.Sync()
	if j.OnSync != nil {
		j.OnSync(j.cfg.Env.Now().Sub(begin))
	}

	r.err = cmp.Or(r.err, appendErr)
	r.logStatus = j.log.Status()
	r.firstLSN = j.log.First()
	j.writeResult = r
}

// mayWriteOpenFile reports whether the open log file is still this disk's. Unlike mv, cp puts the
// records of another disk into that very file.
func (j *Journal) mayWriteOpenFile() bool {
	if j.writeStartedAt < j.checkDirectoryAt {
		return true
	}
	// A deleted directory holds nobody's data, and a single node recreates it without a pause.
	if present, deleted := j.log.CheckDirectory(); !present && !deleted {
		return false
	}
	j.checkDirectoryAt = j.writeStartedAt + directoryCheckInterval
	return true
}

// append appends records until an error occurs. After disk.ErrNoRoom it may be called again.
func (j *Journal) append() error {
	// A copy-on-write file system may have had no space for the previous batch. Write that one first,
	// so that the trailer of the next one can describe it.
	if _, err := j.log.Sync(); err != nil {
		return err
	}
	j.trailer.update(j.log)

	w := &j.writingBatch
	for w.nextToAppend < len(w.records) {
		rec := &w.records[w.nextToAppend]
		lsn, err := j.log.Append(rec.data)
		if err != nil {
			return err
		}
		// The log's record numbers are reported to the core as durable LSNs, so the two
		// numberings must agree.
		if lsn != uint64(rec.lsn) {
			return fmt.Errorf("node: record %d became record %d of the log", rec.lsn, lsn)
		}
		j.trailer.update(j.log) // the log may have written the earlier records to make space
		j.maxSlot = rec.maxSlot
		w.dropNext()
	}
	return nil
}

// truncateUpTo removes the segments that contain no slot above the given one. The header of the
// first remaining segment preserves the core's state, and was made durable before that segment's
// first record (B-05). It returns the highest slot in the removed segments.
func (j *Journal) truncateUpTo(to paxos.Slot) (paxos.Slot, error) {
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

// onBatchWritten handles the result of a background write. A write that found the disk full is
// retried. It returns any other error.
func (j *Journal) onBatchWritten() error {
	r := &j.writeResult
	now := j.loopTurn.Now
	if r.skipped {
		j.awaitsDirectory = true
		return nil
	}

	j.Durable = max(j.Durable, paxos.LSN(r.durableLSN))
	j.logStatus = r.logStatus
	j.unwrittenBytes = j.writingBatch.remainingBytes + j.pendingBatch.remainingBytes
	j.firstLSN = r.firstLSN
	j.summarizer.summarizeDurableRecords(j.Durable)

	switch {
	case r.damageMarkErr == nil:
		j.hasDamageMark = j.damageMarkToWrite
	case errors.Is(r.damageMarkErr, disk.ErrNoRoom):
		j.retryAt = now + diskRetryInterval
	default:
		return r.damageMarkErr
	}

	if j.truncatingUpTo != 0 {
		j.truncateFailed = errors.Is(r.truncateErr, disk.ErrNoRoom)
		switch {
		case j.truncateFailed:
			j.truncateRetryAt = now + diskRetryInterval
		case r.truncateErr != nil:
			return r.truncateErr
		default:
			j.truncatedUpTo = j.truncatingUpTo
			j.slotIndex.dropLSNPagesUpTo(j.truncatedUpTo)
			j.summarizer.summary.noteSegmentsRemoved(r.maxRemovedSlot,
				paxos.Slot(j.cfg.Limits.Window))
		}
	}

	if r.repairSegment.firstLSN != 0 {
		j.newSegmentDue = false
		j.repairSegment = r.repairSegment
	} else if j.startingSegment {
		j.retryAt = now + diskRetryInterval
	}

	j.diskFull = errors.Is(r.err, disk.ErrNoRoom)
	if j.diskFull {
		j.retryAt = now + diskRetryInterval
		return nil
	}
	return r.err
}
