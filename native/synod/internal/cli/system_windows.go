package cli

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/sys/windows"
)

// RunsNodes makes a command say why it does not run here, before it judges a flag's value, listens
// or makes a directory. Its help stays.
func RunsNodes(c *cobra.Command) *cobra.Command {
	c.Short += " (not on Windows)"
	c.RunE = func(c *cobra.Command, _ []string) error {
		return Failed(fmt.Errorf("`%s` does not run on Windows: a node's directory is not synced "+
			"here, so a power cut could make it forget a vote. Use the program for Linux, in "+
			"WSL 2 or a container. Only `serve`, `play` and `witness` do not work here",
			c.CommandPath()))
	}
	return c
}

// takesEscapes reports whether f is a console on which a line can be redrawn. A console prints
// escape sequences as they are until it is told otherwise, so this tells it.
func takesEscapes(f *os.File) bool {
	const escapes = windows.ENABLE_PROCESSED_OUTPUT | windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING
	var mode uint32
	h := windows.Handle(f.Fd())
	return windows.GetConsoleMode(h, &mode) == nil && windows.SetConsoleMode(h, mode|escapes) == nil
}
