package cli

import (
	"fmt"
	"io"
	"strings"
)

// Bar shows on a terminal what a command is at, and how far. It writes nothing to a file.
type Bar struct {
	w    io.Writer
	what string
}

// NewBar returns a progress bar with a label.
func NewBar(w io.Writer, what string) *Bar {
	if !IsTerminal(w) {
		w = io.Discard
	}
	fmt.Fprintf(w, "\r\x1b[K%s", what)
	return &Bar{w, what}
}

// Show shows the share that is done, of 1.
func (b *Bar) Show(share float64) {
	const width = 24
	full := min(width, int(share*width))
	fmt.Fprintf(b.w, "\r\x1b[K[%s%s] %3.0f %%  %s", strings.Repeat("█", full),
		strings.Repeat("·", width-full), 100*share, b.what)
}

// End clears the line.
func (b *Bar) End() { fmt.Fprint(b.w, "\r\x1b[K") }
