package tests

import (
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

const readingJS = `document.body.classList.contains("reading")`

// controlsJS is an expression for the number of controls outside the picture.
const controlsJS = `[...document.querySelectorAll("a, button, input, select, summary")]
	.filter((e) => e.offsetWidth && !e.closest("#picture")).length`

// openShared opens a link as its recipient does.
func openShared(t testing.TB, v viewport, fragment string) *tab {
	t.Helper()
	p := navigateWith(t, v, address, fragment, "")
	p.wait(`document.querySelector("#diagram").dataset.position !== undefined`)
	p.settle()
	return p
}

func TestSharedScenarioOpensAsAPageToReadAndLeadsToTheWorkbench(t *testing.T) {
	t.Parallel()
	p := openShared(t, desktop, "#B-14")
	require.LessOrEqual(t, eval[int](p, controlsJS), 21)
	p.wait(`document.querySelector(".message.faint")`)
	opening := p.position()
	p.typeText(kb.ArrowRight)
	p.settle()
	position := p.position()
	require.Greater(t, position, opening)
	p.reload()
	require.True(t, eval[bool](p, readingJS))

	p.do(namedButton("Open in the workbench") + ".focus()")
	p.typeText(kb.Enter)
	p.wait(fullyVisible(".tabs") + ` && document.activeElement.matches(".keys .primary")`)
	p.settle()
	p.reload()
	require.False(t, eval[bool](p, readingJS))
	require.Equal(t, position, p.position())

	recipient := openShared(t, desktop, eval[string](p, "location.hash"))
	require.True(t, eval[bool](recipient, readingJS))
	require.Equal(t, position, recipient.position())
}

func TestSharedScenarioSaysWhatGoesWrongOnItsFirstScreen(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for _, v := range []viewport{smallLaptop, {phone.width, phone.height, true}, shortPhone} {
		p := openShared(t, v, "#B-14")
		p.preferReducedMotion()
		for _, part := range []string{"h1", ".about", "#picture", ".alarm", ".keys"} {
			require.True(t, eval[bool](p, "!!"+fullyVisible(part)), "%s in %v", part, v)
		}
		require.Contains(t, p.text(".alarm"), twoValuesChosen)
		p.tap(v, namedButton("Watch it happen"))
		p.wait(element(".at-outcome"))
		p.awaitText(".decision", "Two values are chosen")
		require.Empty(t, p.accessibilityViolations())
	}
}

func TestWatchingASharedMistakeStartsFromTheBeginning(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, "#B-14")
	opening := p.position()
	p.do(`window.earliest = Infinity;
		new MutationObserver(([{ target }]) => {
			earliest = Math.min(earliest, target.dataset.position);
		}).observe(document.querySelector("#diagram"), { attributeFilter: ["data-position"] })`)
	p.tap(desktop, namedButton("Watch it happen"))
	p.wait(element(".at-outcome"))
	require.Less(t, eval[int](p, "earliest"), opening)
}

func TestLinkShowsTheViewAndTheSelectionThatItNames(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, "#K-15")
	for _, link := range [][2]string{
		{"#B-14&view=text", ".panel.text"},
		{"#B-14&view=diagram", ".reading:not(.nodes) #picture"},
		{"#B-14&view=events", ".panel.events"},
		{"#B-14&control=0", ".reading .selection"},
		{"#B-14&view=inspect", ".panel.inspect"},
		{"#L-04&case=2&view=inspectnodes", ".reading.nodes .afterword select"},
		{"#paxos.order", "body:not(.reading) .lesson h1"},
		{linkOf(t, []byte(invalidScenario)), "body:not(.calm) .mistakes h2"},
	} {
		p.do(`location.hash = "` + link[0] + `"`)
		p.wait(fullyVisible(link[1]))
	}
}

func TestSharedScenarioCanBeReadWhileTheCoreLoads(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	server := serveWithCoreHeld(t)
	p := navigateWith(t, phone, server.URL, "#B-14", "")
	p.awaitText(".about", "Acceptor a3 has seen no prepare")
	require.Contains(t, eval[string](p, "document.body.innerText"), "Loading")
	server.release()
	p.awaitText(".alarm", twoValuesChosen)
	require.NotContains(t, eval[string](p, "document.body.innerText"), "Loading")
}

func TestLastLessonLeadsToTheFunctionsOfItsRules(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, phone, "#paxos.your-ballot")
	p.tap(phone, namedButton("Find the rules in the code"))
	p.awaitText(".code-table tbody tr", "Example_oneValue")
	p.awaitText(".code-table tr:nth-child(8)", "7. A value is chosen")
	require.Empty(t, p.accessibilityViolations())
}
