package tests

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// flawedScenario is a scenario in which acceptors follow a flawed rule for accepting a proposal.
// The page opens it just before that rule leads to a violation.
const flawedScenario = "title Literal\nprotocol textbook accept=literal\nproposers P0 P1 P2\n" +
	"acceptors a1 a2 a3\nschedule by-hand\nP0 proposes v0 with 0\ndeliver prepare P0 -> a1 a2\n" +
	"deliver promise a1 a2 -> P0\nP1 proposes v1 with 1\ndeliver prepare P1 -> a1 a2\n" +
	"deliver promise a1 a2 -> P1\ndeliver accept P1 -> a2 a3\nopen here\nP2 proposes v2 with 2\n"

const safeScenario = "title Sound\nprotocol paxos\nproposers P1 P2\nacceptors A1\n" +
	"schedule by-hand\nP1 proposes red\ndeliver prepare P1 -> A1\nopen here\nrun\n"

func TestViolationSearchButtonFindsAndShowsACounterexample(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, linkOf(t, []byte(flawedScenario)))
	at, asked := p.position(), eval[string](p, `location.hash`)
	p.clickOn(checksSummary)
	p.click("#side", "Search from this moment")
	p.awaitShownAnswer("Yes, in")
	require.Contains(t, p.text("h1"), "The shortest way to break")
	require.Empty(t, p.accessibilityViolations())
	require.Greater(t, p.position(), at)
	require.Contains(t, p.text(".happening"), "violat")
	require.Equal(t, "1 of 1 expectations met", p.text(".expectations summary"))
	p.do(`history.back()`)
	p.awaitText("h1", "Literal")
	p.settle()
	require.Equal(t, asked, eval[string](p, `location.hash`))

	p = open(t, phone, linkOf(t, []byte(safeScenario)))
	p.clickOn(checksSummary)
	p.click("#side", "Search from this moment")
	p.awaitText(".doubt", "Left out: ")
	p.dispatchKey("ArrowRight")
	p.awaitText(".doubt", "Search from this moment") // the answer was about the previous position
}

func TestGameLevelCanBePlayedByTappingTheClusterView(t *testing.T) {
	t.Parallel()
	level, err := os.ReadFile("../levels/04-answered-and-died.synod")
	require.NoError(t, err)
	start, _, _ := strings.Cut(string(level), "explore ")
	p := open(t, shortPhone, linkOf(t, []byte(start)))
	ready := func(score string) {
		p.awaitText(".score", score)
		p.wait(`!document.querySelector(".moves[aria-busy=true], .scrub.running")`)
	}
	ready("0 steps")
	require.True(t, eval[bool](p, clusterFitsJS+"&&"+fullyVisible(".prompt")))
	p.tap(shortPhone, `document.querySelector("#nodes .pill")`)
	ready("1 step")
	p.tap(shortPhone, `document.querySelector("#nodes [aria-label*=' S1 '] .disc")`)
	p.tap(shortPhone, menuEntry("Crash S1"))
	ready("2 steps")
	require.NotContains(t, p.text(".game"), "does not allow")
	require.Contains(t, p.text(detailsOf("S1")), "down")
}

func TestGameLevelIsSolvedAndItsLinkReplaysIt(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	useClipboard(t)
	p := open(t, desktop, "#M-05") // this run violates the property of the first level
	p.openLibrary()
	p.click("#library", "Break itA game: twelve wrong rules, and Paxos")
	p.awaitText(".game h1", "Two servers, no order")
	p.settle()
	require.Empty(t, p.text(".levels .par, .levels .done"))
	p.click(".game", "Open in the workbench")
	p.clickOn(`document.querySelector(".moves summary")`)
	// The buttons change position after each step, so wait for the page before the next click.
	play := func(step, score string) {
		p.click(".game", step)
		p.awaitText(".score", score)
		p.wait(`!document.querySelector(".moves[aria-busy=true]")`)
		p.settle()
	}
	play("request Ann → S1", "1 step")
	// both servers can still execute the requests in the same order
	play("request Ben → S1", "2 steps")
	play("Undo", "1 step")
	require.Empty(t, p.accessibilityViolations())
	play("request Ben → S2", "2 steps")
	p.awaitText(".game", "Broken in 2 steps. An exhaustive search")
	p.settle()
	require.Empty(t, p.accessibilityViolations())
	require.Equal(t, "1", p.text(".levels .par"))

	p.click(".game", "Copy my solution")
	p.awaitToast("Copied")
	message, link, _ := strings.Cut(p.clipboardText(), "#")
	require.Contains(t, message, "I broke “Two servers, no order” in 2 steps. Par is 2.")
	other := open(t, viewport{390, 844, true}, "#"+link)
	require.Zero(t, other.position(), "it is there to be played")
	other.awaitText(".game", "Broken in 2 steps")
	require.Equal(t, p.text("#trace-hash"), other.text("#trace-hash"))
	require.Empty(t, other.accessibilityViolations())
	other.click(".score", "Start again")
	other.awaitText(".score", "0 steps")
	other.awaitText(".moves", "request Ben → S2")

	// An action from the inspector is not a legal move in the game.
	p.click(".game", "Next level")
	p.awaitText(".game h1", "A leader")
	p.settle()
	p.click("#side", "Crash")
	p.awaitText(".game", "a step that the level does not allow")
}
