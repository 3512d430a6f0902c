package storage

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/health"
)

// spaceCheckInterval is the time between two measurements of the free space. Heavy writing triggers
// a measurement sooner.
const spaceCheckInterval = 100 * paxos.Time(time.Millisecond)

// Space monitors free disk space, and reserves enough for a snapshot of the current state and one
// more log segment. Without a snapshot, neither the log nor deleted data can be removed, so clients
// could never free space again. A node therefore reports that it lacks space before the reserve is
// touched, and the log never uses space that a snapshot needs. If the other nodes form a quorum,
// they continue without this node. Otherwise all nodes refuse commands that add data, which leaves
// the reserve for deletions.
//
// Other programs may fill the disk anyway. The log then behaves as on a slow disk: records wait in
// memory, and nothing that depends on them is acknowledged.
//
// Space also detects a stalled disk, and a directory that has vanished.
type Space struct {
	storage *Storage

	measureAt           paxos.Time
	logBytesAtLastCheck int64 // Journal.appendedBytes at the last measurement
	wasLow              bool  // the last measurement found too little space
	shortfallBytes      int64 // the number of bytes that are missing
	healthChanged       bool  // the result of Conditions has changed since Changed was called

	fullSince             paxos.Time // since when the log waits for space; 0 if it does not
	diskStalled           bool
	votersLowOnSpace      paxos.NodeSet // the voters without space
	chosenSlotAtLastWrite paxos.Slot    // how far the log was chosen when writes last made progress

	belowReserve      atomic.Bool // this disk has less free space than must be reserved
	anyVoterLow       atomic.Bool // some voter lacks space
	refusesWrites     atomic.Bool // too few voters have space for commands that add data
	diskFull          atomic.Bool // the log has been blocked long enough to report it
	needsEarlyCleanup atomic.Bool // space is low, so superseded files are removed early
	scarce            atomic.Bool // the free space alone would not hold all files

	measureJob base.Job
	// The remaining fields belong to the background job while it runs.
	nextSnapshotBytes, minCapacityBytes int64 // the latter is for all files together
	measurement                         diskSpaceSample
	directoryCheck                      directoryCheck
}

type diskSpaceSample struct {
	valid                bool
	freeBytes            int64
	usedBytes            int64 // size of the node's files; measured only when space is short
	partialSnapshotBytes int64 // the size of the snapshot that is being written
	hasSpareSegment      bool
}

func newDiskSpaceMonitor(s *Storage) *Space {
	k := &Space{storage: s}
	k.measureJob = base.Job{Kind: base.DiskJob, Work: k.measureFreeDiskSpace,
		Done: k.onFreeDiskSpaceMeasured}
	return k
}

// RefusesWrites reports whether commands that add data should be refused. Any goroutine may call
// it, and also AnyVoterLow, Low, Full, Tight and Metric.
func (k *Space) RefusesWrites() bool { return k.refusesWrites.Load() }

// AnyVoterLow reports whether any voter lacks space.
func (k *Space) AnyVoterLow() bool { return k.anyVoterLow.Load() }

// Low reports whether this disk has less free space than must be reserved for snapshots and
// deletions.
func (k *Space) Low() bool { return k.belowReserve.Load() }

// Full reports whether writes to the log have been blocked for a while by a full disk, or are
// impossible for another reason.
func (k *Space) Full() bool { return k.diskFull.Load() || k.storage.Unwritable() != nil }

// Stalled reports whether a write of the log has been taking too long.
func (k *Space) Stalled() bool { return k.diskStalled }

// Tight reports whether the disk has no space to spare.
func (k *Space) Tight() bool { return k.needsEarlyCleanup.Load() }

// Scarce reports whether optional files should stop growing. That happens well before Low, so that
// they do not cause writes to be refused. Any goroutine may call it.
func (k *Space) Scarce() bool { return k.scarce.Load() }

// Metric returns 1 if the disk lacks space, 2 if the log waits for space, and otherwise 0.
func (k *Space) Metric() float64 {
	switch {
	case k.diskFull.Load():
		return 2
	case k.belowReserve.Load():
		return 1
	}
	return 0
}

// Changed reports whether Conditions has changed since the last call.
func (k *Space) Changed() (changed bool) {
	changed, k.healthChanged = k.healthChanged, false
	return changed
}

