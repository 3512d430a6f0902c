package storage

import (
	"errors"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
)

// recoverSnapshot returns the snapshot from which the replay starts, or nil.
//
// A machine on disk can start only from a whole snapshot, or from a checkpoint whose data it holds.
// Other checkpoints are skipped like damaged ones, so a machine that is behind catches up from the
// older log or from its peers.
func (s *Storage) recoverSnapshot(most paxos.Slot) (*snapshot.State, error) {
	if s.queue.Disk == nil {
		return s.Files.Recover(most)
	}
	h, err := s.queue.Disk.Attach(paxos.DiskID(s.Log.ID()))
	if err != nil {
		return nil, err
	}
	s.held = h.Slot
	s.Files.UseCheckpoints(h.Slot)
	state, err := s.Files.Recover(most)
	if err != nil || state != nil && !state.Image.Checkpoint {
		return state, err
	}
	// An interrupted Restore may leave data without a bookmark, and only its snapshot shows that.
	if h.Empty && s.Files.Unreadable() {
		h.Unusable = errors.Join(s.Files.Damage(), errors.New("the machine has no bookmark, and "+
			"may hold a part of that snapshot"))
	}
	if h.Unusable != nil {
		return nil, mismatch(s.cfg, "%v. Use the machine's files that belong to this directory, "+
			"or empty both and run `synod member replace`", h.Unusable)
	}
	return state, nil
}

// AdmitMachine lets a machine on disk use the directory after Replay, and keeps out the releases
// that would take a checkpoint for a whole snapshot. alone is true if the node has no peers.
func (s *Storage) AdmitMachine(alone bool) error {
	if s.queue.Disk == nil {
		return nil
	}
	// A machine may be ahead of the local log, because peers can choose an entry without this node.
	// A single node would choose new commands for those slots, and the machine would skip them.
	if alone && s.held > max(s.Journal.Top(), s.queue.Applied) {
		return mismatch(s.cfg, "the machine holds slot %d, but the log ends at slot %d, so the "+
			"directory is an old copy or has lost data. Use the current directory, or run "+
			"`synod restore` with a backup", s.held, s.Journal.Top())
	}
	return s.Log.MarkExternalState()
}

// Offered returns the snapshots that peers may fetch. A checkpoint would be of no use to them.
func (s *Storage) Offered() *snapshot.Files {
	if s.queue.Disk != nil {
		return s.Exports.Files
	}
	return s.Files
}
