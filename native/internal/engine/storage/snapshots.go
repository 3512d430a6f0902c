package storage

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
	"github.com/synodlab/synod/native/internal/health"
)

// snapshotPruneInterval is the pause between two attempts to remove all snapshots but the newest
// one (Files.Prune). An attempt fails if the newest snapshot is damaged.
const snapshotPruneInterval = paxos.Time(time.Minute)

// snapshotRetryDelay is the longest pause before a failed snapshot is tried again.
const snapshotRetryDelay = paxos.Time(30 * time.Second)

// Snapshots decides when to write a snapshot, so that the log can be truncated.
type Snapshots struct {
	// Written and Failures count the snapshots of this process. Any goroutine may read them.
	Written, Failures atomic.Uint64
	// First writes a snapshot before the log needs one.
	First FirstSnapshot
	// KeepLog must be true while a rollback needs the log to compute the right state again. A
	// lack of space overrides it, because a full disk would stop the node. The log's growth
	// meanwhile does not count toward the next snapshot, which would otherwise be due at once.
	KeepLog bool
	// Postpone doubles the growth of the log after which a snapshot is due. That leaves time for a
	// rollback, even if a snapshot was nearly due before the restart.
	Postpone bool

	storage     *Storage
	nodeStopped <-chan struct{}

	writing            bool       // a snapshot is being frozen, written or verified
	unhandledErr       error      // the error of the snapshot that has just ended
	lastWriteFailed    bool       // the last attempt to write a snapshot failed
	diskWasFull        bool       // the last snapshot failed for lack of space
	pausedUntil        paxos.Time // no snapshot is started before this time
	startedAt          paxos.Time // when the last job began
	retryDelay         paxos.Time // how long after pausedUntil a failed snapshot is tried again
	expectedBytes      int64      // the expected size of the next snapshot
	mayFitOnDisk       bool       // at least three quarters of that size is free
	surelyFitsOnDisk   bool       // all of that size is free
	slotAtExtraSegment paxos.Slot // the newest snapshot when an extra segment was last allowed
	extraSegmentNumber uint64     // that segment's number, counted from the start of the process
	slotAtLastPrune    paxos.Slot // the newest snapshot at the last call of Files.Prune
	pruneAt            paxos.Time // when Prune is retried for that snapshot
	appendedBytes      int64      // Journal.appendedBytes at the last call of discountKeptLog
	rewriteRequests    []*logRewriteRequest
	retention          peerRetentions
	restoringPeers     restoringPeers
	salvagingPeers     salvagingPeers
	absentVoters       absentVoters
	// logBytesForRestore is the size that the log has reached for the sake of a restoring peer.
	// That peer needs time to catch up afterwards.
	logBytesForRestore int64

	writeJob base.Job
	// The remaining fields belong to the background job while it runs.
	stateToWrite *snapshot.State // nil if the job only removes the older snapshot
	err          error

	condition health.Condition // why the last attempt failed
}

func newSnapshots(s *Storage, stopped <-chan struct{}) *Snapshots {
	k := &Snapshots{storage: s, nodeStopped: stopped}
	k.writeJob = base.Job{Kind: base.DiskJob, Work: k.writeFile, Done: k.onFileWritten}
	return k
}

// bytesToReserve returns how much free space the log must leave for the next snapshot. The argument
// needs is the estimated size of that snapshot. The argument free is the free disk space, plus the
// size of any partly written snapshot.
func (k *Snapshots) bytesToReserve(free, needs int64) int64 {
	// Try a snapshot even if only three quarters of its estimated size is free. The estimate is
	// generous, and a failed attempt costs little.
	k.expectedBytes = needs
	k.mayFitOnDisk = free >= needs-needs/4
	k.surelyFitsOnDisk = free >= needs
	kept := k.storage.Files.Inventory()
	if k.mayFitOnDisk || !kept.Pruned() || !k.storage.Space.diskFull.Load() {
		return needs
	}
	// Other programs have used up the reserved space. Allow the log one more segment, so that
	// clients can delete data. The remaining space is for the smaller snapshot that follows.
	begun := k.storage.Journal.logStatus.Stats.Segments
	if kept.Newest != k.slotAtExtraSegment || k.extraSegmentNumber == 0 {
		k.slotAtExtraSegment, k.extraSegmentNumber = kept.Newest, begun+1
	}
	if begun < k.extraSegmentNumber {
		return k.storage.cfg.SegmentBytes / 4
	}
	return needs
}