// Conditions returns the problems of the disk.
func (k *Space) Conditions() (set health.Set) {
	switch loss, err := k.storage.directoryLoss.Load(), k.storage.Unwritable(); {
	case loss != nil:
		set.Add(loss.condition())
	case err != nil:
		set.Add(unwritableWarning(err, k.storage.restartCheck.advice))
	case k.diskFull.Load():
		set.Add(health.DiskFull.New())
	case k.refusesWrites.Load() && k.hasSpaceLimiter():
		set.Add(k.writesRefusedWarning())
	case k.belowReserve.Load():
		set.Add(k.lowDiskSpaceWarning())
	}
	// If every node failed its probes, clients could reach none of them to delete keys.
	if k.RefusesWrites() && set.Fails(health.Writes) {
		set[0].Name = health.NeededDiskFull
	}
	if k.diskStalled {
		set.Add(k.writeStallWarning())
	}
	return set
}

// hasSpaceLimiter reports whether the state machine refuses any commands for lack of space.
func (k *Space) hasSpaceLimiter() bool {
	_, ok := k.storage.cfg.Codec.(base.SpaceLimiter)
	return ok
}

// NoteCluster records which voters lack disk space. refuses is true if the remaining voters cannot
// form a quorum, so that commands that add data must be refused.
func (k *Space) NoteCluster(lacking paxos.NodeSet, refuses bool) {
	k.votersLowOnSpace = lacking
	k.anyVoterLow.Store(lacking != 0)
	if k.refusesWrites.Swap(refuses) == refuses || !k.hasSpaceLimiter() {
		return
	}
	if refuses {
		k.storage.cfg.Logger.Warn(k.writesRefusedWarning().String())
	} else {
		k.storage.cfg.Logger.Warn("enough voters have disk space again, so writes are accepted")
	}
}

// ShouldNotLead reports whether this node cannot write its log while the other voters keep choosing
// slots. Another node should then take over as leader.
func (k *Space) ShouldNotLead() bool {
	return (k.Full() || k.diskStalled) && k.storage.replica.Prefix() > k.chosenSlotAtLastWrite
}

// checkDiskHealth checks whether log writes are stalled or blocked, and starts measuring the free
// space if that is due.
func (k *Space) checkDiskHealth() {
	j, now := k.storage.Journal, k.storage.loopTurn.Now
	if k.storage.replica.IsOpen() {
		k.updateWriteStallFlag()
	}
	if j.diskFull != (k.fullSince != 0) {
		k.measureAt = 0
	}
	k.updateDiskFullFlag()
	recent := now < k.measureAt &&
		j.appendedBytes-k.logBytesAtLastCheck < k.storage.cfg.SegmentBytes/16
	if k.measureJob.Running() || k.storage.shutdown.checksDirectory() || recent {
		return
	}
	k.measureAt, k.logBytesAtLastCheck = now+spaceCheckInterval, j.appendedBytes
	// The disk must hold the last snapshot and the next one, plus three log segments: the current
	// one, the next one, and one that no snapshot covers yet. It also needs space for the commands
	// that are in flight when writes start to be refused, and for deleting all data.
	segment, state := k.storage.cfg.SegmentBytes, &k.storage.applyQueue.Summary
	k.nextSnapshotBytes = state.SnapshotBytes + state.SnapshotBytes/16 + segment/16
	k.minCapacityBytes = 2*k.nextSnapshotBytes + k.nextSnapshotBytes/4 + state.DeletionBytes +
		3*segment + segment/4
	k.directoryCheck = k.storage.newDirectoryCheck(false)
	k.storage.loopTurn.Start(&k.measureJob)
}

// measureFreeDiskSpace runs in the background, and measures the free space.
func (k *Space) measureFreeDiskSpace() {
	log, files := k.storage.Log, k.storage.Files
	k.directoryCheck.run()
	if k.directoryCheck.loss != nil {
		return
	}
	if k.needsEarlyCleanup.Load() {
		// Damaged files are kept only as a precaution, after they have been replaced.
		_ = log.RemoveDamaged() // a file that remains still counts as used space
	}
	m := diskSpaceSample{partialSnapshotBytes: files.Written(), hasSpareSegment: log.HasSpare()}
	free, known := log.Free()
	// The measurement is inconsistent if the snapshot file grew while it was taken.
	m.valid = files.Written() == m.partialSnapshotBytes
	m.freeBytes = free
	if !known {
		m.freeBytes = math.MaxInt64 / 4 // assume plenty; a full disk will show up as a failed write
	}
	if m.freeBytes < k.minCapacityBytes {
		m.usedBytes = log.Taken()
	}
	k.measurement = m
}

