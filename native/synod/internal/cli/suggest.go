package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// didYouMean returns a "did you mean" suffix with the known name that is closest to name, or "" if
// none is close. write formats each known name before the comparison.
func didYouMean(write func(string) string, name string, known []string) string {
	names := new(cobra.Command)
	for _, k := range known {
		names.AddCommand(&cobra.Command{Use: write(k), Run: func(*cobra.Command, []string) {}})
	}
	return askAbout(closestNames(names, name, strings.TrimPrefix(name, write(""))))
}

// askAbout returns a suffix that suggests the first of the names, or "" if there is none.
func askAbout(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return "; did you mean " + names[0] + "?"
}

// closestNames returns the names of the subcommands of c that are most like name. word is name
// without any prefix that all names share, such as the hyphens of a flag.
func closestNames(c *cobra.Command, name, word string) []string {
	within := func(edits int) []string {
		c.SuggestionsMinimumDistance = edits
		return c.SuggestionsFor(name)
	}
	// A synonym or the beginning of a name needs no edit, and is likelier than a typing error.
	for edits := range 2 {
		if like := within(edits); len(like) > 0 {
			return slices.Compact(like)
		}
	}

	// A name may lack its first part, as --port does for --base-port.
	for _, below := range c.Commands() {
		if below.IsAvailableCommand() && strings.HasSuffix(below.Name(), "-"+word) {
			return []string{below.Name()}
		}
	}

	// Two edits turn a short word into an unrelated one, unless they only swap letters.
	letters := func(s string) []byte { return slices.Sorted(slices.Values([]byte(s))) }
	for _, like := range within(2) {
		if len(word) > 4 || slices.Equal(letters(like), letters(name)) {
			return []string{like}
		}
	}
	return nil
}

// SimilarCommands returns the subcommands of c that someone who typed name may have meant.
func SimilarCommands(c *cobra.Command, name string) []string { return closestNames(c, name, name) }

// SuggestCommand returns a suffix for an error about an unknown subcommand of c, or "" if c has no
// similar one.
func SuggestCommand(c *cobra.Command, name string) string {
	return askAbout(SimilarCommands(c, name))
}

// OnlySubcommands rejects the arguments of a command that takes none apart from a subcommand.
func OnlySubcommands(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	typed := strings.TrimPrefix(c.CommandPath()+" "+args[0], c.Root().Name()+" ")
	return BadInputf("unknown command %q%s", typed,
		WithHelp(SuggestCommand(c, args[0]), c, "commands"))
}

// WithHelp extends the suffix of an error, which may be empty, with the command that lists the
// valid choices.
func WithHelp(suffix string, c *cobra.Command, choices string) string {
	if !strings.HasSuffix(suffix, "?") {
		suffix += ";"
	}
	return fmt.Sprintf("%s `%s --help` lists the %s", suffix, c.CommandPath(), choices)
}

// SuggestFlag returns a suffix for an error about an unknown flag: advice if it is a flag of etcd
// or etcdctl, or a similar flag of c. It returns "" if it has no suggestion.
func SuggestFlag(c *cobra.Command, err error) string {
	unknown := (*pflag.NotExistError)(nil)
	if !errors.As(err, &unknown) {
		return ""
	}

	// etcd also accepts long flags with a single hyphen.
	name, _, _ := strings.Cut(cmp.Or(unknown.GetSpecifiedShortnames(), unknown.GetSpecifiedName()),
		"=")
	if advice := adviceForEtcdFlag(name); advice != "" && c.Flags().Lookup("data-dir") != nil {
		return "; that is a flag of etcd; " + advice
	}
	jsonAdvice := adviceForJSON(c, unknown.GetSpecifiedName())
	if twin := etcdctlTwin(c); twin != nil && hasFlag(twin, unknown) {
		advice := fmt.Sprintf("; that is a flag of etcdctl, so use `%s`", twin.CommandPath())
		if jsonAdvice != "" {
			advice = fmt.Sprintf("%s, and for etcdctl's formats, `%s`", jsonAdvice, twin.CommandPath())
		}
		return advice
	}
	if jsonAdvice != "" {
		return jsonAdvice
	}

	var known []string
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			known = append(known, f.Name)
		}
	})
	return didYouMean(func(s string) string { return "--" + s }, "--"+unknown.GetSpecifiedName(),
		known)
}

// adviceForJSON returns a suffix that says how c prints JSON, if the unknown flag is how other
// commands choose a format. Synod's own commands have --json, and those of etcdctl have -w.
func adviceForJSON(c *cobra.Command, unknown string) string {
	switch {
	case !slices.Contains([]string{"json", "w", "write-out", "o", "output", "format"}, unknown):
		return ""
	case c.Flag("json") != nil:
		return "; for JSON, use --json"
	case c.Flag("write-out") != nil:
		return "; for JSON, use -w json"
	}
	return ""
}

// etcdctlNames has the commands whose counterpart in etcdctl has another name.
var etcdctlNames = map[string]string{
	"backup":      "snapshot save",
	"member lead": "move-leader",
	"status":      "endpoint status",
}

// etcdctlTwin returns the command below `synod ctl` that has the same purpose as c, or nil.
func etcdctlTwin(c *cobra.Command) *cobra.Command {
	path := strings.TrimPrefix(c.CommandPath(), c.Root().Name()+" ")
	twin, rest, err := c.Root().Find(strings.Fields("ctl " + cmp.Or(etcdctlNames[path], path)))
	if err != nil || len(rest) > 0 {
		return nil
	}
	return twin
}

// hasFlag reports whether c has the flag that another command has rejected.
func hasFlag(c *cobra.Command, unknown *pflag.NotExistError) bool {
	name := unknown.GetSpecifiedName()
	if unknown.GetSpecifiedShortnames() == "" {
		return c.Flag(name) != nil
	}
	return len(name) == 1 && (c.LocalFlags().ShorthandLookup(name) != nil ||
		c.InheritedFlags().ShorthandLookup(name) != nil)
}
