package cli

import (
	"fmt"
	"io"
	"strings"
	"unicode"

	"github.com/synodlab/synod/native/internal/flight"
)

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