// onFreeDiskSpaceMeasured acts on the latest measurement of free space. It updates the low-space
// flags, and tells the log how much space to leave free.
func (k *Space) onFreeDiskSpaceMeasured() error {
	m, s := &k.measurement, k.storage
	k.directoryCheck.finish()
	// A node that waits to join, or for a salvage, does not know yet how much space it needs.
	if k.directoryCheck.loss != nil || !s.replica.IsOpen() {
		return nil
	}
	if !m.valid {
		k.measureAt = 0
		return nil
	}
	k.scarce.Store(m.freeBytes < k.minCapacityBytes+s.cfg.SegmentBytes)
	k.shortfallBytes = max(k.minCapacityBytes-m.freeBytes-m.usedBytes, 0)
	// A file that was just removed may count as neither free nor used, so require two consecutive
	// measurements that find too little space.
	lacked := k.wasLow
	k.wasLow = k.shortfallBytes > 0
	k.setLowDiskSpaceFlag((lacked && k.wasLow) || k.diskFull.Load())

	free, segment := m.freeBytes+m.partialSnapshotBytes, s.cfg.SegmentBytes
	next := free
	if m.hasSpareSegment {
		next += segment
	}
	k.needsEarlyCleanup.Store(s.Journal.diskFull || k.belowReserve.Load() ||
		next < k.nextSnapshotBytes+segment)
	s.Log.KeepFree(s.Snapshots.bytesToReserve(free, k.nextSnapshotBytes))
	return nil
}

// updateDiskFullFlag updates the flag for a full disk. The log may wait briefly without setting it,
// for example while a snapshot that will free space is being written.
func (k *Space) updateDiskFullFlag() {
	s, now := k.storage, k.storage.loopTurn.Now
	switch {
	case !s.Journal.diskFull:
		k.fullSince = 0
	case k.fullSince == 0:
		k.fullSince = now
	}
	noReliefInSight := !s.Snapshots.writing && now >= k.fullSince+diskRetryInterval
	long := s.Journal.diskFull && (k.diskFull.Load() || noReliefInSight)
	if k.diskFull.Load() == long {
		return
	}
	k.diskFull.Store(long)
	k.healthChanged, k.measureAt = true, 0
	if long {
		s.cfg.Logger.Error(health.DiskFull.New().String(), "dir", s.cfg.Dir)
	} else {
		s.cfg.Logger.Warn("the disk has space for the log again", "dir", s.cfg.Dir)
	}
}

// writeStallTimeout is how long a write of the log may take before the disk counts as stalled.
func (k *Space) writeStallTimeout() time.Duration {
	return max(2*time.Second, 2*k.storage.cfg.Election)
}

func (k *Space) writeStallWarning() health.Condition {
	return health.DiskStalled.Saying("the disk has stalled: a write to the log has taken more "+
		"than %v, and this node cannot vote until it ends", k.writeStallTimeout())
}

func (k *Space) updateWriteStallFlag() {
	s, busy := k.storage, k.storage.Journal.BusyFor()
	if busy == 0 && !s.Journal.diskFull && s.Unwritable() == nil {
		k.chosenSlotAtLastWrite = s.replica.Prefix()
	}
	stalled := busy > k.writeStallTimeout()
	if stalled == k.diskStalled {
		return
	}
	k.diskStalled, k.healthChanged = stalled, true
	if stalled {
		s.cfg.Logger.Error(k.writeStallWarning().String(), "dir", s.cfg.Dir)
	} else {
		s.cfg.Logger.Warn("the disk is responding again", "dir", s.cfg.Dir)
	}
}

func (k *Space) setLowDiskSpaceFlag(lacks bool) {
	if k.belowReserve.Swap(lacks) == lacks {
		return
	}
	k.healthChanged = true
	if c := k.storage.cfg; lacks {
		c.Logger.Warn(k.lowDiskSpaceWarning().String(), "dir", c.Dir)
	} else {
		c.Logger.Warn("the disk has enough free space again", "dir", c.Dir)
	}
}

func (k *Space) lowDiskSpaceWarning() health.Condition {
	return health.DiskNearlyFull.New().Advising("free %d MiB, or this node will soon be unable "+
		"to vote", k.shortfallBytes>>20+1)
}

func (k *Space) writesRefusedWarning() health.Condition {
	return health.ClusterOutOfSpace.New().Advising("free space on node %s, or delete keys and "+
		"compact", base.NodesText(k.votersLowOnSpace))
}
