package main

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// helpCommand is cobra's, except that it refuses a command that does not exist.
func helpCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "help [command]",
		Short: "Help about any command",
		RunE: func(c *cobra.Command, args []string) error {
			about, rest, err := c.Root().Find(args)
			if err != nil || len(rest) > 0 {
				return cli.BadInputf("there is no command or topic %q; `synod --help` lists them",
					strings.Join(args, " "))
			}
			about.InitDefaultHelpFlag()
			return about.Help()
		},
	}
}

// scenarioHelp is the topic `synod help scenario`: the language in which a text is a run.
func scenarioHelp() *cobra.Command {
	return &cobra.Command{
		Use:   "scenario",
		Short: "The scenario language, with every statement",
		Long: scenario.Reference() + "\n`synod protocols` lists the protocols with their " +
			"options and words, `synod help explore` says\nwhat a search counts.\n",
	}
}
