package cli

import (
	"os"
	"path/filepath"
)

// restoredFile is an empty file that a data directory holds from a restore until its first start.
const restoredFile = "RESTORED"

// MarkRestored records that the next start on a data directory is the first of a new cluster.
func MarkRestored(dir string) error {
	return os.WriteFile(filepath.Join(dir, restoredFile), nil, 0o600)
}

// ClearRestored removes the mark of MarkRestored, and reports whether the directory had it.
func ClearRestored(dir string) bool { return os.Remove(filepath.Join(dir, restoredFile)) == nil }
