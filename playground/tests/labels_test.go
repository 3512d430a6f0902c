package tests

import (
	"strings"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// crowdedRun leaves six messages of each of two ballots in flight.
const crowdedRun = `protocol textbook quorum=2
proposers P1 P2
acceptors A1 A2 A3 A4
schedule by-hand
P1 proposes tea
deliver prepare P1 -> A1 A2
deliver all promise
deliver accept P1 -> A1 A2
P2 proposes milk
deliver prepare P2 -> A3 A4
deliver all promise
deliver accept P2 -> A3 A4
expect breaks chosen-once
expect A1 is down
`

const (
	labelsJS = `[...document.querySelectorAll("#nodes .message:not(.peek *) text")].map((e) => e.textContent)`
	// overlapsJS counts the pairs of labels that overlap.
	overlapsJS = `[...document.querySelectorAll("#nodes .pill")].map((e) => e.getBoundingClientRect())
		.flatMap((a, i, all) => all.slice(i + 1).filter((b) =>
			Math.min(a.right, b.right) - Math.max(a.left, b.left) > 3 &&
			Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 3)).length`
)

func TestCrowdedRunLabelsItsNewestBallotAndTheMessageThatIsPointedAt(t *testing.T) {
	t.Parallel()
	for _, v := range []viewport{phone, lowLaptop} {
		p := openShared(t, v, linkOf(t, []byte(crowdedRun)))
		p.wait(element(".faint.older"))
		labels := eval[[]string](p, labelsJS)
		require.Equal(t, 6, eval[int](p, labelsJS+`.filter((l) => l.includes("(2")).length`), labels)
		require.Equal(t, 12-len(labels), eval[int](p, `document.querySelectorAll(".faint").length`))
		require.Zero(t, eval[int](p, overlapsJS), labels)

		// The keyboard reaches the dot through its button.
		label := p.text(".faint.older title")
		p.do(`const { sends } = ` + element(".faint.older") + `.dataset;
			[...document.querySelectorAll("button[data-sends]")]
				.findLast((b) => b.dataset.sends.split(" ").includes(sends)).focus()`)
		p.awaitText(".peek", label)
		require.Equal(t, labels, eval[[]string](p, labelsJS))
		p.do("document.activeElement.blur()")
		p.wait("!" + element(".peek"))
		if v == phone {
			continue
		}

		place := p.middleOf(element(".faint.older .dot"))
		hover := chromedp.MouseEvent(input.DispatchMouseEventTypeMouseMoved, place[0], place[1])
		require.NoError(t, chromedp.Do(p.ctx, hover))
		p.awaitText(".peek", label)
		require.Empty(t, p.accessibilityViolations())
	}
}

func TestNewestBallotIsTheOneThatBeganLast(t *testing.T) {
	t.Parallel()
	const text = "protocol paxos\nproposers P1 P2\nacceptors A1..A5\nschedule by-hand\n" +
		"P2 proposes milk\nP1 proposes tea\nexpect chosen tea\n"
	p := openShared(t, phone, linkOf(t, []byte(text)))
	p.wait(labelsJS + `.filter((label) => label === "prepare(1)").length === 5`)
	require.Zero(t, eval[int](p, overlapsJS))
}

func TestPlayLabelsOneVoteOfEachFollower(t *testing.T) {
	t.Parallel()
	// Each follower has answered both the accept and a heartbeat.
	p := openPlay(t, desktop, playLink(t, playScenario(t, "", 19_400)))
	p.wait(element(".pulse"))
	require.Equal(t, 4, eval[int](p.tab, `[...document.querySelectorAll(".message text")]
		.filter((label) => label.textContent === "accepted").length`))
}

// crowdedDetailsJS lists the texts beside different nodes that overlap.
const crowdedDetailsJS = `[...document.querySelectorAll(".beside :is(text, rect)")]
	.flatMap((e, i, all) => all.slice(i + 1).filter((other) => {
		const [a, b] = [e, other].map((part) => part.getBoundingClientRect());
		return e.closest(".beside") !== other.closest(".beside") &&
			Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 &&
			Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 3;
	}).map((other) => e.textContent + " and " + other.textContent))`

func TestLabelsOfSixServersStayApartOnAPhone(t *testing.T) {
	t.Parallel()
	// A step from the list plays until it is paused, so the server would join at a varying moment.
	step := strings.Replace(playScenario(t, "", midWriteMs),
		"title Five servers, one log", "title Add a sixth server", 1)
	p := openPlay(t, smallPhone, playLink(t, step))
	p.awaitText(".instruction h2", "Add a sixth server")
	p.tap(suggestionJS)
	// The condition is evaluated in every frame of the running cluster.
	p.do("window.piles = []")
	pills := strings.NewReplacer("#nodes ", "", "> 3", "> 5").Replace(overlapsJS)
	p.playUntil(`(` + pills + ` && piles.push("messages"), piles.push(...` + crowdedDetailsJS + `), ` +
		endingJS + ` && ` + playheadJS + ` > 30000)`)
	require.Empty(t, eval[[]string](p.tab, "[...new Set(piles)]"))
}
