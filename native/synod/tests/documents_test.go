package tests

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/native/synod/internal/app"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// manualDir holds the pages of the operator's manual.
const manualDir = "../../docs/"

func readDocument(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(text)
}

// markdownFiles returns the paths of all Markdown files in the repository.
func markdownFiles(t *testing.T) (names []string) {
	t.Helper()
	for _, name := range testenv.ProjectFiles(t, "../../..") {
		if filepath.Ext(name) == ".md" {
			names = append(names, "../../../"+name)
		}
	}
	return names
}

var (
	lineContinuation = regexp.MustCompile(`\s*\\\n\s*`)
	synodInvocation  = regexp.MustCompile("(?m)(?:^    |^|`|[;&|] |do +)" +
		"(?:go run \\./native/synod|(?:bin/|\\./)?synod)((?: [^\\s`|;&>#]+)+)")
	proseLine  = regexp.MustCompile("(?m)^[^ `\\n].*$")
	codeSpan   = regexp.MustCompile("`[^`\\n]+`")
	shellBlock = regexp.MustCompile("(?ms)^ *```(sh|bash|console)\n(.*?)^ *```$")
)

// shellLines returns the commands in the fenced shell blocks of a document, with continued lines
// joined. In a console block, only the lines that begin with a prompt are commands.
func shellLines(text string) (all []string) {
	for _, block := range shellBlock.FindAllStringSubmatch(text, -1) {
		for line := range strings.Lines(lineContinuation.ReplaceAllString(block[2], " ")) {
			line, prompted := strings.CutPrefix(strings.TrimSpace(line), "$ ")
			if line != "" && (prompted || block[1] != "console") {
				all = append(all, line)
			}
		}
	}
	return all
}

// synodCommandsIn returns the arguments of every synod command in a document. It looks in fenced
// shell blocks, in indented blocks and in inline code.
func synodCommandsIn(text string) (all []string) {
	rest := lineContinuation.ReplaceAllString(shellBlock.ReplaceAllString(text, ""), " ")
	quoted := func(line string) string {
		// A row of the reference's table of subcommands has placeholders instead of arguments.
		if strings.HasPrefix(line, "| `synod ctl ") && strings.ContainsAny(line, "<[") {
			return ""
		}
		return strings.Join(codeSpan.FindAllString(line, -1), "\n")
	}
	code := append(shellLines(text), proseLine.ReplaceAllStringFunc(rest, quoted))
	nodeNumbers := strings.NewReplacer("$i", "1", "--move NODE", "--move 1")
	for _, c := range synodInvocation.FindAllStringSubmatch(strings.Join(code, "\n"), -1) {
		all = append(all, nodeNumbers.Replace(c[1]))
	}
	return all
}

// validateArgs parses the arguments of a synod command without running it, and returns any error.
func validateArgs(line string) error {
	root := app.Command()
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	c, args, err := root.Find(strings.Fields(line))
	if err != nil {
		return err
	}
	c.InitDefaultHelpFlag()
	if err := c.ParseFlags(args); err != nil {
		return err
	}
	if c.Flags().NArg() == 0 {
		return nil // a sentence may mention a command without its arguments
	}
	return c.ValidateArgs(c.Flags().Args())
}

func TestDocumentedCommandLinesAreAccepted(t *testing.T) {
	id := regexp.MustCompile(`\b[A-Z]-[0-9][0-9]\b`)
	seen := 0
	for _, name := range markdownFiles(t) {
		for _, line := range synodCommandsIn(readDocument(t, name)) {
			require.NoError(t, validateArgs(line), "%s: synod%s", name, line)
			for _, id := range id.FindAllString(line, -1) {
				_, ok := library.Find(id)
				require.True(t, ok, "%s: synod%s", name, line)
			}
			seen++
		}
	}
	require.Greater(t, seen, 30)
	require.Error(t, validateArgs(" serve --nonsense"))
	require.Error(t, validateArgs(" nonsense"))
	require.Equal(t, []string{" run K-15", " serve --node 1 --join"},
		synodCommandsIn("See `synod run K-15`; synod runs.\n\n    synod serve --node $i \\\n"+
			"      --join & # x\n"))
	require.Equal(t, []string{" member add 4 --wait 1m", " status"},
		synodCommandsIn(
			"1. Add it.\n\n   ```sh\n   synod member add 4 \\\n     --wait 1m\n   ```\n\n"+
				"```console\n$ ./synod status\nsynod is healthy\n```\n"))
}

// The commands that operate a cluster are run by manual_test.go. This test runs those that need
// only a scenario from the library.
func TestDocumentedScenarioCommandsSucceed(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	selfContained := regexp.MustCompile(`^ (library|protocols|.* [A-Z]-[0-9][0-9])\b`)
	var lines []string
	for _, name := range markdownFiles(t) {
		lines = append(lines, synodCommandsIn(readDocument(t, name))...)
	}
	lines = slices.DeleteFunc(lines, func(l string) bool { return !selfContained.MatchString(l) })
	slices.Sort(lines)
	require.Greater(t, len(lines), 10)
	for _, line := range slices.Compact(lines) {
		t.Run(line, func(t *testing.T) {
			if strings.Contains(line, "X-19") {
				// X-19 explores the states of the production replica, which is slow.
				testenv.Soak(t)
			}
			// There is no time limit, because a search can take minutes under the race detector.
			var log strings.Builder
			c := synod(t.Context(), strings.Fields(line)...)
			c.Stderr = &log
			out, err := c.Output()
			require.NotEmpty(t, out, "%v: %s", err, &log)
			code := c.ProcessState.ExitCode()
			// The manual uses these flags to show how to find a violation, so those commands may
			// fail.
			if code != cli.ExitUnmet || !regexp.MustCompile("--protocol|--from").MatchString(line) {
				require.Zero(t, code, log.String())
			}
		})
	}
}

// messageTable matches a table of quoted messages, and captures its rows.
var messageTable = regexp.MustCompile(`(?m)^\| Message \| What to do \|\n[-|]+\n((?:\|.*\n)+)`)

// Operators search the manual for the exact text of a message, so every quotation must appear in
// the source code.
func TestMessagesQuotedInTheManualExistInTheSource(t *testing.T) {
	var source strings.Builder
	for _, dir := range []string{"../../node", "../../web", "../../disk", "../../wire", "../../internal/certs",
		"../../internal/engine/*", "../../internal/health", "../internal/serve"} {
		names, err := filepath.Glob(dir + "/*.go")
		require.NoError(t, err)
		for _, name := range names {
			source.WriteString(readDocument(t, name))
		}
	}
	joined := regexp.MustCompile(`" ?\+\s*"`).ReplaceAllString(source.String(), "")
	placeholder := regexp.MustCompile(`…|\b[ABN]\b|[0-9]`)
	quoted := 0
	for _, name := range markdownFiles(t) {
		for _, table := range messageTable.FindAllStringSubmatch(readDocument(t, name), -1) {
			for row := range strings.Lines(table[1]) {
				for _, part := range placeholder.Split(strings.Split(row, "|")[1], -1) {
					part = strings.TrimSpace(part)
					if !strings.Contains(joined, part) {
						t.Errorf("%s quotes %q, which no message contains", name, part)
					}
				}
				quoted++
			}
		}
	}
	require.Greater(t, quoted, 15)
}
