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
			p.wait(fullyVisible("header [href='#workbench']"))
		}
		play.tap(shareButton)
		play.wait(fullyVisible(".menu"))
		require.Empty(t, play.accessibilityViolations())
	}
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
