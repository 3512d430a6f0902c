package cli

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/node"
)

// NoArgs is cobra.NoArgs, with an error that quotes the argument.
func NoArgs(c *cobra.Command, args []string) error {
	if len(args) > 0 {
		return BadInputf("%s takes no argument, but there is %q", c.CommandPath(), args[0])
	}
	return nil
}

// OneArg is cobra.ExactArgs(1), with an error that says what the argument is.
func OneArg(what string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) != 1 {
			return BadInputf("%s takes one argument: %s; there are %d", c.CommandPath(), what,
				len(args))
		}
		return nil
	}
}

// ParseLogLevel reads the value of --log-level.
func ParseLogLevel(name string) (level slog.Level, err error) {
	if level.UnmarshalText([]byte(name)) != nil {
		err = fmt.Errorf("--log-level %q: debug, info, warn or error is expected", name)
	}
	return level, err
}

// CheckDirectory checks the flags that a data directory keeps for ever.
func CheckDirectory(dir string, number int, cluster string, window int) error {
	switch {
	case dir == "":
		return errors.New("--data-dir is missing: the directory that holds this node's log")
	case number < 1 || number >= paxos.MaxNodes:
		return fmt.Errorf("--node %d: a number from 1 to %d is expected", number, paxos.MaxNodes-1)
	case cluster == "" || len(cluster) > node.MaxNameBytes:
		return fmt.Errorf("--cluster %q: a name of 1 to %d bytes is expected", cluster,
			node.MaxNameBytes)
	case window < 1 || window&(window-1) != 0 || window > 1<<16:
		return fmt.Errorf("--window %d: a power of two from 1 to 65536 is expected", window)
	}
	return nil
}
