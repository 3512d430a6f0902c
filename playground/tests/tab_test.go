package tests

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	devlog "github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// waitLimit is the timeout for anything on the page. It allows for other open tabs and a busy
// machine.
const waitLimit = 3 * time.Minute

// viewport describes the window of a tab.
type viewport struct {
	width, height int64
	dark          bool
}

var (
	desktop = viewport{width: 1440, height: 900}
	phone   = viewport{width: 390, height: 844}
	// lowLaptop is the window of a browser on a screen that is 768 pixels high.
	lowLaptop = viewport{width: 1366, height: 657}
	// shortPhone is a phone whose browser shows its address bar and toolbar.
	shortPhone = viewport{width: 390, height: 664}
)

// tab is one page in its own browser context, so tabs share no storage or cache.
type tab struct {
	t             testing.TB
	ctx           context.Context
	mu            sync.Mutex
	consoleErrors []string // console errors and uncaught exceptions
	requests      []string
	origin        string
}

// open opens the page with a URL fragment. An empty fragment opens scenario K-15. The test fails if
// the tab logs an error or sends a request to any other origin. Scenarios open in the Workbench;
// see openShared for the page that the recipient of a link gets.
func open(t testing.TB, v viewport, fragment string) *tab {
	t.Helper()
	if fragment == "" {
		fragment = "#K-15"
	}
	return openAt(t, v, address, fragment)
}

func openAt(t testing.TB, v viewport, origin, fragment string) *tab {
	t.Helper()
	p := navigate(t, v, origin, fragment)
	p.wait(`document.querySelector("#diagram").dataset.position !== undefined`)
	p.settle()
	return p
}

// inWorkbenchJS makes each scenario open in the Workbench, as it does when its author reloads.
const inWorkbenchJS = `{
	const mark = () => history.state ?? history.replaceState("workbench", "");
	if (location.protocol === "http:") mark();
	addEventListener("hashchange", mark);
}`

// navigate is like openAt, but does not wait for the run to finish.
func navigate(t testing.TB, v viewport, origin, fragment string) *tab {
	t.Helper()
	return navigateWith(t, v, origin, fragment, inWorkbenchJS)
}

// navigateWith opens a tab that runs a script before each page.
func navigateWith(t testing.TB, v viewport, origin, fragment, script string) *tab {
	t.Helper()
	p := newTab(t, v, origin, script)
	require.NoError(t, chromedp.Do(p.ctx, chromedp.Navigate(origin+"/"+fragment)))
	return p
}

// newTab opens a blank tab, which may load only from origin. That can also be the URL of a file.
func newTab(t testing.TB, v viewport, origin, script string) *tab {
	t.Helper()
	p := &tab{t: t, origin: origin}
	ctx, leave := chromedp.NewContext(browser, chromedp.WithNewBrowserContext(),
		chromedp.WithListener(p.recordEvent))
	t.Cleanup(leave)
	p.ctx = ctx
	t.Cleanup(p.checkErrorsAndRequests)
	prepare := chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		return addInitScript(ctx, t, script)
	})
	require.NoError(t, chromedp.Do(ctx, p.emulateViewport(v), prepare))
	return p
}

func (p *tab) emulateViewport(v viewport) chromedp.Action[chromedp.Void] {
	var how []chromedp.EmulateViewportOption
	if v.width <= 700 {
		how = append(how, chromedp.EmulateMobile, chromedp.EmulateTouch)
	}
	scheme := "light"
	if v.dark {
		scheme = "dark"
	}
	colours := chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
		if err != nil {
			return err
		}
		// Tests run side by side, and each tab must behave as if it had the focus.
		_, err = cdp.Call(ctx, t, emulation.SetFocusEmulationEnabled,
			emulation.SetFocusEmulationEnabledParams{Enabled: true})
		if err != nil {
			return err
		}
		if _, err = cdp.Call(ctx, t, network.Enable, network.EnableParams{}); err != nil {
			return err
		}
		if _, err = cdp.Call(ctx, t, devlog.Enable, cdp.Empty{}); err != nil {
			return err
		}
		return addInitScript(ctx, t, recordToastsJS+slowMachineJS())
	})
	return chromedp.Steps(chromedp.EmulateViewport(v.width, v.height, how...), colours)
}

// recordEvent records the browser events that open checks when the test ends: exceptions, console
// errors and requests.
func (p *tab) recordEvent(event any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		p.consoleErrors = append(p.consoleErrors, "thrown: "+e.ExceptionDetails.Text)
	case *runtime.EventConsoleAPICalled:
		if e.Type == "error" || e.Type == "warning" {
			p.consoleErrors = append(p.consoleErrors,
				fmt.Sprint("console: ", e.Type, " ", len(e.Args)))
		}
	case *devlog.EventEntryAdded:
		if e.Entry.Level == "error" {
			p.consoleErrors = append(p.consoleErrors, "log: "+e.Entry.Text)
		}
	case *network.EventRequestWillBeSent:
		p.requests = append(p.requests, e.Request.URL)
	}
}

// requested returns the URLs that the tab has requested so far.
func (p *tab) requested() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.requests)
}

func (p *tab) checkErrorsAndRequests() {
	p.mu.Lock()
	defer p.mu.Unlock()
	require.Empty(p.t, p.consoleErrors)
	for _, url := range p.requests {
		own := strings.HasPrefix(url, p.origin+"/") || url == p.origin ||
			strings.HasPrefix(url, "blob:") || strings.HasPrefix(url, "data:")
		require.True(p.t, own, "asked %s", url)
	}
}

