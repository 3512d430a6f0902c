package storage

import (
	"errors"
	"io"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
	"github.com/synodlab/synod/native/internal/health"
)

// FirstSnapshot writes the snapshot that records the initial state of a base.UserMachine, long
// before the log needs one. The log is not trimmed for it, and a failure is only a warning.
type FirstSnapshot struct {
	// Freeze returns the view to write. It is nil unless the snapshot is due.
	Freeze func(paxos.Slot) io.WriterTo

	err     error // of the last attempt
	retryAt paxos.Time
}

// Failed reports whether the last attempt has failed.
func (f *FirstSnapshot) Failed() bool { return f.err != nil }

func (f *FirstSnapshot) startIfDue(all *Snapshots) {
	s := all.storage
	filesInUse := all.writing || s.restartCheck.holdsFiles()
	if f.Freeze == nil || filesInUse || s.loopTurn.Now < f.retryAt {
		return
	}

	all.writing = s.applyQueue.FreezeWith(f.Freeze, 0, func(state *snapshot.State) {
		var err error
		state.SetWriterLevel(s.cfg.Codec.Format().Level)
		state.Frozen = originSavingView{state.Frozen, s, state.Slot()}
		// The size of the state is unknown, so the log's space has to be protected.
		state.Frozen = &spaceReservingWriter{
			source:        state.Frozen,
			log:           s.Log,
			reservedBytes: s.cfg.SegmentBytes / 4,
		}

		s.loopTurn.Start(&base.Job{
			Kind: base.DiskJob,
			Work: func() { err = s.Files.Write(state, all.nodeStopped) },
			Done: func() error {
				f.onWritten(all, err)
				return nil
			},
		})
	})
}

func (f *FirstSnapshot) onWritten(all *Snapshots, err error) {
	s := all.storage
	if err == nil {
		s.cfg.Logger.Info("the first snapshot was written", "slot", s.Files.Inventory().Newest)
	} else if f.err == nil && !base.Closed(all.nodeStopped) {
		s.cfg.Logger.Warn(firstSnapshotWarning, "err", err)
	}

	all.writing = false
	f.err = err
	f.retryAt = s.loopTurn.Now + snapshotRetryDelay
	s.Journal.Retry()
}

const firstSnapshotWarning = "the first snapshot could not be written, so restarted and new nodes must be given the state with which the group began"

// Condition describes the failure of the last attempt, while the snapshot is still due.
func (f *FirstSnapshot) Condition() health.Condition {
	// A machine whose state is empty is healthy.
	if f.Freeze == nil || f.err == nil || errors.Is(f.err, base.ErrEmptySnapshot) {
		return health.Condition{}
	}
	return health.SnapshotFailed.Saying("%s: %v", firstSnapshotWarning, f.err)
}

// SkippedInitialState reports whether Replay has skipped every snapshot of a user's machine in
// memory. A tool that lacks the machine cannot tell whether the log is then enough.
func (s *Storage) SkippedInitialState() bool {
	_, isUsers := s.cfg.Codec.(base.UserMachine)
	return isUsers && !s.Log.HasExternalState() && s.Files.Inventory().Newest == 0 &&
		len(s.Files.Skipped()) > 0
}

// lostInitialState returns an error if the replay would apply the log to a new machine, although
// this directory has recorded the group's initial state. The repair would make the wrong result
// permanent, so a peer must supply a snapshot, and a single node does not start. The argument start
// is the snapshot that the replay would use, and empty is true if the machine holds no data of this
// directory.
func (s *Storage) lostInitialState(start *snapshot.State, empty bool) error {
	hasWholeSnapshot := start != nil && !start.Image.Checkpoint
	if !s.RequiresInitialState || !empty || hasWholeSnapshot {
		return nil
	}

	slots := append(s.Files.Inventory().Slots(), s.Files.Skipped()...)
	advice := ". If no node has a copy, restore a backup, or move the file away and start with a machine in that state"
	// The log of a node that joined begins after a snapshot, whose file may be missing altogether.
	if slot := s.Survey.snapshotCoveringSlot(1); slot != 0 {
		slots = append(slots, slot)
		advice = ""
	}
	if len(slots) == 0 || s.isAtOriginOf(slots[0]) {
		return nil
	}

	id, err := parseDiskIdentity(s.Survey.identityRecord)
	if err != nil {
		return nil
	}

	// A single node rebuilds a lost database from its log. Its peers may not have joined yet.
	var alone [paxos.MaxNodes]paxos.DiskID
	alone[s.cfg.Node] = paxos.DiskID(s.Log.ID())
	if s.applyQueue.Disk != nil && id.genesis.Founders == alone && !s.Survey.Reconfigured {
		return nil
	}

	return &disk.CorruptError{
		File: disk.SnapshotName(uint64(slots[0])),
		What: "this snapshot or the machine's data is lost, and the log lacks the state with which the group began" +
			advice,
	}
}
