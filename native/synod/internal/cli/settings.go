package cli

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const (
	// envVarPrefix is the prefix of the environment variables that set flags.
	envVarPrefix = "SYNOD_"
	// MaxSettings is the size limit of a --config file, in case the flag names the wrong file.
	MaxSettings = 1 << 20
	// acceptsConfigAnnotation is the annotation that Configurable puts on a command.
	acceptsConfigAnnotation = "configurable"
	// commandLineOnlyAnnotation is the annotation that CommandLineOnly puts on a flag.
	commandLineOnlyAnnotation = "command-line-only"
)

// Configurable makes a command and its subcommands read their flags from the environment and from
// the --config file, unless they are set on the command line. It returns c.
func Configurable(c *cobra.Command) *cobra.Command {
	c.Annotations = map[string]string{acceptsConfigAnnotation: ""}
	c.PersistentFlags().String("config", "",
		"read flags from `PATH`: a folder that 'synod init' wrote, or a YAML file with one 'name: value' on each line")
	c.PersistentPreRunE = func(c *cobra.Command, _ []string) error {
		return BadInput(applyEnvAndConfigFile(c))
	}
	example := "data-dir"
	if c.Flags().Lookup(example) == nil {
		example = "endpoint"
	}
	c.Long += fmt.Sprintf(`

You can also set each flag as an environment variable (%s for --%s) or in the
--config file. The command line overrides the environment, which overrides the file. An empty
variable counts as unset.`, envVarName(example), example)
	return c
}

// applyEnvAndConfigFile sets the flags that are not on the command line, from the environment and
// then the file.
func applyEnvAndConfigFile(c *cobra.Command) error {
	known := Settings(c.Root())
	// Defer the warnings, because their format depends on --log-format, which may be set below.
	defer warnOfIgnoredEnvVars(c, known)

	namedByFlags := c.Flags().Changed("endpoint") || c.Flags().Changed("cacert")
	var err error
	c.Flags().VisitAll(func(f *pflag.Flag) {
		name := envVarName(f.Name)
		value := os.Getenv(name)
		switch {
		case value == "" || !isConfigurableFlag(f) || err != nil:
		case f.Changed:
			noteOverridden(f, name, value)
		default:
			err = setFlag(c, name, f.Name, value)
		}
	})

	file, _ := c.Flags().GetString("config") // Configurable has defined this flag
	if err != nil || file == "" {
		return cmp.Or(err, useOwnNode(c.Flags(), nil))
	}

	lines, err := readConfigFile(file)
	if err != nil {
		return err
	}
	if IsFolder(file) && c.Flags().Lookup("endpoint") != nil && !namedByFlags {
		if err := checkOneCluster(file); err != nil {
			return err
		}
	}

	var unknown []error // report all unknown keys at once, because an etcd file has many
	for _, l := range lines {
		f := c.Flags().Lookup(l.name)
		switch {
		case adviceForEtcdFlag(l.name) != "":
			unknown = append(unknown, fmt.Errorf("%s: %s is an etcd setting; %s", l.location,
				l.name, adviceForEtcdFlag(l.name)))
		case !slices.Contains(known, l.name) || l.name == "config":
			unknown = append(unknown, fmt.Errorf("%s: %q is not a synod flag%s", l.location, l.name,
				didYouMean(func(s string) string { return s }, FlagName(l.name), known)))
		case f == nil || !isConfigurableFlag(f) || l.value == "":
		case f.Changed:
			noteOverridden(f, l.location, l.value)
		default:
			err := cmp.Or(l.checkFolderWasNotMeant(file), setFlag(c, l.location, l.name, l.value))
			if err != nil {
				return errors.Join(append(unknown, err)...)
			}
		}
	}

	return errors.Join(append(unknown, useOwnNode(c.Flags(), lines))...)
}

// warnOfIgnoredEnvVars warns about environment variables that look like settings but have no
// effect. It ignores the log level.
func warnOfIgnoredEnvVars(c *cobra.Command, known []string) {
	var warnings []string
	for _, name := range unknownEnvVars(os.Environ(), known) {
		hint := didYouMean(envVarName, strings.ToUpper(name), known)
		if advice := adviceForEtcdFlag(FlagName(name)); advice != "" {
			hint = "; " + advice
		}
		warnings = append(warnings, name+" is set, but is not a synod flag"+hint)
	}
	// ETCD_ variables configure a server, so only commands with a data directory warn about them.
	if c.Flags().Lookup("data-dir") != nil {
		warnings = append(warnings, etcdEnvWarnings(os.Environ(), known)...)
	}
	format, _ := c.Flags().GetString("log-format") // "" if the command has no such flag
	for _, text := range warnings {
		if format == "json" {
			slog.New(slog.NewJSONHandler(c.ErrOrStderr(), nil)).Warn(text)
		} else {
			fmt.Fprintln(c.ErrOrStderr(), "synod: "+text)
		}
	}
}

// setFlag sets a flag. place names the variable or the line that the value came from, for errors.
func setFlag(c *cobra.Command, place, name, value string) error {
	if err := c.Flags().Set(name, value); err != nil {
		return fmt.Errorf("%s: %w", place, ExplainValue(err))
	}
	return nil
}

