package storage

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
	"github.com/synodlab/synod/native/internal/health"
)

// transferIdleTime is the time without a request after which a transfer counts as over.
const transferIdleTime = 10 * paxos.Time(time.Second)

// Exports writes whole snapshots on demand: for backups, and for the peers of a machine on disk,
// whose regular snapshots are only checkpoints. No restart depends on these files, so they are
// neither scrubbed nor repaired, and are removed when nobody needs them.
type Exports struct {
	// Files holds the exported snapshots.
	Files *snapshot.Files

	storage                *Storage
	nodeStopped            <-chan struct{}
	snapshots              []*exportedSnapshot // oldest first
	requests               []exportRequest     // those that are waiting for a file
	peerNeedsNewerSnapshot bool                // a peer needs a newer file

	writingFile    bool
	minPendingSlot paxos.Slot // the file that is being written covers at least this slot
	lastErr        error      // of the last attempt
	backoff        time.Duration
	retryAt        paxos.Time
	diskJob        base.Job
}

type exportedSnapshot struct {
	slot      paxos.Slot
	refs      int
	keepUntil paxos.Time // peers may need the file until then
	fetchedAt paxos.Time // when it was written, or a peer last asked for a piece
	damaged   bool
}

type exportRequest struct {
	minSlot paxos.Slot
	done    func(slot paxos.Slot, release func(), err error)
}

// Acquire calls done with the slot of an exported snapshot that covers everything applied so far.
// The file stays until the event loop calls release.
func (es *Exports) Acquire(done func(slot paxos.Slot, release func(), err error)) {
	if es.storage.applyQueue.Applied == 0 {
		done(0, nil, errors.New("nothing has been applied yet"))
		return
	}
	es.requests = append(es.requests, exportRequest{es.storage.applyQueue.Applied, done})
}

// Condition describes a recent failure, if there was one.
func (es *Exports) Condition() health.Condition {
	recent := es.writingFile || es.storage.loopTurn.Now <= es.retryAt+transferIdleTime
	if es.lastErr == nil || !recent {
		return health.Condition{}
	}
	return health.SnapshotFailed.Saying("a snapshot for a peer or a backup could not be written: %v",
		es.lastErr)
}

// newestSnapshotCoveringSlot returns the newest file if it is intact and covers the given slot, and
// otherwise nil.
func (es *Exports) newestSnapshotCoveringSlot(slot paxos.Slot) *exportedSnapshot {
	n := len(es.snapshots)
	if n > 0 && es.snapshots[n-1].slot >= slot && !es.snapshots[n-1].damaged {
		return es.snapshots[n-1]
	}
	return nil
}

// notePeerNeedsSlot records that a peer lacks a slot that the log cannot supply.
func (es *Exports) notePeerNeedsSlot(lacks paxos.Slot) {
	// A file is of little use once the log that follows it is gone, but a transfer may finish.
	e := es.newestSnapshotCoveringSlot(lacks)
	now := es.storage.loopTurn.Now
	useful := e != nil &&
		(e.slot >= es.storage.Journal.obsoleteUpTo || now < e.fetchedAt+transferIdleTime)
	if useful {
		e.keepUntil = now + peerRetentionPeriod
	} else if !es.writingFile && now >= es.retryAt && lacks <= es.storage.applyQueue.Applied {
		es.peerNeedsNewerSnapshot = true
	}
}

// markSnapshotFetched records that a peer has asked for a piece of a file.
func (es *Exports) markSnapshotFetched(slot paxos.Slot) {
	for _, e := range es.snapshots {
		if e.slot == slot {
			e.fetchedAt = es.storage.loopTurn.Now
			e.keepUntil = es.storage.loopTurn.Now + peerRetentionPeriod
		}
	}
}

// markAllSnapshotsDamaged gives up the files after one of them could not be read. The peer's next
// request causes a new one to be written.
func (es *Exports) markAllSnapshotsDamaged() {
	for _, e := range es.snapshots {
		e.damaged = true
	}
}

// logRetentionSlot returns the slot after which a peer that is about to fetch a file will need the
// log.
func (es *Exports) logRetentionSlot() paxos.Slot {
	if es.writingFile {
		return es.minPendingSlot
	}
	e := es.newestSnapshotCoveringSlot(0)
	if e != nil && es.storage.loopTurn.Now < e.fetchedAt+transferIdleTime {
		return e.slot
	}
	return paxos.Forever
}

func (es *Exports) snapshotBytes() int64 {
	return max(es.Files.Inventory().Size, es.Files.Written())
}

