package main

import (
	_ "embed"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/playground"
)

// licenses are those of Synod, of Go, and of each Go module that is linked. A test keeps the file
// complete, and writes it with -update.
//
//go:embed licenses.txt
var licenses string

func licensesCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "licenses",
		Short: "Print the licenses of Synod and of everything that this command holds",
		Args:  cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			page, err := playground.Licenses()
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(c.OutOrStdout(), "%s\nIn the page:\n\n%s", licenses, page)
			return err
		},
	}
}
