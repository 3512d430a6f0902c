package storage

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// Replay restores the core and the state machine from the data directory. It loads the newest
// intact snapshot, ignoring any whose slot is greater than the argument most. It then replays the
// entries that count according to the Survey, slot by slot. All code that reads the state of a data
// directory uses Replay.
//
// If a chosen entry is lost, Replay stops before it and returns a *disk.CorruptError. The core
// is then open, and the entry can be fetched from a peer. A lost vote in an undecided slot is no
// error: Replay reports it to the core, and sets LostVotes.
func (s *Storage) Replay(most paxos.Slot) (err error) {
	s.LostVotes = nil
	s.Survey, err = s.surveyLogForDamage()
	if err != nil {
		return err
	}
	found, err := s.setAsideForeignSnapshots(s.Survey)
	if found && err == nil {
		// The survey of an old log draws conclusions from the names of the snapshots.
		s.Survey, err = s.surveyLogForDamage()
	}
	if err != nil {
		return err
	}

	v := s.Survey
	s.Journal.resumeAtLogEnd(v)
	defer func() { err = cmp.Or(s.applyQueue.Commit(), err) }()

	salvagedSlot := min(most, s.Files.Inventory().Newest) // 0 in a process's first replay
	state, err := s.recoverSnapshot(most)
	if err != nil || v.identityRecord == nil {
		return err
	}
	// After a salvage, the machine is no longer new. Without the snapshot that the salvage wrote,
	// it would execute some commands a second time.
	if s.LostData == nil && s.Files.Inventory().Newest < salvagedSlot {
		return fmt.Errorf("node: %s was just written, but cannot be read; check the disk, and start again",
			disk.SnapshotName(uint64(salvagedSlot)))
	}

	format, err := s.openCoreWithIdentity(v.identityRecord)
	if err != nil {
		return err
	}
	format.LSN = v.expectedLog.lastLSN
	format.Ballot = v.expectedLog.promised
	format.Chosen = 0
	if err := s.replayRecord(format); err != nil {
		return err
	}

	if s.LostData != nil {
		return s.LostData
	}

	if s.needsSnapshot(state) {
		if err := s.restoreSnapshot(state); err != nil {
			return err
		}
	}
	if err := s.replayChosen(); err != nil {
		return errors.Join(s.Files.Damage(), err) // an older snapshot was not enough
	}

	// Tell the core how much of the chosen prefix is on disk. If the snapshot is ahead of the
	// log, the core must record that it was installed.
	format.Chosen = v.loggedChosenUpTo
	if err := s.replayRecord(format); err != nil {
		return err
	}
	return s.replayVotes()
}

// restoreSnapshot loads a snapshot that has passed its checks into the machine and the core.
func (s *Storage) restoreSnapshot(state *snapshot.State) error {
	s.applyQueue.Adopt(state)
	err := s.replayRecord(&state.Record)
	// A user's machine reads the file again. Do not wrap its error, because a salvage or a rescue
	// would continue from the snapshot's slot, with a machine that has only a part of that state.
	if errors.As(err, new(*disk.CorruptError)) {
		return fmt.Errorf("node: a snapshot was readable a moment ago (%s); check the disk, and start again",
			snapshot.DescribeDamage(err))
	}
	return err
}

// replayChosen executes the chosen entries that follow the snapshot.
func (s *Storage) replayChosen() error {
	v := s.Survey
	for s.core.Prefix() < v.expectedLog.chosenUpTo {
		slot := s.core.Prefix() + 1
		// The vote of the only voter is chosen at once, so nothing can have replaced it.
		if !v.HasChosen(slot) && (v.slotIndex.Of(slot) == 0 || !s.isOnlyVoter()) {
			return s.lostEntryError(slot)
		}
		if _, err := v.Entry(slot); err != nil {
			return err
		}

		// Take all entries of the record that count, so that they are executed as one batch.
		end := slot + 1
		for v.slotIndex.Of(end) == v.lastRecord.LSN && v.HasChosen(end) {
			end++
		}
		first := v.lastRecord.Span.Lo
		rec := paxos.Record{
			Kind:    paxos.Chosen,
			Span:    paxos.Span{Lo: slot, Hi: end},
			Entries: v.lastRecord.Entries[slot-first : end-first],
		}
		if err := s.replayRecord(&rec); err != nil {
			return err
		}
	}
	return nil
}

// isOnlyVoter reports whether this disk is the only voter in the first undecided slot.
func (s *Storage) isOnlyVoter() bool {
	m := s.core.Members()
	return m.Voters().Len() == 1 && m.Disk(s.cfg.Node) == paxos.DiskID(s.Log.ID())
}

