package tests

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/synod/internal/app"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// parseServeFlags parses a command line of `synod serve`, without running it, and returns the
// flags.
func parseServeFlags(t *testing.T,
	args ...string) (flag func(string) string, log string, err error) {
	t.Helper()
	root := app.Command()
	serve, _, err := root.Find([]string{"serve"})
	require.NoError(t, err)
	serve.RunE = func(*cobra.Command, []string) error { return nil }
	var out bytes.Buffer
	root.SetErr(&out)
	root.SetArgs(append([]string{"serve"}, args...))
	err = root.Execute()
	return func(name string) string { return serve.Flags().Lookup(name).Value.String() },
		out.String(), err
}

// clearSettings hides the variables that configure the tests, which `synod serve` would report.
func clearSettings(t *testing.T) {
	for _, pair := range os.Environ() {
		if len(cli.WithoutSettings([]string{pair})) == 0 {
			name, _, _ := strings.Cut(pair, "=")
			t.Setenv(name, "")
		}
	}
}

func configFile(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "synod.yaml")
	require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	return name
}

func TestSettingsPrecedenceIsFlagThenEnvironmentThenFile(t *testing.T) {
	clearSettings(t)
	t.Setenv("SYNOD_ELECTION", "3s")
	t.Setenv("SYNOD_BEAT", "20ms")
	t.Setenv("SYNOD_CLUSTER", "") // as if it was not set
	t.Setenv("SYNOD_HTTP_HOST", "a.example,b.example")
	t.Setenv("SYNOD_CONFIG", configFile(t, "# a node\ndata-dir: /d\nelection: 4s\nbeat: 30ms\n"+
		"cluster: demo\ninsecure: true\nendpoint: 127.0.0.1:1\npeers: [1=a:1, 2=b:2]\nrecord:\n"))
	flag, log, err := parseServeFlags(t, "--beat", "10ms")
	require.NoError(t, err)
	require.Empty(t, log)
	for name, value := range map[string]string{"beat": "10ms", "election": "3s", "data-dir": "/d",
		"cluster": "demo", "insecure": "true", "peers": "1=a:1,2=b:2", "record": "",
		"http-host": "[a.example,b.example]", "node": "1"} {
		require.Equal(t, value, flag(name), name)
	}
}

func TestConfigFileAcceptsCommonEncodingsAndYAMLStyles(t *testing.T) {
	clearSettings(t)
	wide := []byte{0xff, 0xfe}
	for _, c := range []byte("data-dir: /d\r\nnode: 3\r\n") {
		wide = append(wide, c, 0)
	}
	for _, text := range []string{
		"data-dir: /d\nnode: 3\n", "\ufeffdata-dir: /d\r\nnode: 3", "data-dir:\t/d\nnode: \"3\"\n",
		"---\ndata-dir: '/d' # there\n\nnode:\u00a03\n...\n", string(wide),
		"{data-dir: /d, node: 3}",
	} {
		flag, _, err := parseServeFlags(t, "--config", configFile(t, text))
		require.NoError(t, err, "%q", text)
		require.Equal(t, "/d", flag("data-dir"), "%q", text)
		require.Equal(t, "3", flag("node"), "%q", text)
	}
	for _, text := range []string{"", "# nothing\n", "---\n"} {
		_, _, err := parseServeFlags(t, "--config", configFile(t, text))
		require.NoError(t, err, "%q", text)
	}
}

func TestConfigFileErrorGivesTheLineAndASuggestion(t *testing.T) {
	clearSettings(t)
	for text, expected := range map[string]string{
		"data-dri: /d": `.yaml:1: "data-dri" is not a synod flag; did you mean data-dir?`,
		"\nSYNOD_DATA_DIR: /d": `.yaml:2: "SYNOD_DATA_DIR" is not a synod flag; did ` +
			"you mean data-dir?",
		"--node: 1":              "did you mean node?",
		"initial-cluster: x":     "is an etcd setting; use --peers",
		"config: /d":             `"config" is not a synod flag`,
		"until-stdin-ends: true": "is not a synod flag",
		"data-dir=/d":            "a space after the colon",
		"data-dir:/d":            "a space after the colon",
		"- data-dir: /d":         "lines like `data-dir: /var/lib/synod`",
		"node: 1\nnode: 2":       ".yaml:2: node is given twice",
		"```yaml\nnode: 1\n```":  ".yaml:1: this line is a Markdown code fence",
		"node: 1\n\n  ```":       ".yaml:3: this line is a Markdown code fence",
		"node: one":              `.yaml:1: --node "one": must be a number from 1`,
		"insecure: yes":          `--insecure "yes": must be true or false`,
		"election: 5":            "a duration like 10s",
		"peers: {1: a}":          "a value as on the command line",
		"node: 1\n---\nnode: 2":  "one document",
		"data-dir: \"/d":         "unexpected end", "x": "line",
		"n\x00:\x00 \x001\x00":                 "UTF-16 without a byte order mark",
		"node: 1\ndata-dir: /\xe9":             ".yaml:2: invalid UTF-8",
		strings.Repeat("#", cli.MaxSettings+1): "at most 1 MiB",
	} {
		_, _, err := parseServeFlags(t, "--config", configFile(t, text))
		require.ErrorContains(t, err, expected, "%.40q", text)
	}
}

func TestUnknownEnvironmentVariableIsReported(t *testing.T) {
	clearSettings(t)
	t.Setenv("SYNOD_DATADIR", "/d")
	t.Setenv("SYNOD_FLAGS", "--node 1")              // set by the systemd unit
	t.Setenv("SYNOD_PORT_2379_TCP_ADDR", "10.0.0.1") // set by Kubernetes
	t.Setenv("SYNOD_SERVICE_PORT_CLIENT", "2379")    // set by Kubernetes
	t.Setenv("SYNOD_WAIT", "1m")                     // a flag of `synod member`
	_, log, err := parseServeFlags(t)
	require.NoError(t, err)
	require.Equal(t, "synod: SYNOD_DATADIR is set, but is not a synod flag; did you mean "+
		"SYNOD_DATA_DIR?\n", log)
	t.Setenv("SYNOD_NODE", "x")
	_, _, err = parseServeFlags(t)
	require.ErrorContains(t, err, "SYNOD_NODE: ")
	_, _, err = parseServeFlags(t, "--datadir", "x")
	require.ErrorContains(t, err, "did you mean --data-dir?")
}

func TestEveryPathInAFolderIsRelativeToIt(t *testing.T) {
	clearSettings(t)
	root, folder := app.Command(), t.TempDir()
	known := cli.Settings(root)
	for _, c := range root.Commands() {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			kind, _ := pflag.UnquoteUsage(f)
			if (kind != "FILE" && kind != "DIR") || !slices.Contains(known, f.Name) {
				return
			}
			file := filepath.Join(folder, cli.FolderSettings)
			require.NoError(t, os.WriteFile(file, []byte(f.Name+": x"), 0o600))
			settings, err := cli.ReadSettings(folder)
			require.NoError(t, err)
			require.Equal(t, filepath.Join(folder, "x"), settings[f.Name], f.Name)
		})
	}
}
