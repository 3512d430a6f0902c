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
	testenv.Smoke(t)
	t.Parallel()
	p := openPlay(t, desktop, "")
	p.wait(`document.querySelector(".message")`)
	p.tap(`document.querySelector(".server.leader")`)
	p.awaitRole("S1", "stopped")
	p.tap(playControl("Pause"))
	p.playUntil(safeEndingJS)
	p.tap(serverShape("S1"))
	p.awaitRole("S1", "follower")
	require.Regexp(t, `at \d+ms try crash S1\nat \d+ms try restart S1\n`, p.savedText("restart S1"))
}

func TestClusterOnThePlayScreenReplacesAStoppedLeaderWithinFourSeconds(t *testing.T) {
	t.Parallel()
	for at := 18_000; at < 60_000; at += 730 {
		r := runScenario(t, playScenario(t, fmt.Sprintf("at %dms crash S1\n", at), at+4000))
		require.Equal(t, 1, r.Judge.Leaders().Len(), "stopped at %d ms", at)
	}
}

func TestUserCanWriteAndReadAKeyOnAPhoneScreen(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := pausedPlay(t, smallPhone)
	p.tap(playControl("Read"))
	p.playUntil(visitorShows("a is not set"))
	p.tap(playControl("Write"))
	p.playUntil(visitorShows("wrote a=42"))
	p.tap(playControl("Read"))
	p.playUntil(visitorShows("a is 42"))
}

func TestKeyValueFormSendsNoRequestForAnInvalidKey(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := pausedPlay(t, desktop)
	p.openMore()
	p.tap(`document.querySelector("[name=key]")`)
	p.typeText(") #")
	p.tap(playControl("Write"))
	p.tap(playControl("Read"))
	p.awaitToast("letters or digits")
	p.tap(serverShape("S3"))
	require.NotContains(t, p.savedText("crash S3"), "You sends")
}

func TestWriteWaitsForAMajorityAndThePageSaysWhy(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := pausedPlay(t, desktop)
	for _, name := range []string{"S3", "S4", "S5"} {
		p.tap(serverShape(name))
		p.awaitRole(name, "stopped")
	}
	p.awaitText(".says", "Only 2 of 5 servers are up. A write needs 3.")
	p.tap(playControl("Write"))
	p.awaitText(".progress", "Waiting for a majority")
	p.tap(serverShape("S4"))
	p.playUntil(visitorShows("wrote a=42"))
}

func TestUserCanCutALinkPartitionTheNetworkAndHealIt(t *testing.T) {
	t.Parallel()
	p := pausedPlay(t, desktop)
	p.tap(playControl("Cut the link between S3 and S4"))
	p.awaitText(".says", "The link between S3 and S4 is cut.")
	p.tap(playControl("Repair the link between S3 and S4"))
	p.tap(playControl("Split"))
	p.awaitText(".says", "S1 and S2 cut off")
	p.playUntil(`document.querySelector(".server.leader") && ` + roleIs("S1", "follower"))
	p.tap(playControl("Heal"))
	p.playUntil(`!document.querySelector(".link.cut, .island, .track.expired")`)
}

func TestMessageCanBeDelayedAndDropped(t *testing.T) {
	t.Parallel()
	for _, v := range []viewport{desktop, smallPhone} {
		p := pausedPlay(t, v)
		p.tap(`document.querySelectorAll(".message")[1]`)
		p.awaitText("#caught", "accept x=4, from S1 to S3")
		p.tap(playControl("Delay 3 s"))
		p.awaitText(".message.held", "accept x=4")
		p.tap(`document.querySelectorAll(".message")[2]`)
		p.tap(playControl("Drop"))
		p.awaitText(".says", "is lost.")
		r := runScenario(t, p.savedText("lose accept"))
		last := r.Log.Records[len(r.Log.Records)-1]
		require.Equal(t, trace.Lose, last.Kind)
		require.Equal(t, "S4", r.Log.Nodes[last.To])
	}
}

func TestServerCanBeAddedAndRemoved(t *testing.T) {
	t.Parallel()
	p := pausedPlay(t, desktop)
	p.openMore()
	p.tap(playControl("Add a server"))
	p.awaitRole("S6", "learner")
	p.playUntil(roleIs("S6", "follower"))
	p.tap(playControl("Remove a server"))
	p.playUntil(roleIs("S6", "learner"))

	// "Remove a server" picks a stopped server first. That server can be added back, although it
	// never learned of its removal.
	p.tap(serverShape("S3"))
	p.awaitRole("S3", "stopped")
	p.tap(playControl("Remove a server"))
	p.playUntil("!" + serverShape("S3"))
	p.tap(playControl("Add a server"))
	p.playUntil(roleIs("S3", "follower"))
}

