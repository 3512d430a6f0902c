package tests

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"os"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

const (
	deathLine  = "Node 1, the leader, falls silent."
	alarmLine  = "Node 2 reports an alarm."
	backButton = "← Back to the timeline"
	// abridgedNote is the last event of an excerpt.
	abridgedNote = `{"event":9,"at":600000000,"kind":"note","note":"abridged: the file has more"}` + "\n"
)

// sampleTimeline returns a timeline of ten minutes with every kind of band. It begins and ends with
// a failover of 20 ms.
func sampleTimeline(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("testdata/timeline.json")
	require.NoError(t, err)
	var compact bytes.Buffer
	require.NoError(t, json.Compact(&compact, text))
	return compact.String()
}

// traceWith returns a trace that stores a timeline. It has messages at 0 s, 200 s and 330 s.
func traceWith(timeline string) string {
	const message = `{"event":%d,"at":%d,"node":"%d","kind":%q,"id":%d,"from":"2","to":"3",` +
		`"message":"prepare","ballot":"2.2.1"%s}` + "\n"
	exchange := func(event, millis int) string {
		cause := fmt.Sprintf(`,"cause":%d`, event)
		return fmt.Sprintf(message, event, millis*1000, 2, "send", event, "") +
			fmt.Sprintf(message, event+1, millis*1000+500, 3, "deliver", event, cause)
	}
	line := func(event, millis int, text string) string {
		const format = `{"event":%d,"at":%d,"kind":"note","value":"account-incident","note":%q}` + "\n"
		return fmt.Sprintf(format, event, millis*1000, text)
	}
	const first = `{"event":0,"at":0,"kind":"note","value":"account-remark","vvalue":%q,"note":"In UTC."}`
	return fmt.Sprintf(first, timeline) + "\n" + exchange(1, 5) +
		line(3, 200_000, "10:03:20.0  "+deathLine) + exchange(4, 200_010) + exchange(6, 330_000) +
		line(8, 400_000, "10:06:40.0  "+alarmLine)
}

// openTimeline opens a link to a trace, and waits for its timeline.
func openTimeline(t *testing.T, v viewport, link string) *tab {
	t.Helper()
	p := navigate(t, v, address, link)
	p.awaitTimeline()
	return p
}

func (p *tab) awaitTimeline() {
	p.t.Helper()
	p.wait(element(".timeline") + "?.checkVisibility() && !" + element("#diagram") + ".checkVisibility()")
}

// awaitMessages waits until the diagram has replaced the timeline, and shows a position.
func (p *tab) awaitMessages(position int) {
	p.t.Helper()
	p.wait("!" + element(".timeline") + ".checkVisibility() && " + element("#diagram") + ".checkVisibility()")
	p.wait(fmt.Sprintf(`%s.dataset.position === "%d"`, element("#diagram"), position))
}

