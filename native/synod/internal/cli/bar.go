package cli

import (
	"fmt"
	"io"
	"strings"
)

// Bar is a labeled progress bar. It writes nothing unless its output is a terminal.
type Bar struct {
	out   io.Writer
	label string
}

// NewBar returns a progress bar with a label.
func NewBar(w io.Writer, what string) *Bar {
	if !IsTerminal(w) {
		w = io.Discard
	}
	Redraw(w, what)
	return &Bar{w, what}
}

// Show redraws the bar. share is the fraction of the work that is done, from 0 to 1.
func (b *Bar) Show(share float64) {
	const width = 24
	full := min(width, int(share*width))
	Redraw(b.out, fmt.Sprintf("[%s%s] %3.0f %%  %s", strings.Repeat("█", full),
		strings.Repeat("·", width-full), 100*share, b.label))
}

// End clears the line.
func (b *Bar) End() { Redraw(b.out, "") }
