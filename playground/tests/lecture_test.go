package tests

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/playground/lessons"
)

var projector = view{width: 1280, height: 720}

func firstLesson(t *testing.T) lessons.Page {
	paths, err := lessons.All()
	require.NoError(t, err)
	return paths[0].Pages[0]
}

// decisiveNote returns the caption at which a page's playback stops.
func decisiveNote(page lessons.Page) string {
	_, rest, _ := strings.Cut(page.Run, "open here\n")
	return regexp.MustCompile(`note "(.*)"`).FindAllStringSubmatch(rest, 2)[1][1]
}

// control returns an expression for the visible button or link with the given text or label.
func control(name string) string {
	return fmt.Sprintf(`[...document.querySelectorAll("button, a")].find((e) => e.offsetWidth &&
		!e.disabled && [e.textContent.trim(), e.ariaLabel].includes(%q))`, name)
}

// reaches waits until the presented lesson rests at a step, and checks that its text is in sight.
func (p *tab) reaches(step string) {
	p.t.Helper()
	p.do("")
	p.wait(`document.querySelector(".slide[data-step=` + step + `]") &&
		!document.querySelector(".scrub.running")`)
	p.do("")
	require.Zero(p.t, eval[int](p,
		`((s) => s.scrollHeight - s.clientHeight)(document.querySelector(".slide"))`))
}

func TestLessonConclusionAppearsOnlyAfterTheCorrectUserAction(t *testing.T) {
	t.Parallel()
	page := firstLesson(t)
	note := decisiveNote(page)
	p := open(t, desk, "#learn")
	p.calmly()
	p.tap(desk, answer(0))
	p.tap(desk, control("To the end (End)"))
	p.shows(".do", "without your move")
	require.NotContains(t, p.text("body"), note)

	p.tap(desk, control("Play (Space)"))
	p.shows("#narration", note)
	p.shows(".goal", page.Goal)

	p.chord("z")
	p.settle()
	require.Empty(t, p.text(".goal"), "the move was undone")
	p.tap(desk, highlighted)
	p.tap(desk, menuEntry("Drop"))
	p.shows(".do", "a different run")
	require.NotContains(t, p.text("body"), note)
	require.Empty(t, p.text(".goal"))

	eval[bool](p, spied+"(window)")
	p.tap(desk, control("Open in the workbench"))
	p.tap(desk, control("Events"))
	p.shows("#panel", "note here is hidden")
	p.wait(`window.painted.length`)
	p.do(caught)
	_, svg := p.saves("Save as SVG")
	painted := eval[string](p, `window.painted.map(({ text }) => text).join()`)
	for _, shown := range []string{p.text("body"), svg, painted} {
		require.NotContains(t, shown, note[:30]) // a diagram shortens long labels
	}
}

// present takes a page from its first step to its conclusion with a clicker.
func (p *tab) present(page lessons.Page) {
	p.t.Helper()
	p.shows("h1", page.Title)
	if page.Question != nil {
		p.reaches("question")
		p.wait(inSight(".question") + "&&" + inSight(".answers li:last-child"))
		p.hit(kb.PageDown)
	}
	if page.Deed != "" {
		p.reaches("move")
		p.wait(highlighted + "&&" + inSight(".do"))
		require.Empty(p.t, p.text(".answer-right"))
		p.hit(kb.PageDown)
	}
	p.shows("#narration", decisiveNote(page))
	p.reaches("event")
	require.Empty(p.t, p.text(".goal"))
	require.True(p.t, eval[bool](p, wholeCluster))
	p.hit(kb.PageDown)
	p.reaches("conclusion")
	p.wait(inSight(".goal"))
}

func TestPresentationRemoteStepsForwardAndBackThroughALesson(t *testing.T) {
	t.Parallel()
	page := firstLesson(t)
	p := open(t, projector, "#learn")
	p.calmly()
	p.tap(projector, control("Present"))
	p.present(page)
	for _, step := range []string{"event", "move", "question"} {
		p.hit(kb.PageUp)
		p.reaches(step)
		require.Equal(t, step == "event", p.text(".answer-right") != "", step)
		require.Equal(t, step == "event", strings.Contains(p.text("body"), decisiveNote(page)))
	}
	require.Empty(t, p.axe())
}

func TestPresentationRemoteCanStepThroughEveryLessonPage(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	paths, err := lessons.All()
	require.NoError(t, err)
	for _, path := range paths {
		t.Run(path.Name, func(t *testing.T) {
			p := open(t, projector, "#"+path.Name)
			p.calmly()
			p.hit("p")
			for _, page := range path.Pages {
				t.Log(page.Name)
				if slices.Contains(page.Show, "exercise") {
					p.shows("h1", page.Title)
					p.settle()
				} else {
					p.present(page)
				}
				p.hit(kb.PageDown)
			}
			p.said("This is the last page.")
		})
	}
}
