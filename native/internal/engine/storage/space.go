package storage

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/health"
)

const (
	// spaceCheckInterval is the time between two measurements of the free space. Heavy writing
	// triggers a measurement sooner.
	spaceCheckInterval = 100 * paxos.Time(time.Millisecond)
	// idleSpaceCheckInterval replaces spaceCheckInterval while nothing is written.
	idleSpaceCheckInterval = paxos.Time(time.Second)
)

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
	// Measurements counts the measurements that have taken effect. Any goroutine may read it.
	Measurements atomic.Uint64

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
	k.measureJob = base.Job{
		Kind: base.DiskJob,
		Work: k.measureFreeDiskSpace,
		Done: k.onFreeDiskSpaceMeasured,
	}
	return k
}

// RefusesWrites reports whether commands that add data should be refused. Any goroutine may call
// it, and also AnyVoterLow, Low, Full, Tight and Metric.
func (sp *Space) RefusesWrites() bool { return sp.refusesWrites.Load() }

// AnyVoterLow reports whether any voter lacks space.
func (sp *Space) AnyVoterLow() bool { return sp.anyVoterLow.Load() }

// Low reports whether this disk has less free space than must be reserved for snapshots and
// deletions.
func (sp *Space) Low() bool { return sp.belowReserve.Load() }

// Full reports whether writes to the log have been blocked for a while by a full disk, or are
// impossible for another reason.
func (sp *Space) Full() bool { return sp.diskFull.Load() || sp.storage.Unwritable() != nil }

// Stalled reports whether a write of the log has been taking too long.
func (sp *Space) Stalled() bool { return sp.diskStalled }

// Tight reports whether the disk has no space to spare.
func (sp *Space) Tight() bool { return sp.needsEarlyCleanup.Load() }

// Scarce reports whether optional files should stop growing. That happens well before Low, so that
// they do not cause writes to be refused. Any goroutine may call it.
func (sp *Space) Scarce() bool { return sp.scarce.Load() }

// Metric returns 1 if the disk lacks space, 2 if the log waits for space, and otherwise 0.
func (sp *Space) Metric() float64 {
	switch {
	case sp.diskFull.Load():
		return 2
	case sp.belowReserve.Load():
		return 1
	}
	return 0
}

// Changed reports whether Conditions has changed since the last call.
func (sp *Space) Changed() (changed bool) {
	changed = sp.healthChanged
	sp.healthChanged = false
	return changed
}

// Conditions returns the problems of the disk.
func (sp *Space) Conditions() (set health.Set) {
	loss := sp.storage.directoryLoss.Load()
	err := sp.storage.Unwritable()
	switch {
	case loss != nil:
		set.Add(loss.condition())
	case err != nil:
		set.Add(unwritableWarning(err, sp.storage.restartCheck.advice))
	case sp.diskFull.Load():
		set.Add(sp.fullDiskWarning())
	case sp.refusesWrites.Load() && sp.hasSpaceLimiter():
		set.Add(sp.writesRefusedWarning())
	case sp.belowReserve.Load():
		set.Add(sp.lowDiskSpaceWarning())
	}

	// If every node failed its probes, clients could reach none of them to delete keys.
	if sp.RefusesWrites() && set.Fails(health.Writes) {
		set[0].Name = health.NeededDiskFull
	}
	if sp.diskStalled {
		set.Add(sp.writeStallWarning())
	}
	return set
}

// hasSpaceLimiter reports whether the state machine refuses any commands for lack of space.
func (sp *Space) hasSpaceLimiter() bool {
	_, ok := sp.storage.cfg.Codec.(base.SpaceLimiter)
	return ok
}

// NoteCluster records which voters lack disk space. refuses is true if the remaining voters cannot
// form a quorum, so that commands that add data must be refused.
func (sp *Space) NoteCluster(lacking paxos.NodeSet, refuses bool) {
	sp.votersLowOnSpace = lacking
	sp.anyVoterLow.Store(lacking != 0)
	if sp.refusesWrites.Swap(refuses) == refuses || !sp.hasSpaceLimiter() {
		return
	}
	if refuses {
		sp.storage.cfg.Logger.Warn(sp.writesRefusedWarning().String())
	} else {
		sp.storage.cfg.Logger.Warn("enough voters have disk space again, so writes are accepted")
	}
}

