package tests

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/heapprofiler"
	"github.com/chromedp/cdproto/performance"
	"github.com/chromedp/cdproto/systeminfo"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/playground"
)

// largeScenario is a scenario that produces over 100,000 events.
const largeScenario = `title A hundred thousand events
protocol multi-paxos
servers S1..S5
clients C1..C3
at 20ms S1 leads
when S1 leads C1 sends a1..a1112
when S1 leads C2 sends b1..b1112
when S1 leads C3 sends c1..c1112
run until C1 heard a1112
run until C2 heard b1112
run until C3 heard c1112
expect order
expect once
expect agree
`

// benchTable is the table that `make bench-page` prints.
type benchTable struct{ lines []string }

func (f *benchTable) add(what, measured, goal string) {
	f.lines = append(f.lines, fmt.Sprintf("%-56s %-16s %s", what, measured, goal))
}

// seconds formats a time in milliseconds as seconds.
func seconds(ms float64) string { return fmt.Sprintf("%.1f s", ms/1000) }

// BenchmarkPage measures the page and prints each result next to its goal; see `make bench-page`.
// SYNOD_PLAY sets how long a run plays for the memory measurement.
func BenchmarkPage(b *testing.B) {
	play, err := time.ParseDuration(os.Getenv("SYNOD_PLAY"))
	if err != nil {
		play = 10 * time.Minute
	}
	var f benchTable
	f.add("", "measured", "goal")
	open(b, desktop, "") // warm up: a browser's first tab is always slow
	p := navigate(b, desktop, address, "")
	f.add("first picture, from a node on this machine", seconds(eval[float64](p, firstPictureMsJS)),
		"1 s")
	p.pauseCluster()
	server := serveStatic(b, makeSite(b), fast4G)
	p = navigate(b, desktop, server.URL, "")
	ms := eval[float64](p, firstPictureMsJS)
	f.add("first picture, 9 Mbit/s, a server that packs nothing", seconds(ms), "5 s")
	p.pauseCluster()
	benchSlowLink(b, &f)
	benchCluster(b, &f)
	benchLarge(b, &f)
	benchPlay(b, &f, play)
	fmt.Println("\n" + strings.Join(f.lines, "\n"))
}

// benchSlowLink measures Play's start on a slow link, with a server that sends Brotli.
func benchSlowLink(b *testing.B, f *benchTable) {
	server := serveStatic(b, "", slow4G)
	server.setHandler(playground.New(site, playground.Options{}).ServeHTTP)
	p := navigate(b, desktop, server.URL, "")
	f.add("first picture, 1.6 Mbit/s", seconds(eval[float64](p, firstPictureMsJS)), "2 s")
	p.wait(coreHasLoaded)
	f.add("cluster running", seconds(eval[float64](p, `performance.now()`)), "")
	p.pauseCluster()
}

// pauseCluster pauses Play, so that its animation takes no CPU time from later measurements.
func (p *tab) pauseCluster() { p.do(playControl("Pause") + "?.click()") }

// benchLarge opens the large run in a page that is already loaded, and measures how fast it loads
// and responds to navigation.
func benchLarge(b *testing.B, f *benchTable) {
	p := open(b, desktop, "")
	times := eval[[]float64](p, `new Promise((done) => {
		const title = document.querySelector("h1").textContent, from = performance.now();
		let first;
		location.hash = "`+linkOf(b, []byte(largeScenario))+`";
		const look = () => {
			const shown = document.querySelector("h1").textContent !== title;
			if (shown) first ??= performance.now() - from;
			if (shown && !document.querySelector(".scrub.running"))
				return done([first, performance.now() - from]);
			requestAnimationFrame(look);
		};
		look();
	})`)
	events := p.eventCount()
	require.Greater(b, events, 100_000)
	f.add("100,000 events: first picture", seconds(times[0]), "1 s")
	f.add("100,000 events: all judged", seconds(times[1]), "5 s")
	_, err := chromedp.Call(p.ctx, performance.Enable,
		performance.EnableParams{TimeDomain: "threadTicks"})
	require.NoError(b, err)
	p.benchFrames(f, "panning", `canvas.dispatchEvent(new WheelEvent("wheel", {deltaX: 40,
		clientX: 500, clientY: 300, bubbles: true, cancelable: true}))`)
	const scrub = `slider.value = (i * 997) % slider.max; slider.dispatchEvent(new Event("input"))`
	p.benchFrames(f, "scrubbing", scrub)
	for _, table := range []string{"Ballots", "Log"} {
		p.press(".views", table)
		p.benchFrames(f, "scrubbing, with "+table, scrub)
	}
	p.press(".views", "State")
	p.press(".pictures", "Cluster")
	p.benchFrames(f, "scrubbing the cluster view", scrub)
}

