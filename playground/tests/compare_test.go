package tests

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// secondRunPositionJS is an expression for the current position in the second run of a comparison.
const secondRunPositionJS = `document.querySelector("#second").dataset.position`

func TestTwoRunsAreComparedAndOnePlayheadMovesBoth(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "#M-20")
	p.press("#story", "Compare")
	p.press(".menu", "the same steps with wait-for-learn")
	p.wait(`document.querySelector(".parting")`)
	p.settle()
	parts, err := strconv.Atoi(strings.TrimPrefix(p.text(".parting .jump"),
		"The runs diverge at event "))
	require.NoError(t, err)
	require.Greater(t, parts, 1)
	p.do(`document.querySelector(".parting .jump").click()`)
	p.settle()
	require.Equal(t, parts, p.position())
	p.goTo(parts - 1)
	p.wait(secondRunPositionJS + ` === "` + strconv.Itoa(parts-1) + `"`)
	require.Empty(t, p.accessibilityViolations())

	// The End key moves both runs to their ends, even if their lengths differ.
	p.dispatchKey("End")
	p.wait(secondRunPositionJS + ` !== "` + strconv.Itoa(p.eventCount()) + `"`)
	p.dispatchKey("Home")
	p.wait(secondRunPositionJS + ` === "0"`)
	p.do(`document.querySelector("[aria-label='Close the comparison']").click()`)
	p.wait(`document.querySelector("#compare").hidden`)

	// Inject a crash, and compare the modified run with the original.
	p.goTo(3)
	p.press("#panel", "Crash")
	p.settle()
	p.press("#story", "Compare")
	p.press(".menu", "the original")
	p.awaitText(".parting", "crashes")
}

func TestComparisonViewAppliesScenarioEditsToBothRuns(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "#M-20")
	p.press("#story", "Compare")
	p.press(".menu", "the same steps with wait-for-learn")
	p.wait(`document.querySelector(".parting")`)
	p.goTo(1)
	p.press("#tables", "S2")
	p.press("#panel", "Pause")
	p.settle()
	// The node must be paused in both runs. Otherwise the runs would diverge at the pause, which is
	// within their first events.
	p.wait(`Number(document.querySelector(".parting .jump")?.textContent.match(/\d+/)) > 2`)
	require.NotContains(t, p.text(".parting"), "pauses")
	require.Contains(t, p.text("#compared"), "the same steps with wait-for-learn")

	p.do(`location.hash = "#K-15"`)
	p.wait(`document.querySelector("#compare").hidden`)
}