// replayVotes restores the votes in the undecided slots, and reports those that are lost.
func (s *Storage) replayVotes() error {
	v := s.Survey
	var slots []paxos.Slot
	for slot := s.core.Prefix() + 1; slot <= v.expectedLog.maxSlot; slot++ {
		if v.expectedLog.ballots.at(slot) != 0 {
			slots = append(slots, slot)
		}
	}

	// The core requires ballots never to decrease.
	slices.SortStableFunc(slots, func(a, b paxos.Slot) int {
		return cmp.Compare(v.expectedLog.ballots.at(a), v.expectedLog.ballots.at(b))
	})

	for _, slot := range slots {
		rec := paxos.Record{
			Kind:   paxos.Unreadable,
			Ballot: v.expectedLog.ballots.at(slot),
			Span:   paxos.Span{Lo: slot, Hi: slot + 1},
		}

		if v.isLatestRecordReadable(slot) {
			e, err := v.Entry(slot)
			// Do not wrap the *disk.CorruptError, which would mean that a chosen entry is lost. A
			// salvage would then tell the peers that this undecided vote is chosen.
			if err != nil {
				return fmt.Errorf(
					"node: the vote for slot %d was readable a moment ago (%v); check the disk, and start again",
					slot, err)
			}
			rec.Kind = paxos.Accepted
			rec.Entries = []paxos.Entry{e}
		} else if s.LostVotes == nil {
			s.LostVotes = s.lostEntryError(slot)
		}

		if err := s.replayRecord(&rec); err != nil {
			return err
		}
	}
	return nil
}

// lostEntryError returns the *disk.CorruptError for a slot whose entry is lost. If the log never
// had the entry or no longer has it, the error also wraps paxos.ErrSnapshotNeeded.
func (s *Storage) lostEntryError(slot paxos.Slot) error {
	v := s.Survey
	snapshot := v.snapshotCoveringSlot(slot)
	if damage := cmp.Or(v.logDamageAtSlot(slot), s.Log.Skipped()); damage != nil && snapshot == 0 {
		return damage
	}
	return errors.Join(paxos.ErrSnapshotNeeded, s.Log.Skipped(), &disk.CorruptError{
		File: disk.SnapshotName(uint64(max(slot, snapshot))),
		What: fmt.Sprintf(
			"this snapshot or a later one is needed, because the log cannot show what was chosen after slot %d",
			slot-1),
	})
}

// replayRecord passes a record to the core, and executes the entries that it makes chosen.
func (s *Storage) replayRecord(rec *paxos.Record) error {
	if err := s.applyQueue.Replay(rec); err != nil {
		return fmt.Errorf("node: replaying the %v record for slot %d of %s: %w", rec.Kind,
			rec.Span.Lo, s.cfg.Dir, err)
	}

	// Count replayed entries toward the next snapshot. Otherwise a node that restarts often would
	// never write one, and each start would be slower than the last.
	if rec.Kind == paxos.Chosen {
		s.Journal.bytesSinceSnapshot += paxos.RecordHeaderBytes
		for _, e := range rec.Entries {
			s.Journal.bytesSinceSnapshot += int64(paxos.EntryHeaderBytes + len(e.Data))
		}
	}
	return nil
}

// WithAdvice adds a likely cause to the error with which a node refuses to start after Replay.
func (s *Storage) WithAdvice(err error) error {
	switch {
	case !errors.As(err, new(*disk.CorruptError)) && !errors.Is(err, ErrNothingReadable):
		return err
	// The snapshot may be intact, so advice about lost data would be dangerous.
	case s.Files.Inaccessible() != nil:
		return s.Files.Inaccessible()
	case s.logIsForeign():
		return fmt.Errorf("%w. But first note that %s", err, mixedFilesAdvice)
	case !s.summaryIsNewer:
		return err
	}
	return fmt.Errorf("%w. The log's summary is newer than the other files. "+
		"If this is a single node, and you have unpacked an older copy over its directory on purpose, delete SUMMARY-1 and SUMMARY-2 to accept the loss of the later writes",
		err)
}

// Damage returns the damage that Replay has found, or nil.
func (s *Storage) Damage() error {
	return cmp.Or(errors.Join(s.Log.Skipped(), s.Files.Damage()), s.LostVotes)
}

// ResetReplay undoes a failed replay, so that the log can be replayed again. The machine keeps its
// state until the next replay loads a snapshot into it.
func (s *Storage) ResetReplay() error {
	s.Genesis = nil
	return s.core.Reset()
}

// openCoreWithIdentity opens the core as the disk that an encoded Format record describes,
// after checking that it matches this node's settings. It returns the decoded record.
func (s *Storage) openCoreWithIdentity(format []byte) (*paxos.Record, error) {
	id, err := parseDiskIdentity(format)
	if err != nil {
		return nil, dirConfigMismatchError(s.cfg, "%v", err)
	}
	if id.diskID != paxos.DiskID(s.Log.ID()) {
		return nil, dirConfigMismatchError(s.cfg, "its log was written on another disk")
	}

	if err := checkLimitsMatchGenesis(s.cfg, &id.genesis); err != nil {
		return nil, err
	}
	return &id.record, s.OpenCore(&id.genesis)
}

// checkLimitsMatchGenesis checks that the configured limits are those with which the cluster was
// bootstrapped. It does not check the members, which may have changed since.
func checkLimitsMatchGenesis(c *base.Config, g *paxos.Genesis) error {
	if c.AdoptLimits {
		c.Limits = g.Limits
	}
	if g.Limits.Window != c.Limits.Window {
		return dirConfigMismatchError(c,
			"the cluster was bootstrapped with a window of %d slots, but this node is configured with %d",
			g.Limits.Window, c.Limits.Window)
	}
	if g.Limits != c.Limits {
		return dirConfigMismatchError(c,
			"the cluster was bootstrapped with the limits %+v, but this node is configured with %+v",
			g.Limits, c.Limits)
	}
	return nil
}
