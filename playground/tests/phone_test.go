package tests

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

var narrowPhone = viewport{width: 320, height: 568}

func TestButtonsOfASearchFitAPhone(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	p := openShared(t, narrowPhone, "#X-23")
	p.awaitText("#story", "Open the shortest run")
	require.Empty(t, eval[[]string](p, `[...document.querySelectorAll("#story button")]
		.filter((b) => b.getBoundingClientRect().right > 320 || b.scrollWidth > b.clientWidth + 1)
		.map((b) => b.textContent)`))
}

func TestCountsOfTheLibraryStayOnOneLine(t *testing.T) {
	t.Parallel()
	p := openShared(t, narrowPhone, "#library")
	p.wait(element("#library summary small"))
	require.Equal(t, 1, eval[int](p, `new Set([...document.querySelectorAll("#library summary small")]
		.map((count) => count.offsetHeight)).size`))
}

func TestTooltipOfTheLeaderLeavesItsCrownInSight(t *testing.T) {
	t.Parallel()
	// S3 is at the bottom of the ring, so its tooltip is above it.
	p := openPlay(t, shortPhone, playLink(t, playScenario(t, "at 5000ms try S3 leads\n", 9000)))
	p.awaitRole("S3", "leader")
	bottom := eval[float64](p.tab, element(".leader + .hint rect")+".getBoundingClientRect().bottom")
	require.Less(t, bottom, eval[float64](p.tab, element(".crown")+".getBoundingClientRect().top"))
}