// eval returns the value of an expression on the page.
func eval[T any](p *tab, expression string, how ...chromedp.EvaluateOption) T {
	p.t.Helper()
	ctx, stop := context.WithTimeout(p.ctx, waitLimit)
	defer stop()
	value, err := chromedp.Run(ctx, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
	require.NoError(p.t, err, expression)
	return value
}

// do runs a statement on the page and waits until its immediate effects are drawn. The panels
// update in the next frame, and the diagram in the frame after that.
func (p *tab) do(statement string) {
	p.t.Helper()
	eval[bool](p, "(() => {"+statement+`})(),
		new Promise((drawn) =>
			requestAnimationFrame(() => requestAnimationFrame(() => drawn(true))))`)
	p.wait("true")
}

// pictureIsCurrent holds unless the cluster view is waiting for the core.
const pictureIsCurrent = `!document.querySelector("#nodes > [aria-busy=true]")`

// wait waits until a condition holds on the page, and the cluster view is up to date.
func (p *tab) wait(condition string) {
	p.t.Helper()
	var last any
	end := time.Now().Add(waitLimit)
	for ; time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		if eval[bool](p, pictureIsCurrent+" && !!("+condition+")") {
			return
		}
		last = eval[any](p, `document.querySelector("#story")?.textContent +
			location.hash.slice(-40)`)
	}
	require.Fail(p.t, "never came true", "%s; the page says %v", condition, last)
}

// awaitToast waits until the page has shown a toast with the given text, however briefly.
func (p *tab) awaitToast(text string) {
	p.t.Helper()
	p.wait(`window.said.includes("` + text + `")`)
}

// settle waits until the requested run has finished and the page is up to date with it. Keyboard
// and mouse input takes effect only in the next frame, so settle waits for that frame too.
func (p *tab) settle() {
	p.t.Helper()
	p.do("")
	p.wait(`document.querySelector("#library > *") && document.querySelector(".scrub") &&
		!document.querySelector(".scrub.running") &&
		document.querySelector("#diagram").dataset.position ===
			String(parseInt(document.querySelector(".count").textContent)) &&
		document.body.dataset.address === "current"`)
}

func (p *tab) dispatchKey(key string) {
	p.t.Helper()
	p.do(`document.body.dispatchEvent(new KeyboardEvent("keydown",
		{key: "` + key + `", bubbles: true}))`)
}

// pressCtrl presses a key with Ctrl.
func (p *tab) pressCtrl(key string) {
	p.t.Helper()
	p.do(`document.body.dispatchEvent(new KeyboardEvent("keydown",
		{key: "` + key + `", ctrlKey: true, bubbles: true}))`)
}

// goTo makes the page show all events, and moves the slider to a position.
func (p *tab) goTo(position int) {
	p.t.Helper()
	p.do(`document.querySelector("#detail [value=events]")?.click()`)
	p.wait(fmt.Sprintf(`document.querySelector(".scrub input").max === "%d"`, p.eventCount()))
	p.do(fmt.Sprintf(`const s = document.querySelector(".scrub input"); s.value = %d;
		s.dispatchEvent(new Event("input"))`, position))
	p.wait(fmt.Sprintf(`document.querySelector("#diagram").dataset.position === "%d"`, position))
	p.wait(fmt.Sprintf(`(%s.match(/^Event (\d+)/)?.[1] ?? "0") === "%d"`, sliderTextJS, position))
}

// sliderTextJS is an expression for the slider's description of the current position.
const sliderTextJS = `document.querySelector(".scrub input").getAttribute("aria-valuetext")`

func (p *tab) position() int {
	p.t.Helper()
	return eval[int](p, `Number(document.querySelector("#diagram").dataset.position)`)
}

// eventCount returns the number of events in the run, including hidden ones.
func (p *tab) eventCount() int {
	p.t.Helper()
	return eval[int](p, `Number(document.querySelector(".count span").textContent.slice(3))`)
}

// diagramImage returns the current image of the diagram.
func (p *tab) diagramImage() string {
	p.t.Helper()
	return eval[string](p, `document.querySelector("#diagram").toDataURL()`)
}

// stateRow returns the cells of the state table's row with the given heading.
func (p *tab) stateRow(name string) []string {
	p.t.Helper()
	return eval[[]string](p, `[...document.querySelectorAll("#tables tbody tr")]
		.filter((r) => r.querySelector("th").textContent.trim() === "`+name+`")
		.flatMap((r) => [...r.querySelectorAll("td")].map((c) => c.textContent.trim()))`)
}

// press presses the button with the given text inside the element that the selector part matches.
func (p *tab) press(part, text string) {
	p.t.Helper()
	button := `[...document.querySelectorAll("` + part + ` button")].find((b) =>
		b.textContent.trim() === "` + text + `")`
	p.wait(button)
	p.do(button + ".click()")
}

func (p *tab) text(selector string) string {
	p.t.Helper()
	return eval[string](p, textOf(selector))
}

// textOf returns an expression for the text of the element that a selector matches. The text is ""
// if no element matches.
func textOf(selector string) string {
	return "(document.querySelector(`" + selector + "`)?.textContent.trim() ?? '')"
}

// awaitText waits until the element that a selector matches contains the given text.
func (p *tab) awaitText(selector, text string) {
	p.t.Helper()
	p.wait(textOf(selector) + ".includes(`" + text + "`)")
}