// ShouldNotLead reports whether this node cannot write its log while the other voters keep choosing
// slots. Another node should then take over as leader.
func (sp *Space) ShouldNotLead() bool {
	return (sp.Full() || sp.diskStalled) && sp.storage.replica.Prefix() > sp.chosenSlotAtLastWrite
}

// checkDiskHealth checks whether log writes are stalled or blocked, and starts measuring the free
// space if that is due.
func (sp *Space) checkDiskHealth() {
	j := sp.storage.Journal
	now := sp.storage.loopTurn.Now
	if sp.storage.replica.IsOpen() {
		sp.updateWriteStallFlag()
	}

	if j.diskFull != (sp.fullSince != 0) {
		sp.measureAt = 0
	}
	sp.updateDiskFullFlag()

	if sp.measureJob.Running() || sp.storage.shutdown.checksDirectory() || !sp.isMeasurementDue() {
		return
	}
	sp.measureAt = now + spaceCheckInterval
	sp.logBytesAtLastCheck = j.appendedBytes

	// The disk must hold the last snapshot and the next one, plus three log segments: the current
	// one, the next one, and one that no snapshot covers yet. It also needs space for the commands
	// that are in flight when writes start to be refused, and for deleting all data.
	segment := sp.storage.cfg.SegmentBytes
	state := &sp.storage.applyQueue.Summary
	sp.nextSnapshotBytes = state.SnapshotBytes + state.SnapshotBytes/16 + segment/16
	sp.minCapacityBytes = 2*sp.nextSnapshotBytes + sp.nextSnapshotBytes/4 + state.DeletionBytes +
		3*segment + segment/4

	sp.directoryCheck = sp.storage.newDirectoryCheck(false)
	sp.storage.loopTurn.Start(&sp.measureJob)
}

// isMeasurementDue reports whether the last measurement of the free space is too old.
func (sp *Space) isMeasurementDue() bool {
	s := sp.storage
	appended := s.Journal.appendedBytes - sp.logBytesAtLastCheck
	if sp.measureAt == 0 || appended >= s.cfg.SegmentBytes/16 {
		return true
	}

	// A node in trouble must notice quickly when the trouble is confirmed or ends.
	isTroubled := sp.wasLow || sp.fullSince != 0 || s.lacksDirectory()
	isWriting := appended > 0 || s.Snapshots.writing
	if isTroubled || isWriting {
		return s.loopTurn.Now >= sp.measureAt
	}
	return s.loopTurn.Now >= sp.measureAt+idleSpaceCheckInterval-spaceCheckInterval
}

