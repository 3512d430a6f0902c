package tests

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestInvariantBadgeExplainsTheInvariantAndItsViolation(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "#M-20")
	p.wait(`document.querySelector(".chip.later")`)
	p.do(`[...document.querySelectorAll(".chip")]
		.find((c) => c.textContent.includes("order")).click()`)
	p.awaitText(".meaning", "all servers execute in the same order")
	p.press(".meaning", "Why?")
	p.awaitText(".focus", "S2 executes m2")
	p.awaitText(".focus", "S1 crashes")
	require.NotContains(t, p.text(".focus"), "reply")
	require.Empty(t, p.accessibilityViolations())
	p.press(".focus", "Show everything")

	p.press("#panel", "Follow this value")
	p.awaitText(".focus", "Following m2")
	require.NotContains(t, p.text(".focus"), "m1 ")
}

func TestViolationExplanationListsAnEarlierVoteAndTheWholeQuorum(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "#B-14")
	p.clickOn(`[...document.querySelectorAll(".chip")]
		.find((c) => c.textContent.includes("chosen-once"))`)
	// Wait for the explanation. It appears after the button does, and moves the button.
	p.wait(textOf(".meaning p") + `.match(/: [^…]/)`)
	p.click(".meaning", "Why?")
	for _, step := range []string{"a3 accepts v0", "a2 accepts v1", "a3 accepts v1"} {
		p.awaitText(".focus", step)
	}
}

func TestExplanationPanelPaginatesALongHistory(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "#B-08")
	p.dispatchKey("End")
	p.dispatchKey("ArrowLeft")
	p.click("#story", "Why?")
	p.wait(`document.querySelectorAll(".focus li").length === 40`)
	p.clickOn(`document.querySelector(".focus > button")`)
	p.wait(`document.querySelectorAll(".focus li").length > 40`)
}

func TestBallotViewShowsQuorumsAndLogViewShowsEmptySlots(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for _, v := range []viewport{desktop, {390, 844, true}} {
		p := open(t, v, "#K-26")
		p.dispatchKey("End")
		p.press(".views", "Ballots")
		p.awaitText(".ballots .chosen", "chosen by a quorum")
		p.awaitText(".ballots", "reported 10: a")
		require.Empty(t, p.accessibilityViolations())
	}
	p := open(t, desktop, "#B-26")
	p.dispatchKey("End")
	p.press(".views", "Log")
	p.wait(`document.querySelectorAll(".log-table td.blank").length`)
	require.Empty(t, p.accessibilityViolations())
}
