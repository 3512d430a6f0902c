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
	// StateIsWrong must be true while the machine's state is known to be wrong. No snapshot is
	// written then, even if the disk fills up, because a rollback needs the older one and the log.
	StateIsWrong bool
	// Replicas holds the peers that are meant never to vote. Less of the log is kept for them.
	Replicas paxos.NodeSet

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
	scannedKeys        int64      // Summary.ScannedKeys at the last call of forgetGrowth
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
	viewIsWrong  bool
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
func (ss *Snapshots) bytesToReserve(free, needs int64) int64 {
	// Try a snapshot even if only three quarters of its estimated size is free. The estimate is
	// generous, and a failed attempt costs little.
	ss.expectedBytes = needs
	ss.mayFitOnDisk = free >= needs-needs/4
	ss.surelyFitsOnDisk = free >= needs

	kept := ss.storage.Files.Inventory()
	if ss.mayFitOnDisk || !kept.Pruned() || !ss.storage.Space.diskFull.Load() {
		return needs
	}

	// Other programs have used up the reserved space. Allow the log one more segment, so that
	// clients can delete data. The remaining space is for the smaller snapshot that follows.
	begun := ss.storage.Journal.logStatus.Stats.Segments
	if kept.Newest != ss.slotAtExtraSegment || ss.extraSegmentNumber == 0 {
		ss.slotAtExtraSegment = kept.Newest
		ss.extraSegmentNumber = begun + 1
	}
	if begun < ss.extraSegmentNumber {
		return ss.storage.cfg.SegmentBytes / 4
	}
	return needs
}

// identityIsDurable reports whether the node's identity is durable, in a record or a segment's
// header. A directory that has a snapshot but no identity looks as if it had lost its log, so no
// node would start from it.
func (s *Storage) identityIsDurable() bool { return s.Summarizer.identityRecord != nil }

func (s *Storage) maySaveSnapshot() bool {
	return s.identityIsDurable() && !s.Snapshots.StateIsWrong
}

// startIfDue marks the log as removable as far as the older snapshot covers it, and begins a new
// snapshot if one is due.
func (ss *Snapshots) startIfDue() {
	s := ss.storage
	if !s.maySaveSnapshot() {
		return
	}

	to := min(s.Files.Inventory().Covered(), ss.retainFilesForPeers())
	if to > s.Journal.obsoleteUpTo {
		// Update the core first, because it decides which entries this node offers to peers.
		s.core.Snapshotted(to)
		s.Journal.obsoleteUpTo = to
	}

	ss.advanceLogRewrites()

	// Replace a restored snapshot at once, so that the next start need not read it.
	mayWrite := !ss.writing && s.loopTurn.Now >= ss.pausedUntil
	kept := s.Files.Inventory()
	if mayWrite && kept.Redundant && s.applyQueue.Applied >= kept.Newest {
		ss.writing = s.applyQueue.Freeze(kept.Newest-1, ss.startWriteJob)
	}
	ss.First.startIfDue(ss)

	if s.diskMayBeFailing() {
		return
	}
	if !ss.isDue() || !ss.freezeAndWrite() {
		ss.pruneIfLowOnSpace()
	}
}

// forgetGrowth makes the next snapshot wait as long as if one had just been written.
func (ss *Snapshots) forgetGrowth() {
	ss.storage.Journal.bytesSinceSnapshot = 0
	ss.scannedKeys = ss.storage.applyQueue.Summary.ScannedKeys
}

// growth measures what a restart would have to replay, in bytes of log. A small command may scan
// many keys, each of which takes about as long as a few bytes, and counts as one.
func (ss *Snapshots) growth() int64 {
	scanned := ss.storage.applyQueue.Summary.ScannedKeys - ss.scannedKeys
	// A sum would bring the snapshots of ordinary loads forward, which scan a little too.
	return max(ss.storage.Journal.bytesSinceSnapshot, scanned)
}

// minCatchUpLogBytes is how large the log may always grow for the sake of a peer that is catching
// up, even if snapshots are small.
const minCatchUpLogBytes = 1 << 30

