package main

import (
	"errors"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"github.com/synodlab/synod/native/internal/version"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// manCommand is hidden: packages bring the pages along. Who installed by `go install` can have them
// too.
func manCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "man DIR",
		Short:  "Write a manual page of each command to a directory",
		Hidden: true,
		Args:   cli.OneArg("a directory for the pages"),
		RunE: func(c *cobra.Command, args []string) error {
			header := &doc.GenManHeader{Source: "Synod", Manual: "Synod"}
			if made := version.Get().Time; !made.IsZero() {
				header.Date = &made // and not today: equal sources make equal pages
			}
			root := c.Root()
			root.DisableAutoGenTag = true
			asMarkdown(root)
			return cli.BadInput(errors.Join(os.MkdirAll(args[0], 0o755),
				doc.GenManTree(root, header, args[0])))
		},
	}
}

// asMarkdown changes the texts of a command, and of those below it, to what the writer of manual
// pages reads: lines that are set in must be so by four blanks to stay as they are.
func asMarkdown(c *cobra.Command) {
	c.Long = strings.ReplaceAll(c.Long, "\n  ", "\n      ")
	for _, below := range c.Commands() {
		asMarkdown(below)
	}
}
