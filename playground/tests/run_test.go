package tests

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

const atEndJS = `document.querySelector("#diagram").dataset.position ===
	document.querySelector(".count span").textContent.slice(3)`

func repeatValue(value string, n int) []string {
	row := make([]string, n)
	for i := range row {
		row[i] = value
	}
	return row
}

func TestWorkbenchOpensTheDefaultScenarioPaused(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "")
	require.Contains(t, p.text("h1"), "Paxos step by step")
	require.Greater(t, p.position(), 0)
	require.Less(t, p.position(), p.eventCount())
	p.awaitText(".happening", "Everybody has promised 11, and nobody has accepted anything yet.")
}

func TestStateTablesShowPaxosVariablesBeforeAndAfterARun(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "")
	p.dispatchKey("Home")
	p.wait(`document.querySelector("#diagram").dataset.position === "0"`)
	require.Equal(t, repeatValue("-1", 5), p.stateRow("na"))
	require.Equal(t, repeatValue("nil", 5), p.stateRow("va"))
	require.Equal(t, repeatValue("-1", 5), p.stateRow("nh"))
	require.Equal(t, repeatValue("F", 5), p.stateRow("done"))
	p.dispatchKey("End")
	p.wait(atEndJS)
	require.Equal(t, repeatValue("11", 5), p.stateRow("na"))
	require.Equal(t, repeatValue("{1,{0,1,2,3,4}}", 5), p.stateRow("va"))
	require.Equal(t, repeatValue("11", 5), p.stateRow("nh"))
	require.Equal(t, repeatValue("T", 5), p.stateRow("done"))
}

func TestRenderedFrameDependsOnlyOnThePlaybackPosition(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.do(`document.activeElement.blur()`)
	frames := map[int]string{}
	for range 2 { // twice, because the final layout may not have arrived during the first pass
		for i := 10; i <= 14; i++ {
			p.goTo(i)
			frames[i] = p.diagramImage()
		}
	}
	require.NotEqual(t, frames[10], frames[14])
	for i := 13; i >= 10; i-- {
		p.dispatchKey("ArrowLeft")
		p.wait(`document.querySelector("#diagram").dataset.position === "` + strconv.Itoa(i) + `"`)
		require.Equal(t, frames[i], p.diagramImage(), "position %d", i)
	}
	p.goTo(p.eventCount())
	p.goTo(12)
	require.Equal(t, frames[12], p.diagramImage())
}

func TestPlayheadMovedDuringLoadingStaysInPlace(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	// Press Home as soon as the first part of the run has arrived, before the rest does.
	p.do(`const post = Worker.prototype.postMessage;
		Worker.prototype.postMessage = function (...what) {
			Worker.prototype.postMessage = post;
			const take = this.onmessage;
			let opened = false;
			this.onmessage = (e) => {
				take.call(this, e);
				opened ||= e.data.stream === "opened";
				if (!opened || e.data.stream !== "layout") return;
				this.onmessage = take;
				document.body.dispatchEvent(
					new KeyboardEvent("keydown", {key: "Home", bubbles: true}));
			};
			return post.apply(this, what);
		}`)
	p.openEntry("L-09")
	require.Zero(t, p.position())
}

func TestValuesChangedByAnEventAreHighlighted(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.goTo(p.eventCount())
	for p.position() > 1 && len(eval[[]string](p, changedCellsJS)) == 0 {
		p.goTo(p.position() - 1)
	}
	require.NotEmpty(t, eval[[]string](p, changedCellsJS))
}

const changedCellsJS = `[...document.querySelectorAll("#tables .fresh")].map((c) => c.textContent)`

func TestPlayingReachesTheEndAndStops(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "")
	p.do(`const s = document.querySelector(".speed select"); s.value = "64";
		s.dispatchEvent(new Event("change"))`)
	p.dispatchKey("Home")
	p.dispatchKey(" ")
	p.wait(atEndJS)
	p.wait(`document.querySelector("[aria-label='Play (Space)']")`)
}

func TestNotationChangeAppliesImmediately(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.goTo(p.eventCount())
	p.do(`const s = [...document.querySelectorAll(".picker select")]
		.find((s) => [...s.options].some((o) => o.value === "lin"));
		s.value = "lin"; s.dispatchEvent(new Event("change"))`)
	p.awaitText("#tables", "accepted")
	require.NotContains(t, p.text("#tables"), "nh")
}

func TestSliderDescribesItsPositionInText(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.goTo(3)
	description := eval[string](p, sliderTextJS)
	require.True(t, strings.HasPrefix(description, "Event 3 of "+strconv.Itoa(p.eventCount())),
		description)
}

func TestEventTableListsEveryEvent(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "")
	p.press("#detail", "All")
	p.press(".tabs", "Events")
	p.wait(`document.querySelector("table.events tr.now")`)
	require.Equal(t, strconv.Itoa(p.eventCount()),
		eval[string](p, `document.querySelector("table.events").getAttribute("aria-rowcount")`))
	p.do(`document.querySelector(".virtual").scrollTop = 0`)
	p.wait(`document.querySelector("table.events [aria-rowindex='2']")`)
	p.do(`document.querySelector("table.events [aria-rowindex='2'] button").click()`)
	p.wait(`document.querySelector("#diagram").dataset.position === "2"`)
}

func TestServerStateShowsItsExecutedCommands(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	text := "protocol two-servers\nservers S1 S2\nclients C1\nschedule by-hand\n" +
		"C1 sends m1\nC1 sends m2\nrun\n"
	p := open(t, desktop, linkOf(t, []byte(text)))
	p.goTo(p.eventCount())
	p.awaitText("#tables", "m1 m2")
	require.Contains(t, p.stateRow("state"), "m1 m2")
}
