package tests

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/playground/lessons"
)

func lessonTemplate(t *testing.T) string {
	text, err := os.ReadFile("../lessons/template.md")
	require.NoError(t, err)
	return string(text)
}

func lessonLink(text string) string { return "#l" + link.Link{Text: text}.String()[len("#s"):] }

// appendToTitle clicks the first line of the lesson editor, and enters a text at its end.
func (p *tab) appendToTitle(v viewport, text string) {
	p.t.Helper()
	p.touch(v, eval[[]float64](p, `((b) => [b.right - 20, b.top + 8])(document
		.querySelector("#writer .editor").shadowRoot.querySelector(".cm-line")
		.getBoundingClientRect())`))
	p.wait(`document.activeElement.matches(".editor")`)
	_, err := chromedp.Call(p.ctx, input.InsertText, input.InsertTextParams{Text: text})
	require.NoError(p.t, err)
}

func TestTeacherWritesALessonAndSendsItAsALink(t *testing.T) {
	t.Parallel()
	const markup = "<img src=x onerror=alert(1)>"
	p := open(t, desktop, "#write")
	p.awaitText(".writer-checks", "All checks pass")
	p.appendToTitle(desktop, markup+"\nHidden: Oslo2")
	p.awaitText(".writer-checks .error", "Line 2")
	p.awaitText("h1", markup)
	require.True(t, eval[bool](p, `document.querySelector(".writer-checks .solid").disabled`))

	p.reload()
	p.tap(desktop, control("Line 2"))
	p.wait(`document.activeElement.matches(".editor")`)
	p.pressKey(kb.End + kb.Backspace)
	p.awaitText(".writer-checks", "All checks pass")
	useClipboard(t)
	p.tap(desktop, control("Copy link for students"))
	p.awaitText("#toast", "Link copied")
	sent := strings.TrimPrefix(p.clipboardText(), address+"/")

	student := open(t, phone, sent)
	student.preferReducedMotion()
	student.awaitText("h1", markup)
	student.wait(fullyVisible(".outside"))
	student.tap(phone, answerOption(1))
	student.completeTask(phone, "Crash")
	student.settle()
	require.Zero(t, eval[int](student, `document.images.length`))
	require.Equal(t, sent, eval[string](student, `location.hash`))
	require.NotContains(t, eval[string](student, `JSON.stringify(localStorage)`), "message",
		"the lesson counts neither as progress in the course nor as a saved run")
}

func TestLessonTextKeepsItsListsAndMultiplicationSigns(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const lists = "Recall:\n- 2 * f * n\n- *b*\n\n1. first\n2. second\n\nPredict:"
	p := open(t, desktop, lessonLink(strings.Replace(lessonTemplate(t), "Predict:", lists, 1)))
	p.awaitText(".prose ul li", "2 * f * n")
	p.awaitText(".prose ul li + li b", "b")
	p.awaitText(".prose ol li + li", "second")
}

func TestSharedLessonWorksInAnIframe(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	text := lessonTemplate(t)
	p := open(t, projector, "")
	p.preferReducedMotion()
	p.do(`const f = document.createElement("iframe"); f.title = "A lesson";
		f.src = "./?framed` + lessonLink(text+strings.Replace(text, "## ", "## Next: ", 1)) + `";
		f.style.cssText = "position: fixed; z-index: 99; border: 0; width: 960px; height: 540px";
		document.body.prepend(f)`)
	const inFrame = `frames[0].document.querySelector`
	for _, shown := range []string{".question.prompt", ".do", ".answer-right", ".goal"} {
		p.wait(inFrame + `(".slide:has(.outside) ` + shown + `") && ` +
			inFrame + `("[data-address=current] .scrub:not(.running)")`)
		p.touch(projector, eval[[]float64](p, `((b) => [b.x + 9, b.y + 9])(`+
			inFrame+`(".slide-steps .on").getBoundingClientRect())`))
	}
	p.wait(inFrame + `("h1").textContent.startsWith("Next") &&
		/#l=2.*&case=1&c=/.test(` + inFrame + `(".outward").href)`)
}

func TestCopyingABuiltInLessonKeepsTheOriginalAndOtherDrafts(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for _, v := range []viewport{desktop, {phone.width, phone.height, true}} {
		p := navigate(t, v, address, "#write")
		p.awaitText(".writer-checks", "All checks pass")
		p.appendToTitle(v, " of mine")
		p.awaitText("h1", "of mine")
		p.do(`location.hash = "#learn"`)
		p.awaitText("h1", firstLesson(t).Title)
		p.tap(v, control("Edit a copy of this lesson"))
		p.awaitText(".outside", "Not part of")
		require.Equal(t, firstLesson(t).Title, p.text("h1"))
		require.Contains(t, p.text(".writer-tools"), "of mine")
		p.tap(v, control("How to write"))
		p.awaitText(".writer-guide", "Predict:")
		require.Empty(t, p.accessibilityViolations())

		p.do(`history.back()`)
		p.wait(`!document.querySelector(".writing, .outside")`)
		require.Equal(t, firstLesson(t).Title, p.text("h1"))
	}
}

