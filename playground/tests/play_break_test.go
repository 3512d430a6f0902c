package tests

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/scenario"
)

const (
	hasFailed = `document.querySelector(".ending.failed")`
	hasHeld   = `document.querySelector(".ending:not(.failed)")`
)

// takeAway turns on the switch with the given label, and pauses its new cluster.
func (p playTab) takeAway(safeguard string) {
	p.t.Helper()
	p.tap(labelled(safeguard))
	p.wait(labelled(safeguard) + `.ariaChecked === "true"`)
	p.tap(labelled("Pause"))
}

// choose picks an item from a server's menu.
func (p playTab) choose(server, item string) {
	p.t.Helper()
	p.tap(labelled("Menu of " + server))
	p.tap(labelled(item))
	p.wait(`!document.querySelector(".server-menu")`)
}

// sharesFailure requires that the run in the address fails a check natively too, and that its link
// opens with the same facts.
func (p playTab) sharesFailure(name string) {
	p.t.Helper()
	text := p.savedText(fmt.Sprintf("until %dms", eval[int](p.tab, playhead)))
	f, err := scenario.Parse("", text, scenario.Known())
	require.NoError(p.t, err)
	r, err := scenario.First(f, scenario.Choice{})
	require.NoError(p.t, err)
	require.Equal(p.t, check.Breaks, r.Judge.Result(name).Status)
	require.False(p.t, r.Verdict().Passed)
	again := openPlay(p.t, p.view, eval[string](p.tab, "location.hash"))
	require.Equal(p.t, p.text(".ending"), again.text(".ending"))
}

// replaysSafely replays a broken run with its safeguard, and skips to the end.
func (p playTab) replaysSafely(lastAction string) {
	p.t.Helper()
	p.tap(labelled("Replay with the safeguard restored"))
	p.tap(labelled("Skip to the end") + " ?? " + hasHeld)
	p.wait(hasHeld)
	text := p.savedText("title Five servers")
	require.Contains(p.t, text, lastAction)
	runText(p.t, text)
}

func TestDisksThatLoseDataOnRestartLetTwoValuesBeChosen(t *testing.T) {
	t.Parallel()
	p := pausedPlay(t, desk)
	p.takeAway("Disks forget on restart")
	p.tap(labelled("Split the network"))
	for _, hint := range []string{"Stop the whole majority", "Restart them"} {
		p.shows(".next-step", hint)
		for _, name := range []string{"S3", "S4", "S5"} {
			p.tap(server(name))
		}
		// Let the messages in flight arrive, as they would between a visitor's clicks.
		p.playUntil(fmt.Sprint(playhead, " > ", eval[int](p.tab, playhead)+900))
	}
	p.playUntil(hasFailed)
	p.shows(".facts p:first-child", "slot 1: x=1")
	p.shows(".facts p:last-child", "S3, S4 and S5 chose")
	p.sharesFailure("chosen-once")
	p.tap(server("S1"))
	p.said("this run has stopped")
	p.replaysSafely("restart S5")
}

func TestPhoneUserCanGetAStaleReadFromAPartitionedServer(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for i, safeguard := range []string{"Reads ask nobody", "Slow clock under a lease"} {
		v := smallPhone
		v.dark = i == 1
		p := pausedPlay(t, v)
		p.tap(labelled("More"))
		p.takeAway(safeguard)
		p.tap(labelled("Split"))
		p.tap(labelled("Write"))
		p.playUntil(answered("wrote a=42"))
		p.shows(".instruction", "on S1, and send your read")
		p.choose("S1", "Send my read here")
		p.playUntil(hasFailed)
		p.shows(".facts p:first-child", "a=42")
		p.shows(".facts p:last-child", "a is not set S1 gave this answer")
		require.Empty(t, p.axe())
		p.sharesFailure("linearizable")
		p.replaysSafely("get(a) to S1")
		p.shows(".ending", "a is 42")
		require.Empty(t, p.axe())
		p.leaveBy(labelled("Play the game"))
		p.wait(`document.querySelector(".moves button")`)
	}
}

func TestServerMenuCanShowStateForceATimeoutAndSendAWrite(t *testing.T) {
	t.Parallel()
	p := pausedPlay(t, desk)
	p.tap(labelled("Menu of S1"))
	p.tap(`document.querySelector(".server-menu summary")`)
	p.shows(".server-menu [open]", "x=4 in slot 4")
	p.tap(labelled("Time out now"))
	p.said("S1 already leads")
	p.choose("S4", "Send my write here")
	p.savedText("put(a,42) to S4")
	p.shows(".progress", "your request. Press Play.")

	p.do(labelled("Menu of S3") + ".focus()")
	p.keys(kb.Enter + kb.Tab + kb.Enter)
	p.hasRole("S3", "candidate")
	p.wait("document.activeElement === " + labelled("Menu of S3"))
	p.playUntil(roleIs("S3", "leader") + " && " + answered("wrote a=42"))
}

func TestServerRemovalIsShownAsPendingUntilANewLeaderCommitsIt(t *testing.T) {
	t.Parallel()
	p := pausedPlay(t, desk)
	p.tap(labelled("Compare logs"))
	p.tap(labelled("Split the network"))
	p.tap(labelled("Remove a server"))
	p.shows(".progress", "Waiting for a new leader: removing S2.")
	p.playUntil(`document.querySelectorAll(".log-table .members.chosen").length === 3`)
	require.Empty(t, p.text(".progress"))
	require.Regexp(t, `^−S2\d+$`, p.text(".log-table .members.chosen"))
	require.Equal(t, 1, eval[int](p.tab, `new Set([...document.querySelectorAll(
		".log-table .members.chosen")].map((cell) => cell.getBoundingClientRect().x)).size`))
}

func TestUnavailableUserActionsShowTheReason(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openPlay(t, desk, playLink(t, playText(t, "at 9000ms try members S1 S2 S3\n", 30_000)))
	p.tap(labelled("Remove a server"))
	p.said("Three members must stay")
	p.choose("S5", "Time out now")
	p.said("S5 is not a member")
	p.keys("7")
	p.said("no server number 7")
	p.keys("123")
	p.tap(labelled("Add a server"))
	p.shows(".progress", "Waiting for a majority: adding S4.")
	p.takeAway("Slow clock under a lease")
	p.choose("S2", "Time out now")
	p.said("until the lease that it granted has expired")
}

func TestPlayScreenKeepsClusterCaptionAndActionsVisibleOnAPhone(t *testing.T) {
	t.Parallel()
	p := pausedPlay(t, smallPhone)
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
	for _, v := range []view{desk, {width: 390, height: 664, dark: true}} {
		p := pausedPlay(t, v)
		p.tap(labelled("Compare logs"))
		p.tap(labelled("Menu of S2"))
		p.tap(`document.querySelector(".server-menu summary")`)
		require.Empty(t, p.axe(), "%v", v)
		require.Equal(t, v.width, eval[int64](p.tab, "document.documentElement.scrollWidth"))
	}
}
