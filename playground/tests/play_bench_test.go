package tests

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/systeminfo"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// timed returns an expression that runs a statement and measures the milliseconds until a frame is
// drawn in which the condition holds.
func timed(statement, condition string) string {
	return `new Promise((done) => {
		const from = performance.now();
		` + statement + `;
		const look = () => (` + condition + `)
			? done(performance.now() - from) : requestAnimationFrame(look);
		look();
	})`
}

// stopsServer is an expression for the milliseconds that a click takes to stop a server.
func stopsServer(name string) string {
	return timed(server(name)+`.dispatchEvent(new MouseEvent("click"))`,
		server(name)+`.classList.contains("stopped")`)
}

// benchCluster measures the Play view, both on a first visit and after an hour with 100 actions.
func benchCluster(b *testing.B, f *figures) {
	others := renderers(b)
	p := openPlay(b, desk, "")
	defer p.pauseCluster()
	f.add("Play: first message in flight, after the first picture",
		seconds(eval[float64](p.tab, timed("", `document.querySelector(".message")`))), "2 s")
	eval[float64](p.tab, stopsServer("S1"))
	f.add("Play: a new leader, after the old one is stopped", seconds(eval[float64](p.tab,
		timed("", `document.querySelector(".server.leader")`))), "10 s")
	first := p.memory(others)

	link := playLink(b, playText(b, busyHour(0), 3_600_000))
	f.add("Play, after an hour: opening its link", seconds(eval[float64](p.tab,
		timed(`location.hash = "`+link+`"`, playhead+" >= 3600000"))), "")
	p.tap(playButton)
	frames := eval[[]float64](p.tab, `new Promise((done) => {
		const frames = [];
		let last = performance.now(), shown = `+playhead+`;
		const frame = (now) => {
			if (`+playhead+` !== shown) {
				frames.push(now - last);
				[last, shown] = [now, `+playhead+`];
			}
			if (frames.length > 600) return done(frames.slice(1).sort((a, b) => a - b));
			requestAnimationFrame(frame);
		};
		requestAnimationFrame(frame);
	})`)
	f.add("Play, after an hour: frame, median and worst",
		fmt.Sprintf("%.0f ms, %.0f ms", frames[len(frames)/2], frames[len(frames)-1]), "17 ms")
	f.add("Play, after an hour: stopping a server",
		fmt.Sprintf("%.0f ms", eval[float64](p.tab, stopsServer("S2"))), "100 ms")
	p.keys("m")
	p.wait(labelled("Drop"))
	f.add("Play, after an hour: dropping a message", fmt.Sprintf("%.0f ms", eval[float64](p.tab,
		timed(labelled("Drop")+".click()", `!document.querySelector(".message-menu")`))), "100 ms")
	f.add("Play, after an hour: growth of the tab",
		fmt.Sprintf("%d MB", (p.memory(others)-first)>>20), "100 MB")
	p.savedText("try lose")
	f.add("Play, after an hour: characters of the link",
		fmt.Sprint(eval[int](p.tab, "location.href.length")), "4,000")
	f.add("Play, after an hour: CPU time of 10 s in a hidden tab",
		fmt.Sprintf("%.0f ms", 1000*p.hiddenFor(b, 10*time.Second, others)), "none")
	p.tap(labelled("Step back"))
	p.wait(labelled("Back to now"))
	before := cpuTime(b, others)
	f.add("Play, after an hour: an action in the past",
		seconds(eval[float64](p.tab, stopsServer("S3"))), "1 s")
	f.add("Play, after an hour: CPU time of that action",
		seconds(1000*(cpuTime(b, others)-before)), "")
}

// cpuTime returns the seconds of CPU time that all renderers except the given ones have used.
func cpuTime(b *testing.B, others map[int64]int) (sum float64) {
	all, err := chromedp.CallBrowser(browser, systeminfo.GetProcessInfo, cdp.Empty{})
	require.NoError(b, err)
	for _, process := range all.ProcessInfo {
		if process.Type == "renderer" && others[process.ID] == 0 {
			sum += process.CPUTime
		}
	}
	return sum
}

// hiddenFor minimizes the window for a while, and returns the seconds of CPU time that it used.
func (p playTab) hiddenFor(b *testing.B, d time.Duration, others map[int64]int) float64 {
	p.setHidden(true)
	defer p.setHidden(false)
	time.Sleep(time.Second)
	before := cpuTime(b, others)
	time.Sleep(d)
	return cpuTime(b, others) - before
}
