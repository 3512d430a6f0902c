package storage

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// noteRestore creates or removes datafile.Overwriting. It blocks on the disk.
func (s *Storage) noteRestore(running bool) error {
	if running {
		return s.Log.WriteFile(datafile.Overwriting, nil)
	}
	// A file that stays behind is removed at the next start.
	_ = s.Log.RemoveFile(datafile.Overwriting)
	return nil
}

// recoverSnapshot returns the snapshot from which the replay starts, or nil.
//
// A machine on disk can start only from a whole snapshot, or from a checkpoint whose data it holds.
// Other checkpoints are skipped like damaged ones, so a machine that is behind catches up from the
// older log or from its peers.
func (s *Storage) recoverSnapshot(most paxos.Slot) (*snapshot.State, error) {
	if m, ok := s.cfg.Codec.(base.DiskMachine); ok && m.InMemory() && s.Log.HasExternalState() {
		// It may be a wrapper around the database, which would get every command a second time.
		return nil, dirConfigMismatchError(s.cfg,
			"it belongs to a DiskMachine, but this machine lacks the methods Commit and Sync. "+
				"If it wraps a DiskMachine, it must pass both on")
	}

	if s.applyQueue.Disk == nil {
		state, err := s.Files.Recover(most)
		s.LostData = s.lostInitialState(state, true)
		return state, err
	}

	s.applyQueue.Disk.OnRestore(s.noteRestore)
	h, err := s.applyQueue.Disk.Attach(paxos.DiskID(s.Log.ID()))
	if err != nil {
		return nil, err
	}
	s.machineSlotAtStart = h.Slot
	s.LostData = nil

	_, err = s.Log.ReadFile(datafile.Overwriting)
	interrupted := err == nil
	if !interrupted && !disk.Missing(err) {
		return nil, err
	}
	if interrupted && h.Slot != 0 { // this directory's own bookmark shows that Restore has ended
		_ = s.noteRestore(false)
	}

	s.Files.UseCheckpoints(h.Slot)
	state, err := s.Files.Recover(most)
	if err != nil {
		return nil, err
	}

	// An interrupted Restore may leave any bookmark or none. Unless one is known to have begun,
	// data with a foreign bookmark is somebody else's.
	if h.Unusable != nil && !interrupted {
		return nil, s.foreignDataError(h.Unusable)
	}
	if state != nil && !state.Image.Checkpoint {
		return state, nil
	}

	// The snapshot of that Restore may be lost too. A directory of release 0.4 lacks
	// datafile.Overwriting, so a lost snapshot also casts doubt on a machine without a bookmark.
	newest := slices.Max(append([]paxos.Slot{s.Files.Inventory().Newest}, s.Files.Skipped()...))
	missing := s.Survey.snapshotCoveringSlot(newest + 1)
	lost := s.Files.Unreadable() || missing != 0
	unusableAfterLoss := h.Unusable != nil && lost
	emptyAfterRestore := h.Empty && (interrupted || (lost && s.Log.HasExternalState()))
	if h.Restoring || unusableAfterLoss || emptyAfterRestore {
		s.LostData = &disk.CorruptError{
			File: disk.SnapshotName(uint64(max(newest, missing))),
			What: "a snapshot is lost, and the machine may have restored only a part of it",
		}
		return s.Files.Recover(0) // no checkpoint describes such data
	}

	if h.Unusable != nil {
		return nil, s.foreignDataError(h.Unusable)
	}
	s.LostData = s.lostInitialState(state, h.Empty)
	if s.LostData != nil {
		return s.Files.Recover(0)
	}
	return state, nil
}

// foreignDataError covers groups with and without another copy of the data, because an emptied
// directory cannot tell them apart.
func (s *Storage) foreignDataError(why error) error {
	return dirConfigMismatchError(s.cfg, "%v. Use the machine's files that belong to this directory. "+
		"If the present files are the only copy of this group's data, delete their bookmark, and open them with an empty directory as a new group of one, whose slots start over. "+
		"Otherwise move them away. "+
		"An emptied directory then needs Config.Join, all nodes in Config.Peers, and `synod member replace NODE` (`add` after a restore)",
		why)
}

// AdmitMachine lets a machine on disk use the directory after Replay, and keeps out the releases
// that would take a checkpoint for a whole snapshot. Until then, a move to disk can be rolled back.
// alone is true if the node has no peers.
func (s *Storage) AdmitMachine(alone bool) error {
	if s.applyQueue.Disk == nil {
		// The file of an abandoned move would later allow any database to be overwritten.
		if _, err := s.Log.ReadFile(datafile.Overwriting); !disk.Missing(err) {
			return s.noteRestore(false)
		}
		return nil
	}

	// A machine may be ahead of the local log, because peers can choose an entry without this node.
	// A single node would choose new commands for those slots, and the machine would skip them.
	if alone && s.machineSlotAtStart > max(s.Journal.MaxSlot(), s.applyQueue.Applied) {
		return dirConfigMismatchError(s.cfg,
			"the machine holds slot %d, but the log ends at slot %d, so the directory is an old copy or has lost data. "+
				"Use the current directory. "+
				"If that is lost, keep the machine's files, run `synod restore --survivor %s --data-dir NEW_DIR --node %d`, and open them with NEW_DIR",
			s.machineSlotAtStart, s.Journal.MaxSlot(), s.cfg.Dir, s.cfg.Node)
	}
	return s.Log.MarkExternalState()
}

// Offered returns the snapshots that peers may fetch. A checkpoint would be of no use to them.
func (s *Storage) Offered() *snapshot.Files {
	if s.applyQueue.Disk != nil {
		return s.Exports.Files
	}
	return s.Files
}
