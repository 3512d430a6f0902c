package tests

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// awaitFrame runs a statement, and waits for a frame in which a condition holds. Unlike wait, it
// does not poll from outside, which would cost the page CPU time.
func (p *tab) awaitFrame(statement, condition string) {
	eval[bool](p, `new Promise((done) => {
		`+statement+`;
		const look = () => (`+condition+`) ? done(true) : requestAnimationFrame(look);
		look();
	})`)
}

// cpuTimeOfStop returns the CPU time that a click takes to stop a server.
func (p playTab) cpuTimeOfStop(name string) time.Duration {
	return cpuTimeOf(p.t, func() {
		p.awaitFrame(serverShape(name)+`.dispatchEvent(new MouseEvent("click"))`,
			serverShape(name)+`.classList.contains("stopped")`)
	})
}

// benchCluster measures Play after ten minutes, which few visits exceed, and after an hour.
func benchCluster(b *testing.B, f *benchTable) {
	benchClusterAfter(b, f, 10, 300*time.Millisecond)
	benchClusterAfter(b, f, 60, 2*time.Second)
}

// benchClusterAfter measures a run with an action every 35 seconds. replay is the goal for running
// it again, as an action in the past does.
func benchClusterAfter(b *testing.B, f *benchTable, minutes int, replay time.Duration) {
	others := rendererMemory(b)
	p := openPlay(b, desktop, "")
	defer p.pauseCluster()
	first := p.memory(others)

	// Each ten actions end with all servers running and connected.
	count := minutes * 100 / 60 / 10 * 10
	actions := strings.Join(strings.SplitAfter(hourOfActions(0), "\n")[:count], "")
	end := minutes * 60_000
	link := playLink(b, playScenario(b, actions, end))
	f.add(fmt.Sprintf("Play, after %d minutes", minutes), "", "")
	f.add("  opening its link, CPU time", milliseconds(cpuTimeOf(b, func() {
		p.awaitFrame(`location.hash = "`+link+`"`, fmt.Sprint(playheadJS, " >= ", end))
	})), "")

	const frames = 300
	p.tap(playButton)
	f.judge("  a frame", cpuTimeOf(b, func() {
		p.awaitFrame("let frames = 0, shown",
			fmt.Sprintf("shown !== (shown = %s) && ++frames > %d", playheadJS, frames))
	})/frames, 17*time.Millisecond)
	f.judge("  stopping a server", p.cpuTimeOfStop("S2"), 100*time.Millisecond)
	f.judge("  10 s in a hidden tab", p.cpuTimeWhileHidden(10*time.Second), 100*time.Millisecond)
	f.add("  growth of the tab", fmt.Sprintf("%d MB", (p.memory(others)-first)>>20), "100 MB")
	f.add("  characters of the link", fmt.Sprint(eval[int](p.tab, "location.href.length")), "4,000")

	p.openMore()
	p.tap(playControl("Step back"))
	p.wait(playControl("Back to now"))
	f.judge("  an action in the past", p.cpuTimeOfStop("S3"), replay)
}

// cpuTimeWhileHidden minimizes the window for a while, and returns the CPU time that it used.
func (p playTab) cpuTimeWhileHidden(d time.Duration) time.Duration {
	p.setHidden(true)
	defer p.setHidden(false)
	time.Sleep(time.Second)
	return cpuTimeOf(p.t, func() { time.Sleep(d) })
}
