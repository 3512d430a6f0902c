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

// benchTable is the table that `make bench WHAT=page` prints.
type benchTable struct{ lines []string }

// add adds a row without a verdict.
func (f *benchTable) add(what, measured, goal string) {
	f.lines = append(f.lines, fmt.Sprintf("%-60s %-16s %s", what, measured, goal))
}

// judge adds a CPU time, and says whether it meets its goal. Wall times get no verdict, because they
// depend on whatever else the machine is doing.
func (f *benchTable) judge(what string, cpu, goal time.Duration) {
	verdict := "met"
	if cpu >= goal {
		verdict = "MISSED"
	}
	f.add(what+", CPU time", milliseconds(cpu), fmt.Sprintf("%-8s %s", milliseconds(goal), verdict))
}

func milliseconds(d time.Duration) string { return fmt.Sprintf("%.0f ms", d.Seconds()*1000) }

// seconds formats a time in milliseconds as seconds.
func seconds(ms float64) string { return fmt.Sprintf("%.1f s", ms/1000) }

// cpuTimeOf returns the CPU time that the tabs and their workers use while work runs. The
// browser reports it in steps of 10 ms.
func cpuTimeOf(b testing.TB, work func()) time.Duration {
	before := rendererCPUTimes(b)
	work()

	var sum float64
	for process, now := range rendererCPUTimes(b) {
		sum += now - before[process]
	}
	return time.Duration(sum * float64(time.Second))
}

// rendererCPUTimes returns the seconds of CPU time of each renderer process, by process ID.
func rendererCPUTimes(b testing.TB) map[int64]float64 {
	all, err := chromedp.CallBrowser(browser, systeminfo.GetProcessInfo, cdp.Empty{})
	require.NoError(b, err)
	times := map[int64]float64{}
	for _, process := range all.ProcessInfo {
		if process.Type == "renderer" {
			times[process.ID] = process.CPUTime
		}
	}
	return times
}

// BenchmarkPage measures the page, and judges it by its CPU time; see `make bench WHAT=page`.
// SYNOD_PLAY sets how long a run plays for the memory measurement.
func BenchmarkPage(b *testing.B) {
	play, err := time.ParseDuration(os.Getenv("SYNOD_PLAY"))
	if err != nil {
		play = 10 * time.Minute
	}
	var f benchTable
	f.add("", "measured", "goal")
	open(b, desktop, "").awaitPrefetch() // warm up: a browser's first tab is always slow

	var p *tab
	f.judge("first picture", cpuTimeOf(b, func() {
		p = navigate(b, desktop, address, "")
		eval[float64](p, firstPictureMsJS)
	}), time.Second)
	p.pauseCluster()

	benchSlowLinks(b, &f)
	benchCluster(b, &f)
	benchLarge(b, &f)
	benchPlay(b, &f, play)
	fmt.Println("\n" + strings.Join(f.lines, "\n"))
}

// benchSlowLinks measures Play's start on simulated links. The tests limit its bytes instead.
func benchSlowLinks(b *testing.B, f *benchTable) {
	plain := serveStatic(b, makeSite(b), fast4G)
	p := navigate(b, desktop, plain.URL, "")
	f.add("first picture, 9 Mbit/s, no compression, wall time",
		seconds(eval[float64](p, firstPictureMsJS)), "")
	p.pauseCluster()

	node := serveStatic(b, "", slow4G)
	node.setHandler(playground.New(site, playground.Options{}).ServeHTTP)
	p = navigate(b, desktop, node.URL, "")
	f.add("first picture, 1.6 Mbit/s, wall time", seconds(eval[float64](p, firstPictureMsJS)), "")
	p.wait(coreHasLoaded)
	f.add("cluster running, 1.6 Mbit/s, wall time", seconds(eval[float64](p, `performance.now()`)), "")
	p.pauseCluster()
}

// pauseCluster pauses Play, so that its animation takes no CPU time from later measurements.
func (p *tab) pauseCluster() { p.do(playControl("Pause") + "?.click()") }

// benchLarge opens the large run in a page that is already loaded, and measures how fast it loads
// and responds to navigation.
func benchLarge(b *testing.B, f *benchTable) {
	p := open(b, desktop, "")
	p.awaitPrefetch()
	first := cpuTimeOf(b, func() {
		p.awaitFrame(`location.hash = "`+linkOf(b, []byte(largeScenario))+`"`,
			textOf("h1")+`.includes("hundred thousand")`)
	})
	rest := cpuTimeOf(b, func() { p.awaitFrame("", `!document.querySelector(".scrub.running")`) })
	require.Greater(b, p.eventCount(), 100_000)
	f.judge("100,000 events: first picture", first, time.Second)
	f.judge("100,000 events: all judged", first+rest, 5*time.Second)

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
	eval[bool](p, `new Promise((done) => {
		const canvas = document.querySelector("#diagram");
		const slider = document.querySelector(".scrub input");
		let i = 0;
		const frame = () => {
			if (++i > `+strconv.Itoa(count)+`) return done(true);
			`+move+`;
			requestAnimationFrame(frame);
		};
		requestAnimationFrame(frame);
	})`)
	after := p.metrics()
	perFrame := func(metric string) time.Duration {
		return time.Duration((after[metric] - before[metric]) * float64(time.Second) / count)
	}
	f.add("100,000 events: "+name, "", "")
	f.judge("  script per frame", perFrame("ScriptDuration"), 10*time.Millisecond)
	f.add("  with layout and painting, CPU time", milliseconds(perFrame("TaskDuration")), "")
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
