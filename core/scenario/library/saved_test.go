package library

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario"
)

// A textTransform is a change that a program makes to a text when it saves, displays or sends it.
type textTransform struct {
	name  string
	apply func(string) string
}

var textTransforms = []textTransform{
	{"formatted", func(text string) string {
		f, err := scenario.Parse("", text, nil)
		if err != nil {
			return err.Error()
		}
		return scenario.Format(f)
	}},
	{"blank lines and comments", func(text string) string {
		return "\n# from a course\n\n" + strings.ReplaceAll(text, "\n", "\n\n")
	}},
	{"another title", func(text string) string { return text + "\ntitle Mine\n" }},
	{"byte-order mark", func(text string) string { return "\ufeff" + text }},
	{"carriage returns", func(text string) string { return strings.ReplaceAll(text, "\n", "\r") }},
	{"both ends of a line", func(text string) string {
		return strings.ReplaceAll(text, "\n", "\r\n")
	}},
	{"blanks that do not break", replaceInSyntax(" ", "\u00a0")},
	{"thin blanks", replaceInSyntax(" ", "\u2009")},
	{"wide blanks", replaceInSyntax(" ", "\u3000")},
	{"blanks without width", replaceInSyntax(" ", " \u200b")},
	{"soft hyphens", replaceInSyntax("e", "e\u00ad")},
	{"arrows of one character", replaceInSyntax("->", "→")},
	{"long arrows", replaceInSyntax("->", "-->")},
	{"arrows with a dash", replaceInSyntax("->", "–>")},
	{"escaped arrows", replaceInSyntax("->", "-&gt;")},
	{"ranges with a dash", replaceInSyntax("..", "–")},
	{"signs of mathematics", replaceInSyntax("!=", "≠", "<=", "≤", ">=", "≥")},
	{"curled quotes", func(text string) string {
		lines := strings.Split(text, "\n")
		for i, line := range lines {
			if strings.Count(line, `"`) == 2 && strings.HasSuffix(line, `"`) &&
				!strings.HasPrefix(line, "about") && !strings.HasPrefix(line, "title") {
				lines[i] = strings.Replace(strings.TrimSuffix(line, `"`), `"`, "“", 1) + "”"
			}
		}
		return strings.Join(lines, "\n")
	}},
}

// replaceInSyntax replaces characters in the parsed part of a text, but not in titles, quotes or
// comments.
func replaceInSyntax(pairs ...string) func(string) string {
	replaced := strings.NewReplacer(pairs...)
	return func(text string) string {
		lines := strings.Split(text, "\n")
		for i, line := range lines {
			first, _, _ := strings.Cut(line, " ")
			if first != "title" && first != "about" && first != "case" {
				end := len(line)
				if at := strings.IndexAny(line, `#"`); at >= 0 {
					end = at
				}
				lines[i] = replaced.Replace(line[:end]) + line[end:]
			}
		}
		return strings.Join(lines, "\n")
	}
}

// Each scenario is parsed after every transformation in savings, and run after a random one.
func TestRunIsIndependentOfTypographyAndLineEndings(t *testing.T) {
	testenv.Slow(t)
	random := rand.New(rand.NewPCG(1, 2))
	for _, e := range All() {
		clean, err := scenario.Parse("", e.Text, scenario.Known())
		require.NoError(t, err)
		for _, s := range textTransforms {
			f, err := scenario.Parse("", s.apply(e.Text), scenario.Known())
			require.NoError(t, err, "%s: %s\n%s", e.ID, s.name, s.apply(e.Text))
			if s.name != "another title" && s.name != "blank lines and comments" {
				require.Equal(t, scenario.Format(clean), scenario.Format(f), "%s: %s", e.ID, s.name)
			}
		}
		s := textTransforms[random.IntN(len(textTransforms))]
		f, err := scenario.Parse("", s.apply(e.Text), scenario.Known())
		require.NoError(t, err)
		require.Equal(t, traceHash(t, clean), traceHash(t, f), "%s: %s", e.ID, s.name)
	}
}

// traceHash returns the trace hash of the first run, which it cuts short if the run is long.
func traceHash(t *testing.T, f *scenario.File) uint64 {
	s, err := f.Expand(0, 0)
	require.NoError(t, err)
	r, err := scenario.Begin(s, scenario.Setup{Search: scenario.Bounds{States: 100}})
	require.NoError(t, err)
	for range 50 {
		if r.Advance(100) {
			break
		}
	}
	return r.Hash()
}
