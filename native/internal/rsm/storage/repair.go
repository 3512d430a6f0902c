package storage

import (
	"cmp"
	"errors"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
)

// repairText is the health message of a running node that has found damage.
const repairText = "a file is damaged, and is being replaced from memory: do not restart this " +
	"node until that is done"

// lostVotesText is the health message of a node that has started without some of its votes.
const lostVotesText = "a file is damaged, and this node has lost recent votes, which its peers " +
	"will make up for. If this persists although all nodes are up, no node has those votes: stop " +
	"the cluster, and run `synod restore --survivor` on the directory with the most data"

// salvageText is the health message of a node that has found damage at startup.
const salvageText = "a file is damaged, and this node does not vote until it has fetched the " +
	"lost data from its peers. If this persists although a majority of the other nodes is up, " +
	"move the directory away, start the node with an empty one, and run `synod member replace`. " +
	"If no peer has the data, stop the cluster and run `synod restore --survivor`"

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

	s               *Storage
	salvaging       bool       // lost data is still being fetched from peers
	lostTo          paxos.Slot // votes up to this slot were found to be lost at startup
	snapshotStarted bool       // the new snapshot has been started
	nextAt          paxos.Time // the next step waits until then
}

// AfterReplay marks the directory according to the result of Replay, and begins the repair of any
// damage that Replay was able to work around. It blocks until the mark is written.
func (k *Repair) AfterReplay(failure error) error {
	s, j := k.s, k.s.Journal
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
	j.damaged = damage != nil || k.Active.Load()
	// If the disk is too full for the mark, the journal tries again.
	err := s.Log.MarkDamaged(j.damaged)
	if j.marked = j.damaged == (err == nil); err != nil && !errors.Is(err, disk.ErrNoRoom) {
		return err
	}
	if k.lostTo = 0; s.LostVotes != nil {
		k.lostTo = j.maxSlot
	}
	if failure == nil && damage != nil && !k.Active.Load() {
		k.begin(damage)
	}
	return nil
}

func (k *Repair) begin(damage error) {
	k.report(damage)
	k.EndSalvage()
}

// beginIfDamage begins a repair if err reports damage, unless one is in progress. Other errors,
// such as a lack of file descriptors, say nothing about the files.
func (k *Repair) beginIfDamage(err error) {
	if err != nil && !k.Active.Load() && errors.As(err, new(*disk.CorruptError)) {
		k.begin(err)
	}
}

// noteRecord handles the result of reading a record back. If the record is in the segment that a
// repair has started, the repair starts over. Earlier segments are already being replaced.
func (k *Repair) noteRecord(lsn uint64, err error) {
	j := k.s.Journal
	if !j.rollDue && lsn >= j.rolled.first && errors.As(err, new(*disk.CorruptError)) {
		k.begin(err)
	}
}

// safeToRestart reports whether a restart would find every chosen entry, or no snapshot can be
// written.
func (k *Repair) safeToRestart() bool {
	s, j := k.s, k.s.Journal
	return !k.Active.Load() || k.snapshotStarted && !s.Snapshots.writing && (s.Snapshots.wasFull ||
		!s.Snapshots.failed && !j.rollDue &&
			s.Files.Inventory().Newest >= min(j.rolled.maxSlot, s.replica.Prefix()))
}

// BeginSalvage notes that the node must fetch data from its peers before the repair can begin.
func (k *Repair) BeginSalvage(damage error) {
	k.salvaging = true
	k.report(damage)
}

// Salvaging reports whether the node is fetching lost data from its peers.
func (k *Repair) Salvaging() bool { return k.salvaging }

// EndSalvage is called when no more data has to be fetched from peers. It begins to replace the
// damaged files.
func (k *Repair) EndSalvage() {
	k.salvaging, k.snapshotStarted, k.nextAt = false, false, 0
	k.s.Journal.rollDue, k.s.Journal.damaged = true, true
}

func (k *Repair) report(damage error) {
	k.Found.Add(1)
	k.Active.Store(true)
	k.s.cfg.Logger.Error(k.Trouble(), "dir", k.s.cfg.Dir, "err", snapshot.DescribeDamage(damage))
}

// Trouble returns the health message for a repair in progress, or "".
func (k *Repair) Trouble() string {
	switch {
	case k.salvaging:
		return salvageText
	case k.Active.Load() && k.s.queue.Applied < k.lostTo:
		return lostVotesText
	case k.Active.Load():
		return repairText
	}
	return ""
}

// AwaitedSlot returns the slot that must be chosen before the repair can end, or 0. An old segment
// may hold a vote for a slot far beyond the last chosen one, and an idle cluster would never reach
// that slot by itself.
func (k *Repair) AwaitedSlot() paxos.Slot {
	s, j := k.s, k.s.Journal
	if !k.Active.Load() || k.salvaging || !k.snapshotStarted || j.rollDue ||
		s.turn.Now < k.nextAt+retryEvery || s.queue.Applied >= j.rolled.maxSlot {
		return 0
	}
	return j.rolled.maxSlot
}

func (k *Repair) advance() {
	s, j, snapshots := k.s, k.s.Journal, k.s.Snapshots
	switch {
	case !k.Active.Load():
	case !j.damaged: // the files have been replaced, and only the mark is left
		if !j.marked {
			k.Active.Store(false)
			s.cfg.Logger.Warn("the damaged file has been replaced", "dir", s.cfg.Dir)
		}
	case snapshots.writing || len(snapshots.rewrites) > 0:
	case s.turn.Now < max(k.nextAt, snapshots.pausedUntil):
	case !k.snapshotStarted || snapshots.failed:
		// Write a snapshot even if one exists for the same slot, because that file may be the
		// damaged one.
		snapshots.writing = s.queue.Freeze(0, snapshots.start)
		k.snapshotStarted = snapshots.writing || s.Files.Inventory().Newest == 0
		k.nextAt = s.turn.Now + retryEvery/10
	case j.rollDue:
	case j.first >= j.rolled.first && s.Files.Inventory().Pruned():
		j.damaged = false
	case s.queue.Applied >= j.rolled.maxSlot: // until then the old segments hold undecided votes
		// Truncate the log again, because the segment that the repair has closed may be removable
		// too. Until now, the only snapshot that covered it may have been the damaged one.
		k.nextAt, j.releasedUpTo = s.turn.Now+retryEvery, 0
		snapshots.Rewrite(func(err error) {
			// Skip the pause, so that the repair finishes at the next call of advance. It can
			// finish only while there is a single snapshot, and the next regular snapshot would add
			// a second one.
			if k.snapshotStarted = err == nil; k.snapshotStarted && j.first >= j.rolled.first {
				k.nextAt = 0
			}
		})
	}
}