// benchFrames runs the statement move in each of 200 frames, and reports what a frame costs.
func (p *tab) benchFrames(f *benchTable, name, move string) {
	const count = 200
	before := p.metrics()
	frames := eval[[]float64](p, `new Promise((done) => {
		const canvas = document.querySelector("#diagram"), frames = [];
		const slider = document.querySelector(".scrub input");
		let i = 0, last = performance.now();
		const frame = (now) => {
			frames.push(now - last);
			last = now;
			if (++i > `+strconv.Itoa(count)+`) return done(frames.slice(1).sort((a, b) => a - b));
			`+move+`;
			requestAnimationFrame(frame);
		};
		requestAnimationFrame(frame);
	})`)
	after := p.metrics()
	perFrame := func(metric string) string {
		return fmt.Sprintf("%.1f ms", (after[metric]-before[metric])*1000/count)
	}
	f.add("100,000 events: "+name, "", "")
	f.add("  script per frame, CPU time", perFrame("ScriptDuration"), "10 ms")
	f.add("  total per frame with layout and painting, CPU time", perFrame("TaskDuration"), "")
	f.add("  time between frames, median and worst",
		fmt.Sprintf("%.0f ms, %.0f ms", frames[len(frames)/2], frames[len(frames)-1]), "17 ms")
}

// metrics returns Chromium's counters for the tab's main thread. Durations are in seconds.
func (p *tab) metrics() map[string]float64 {
	all, err := chromedp.Call(p.ctx, performance.GetMetrics, cdp.Empty{})
	require.NoError(p.t, err)
	values := map[string]float64{}
	for _, metric := range all.Metrics {
		values[metric.Name] = metric.Value
	}
	return values
}

// benchPlay plays a run repeatedly, and compares the tab's memory before and after.
func benchPlay(b *testing.B, f *benchTable, play time.Duration) {
	others := rendererMemory(b)
	p := open(b, desktop, "#M-55")
	p.do(`setInterval(() => document.querySelector("[aria-label^='Play (']")?.click(), 100)`)
	time.Sleep(min(play/10, 30*time.Second)) // warm up until all the playback code has run
	first := p.memory(others)
	time.Sleep(play)
	// Check that playback is still running, because the memory of a stalled page would not grow
	// either.
	p.wait(fmt.Sprintf(`parseInt(%s) !== %d`, textOf(".count"), p.position()))
	f.add(fmt.Sprintf("memory of the tab, before and after %v of play", play),
		fmt.Sprintf("%d MB, %d MB", first>>20, p.memory(others)>>20), "no growth")
}

// memory returns the tab's memory in bytes. It excludes the renderer processes in others, which
// existed before the tab was opened.
func (p *tab) memory(others map[int64]int) (bytes int) {
	_, err := chromedp.Call(p.ctx, heapprofiler.CollectGarbage, cdp.Empty{})
	require.NoError(p.t, err)
	for process, size := range rendererMemory(p.t) {
		if others[process] == 0 {
			bytes += size
		}
	}
	return bytes
}

// rendererMemory returns the resident memory of each of the browser's renderer processes, by
// process ID.
func rendererMemory(b testing.TB) map[int64]int {
	b.Helper()
	all, err := chromedp.CallBrowser(browser, systeminfo.GetProcessInfo, cdp.Empty{})
	require.NoError(b, err)
	sizes := map[int64]int{}
	for _, process := range all.ProcessInfo {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", process.ID))
		if err != nil || process.Type != "renderer" {
			continue // not a renderer, or the process has just exited
		}
		pages, err := strconv.Atoi(strings.Fields(string(text))[1])
		require.NoError(b, err)
		sizes[process.ID] = pages * os.Getpagesize()
	}
	return sizes
}
