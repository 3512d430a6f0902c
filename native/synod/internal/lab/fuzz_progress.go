package lab

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/synodlab/synod/native/fuzz"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// fuzzProgressBar shows the progress of fuzzing. It writes nothing unless its output is a terminal.
type fuzzProgressBar struct {
	stop chan struct{}
	done sync.WaitGroup
}

func newFuzzProgressBar(w io.Writer, totals func() fuzz.Totals,
	config *fuzz.Config) *fuzzProgressBar {
	p := &fuzzProgressBar{stop: make(chan struct{})}
	if !cli.IsTerminal(w) {
		return p
	}
	start := time.Now()
	p.done.Go(func() {
		tick := time.NewTicker(200 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-p.stop:
				cli.Redraw(w, "")
				return
			case <-tick.C:
				cli.Redraw(w, formatFuzzProgress(totals(), config, time.Since(start)))
			}
		}
	})
	return p
}

// stopAndClear clears the line.
func (p *fuzzProgressBar) stopAndClear() {
	close(p.stop)
	p.done.Wait()
}

// formatFuzzProgress formats the progress of fuzzing. The bar tracks whichever limit (seeds, time
// or events) is closest to being reached.
func formatFuzzProgress(t fuzz.Totals, c *fuzz.Config, since time.Duration) string {
	const width = 24
	share := 0.0
	if c.Count > 0 {
		share = float64(t.Runs) / float64(c.Count)
	}
	if c.For > 0 {
		share = max(share, float64(since)/float64(c.For))
	}
	if c.Events > 0 {
		share = max(share, float64(t.Events)/float64(c.Events))
	}
	full := min(width, int(share*width))
	text := fmt.Sprintf("[%s%s] %d seeds, %s", strings.Repeat("█", full),
		strings.Repeat("·", width-full), t.Runs, formatEventRate(t, since))
	if t.Failed > 0 {
		text += fmt.Sprintf(", %d FAILED", t.Failed)
	}
	return text
}

// formatEventRate formats the number of events, the events per second, and the ratio of virtual to
// real time.
func formatEventRate(t fuzz.Totals, since time.Duration) string {
	seconds := max(since.Seconds(), 1e-9)
	return fmt.Sprintf("%.2f M events, %.2f M/s, %.0f times faster than real time",
		float64(t.Events)/1e6, float64(t.Events)/1e6/seconds, float64(t.Virtual)/1e6/seconds)
}
