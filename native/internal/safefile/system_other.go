//go:build !unix

package safefile

// SyncDir does nothing, because these systems cannot sync a directory.
func SyncDir(string) error { return nil }

// CopyOwner does nothing, because a new file inherits its permissions on these systems.
func CopyOwner(_, _ string) {}
