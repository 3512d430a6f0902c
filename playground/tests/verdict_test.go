package tests

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/narrator"
)

func TestAnswerIsAboutTheProposersOnScreen(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, "#break")
	p.preferReducedMotion()
	p.change(desktop, ruleBox("phase 1"), namedButton("Proposers: one fewer"))

	// A single proposer can still replace its own value in a second ballot.
	p.tap(desktop, askButton)
	p.awaitShownAnswer(unsafeAnswer)
	require.Contains(t, p.text(".ending .cause"), wordsOf(narrator.SkipsPhase1, "P1"))
	require.NotContains(t, p.visibleText(), "P2")

	p.change(desktop, backToYourRun)
	p.awaitText(".answer", "There is 1 proposer. Of 3 acceptors, 2 must accept.")
	require.NotRegexp(t, "phase 1 reaches|must promise", p.text(".answer"))

	// The answer for one proposer does not stay on screen for two.
	p.change(desktop, namedButton("Proposers: one more"))
	require.Empty(t, p.text(".run-settings .answer"))
}

func TestSearchOfTheSettingsAddsTheDiskFaultThatARuleNeeds(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for _, option := range []string{"answers=early", "wiped=votes"} {
		p := openShared(t, desktop, runWith(t, option, "A1 A2 A3"))
		p.askWhetherItCanGoWrong()
		p.awaitShownAnswer(unsafeAnswer)
		require.NotContains(t, p.text(".shown-answer"), "known mistake", option)
	}
}

func TestSearchThatCannotExposeABrokenRuleIsNotShownAsSafe(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const text = "protocol textbook answers=early\nproposers P1\nacceptors A1\nP1 proposes tea\n" +
		"explore messages once\n"
	p := open(t, desktop, linkOf(t, []byte(text))+"&view=text")
	p.awaitText(".searching .outcome.idle", "unknown: answers=early breaks a rule")
}