// ExplainValue rewrites pflag's error about an invalid value, so that it says which values the flag
// accepts. It returns other errors unchanged.
func ExplainValue(err error) error {
	wrong := (*pflag.InvalidValueError)(nil)
	if !errors.As(err, &wrong) {
		return err
	}
	number := (*strconv.NumError)(nil)
	expected := ""
	switch kind := wrong.GetFlag().Value.Type(); {
	case kind == "bool":
		expected = "true or false"
	case kind == "duration":
		expected = "a duration like 10s or 1h30m"
	case !errors.As(err, &number):
		return fmt.Errorf("--%s %q: %w", wrong.GetFlag().Name, wrong.GetValue(), wrong.Unwrap())
	case number.Err == strconv.ErrRange:
		expected = "a number closer to 0"
	case kind == "float64":
		expected = "a number"
	default:
		expected = "a whole number"
	}
	return fmt.Errorf("--%s %q: must be %s", wrong.GetFlag().Name, wrong.GetValue(), expected)
}

// isConfigurableFlag reports whether a flag can also be set in the environment or in the --config
// file.
func isConfigurableFlag(f *pflag.Flag) bool {
	_, excluded := f.Annotations[commandLineOnlyAnnotation]
	return !f.Hidden && f.Name != "help" && !excluded
}

// CommandLineOnly keeps the environment and the --config file from setting a flag.
func CommandLineOnly(f *pflag.Flag) {
	f.Annotations = map[string][]string{commandLineOnlyAnnotation: nil}
}

// envVarName returns the name of the environment variable for a flag.
func envVarName(flag string) string {
	return envVarPrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// FlagName normalizes a name such as SYNOD_DATA_DIR or --data-dir to the flag name data-dir.
func FlagName(name string) string {
	name = strings.ReplaceAll(strings.ToLower(name), "_", "-")
	return strings.TrimPrefix(strings.TrimLeft(name, "-"), "synod-")
}

// Settings returns the names of all flags, of any command, that can be set in the environment or in
// a file. One file or environment can serve several commands, and each uses the flags that it has.
func Settings(root *cobra.Command) (names []string) {
	add := func(f *pflag.Flag) {
		if isConfigurableFlag(f) {
			names = append(names, f.Name)
		}
	}
	var visit func(*cobra.Command)
	visit = func(c *cobra.Command) {
		c.LocalFlags().VisitAll(add)
		for _, below := range c.Commands() {
			visit(below)
		}
	}
	for _, c := range root.Commands() {
		if _, is := c.Annotations[acceptsConfigAnnotation]; is {
			visit(c)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// nonFlagEnvPattern matches variables that begin with SYNOD_ but are not flags. Kubernetes sets
// them for a service named synod, and the systemd unit passes the whole command line in
// SYNOD_FLAGS.
var nonFlagEnvPattern = regexp.MustCompile(`^SYNOD_(FLAGS|SERVICE_.*|PORT|PORT_\d+_.*)$`)

// PackageDefaults maps the variables in which the Debian package passes its defaults to their flags.
var PackageDefaults = map[string]string{
	"SYNOD_AUTO_COMPACTION_RETENTION_DEFAULT": RetentionFlag,
	"SYNOD_AUTO_REPLACE_DEFAULT":              "auto-replace",
}

// unknownEnvVars returns the names of the SYNOD_ variables that match no known flag.
func unknownEnvVars(environment, known []string) (names []string) {
	for _, pair := range environment {
		name, value, _ := strings.Cut(pair, "=")
		if value == "" || len(name) <= len(envVarPrefix) ||
			!strings.EqualFold(name[:len(envVarPrefix)], envVarPrefix) ||
			nonFlagEnvPattern.MatchString(name) || PackageDefaults[name] != "" {
			continue
		}
		if !slices.ContainsFunc(known, func(f string) bool { return envVarName(f) == name }) {
			names = append(names, name)
		}
	}
	return names
}

// WithoutSettings removes the SYNOD_ and ETCD_ variables from an environment, for a child process
// that must use only the flags on its command line.
func WithoutSettings(environment []string) []string {
	return slices.DeleteFunc(environment, func(pair string) bool {
		return strings.HasPrefix(pair, envVarPrefix) || strings.HasPrefix(pair, etcdEnvPrefix)
	})
}

// NodeNumber is the value of --node.
type NodeNumber int

// String implements pflag.Value.
func (n *NodeNumber) String() string { return strconv.Itoa(int(*n)) }

// Type implements pflag.Value.
func (n *NodeNumber) Type() string { return "int" }

// Set implements pflag.Value. It accepts a number or the word "hostname".
func (n *NodeNumber) Set(text string) error {
	if text == "hostname" {
		name, err := os.Hostname()
		if err != nil {
			return err
		}
		return n.FromHost(name)
	}
	number, err := strconv.Atoi(text)
	if err != nil {
		return errors.New("must be a number from 1 to 15, or the word hostname")
	}
	*n = NodeNumber(number)
	return nil
}

// FromHost sets n to the number at the end of the first label of a host name, such as 2 for
// synod-2.example.
func (n *NodeNumber) FromHost(name string) error {
	host, _, _ := strings.Cut(name, ".")
	number, err := strconv.Atoi(host[len(strings.TrimRight(host, "0123456789")):])
	if err != nil || number == 0 {
		return fmt.Errorf(
			"the host name %s does not end in a positive number, as synod-2 does (in a StatefulSet, set `ordinals: {start: 1}`)",
			name)
	}
	*n = NodeNumber(number)
	return nil
}