// retainFilesForPeers protects the snapshots that peers are fetching from removal, and returns the
// slot after which those peers need the log. It keeps nothing for peers if this node's disk is low
// on space. The same applies if a peer fetches so slowly that the log has grown to several times
// the size of a snapshot.
func (ss *Snapshots) retainFilesForPeers() paxos.Slot {
	s := ss.storage
	now := s.loopTurn.Now
	ss.limitLogForReplicas(s.Journal.Bytes(), s.Files.Inventory().Size)
	size := max(s.Files.Inventory().Size, s.Exports.snapshotBytes(), ss.logBytesForRestore)
	exported := s.Exports.logRetentionSlot()
	restoring := ss.restoringPeers.logToKeep(now, s.Space.votersLowOnSpace)
	if now < ss.salvagingPeers.expiresAt {
		restoring = 0
	}
	absent := paxos.Forever
	if !s.Space.Tight() && len(ss.rewriteRequests) == 0 {
		absent = ss.absentVoters.logToKeep(s, ss.nodeStopped)
	}

	switch {
	case s.Space.Tight() || len(ss.rewriteRequests) > 0:
		ss.retention = peerRetentions{}
		exported = paxos.Forever
		restoring = paxos.Forever
	case restoring < s.Files.Inventory().Covered():
		ss.logBytesForRestore = s.Journal.Bytes()
	case s.Journal.Bytes() > ss.catchUpLogLimit(size):
		ss.retention = peerRetentions{}
		exported = paxos.Forever
	}

	snapshots, after := ss.retention.slotsToKeep(now, s.Space.votersLowOnSpace)
	s.Files.Pin(snapshots)
	after = min(after, exported, restoring)
	if after == paxos.Forever {
		ss.logBytesForRestore = 0
	}
	return min(after, absent)
}

// catchUpLogLimit returns how large the log may grow for peers that fetch a snapshot of this size.
func (ss *Snapshots) catchUpLogLimit(snapshotBytes int64) int64 {
	return max(4*snapshotBytes, 4*ss.storage.cfg.SnapshotBytes, minCatchUpLogBytes)
}

// limitLogForReplicas stops keeping files for the replicas once the log is large. They then start
// over with a newer snapshot. By default, that happens at 768 MiB or three times the size of a
// snapshot, whichever is more.
func (ss *Snapshots) limitLogForReplicas(logBytes, snapshotBytes int64) {
	// Stay below the general limit, at which a voter would lose the files that it is fetching too.
	if logBytes <= ss.catchUpLogLimit(snapshotBytes)/4*3 {
		return
	}
	for id := ss.Replicas.Next(0); id != paxos.NoNode; id = ss.Replicas.Next(id + 1) {
		ss.retention[id] = peerRetention{}
		ss.restoringPeers[id].expiresAt = 0
	}
}

// NotePeerProgress takes a peer's report of the last slot that it has executed.
func (ss *Snapshots) NotePeerProgress(from paxos.NodeID, applied paxos.Slot) {
	s := ss.storage
	chosen, _ := s.core.Heard(from)
	ss.restoringPeers.noteReport(s.loopTurn.Now, from, applied, chosen, s.Journal.obsoleteUpTo)
	ss.salvagingPeers.nodes = ss.salvagingPeers.nodes.Without(from)
}

// NotePeerSalvage takes a peer's report that it restores a snapshot before its core is open.
func (ss *Snapshots) NotePeerSalvage(from paxos.NodeID) {
	ss.salvagingPeers.nodes = ss.salvagingPeers.nodes.With(from)
}

// NoteConnections must be called regularly with the peers that are connected.
func (ss *Snapshots) NoteConnections(connected paxos.NodeSet) {
	s := ss.storage
	withSpace := connected &^ s.Space.votersLowOnSpace
	// A salvage keeps the log without a limit, which is too much for a replica.
	if ss.salvagingPeers.nodes&withSpace&^ss.Replicas != 0 {
		ss.salvagingPeers.expiresAt = s.loopTurn.Now + peerRetentionPeriod
	}
	ss.absentVoters.noteConnections(s, connected)
}

