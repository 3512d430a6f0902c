//go:build unix

package main

import (
	"os"
	"syscall"

	"github.com/spf13/cobra"
)

// runsNodes marks a command that not every system has.
func runsNodes(c *cobra.Command) *cobra.Command { return c }

// takesEscapes reports whether f is a terminal, on which a line can be written anew.
func takesEscapes(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// openFiles is how many files this process may have open, as far as that matters here.
func openFiles() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return ownFiles
	}
	return int(min(limit.Cur, 4*maxClients))
}
