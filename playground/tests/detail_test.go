package tests

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// detailLevelJS is an expression for the detail level that is selected above the diagram.
const detailLevelJS = `document.querySelector("#detail [aria-pressed=true]").textContent.trim()`

func TestImportantEventsViewHidesHeartbeats(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "#M-55")
	require.Equal(t, "Key events", eval[string](p, detailLevelJS))
	steps := eval[int](p, `Number(document.querySelector(".scrub input").max)`)
	require.Less(t, steps, p.eventCount()/5)

	p.dispatchKey("Home")
	for range 20 {
		p.dispatchKey("ArrowRight")
		require.NotContains(t, p.text(".happening"), "beat")
	}
	require.Greater(t, p.position(), 35, "it passed over the heartbeats of the beginning")
	p.dispatchKey("End")
	p.awaitText(".happening", "The run ends.")

	p.press(".tabs", "Events")
	require.Equal(t, eval[string](p, `document.querySelector(".scrub input").max`),
		eval[string](p, `document.querySelector("table.events").getAttribute("aria-rowcount")`))
}

func TestURLPreservesTheDiagramDetailLevel(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "#M-55&at=202") // this link points to a heartbeat
	p.awaitText(".happening", "beat")
	inside := p.position()
	require.Equal(t, 203, inside)
	p.dispatchKey("ArrowRight")
	require.Greater(t, p.position(), inside+1, "the next step is behind the silence")

	for _, c := range []struct{ name, view string }{
		{"All", "&view=inspect-events"}, {"Messages", "&view=inspect-messages"}, {"Key events",
			""}} {
		p.press("#detail", c.name)
		p.settle()
		p.wait(fmt.Sprintf(`location.hash.includes("&view=") === %t &&
			location.hash.includes("%s")`, c.view != "", c.view))
		p.reload()
		p.settle()
		require.Equal(t, c.name, eval[string](p, detailLevelJS))
	}
}
