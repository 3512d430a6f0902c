package storage

import (
	"cmp"
	"errors"
	"io/fs"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
	"github.com/synodlab/synod/native/internal/health"
)

// readWarningInterval is the least time between two messages about read errors that are not damage.
const readWarningInterval = paxos.Time(30 * time.Second)

// Repair rewrites the files of a running node after one of them is found damaged. Nothing has to be
// fetched, because memory holds everything that the files do: the state, the promise and the
// undecided votes. The exception is a vote that was already lost at startup, which stops mattering
// once its slot is chosen.
//
// Repair writes a new snapshot and begins a new log segment, whose header repeats the promise. Once
// a verified snapshot covers all slots in the old segments, every older file is removed, or set
// aside if it is damaged. Until then the directory is marked, so that earlier releases refuse it.
type Repair struct {
	// Found counts how often damage was found, and Active is true during a repair. Any goroutine
	// may read both.
	Found  atomic.Uint64
	Active atomic.Bool

	storage         *Storage
	salvaging       bool       // lost data is still being fetched from peers
	votesLostUpTo   paxos.Slot // votes up to this slot were found to be lost at startup
	snapshotStarted bool       // the new snapshot has been started
	nextStepAt      paxos.Time // the next step waits until then
	nextWarningAt   paxos.Time // no read error is logged until then
}

// AfterReplay marks the directory according to the result of Replay, and begins the repair of any
// damage that Replay was able to work around. It blocks until the mark is written.
func (r *Repair) AfterReplay(failure error) error {
	s := r.storage
	j := s.Journal
	if failure != nil && !errors.As(failure, new(*disk.CorruptError)) {
		return nil
	}

	// Without a summary, an earlier release knows as much about the damage as this one, and may be
	// able to repair it. Leave it that chance unless this node is going to write to the log.
	file, trailer := s.Log.Summaries()
	if failure != nil && file.Data == nil && trailer.Data == nil {
		return nil
	}

	damage := cmp.Or(failure, s.Damage())
	j.needsDamageMark = damage != nil || r.Active.Load()
	// If the disk is too full for the mark, the journal tries again.
	err := s.Log.MarkDamaged(j.needsDamageMark)
	if err == nil {
		j.hasDamageMark = j.needsDamageMark
	} else {
		j.hasDamageMark = !j.needsDamageMark
	}
	if err != nil && !errors.Is(err, disk.ErrNoRoom) {
		return err
	}

	r.votesLostUpTo = 0
	if s.LostVotes != nil {
		r.votesLostUpTo = j.maxSlot
	}
	if failure == nil && damage != nil && !r.Active.Load() {
		r.begin(damage)
	}
	return nil
}

func (r *Repair) begin(damage error) {
	r.reportDamage(damage)
	r.EndSalvage()
	r.storage.SideFiles.rewriteAll() // whatever has cost one file may have cost these too
}

// beginAgain begins a repair even if one is in progress, because the damage may have hit the files
// that it has already written. That includes a snapshot whose job has not reported back yet.
func (r *Repair) beginAgain(damage error) {
	if !r.Active.Load() {
		r.begin(damage)
		return
	}
	r.EndSalvage()
	r.storage.SideFiles.rewriteAll()
}

// needsRepair reports whether a read error of a running node calls for a repair. The node could
// read all of its files at startup. If it now may not, another user has changed or replaced one,
// and the open file may no longer be the one that a restart would find.
func needsRepair(err error) bool {
	return errors.As(err, new(*disk.CorruptError)) || errors.Is(err, fs.ErrPermission)
}

// beginIfCorrupt begins a repair if err reports damage, unless one is in progress. Other errors,
// such as a lack of file descriptors, say nothing about the files, so it only logs them.
func (r *Repair) beginIfCorrupt(err error) {
	s := r.storage
	switch {
	case needsRepair(err):
		if !r.Active.Load() {
			r.begin(err)
		}
	case err == nil || errors.Is(err, disk.ErrReleased) || disk.Missing(err) ||
		errors.Is(err, disk.ErrNotDurable):
		// A peer may ask for data that this node has discarded.
	case s.loopTurn.Now >= r.nextWarningAt:
		r.nextWarningAt = s.loopTurn.Now + readWarningInterval
		s.cfg.Logger.Error("the data directory cannot be read, so a restart may fail",
			"dir", s.cfg.Dir, "err", err)
	}
}

// onLogRecordVerified handles the result of reading a record back. If the record is in the segment
// that a repair has started, the repair starts over. Earlier segments are already being replaced.
func (r *Repair) onLogRecordVerified(lsn uint64, err error) {
	j := r.storage.Journal
	if !needsRepair(err) {
		r.beginIfCorrupt(err)
	} else if !j.newSegmentDue && lsn >= j.repairSegment.firstLSN {
		r.begin(err)
	}
}

