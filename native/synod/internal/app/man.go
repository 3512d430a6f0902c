package app

import (
	"errors"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"github.com/synodlab/synod/native/internal/safefile"
	"github.com/synodlab/synod/native/internal/version"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// manCommand returns `synod man`. The command is hidden because the distribution packages already
// include the man pages. It is for building those packages, and for users of `go install`.
func manCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "man DIR",
		Short:  "Write a man page for each command to a directory",
		Hidden: true,
		Args:   cli.OneArg("the output directory"),
		RunE: func(c *cobra.Command, args []string) error {
			header := &doc.GenManHeader{Source: "Synod", Manual: "Synod"}
			if made := version.Get().Time; !made.IsZero() {
				header.Date = &made // instead of today's date, so that the output is reproducible
			}
			root := c.Root()
			root.DisableAutoGenTag = true
			convertHelpToMarkdown(root)
			return cli.BadInput(writeManPages(root, header, args[0]))
		},
	}
}

// writeManPages writes the page of each command into dir.
func writeManPages(root *cobra.Command, header *doc.GenManHeader, dir string) error {
	if err := safefile.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := doc.GenManTree(root, header, dir); err != nil {
		return err
	}
	return syncManPages(root, dir)
}

// syncManPages syncs the pages of a command and its subcommands, but no other file in dir.
func syncManPages(c *cobra.Command, dir string) error {
	err := safefile.Sync(filepath.Join(dir, strings.ReplaceAll(c.CommandPath(), " ", "-")+".1"))
	for _, below := range c.Commands() {
		// The generator skips the other commands.
		if below.IsAvailableCommand() && !below.IsAdditionalHelpTopicCommand() {
			err = errors.Join(err, syncManPages(below, dir))
		}
	}
	return err
}

// convertHelpToMarkdown adapts the descriptions of a command and its subcommands to the man page
// generator, which reads Markdown: an indented line needs four more spaces to keep its layout.
func convertHelpToMarkdown(c *cobra.Command) {
	c.Long = strings.ReplaceAll(c.Long, "\n  ", "\n      ")
	for _, below := range c.Commands() {
		convertHelpToMarkdown(below)
	}
}
