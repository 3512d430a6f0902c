package cli

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/node"
)

// NoArgs is cobra.NoArgs, with an error that quotes the argument.
func NoArgs(c *cobra.Command, args []string) error {
	if len(args) > 0 {
		return BadInputf("%s takes no arguments, but got %q", c.CommandPath(), args[0])
	}
	return nil
}

// OneArg is cobra.ExactArgs(1), with an error that says what the argument is.
func OneArg(what string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) != 1 {
			return BadInputf("%s takes one argument (%s), but got %d", c.CommandPath(), what,
				len(args))
		}
		return nil
	}
}

// ParseLogLevel parses the value of --log-level.
func ParseLogLevel(name string) (level slog.Level, err error) {
	if level.UnmarshalText([]byte(name)) != nil {
		err = fmt.Errorf("--log-level %q: must be debug, info, warn or error", name)
	}
	return level, err
}

// CheckDirectory validates --data-dir and the flags that are stored permanently in a data
// directory: --node, --cluster and --window.
func CheckDirectory(dir string, number int, cluster string, window int) error {
	switch {
	case dir == "":
		return errors.New("--data-dir is missing: specify a directory for this node's data")
	case number < 1 || number >= paxos.MaxNodes:
		return fmt.Errorf("--node %d: must be from 1 to %d", number, paxos.MaxNodes-1)
	case cluster == "" || len(cluster) > node.MaxNameBytes:
		return fmt.Errorf("--cluster %q: must be 1 to %d bytes long", cluster, node.MaxNameBytes)
	case window < 1 || window&(window-1) != 0 || window > 1<<16:
		return fmt.Errorf("--window %d: must be a power of two from 1 to 65536", window)
	}
	// Check the cluster name only for a new directory. An existing directory has stored its name,
	// and the node rejects any other.
	if datafile.HoldsData(dir) != datafile.Yes {
		if why := describeUnexpandedShellSyntax(cluster); why != "" {
			return fmt.Errorf("--cluster %q %s", cluster, why)
		}
	}
	return CheckNewPath(dir)
}

// CheckNewPath rejects a data directory that does not exist and whose path contains unexpanded
// shell syntax, such as ~ or $HOME. The node would otherwise create it and start without its data.
func CheckNewPath(dir string) error {
	if _, err := os.Stat(dir); err != nil && describeUnexpandedShellSyntax(dir) != "" {
		return fmt.Errorf("--data-dir %q %s; if you do mean this name, create the directory first",
			dir, describeUnexpandedShellSyntax(dir))
	}
	return nil
}

var shellVariablePattern = regexp.MustCompile(`\$[A-Za-z_{(]`)

// describeUnexpandedShellSyntax describes any part of value that a shell would have expanded or
// removed. It returns "" if there is none.
func describeUnexpandedShellSyntax(value string) string {
	invisible := func(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Cf) }
	switch {
	case strings.HasPrefix(value, "~"):
		return "begins with ~, which only a shell expands: use the full path"
	case strings.TrimSpace(value) != value || strings.ContainsFunc(value, invisible):
		return "has white space around it, or an invisible character such as a carriage return"
	case strings.Trim(value, "\"'`‘’“”") != value:
		return "has quotes around it, which only a shell removes"
	case shellVariablePattern.MatchString(value):
		return "contains a variable, which only a shell expands"
	case strings.Contains(value, " #"):
		return "ends with a comment, which only a shell removes"
	}
	return ""
}

// CheckHistoryMinimum checks the value of --auto-compaction-minimum.
func CheckHistoryMinimum(d time.Duration) error {
	if (d != 0 && d < time.Second) || d > 8760*time.Hour {
		return fmt.Errorf("--auto-compaction-minimum %v: must be 0, or from 1s to 8760h", d)
	}
	return nil
}

// CheckBackupName refuses a path that a node may delete or overwrite, or that holds its data.
func CheckBackupName(path string) error {
	if datafile.IsOwn(filepath.Base(path)) && datafile.HoldsData(filepath.Dir(path)) == datafile.Yes {
		return BadInputf(
			"%s is a name that the node in that directory uses, so it would delete the backup; choose another name",
			path)
	}
	return nil
}
