package core_test

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/diagram"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/library"
	sealed "github.com/synodlab/synod/core/scenario/link"
)

// documents are the manuals, by their path from here.
func documents(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, name := range files(t, ".md") {
		text, err := os.ReadFile(filepath.Join(house, name))
		require.NoError(t, err)
		all[name] = string(text)
	}
	return all
}

// guides are the sections that steps_test.go follows from an empty folder, by their documents.
var guides = map[string]string{
	"native/examples/list/README.md":  "Try it",
	"native/examples/locks/README.md": "Try it",
	"native/README.md":                "Inside your own program",
	"wasm/README.md":                  "Your own Worker",
}

func guide(t *testing.T, name string) string {
	t.Helper()
	_, text, found := strings.Cut(strings.Join(lines(t, name), "\n"), "\n## "+guides[name]+"\n")
	require.True(t, found, name)
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}

// What a document shows of Go is part of a guide, or of an example that go test compiles and runs.
func TestTheDocumentsShowGoThatRuns(t *testing.T) {
	var examples strings.Builder
	for _, name := range files(t, ".go") {
		if strings.HasPrefix(filepath.Base(name), "example_") {
			examples.WriteString(strings.Join(lines(t, name), "\n"))
		}
	}
	source, shown := squeezed(examples.String()), 0
	for name, text := range documents(t) {
		if guides[name] != "" {
			text = strings.Replace(text, guide(t, name), "", 1)
		}
		for _, block := range strings.Split(text, "```go\n")[1:] {
			code, _, _ := strings.Cut(block, "```")
			require.Contains(t, source, squeezed(code), name)
			shown++
		}
	}
	require.NotZero(t, shown)
}

// A scenario in a document holds what it expects.
func TestTheScenariosOfTheDocumentsPass(t *testing.T) {
	shown := 0
	for name, text := range documents(t) {
		for _, block := range strings.Split(text, "```synod\n")[1:] {
			code, _, _ := strings.Cut(block, "```")
			f, err := scenario.Parse(name, code, scenario.Known())
			require.NoError(t, err)
			verdict, err := scenario.RunFile(f, scenario.Choice{})
			require.NoError(t, err)
			require.True(t, verdict.Passed, name)
			shown++
		}
	}
	require.NotZero(t, shown)
}

var (
	inCode  = regexp.MustCompile("(?s)```.*?```|`[^`\n]*`")
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.*)$`)
	noWord  = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// anchors are the headings of a document, as links name them.
func anchors(text string) (all []string) {
	for _, h := range heading.FindAllStringSubmatch(text, -1) {
		anchor := noWord.ReplaceAllString(strings.ToLower(h[1]), "")
		all = append(all, strings.ReplaceAll(anchor, " ", "-"))
	}
	return all
}

func TestEveryLinkOfTheDocumentsLeadsSomewhere(t *testing.T) {
	all := documents(t)
	for name, text := range all {
		for _, l := range link.FindAllStringSubmatch(inCode.ReplaceAllString(text, ""), -1) {
			if strings.Contains(l[1], "://") {
				continue
			}
			file, anchor, _ := strings.Cut(l[1], "#")
			target := name
			if file != "" {
				target = path.Join(path.Dir(name), file)
			}
			_, err := os.Stat(filepath.Join(house, target))
			require.NoError(t, err, "%s links to %s", name, l[1])
			if anchor != "" {
				require.Contains(t, anchors(all[target]), anchor, "%s links to %s", name, l[1])
			}
		}
	}
}

// functions are a link to a Go file and the functions that a document names behind it.
var functions = regexp.MustCompile("\\]\\(([^)\\s]+\\.go)\\)((?:,? `[A-Za-z]+`)+)")

func TestTheWayOfAPutNamesFunctionsThatAreThere(t *testing.T) {
	named := 0
	for _, f := range functions.FindAllStringSubmatch(documents(t)["core/README.md"], -1) {
		code := strings.Join(lines(t, path.Join("core", f[1])), "\n")
		for _, name := range strings.Fields(strings.ReplaceAll(f[2], ",", "")) {
			name = strings.Trim(name, "`")
			require.Regexp(t, `(?m)^func (\([^)]*\) )?`+name+`\(`, code, f[1])
			named++
		}
	}
	require.Greater(t, named, 15)
}

// A newcomer reads the README to its end.
func TestTheReadmeIsShort(t *testing.T) {
	require.LessOrEqual(t, len(lines(t, "README.md")), 90)
}

// A diagram stays as it is kept, so that a change of it is seen. SYNOD_PICTURES=1 makes it anew.
func TestADiagramIsDrawnAsItIsKept(t *testing.T) {
	const name = "scenario/testdata/K-15.svg"
	e, ok := library.Find("K-15")
	require.True(t, ok)
	f, err := scenario.Parse("K-15", e.Text, scenario.Known())
	require.NoError(t, err)
	r, err := scenario.First(f, scenario.Choice{})
	require.NoError(t, err)
	var d diagram.Diagram
	options := diagram.Options{Words: r.Words("")}
	picture := r.Picture(sealed.Link{Text: scenario.Format(f)}.String())
	svg := diagram.AppendSVG(nil, &d, r.Log, &options, picture)
	if os.Getenv("SYNOD_PICTURES") != "" {
		require.NoError(t, os.WriteFile(name, svg, 0o666))
	}
	kept, err := os.ReadFile(name)
	require.NoError(t, err)
	require.Equal(t, string(kept), string(svg), "SYNOD_PICTURES=1 go test ./core draws it anew")
}

// The README counts what there is.
func TestTheReadmeCountsTheScenariosAndTheSystems(t *testing.T) {
	readme, err := os.ReadFile("../README.md")
	require.NoError(t, err)
	pitfalls := 0
	for _, e := range library.All() {
		if strings.HasPrefix(e.ID, "B-") {
			pitfalls++
		}
	}
	require.Contains(t, squeezed(string(readme)), fmt.Sprintf(
		"words: %d scenarios, and %d of what implementers got wrong", len(library.All())-pitfalls,
		pitfalls))
	require.Contains(t, string(readme), fmt.Sprintf("the %d systems", len(protocols.All)))
}

func squeezed(s string) string { return strings.Join(strings.Fields(s), " ") }