// startIfDue marks the log as removable as far as the older snapshot covers it, and begins a new
// snapshot if one is due.
func (k *Snapshots) startIfDue() {
	s := k.storage
	// After a crash, a snapshot without the log's first record would look like a damaged log.
	if s.replica.Durable() == 0 {
		return
	}
	if to := min(s.Files.Inventory().Covered(),
		k.retainFilesForPeers()); to > s.Journal.obsoleteUpTo {
		// Update the replica first, because it decides which entries this node offers to peers.
		s.replica.Snapshotted(to)
		s.Journal.obsoleteUpTo = to
	}
	k.discountKeptLog()
	k.advanceLogRewrites()
	// Replace a restored snapshot at once, so that the next start need not read it.
	mayWrite := !k.writing && s.loopTurn.Now >= k.pausedUntil
	kept := s.Files.Inventory()
	if mayWrite && kept.Redundant && s.applyQueue.Applied >= kept.Newest {
		k.writing = s.applyQueue.Freeze(kept.Newest-1, k.startWriteJob)
	}
	k.First.startIfDue(k)
	if s.diskMayBeFailing() {
		return
	}
	if !k.isDue() || !k.freezeAndWrite() {
		k.pruneIfLowOnSpace()
	}
}

// discountKeptLog leaves out of the log's growth whatever was appended while KeepLog was true. It
// does not start from zero, because KeepLog is briefly true after every start of a suspect node,
// and frequent restarts would then prevent all snapshots.
func (k *Snapshots) discountKeptLog() {
	j := k.storage.Journal
	if k.KeepLog {
		j.bytesSinceSnapshot = max(0, j.bytesSinceSnapshot-(j.appendedBytes-k.appendedBytes))
	}
	k.appendedBytes = j.appendedBytes
}

// ForgetGrowth makes the next snapshot wait as long as if one had just been written.
func (k *Snapshots) ForgetGrowth() { k.storage.Journal.bytesSinceSnapshot = 0 }

// minCatchUpLogBytes is how large the log may always grow for the sake of a peer that is catching
// up, even if snapshots are small.
const minCatchUpLogBytes = 1 << 30

// retainFilesForPeers protects the snapshots that peers are fetching from removal, and returns the
// slot after which those peers need the log. It keeps nothing for peers if this node's disk is low
// on space. The same applies if a peer fetches so slowly that the log has grown to several times
// the size of a snapshot.
func (k *Snapshots) retainFilesForPeers() paxos.Slot {
	s, now := k.storage, k.storage.loopTurn.Now
	size := max(s.Files.Inventory().Size, s.Exports.snapshotBytes(), k.logBytesForRestore)
	exported := s.Exports.logRetentionSlot()
	restoring := k.restoringPeers.logToKeep(now, s.Space.votersLowOnSpace)
	if now < k.salvagingPeers.expiresAt {
		restoring = 0
	}
	absent := paxos.Forever
	if !s.Space.Tight() && len(k.rewriteRequests) == 0 {
		absent = k.absentVoters.logToKeep(s, k.nodeStopped)
	}
	switch {
	case s.Space.Tight() || len(k.rewriteRequests) > 0:
		k.retention, exported, restoring = peerRetentions{}, paxos.Forever, paxos.Forever
	case restoring < s.Files.Inventory().Covered():
		k.logBytesForRestore = s.Journal.Bytes()
	case s.Journal.Bytes() > max(4*size, 4*s.cfg.SnapshotBytes, minCatchUpLogBytes):
		k.retention, exported = peerRetentions{}, paxos.Forever
	}
	snapshots, after := k.retention.slotsToKeep(now, s.Space.votersLowOnSpace)
	s.Files.Pin(snapshots)
	after = min(after, exported, restoring)
	if after == paxos.Forever {
		k.logBytesForRestore = 0
	}
	return min(after, absent)
}

// NotePeerProgress takes a peer's report of the last slot that it has executed.
func (k *Snapshots) NotePeerProgress(from paxos.NodeID, applied paxos.Slot) {
	s := k.storage
	chosen, _ := s.replica.Heard(from)
	k.restoringPeers.noteReport(s.loopTurn.Now, from, applied, chosen, s.Journal.obsoleteUpTo)
	k.salvagingPeers.nodes = k.salvagingPeers.nodes.Without(from)
}

// NotePeerSalvage takes a peer's report that it restores a snapshot before its replica is open.
func (k *Snapshots) NotePeerSalvage(from paxos.NodeID) {
	k.salvagingPeers.nodes = k.salvagingPeers.nodes.With(from)
}

