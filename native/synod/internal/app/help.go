package app

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// helpCommand replaces cobra's help command with one that fails for an unknown command or topic.
func helpCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "help [command]",
		Short: "Help about any command",
		RunE: func(c *cobra.Command, args []string) error {
			about, rest, err := c.Root().Find(args)
			if err != nil || len(rest) > 0 {
				suggestion := ""
				if len(rest) > 0 {
					suggestion = cli.SuggestCommand(about, rest[0])
				}
				return cli.BadInputf("unknown command or topic %q%s", strings.Join(args, " "),
					cli.WithHelp(suggestion, about, "commands"))
			}
			about.InitDefaultHelpFlag()
			return about.Help()
		},
	}
}

// scenarioHelp returns the help topic `synod help scenario`, which describes the scenario language.
func scenarioHelp() *cobra.Command {
	return &cobra.Command{
		Use:   "scenario",
		Short: "Reference of the scenario language",
		Long: scenario.Reference() + "\n" +
			"`synod protocols` lists the protocols with their options and vocabulary. `synod help explore`\n" +
			"explains how a search counts states.\n",
	}
}
