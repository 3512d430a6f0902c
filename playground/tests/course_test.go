package tests

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/playground/lessons"
)

const contentsJS = `document.querySelector(".contents summary")`

// entryJS returns an expression for the entry with a text, in the list that a selector matches.
func entryJS(list, text string) string {
	return fmt.Sprintf(`[...document.querySelectorAll("%s .entry")]
		.find((e) => e.textContent.includes(%q))`, list, text)
}

func TestContentsLeadToThePagesOfTheCourseAndToTheOptionalPaths(t *testing.T) {
	t.Parallel()
	v := shortPhone
	p := open(t, v, "#learn")
	p.awaitText(".trail", "The course")
	require.LessOrEqual(t, eval[int](p, `[...document.querySelectorAll(
		".lesson :is(button, a, summary)")].filter((e) => e.checkVisibility()).length`), 12)

	p.tap(v, contentsJS)
	require.Empty(t, p.accessibilityViolations())
	p.tap(v, entryJS(".contents", "Run a ballot yourself"))
	p.awaitText("h1", "Run a ballot yourself")
	p.tap(v, control("Choose another path"))
	p.wait(fullyVisible(".contents h2"))
	p.tap(v, entryJS(".contents", "Consistent reads"))
	p.awaitText(".trail", "Optional: Consistent reads")
}

func TestEveryPageOfRelease04OpensAndKeepsItsProgress(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	paths, err := lessons.All()
	require.NoError(t, err)
	byName := map[string]lessons.Path{}
	for _, path := range paths {
		byName[path.Name] = path
	}
	released, err := os.ReadFile("../lessons/testdata/8c8f619f-pages.txt")
	require.NoError(t, err)

	p := open(t, desktop, "#paxos.raft")
	for _, address := range strings.Fields(string(released)) {
		name, part, _ := strings.Cut(address, ".")
		page, _ := byName[name].Find(part)
		// The page replaces an old address with the current one.
		p.do(`location.hash = "#` + address + `"`)
		p.wait(fmt.Sprintf(`%s === %q && location.hash.endsWith(%q)`,
			textOf("h1"), page.Title, "."+page.Name))
	}

	var finished []string
	for line := range strings.Lines(string(released)) {
		finished = append(finished, "#"+strings.Fields(line)[0])
	}
	p.do(`localStorage.setItem("synod-met", "` + strings.Join(finished, " ") + `")`)
	p.reload()
	p.do(`location.hash = "#paxos"`)
	p.wait(`location.hash === "#paxos.raft"`)
	for _, path := range paths[1:] {
		require.Contains(t, eval[string](p, entryJS(".contents", path.Title)+".textContent"),
			fmt.Sprintf("%[1]d/%[1]d", len(path.Pages)))
	}
}

func TestProgressOnAMergedPageCountsForItsSuccessor(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "#workbench")
	p.do(`localStorage.setItem("synod-met", "#texts.disk-rule");
		localStorage.setItem("synod-page", "#texts.disk-rule")`)
	p.reload()
	p.tap(desktop, control("Learn"))
	p.wait(`location.hash === "#disks.promises"`)
	p.awaitText(".contents .finished[aria-current]", "Only the votes")
}

func TestPuzzleIsSolvedOnlyByTheRightNode(t *testing.T) {
	testenv.Smoke(t)
	t.Parallel()
	p := open(t, desktop, "#paxos.raft")
	p.preferReducedMotion()
	require.False(t, eval[bool](p, "!!"+highlightedJS))
	p.tap(desktop, nodeJS("Rome"))
	p.tap(desktop, menuEntry("Make this node lead"))
	p.tap(desktop, control("try again"))
	p.awaitText(".do", "Which of the two")
	p.settle()
	p.tap(desktop, nodeJS("Lima"))
	p.tap(desktop, menuEntry("Make this node lead"))
	p.awaitText(".goal", "Lima started with an empty log")
}

func TestLinkToASolvedPageLeavesItUnfinishedForTheRecipient(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	sender := open(t, desktop, "#paxos.raft")
	sender.preferReducedMotion()
	sender.tap(desktop, nodeJS("Lima"))
	sender.tap(desktop, menuEntry("Make this node lead"))
	sender.awaitText(".goal", "Lima started with an empty log")
	sender.wait(element(".contents .finished") + ` && document.body.dataset.address === "current"`)

	recipient := open(t, desktop, eval[string](sender, "location.hash"))
	recipient.awaitText(".goal", "Lima started with an empty log")
	require.Empty(t, recipient.text(".contents .finished"))
}

func TestFollowerReadShowsOneRoundTripBesideTwo(t *testing.T) {
	t.Parallel()
	const hopsJS = `[...document.querySelectorAll(".exchange")].map((e) =>
		[...e.querySelectorAll(".hop text")].map((t) => t.textContent).join(" "))`
	const twoTrips = "request forward read read readok readok index reply"
	v := shortPhone
	p := open(t, v, "#reads.follower")
	p.preferReducedMotion()
	p.awaitText(".two-diagrams", "waited")
	require.Equal(t, []string{twoTrips, ""}, eval[[]string](p, hopsJS))

	p.tap(v, answerOption(1))
	p.awaitText(".goal", "after 80 ms")
	require.Equal(t, []string{twoTrips, "request forward index reply"}, eval[[]string](p, hopsJS))
	require.True(t, eval[bool](p, `(([left, right]) => left.left >= 0 &&
		left.right <= right.left && right.right <= innerWidth)
		([...document.querySelectorAll(".exchange")].map((e) => e.getBoundingClientRect()))`))
	require.Empty(t, eval[[]string](p, overlappingLabelsJS))
	require.Empty(t, p.accessibilityViolations())
}

func TestViewInALogIsShownAsItsServers(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "#systems.views")
	p.preferReducedMotion()
	p.tap(desktop, answerOption(0))
	p.awaitText(".goal", "Only one view")
	require.Equal(t, "Rome+Lima", p.text(nodeDetailPart("Rome", ".cell text")))
}

func TestLibrarySearchFindsLessons(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "")
	for question, title := range map[string]string{
		"flexible paxos":    "How many promises are enough?",
		"Paxos Made Simple": "The moment of choice",
		"raft":              "How Paxos relates to Raft",
		"FLP":               "Duelling proposers",
	} {
		p.openLibrary()
		p.do(`const field = document.querySelector(".find input"); field.focus(); field.select()`)
		p.typeText(question)
		p.wait(fmt.Sprintf(`document.querySelector(".find input").value === %q`, question))
		if question == "flexible paxos" { // the title does not show why this lesson matches
			p.awaitText(".found small", "This is called Flexible Paxos.")
		}
		p.tap(desktop, entryJS(".found li:nth-child(-n+3)", title))
		p.awaitText("h1", title)
		p.settle()
	}
}
