package library_test

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/diagram"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/core/trace"
)

// maxLinkLength is the maximum length of a link, without its view and checksum, so that people can
// paste it into a chat.
const maxLinkLength = 1200

// forEachScenario runs a test for every scenario of the library.
func forEachScenario(t *testing.T, test func(t *testing.T, e library.Entry, f *scenario.File)) {
	entries := library.All()
	require.NotEmpty(t, entries)
	for _, e := range entries {
		t.Run(e.ID, func(t *testing.T) { test(t, e, parse(t, e.ID, e.Text)) })
	}
}

func parse(t *testing.T, name, text string) *scenario.File {
	t.Helper()
	f, err := scenario.Parse(name, text, scenario.Known())
	require.NoError(t, err)
	return f
}

// smallBounds ends searches early, for tests that check the run and not the result of its searches.
var smallBounds = scenario.Bounds{States: 10_000}

// firstRuns executes the first run of each `case` block to its end.
func firstRuns(t *testing.T, f *scenario.File) []*scenario.Run {
	t.Helper()
	var finals scenario.Finals
	runs := make([]*scenario.Run, f.CaseCount())
	for c := range runs {
		s, err := f.Expand(c, 0)
		require.NoError(t, err)
		runs[c], err = scenario.Begin(s, scenario.Setup{Finals: &finals, Search: smallBounds})
		require.NoError(t, err)
		require.NoError(t, runs[c].Finish())
		finals.Keep(runs[c])
	}
	return runs
}

func TestEveryScenarioIsCanonicallyFormatted(t *testing.T) {
	forEachScenario(t, func(t *testing.T, e library.Entry, f *scenario.File) {
		if e.Text != scenario.Format(f) {
			t.Errorf("run `bin/synod fmt -w` on the file of %s in core/scenario/library/%s",
				e.ID, e.Document)
		}
	})
}

func TestEveryScenarioPasses(t *testing.T) {
	forEachScenario(t, func(t *testing.T, e library.Entry, f *scenario.File) {
		switch e.ID {
		case "E-25", "L-12", "T-12", "X-19", "X-20", "X-22": // these take longer than all the rest
			testenv.Slow(t)
		}
		v, err := scenario.RunFile(f, scenario.Choice{First: func(r *scenario.Run) {
			require.Empty(t, r.Words("").Withheld, "every note is shown")
		}})
		require.NoError(t, err)
		for _, c := range v.Cases {
			require.Empty(t, unmetExpectations(c.Expectations), "case %s", c.Name)
			require.Empty(t, c.Checks, "case %s", c.Name)
			for _, control := range c.Controls {
				require.Empty(t, unmetExpectations(control.Expectations),
					"%s: %s", c.Name, control.Protocol)
			}
			requireCounterexamplesPass(t, &c)
		}
		require.True(t, v.Passed)
	})
}

// requireCounterexamplesPass replays each counterexample that the searches in c found as a scenario
// of its own, and requires that scenario to pass.
func requireCounterexamplesPass(t *testing.T, c *scenario.CaseVerdict) {
	t.Helper()
	for _, s := range c.Searches {
		for i := range s.Breaks {
			text := s.Breaks[i].Counterexample()
			if text == "" {
				continue
			}
			require.NotContains(t, text, "\nforge ", c.Name)
			shown, err := scenario.RunFile(parse(t, c.Name, text), scenario.Choice{})
			require.NoError(t, err, text)
			require.True(t, shown.Passed, "case %s\n%s", c.Name, text)
		}
	}
}

// unmetExpectations returns the unmet expectations, each with its detail text.
func unmetExpectations(outcomes []scenario.Outcome) []string {
	var lines []string
	for _, o := range outcomes {
		if !o.Met {
			lines = append(lines, o.Expect.Text+": "+o.Detail)
		}
	}
	return lines
}

func TestEveryScenarioHasADescriptiveHeader(t *testing.T) {
	id := regexp.MustCompile(`^[A-Z]-[0-9]{2}$`)
	forEachScenario(t, func(t *testing.T, e library.Entry, f *scenario.File) {
		s, err := f.Expand(0, 0)
		require.NoError(t, err)
		h := s.Header
		require.NotEmpty(t, h.Title, "the file needs a `title` line")
		require.LessOrEqual(t, len(h.Title), 72, "shorten the `title` line")
		require.NotEmpty(t, h.About, "the file needs an `about` line")
		// The preview of a link cuts off a longer description.
		require.LessOrEqual(t, len(strings.Join(h.About, " ")), 300, "shorten the `about` lines")
		require.NotRegexp(t, `(?m)^case \S+$`, e.Text, "every case needs a description")
		require.True(t, len(h.Cites) > 0 && h.Cites[0] == e.ID,
			"the file needs a line that begins with `cites %s`", e.ID)
		for _, cited := range h.Cites {
			require.Regexp(t, id, cited)
		}
		switch e.Document {
		case "pitfalls", "cross":
		default:
			require.Equal(t, e.Document, h.Words, "the file needs the line `words %s`", e.Document)
		}
	})
}

