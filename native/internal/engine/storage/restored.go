package storage

import (
	"github.com/synodlab/synod/native/disk"

	"github.com/synodlab/synod/native/internal/datafile"
)

// RestoredSlot is the slot of the snapshot with which a directory that has datafile.Restored begins.
const RestoredSlot = 1

// LoadRestored looks for datafile.Restored. It must be called before the event loop starts.
func (s *Storage) LoadRestored() {
	_, err := s.SideFiles.Load(datafile.Restored)
	s.Restored = !disk.Missing(err)
}

// ClearRestored removes datafile.Restored in the background, if it exists.
func (s *Storage) ClearRestored() {
	if s.Restored {
		s.Restored = false
		s.SideFiles.Set(datafile.Restored, nil)
	}
}
