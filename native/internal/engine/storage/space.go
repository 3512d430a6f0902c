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
	storage *Storage

	measureAt           paxos.Time
	logBytesAtLastCheck int64 // Journal.appendedBytes at the last measurement
	capacity            diskCapacity
	quorumSpareBytes    int64 // see NoteCluster
	healthChanged       bool  // the result of Conditions has changed since Changed was called

	fullSince   paxos.Time // since when the log waits for space; 0 if it does not
	diskStalled bool
	// stallCheckedAt is the time of the last check for a stall, and awakeSince the end of the last
	// pause between two checks.
	stallCheckedAt, awakeSince paxos.Time
	votersLowOnSpace           paxos.NodeSet // the voters without space
	chosenSlotAtLastWrite      paxos.Slot    // how far the log was chosen when writes last made progress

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
	rootReserveBytes     int64 // see disk.Log.RootReserve
	capacityBytes        int64 // the free space plus the node's files, or Plenty
	partialSnapshotBytes int64 // the size of the snapshot that is being written
	hasSpareSegment      bool
}

func newDiskSpaceMonitor(s *Storage) *Space {
	k := &Space{storage: s, quorumSpareBytes: Plenty}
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

// NoteCluster records which voters lack disk space, and how much of its budget every member of some
// quorum has left. If that is negative, commands that add data must be refused.
func (sp *Space) NoteCluster(lacking paxos.NodeSet, spareBytes int64) {
	sp.quorumSpareBytes = spareBytes
	refuses := spareBytes < 0
	if lacking == sp.votersLowOnSpace && refuses == sp.refusesWrites.Load() {
		return
	}

	sp.votersLowOnSpace = lacking
	sp.anyVoterLow.Store(lacking != 0 || refuses)
	if sp.refusesWrites.Swap(refuses) == refuses || !sp.hasSpaceLimiter() {
		return
	}
	sp.healthChanged = true
	if refuses {
		sp.storage.cfg.Logger.Warn(sp.writesRefusedWarning().String())
	} else {
		sp.storage.cfg.Logger.Warn("enough voters have disk space again, so writes are accepted")
	}
}

// ShouldNotLead reports whether this node cannot write its log while the other voters keep choosing
// slots. Another node should then take over as leader.
func (sp *Space) ShouldNotLead() bool {
	return (sp.Full() || sp.diskStalled) && sp.storage.core.Prefix() > sp.chosenSlotAtLastWrite
}

// checkDiskHealth checks whether log writes are stalled or blocked, and starts measuring the free
// space if that is due.
func (sp *Space) checkDiskHealth() {
	j := sp.storage.Journal
	now := sp.storage.loopTurn.Now
	if sp.storage.core.IsOpen() {
		sp.updateWriteStallFlag()
	}

	if j.diskFull != (sp.fullSince != 0) {
		sp.measureAt = 0
	}
	sp.updateDiskFullFlag()
	sp.updateLowDiskSpaceFlag()

	if sp.measureJob.Running() || sp.storage.shutdown.checksDirectory() || !sp.isMeasurementDue() {
		return
	}
	sp.measureAt = now + spaceCheckInterval
	sp.logBytesAtLastCheck = j.appendedBytes

	sp.nextSnapshotBytes = sp.expectedSnapshotBytes()
	sp.minCapacityBytes = sp.fixedBytes() + sp.BudgetUsed()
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
	isTroubled := sp.lacksSpaceWith(sp.capacity.lowest()) || sp.fullSince != 0 || s.lacksDirectory()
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
	m.rootReserveBytes = log.RootReserve()
	// The measurement is inconsistent if the snapshot file grew while it was taken.
	m.valid = files.Written() == m.partialSnapshotBytes
	m.freeBytes = free
	if !known {
		m.freeBytes = math.MaxInt64 / 4 // assume plenty; a full disk will show up as a failed write
	}

	m.capacityBytes = Plenty
	if m.freeBytes < sp.minCapacityBytes+plentyWindows*int64(sp.storage.cfg.Limits.WindowBytes) {
		used := log.Taken()
		// A file that has grown or appeared meanwhile must not count as both free and used.
		if later, known := log.Free(); known {
			free = min(free, later)
		}
		m.capacityBytes = free + used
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
	if sp.directoryCheck.loss != nil || !s.core.IsOpen() {
		return nil
	}
	if !m.valid {
		sp.measureAt = 0
		return nil
	}

	sp.scarce.Store(m.freeBytes < sp.minCapacityBytes+s.cfg.SegmentBytes)
	hadPlenty := sp.Budget() == Plenty
	sp.capacity.add(m.capacityBytes)
	sp.updateLowDiskSpaceFlag()
	if hadPlenty && sp.Budget() != Plenty {
		sp.healthChanged = true // the leader needs the budget before a burst arrives
	}
	if sp.lacksSpaceWith(sp.capacity.median()) && !sp.lacksSpaceWith(m.capacityBytes) {
		sp.measureAt = 0 // confirm at once that space has been freed
	}

	free := m.freeBytes + m.partialSnapshotBytes
	segment := s.cfg.SegmentBytes
	next := free
	if m.hasSpareSegment {
		next += segment
	}
	sp.needsEarlyCleanup.Store(s.Journal.diskFull || sp.belowReserve.Load() ||
		next < sp.nextSnapshotBytes+segment)

	// The budget leaves out root's reserve. But a node whose files already reach into it can only
	// get out again by logging deletions and writing a snapshot there.
	s.Log.KeepFree(s.Snapshots.bytesToReserve(free+m.rootReserveBytes, sp.nextSnapshotBytes))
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
		sp.chosenSlotAtLastWrite = s.core.Prefix()
	}

	// A process that was suspended during a write has not been waiting for its disk.
	now := s.loopTurn.Now
	if time.Duration(now-sp.stallCheckedAt) > sp.writeStallTimeout()/2 && !sp.diskStalled {
		sp.awakeSince = now
	}
	sp.stallCheckedAt = now

	stalled := min(busy, time.Duration(now-sp.awakeSince)) > sp.writeStallTimeout()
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

// updateLowDiskSpaceFlag runs in every turn, because the state can grow far between measurements.
func (sp *Space) updateLowDiskSpaceFlag() {
	lacks := sp.shortfallBytes() > 0 || (sp.diskFull.Load() && sp.capacity.measured)
	if sp.belowReserve.Load() == lacks {
		return
	}

	sp.belowReserve.Store(lacks)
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
	return sp.diskFull.Load() && sp.shortfallBytes() == 0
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
		(sp.shortfallBytes()>>20)+1)
}

func (sp *Space) writesRefusedWarning() health.Condition {
	if sp.votersLowOnSpace == 0 { // only the leader knows which nodes lack space
		return health.ClusterOutOfSpace.New()
	}
	return health.ClusterOutOfSpace.New().Advising("free space on node %s, or delete keys and compact",
		base.NodesText(sp.votersLowOnSpace))
}
