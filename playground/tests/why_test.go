package tests

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestInvariantBadgeExplainsTheInvariantAndItsViolation(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desk, "#M-20")
	p.wait(`document.querySelector(".chip.later")`)
	p.do(`[...document.querySelectorAll(".chip")]
		.find((c) => c.textContent.includes("order")).click()`)
	p.shows(".meaning", "all servers execute in the same order")
	p.press(".meaning", "Why?")
	p.shows(".focus", "S2 executes m2")
	p.shows(".focus", "S1 crashes")
	require.NotContains(t, p.text(".focus"), "reply")
	require.Empty(t, p.axe())
	p.press(".focus", "Show everything")

	p.press("#panel", "Follow this value")
	p.shows(".focus", "Following m2")
	require.NotContains(t, p.text(".focus"), "m1 ")
}

func TestViolationExplanationListsAnEarlierVoteAndTheWholeQuorum(t *testing.T) {
	t.Parallel()
	p := open(t, desk, "#B-14")
	p.clickOn(`[...document.querySelectorAll(".chip")]
		.find((c) => c.textContent.includes("chosen-once"))`)
	// Wait for the explanation. It appears after the button does, and moves the button.
	p.wait(textOf(".meaning p") + `.match(/: [^…]/)`)
	p.click(".meaning", "Why?")
	for _, step := range []string{"a3 accepts v0", "a2 accepts v1", "a3 accepts v1"} {
		p.shows(".focus", step)
	}
}

func TestExplanationPanelPaginatesALongHistory(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desk, "#B-08")
	p.key("End")
	p.key("ArrowLeft")
	p.click("#story", "Why?")
	p.wait(`document.querySelectorAll(".focus li").length === 40`)
	p.clickOn(`document.querySelector(".focus > button")`)
	p.wait(`document.querySelectorAll(".focus li").length > 40`)
}

func TestBallotViewShowsQuorumsAndLogViewShowsEmptySlots(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for _, v := range []view{desk, {390, 844, true}} {
		p := open(t, v, "#K-26")
		p.key("End")
		p.press(".views", "Ballots")
		p.shows(".ballots .chosen", "chosen by a quorum")
		p.shows(".ballots", "reported 10: a")
		require.Empty(t, p.axe())
	}
	p := open(t, desk, "#B-26")
	p.key("End")
	p.press(".views", "Log")
	p.wait(`document.querySelectorAll(".grid td.hole").length`)
	require.Empty(t, p.axe())
}
