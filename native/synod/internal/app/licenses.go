package app

import (
	_ "embed"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/playground"
)

// licenseTexts holds the licenses of Synod, of Go and of every linked Go module. A test checks that
// the file is complete, and regenerates it when run with -update.
//
//go:embed licenses.txt
var licenseTexts string

func licensesCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "licenses",
		Short: "Print the licenses of Synod and of the software that it includes",
		Args:  cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			page, err := playground.Licenses()
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(c.OutOrStdout(), "%s\nIn the web page:\n\n%s", licenseTexts, page)
			return err
		},
	}
}