// isDue reports whether it is time for a snapshot. The log must have grown by Config.SnapshotBytes,
// and by half the size of the last snapshot and of the data. Each byte of the log therefore causes
// about two bytes of snapshot writes, even while the state grows. Waiting for the full size would
// halve that cost. However, the directory would then peak at five times the size of the data
// instead of four, and startup would have twice as much log to read.
func (ss *Snapshots) isDue() bool {
	s := ss.storage
	if ss.writing || s.loopTurn.Now < ss.pausedUntil {
		return false
	}

	kept := s.Files.Inventory()
	state := &s.applyQueue.Summary
	segment := s.cfg.SegmentBytes
	if !s.Space.Tight() {
		// Try again even if the log does not grow, so that the trouble ends with its cause.
		if ss.condition.Name != "" && s.loopTurn.Now >= ss.pausedUntil+ss.retryDelay {
			return true
		}

		// Also write a snapshot if the last one is far larger than the current state, as after many
		// deletions. It wastes space here and on any node that fetches it.
		threshold := max(s.cfg.SnapshotBytes, kept.Size/2, state.Bytes/2)
		hasShrunk := kept.Size >= 2*ss.expectedBytes+segment && ss.expectedBytes > 0 &&
			!state.Shrinking
		return ss.growth() >= threshold || hasShrunk
	}

	// If the new snapshot might not fit, wait until the older one has been removed.
	if !ss.mayFitOnDisk || (!ss.surelyFitsOnDisk && !kept.Pruned()) {
		return false
	}

	// Space is tight. A snapshot frees space, because afterwards only that snapshot and the current
	// log segment are kept. A blocked log can then use the space that was reserved for the
	// snapshot.
	gain := kept.Total + s.Journal.Bytes() - segment - ss.expectedBytes
	worthwhile := gain >= max(segment/4, ss.expectedBytes/8) && !state.Shrinking
	return s.Journal.diskFull || worthwhile
}

// freezeAndWrite begins a snapshot. It reports false if nothing has been executed since the newest
// snapshot.
func (ss *Snapshots) freezeAndWrite() bool {
	ss.writing = ss.storage.applyQueue.Freeze(ss.storage.Files.Inventory().Newest, ss.startWriteJob)
	if ss.writing {
		ss.forgetGrowth()
	}
	return ss.writing
}

func (ss *Snapshots) startWriteJob(state *snapshot.State) {
	ss.writing = true
	ss.stateToWrite = state
	ss.viewIsWrong = ss.StateIsWrong // the state may have been found wrong since the view was due
	ss.startedAt = ss.storage.loopTurn.Now
	ss.storage.loopTurn.Start(&ss.writeJob)
}

// pruneIfLowOnSpace removes the older snapshot, and with it the older log, if space is short.
func (ss *Snapshots) pruneIfLowOnSpace() {
	kept := ss.storage.Files.Inventory()
	now := ss.storage.loopTurn.Now
	attemptDue := kept.Newest != ss.slotAtLastPrune || now >= ss.pruneAt
	if ss.storage.Space.Tight() && !ss.writing && !kept.Pruned() && attemptDue {
		ss.slotAtLastPrune = kept.Newest
		ss.pruneAt = now + snapshotPruneInterval
		ss.startWriteJob(nil)
	}
}

// writeFile runs in the background. It writes a snapshot, or only removes the older one.
func (ss *Snapshots) writeFile() {
	ss.err = nil
	switch {
	case ss.stateToWrite == nil:
	case ss.viewIsWrong:
		ss.err = errors.New("this node's state is wrong")
		ss.stateToWrite.Release(ss.err)
	default:
		ss.err = ss.storage.Files.Write(ss.stateToWrite, ss.nodeStopped)
	}
	if ss.stateToWrite == nil || (ss.err == nil && ss.storage.Space.Tight()) {
		ss.storage.Files.Prune()
	}

	// A program that asks for a snapshot may rely on its old commands not being replayed.
	if ss.err == nil {
		ss.err = ss.storage.forgetOrigin()
	}
}

// onFileWritten handles the result of writeFile. A failed snapshot does not stop the node; the log
// is just not truncated.
func (ss *Snapshots) onFileWritten() error {
	full := disk.Full(ss.err)
	// A full or failing disk causes repeated attempts, so log only the first failure.
	repeated := (full && ss.diskWasFull) || (isDiskFault(ss.err) && ss.lastWriteFailed)
	writeFailed := ss.err != nil && ss.stateToWrite != nil
	if writeFailed && !base.Closed(ss.nodeStopped) && !repeated {
		ss.storage.cfg.Logger.Error("a snapshot could not be written",
			"slot", ss.stateToWrite.Slot(), "err", ss.err)
	}

	if ss.stateToWrite != nil {
		ss.recordWriteResult(ss.err)
	}
	if ss.err != nil {
		ss.pausedUntil = ss.storage.loopTurn.Now + diskRetryInterval
	}

	ss.writing = false
	ss.stateToWrite = nil
	ss.unhandledErr = ss.err
	ss.diskWasFull = full
	ss.storage.Journal.Retry()
	return nil
}