func TestActionAfterRewindingForksTheRunAndTheBackButtonUndoesIt(t *testing.T) {
	t.Parallel()
	p := openPlay(t, desktop, playLink(t, playScenario(t, "at 20000ms try crash S1\n", 28_000)))
	p.awaitRole("S1", "stopped")
	p.openMore()
	p.tap(`document.querySelector(".history-view")`) // the center of the timeline is at about 15 s
	p.awaitRole("S1", "leader")
	p.tap(serverShape("S2"))
	require.NotContains(t, p.savedText("crash S2"), "crash S1")
	p.do("history.back()")
	p.awaitRole("S2", "follower")
	p.tap(playControl("Back to now"))
	p.awaitRole("S1", "stopped")
}

func TestSharedLinkOpensTheSameRunAtTheSameMoment(t *testing.T) {
	t.Parallel()
	p := openPlay(t, desktop, playLink(t, playScenario(t, hourOfActions(0), 3_600_000)))
	p.tap(playButton) // resume, so that the next action happens during playback
	p.tap(serverShape("S2"))
	p.awaitRole("S2", "stopped")
	p.tap(playControl("Pause"))
	p.tap(playControl("Write"))
	p.playUntil(visitorShows("wrote a=42"))
	p.tap(serverShape("S2"))
	p.awaitRole("S2", "follower")
	p.do(recordCopyJS)
	p.tap(playControl("Copy link"))
	p.wait("window.copied")
	link := eval[string](p.tab, "window.copied")
	require.Less(t, len(link), 4000)

	again := openPlay(t, desktop, strings.TrimPrefix(link, address+"/"))
	require.Equal(t, eval[int](p.tab, playheadJS), eval[int](again.tab, playheadJS))
	require.Equal(t, p.picture(), again.picture())

	// Running the saved scenario natively must give the same events as the page. The native run
	// also includes the events at the playhead's own time, so those are not counted.
	at, events := eval[int64](p.tab, playheadJS)*1000, 0
	for _, r := range runScenario(t, p.savedText(fmt.Sprintf("until %dms", at/1000))).Log.Records {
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
	r := runScenario(t, playScenario(t, seventh+hourOfActions(0)+hourOfActions(3600), 7_200_000))
	require.Less(t, len(r.Log.Records), scenario.MaxEvents)
	require.Greater(t, len(r.Judge.Chosen()), 1000)
	runScenario(t, playScenario(t, "", 7_200_000))
}

func TestPlayScreenOffersANewClusterOnReachingALimit(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	text := playScenario(t, "", midWriteMs)
	full := text + "about " + strings.Repeat("x", 64_980-len(text)) + "\n"
	for limit, text := range map[string]string{"events": playScenario(t, "", 36e6), "text": full} {
		t.Run(limit, func(t *testing.T) {
			p := openPlay(t, desktop, playLink(t, text))
			p.tap(serverShape("S2"))
			p.awaitText(".limit", "has reached the limit")
			p.awaitRole("S2", "follower")
			p.tap(playControl("Start a new cluster"))
			p.wait(`!document.querySelector(".limit") && location.hash === "#play"`)
			p.tap(serverShape("S2"))
			p.awaitRole("S2", "stopped")
		})
	}
}

func TestPlayScreenPausesInAHiddenTab(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openPlay(t, desktop, "")
	p.setHidden(true)
	// The hidden page must stop sending requests to the core. Allow one, which may already have
	// been scheduled. A running cluster would send many.
	require.LessOrEqual(t, eval[int](p.tab, `new Promise((done) => {
		let asked = 0;
		const post = Worker.prototype.postMessage;
		Worker.prototype.postMessage = function (...what) { asked++; post.apply(this, what) };
		setTimeout(() => done(asked), 500);
	})`), 1)
	at := eval[int](p.tab, playheadJS)
	p.setHidden(false)
	p.wait(fmt.Sprint(playheadJS, " > ", at+100))
}

func TestDamagedPlayLinkSaysSoAndStartsANewCluster(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	link := playLink(t, playScenario(t, "", midWriteMs))
	for damage, bad := range map[string]string{
		"cut": link[:40] + link[50:], "nonsense": playLink(t, "protocol nonsense\n"),
	} {
		t.Run(damage, func(t *testing.T) {
			p := openPlay(t, desktop, bad)
			p.awaitToast("This link cannot be opened")
			p.awaitRole("S1", "leader")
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
	p := pausedPlay(t, desktop)
	p.reduceMotion()
	const place = `document.querySelector(".message").getAttribute("transform")`
	p.typeText("5")
	p.awaitRole("S5", "stopped")
	before := eval[string](p.tab, place)
	p.typeText(kb.ArrowLeft)
	p.wait(fmt.Sprint(playheadJS, " < ", midWriteMs))
	require.Equal(t, before, eval[string](p.tab, place), "a message stands still on its link")

	p.typeText("m")
	p.wait(`document.activeElement === ` + playControl("Drop"))
	p.typeText(kb.Enter)
	p.awaitText(".says", "is lost.")
	p.do(playControl("Cut the link between S1 and S2") + ".focus()")
	p.typeText(kb.Tab + kb.Enter)
	p.savedText("cut S1 <-> S3")
}

func TestPlayScreenAdaptsToTheWindowAndPassesAccessibilityAudit(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for _, v := range []viewport{desktop, smallPhone} {
		p := pausedPlay(t, v)
		if v.width == desktop.width {
			require.Greater(t, eval[float64](p.tab, `[".cluster-view", ".narration"]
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
		p.wait(playControl("Drop"))
		require.Empty(t, p.accessibilityViolations(), "%v", v)
		ink := eval[string](p.tab, `getComputedStyle(document.body).color`)
		v.dark = true
		require.NoError(t, chromedp.Do(p.ctx, p.emulateViewport(v)))
		p.wait(`getComputedStyle(document.body).color !== "` + ink + `" &&
			!document.getAnimations().length`)
		require.Empty(t, p.accessibilityViolations(), "%v", v)
	}
}

func TestClusterFitsItsBoxWithoutWaitingForTheCore(t *testing.T) {
	t.Parallel()
	p := pausedPlay(t, desktop)
	p.do(`Worker.prototype.postMessage = () => {}`)
	const drawnWidth = `document.querySelector(".cluster-view").viewBox.baseVal.width`
	before := eval[float64](p.tab, drawnWidth)
	require.NoError(t, chromedp.Do(p.ctx, p.emulateViewport(smallPhone)))
	p.wait(fmt.Sprint(drawnWidth, " < ", before/2))
}

func TestHeaderNavigatesBetweenPlayLearnAndWorkbench(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := pausedPlay(t, desktop)
	p.tap(serverShape("S2"))
	p.awaitRole("S2", "stopped")
	p.leaveBy(playControl("Learn"))
	p.wait(`location.hash === "#paxos.order"`)
	p.awaitText("#top [aria-current]", "Learn")
	p.tap(`document.querySelector("#top [href='#new']")`)
	p.awaitText("#top [aria-current]", "New")
	p.leaveBy(`document.querySelector("#top [href='#play']")`)
	p.awaitRole("S1", "leader")
	p.openMore()
	p.leaveBy(playControl("Open in the workbench"))
	p.awaitText("h1", "Five servers, one log")
	p.wait(fullyVisible(".tabs"))
}

// leaveBy taps a control that reloads the page, and waits for the new page.
func (p playTab) leaveBy(element string) {
	p.t.Helper()
	p.reloadBy(func() { p.tap(element) })
}

// reloadBy calls a function that makes the page reload, and waits for the new page.
func (p playTab) reloadBy(leave func()) {
	p.t.Helper()
	p.do("window.old = true")
	leave()
	require.Eventually(p.t, func() bool {
		// While the page is being replaced, it cannot answer.
		fresh, err := chromedp.Run(p.ctx,
			chromedp.Evaluate[bool](`!window.old && document.readyState === "complete"`))
		return err == nil && fresh
	}, waitLimit, waitLimit/1000)
}

// openPlayOffline visits Play on a static site, takes the site down, and opens Play again.
func openPlayOffline(t *testing.T) playTab {
	t.Helper()
	host := serveStatic(t, makeSite(t), networkProfile{})
	p := playTab{navigate(t, desktop, host.URL, ""), desktop}
	p.tap(playControl("Pause")) // a running cluster would only use CPU time during the wait
	p.wait(`navigator.serviceWorker.controller`)
	host.setHandler(dropConnection)
	p.leaveBy(playControl("Synod, start page"))
	return p
}

func TestPlayScreenWorksOfflineAfterTheFirstVisit(t *testing.T) {
	t.Parallel()
	p := openPlayOffline(t)
	p.tap(serverShape("S1"))
	p.awaitRole("S1", "stopped")
}

func TestLazilyLoadedViewsOfThePlayScreenWorkOffline(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openPlayOffline(t)
	p.tap(serverShape("S1"))
	p.awaitRole("S1", "stopped")

	p.startStep("Make the logs disagree")
	p.openMore()
	p.tap(playControl("Compare logs"))
	p.wait(`document.querySelector(".log-table .chosen")`)
	p.choose("S3", "Time out now")
	p.awaitRole("S3", "candidate")
	clip, _ := p.export(desktop, clipEntry)
	decodeClip(t, clip)
}
