package cli

import (
	"os"
	"path/filepath"
)

// restoreMarkerFile is an empty file that a data directory holds from a restore until its first
// start.
const restoreMarkerFile = "RESTORED"

// MarkRestored records that the next start on a data directory is the first of a new cluster.
func MarkRestored(dir string) error {
	return os.WriteFile(filepath.Join(dir, restoreMarkerFile), nil, 0o600)
}

// ClearRestored removes the mark of MarkRestored, and reports whether the directory had it.
func ClearRestored(dir string) bool {
	return os.Remove(filepath.Join(dir, restoreMarkerFile)) == nil
}
