package tests

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAPropertyExplainsItselfAndSaysWhy(t *testing.T) {
	t.Parallel()
	p := open(t, desk, "#M-20")
	p.wait(`document.querySelector(".chip.later")`)
	p.do(`[...document.querySelectorAll(".chip")]
		.find((c) => c.textContent.includes("order")).click()`)
	p.shows(".meaning", "all servers execute in the same order")
	p.press(".meaning", "Why?")
	p.shows(".focus", "S2 executes m2")
	require.NotContains(t, p.text(".focus"), "reply")
	require.Empty(t, p.axe())
	p.press(".focus", "Show everything")

	p.press("#panel", "Follow it")
	p.shows(".focus", "Following m2")
	require.NotContains(t, p.text(".focus"), "m1 ")
}

func TestBallotsAndLogAreReadOffABoard(t *testing.T) {
	t.Parallel()
	for _, v := range []view{desk, {390, 844, true}} {
		p := open(t, v, "#K-26")
		p.key("End")
		p.press(".views", "Ballots")
		p.shows(".ballots .chosen", "chosen by a quorum")
		p.shows(".ballots", "told 10: a")
		require.Empty(t, p.axe())
	}
	p := open(t, desk, "#B-26")
	p.key("End")
	p.press(".views", "Log")
	p.wait(`document.querySelectorAll(".grid td.hole").length`)
	require.Empty(t, p.axe())
}
