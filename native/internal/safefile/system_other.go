//go:build !unix

package safefile

import "errors"

// SyncDir does nothing, because these systems cannot sync a directory.
func SyncDir(string) error { return nil }

// CopyOwner does nothing, because a new file inherits its permissions on these systems.
func CopyOwner(_, _ string) {}

// TryLock always fails on these systems, so it is unknown whether another process holds the lock.
func TryLock(string) (unlock func(), err error) { return nil, errors.ErrUnsupported }
