package tests

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

const visibleControlsJS = `[...document.querySelectorAll("a[href], button, input, select")]
	.filter((e) => e.getClientRects().length).length`

// finishStep presses Enter on the focused button until a step has its result. A busy machine can
// make a step fail, and the same button then tries it again.
func (p playTab) finishStep(title string) {
	p.t.Helper()
	for range 5 {
		p.wait(`document.activeElement.matches(".proceed .filled[aria-disabled=false]")`)
		if p.text("[data-phase=done] h2") == title {
			return
		}
		p.pressEnter()
		p.do("")
	}
	require.Fail(p.t, "the step has no result", p.text(".instruction"))
}

// firstVictim returns the name of the node that the first step has harmed.
func (p playTab) firstVictim() string {
	p.t.Helper()
	return eval[string](p.tab, `fetch("cluster.json")
		.then(async (answer) => String((await answer.json()).tour.steps[0].node))`)
}

func TestStepsOnRealProcessesShowTheirMeasurements(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openLocalCluster(t, desktop)
	p.awaitText(".vitals", "1 more failure")
	require.Empty(t, p.accessibilityViolations())
	require.NotRegexp(t, `\d\pZm?s\b`, p.text(".guide"), "nothing has been measured yet")
	p.tap(element(".server.suggested"))
	p.wait(element("[data-phase]") + " || said.length")
	p.do(element(".proceed .filled") + ".focus()")
	for i, title := range []string{"Kill the leader", "Freeze the leader", "Damage a file",
		"Wipe a disk"} {
		p.finishStep(title)
		want := eval[string](p.tab, fmt.Sprintf(`fetch("cluster.json").then(async (answer) => {
			const {confirmed, result: {pause}} = (await answer.json()).tour.steps[%d];
			return (pause < 1000 ? pause + "\\pZms" : (pause / 1000).toFixed(1) + "\\pZs") +
				", and all " + confirmed.toLocaleString("en") + " confirmed writes";
		})`, i))
		require.Regexp(t, want, p.text(".measured"))
		require.LessOrEqual(t, eval[int](p.tab, visibleControlsJS), 19)
		if i == 1 {
			p.preferReducedMotion()
			p.do(`new MutationObserver(() => (window.moved ||= !!document.querySelector(".pulse")))
				.observe(document.querySelector(".scene"), {childList: true, subtree: true})`)
		}
	}
	require.False(t, eval[bool](p.tab, "!!window.moved"))
	p.awaitText(".incident .timeline", "waits for its vote")
	require.NotRegexp(t, "awaiting_vote|critical", p.text(".incident"))
	require.Equal(t, "#cluster", eval[string](p.tab, "location.hash"))
	require.Empty(t, p.accessibilityViolations())
}

func TestPageOffersAFreshStartWithoutAMajority(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openLocalCluster(t, desktop)
	p.press(".action-bar", "Keys")
	p.write()
	for _, name := range []string{"1", "2"} {
		p.tap(serverShape(name))
		p.awaitRole(name, "stopped")
	}
	p.awaitText(".conditions", "No leader")
	p.press(".keyform", "Write")
	p.awaitText(".keyform output", "majority")
	p.press(".action-bar", "Keys")
	p.awaitText(".instruction", "The majority is gone")
	p.leaveBy(element(".proceed .button:last-child"))
	p.awaitText(".vitals", "1 more failure")
	p.press(".action-bar", "Keys")
	p.awaitText(".key-pages", "No keys")
}

func TestRealClusterIsShownAndControlledInFirefox(t *testing.T) {
	testenv.Soak(t)
	origin := servePageOf(t, startLocalCluster(t))
	f := startFirefox(t)
	f.call("browsingContext.navigate",
		jsonObject{"context": f.tab, "url": origin, "wait": "complete"})
	f.wait(textOf(".vitals") + `.includes("1 more failure")`)
	f.click(element(".server.follower"))
	f.wait(element(".server.stopped") + " && " + element("[data-name=node_down]"))
}

func TestResultOfAStepIsNotPresentedAsThatOfALaterOutage(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openLocalCluster(t, desktop)
	p.awaitText(".vitals", "1 more failure")
	p.do(element(".proceed .filled") + ".focus()")
	p.finishStep("Kill the leader")
	colour := "getComputedStyle(" + element(".measured") + ").color"
	chooseFirstStep := func() {
		p.clickOn(element(".steps"))
		p.clickOn(menuEntry("1. Kill the leader ✓"))
		p.awaitText("#incident-title", "What happened in this step")
	}
	// A busy machine can cause an incident of its own.
	chooseFirstStep()
	green := eval[string](p.tab, colour)

	p.kill(otherNodes(p.leaderName())[0])
	p.awaitText("#incident-title", "What is happening")
	require.NotEqual(t, green, eval[string](p.tab, colour))
	require.Contains(t, p.text(".instruction"), "This result is from the earlier step")
	require.Empty(t, p.accessibilityViolations())

	chooseFirstStep()
	require.Equal(t, green, eval[string](p.tab, colour))
	require.NotContains(t, p.text(".instruction"), "earlier step")
}
