package tests

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

const voteAnswer = ".vote-answer"

// typeVote clicks into an acceptor's column of the table of last votes, and types its vote.
func (p *tab) typeVote(acceptor, ballot, value string) {
	for field, text := range map[string]string{"Ballot": ballot, "Value": value} {
		p.clickOn(fmt.Sprintf(`document.querySelector('[aria-label="%s of %s"]')`, field, acceptor))
		p.typeText(text)
	}
}

func TestTypedVotesGetARunThatCanBeContinued(t *testing.T) {
	t.Parallel()
	p := openShared(t, desktop, "#new")
	p.typeVote("A1", "1", "x")
	p.typeVote("A2", "3", "x")
	p.typeVote("A3", "4", "y z")
	p.requireNotBlank("votes-typed.png")
	p.click(".vote-form", "Can this happen?")
	p.awaitText("h1", "Can the acceptors have these last votes?")
	p.awaitText(voteAnswer, "Yes, these votes are possible.")
	p.awaitText(voteAnswer, "Ballot 2: ")
	p.wait(`document.activeElement.matches(".vote-answer [role=status]")`)
	require.Empty(t, p.accessibilityViolations())
	p.requireNotBlank("votes-yes.png")

	// The answer applies only to the votes that were asked about.
	p.clickOn(element(`[aria-label="Value of A1"]`))
	p.typeText("x")
	p.awaitText(voteAnswer, "You have changed the votes.")
	require.NotContains(t, p.text(voteAnswer), "Yes")
	eval[bool](p, `document.execCommand("delete")`)

	p.click(voteAnswer, "Open this run")
	p.awaitText("h1", "A run from a question about votes")
	p.settle()
	p.requireNotBlank("votes-run.png")
	p.click("#story", "Continue from here")
	p.awaitChange()
	events := p.eventCount()
	p.change(desktop, firstDeliveryJS)
	require.Greater(t, p.eventCount(), events)
}

func TestTypedVotesSurviveAChangeOfTheRules(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, "#new")
	p.typeVote("A1", "4", "x")
	p.clickOn(`document.querySelector("#story summary")`)
	p.clickOn(`document.querySelector("#story input[type=checkbox]")`)
	p.awaitText("#story", "teaching model")
	p.settle()
	require.Equal(t, "4x", eval[string](p,
		`[...document.querySelectorAll(".vote-form input")].map((e) => e.value).join("")`))
}

func TestPhoneAsksAboutMoreAcceptorsAndSharesTheReason(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, phone, "#new")
	p.click(".vote-form", "Add an acceptor")
	p.awaitText(".vote-form", "A4")
	p.typeVote("A1", "1", "x")
	p.typeVote("A2", "2", "y")
	p.typeVote("A4", "3", "")
	p.requireNotBlank("votes-typed-phone.png")

	// Half a vote is not a question.
	p.click(".vote-form", "Can this happen?")
	p.wait(`document.activeElement.ariaLabel === "Value of A4"`)
	p.typeText("z")
	p.click(".vote-form", "Can this happen?")
	p.awaitText(voteAnswer, "No, Paxos never ends up with these votes.")
	p.settle()

	recipient := openShared(t, phone, eval[string](p, `location.hash`))
	recipient.awaitText(".about", "A4 last voted for z in ballot 3. A3 has never voted.")
	recipient.awaitText(voteAnswer, "A1, A3 and A4 would force x")
	require.Empty(t, recipient.accessibilityViolations())
	recipient.requireNotBlank("votes-no-phone.png")
}

func TestOutcomeDoesNotCoverTheButtonsOfARunWithSevenAcceptors(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, viewport{width: 1280, height: 800}, linkOf(t, []byte("protocol paxos\nproposers P1 P2\n"+
		"acceptors A1..A7\nexplore votes (1,apple) (2,banana) (3,cherry) none (4,apple) (5,banana) none\n")))
	p.click(voteAnswer, "Open this run")
	p.awaitText("h1", "A run from a question about votes")
	p.settle()
	p.click("#story", "Continue from here")
	p.awaitText(".ending", "So far")
	p.wait(fullyVisible(".next-moves > :nth-child(2 of .delivery)"))
}

// These are the hardest known votes of seven acceptors; see core/internal/votes.
func TestSevenAcceptorsAreAnsweredInThePage(t *testing.T) {
	testenv.Soak(t)
	dark := desktop
	dark.dark = true
	p := openShared(t, dark, linkOf(t, []byte("protocol paxos\nproposers P1 P2\nacceptors A1..A7\n"+
		"explore votes (1,w) (101,z) (201,y) (202,y) (203,y) (303,w) none\n")))
	p.awaitText(voteAnswer, "A7")
	p.typeVote("A7", "403", "w")

	start := time.Now()
	p.click(".vote-form", "Can this happen?")
	p.awaitText(voteAnswer, "Ballot 403: ")
	t.Log("the answer took", time.Since(start))
	require.Contains(t, p.text(voteAnswer), "Only y or w can still be chosen.")
	p.requireNotBlank("votes-seven.png")
}

func TestInspectorListsEveryEntryOfAPromise(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, linkOf(t, []byte(`protocol multi-paxos
servers S1 S2 S3
clients C1
schedule by-hand
S1 leads
deliver all prepare
deliver all promise
C1 sends A B
deliver all request
S2 leads
deliver prepare S2 -> S1
`)))
	p.click("#story", "Open in the workbench")
	p.click("body", "Inspect")
	p.awaitText("body", "accepted in slot 1")
	p.awaitText("body", "accepted in slot 2")
}