func (es *Exports) serveAndPruneSnapshots() {
	if es.writingFile || es.diskJob.Running() {
		return
	}

	es.trackNewSnapshotFile()
	es.serveRequests()

	before := len(es.snapshots)
	es.snapshots = slices.DeleteFunc(es.snapshots, es.isRemovable)
	if len(es.snapshots) < before {
		es.removeUnlistedFiles()
	} else if es.peerNeedsNewerSnapshot || len(es.requests) > 0 {
		es.minPendingSlot = es.storage.applyQueue.Applied
		es.writingFile = es.storage.applyQueue.Export(es.Files.Inventory().Newest, es.startWrite)
		es.peerNeedsNewerSnapshot = es.peerNeedsNewerSnapshot && es.writingFile
	}
}

// trackNewSnapshotFile lists a file that this component or package salvage has written.
func (es *Exports) trackNewSnapshotFile() {
	slot := es.Files.Inventory().Newest
	n := len(es.snapshots)
	now := es.storage.loopTurn.Now
	if slot == 0 || (n > 0 && es.snapshots[n-1].slot >= slot) {
		return
	}

	e := &exportedSnapshot{slot: slot, fetchedAt: now}
	if es.peerNeedsNewerSnapshot {
		e.keepUntil = now + peerRetentionPeriod
	}
	es.snapshots = append(es.snapshots, e)
	es.peerNeedsNewerSnapshot = false
}

func (es *Exports) serveRequests() {
	es.requests = slices.DeleteFunc(es.requests, func(l exportRequest) bool {
		e := es.newestSnapshotCoveringSlot(l.minSlot)
		if e != nil {
			e.refs++
			l.done(e.slot, func() { e.refs-- }, nil)
		}
		return e != nil
	})
}

// isRemovable reports whether a file can be removed. An interrupted transfer loses its file early
// if the space is needed.
func (es *Exports) isRemovable(e *exportedSnapshot) bool {
	now := es.storage.loopTurn.Now
	crowded := es.peerNeedsNewerSnapshot || len(es.requests) > 0 || es.storage.Space.Tight()
	idle := now >= e.fetchedAt+transferIdleTime
	expired := now >= e.keepUntil || (crowded && idle)
	return e.refs == 0 && (e.damaged || expired)
}

func (es *Exports) removeUnlistedFiles() {
	var keep []uint64
	for _, e := range es.snapshots {
		keep = append(keep, uint64(e.slot))
	}
	es.diskJob = base.Job{
		Kind: base.DiskJob,
		Work: func() { es.Files.KeepOnly(keep) },
		Done: func() error { return nil },
	}
	es.storage.loopTurn.Start(&es.diskJob)
}

func (es *Exports) startWrite(state *snapshot.State) {
	var err error
	began := es.storage.loopTurn.Now
	state.Frozen = &spaceReservingWriter{
		source:        state.Frozen,
		log:           es.storage.Log,
		reservedBytes: es.storage.cfg.SegmentBytes,
	}

	es.diskJob = base.Job{
		Kind: base.DiskJob,
		Work: func() { err = es.Files.Write(state, es.nodeStopped) },
		Done: func() error {
			es.onSnapshotWritten(began, err)
			return nil
		},
	}
	es.storage.loopTurn.Start(&es.diskJob)
}

func (es *Exports) onSnapshotWritten(began paxos.Time, err error) {
	es.writingFile = false
	es.lastErr = err
	if err == nil || base.Closed(es.nodeStopped) {
		es.backoff = 0
		return
	}

	now := es.storage.loopTurn.Now
	es.backoff = snapshot.NextRetryPause(es.backoff, time.Duration(now-began))
	es.retryAt = now + paxos.Time(es.backoff)
	es.storage.cfg.Logger.Error(es.Condition().String())

	for _, l := range es.requests {
		l.done(0, nil, fmt.Errorf("the snapshot could not be written: %w", err))
	}
	es.requests = nil
	es.peerNeedsNewerSnapshot = false
}

// spaceReservingWriter writes a view, but fails before it takes the space that the log needs to
// continue. The size of a view is not known in advance.
type spaceReservingWriter struct {
	source        io.WriterTo
	log           *disk.Log
	reservedBytes int64

	dst             io.Writer
	bytesUntilCheck int64 // the bytes that may be written before the next measurement
}

func (s *spaceReservingWriter) WriteTo(w io.Writer) (int64, error) {
	s.dst = w
	return s.source.WriteTo(s)
}

func (s *spaceReservingWriter) Write(b []byte) (int, error) {
	s.bytesUntilCheck -= int64(len(b))
	if s.bytesUntilCheck < 0 {
		step := s.reservedBytes / 16
		free, known := s.log.Free()
		if known && free+s.log.RootReserve() < s.reservedBytes+step+int64(len(b)) {
			return 0, disk.ErrNoRoom
		}
		s.bytesUntilCheck = step
	}
	return s.dst.Write(b)
}
