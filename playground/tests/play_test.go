package tests

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

func TestHomePageRunsAClusterWhoseLeaderStopsOnClick(t *testing.T) {
	t.Parallel()
	p := openPlay(t, desk, "")
	p.wait(`document.querySelector(".message")`)
	p.tap(`document.querySelector(".server.leader")`)
	p.hasRole("S1", "stopped")
	p.tap(labelled("Pause"))
	p.playUntil(ticked("Stop the leader"))
	p.tap(server("S1"))
	p.hasRole("S1", "follower")
	require.Regexp(t, `at \d+ms try crash S1\nat \d+ms try restart S1\n`, p.savedText("restart S1"))
}

func TestClusterOnThePlayScreenReplacesAStoppedLeaderWithinTenSeconds(t *testing.T) {
	t.Parallel()
	for at := 18_000; at < 60_000; at += 730 {
		r := runText(t, playText(t, fmt.Sprintf("at %dms crash S1\n", at), at+10_000))
		require.Equal(t, 1, r.Judge.Leaders().Len(), "stopped at %d ms", at)
	}
}

func TestUserCanWriteAndReadAKeyOnAPhoneScreen(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := pausedPlay(t, smallPhone)
	p.tap(labelled("Read"))
	p.playUntil(answered("a is not set"))
	p.tap(labelled("Write"))
	p.playUntil(ticked("Write a key"))
	p.tap(labelled("Read"))
	p.playUntil(answered("a is 42"))
}

func TestKeyValueFormSendsNoRequestForAnInvalidKey(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := pausedPlay(t, desk)
	p.tap(`document.querySelector("[name=key]")`)
	p.keys(") #")
	p.tap(labelled("Write"))
	p.tap(labelled("Read"))
	p.tap(server("S3"))
	require.NotContains(t, p.savedText("crash S3"), "You sends")
}

func TestWriteWaitsForAMajorityAndThePageSaysWhy(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := pausedPlay(t, desk)
	for _, name := range []string{"S3", "S4", "S5"} {
		p.tap(server(name))
		p.hasRole(name, "stopped")
	}
	p.shows(".says", "Only 2 of 5 servers are up. A write needs 3.")
	p.tap(labelled("Write"))
	p.wait(ticked("Stop a majority"))
	p.tap(server("S4"))
	p.playUntil(answered("wrote a=42"))
}

func TestUserCanCutALinkPartitionTheNetworkAndHealIt(t *testing.T) {
	t.Parallel()
	p := pausedPlay(t, desk)
	p.tap(labelled("Cut the link between S3 and S4"))
	p.shows(".says", "The link between S3 and S4 is cut.")
	p.tap(labelled("Repair the link between S3 and S4"))
	p.tap(labelled("Split the network"))
	p.shows(".says", "S1 and S2 cut off")
	p.playUntil(ticked("Split the network") + " && " + roleIs("S1", "follower"))
	p.tap(labelled("Heal the network"))
	p.playUntil(`!document.querySelector(".link.cut, .island, .track.expired")`)
}

func TestMessageCanBeDelayedAndDropped(t *testing.T) {
	t.Parallel()
	for _, v := range []view{desk, smallPhone} {
		p := pausedPlay(t, v)
		p.tap(`document.querySelectorAll(".message")[1]`)
		p.shows("#caught", "accept x=4, from S1 to S3")
		p.tap(labelled("Delay 3 s"))
		p.shows(".message.held", "accept x=4")
		p.tap(`document.querySelectorAll(".message")[2]`)
		p.tap(labelled("Drop"))
		p.wait(ticked("Drop a message"))
		r := runText(t, p.savedText("lose accept"))
		last := r.Log.Records[len(r.Log.Records)-1]
		require.Equal(t, trace.Lose, last.Kind)
		require.Equal(t, "S4", r.Log.Nodes[last.To])
	}
}

func TestServerCanBeAddedAndRemoved(t *testing.T) {
	t.Parallel()
	p := pausedPlay(t, desk)
	p.tap(labelled("Add a server"))
	p.hasRole("S6", "learner")
	p.playUntil(ticked("Add a sixth server"))
	p.tap(labelled("Remove a server"))
	p.playUntil(roleIs("S6", "learner"))

	// "Remove a server" picks a stopped server first. That server can be added back, although it
	// never learned of its removal.
	p.tap(server("S3"))
	p.hasRole("S3", "stopped")
	p.tap(labelled("Remove a server"))
	p.playUntil("!" + server("S3"))
	p.tap(labelled("Add a server"))
	p.playUntil(roleIs("S3", "follower"))
}

