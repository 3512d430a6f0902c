// Package levels holds the levels of the game "Break it". Each level is a scenario with one wrong
// rule, a search that finds the violation, and the minimum number of steps (par). The last level
// has no wrong rule.
package levels

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario"
)

// An exhaustive search must confirm each level's par, which is its minimum number of steps. Each
// step of the solution found must be a move that the game offers, and the solution must reach the
// goal.
func TestTargetStepCountOfEachGameLevelMatchesItsShortestSolution(t *testing.T) {
	files, err := filepath.Glob("*.synod")
	require.NoError(t, err)
	require.Len(t, files, 13)
	for _, name := range files {
		data, err := os.ReadFile(name)
		require.NoError(t, err)
		text := string(data)
		// With three proposers the search visits millions of states, so it runs only in the soak
		// test.
		if strings.Contains(text, "P3") && os.Getenv("SYNOD_SOAK") == "" {
			continue
		}
		f, err := scenario.Parse(name, text, scenario.Known())
		require.NoError(t, err)
		require.Equal(t, scenario.Format(f), text, "a level must be in canonical form")
		v, err := scenario.RunFile(f, scenario.Choice{})
		require.NoError(t, err)
		require.True(t, v.Passed, "%s: %v", name, v.First.Expectations)
		start, search, _ := strings.Cut(text, "explore ")
		if strings.Contains(search, "expect safe") {
			require.Equal(t, files[len(files)-1], name)
			continue
		}
		broken := v.First.Searches[0].Breaks[0]
		require.Len(t, broken.Path, broken.Shortest)
		for _, step := range broken.Path {
			require.Contains(t, run(t, start).Choices(), step, name)
			start += step + "\n"
		}
		require.True(t, run(t, start+"expect breaks "+broken.Check+"\n").Verdict().Passed, start)
	}
}

func run(t *testing.T, text string) *scenario.Run {
	f, err := scenario.Parse("", text, scenario.Known())
	require.NoError(t, err)
	r, err := scenario.First(f, scenario.Choice{})
	require.NoError(t, err, text)
	return r
}
