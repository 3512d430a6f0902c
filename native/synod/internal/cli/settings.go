package cli

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"
)

const (
	// settingPrefix begins the name of a variable that stands for a flag.
	settingPrefix = "SYNOD_"
	// MaxSettings bounds the file, which might be something else by mistake.
	MaxSettings = 1 << 20
	// isConfigurable marks a command whose flags, and those of the commands below it, may be given
	// by the environment and by a file.
	isConfigurable = "configurable"
)

// Configurable has the flags of a command, and of those below it, read from the environment and
// from the file of --config, unless the command line gives them.
func Configurable(c *cobra.Command) *cobra.Command {
	c.Annotations = map[string]string{isConfigurable: ""}
	c.PersistentFlags().String("config", "",
		"`FILE` that gives flags, a line each, like data-dir: /var/lib/synod")
	c.PersistentPreRunE = func(c *cobra.Command, _ []string) error { return BadInput(settle(c)) }
	example := "data-dir"
	if c.Flags().Lookup(example) == nil {
		example = "endpoint"
	}
	c.Long += fmt.Sprintf(`

Each flag can be given by the environment too, --%s as %s, and by the file of
--config. The command line goes before the environment, and that before the file.`, example,
		variable(example))
	return c
}

// settle sets the flags that the command line left out.
func settle(c *cobra.Command) error {
	known := Settings(c.Root())
	// The settings say in which format to warn.
	defer warnOfVariables(c, known)
	var err error
	c.Flags().VisitAll(func(f *pflag.Flag) {
		name := variable(f.Name)
		if value := os.Getenv(name); value != "" && isSetting(f) && !f.Changed && err == nil {
			err = set(c, name, f.Name, value)
		}
	})
	file, _ := c.Flags().GetString("config") // it is defined beside the hook that calls this
	if err != nil || file == "" {
		return err
	}
	lines, err := readSettings(file)
	if err != nil {
		return err
	}
	var unknown []error // all of them, since a file of etcd has many
	for _, l := range lines {
		f := c.Flags().Lookup(l.name)
		switch {
		case etcdAdvice(l.name) != "":
			unknown = append(unknown, fmt.Errorf("%s: %s is a setting of etcd; %s", l.place, l.name,
				etcdAdvice(l.name)))
		case !slices.Contains(known, l.name) || l.name == "config":
			unknown = append(unknown, fmt.Errorf("%s: %q is no flag of synod%s", l.place, l.name,
				meant(func(s string) string { return s }, FlagName(l.name), known)))
		case f != nil && !f.Changed && l.value != "":
			if err := set(c, l.place, l.name, l.value); err != nil {
				return errors.Join(append(unknown, err)...)
			}
		}
	}
	return errors.Join(unknown...)
}

