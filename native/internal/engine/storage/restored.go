package storage

const (
	// RestoredFile is an empty file that marks a restored directory of the key-value store, until
	// its new cluster has reached its initial feature level.
	RestoredFile = "RESTORED"
	// RestoredSlot is the slot of the snapshot with which such a directory begins.
	RestoredSlot = 1
)

// LoadRestored looks for RestoredFile. It must be called before the event loop starts.
func (s *Storage) LoadRestored() {
	if b, err := s.Log.ReadFile(RestoredFile); err == nil {
		s.Restored = true
		s.SideFiles.SetInitial(RestoredFile, b)
	}
}

// ClearRestored removes RestoredFile in the background, if it exists.
func (s *Storage) ClearRestored() {
	if s.Restored {
		s.Restored = false
		s.SideFiles.Set(RestoredFile, nil)
	}
}
