package tests

import (
	"fmt"
	"math"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestEveryScreenHasTheSameHeader(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const places = `[".mark", ".screens", ".theme-button", ".share"].map((part) =>
		Math.round(document.querySelector("header " + part).getBoundingClientRect().x))`
	for _, v := range []viewport{desktop, shortPhone} {
		play := pausedPlay(t, v)
		for _, screen := range []string{"#learn", "#workbench"} {
			p := open(t, v, screen)
			require.Equal(t, eval[[]int](play.tab, places), eval[[]int](p, places), screen)
			p.wait(fullyVisible("header [href='#new']"))
		}
		play.tap(shareButton)
		play.wait(fullyVisible(".menu"))
		require.Empty(t, play.accessibilityViolations())
	}
}

// headerEntry returns an expression for a link or button of the header's navigation.
func headerEntry(name string) string {
	return `[...document.querySelectorAll(".screens :is(a, button)")]
		.find((e) => e.textContent.trim() === "` + name + `")`
}

func TestBestPartsAreOneClickFromTheFirstScreen(t *testing.T) {
	t.Parallel()
	requireBestParts(t, smallLaptop, address)
}

func TestBestPartsAreTwoTapsAwayOnAPhoneAndBesideARealCluster(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	cluster := serveFakeCluster(t, new(atomic.Int32))
	requireBestParts(t, viewport{360, 664, true}, address)
	requireBestParts(t, viewport{width: 360, height: 664}, cluster)
	requireBestParts(t, viewport{768, 1024, true}, cluster)
}

func requireBestParts(t *testing.T, v viewport, origin string) {
	t.Helper()
	for entry, result := range map[string]string{
		"Article":      "h1 + .lead",
		"Library":      "#library nav summary",
		"Break a rule": ".rule-list .check",
	} {
		p := navigateWith(t, v, origin, "", "")
		p.wait(element(".cluster-view"))
		if v.width <= 700 {
			p.tap(v, headerEntry("Explore"))
			require.Empty(t, p.accessibilityViolations())
		}

		// Leaving Play always loads another page, whereas leaving the cluster's overview may not.
		if origin == address || entry == "Article" {
			playTab{p, v}.leaveBy(headerEntry(entry))
		} else {
			p.tap(v, headerEntry(entry))
		}
		p.wait(fullyVisible(result))
	}
}

func TestLibraryOpensAScenarioAsAPageToRead(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, "#library")
	require.Empty(t, p.accessibilityViolations())
	p.openEntry("B-14")
	require.True(t, eval[bool](p, readingJS))

	p.tap(desktop, headerEntry("Learn"))
	p.wait(element(".lesson"))
	p.openLibrary()
	p.openEntry("M-04")
	require.True(t, eval[bool](p, readingJS))

	p.openLibrary()
	p.click("#library", "New")
	p.clickOn(element("dialog.begin li button"))
	p.wait(element(".panel.text"))
}

func TestGameIsPartOfLearn(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, phone, "#learn")
	p.tap(phone, namedButton("Play the game “Break it”"))
	p.awaitText(".game h1", "Two servers, no order")
	require.Equal(t, "Learn", p.text(".screens [aria-current]"))
}

func TestLessonAndWorkbenchShowClusterCaptionAndActionsOnAPhone(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for screen, action := range map[string]string{"#learn": ".question", "#workbench": ".asks"} {
		p := open(t, shortPhone, screen)
		p.wait(`document.querySelector(".cluster-view")`)
		for _, part := range []string{".cluster-view", ".happening", action, ".keys"} {
			require.True(t, eval[bool](p, "!!"+fullyVisible(part)), "%s in %s", part, screen)
		}
		p.tap(shortPhone, `document.querySelector("#nodes .disc")`)
		p.wait(menuEntry("Crash"))
	}
}

func TestFirstScreensAreNotCutOff(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const linksFit = `((n) => n.scrollWidth <= n.clientWidth)(document.querySelector(".screens"))`
	for screen, last := range map[string]string{
		"#learn": ".answers li:last-child", "#workbench": "#detail .picker"} {
		p := open(t, phone, screen)
		require.True(t, eval[bool](p, linksFit), screen)
		require.True(t, eval[bool](p, "!!"+fullyVisible(last)), screen)
	}

	p := openAt(t, phone, serveFakeCluster(t, new(atomic.Int32)), "#learn")
	p.wait(`document.querySelector('.screens [href="#cluster"]')`)
	require.True(t, eval[bool](p, linksFit), "with a link to the cluster")

	p = open(t, viewport{width: 1366, height: 768}, "#workbench")
	require.True(t, eval[bool](p, "!!"+fullyVisible("#legend .key")))
	require.True(t, eval[bool](p, `((time) => time.getBoundingClientRect().right <=
		time.nextElementSibling.getBoundingClientRect().left)(document.querySelector(".when"))`),
		"every line of the caption starts to the right of its time")
}

func TestWorkbenchDefaultsToThePaxosNotationOfTheLessons(t *testing.T) {
	t.Parallel()
	const notation = `document.querySelector("[aria-label=Notation]").value`
	p := open(t, desktop, "#workbench")
	require.Equal(t, "lamport", eval[string](p, notation))
	p.awaitText(".key", "promise")
	p.openEntry("K-15") // its description mentions n_h and v_a
	require.Equal(t, "karp", eval[string](p, notation))
	for _, link := range [][2]string{{"#T-08", "marshall"}, {"#T-08&view=inspect-eth", "eth"}} {
		p.do(`location.hash = "` + link[0] + `"`)
		p.wait(notation + ` === "` + link[1] + `"`)
		p.settle()
	}

	p.openEntry("B-14")
	p.clickOn(`document.querySelector(".chip[title^=chosen-once]")`)
	p.awaitText(".meaning", "two values were chosen")
	p.click(".meaning", "Why?")
	p.awaitText(".path", "promises ballot")
	require.NotRegexp(t, `\b(number|round)\b`, p.text(".path")+p.text(".meaning"))
}

func TestLegendListsOnlyWhatIsOnScreen(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, linkOf(t, []byte(playScenario(t, "at 20500ms crash S1\n", 60_000))))
	p.dispatchKey("Home")
	p.awaitText(".key", "prepare")
	p.awaitText(".key li:has(.hue1)", "started by S1")
	p.dispatchKey("End")
	p.awaitText(".key li:has(.hue2)", "started by S2") // as in Play
	require.NotRegexp(t, "prepare|crashes|by S1", p.text(".key"))
}

func TestNoLabelOverlapsAnother(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	played := linkOf(t, []byte(playScenario(t, "at 20500ms crash S1\n", 40_000)))
	for _, v := range []viewport{desktop, phone} {
		for _, link := range []string{played, "#K-15"} {
			p := open(t, v, link)
			for step := 1; step <= 8; step++ {
				p.do(fmt.Sprintf(`const s = document.querySelector(".scrub input");
					s.value = s.max * %d / 8; s.dispatchEvent(new Event("input"))`, step))
				labels := eval[[]paintedText](p, diagramTextsJS)
				for i, a := range labels {
					for _, b := range labels[:i] {
						apart := a.From >= b.To || b.From >= a.To || math.Abs(a.Y-b.Y) >= 11
						require.True(t, apart, "%v overlaps %v at width %d", a, b, v.width)
					}
				}
			}
		}
	}
}
