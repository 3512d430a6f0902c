package snapshot

import (
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// This file serves machines on disk. Their regular snapshots are checkpoints, which lack the data.
// Their peers are sent exports, which are whole snapshots in temporary files.

// UseCheckpoints declares that Write stores checkpoints, and that the machine holds the data up to
// the given slot. Call it before Recover.
func (f *Files) UseCheckpoints(held paxos.Slot) {
	f.omitsMachineData = true
	f.machineDataSlot = held
}

// checkCheckpointDataExists returns a *disk.CorruptError for a checkpoint whose data the machine
// has lost.
func (f *Files) checkCheckpointDataExists(s *State) error {
	if !f.omitsMachineData || !s.Image.Checkpoint || s.Image.DataSlot <= f.machineDataSlot {
		return nil
	}
	return &disk.CorruptError{
		File: disk.SnapshotName(uint64(s.Slot())),
		What: fmt.Sprintf(
			"this checkpoint needs the machine's data up to slot %d, but the machine holds only slot %d, so its files are missing or are an old copy",
			s.Image.DataSlot, f.machineDataSlot),
	}
}

// Unreadable reports whether Recover has skipped a file because it could not be read.
func (f *Files) Unreadable() bool { return f.foundUnreadable }

// NewExports returns a Files whose snapshots stay until KeepOnly removes them.
func NewExports(cfg *base.Config, files *disk.Snapshots) *Files {
	f := NewFiles(cfg, files)
	f.holdsExports = true
	return f
}

// KeepOnly removes all exports but those of the given slots.
func (f *Files) KeepOnly(slots []uint64) {
	v := new(Inventory)
	if len(slots) > 0 {
		newest := slices.Max(slots)
		v.Newest, v.Size = paxos.Slot(newest), f.dir.Size(newest)
	}
	f.inventory.Store(v)
	if err := f.dir.Keep(slots...); err != nil {
		f.cfg.Logger.Warn("an old snapshot cannot be removed", "dir", f.cfg.Dir, "err", err)
	}
}
