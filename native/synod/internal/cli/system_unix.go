//go:build unix

package cli

import (
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// RunsNodes marks a command that is unavailable on Windows. On Unix it returns c unchanged.
func RunsNodes(c *cobra.Command) *cobra.Command { return c }

// supportsANSIEscapes reports whether f is a terminal, on which a line can be redrawn.
func supportsANSIEscapes(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }
