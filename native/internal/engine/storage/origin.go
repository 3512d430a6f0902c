package storage

import (
	"io"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// An origin says that the log leads from a certain state of the user's machine to a snapshot. It is
// the content of datafile.Origin, in the form of EncodeFacts.
type origin struct {
	State    uint64     `json:"state"` // see base.UserMachine.Origin
	Snapshot paxos.Slot `json:"snapshot"`
}

// originSavingView writes the first snapshot's data and then datafile.Origin, so that no crash leaves a
// committed snapshot without that file.
type originSavingView struct {
	source  io.WriterTo
	storage *Storage
	slot    paxos.Slot
}

// WriteTo implements io.WriterTo.
func (v originSavingView) WriteTo(w io.Writer) (int64, error) {
	n, err := v.source.WriteTo(w)
	log := v.storage.Log
	state := v.storage.cfg.Codec.(base.UserMachine).Origin()
	if err == nil && state != 0 {
		err = log.WriteFile(datafile.Origin, EncodeFacts(log.ID(), origin{state, v.slot}))
	}
	return n, err
}

// forgetOrigin makes the next start use a snapshot. It blocks on the disk.
func (s *Storage) forgetOrigin() error {
	if _, ok := s.cfg.Codec.(base.UserMachine); ok {
		if _, err := s.Log.ReadFile(datafile.Origin); !disk.Missing(err) {
			return s.Log.RemoveFile(datafile.Origin)
		}
	}
	return nil
}

// needsSnapshot reports whether the replay must start from the given snapshot, which may be nil.
//
// The first snapshot is only needed if the machine is not in the state with which the group began.
// Otherwise the log is the safer source, because a small group may have run for years without ever
// testing its Snapshot and Restore.
func (s *Storage) needsSnapshot(start *snapshot.State) bool {
	m, ok := s.cfg.Codec.(base.UserMachine)
	if !ok {
		return start != nil
	}
	if start == nil {
		m.RememberOrigin() // for the first snapshot, which is still to come
		return false
	}

	for slot := range start.Slot() {
		if !s.Survey.HasChosen(slot + 1) {
			return true
		}
	}

	// A core that starts from a checkpoint cannot send the log before it. A new node needs that
	// log if the machine's snapshot has no bytes.
	if start.Image.Checkpoint {
		return s.Files.Inventory().Covered() != 0
	}
	return !s.isAtOriginOf(start.Slot())
}

// isAtOriginOf reports whether the log leads from the state of the base.UserMachine to the snapshot
// of the given slot.
func (s *Storage) isAtOriginOf(slot paxos.Slot) bool {
	b, _ := s.Log.ReadFile(datafile.Origin)
	saved, err := DecodeFacts[origin](s.Log.ID(), b)
	if err != nil || saved.Snapshot != slot {
		return false
	}

	m := s.cfg.Codec.(base.UserMachine)
	m.RememberOrigin()
	return m.Origin() == saved.State
}
