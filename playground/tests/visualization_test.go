package tests

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/playground/lessons"
)

// nodeDetailPart returns the selector for a part of the block next to a node in the cluster view.
func nodeDetailPart(node, part string) string {
	return `#nodes .beside[data-node=` + node + `] ` + part
}

// goToLesson opens a lesson page in a tab that already shows the course.
func (p *tab) goToLesson(path lessons.Path, page lessons.Page) {
	p.t.Helper()
	p.do(`location.hash = "#` + path.Name + "." + page.Name + `"`)
	p.wait(fmt.Sprintf(`document.querySelector("h1").textContent === %q`, page.Title))
	p.settle()
}

// solveLesson gives the right answer on a lesson page, and makes its move.
func (p *tab) solveLesson(v viewport, page lessons.Page) {
	p.t.Helper()
	if q := page.Question; q != nil {
		right := slices.IndexFunc(q.Answers, func(a lessons.Answer) bool { return a.Right })
		p.tap(v, answerOption(right))
	}
	if page.Deed != "" {
		p.makeMove(v, page)
	}
	p.settle()
}

func TestConflictingQuorumsAfterADiskWipeGetDifferentColours(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "#disks.new-disk")
	p.preferReducedMotion()
	p.awaitText(nodeDetailPart("Rome", ".disk"), "deposit in 1")
	p.tap(desktop, answerOption(0))
	p.completeTask(desktop, "Crash and wipe the disk")
	p.awaitText(nodeDetailPart("Rome", ".disk.wiped"), "bonus in 2")
	p.awaitText("#nodes .decision.broken", "Oslo, Rome")
	p.awaitText("#nodes .decision.broken", "Rome, Lima")
	require.Equal(t, 2, eval[int](p, `new Set([...document.querySelectorAll("#nodes circle.tie")]
		.map((ring) => getComputedStyle(ring).stroke)).size`))
	require.Empty(t, p.accessibilityViolations())
}

func TestLessonsDisplayLeasesAndClusterMembership(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "#reads.lease")
	p.preferReducedMotion()
	p.awaitText(nodeDetailPart("Oslo", ".lease"), "holds lease")
	p.awaitText(nodeDetailPart("Lima", ".lease"), "granted to Oslo")
	p.tap(desktop, answerOption(0))
	p.completeTask(desktop, "Make this node lead")
	p.awaitText(detailsOf("Rome"), "candidate")

	p.do(`location.hash = "#members.replace"`)
	p.awaitText(nodeDetailPart("Oslo", ".cell"), "+Cairo −Lima")
	p.awaitText(detailsOf("Lima"), "not a member")
	p.awaitText("#nodes .roster", "Oslo, Rome, Cairo")
}

func TestWorkbenchLabelsAMembershipChangeInTablesAndDiagram(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const name = "members(−S5)"
	p := open(t, desktop, linkOf(t, []byte(playScenario(t, "at 18800ms members S1..S4\n", 30_000))))
	p.goTo(p.eventCount())
	p.clickOn(`[...document.querySelectorAll(".views button")].at(-1)`)
	p.awaitText(".log-table .members", "−S5")
	p.awaitText(".log-table", "no-op")
	p.clickOn(element(".log-table .members button"))
	p.awaitText(".happening", name)
	p.settle()
	require.Contains(t, p.diagramText(), name)
	p.clickOn(`document.querySelector(".views button")`)
	p.awaitText("table.state", name+" ")
	p.awaitText("table.state", "["+name+"]")
}

func TestBallotTableShowsBothValuesOfAReusedBallot(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "#texts.proposer-memory")
	p.preferReducedMotion()
	p.awaitText("table.ballots", "deposit chosen by a quorum")
	require.NotContains(t, p.text("table.ballots"), "fee")
	p.tap(desktop, answerOption(1))
	p.completeTask(desktop, "Deliver now")
	p.awaitText("table.ballots", "deposit chosen by a quorum")
	p.awaitText("table.ballots", "fee chosen by a quorum")
	require.Regexp(t, `deposit\s*fee`, p.text(".ballots td:nth-of-type(2)"), "Rome's votes")
}

func TestDiagramIsDisabledWhileAnExerciseHidesNodeState(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const diagram = `document.querySelector(".pictures button:last-child")`
	p := open(t, desktop, "#paxos.your-ballot")
	p.preferReducedMotion()
	p.clickDecision(desktop, "Start the exercise")
	p.wait(diagram + ".disabled")
	p.runBallot(desktop)
	p.tap(desktop, diagram)
	p.wait(`!document.querySelector("#nodes svg")`)
	p.clickDecision(desktop, "Another one")
	p.awaitText(detailsOf("Oslo"), "?")
}

// overlappingLabelsJS is an expression that lists the texts in the cluster view that overlap
// another text or message, and the messages whose text is partly under a node.
const overlappingLabelsJS = `(() => {
	const all = (selector) => [...document.querySelectorAll(".cluster-view " + selector)];
	const meet = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 &&
		Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > a.height / 4;
	const box = (element) => element.getBoundingClientRect();
	const outline = (text) => box(text.closest(".message")?.querySelector(".pill") ?? text);
	const texts = all("text:not(.hint *)");
	const pairs = texts.flatMap((a) => texts.filter((b) => a !== b && meet(box(a), outline(b)))
		.map((b) => a.textContent + " / " + b.textContent));
	const isUnder = (a, disc) => {
		const [x, y] = [disc.x + disc.width / 2, disc.y + disc.height / 2];
		return Math.hypot(Math.max(a.left - x, 0, x - a.right),
			Math.max(a.top - y, 0, y - a.bottom)) < disc.width / 2 - 2;
	};
	const covered = all(".message text").filter((text) =>
		all(".server .disc").some((disc) => isUnder(box(text), box(disc))) ||
		all(".client rect").some((client) => meet(box(text), box(client))));
	return [...pairs, ...covered.map((text) => text.textContent + " / a node")];
})()`

func TestMessagesDoNotOverlapOnThePausedPlayScreen(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openPlay(t, desktop, playLink(t, playScenario(t, "at 18800ms crash S1\n", 21_000)))
	p.wait(`document.querySelectorAll(".message").length > 1`)
	require.Empty(t, eval[[]string](p.tab, overlappingLabelsJS))

	p.reduceMotion()
	p.typeText(kb.ArrowLeft)
	p.wait(playheadJS + " < 21000")
	require.Greater(t, eval[int](p.tab, `document.querySelectorAll(".message").length`), 1)
	require.Empty(t, eval[[]string](p.tab, overlappingLabelsJS), "with reduced motion")
}

func TestLabelsDoNotOverlapInTheClusterViewOfAnyLesson(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	paths, err := lessons.All()
	require.NoError(t, err)
	for _, v := range []viewport{desktop, {shortPhone.width, shortPhone.height, true}} {
		t.Run(fmt.Sprint(v.width), func(t *testing.T) {
			t.Parallel()
			p := open(t, v, "#learn")
			p.preferReducedMotion()
			check := func(moment string) {
				if found := eval[[]string](p, overlappingLabelsJS); len(found) > 0 {
					t.Errorf("%s, at width %d: %q", moment, v.width, found)
				}
				if !eval[bool](p, clusterFitsJS) {
					t.Errorf("%s, at width %d: a label is cut off", moment, v.width)
				}
			}
			for _, path := range paths {
				for _, page := range path.Pages {
					p.goToLesson(path, page)
					check("before " + page.Name)
					p.solveLesson(v, page)
					check("after " + page.Name)
				}
			}
		})
	}
}
