package tests

import (
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// lowWindow is a small laptop's window, below the browser's own bars.
var lowWindow = viewport{width: 1366, height: 657}

func stageButton(name string) string {
	return `[...document.querySelectorAll(".replay-stages button")]
		.find((b) => b.textContent.includes("` + name + `"))`
}

// awaitMessage waits until the replay shows a message whose label begins with a word.
func (p *tab) awaitMessage(word string) {
	p.t.Helper()
	p.wait(`[...document.querySelectorAll(".replay .message text")]
		.some((text) => text.textContent.startsWith("` + word + `"))`)
}

func TestKilledLeadersElectionIsOneClickAwayAndCanBeSent(t *testing.T) {
	t.Parallel()
	p := openLocalCluster(t, lowWindow)
	p.awaitText(".vitals", "1 more failure")
	require.Contains(t, p.text("h1.problem"), "Paxos")
	p.do(element(".proceed .filled") + ".focus()")
	p.finishStep("Kill the leader")
	victim := p.firstVictim()

	p.wait(element(".incident .timeline-band.kind-down"))
	require.Contains(t, strings.ToLower(p.text(".incident-account")), "node "+victim)
	p.wait(fullyVisible(".cluster-view") + " && " + element(".server[role=button]"))
	require.Empty(t, p.accessibilityViolations())

	// The replay leaves its first stage by itself.
	p.clickOn(element(".watch"))
	p.wait(element(".replay-stages li:not(:first-child) [aria-current]"))
	title := p.text("#election-title")
	require.Regexp(t, `^Node `+victim+` stops, and node \d becomes the leader$`, title)
	p.tab.tap(lowWindow, stageButton("Promises"))
	p.awaitMessage("promise")
	p.wait(element(".replay .server.leader") + " && " + element(".replay .server.stopped"))
	require.Empty(t, p.accessibilityViolations())
	stages := strings.Fields(p.text(".replay-stages"))
	pause := regexp.MustCompile(`paused for [\d.]+`).FindString(p.text(".measured"))
	require.NotEmpty(t, pause)

	saved := p.savePage()
	recipient := openFile(t, phone, saved, true)
	recipient.awaitText("#story h1", title)
	require.Equal(t, stages, strings.Fields(recipient.text(".replay-stages")))
	require.Contains(t, recipient.text("#story .about"), pause)
	recipient.do(stageButton("Prepare") + ".click()")
	recipient.awaitMessage("prepare")
	require.Empty(t, recipient.accessibilityViolations())

	preview := openFile(t, desktop, saved, false).text("body")
	for _, words := range []string{title, pause, "prepare", "with a promise", "sends accept"} {
		require.Contains(t, preview, words)
	}

	// On a phone, the replay shares the first screen with the Share button.
	require.NoError(t, chromedp.Do(p.ctx, chromedp.EmulateViewport(phone.width, phone.height)))
	p.do("scrollTo(0, 0)")
	p.wait(fullyVisible(".replay-caption") + " && " + fullyVisible(".replay-controls"))
}

func TestFirstSlotOfAnElectionIsNotDatedAfterTheMeasuredPause(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openLocalCluster(t, desktop)
	p.awaitText(".vitals", "1 more failure")
	p.do(element(".proceed .filled") + ".focus()")
	p.finishStep("Kill the leader")
	p.clickOn(element(".watch"))
	p.wait(element(".replay-stages li"))

	const millisecondsJS = `((text) => [...text.matchAll(/([\d.]+)\s(m?s)\b/g)]
		.map(([, n, unit]) => n * (unit === "s" ? 1000 : 1)))`
	pause := eval[[]float64](p.tab, millisecondsJS+"("+textOf(".measured")+")")[0]
	// The stage has no time, unless the recording has sampled the very first slot.
	label := stageButton("First slot") + `.querySelector("small").textContent`
	for _, at := range eval[[]float64](p.tab, millisecondsJS+"("+label+")") {
		require.LessOrEqual(t, at, pause, p.text(".replay-stages"))
	}
}

func TestListOfStagesFollowsTheReplay(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openWholeCluster(t)
	p.kill(p.leaderName())
	p.clickOn(element(".watch"))
	// This window is too low even for the five stages of a simple election.
	require.NoError(t, chromedp.Do(p.ctx, chromedp.EmulateViewport(900, 530)))
	p.awaitText(".replay-toggle", "Play again")
	p.wait(fullyVisible(".replay-stages li:last-child"))
	require.Positive(t, eval[float64](p.tab, element(".replay-stages")+".scrollTop"))
	require.Zero(t, eval[float64](p.tab, "scrollY + "+element(".election")+".scrollTop"))
}

func TestKillsByHandShowTheirTimelineAndEachElection(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	useClipboard(t)
	p := openLocalCluster(t, desktop, "--nodes=5")
	p.awaitText(".vitals", "2 more failures")
	// While the page asks for the first step, a click on the leader would start that step.
	p.tap(element(".server.follower"))
	p.wait(element(".incident .timeline-band.kind-down"))
	p.tap(element(".server.stopped"))
	p.awaitText(".vitals", "2 more failures")
	p.clickOn(element(".steps"))
	p.clickOn(menuEntry("2. Freeze the leader"))
	p.wait("!" + element(".incident"))

	var victims []string
	for range 2 {
		victim := p.leaderName()
		p.tap(serverShape(victim))
		p.awaitRole(victim, "stopped")
		victims = append(victims, victim)
	}
	p.clickOn(element(".earlier"))
	p.clickOn(`[...document.querySelectorAll("[role=menuitem]")]
		.find((item) => item.textContent.includes("Node ` + victims[0] + ` stops"))`)
	p.awaitText("#election-title", "Node "+victims[0]+" stops")
	p.dispatchKey("Escape")
	p.wait(element(".incident .timeline") + ` && document.activeElement.matches(".watch")`)

	p.pressEnter()
	p.awaitText("#election-title", "Node "+victims[1]+" stops")
	p.wait(`document.activeElement.matches(".replay-toggle")`)
	p.awaitText(".replay-toggle", "Play again")
	p.awaitText(".replay-caption", "no slot")
	require.Contains(t, p.text(".replay-stages .skipped:last-child"), "not recorded")

	p.clickOn(element(".share"))
	p.clickOn(menuEntry("Copy link"))
	p.awaitToast("Link copied")
	link := p.clipboardText()
	recipient := navigate(t, desktop, address, link[strings.Index(link, "#"):])
	recipient.awaitText("#story h1", p.text("#election-title"))
}
