package cli

import (
	"fmt"
	"io"
	"strings"
	"unicode"

	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/timeline"
)

// PrintTimeline draws a timeline under a heading, and follows it with an empty line. It prints
// nothing if the timeline is nil.
func PrintTimeline(out io.Writer, t *timeline.Timeline) {
	if t == nil {
		return
	}
	fmt.Fprintln(out, "Timeline:")
	for _, line := range t.Text() {
		fmt.Fprintln(out, "  "+strings.Map(replaceControl, line))
	}
	fmt.Fprintln(out)
}

// PrintAccount lists the account of a trace under a heading, and follows it with an empty line. It
// prints nothing if the trace has no account.
func PrintAccount(out io.Writer, account []flight.Line) {
	if len(account) == 0 {
		return
	}
	fmt.Fprintln(out, "What happened:")
	for _, line := range account {
		fmt.Fprintln(out, "  "+strings.Map(replaceControl, line.String()))
	}
	fmt.Fprintln(out)
}

// replaceControl keeps the text of someone else's link from sending commands to the terminal.
func replaceControl(r rune) rune {
	if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
		return ' '
	}
	return r
}
