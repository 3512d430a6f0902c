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
func (k *Exports) Acquire(done func(slot paxos.Slot, release func(), err error)) {
	if k.storage.applyQueue.Applied == 0 {
		done(0, nil, errors.New("nothing has been applied yet"))
		return
	}
	k.requests = append(k.requests, exportRequest{k.storage.applyQueue.Applied, done})
}

// Condition describes a recent failure, if there was one.
func (k *Exports) Condition() health.Condition {
	recent := k.writingFile || k.storage.loopTurn.Now <= k.retryAt+transferIdleTime
	if k.lastErr == nil || !recent {
		return health.Condition{}
	}
	return health.SnapshotFailed.Saying("a snapshot for a peer or a backup could not be "+
		"written: %v", k.lastErr)
}

// newestSnapshotCoveringSlot returns the newest file if it is intact and covers the given slot, and
// otherwise nil.
func (k *Exports) newestSnapshotCoveringSlot(slot paxos.Slot) *exportedSnapshot {
	if n := len(k.snapshots); n > 0 && k.snapshots[n-1].slot >= slot && !k.snapshots[n-1].damaged {
		return k.snapshots[n-1]
	}
	return nil
}

// notePeerNeedsSlot records that a peer lacks a slot that the log cannot supply.
func (k *Exports) notePeerNeedsSlot(lacks paxos.Slot) {
	// A file is of little use once the log that follows it is gone, but a transfer may finish.
	e, now := k.newestSnapshotCoveringSlot(lacks), k.storage.loopTurn.Now
	if e != nil &&
		(e.slot >= k.storage.Journal.obsoleteUpTo || now < e.fetchedAt+transferIdleTime) {
		e.keepUntil = now + peerRetentionPeriod
	} else if !k.writingFile && now >= k.retryAt && lacks <= k.storage.applyQueue.Applied {
		k.peerNeedsNewerSnapshot = true
	}
}

// markSnapshotFetched records that a peer has asked for a piece of a file.
func (k *Exports) markSnapshotFetched(slot paxos.Slot) {
	for _, e := range k.snapshots {
		if e.slot == slot {
			e.fetchedAt = k.storage.loopTurn.Now
			e.keepUntil = k.storage.loopTurn.Now + peerRetentionPeriod
		}
	}
}

// markAllSnapshotsDamaged gives up the files after one of them could not be read. The peer's next
// request causes a new one to be written.
func (k *Exports) markAllSnapshotsDamaged() {
	for _, e := range k.snapshots {
		e.damaged = true
	}
}

// logRetentionSlot returns the slot after which a peer that is about to fetch a file will need the
// log.
func (k *Exports) logRetentionSlot() paxos.Slot {
	if k.writingFile {
		return k.minPendingSlot
	}
	if e := k.newestSnapshotCoveringSlot(0); e != nil &&
		k.storage.loopTurn.Now < e.fetchedAt+transferIdleTime {
		return e.slot
	}
	return paxos.Forever
}

func (k *Exports) snapshotBytes() int64 { return max(k.Files.Inventory().Size, k.Files.Written()) }

func (k *Exports) serveAndPruneSnapshots() {
	if k.writingFile || k.diskJob.Running() {
		return
	}
	k.trackNewSnapshotFile()
	k.serveRequests()
	before := len(k.snapshots)
	k.snapshots = slices.DeleteFunc(k.snapshots, k.isRemovable)
	if len(k.snapshots) < before {
		k.removeUnlistedFiles()
	} else if k.peerNeedsNewerSnapshot || len(k.requests) > 0 {
		k.minPendingSlot = k.storage.applyQueue.Applied
		k.writingFile = k.storage.applyQueue.Export(k.Files.Inventory().Newest, k.startWrite)
		k.peerNeedsNewerSnapshot = k.peerNeedsNewerSnapshot && k.writingFile
	}
}

// trackNewSnapshotFile lists a file that this component or package salvage has written.
func (k *Exports) trackNewSnapshotFile() {
	slot, n, now := k.Files.Inventory().Newest, len(k.snapshots), k.storage.loopTurn.Now
	if slot == 0 || (n > 0 && k.snapshots[n-1].slot >= slot) {
		return
	}
	e := &exportedSnapshot{slot: slot, fetchedAt: now}
	if k.peerNeedsNewerSnapshot {
		e.keepUntil = now + peerRetentionPeriod
	}
	k.snapshots, k.peerNeedsNewerSnapshot = append(k.snapshots, e), false
}

func (k *Exports) serveRequests() {
	k.requests = slices.DeleteFunc(k.requests, func(l exportRequest) bool {
		e := k.newestSnapshotCoveringSlot(l.minSlot)
		if e != nil {
			e.refs++
			l.done(e.slot, func() { e.refs-- }, nil)
		}
		return e != nil
	})
}

// isRemovable reports whether a file can be removed. An interrupted transfer loses its file early
// if the space is needed.
func (k *Exports) isRemovable(e *exportedSnapshot) bool {
	now := k.storage.loopTurn.Now
	crowded := k.peerNeedsNewerSnapshot || len(k.requests) > 0 || k.storage.Space.Tight()
	idle := now >= e.fetchedAt+transferIdleTime
	expired := now >= e.keepUntil || (crowded && idle)
	return e.refs == 0 && (e.damaged || expired)
}

func (k *Exports) removeUnlistedFiles() {
	var keep []uint64
	for _, e := range k.snapshots {
		keep = append(keep, uint64(e.slot))
	}
	k.diskJob = base.Job{Kind: base.DiskJob, Work: func() { k.Files.KeepOnly(keep) },
		Done: func() error { return nil }}
	k.storage.loopTurn.Start(&k.diskJob)
}

func (k *Exports) startWrite(state *snapshot.State) {
	var err error
	began := k.storage.loopTurn.Now
	state.Frozen = &spaceReservingWriter{source: state.Frozen, log: k.storage.Log,
		reservedBytes: k.storage.cfg.SegmentBytes}
	k.diskJob = base.Job{Kind: base.DiskJob,
		Work: func() { err = k.Files.Write(state, k.nodeStopped) },
		Done: func() error { k.onSnapshotWritten(began, err); return nil }}
	k.storage.loopTurn.Start(&k.diskJob)
}

func (k *Exports) onSnapshotWritten(began paxos.Time, err error) {
	k.writingFile, k.lastErr = false, err
	if err == nil || base.Closed(k.nodeStopped) {
		k.backoff = 0
		return
	}
	now := k.storage.loopTurn.Now
	k.backoff = snapshot.NextRetryPause(k.backoff, time.Duration(now-began))
	k.retryAt = now + paxos.Time(k.backoff)
	k.storage.cfg.Logger.Error(k.Condition().String())
	for _, l := range k.requests {
		l.done(0, nil, fmt.Errorf("the snapshot could not be written: %w", err))
	}
	k.requests, k.peerNeedsNewerSnapshot = nil, false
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
		if free, known := s.log.Free(); known && free < s.reservedBytes+step+int64(len(b)) {
			return 0, disk.ErrNoRoom
		}
		s.bytesUntilCheck = step
	}
	return s.dst.Write(b)
}
