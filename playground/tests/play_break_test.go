package tests

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/scenario"
)

const (
	failedEndingJS = `document.querySelector(".ending.failed")`
	safeEndingJS   = `document.querySelector(".ending:not(.failed)")`
)

// choose picks an item from a server's menu.
func (p playTab) choose(server, item string) {
	p.t.Helper()
	p.tap(playControl("Menu of " + server))
	p.tap(playControl(item))
	p.wait(`!document.querySelector(".server-menu")`)
}

// requireSharedFailure requires that the run in the address fails a check natively too, and that
// its link opens with the same facts.
func (p playTab) requireSharedFailure(name string) {
	p.t.Helper()
	text := p.savedText(fmt.Sprintf("until %dms", eval[int](p.tab, playheadJS)))
	f, err := scenario.Parse("", text, scenario.Known())
	require.NoError(p.t, err)
	r, err := scenario.First(f, scenario.Choice{})
	require.NoError(p.t, err)
	require.Equal(p.t, check.Breaks, r.Judge.Result(name).Status)
	require.False(p.t, r.Verdict().Passed)
	again := openPlay(p.t, p.view, eval[string](p.tab, "location.hash"))
	require.Equal(p.t, p.evidence(), again.evidence())
}

// evidence returns the text of the card, without the parts that depend on whose run it is.
func (p playTab) evidence() string {
	p.t.Helper()
	return strings.TrimPrefix(p.text(".ending .says"), "You broke it. ") + p.text(".facts") +
		p.text(".evidence") + p.text(".ending .guarantees") + p.text(".lesson-learned")
}

// replayWithSafeguard replays a broken run with its safeguard, and skips to the end.
func (p playTab) replayWithSafeguard(lastAction string) {
	p.t.Helper()
	p.tap(playControl("Replay with the safeguard"))
	p.tap(playControl("Skip to the end") + " ?? " + safeEndingJS)
	p.wait(safeEndingJS)
	text := p.savedText("(safeguard restored)")
	require.Contains(p.t, text, lastAction)
	runScenario(p.t, text)
	shared := openPlay(p.t, p.view, playLink(p.t, text))
	shared.wait(safeEndingJS)
	shared.tap(playControl("Watch it happen"))
	shared.wait(`document.querySelector(".to-now") || ` + safeEndingJS)
	require.False(p.t, eval[bool](shared.tab, skipButtonCoversALogJS))
}

const skipButtonCoversALogJS = `((a) => !!a && [...document.querySelectorAll(".ring .cell")]
	.map((cell) => cell.getBoundingClientRect())
	.some((b) => b.right > a.left && b.left < a.right && b.bottom > a.top && b.top < a.bottom)
)(document.querySelector(".to-now")?.getBoundingClientRect())`

func TestDisksThatLoseDataOnRestartLetTwoValuesBeChosen(t *testing.T) {
	t.Parallel()
	p := pausedPlay(t, desktop)
	p.startStep("Make the logs disagree")
	p.tap(playControl("Split"))
	for _, hint := range []string{"Stop the whole majority", "Restart them"} {
		p.awaitText(".next-step", hint)
		for _, name := range []string{"S3", "S4", "S5"} {
			p.tap(serverShape(name))
		}
		// Let the messages in flight arrive, as they would between a visitor's clicks.
		p.playUntil(fmt.Sprint(playheadJS, " > ", eval[int](p.tab, playheadJS)+900))
	}
	p.playUntil(failedEndingJS)
	p.awaitText(".facts p:first-child", "slot 1: x=1")
	p.awaitText(".facts p:last-child", "S3, S4 and S5 chose")
	p.requireSharedFailure("chosen-once")
	p.tap(serverShape("S1"))
	p.awaitToast("this run has stopped")
	p.replayWithSafeguard("restart S5")
	require.Equal(t, slices.Repeat([]string{"x=1"}, 5), p.texts(".evidence .saved"))
}