// band returns an expression for the band with a label.
func band(label string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(".timeline-band")].find((b) => b.title.includes(%q))`,
		": "+label+" (")
}

func (p *tab) awaitFocusOn(element string) {
	p.t.Helper()
	p.wait("document.activeElement === " + element)
}

func (p *tab) typeKeys(keys string) {
	p.t.Helper()
	require.NoError(p.t, chromedp.Do(p.ctx, chromedp.KeyEvent(keys)))
}

func TestTraceOpensOnItsTimelineAndABandShowsItsMessages(t *testing.T) {
	t.Parallel()
	link := linkCommand(t, traceWith(sampleTimeline(t)))
	for _, v := range []viewport{desktop, {width: 390, height: 664, dark: true}} {
		p := openTimeline(t, v, link)
		require.True(t, eval[bool](p, element(".timeline")+".getBoundingClientRect().bottom < innerHeight"))
		require.Equal(t, 1, eval[int](p, `document.querySelectorAll("#stage :is(h1, h2)").length`))
		require.Contains(t, p.text(".timeline"), "<b>new</b> & {{title}}")
		require.Empty(t, p.accessibilityViolations())

		p.tap(v, band("down for 120 s"))
		p.awaitMessages(6)
		p.awaitText(".chosen-moment", "10:03:20.0 node 1: down for 120 s")
		require.Empty(t, p.accessibilityViolations())

		p.click("#timeline", backButton)
		p.awaitTimeline()
		p.awaitFocusOn(band("down for 120 s"))
	}
}

func TestMomentWithoutMessagesSaysWhyAndStaysOnTheTimeline(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	trace := traceWith(sampleTimeline(t))
	for trace, reason := range map[string]string{trace: "heartbeats", trace + abridgedNote: "abridged"} {
		p := openTimeline(t, shortPhone, linkCommand(t, trace))
		p.tap(shortPhone, element(`[data-line="8"]`))
		p.awaitText(".chosen-moment", alarmLine)
		require.Contains(t, p.text(".chosen-moment"), reason)
		p.wait(fullyVisible(".chosen-moment"))
		p.awaitTimeline()

		p.click("#timeline", "Show the nearest messages, 70.0 s earlier")
		p.awaitMessages(8)
		p.awaitText(".chosen-moment", "10:05:30.0")
		require.NotContains(t, p.text(".chosen-moment"), alarmLine)
	}
}

func TestTimelineHasOneTabStopAndAWayBackByKeyboard(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	p := openTimeline(t, desktop, linkCommand(t, traceWith(sampleTimeline(t))))
	p.do(element(".afterword > .act") + ".focus()")
	p.typeKeys(kb.Tab)
	p.awaitFocusOn(band("first failover"))
	p.typeKeys(kb.ArrowRight + kb.ArrowRight + kb.ArrowDown)
	p.awaitFocusOn(band("down for 120 s"))
	require.Equal(t, 1, eval[int](p, `document.querySelectorAll(".timeline [tabindex='0']").length`))

	p.typeKeys(kb.Enter)
	p.awaitMessages(6)
	p.awaitFocusOn(element(".chosen-moment .act"))
	p.typeKeys(kb.End)
	p.awaitText(".chosen-moment", "10:06:40.0")
	require.NotContains(t, p.text(".chosen-moment"), "down for", "the playhead has left that moment")
	p.typeKeys(kb.Escape)
	p.awaitFocusOn(band("down for 120 s"))

	line := element(`[data-line="3"]`)
	p.do(line + ".focus()")
	p.typeKeys(kb.Enter)
	p.awaitMessages(6)
	p.typeKeys(kb.Escape)
	p.awaitTimeline()
	p.awaitFocusOn(line)

	p.press("#story", "Open in the workbench")
	p.wait(element("#tables table") + " && !" + element(".timeline"))
	require.NotContains(t, p.visibleText(), "lanes")
	p.press("#story", "Leave the workbench")
	p.awaitTimeline()
	p.awaitFocusOn(band("first failover"))
}

// cutLabelsJS lists the visible labels that exceed their space, or that another band covers.
const cutLabelsJS = `[...document.querySelectorAll(":is(.timeline-label, .timeline-tick) > span")]
	.filter((label) => {
		const box = label.getBoundingClientRect(), space = label.parentElement.getBoundingClientRect();
		if (!box.width || box.top >= space.bottom - 0.5) return false;
		const bands = [...label.closest(".timeline-bar")?.querySelectorAll(".timeline-band") ?? []];
		const isCovered = (x) => !document.elementFromPoint(x, box.top + 5).title.includes(label.textContent);
		return box.right > space.right + 0.5 || (bands.length && [box.left, box.right].some(isCovered));
	}).map((label) => label.textContent)`

func TestBriefBandsAreVisibleAndNoLabelIsCut(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	link := linkCommand(t, traceWith(sampleTimeline(t)))
	for _, v := range []viewport{desktop, {width: 320, height: 700}} {
		p := openTimeline(t, v, link)
		require.Empty(t, eval[[]string](p, cutLabelsJS))
		for _, label := range []string{"first failover", "last failover", "down briefly"} {
			pixels := eval[int](p, `((band) => {
				const bar = band.closest(".timeline-bar").getBoundingClientRect();
				const xs = Array.from({length: bar.width}, (_, i) => bar.left + i + 0.5);
				return xs.filter((x) => document.elementFromPoint(x, bar.top + 5) === band).length;
			})(`+band(label)+`)`)
			require.GreaterOrEqual(t, pixels, 6, label)
		}

		// A finger need not hit those few pixels.
		p.touch(v, eval[[]float64](p,
			`((b) => [b.right + 10, b.top + 10])(`+band("first failover")+`.getBoundingClientRect())`))
		p.awaitMessages(3)
	}
}

// shapeOf tells, for each pixel in a part of an image, whether it is clearly lighter or darker than
// the most common gray there. Two plain areas have the same shape, whatever their colors are.
func shapeOf(picture image.Image, part image.Rectangle) string {
	var grays []int
	counts := map[int]int{}
	common := 0
	for y := part.Min.Y; y < part.Max.Y; y++ {
		for x := part.Min.X; x < part.Max.X; x++ {
			gray := int(color.GrayModel.Convert(picture.At(x, y)).(color.Gray).Y)
			grays = append(grays, gray)
			counts[gray]++
			if counts[gray] > counts[common] {
				common = gray
			}
		}
	}

	shape := bytes.Repeat([]byte("."), len(grays))
	for i, gray := range grays {
		if max(gray-common, common-gray) > 50 {
			shape[i] = '#'
		}
	}
	return string(shape)
}

func TestEachKindOfBandHasItsOwnShapeInGrayscale(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	p := openTimeline(t, desktop, linkCommand(t, traceWith(sampleTimeline(t))))
	corners := eval[map[string][2]int](p, `Object.fromEntries(
		[...document.querySelectorAll(".timeline-sample")].map((sample) => {
			const { x, y } = sample.getBoundingClientRect();
			return [sample.classList[1], [Math.round(x), Math.round(y)]];
		}))`)
	require.Len(t, corners, 11)
	shot, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
	require.NoError(t, err)
	picture, err := png.Decode(bytes.NewReader(shot))
	require.NoError(t, err)

	kinds := map[string]string{}
	for kind, at := range corners {
		shape := shapeOf(picture, image.Rect(at[0]+1, at[1]+1, at[0]+13, at[1]+13))
		require.Empty(t, kinds[shape], "%s has the same shape", kind)
		kinds[shape] = kind
	}
}

func TestTraceWithAnUnreadableTimelineOpensWithItsDiagram(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for timeline, reason := range map[string]string{`{"version":2}`: "cannot draw", `{"ver`: "damaged"} {
		p := open(t, desktop, linkCommand(t, traceWith(timeline)))
		p.awaitLine(alarmLine)
		require.Contains(t, p.text(".introduction"), reason)
		require.NotContains(t, p.visibleText(), timeline)

		saved := linkCommand(t, traceWith(timeline), "--html")
		require.True(t, strings.Contains(saved, "The timeline of this trace cannot be drawn."))
	}
}

