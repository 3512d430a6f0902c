//go:build !unix

package certs

// CopyOwner does nothing, because a new folder inherits its permissions on these systems.
func CopyOwner(_, _ string) {}
