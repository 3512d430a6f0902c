package diagram

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// If SYNOD_PICTURES names a directory, this test also writes the pictures there, for inspection.
func TestSampleDiagramsAreWellFormedAndShowTheirTitles(t *testing.T) {
	dir := os.Getenv("SYNOD_PICTURES")
	one, two := "One leader, no failures: the tables of the lecture", "Two proposers"
	dead := "The leader answered and died, and nobody else knows"
	for name, x := range map[string]struct {
		s   *traceBuilder
		opt Options
		svg SVG
	}{
		"lecture": {lectureTrace(), Options{Words: karpNotation}, SVG{Title: one,
			About: "Three of five answers are enough.", Link: "#s=1.x"}},
		"lecture-down": {lectureTrace(), Options{Words: karpNotation, Vertical: true},
			SVG{Title: one}},
		"duel":      {duelTrace(), Options{}, SVG{Title: two}},
		"duel-dark": {duelTrace(), Options{}, SVG{Title: two, Theme: ThemeDark}},
		"duel-down": {duelTrace(), Options{Vertical: true, RowHeight: 52}, SVG{Title: two}},
		"handover":  {failoverTrace(), Options{Words: karpNotation}, SVG{Title: dead}},
		"handover-down": {failoverTrace(), Options{Vertical: true, RowHeight: 80},
			SVG{Title: dead}},
		"steady": {stableLeaderTrace(400), Options{Words: karpNotation},
			SVG{From: 100, Max: 60}},
	} {
		out := AppendSVG(nil, new(Diagram), x.s.Log, &x.opt, &x.svg)
		if dir != "" {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name+".svg"), out, 0o644))
		}

		_, text := parseSVG(t, out)
		require.Contains(t, text, x.svg.Title, name)
	}
}