// warnOfVariables reports the variables that look like settings and have no effect, whatever the
// level of the log is.
func warnOfVariables(c *cobra.Command, known []string) {
	var warnings []string
	for _, name := range strangers(os.Environ(), known) {
		hint := meant(variable, strings.ToUpper(name), known)
		if advice := etcdAdvice(FlagName(name)); advice != "" {
			hint = "; " + advice
		}
		warnings = append(warnings, name+" is set, and is no flag of synod"+hint)
	}
	// Those of etcd are about a server, so they are of no concern to a client.
	if c.Flags().Lookup("data-dir") != nil {
		warnings = append(warnings, etcdVariables(os.Environ(), known)...)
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

// set gives a flag the value that stands at a place.
func set(c *cobra.Command, place, name, value string) error {
	if err := c.Flags().Set(name, value); err != nil {
		return fmt.Errorf("%s: %w", place, ExplainValue(err))
	}
	return nil
}

// ExplainValue says what a flag expects, where err has only the words of a parser.
func ExplainValue(err error) error {
	wrong := (*pflag.InvalidValueError)(nil)
	if !errors.As(err, &wrong) {
		return err
	}
	number, expected := (*strconv.NumError)(nil), ""
	switch kind := wrong.GetFlag().Value.Type(); {
	case kind == "bool":
		expected = "true or false"
	case kind == "duration":
		expected = "a time like 10s or 1h30m"
	case !errors.As(err, &number):
		return fmt.Errorf("--%s %q: %w", wrong.GetFlag().Name, wrong.GetValue(), wrong.Unwrap())
	case number.Err == strconv.ErrRange:
		expected = "a number nearer to 0"
	case kind == "float64":
		expected = "a number"
	default:
		expected = "a whole number"
	}
	return fmt.Errorf("--%s %q: %s is expected", wrong.GetFlag().Name, wrong.GetValue(), expected)
}

// isSetting reports whether a flag may be given otherwise than on the command line.
func isSetting(f *pflag.Flag) bool { return !f.Hidden && f.Name != "help" }

// variable is the name that a flag has in the environment.
func variable(flag string) string {
	return settingPrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// FlagName is what a name would be as a flag, if it was written as a variable or with its hyphens.
func FlagName(name string) string {
	name = strings.ReplaceAll(strings.ToLower(name), "_", "-")
	return strings.TrimPrefix(strings.TrimLeft(name, "-"), "synod-")
}

// Settings are the names of all flags that the environment and a file may give. A file, and the
// environment of a machine, serve several commands: each takes what it has.
func Settings(root *cobra.Command) (names []string) {
	add := func(f *pflag.Flag) {
		if isSetting(f) {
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
		if _, is := c.Annotations[isConfigurable]; is {
			visit(c)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// foreign are variables that begin like Synod's and are none: Kubernetes sets them for a service
// that is called synod, and the systemd unit has the whole command line in SYNOD_FLAGS.
var foreign = regexp.MustCompile(`^SYNOD_(FLAGS|SERVICE_.*|PORT|PORT_\d+_.*)$`)

// strangers are the variables that look like flags and are none.
func strangers(environment, known []string) (names []string) {
	for _, pair := range environment {
		name, value, _ := strings.Cut(pair, "=")
		if value == "" || len(name) <= len(settingPrefix) ||
			!strings.EqualFold(name[:len(settingPrefix)], settingPrefix) ||
			foreign.MatchString(name) {
			continue
		}
		if !slices.ContainsFunc(known, func(f string) bool { return variable(f) == name }) {
			names = append(names, name)
		}
	}
	return names
}

// WithoutSettings is an environment for nodes whose flags are all on their command lines.
func WithoutSettings(environment []string) []string {
	return slices.DeleteFunc(environment, func(pair string) bool {
		return strings.HasPrefix(pair, settingPrefix) || strings.HasPrefix(pair, etcdPrefix)
	})
}

// meant ends an error about a name with the one that is most like it, if any is.
func meant(write func(string) string, name string, known []string) string {
	names := cobra.Command{}
	for _, k := range known {
		names.AddCommand(&cobra.Command{Use: write(k), Run: func(*cobra.Command, []string) {}})
	}
	for names.SuggestionsMinimumDistance = range 3 { // the closest first
		if like := names.SuggestionsFor(name); len(like) > 0 {
			return "; did you mean " + like[0] + "?"
		}
	}
	return ""
}

// SuggestFlag does that for a flag of a command line.
func SuggestFlag(c *cobra.Command, err error) string {
	unknown := (*pflag.NotExistError)(nil)
	if !errors.As(err, &unknown) {
		return ""
	}
	// etcd takes its flags with one hyphen too.
	name, _, _ := strings.Cut(cmp.Or(unknown.GetSpecifiedShortnames(), unknown.GetSpecifiedName()),
		"=")
	if advice := etcdAdvice(name); advice != "" && c.Flags().Lookup("data-dir") != nil {
		return "; that is a flag of etcd; " + advice
	}
	var known []string
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			known = append(known, f.Name)
		}
	})
	return meant(func(s string) string { return "--" + s }, "--"+unknown.GetSpecifiedName(), known)
}

// setting is a line of the file.
type setting struct{ place, name, value string }

// readSettings reads a file of flags, a mapping in YAML like etcd's. Values are taken as they are
// written, so a flag is spelled there as on the command line; a list may also be one of YAML.
func readSettings(file string) (all []setting, err error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("--config: %w", err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, MaxSettings+1))
	if err != nil {
		return nil, fmt.Errorf("--config: %w", err)
	}
	if len(text) > MaxSettings {
		return nil, fmt.Errorf("--config %s: a file of at most 1 MiB is expected", file)
	}
	if i := notText(text); i >= 0 {
		return nil, fmt.Errorf("%s:%d: a byte that is no text in UTF-8; save the file in UTF-8",
			file, 1+bytes.Count(text[:i], []byte("\n")))
	}
	var top yaml.Node
	documents := yaml.NewDecoder(bytes.NewReader(hardSpace.ReplaceAll(text, []byte("$1 "))))
	if err := documents.Decode(&top); err == io.EOF {
		return nil, nil // nothing, or comments
	} else if err != nil {
		return nil, fmt.Errorf("%s: %s", file, strings.TrimPrefix(err.Error(), "yaml: "))
	}
	if documents.Decode(new(yaml.Node)) != io.EOF {
		return nil, fmt.Errorf("%s: one document is expected, and `---` begins another", file)
	}
	lines := top.Content[0]
	if lines.Kind == yaml.ScalarNode && lines.Tag == "!!null" {
		return nil, nil
	}
	if lines.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("%s:%d: lines like `data-dir: /var/lib/synod` are expected, with a "+
			"space behind the colon", file, lines.Line)
	}
	for i := 0; i < len(lines.Content); i += 2 {
		key, value := lines.Content[i], lines.Content[i+1]
		s := setting{place: file + ":" + strconv.Itoa(key.Line), name: key.Value}
		if slices.ContainsFunc(all, func(other setting) bool { return other.name == s.name }) {
			return nil, fmt.Errorf("%s: %s is given twice", s.place, s.name)
		}
		parts := []*yaml.Node{value}
		if value.Kind == yaml.SequenceNode {
			parts = value.Content
		}
		var values []string
		for _, part := range parts {
			if part.Kind != yaml.ScalarNode && etcdAdvice(s.name) == "" {
				return nil, fmt.Errorf("%s: %s: a value as on the command line is expected",
					s.place, s.name)
			}
			if part.Tag != "!!null" { // like a variable that is empty: the flag is not given
				values = append(values, part.Value)
			}
		}
		s.value = strings.Join(values, ",")
		all = append(all, s)
	}
	return all, nil
}

// hardSpace is a space that a web page or a word processor put behind a name.
var hardSpace = regexp.MustCompile(`(?m)^([\w-]+:)\x{a0}+`)

// notText is where the first byte is that is no UTF-8, or -1. Windows writes UTF-16, with a mark at
// the begin, which the reader of YAML knows.
func notText(text []byte) int {
	if bytes.HasPrefix(text, []byte("\xff\xfe")) || bytes.HasPrefix(text, []byte("\xfe\xff")) {
		return -1
	}
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRune(text[i:])
		if r == utf8.RuneError && size == 1 {
			return i
		}
		i += size
	}
	return -1
}

// NodeNumber is the value of --node.
type NodeNumber int

// String is pflag.Value's.
func (n *NodeNumber) String() string { return strconv.Itoa(int(*n)) }

// Type is pflag.Value's.
func (n *NodeNumber) Type() string { return "int" }

// Set is pflag.Value's.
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
		return errors.New("a number from 1 to 15 is expected, or hostname")
	}
	*n = NodeNumber(number)
	return nil
}

// FromHost takes the number at the end of the first part of a host's name.
func (n *NodeNumber) FromHost(name string) error {
	host, _, _ := strings.Cut(name, ".")
	number, err := strconv.Atoi(host[len(strings.TrimRight(host, "0123456789")):])
	if err != nil || number == 0 {
		return fmt.Errorf("this machine's name, %s, does not end in a number from 1 on, like "+
			"synod-2 (in a StatefulSet, `ordinals: {start: 1}` has them begin there)", name)
	}
	*n = NodeNumber(number)
	return nil
}