// timelineTreeJS lists the elements of a timeline with their attributes and texts.
const timelineTreeJS = `[...document.querySelectorAll(".timeline, .timeline *")].map((e) => [
	e.localName,
	e.children.length || e.textContent.trim(),
	...[...e.attributes].map((a) => a.name + "=" + a.value).sort(),
].join(" "))`

func TestSavedPagesShowTheSameTimelineWithoutScripts(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	trace := traceWith(sampleTimeline(t))
	sender := open(t, desktop, "")
	sender.dropBytes("incident.jsonl", []byte(trace))
	sender.awaitTimeline()
	sender.wait(`location.hash.startsWith("#t=")`)
	openTimeline(t, desktop, eval[string](sender, "location.hash"))

	var trees [][]string
	for _, text := range []string{sender.savePage(), linkCommand(t, trace, "--html")} {
		preview := openFile(t, shortPhone, text, false)
		trees = append(trees, eval[[]string](preview, timelineTreeJS))
		require.True(t, eval[bool](preview, fullyVisible(".timeline")))
		require.Contains(t, preview.visibleText(), "<b>new</b> & {{title}}")
		require.Empty(t, eval[[]string](preview, cutLabelsJS))
		share := eval[float64](preview, `((band) => band.offsetWidth / band.parentElement.offsetWidth)(`+
			band("down for 120 s")+`)`)
		require.InDelta(t, 0.2, share, 0.01)

		openFile(t, desktop, text, true).awaitTimeline()
	}
	require.Equal(t, trees[0], trees[1])
}