// recordWriteResult records the outcome of an attempt to write a snapshot.
func (ss *Snapshots) recordWriteResult(err error) {
	wasReported := ss.condition.Name != ""
	ss.lastWriteFailed = err != nil
	ss.condition = health.Condition{}
	if err == nil {
		ss.Written.Add(1)
		return
	}

	ss.Failures.Add(1)
	ss.retryDelay = min(ss.delayAfter(err, wasReported), snapshotRetryDelay)
	if !disk.Full(err) || !ss.storage.Space.Tight() { // otherwise Space reports the full disk
		ss.condition = health.SnapshotFailed.Saying(
			"a snapshot could not be written, so the log keeps growing: %v",
			err)
	}
}

// delayAfter returns how long to wait before a failed snapshot is tried again.
func (ss *Snapshots) delayAfter(err error, isRepeated bool) paxos.Time {
	// A fault of the disk may end at any moment, so spend up to a tenth of the time on finding out.
	soon := 10 * (ss.storage.loopTurn.Now - ss.startedAt)
	switch {
	case disk.Full(err) && isRepeated:
		// Under a quota that the free space does not show, each attempt takes the log's space.
		return max(soon, 2*ss.retryDelay+diskRetryInterval)
	case disk.Full(err) || isDiskFault(err):
		return soon
	}
	return snapshotRetryDelay
}

// isDiskFault reports whether a system call has failed for a reason other than a lack of space.
func isDiskFault(err error) bool { return errors.As(err, new(syscall.Errno)) && !disk.Full(err) }

// Condition describes the failure of the last snapshot, if it failed.
func (ss *Snapshots) Condition() health.Condition { return ss.condition }

// A logRewriteRequest is a request to remove all files that are older than the current state.
type logRewriteRequest struct {
	upToSlot       paxos.Slot // the last slot executed in that state
	pruneAttempted bool       // the removal of older snapshots was tried
	done           func(error)
}

// Rewrite replaces all snapshots and all closed log segments with one snapshot, and then calls
// done.
func (ss *Snapshots) Rewrite(done func(error)) {
	r := &logRewriteRequest{upToSlot: ss.storage.Files.Inventory().Newest, done: done}
	// On a disk that is nearly full, a new snapshot would take the last space.
	if !ss.storage.Space.Tight() || ss.mayFitOnDisk {
		r.upToSlot = max(r.upToSlot, ss.storage.applyQueue.Applied)
	}
	ss.rewriteRequests = append(ss.rewriteRequests, r)
}

func (ss *Snapshots) advanceLogRewrites() {
	failure := ss.unhandledErr
	ss.unhandledErr = nil

	if len(ss.rewriteRequests) == 0 || ss.writing {
		return
	}
	ss.rewriteRequests = slices.DeleteFunc(ss.rewriteRequests, func(r *logRewriteRequest) bool {
		over, err := ss.advanceLogRewrite(r, failure)
		if over {
			r.done(err)
		}
		return over
	})
}

// advanceLogRewrite begins the next step of a Rewrite request, and reports whether the request is
// finished. The argument failure is the error of the snapshot that has just ended, or nil.
func (ss *Snapshots) advanceLogRewrite(r *logRewriteRequest, failure error) (over bool, err error) {
	j := ss.storage.Journal
	switch {
	case j.truncatedUpTo >= r.upToSlot:
		return true, nil
	case failure != nil:
		return true, fmt.Errorf("the snapshot could not be written: %w", failure)
	case ss.writing: // wait for the snapshot in progress
	case ss.storage.Files.Inventory().Newest < r.upToSlot:
		ss.freezeAndWrite()
	case j.truncateFailed:
		return true, fmt.Errorf("the log could not be released: %w", disk.ErrNoRoom)
	case j.obsoleteUpTo >= r.upToSlot: // wait for the journal to truncate the log
	case r.pruneAttempted:
		return true, errors.New("the newest snapshot is damaged, so the older files were kept")
	default:
		r.pruneAttempted = true
		ss.startWriteJob(nil)
	}
	return false, nil
}
