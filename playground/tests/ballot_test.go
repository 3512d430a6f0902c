package tests

import (
	"fmt"
	"regexp"
	"strconv"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"
)

const exerciseIdle = `document.querySelector(".exercise[aria-busy=false]")`

// clickDecision clicks a button of the ballot exercise, and waits until the decision has been
// checked.
func (p *tab) clickDecision(v viewport, label string) {
	p.t.Helper()
	p.tap(v, fmt.Sprintf(`[...document.querySelectorAll(".exercise button:enabled")]
		.find((b) => b.textContent.trim() === %q)`, label))
	p.wait(exerciseIdle)
}

// startBallot enters a ballot number with the keyboard.
func (p *tab) startBallot(v viewport, number string) {
	p.t.Helper()
	p.tap(v, `document.querySelector(".exercise input")`)
	p.do(`document.activeElement.select()`)
	require.NoError(p.t, chromedp.Do(p.ctx, chromedp.KeyEvent(number+kb.Enter)))
	p.do("")
	p.wait(exerciseIdle)
}

// awaitMajority waits for replies until three different acceptors have done what the verb says.
func (p *tab) awaitMajority(v viewport, verb string) {
	p.t.Helper()
	senders := fmt.Sprintf(`new Set([...document.querySelectorAll(".inbox li")]
		.map((li) => li.textContent).filter((text) => text.includes(%q))).size`, verb)
	for eval[int](p, senders) < 3 {
		p.clickDecision(v, "Wait for a reply")
		require.Empty(p.t, p.text(".objection"))
	}
}

// runBallot solves the exercise, using only the text on the screen.
func (p *tab) runBallot(v viewport) {
	p.t.Helper()
	p.startBallot(v, "30")
	p.awaitMajority(v, "promises")
	p.clickDecision(v, "Start phase 2")
	value, highest := "fee", 0
	report := regexp.MustCompile(`the (\w+) from ballot (\d+)`)
	for _, vote := range report.FindAllStringSubmatch(p.text(".inbox"), -1) {
		if ballot, _ := strconv.Atoi(vote[2]); ballot > highest {
			value, highest = vote[1], ballot
		}
	}
	p.clickDecision(v, "The "+value)
	p.awaitMajority(v, "accepts")
	p.settle()
	require.Empty(p.t, p.text("#nodes .decision"), "the picture must not give the answer away")
	p.clickDecision(v, "It is chosen")
	p.awaitText("#nodes .decision", value)
}

func TestBallotExerciseCountsAsPassedOnlyWithoutMistakes(t *testing.T) {
	t.Parallel()
	v := desktop
	p := open(t, v, "#paxos.your-ballot")
	p.clickDecision(v, "Start the exercise")
	p.startBallot(v, "31")
	p.awaitText(".objection", "belongs to Ann")
	p.startBallot(v, "3")
	p.awaitText(".objection", "would refuse ballot 3")
	require.Equal(t, "?", p.text(detailsOf("Oslo")))
	require.Empty(t, p.accessibilityViolations())
	p.runBallot(v)
	p.awaitText(".exercise", "2 mistakes")
	require.Empty(t, p.text(".goal"))
	p.wait(`document.activeElement.closest(".exercise")`)

	p.clickDecision(v, "Another one")
	p.awaitText(detailsOf("Oslo"), "?")
	p.runBallot(v)
	p.awaitText(".goal", "without a mistake")

	p.reload()
	p.awaitText(".exercise", "The picture shows an earlier attempt.")
	p.wait(`document.querySelector(".contents .finished[aria-current]")`)
	p.clickDecision(v, "Try the same situation")
	p.awaitText(".exercise", "Step 1 of 4")
}
