//go:build !wasip1

package testenv

import (
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// WriteScript writes shell commands to an executable file.
func WriteScript(t testing.TB, name, commands string) {
	t.Helper()
	// Another test's fork would inherit the descriptor, and a file that is open for writing cannot
	// be executed.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	require.NoError(t, os.WriteFile(name, []byte("#!/bin/sh\n"+commands), 0o755))
}
