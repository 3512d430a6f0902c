package app

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/native/internal/version"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

func versionCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "version",
		Short: "Print the release number, commit and Go version",
		Args:  cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if asJSON {
				return cli.PrintJSON(c.OutOrStdout(), version.Get())
			}
			_, err := fmt.Fprintln(c.OutOrStdout(), "synod", version.Get())
			return err
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print the result as JSON")
	return c
}