func TestActionAfterRewindingForksTheRunAndTheBackButtonUndoesIt(t *testing.T) {
	t.Parallel()
	p := openPlay(t, desk, playLink(t, playText(t, "at 20000ms try crash S1\n", 28_000)))
	p.hasRole("S1", "stopped")
	p.tap(`document.querySelector(".history-view")`) // the center of the timeline is at about 15 s
	p.hasRole("S1", "leader")
	p.tap(server("S2"))
	require.NotContains(t, p.savedText("crash S2"), "crash S1")
	p.do("history.back()")
	p.hasRole("S2", "follower")
	p.tap(labelled("Back to now"))
	p.hasRole("S1", "stopped")
}

func TestSharedLinkOpensTheSameRunAtTheSameMoment(t *testing.T) {
	t.Parallel()
	p := openPlay(t, desk, playLink(t, playText(t, busyHour(0), 3_600_000)))
	p.tap(playButton) // resume, so that the next action happens during playback
	p.tap(server("S2"))
	p.hasRole("S2", "stopped")
	p.tap(labelled("Pause"))
	p.tap(labelled("Write"))
	p.playUntil(answered("wrote a=42"))
	p.tap(server("S2"))
	p.hasRole("S2", "follower")
	p.do(`navigator.clipboard.writeText = async (text) => { window.copied = text }`)
	p.tap(labelled("Copy link"))
	p.wait("window.copied")
	link := eval[string](p.tab, "window.copied")
	require.Less(t, len(link), 4000)

	again := openPlay(t, desk, strings.TrimPrefix(link, address+"/"))
	require.Equal(t, eval[int](p.tab, playhead), eval[int](again.tab, playhead))
	require.Equal(t, p.picture(), again.picture())

	// Running the saved scenario natively must give the same events as the page. The native run
	// also includes the events at the playhead's own time, so those are not counted.
	at, events := eval[int64](p.tab, playhead)*1000, 0
	for _, r := range runText(t, p.savedText(fmt.Sprintf("until %dms", at/1000))).Log.Records {
		if r.At < at {
			events++
		}
	}
	shown := eval[int](p.tab, `Number(document.querySelector("main").dataset.events)`)
	require.Equal(t, events, shown)
}

func TestTwoHourRunOnThePlayScreenStaysUnderTheEventLimit(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	seventh := "at 1s restart S7\nat 1s join S7\n"
	r := runText(t, playText(t, seventh+busyHour(0)+busyHour(3600), 7_200_000))
	require.Less(t, len(r.Log.Records), scenario.MaxEvents)
	require.Greater(t, len(r.Judge.Chosen()), 1000)
	runText(t, playText(t, "", 7_200_000))
}

func TestPlayScreenOffersANewClusterOnReachingALimit(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	text := playText(t, "", midWrite)
	full := text + "about " + strings.Repeat("x", 64_980-len(text)) + "\n"
	for limit, text := range map[string]string{"events": playText(t, "", 36e6), "text": full} {
		t.Run(limit, func(t *testing.T) {
			p := openPlay(t, desk, playLink(t, text))
			p.tap(server("S2"))
			p.shows(".limit", "has reached the limit")
			p.hasRole("S2", "follower")
			p.tap(labelled("Start a new cluster"))
			p.wait(`!document.querySelector(".limit") && location.hash === "#play"`)
			p.tap(server("S2"))
			p.hasRole("S2", "stopped")
		})
	}
}

func TestPlayScreenPausesInAHiddenTab(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openPlay(t, desk, "")
	p.setHidden(true)
	// The hidden page must stop sending requests to the core. Allow one, which may already have
	// been scheduled. A running cluster would send many.
	require.LessOrEqual(t, eval[int](p.tab, `new Promise((done) => {
		let asked = 0;
		const post = Worker.prototype.postMessage;
		Worker.prototype.postMessage = function (...what) { asked++; post.apply(this, what) };
		setTimeout(() => done(asked), 500);
	})`), 1)
	at := eval[int](p.tab, playhead)
	p.setHidden(false)
	p.wait(fmt.Sprint(playhead, " > ", at+100))
}

func TestDamagedPlayLinkSaysSoAndStartsANewCluster(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	link := playLink(t, playText(t, "", midWrite))
	for damage, bad := range map[string]string{
		"cut": link[:40] + link[50:], "nonsense": playLink(t, "protocol nonsense\n"),
	} {
		t.Run(damage, func(t *testing.T) {
			p := openPlay(t, desk, bad)
			p.said("This link cannot be opened")
			p.hasRole("S1", "leader")
		})
	}
}

