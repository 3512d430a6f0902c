package lab

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

func TestModelCheckerDoesNotUseAllFreeMemory(t *testing.T) {
	require.Equal(t, 12<<30, searchMemoryLimit(16<<30, true))
	require.Equal(t, 64<<20, searchMemoryLimit(0, true))
	require.Equal(t, 8<<30, searchMemoryLimit(0, false))
}

// The test limits each search to one state, so the search itself finds nothing. The command can
// answer "yes" only by noticing the violation in the scenario's own run.
func TestModelCheckerReportsEveryViolationInTheScenarioLibrary(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	broken := 0
	for _, e := range library.All() {
		file, err := loadAndParseScenario(e.ID)
		require.NoError(t, err)
		f := exploreFlags{searchBounds: scenario.Bounds{States: 1}}
		r, err := f.runScenarioSteps(file)
		require.NoError(t, err, e.ID)
		at := -1
		for _, c := range r.Judge.Results(nil) {
			if c.Status == check.Breaks && (at < 0 || c.Event < at) {
				at = c.Event
			}
		}
		if at < 0 {
			continue
		}
		broken++
		for _, f.startEventIndex = range []int{-1, at / 2, at - 1} {
			var out strings.Builder
			err := f.searchFromStateAfterEvent(t.Context(), &out, &out, file)
			require.Equal(t, &cli.Exit{Code: cli.ExitUnmet}, err,
				"%s from %d", e.ID, f.startEventIndex)
			require.Regexp(t, `\nYes: .*\n$`, out.String(), "%s from %d", e.ID, f.startEventIndex)
		}
	}
	require.Greater(t, broken, 60)
}
