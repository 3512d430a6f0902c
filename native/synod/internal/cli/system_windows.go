package cli

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/sys/windows"
)

// RunsNodes makes a command fail with an explanation on Windows, before it validates flags, listens
// or creates a directory. The command's help remains available.
func RunsNodes(c *cobra.Command) *cobra.Command {
	c.Short += " (not on Windows)"
	c.RunE = func(c *cobra.Command, _ []string) error {
		return Failed(fmt.Errorf(
			"`%s` does not run on Windows: the data directory cannot be synced there, so a node could forget a vote after a power failure. "+
				"Use the Linux build in WSL 2 or a container. "+
				"All commands except `serve`, `play` and `witness` work on Windows",
			c.CommandPath()))
	}
	return c
}

// supportsANSIEscapes reports whether f is a console on which a line can be redrawn. A console
// prints escape sequences literally by default, so supportsANSIEscapes also enables their
// processing.
func supportsANSIEscapes(f *os.File) bool {
	const escapes = windows.ENABLE_PROCESSED_OUTPUT | windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING
	var mode uint32
	h := windows.Handle(f.Fd())
	return windows.GetConsoleMode(h, &mode) == nil && windows.SetConsoleMode(h, mode|escapes) == nil
}