// NoteConnections must be called regularly with the peers that are connected.
func (k *Snapshots) NoteConnections(connected paxos.NodeSet) {
	s := k.storage
	if k.salvagingPeers.nodes&connected&^s.Space.votersLowOnSpace != 0 {
		k.salvagingPeers.expiresAt = s.loopTurn.Now + peerRetentionPeriod
	}
	k.absentVoters.noteConnections(s, connected)
}

// isDue reports whether it is time for a snapshot. The log must have grown by Config.SnapshotBytes,
// and by half the size of the last snapshot and of the data. Each byte of the log therefore causes
// about two bytes of snapshot writes, even while the state grows. Waiting for the full size would
// halve that cost. However, the directory would then peak at five times the size of the data
// instead of four, and startup would have twice as much log to read.
func (k *Snapshots) isDue() bool {
	s := k.storage
	keepsLog := k.KeepLog && !s.Space.Tight()
	if k.writing || keepsLog || s.loopTurn.Now < k.pausedUntil {
		return false
	}
	kept, state, segment := s.Files.Inventory(), &s.applyQueue.Summary, s.cfg.SegmentBytes
	if !s.Space.Tight() {
		// Try again even if the log does not grow, so that the trouble ends with its cause.
		if k.condition.Name != "" && s.loopTurn.Now >= k.pausedUntil+k.retryDelay {
			return true
		}
		// Also write a snapshot if the last one is far larger than the current state, as after many
		// deletions. It wastes space here and on any node that fetches it.
		threshold := max(s.cfg.SnapshotBytes, kept.Size/2, state.Bytes/2)
		if k.Postpone {
			return s.Journal.bytesSinceSnapshot/2 >= threshold
		}
		hasShrunk := kept.Size >= 2*k.expectedBytes+segment && k.expectedBytes > 0 &&
			!state.Shrinking
		return s.Journal.bytesSinceSnapshot >= threshold || hasShrunk
	}
	// If the new snapshot might not fit, wait until the older one has been removed.
	if !k.mayFitOnDisk || (!k.surelyFitsOnDisk && !kept.Pruned()) {
		return false
	}
	// Space is tight. A snapshot frees space, because afterwards only that snapshot and the current
	// log segment are kept. A blocked log can then use the space that was reserved for the
	// snapshot.
	gain := kept.Total + s.Journal.Bytes() - segment - k.expectedBytes
	worthwhile := gain >= max(segment/4, k.expectedBytes/8) && !state.Shrinking
	return s.Journal.diskFull || worthwhile
}

// freezeAndWrite begins a snapshot. It reports false if nothing has been executed since the newest
// snapshot.
func (k *Snapshots) freezeAndWrite() bool {
	k.writing = k.storage.applyQueue.Freeze(k.storage.Files.Inventory().Newest, k.startWriteJob)
	if k.writing {
		k.storage.Journal.bytesSinceSnapshot = 0
	}
	return k.writing
}

func (k *Snapshots) startWriteJob(state *snapshot.State) {
	k.writing, k.stateToWrite, k.startedAt = true, state, k.storage.loopTurn.Now
	k.storage.loopTurn.Start(&k.writeJob)
}

// pruneIfLowOnSpace removes the older snapshot, and with it the older log, if space is short.
func (k *Snapshots) pruneIfLowOnSpace() {
	kept, now := k.storage.Files.Inventory(), k.storage.loopTurn.Now
	attemptDue := kept.Newest != k.slotAtLastPrune || now >= k.pruneAt
	if k.storage.Space.Tight() && !k.writing && !kept.Pruned() && attemptDue {
		k.slotAtLastPrune, k.pruneAt = kept.Newest, now+snapshotPruneInterval
		k.startWriteJob(nil)
	}
}

// writeFile runs in the background. It writes a snapshot, or only removes the older one.
func (k *Snapshots) writeFile() {
	k.err = nil
	if k.stateToWrite != nil {
		k.err = k.storage.Files.Write(k.stateToWrite, k.nodeStopped)
	}
	if k.stateToWrite == nil || (k.err == nil && k.storage.Space.Tight()) {
		k.storage.Files.Prune()
	}
	// A program that asks for a snapshot may rely on its old commands not being replayed.
	if k.err == nil {
		k.err = k.storage.forgetOrigin()
	}
}

// onFileWritten handles the result of writeFile. A failed snapshot does not stop the node; the log
// is just not truncated.
func (k *Snapshots) onFileWritten() error {
	full := disk.Full(k.err)
	// A full or failing disk causes repeated attempts, so log only the first failure.
	repeated := (full && k.diskWasFull) || (isDiskFault(k.err) && k.lastWriteFailed)
	writeFailed := k.err != nil && k.stateToWrite != nil
	if writeFailed && !base.Closed(k.nodeStopped) && !repeated {
		k.storage.cfg.Logger.Error("a snapshot could not be written", "slot", k.stateToWrite.Slot(),
			"err", k.err)
	}
	if k.stateToWrite != nil {
		k.recordWriteResult(k.err)
	}
	if k.err != nil {
		k.pausedUntil = k.storage.loopTurn.Now + diskRetryInterval
	}
	k.writing, k.stateToWrite, k.unhandledErr, k.diskWasFull = false, nil, k.err, full
	k.storage.Journal.Retry()
	return nil
}

// recordWriteResult records the outcome of an attempt to write a snapshot.
func (k *Snapshots) recordWriteResult(err error) {
	k.lastWriteFailed, k.condition = err != nil, health.Condition{}
	if err == nil {
		k.Written.Add(1)
		return
	}
	k.Failures.Add(1)
	k.retryDelay = snapshotRetryDelay
	if isDiskFault(err) {
		// The fault may end at any moment, so spend up to a tenth of the time on finding out.
		k.retryDelay = min(10*(k.storage.loopTurn.Now-k.startedAt), snapshotRetryDelay)
	}
	if !disk.Full(err) || !k.storage.Space.Tight() { // otherwise Space reports the full disk
		k.condition = health.SnapshotFailed.Saying("a snapshot could not be written, so the log "+
			"keeps growing: %v", err)
	}
}

// isDiskFault reports whether a system call has failed for a reason other than a lack of space.
func isDiskFault(err error) bool { return errors.As(err, new(syscall.Errno)) && !disk.Full(err) }

// Condition describes the failure of the last snapshot, if it failed.
func (k *Snapshots) Condition() health.Condition { return k.condition }

// A logRewriteRequest is a request to remove all files that are older than the current state.
type logRewriteRequest struct {
	upToSlot       paxos.Slot // the last slot executed in that state
	pruneAttempted bool       // the removal of older snapshots was tried
	done           func(error)
}

// Rewrite replaces all snapshots and all closed log segments with one snapshot, and then calls
// done.
func (k *Snapshots) Rewrite(done func(error)) {
	r := &logRewriteRequest{upToSlot: k.storage.Files.Inventory().Newest, done: done}
	// On a disk that is nearly full, a new snapshot would take the last space.
	if !k.storage.Space.Tight() || k.mayFitOnDisk {
		r.upToSlot = max(r.upToSlot, k.storage.applyQueue.Applied)
	}
	k.rewriteRequests = append(k.rewriteRequests, r)
}

func (k *Snapshots) advanceLogRewrites() {
	failure := k.unhandledErr
	k.unhandledErr = nil
	if len(k.rewriteRequests) == 0 || k.writing {
		return
	}
	k.rewriteRequests = slices.DeleteFunc(k.rewriteRequests, func(r *logRewriteRequest) bool {
		over, err := k.advanceLogRewrite(r, failure)
		if over {
			r.done(err)
		}
		return over
	})
}

// advanceLogRewrite begins the next step of a Rewrite request, and reports whether the request is
// finished. The argument failure is the error of the snapshot that has just ended, or nil.
func (k *Snapshots) advanceLogRewrite(r *logRewriteRequest, failure error) (over bool, err error) {
	j := k.storage.Journal
	switch {
	case j.truncatedUpTo >= r.upToSlot:
		return true, nil
	case failure != nil:
		return true, fmt.Errorf("the snapshot could not be written: %w", failure)
	case k.writing: // wait for the snapshot in progress
	case k.storage.Files.Inventory().Newest < r.upToSlot:
		k.freezeAndWrite()
	case j.truncateFailed:
		return true, fmt.Errorf("the log could not be released: %w", disk.ErrNoRoom)
	case j.obsoleteUpTo >= r.upToSlot: // wait for the journal to truncate the log
	case r.pruneAttempted:
		return true, errors.New("the newest snapshot is damaged, so the older files were kept")
	default:
		r.pruneAttempted = true
		k.startWriteJob(nil)
	}
	return false, nil
}