func TestBadLessonLinkIsRefusedWithItsReason(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	whole := lessonLink(lessonTemplate(t))
	p := open(t, desktop, "")
	p.keepToasts()
	for reason, fragment := range map[string]string{
		"256 KiB":   "#l" + linkOf(t, make([]byte, 8<<20))[len("#s"):],
		"64 KiB":    lessonLink(strings.Repeat("x", 100<<10)),
		"in line 2": lessonLink("## Title\n```go\n```"),
		"version":   strings.Replace(whole, "=2.", "=99.", 1),
		"damaged":   whole[:len(whole)/2],
	} {
		p.do(`location.hash = "` + fragment + `"`)
		p.awaitText("#toast", reason)
		p.settle()
	}
}

func TestEveryLinkThatTheLessonEditorOffersHoldsTheLesson(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "#write")
	p.keepToasts()
	useClipboard(t)
	p.tap(desktop, control("Copy link for students"))
	p.awaitText("#toast", "Link copied")
	if another := toastButton("Copy the full link"); eval[bool](p, "!!"+another) {
		p.clickOn(another)
		p.awaitText("#toast", "It holds the whole")
	}
	require.Contains(t, p.clipboardText(), "/#l=")
	require.Contains(t, p.text("#toast"), "It holds the whole lesson")
}

func TestLessonEditorRefusesAMoveThatNoMenuOffers(t *testing.T) {
	t.Parallel()
	wrong := strings.Replace(lessonTemplate(t), "crash Oslo", "crash Oslo Ben", 1)
	wrong = strings.Replace(wrong, "expect not Ben heard hello", "expect Ben is down", 1)
	p := open(t, desktop, lessonLink(wrong))
	p.tap(desktop, control("Edit a copy of this lesson"))
	p.wait(element(".writer-checks :is(.bad, .passed)"))
	require.Contains(t, p.text(".writer-checks .error"), "cannot make this move with one click")
	require.True(t, eval[bool](p, element(".writer-checks .solid")+".disabled"))
}

func TestLessonStatesTheClickForEveryMoveThatAMenuOffers(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const request = "Click the highlighted message from Ben to Oslo, and choose "
	cases := []struct{ before, move, goal, gesture string }{
		{"", "lose request", "not Ben heard hello", request + "Drop."},
		{"", "hold request", "not Ben heard hello", request + "Hold."},
		{"after 100ms Ben resends hello to Oslo", "duplicate request", "Oslo sent reply #3", request + "Duplicate."},
		{"hold request", "deliver request", "Ben heard hello", request + "Deliver now."},
		{"", "crash Oslo", "Oslo is down", "Click Oslo, and choose Crash."},
		{"", "wipe Rome", "Rome is down", "Click Rome, and choose Crash and wipe the disk."},
		{"crash Rome", "restart Rome", "Rome is up", "Click Rome, and choose Restart."},
		{"", "pause Oslo", "not Ben heard hello", "Click Oslo, and choose Pause."},
		{"pause Oslo", "resume Oslo", "Ben heard hello", "Click Oslo, and choose Resume."},
		{"", "Rome leads", "Rome leads", "Click Rome, and choose Make this node lead."},
		{"", "partition Ben | Oslo Rome Lima", "not Ben heard hello",
			"Click Ben, and choose Isolate this node."},
		{"cut Oslo -> Ben", "heal", "Ben heard hello", "Click any node, and choose Heal the network."},
	}
	var lesson strings.Builder
	for i, c := range cases {
		// The teacher's text is wrong on purpose.
		fmt.Fprintf(&lesson, "## Page %d\n\nDo: Click on Lima, and choose *Crash*.\n\nGoal: Done.\n\n"+
			"```run\nprotocol multi-paxos\nservers Oslo Rome Lima\nclients Ben\nretry never\n"+
			"Oslo leads\nat 100ms Ben sends hello to Oslo\n%s\nafter 2ms open here\n"+
			"after 80ms note \"Later.\"\nuntil 400ms\nexpect %s\n```\n\n```move\n%s\n```\n\n",
			i, c.before, c.goal, c.move)
	}
	var checked struct{ Errors []map[string]any }
	require.NoError(t, json.Unmarshal(lessons.AppendJSON(nil, lesson.String(), true), &checked))
	require.Empty(t, checked.Errors)

	p := open(t, desktop, lessonLink(lesson.String()))
	p.preferReducedMotion()
	for i, c := range cases {
		p.awaitText("h1", fmt.Sprint("Page ", i))
		p.settle()
		require.Contains(t, p.text(".do"), "Click on Lima")
		require.Equal(t, c.gesture, p.text(".gesture"))
		if c.move == "heal" {
			p.tap(desktop, nodeJS("Rome"))
			p.tap(desktop, menuEntry(p.statedEntry()))
			p.wait(element(".lesson.met"))
		} else {
			p.completeTask(desktop, p.statedEntry())
			p.tap(desktop, element(".turns .on"))
		}
	}
}

func TestLessonFileThatIsDroppedOnTheWorkbenchOpensInTheLessonEditor(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	lesson := strings.Replace(lessonTemplate(t), "A message to one server", "From a file", 1)
	p.dropFile("lesson", fmt.Sprintf("%q", lesson))
	p.awaitText(".writer-checks", "All checks pass")
	p.awaitText("h1", "From a file")
}
