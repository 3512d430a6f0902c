package tests

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// runWith returns a link to an empty run of two proposers.
func runWith(t *testing.T, options, acceptors string) string {
	return linkOf(t, []byte("protocol textbook "+options+"\nproposers P1 P2\nacceptors "+acceptors+
		"\nschedule by-hand\n"))
}

// askWhetherItCanGoWrong starts the search of a shared run's settings.
func (p *tab) askWhetherItCanGoWrong() {
	p.t.Helper()
	p.clickOn(`document.querySelector(".run-settings > summary")`)
	p.clickOn(namedButton("Can this go wrong?"))
}

func TestPageFindsAViolationThatTheQuickSearchMisses(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, runWith(t, "numbers=counter prepare-quorum=1 quorum=2", "A1 A2"))
	p.askWhetherItCanGoWrong()
	p.awaitShownAnswer(unsafeAnswer)
}

// This test runs alone, because its search needs half a minute of CPU time within one wait.
func TestPageFinishesASlowFullSearchWithoutAsking(t *testing.T) {
	testenv.Soak(t)
	p := openShared(t, desktop, runWith(t, "disk=n_h,n_a,v_a", "A1 A2 A3"))
	p.askWhetherItCanGoWrong()
	p.awaitText(".answer", safeAnswer)
	require.Empty(t, p.accessibilityViolations())
}
