//go:build !unix

package certs

// copyOwner does nothing, because a new folder inherits its permissions on these systems.
func copyOwner(_, _ string) {}