// safeToRestart reports whether a restart would find every chosen entry, or no snapshot can be
// written.
func (r *Repair) safeToRestart() bool {
	s := r.storage
	if !r.Active.Load() || !s.maySaveSnapshot() {
		return true
	}

	j := s.Journal
	covered := min(j.repairSegment.maxEarlierSlot, s.core.Prefix())
	attempted := r.snapshotStarted && !s.Snapshots.writing
	impossible := s.Snapshots.diskWasFull || j.failure.Load() != nil
	succeeded := !s.Snapshots.lastWriteFailed && !j.newSegmentDue &&
		s.Files.Inventory().Newest >= covered
	return attempted && (impossible || succeeded)
}

// BeginSalvage notes that the node must fetch data from its peers before the repair can begin.
func (r *Repair) BeginSalvage(damage error) {
	r.salvaging = true
	r.reportDamage(damage)
}

// Salvaging reports whether the node is fetching lost data from its peers.
func (r *Repair) Salvaging() bool { return r.salvaging }

// EndSalvage is called when no more data has to be fetched from peers. It begins to replace the
// damaged files.
func (r *Repair) EndSalvage() {
	r.salvaging = false
	r.snapshotStarted = false
	r.nextStepAt = 0
	r.storage.Journal.newSegmentDue = true
	r.storage.Journal.needsDamageMark = true
}

func (r *Repair) reportDamage(damage error) {
	r.storage.restartCheck.restarting = false
	r.Found.Add(1)
	r.Active.Store(true)
	r.storage.cfg.Logger.Error(r.Condition().String(), "dir", r.storage.cfg.Dir,
		"err", snapshot.DescribeDamage(damage))
}

// Condition describes the repair in progress, if there is one.
func (r *Repair) Condition() health.Condition {
	switch {
	case r.salvaging:
		return health.Salvaging.New().At(r.storage.cfg.Node, false)
	case r.Active.Load() && r.storage.applyQueue.Applied < r.votesLostUpTo:
		return health.LostVotes.New()
	case r.Active.Load() && r.storage.Journal.failure.Load() != nil:
		return health.FileDamaged.Saying("a file may be damaged, and cannot be replaced before a restart").Advising("follow the advice about the failed write")
	case r.Active.Load():
		return health.FileDamaged.New()
	}
	return health.Condition{}
}

// AwaitedSlot returns the slot that must be chosen before the repair can end, or 0. An old segment
// may hold a vote for a slot far beyond the last chosen one, and an idle cluster would never reach
// that slot by itself.
func (r *Repair) AwaitedSlot() paxos.Slot {
	s := r.storage
	j := s.Journal
	replacesFiles := r.Active.Load() && !r.salvaging && r.snapshotStarted && !j.newSegmentDue
	if !replacesFiles || s.loopTurn.Now < r.nextStepAt+diskRetryInterval ||
		s.applyQueue.Applied >= j.repairSegment.maxEarlierSlot {
		return 0
	}
	return j.repairSegment.maxEarlierSlot
}

func (r *Repair) advanceFileReplacement() {
	s := r.storage
	j := s.Journal
	snapshots := s.Snapshots
	mustWait := s.restartCheck.holdsFiles() || s.diskMayBeFailing() || !s.maySaveSnapshot()
	if !r.Active.Load() || mustWait {
		return
	}

	switch {
	case !j.needsDamageMark: // the files have been replaced, and only the mark is left
		if !j.hasDamageMark {
			r.Active.Store(false)
			s.cfg.Logger.Warn("the damaged file has been replaced", "dir", s.cfg.Dir)
		}
	case snapshots.writing || len(snapshots.rewriteRequests) > 0:
		// Wait for the snapshot or the rewrite in progress.
	case s.loopTurn.Now < max(r.nextStepAt, snapshots.pausedUntil):
		// Wait for the end of the pause.
	case !r.snapshotStarted || snapshots.lastWriteFailed:
		// Write a snapshot even if one exists for the same slot, because that file may be the
		// damaged one.
		snapshots.writing = s.applyQueue.Freeze(0, snapshots.startWriteJob)
		r.snapshotStarted = snapshots.writing || s.Files.Inventory().Newest == 0
		r.nextStepAt = s.loopTurn.Now + diskRetryInterval/10
	case j.newSegmentDue:
		// Wait for the journal to start the new segment.
	case j.firstLSN >= j.repairSegment.firstLSN && s.Files.Inventory().Pruned():
		j.needsDamageMark = false
	case s.applyQueue.Applied >= j.repairSegment.maxEarlierSlot: // no old vote is undecided
		// Truncate the log again, because the segment that the repair has closed may be removable
		// too. Until now, the only snapshot that covered it may have been the damaged one.
		r.nextStepAt = s.loopTurn.Now + diskRetryInterval
		j.truncatedUpTo = 0
		snapshots.Rewrite(func(err error) {
			// If the repair has started over in the meantime, this snapshot does not count.
			r.snapshotStarted = r.snapshotStarted && err == nil
			// Skip the pause, so that the repair finishes at the next call of advance. It can
			// finish only while there is a single snapshot, and the next regular snapshot would add
			// a second one.
			if r.snapshotStarted && j.firstLSN >= j.repairSegment.firstLSN {
				r.nextStepAt = 0
			}
		})
	}
}
