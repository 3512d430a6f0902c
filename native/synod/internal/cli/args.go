package cli

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"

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
	// A directory with data has its name already, and refuses any other.
	if _, err := os.Stat(filepath.Join(dir, "DISK")); err != nil {
		if why := uncleaned(cluster); why != "" {
			return fmt.Errorf("--cluster %q %s", cluster, why)
		}
	}
	return CheckNewPath(dir)
}

// CheckNewPath refuses to create a data directory under a name that was meant for a shell. A node
// would start there without its data.
func CheckNewPath(dir string) error {
	if _, err := os.Stat(dir); err != nil && uncleaned(dir) != "" {
		return fmt.Errorf("--data-dir %q %s. If you do mean this name, create the directory first",
			dir, uncleaned(dir))
	}
	return nil
}

var shellVariable = regexp.MustCompile(`\$[A-Za-z_{(]`)

// uncleaned says what a shell would have removed from a value or replaced in it, or returns "".
func uncleaned(value string) string {
	invisible := func(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Cf) }
	switch {
	case strings.HasPrefix(value, "~"):
		return "begins with ~, which only a shell replaces: write the whole path"
	case strings.TrimSpace(value) != value || strings.ContainsFunc(value, invisible):
		return "has white space around it, or an invisible character such as a carriage return"
	case strings.Trim(value, "\"'`‘’“”") != value:
		return "has quotes around it, which only a shell removes"
	case shellVariable.MatchString(value):
		return "has a variable in it, which only a shell replaces"
	case strings.Contains(value, " #"):
		return "has a comment after it, which only a shell removes"
	}
	return ""
}