func TestEveryScenarioOpensAtACaptionInTheMiddleOfItsRun(t *testing.T) {
	testenv.Slow(t)
	const advice = "the file needs `open here` and then a `note`, in the middle of its steps"
	forEachScenario(t, func(t *testing.T, e library.Entry, f *scenario.File) {
		r := firstRuns(t, f)[0]
		require.Positive(t, r.OpenAt, advice)
		require.Less(t, r.OpenAt, len(r.Log.Records)-1, advice)
		var page struct{ OpenAt int }
		require.NoError(t, json.Unmarshal(r.AppendDescription(nil), &page))
		shown := r.Log.Records[page.OpenAt]
		require.Equal(t, trace.Note, shown.Kind, advice)
		require.Equal(t, trace.NoNode, shown.Node, advice)
	})
}

func TestPictureOfEveryScenarioCutsNoText(t *testing.T) {
	testenv.Slow(t)
	forEachScenario(t, func(t *testing.T, _ library.Entry, f *scenario.File) {
		for _, r := range firstRuns(t, f) {
			svg := diagram.AppendSVG(nil, new(diagram.Diagram), r.Log,
				&diagram.Options{Words: r.Words("")}, r.Picture(""))
			require.Empty(t, regexp.MustCompile(`[^>]*…</text>`).FindString(string(svg)))
		}
	})
}

func TestEveryScenarioFitsInAShortURL(t *testing.T) {
	forEachScenario(t, func(t *testing.T, e library.Entry, _ *scenario.File) {
		l := link.Encode(e.Text)
		require.LessOrEqual(t, len(l), maxLinkLength, "shorten the file, or split it")
		text, err := link.Decode(l)
		require.NoError(t, err)
		require.Equal(t, e.Text, text)
	})
}

// Each run must be reproducible, even when it reuses the memory of a different run.
func TestEveryRunIsReproducible(t *testing.T) {
	testenv.Slow(t)
	var second *scenario.Run
	forEachScenario(t, func(t *testing.T, _ library.Entry, f *scenario.File) {
		var finals scenario.Finals
		for c, first := range firstRuns(t, f) {
			s, err := f.Expand(c, 0)
			require.NoError(t, err)
			second, err = scenario.Begin(s, scenario.Setup{Finals: &finals, Search: smallBounds,
				Spare: second})
			require.NoError(t, err)
			require.NoError(t, second.Finish())
			require.Equal(t, first.Hash(), second.Hash(), f.CaseName(c))
			require.Equal(t, first.World.StateHash(), second.World.StateHash(), f.CaseName(c))
			finals.Keep(second)
		}
	})
}

func TestFindIgnoresTheCaseOfAnID(t *testing.T) {
	for _, e := range library.All() {
		found, ok := library.Find(strings.ToLower(e.ID))
		require.True(t, ok)
		require.Equal(t, e, found)
	}
	_, ok := library.Find("Z-99")
	require.False(t, ok)
}

func TestPrefixViolationIsReportedForBothClientsOfDivergedServers(t *testing.T) { // M-05
	e, ok := library.Find("M-05")
	require.True(t, ok)
	log := firstRuns(t, parse(t, e.ID, e.Text))[0].Log
	var shown []string
	for _, rec := range log.Records {
		if rec.Kind == trace.Violation && log.Names.Text(rec.Note) == "prefix" {
			reply := &log.Records[rec.Cause-1]
			shown = append(shown, log.Nodes[reply.Node]+": "+log.StateText(reply.State))
		}
	}
	require.Contains(t, shown, "C2: m1 m2")
	require.Contains(t, shown, "C1: m2 m1")
}

func TestScenarioIDsAreUnique(t *testing.T) {
	taken := map[string]string{}
	for _, e := range library.All() {
		require.NotContains(t, taken, e.ID)
		taken[e.ID] = e.Document
	}
}