func (p playTab) reduceMotion() {
	_, err := chromedp.Call(p.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-reduced-motion", Value: "reduce"}}})
	require.NoError(p.t, err)
}

func TestPlayScreenWorksByKeyboardAndWithReducedMotion(t *testing.T) {
	t.Parallel()
	p := pausedPlay(t, desk)
	p.reduceMotion()
	const place = `document.querySelector(".message").getAttribute("transform")`
	p.keys("5")
	p.hasRole("S5", "stopped")
	before := eval[string](p.tab, place)
	p.keys(kb.ArrowLeft)
	p.wait(fmt.Sprint(playhead, " < ", midWrite))
	require.Equal(t, before, eval[string](p.tab, place), "a message stands still on its link")

	p.keys("m")
	p.wait(`document.activeElement === ` + labelled("Drop"))
	p.keys(kb.Enter)
	p.wait(ticked("Drop a message"))
	p.do(labelled("Cut the link between S1 and S2") + ".focus()")
	p.keys(kb.Tab + kb.Enter)
	p.savedText("cut S1 <-> S3")
}

func TestPlayScreenAdaptsToTheWindowAndPassesAccessibilityAudit(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for _, v := range []view{desk, smallPhone} {
		p := pausedPlay(t, v)
		if v.width == desk.width {
			require.Greater(t, eval[float64](p.tab, `[".cluster-view", ".history-view"]
				.map((s) => document.querySelector(s).getBoundingClientRect())
				.reduce((sum, r) => sum + r.width * r.height, 0) / innerWidth / innerHeight`), 0.6)
		}
		require.Empty(t, eval[[]string](p.tab, `[...document.querySelectorAll(
			".server, .beside, .client, .instruction, .says")].filter((e) => {
				const r = e.getBoundingClientRect();
				return r.left < 0 || r.top < 0 || r.right > innerWidth || r.bottom > innerHeight;
			}).map((e) => e.textContent)`), "%v", v)
		require.Equal(t, v.width, eval[int64](p.tab, "document.documentElement.scrollWidth"))
		p.tap(`document.querySelectorAll(".message")[1]`)
		p.wait(labelled("Drop"))
		require.Empty(t, p.axe(), "%v", v)
		ink := eval[string](p.tab, `getComputedStyle(document.body).color`)
		v.dark = true
		require.NoError(t, chromedp.Do(p.ctx, p.window(v)))
		p.wait(`getComputedStyle(document.body).color !== "` + ink + `" &&
			!document.getAnimations().length`)
		require.Empty(t, p.axe(), "%v", v)
	}
}

func TestHeaderNavigatesBetweenPlayLearnAndWorkbench(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := pausedPlay(t, desk)
	p.tap(server("S2"))
	p.hasRole("S2", "stopped")
	p.leaveBy(labelled("Learn"))
	p.wait(`location.hash === "#paxos.order"`)
	p.shows("#top [aria-current]", "Learn")
	p.tap(`document.querySelector("#top [href='#workbench']")`)
	p.shows("#top [aria-current]", "Workbench")
	p.leaveBy(`document.querySelector("#top [href='#play']")`)
	p.hasRole("S1", "leader")
	p.leaveBy(labelled("Open in the workbench"))
	p.shows("h1", "Five servers, one log")
	p.shows("#top [aria-current]", "Workbench")
}

// leaveBy taps a control that reloads the page, and waits for the new page.
func (p playTab) leaveBy(element string) {
	p.t.Helper()
	p.do("window.old = true")
	p.tap(element)
	require.Eventually(p.t, func() bool {
		// While the page is being replaced, it cannot answer.
		fresh, err := chromedp.Run(p.ctx,
			chromedp.Evaluate[bool](`!window.old && document.readyState === "complete"`))
		return err == nil && fresh
	}, patience, patience/1000)
}

// openPlayOffline visits Play on a static site, takes the site down, and opens Play again.
func openPlayOffline(t *testing.T) playTab {
	t.Helper()
	host := servePlain(t, makeSite(t), line{})
	p := playTab{navigate(t, desk, host.URL, ""), desk}
	p.tap(labelled("Pause")) // a running cluster would only use CPU time during the wait
	p.wait(`navigator.serviceWorker.controller`)
	host.put(gone)
	p.leaveBy(labelled("Synod, start page"))
	return p
}

func TestPlayScreenWorksOfflineAfterTheFirstVisit(t *testing.T) {
	t.Parallel()
	p := openPlayOffline(t)
	p.tap(server("S1"))
	p.hasRole("S1", "stopped")
}

func TestLazilyLoadedViewsOfThePlayScreenWorkOffline(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openPlayOffline(t)
	p.tap(server("S1"))
	p.hasRole("S1", "stopped")

	p.takeAway("Disks forget on restart") // this also shows the table of logs
	p.wait(`document.querySelector(".log-table .chosen")`)
	p.choose("S3", "Time out now")
	p.hasRole("S3", "candidate")
	clip, _ := p.export(desk, clipEntry)
	decodeClip(t, clip)
}