func TestPhoneUserCanGetAStaleReadFromAPartitionedServer(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for i, step := range []string{"Read a stale value", "Fool a leader's clock"} {
		v := smallPhone
		v.dark = i == 1
		p := pausedPlay(t, v)
		p.startStep(step)
		p.tap(playControl("Split"))
		p.tap(playControl("Write"))
		p.playUntil(visitorShows("wrote a=42"))
		p.awaitText(".instruction", "Read from S1")
		p.choose("S1", "Send my read here")
		p.playUntil(failedEndingJS)
		p.awaitText(".facts p:first-child", "a=42")
		p.awaitText(".facts .wrong", "a is not set S1 gave this answer")
		p.awaitText(".explanation", "S1 answered from its own outdated copy.")
		require.Equal(t, []string{"S1"}, p.texts(".evidence :is(.wrong, .disputed)"))
		require.Empty(t, p.accessibilityViolations())
		p.requireSharedFailure("linearizable")
		p.replayWithSafeguard("get(a) to S1")
		p.awaitText(".ending", "a is 42")
		require.Empty(t, p.accessibilityViolations())
		p.openMore()
		p.leaveBy(playControl("Break other protocols in the game"))
		p.wait(`document.querySelector(".moves button")`)
	}
}

func TestServerMenuCanShowStateForceATimeoutAndSendAWrite(t *testing.T) {
	t.Parallel()
	p := pausedPlay(t, desktop)
	p.tap(playControl("Menu of S1"))
	p.tap(`document.querySelector(".server-menu summary")`)
	p.awaitText(".server-menu [open]", "x=4 in slot 4")
	p.tap(playControl("Time out now"))
	p.awaitToast("S1 already leads")
	p.choose("S4", "Send my write here")
	p.savedText("put(a,42) to S4")
	p.awaitText(".progress", "your request. Press Play.")

	p.do(playControl("Menu of S3") + ".focus()")
	p.typeText(kb.Enter + kb.Tab + kb.Enter)
	p.awaitRole("S3", "candidate")
	p.wait("document.activeElement === " + playControl("Menu of S3"))
	p.playUntil(roleIs("S3", "leader") + " && " + visitorShows("wrote a=42"))
}

func TestServerRemovalIsShownAsPendingUntilANewLeaderCommitsIt(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := pausedPlay(t, desktop)
	p.openMore()
	p.tap(playControl("Compare logs"))
	p.tap(playControl("Split"))
	p.tap(playControl("Remove a server"))
	p.awaitText(".progress", "Waiting for a new leader: removing S2.")
	p.playUntil(`document.querySelectorAll(".log-table .members.chosen").length === 3`)
	require.Empty(t, p.text(".progress"))
	require.Regexp(t, `^−S2\d+$`, p.text(".log-table .members.chosen"))
	require.Equal(t, 1, eval[int](p.tab, `new Set([...document.querySelectorAll(
		".log-table .members.chosen")].map((cell) => cell.getBoundingClientRect().x)).size`))
}

func TestUnavailableUserActionsShowTheReason(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openPlay(t, desktop,
		playLink(t, playScenario(t, "at 9000ms try members S1 S2 S3\n", 30_000)))
	p.openMore()
	p.tap(playControl("Remove a server"))
	p.awaitToast("Three members must stay")
	p.choose("S5", "Time out now")
	p.awaitToast("S5 is not a member")
	p.typeText("7")
	p.awaitToast("no server number 7")
	p.typeText("123")
	p.tap(playControl("Add a server"))
	p.awaitText(".progress", "Waiting for a majority: adding S4.")
	p.startStep("Fool a leader's clock")
	p.choose("S2", "Time out now")
	p.awaitToast("until the lease that it granted has expired")
}

func TestPlayScreenKeepsClusterCaptionAndActionsVisibleOnAPhone(t *testing.T) {
	t.Parallel()
	p := pausedPlay(t, smallPhone)
	p.openMore()
	for _, y := range []int{0, 300, 9999} {
		p.do(fmt.Sprintf("scrollTo(0, %d)", y))
		require.Equal(t, 5+1+5, eval[int](p.tab, `[...document.querySelectorAll(
			".server, .says, .action-bar button")].filter((e) => {
				const r = e.getBoundingClientRect();
				return e.contains(document.elementFromPoint(r.x + r.width / 2, r.y + r.height / 2));
			}).length`), "scrolled to %d", y)
	}
}

func TestLogTableAndServerMenuPassAccessibilityAudit(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for _, v := range []viewport{desktop, {width: 390, height: 664, dark: true}} {
		p := pausedPlay(t, v)
		p.openMore()
		p.tap(playControl("Compare logs"))
		p.tap(playControl("Menu of S2"))
		p.tap(`document.querySelector(".server-menu summary")`)
		require.Empty(t, p.accessibilityViolations(), "%v", v)
		require.Equal(t, v.width, eval[int64](p.tab, "document.documentElement.scrollWidth"))
	}
}