// measureFreeDiskSpace runs in the background, and measures the free space.
func (sp *Space) measureFreeDiskSpace() {
	log := sp.storage.Log
	files := sp.storage.Files
	sp.directoryCheck.run()
	if sp.directoryCheck.loss != nil {
		return
	}

	if sp.needsEarlyCleanup.Load() {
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
	if m.freeBytes < sp.minCapacityBytes {
		m.usedBytes = log.Taken()
	}
	sp.measurement = m
}

// onFreeDiskSpaceMeasured acts on the latest measurement of free space. It updates the low-space
// flags, and tells the log how much space to leave free.
func (sp *Space) onFreeDiskSpaceMeasured() error {
	m := &sp.measurement
	s := sp.storage
	sp.directoryCheck.finish()
	// A node that waits to join, or for a salvage, does not know yet how much space it needs.
	if sp.directoryCheck.loss != nil || !s.replica.IsOpen() {
		return nil
	}
	if !m.valid {
		sp.measureAt = 0
		return nil
	}

	sp.scarce.Store(m.freeBytes < sp.minCapacityBytes+s.cfg.SegmentBytes)
	sp.shortfallBytes = max(sp.minCapacityBytes-m.freeBytes-m.usedBytes, 0)
	// A file that was just removed may count as neither free nor used, so require two consecutive
	// measurements that find too little space.
	lacked := sp.wasLow
	sp.wasLow = sp.shortfallBytes > 0
	sp.setLowDiskSpaceFlag((lacked && sp.wasLow) || sp.diskFull.Load())

	free := m.freeBytes + m.partialSnapshotBytes
	segment := s.cfg.SegmentBytes
	next := free
	if m.hasSpareSegment {
		next += segment
	}
	sp.needsEarlyCleanup.Store(s.Journal.diskFull || sp.belowReserve.Load() ||
		next < sp.nextSnapshotBytes+segment)
	s.Log.KeepFree(s.Snapshots.bytesToReserve(free, sp.nextSnapshotBytes))
	sp.Measurements.Add(1)
	return nil
}

// updateDiskFullFlag updates the flag for a full disk. The log may wait briefly without setting it,
// for example while a snapshot that will free space is being written.
func (sp *Space) updateDiskFullFlag() {
	s := sp.storage
	now := s.loopTurn.Now
	switch {
	case !s.Journal.diskFull:
		sp.fullSince = 0
	case sp.fullSince == 0:
		sp.fullSince = now
	}

	noReliefInSight := !s.Snapshots.writing && now >= sp.fullSince+diskRetryInterval
	long := s.Journal.diskFull && (sp.diskFull.Load() || noReliefInSight)
	if sp.diskFull.Load() == long {
		return
	}

	sp.diskFull.Store(long)
	sp.healthChanged = true
	sp.measureAt = 0
	if long {
		s.cfg.Logger.Error(health.DiskFull.New().String(), "dir", s.cfg.Dir)
	} else {
		s.cfg.Logger.Warn("the disk has space for the log again", "dir", s.cfg.Dir)
	}
}

// writeStallTimeout is how long a write of the log may take before the disk counts as stalled.
func (sp *Space) writeStallTimeout() time.Duration {
	return max(2*time.Second, 2*sp.storage.cfg.Election)
}

func (sp *Space) writeStallWarning() health.Condition {
	return health.DiskStalled.Saying(
		"the disk has stalled: a write to the log has taken more than %v, and this node cannot vote until it ends",
		sp.writeStallTimeout())
}

func (sp *Space) updateWriteStallFlag() {
	s := sp.storage
	busy := s.Journal.BusyFor()
	if busy == 0 && !s.Journal.diskFull && s.Unwritable() == nil {
		sp.chosenSlotAtLastWrite = s.replica.Prefix()
	}

	stalled := busy > sp.writeStallTimeout()
	if stalled == sp.diskStalled {
		return
	}

	sp.diskStalled = stalled
	sp.healthChanged = true
	if stalled {
		s.cfg.Logger.Error(sp.writeStallWarning().String(), "dir", s.cfg.Dir)
	} else {
		s.cfg.Logger.Warn("the disk is responding again", "dir", s.cfg.Dir)
	}
}

func (sp *Space) setLowDiskSpaceFlag(lacks bool) {
	if sp.belowReserve.Swap(lacks) == lacks {
		return
	}

	sp.healthChanged = true
	c := sp.storage.cfg
	if lacks {
		c.Logger.Warn(sp.lowDiskSpaceWarning().String(), "dir", c.Dir)
	} else {
		c.Logger.Warn("the disk has enough free space again", "dir", c.Dir)
	}
}

// refusesDespiteFreeSpace reports whether the log waits although enough bytes seem to be free.
func (sp *Space) refusesDespiteFreeSpace() bool {
	return sp.diskFull.Load() && sp.shortfallBytes == 0
}

func (sp *Space) fullDiskWarning() health.Condition {
	full := health.DiskFull.New()
	if sp.refusesDespiteFreeSpace() {
		return full.Advising("%s. If enough space seems to be free, check the inodes (`df -i`) and any quota",
			full.Do)
	}
	return full
}

func (sp *Space) lowDiskSpaceWarning() health.Condition {
	if sp.refusesDespiteFreeSpace() {
		return sp.fullDiskWarning()
	}
	return health.DiskNearlyFull.New().Advising("free %d MiB, or this node will soon be unable to vote",
		(sp.shortfallBytes>>20)+1)
}

func (sp *Space) writesRefusedWarning() health.Condition {
	return health.ClusterOutOfSpace.New().Advising("free space on node %s, or delete keys and compact",
		base.NodesText(sp.votersLowOnSpace))
}
