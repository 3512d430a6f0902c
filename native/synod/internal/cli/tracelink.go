package cli

import (
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/playground/links"
)

// TraceLinkBytes limits the length of a URL that contains a trace, so that it fits into a terminal
// and a chat message.
const TraceLinkBytes = 8000

// TraceLink returns a link that opens the account and the most important events of a trace in the
// web page, or "" if the trace is empty. It also returns the part of the trace that the link holds.
func TraceLink(log *trace.Log, publicURL string) (string, flight.Excerpt) {
	encode := func(lines []byte) string {
		return links.Target{Link: link.Link{Text: string(lines)}, Events: true}.String()
	}
	excerpt := flight.Abridge(log, func(lines []byte) bool {
		return len(lines) <= link.MaxTextBytes && len(encode(lines)) <= TraceLinkBytes
	})
	if len(excerpt.Lines) == 0 {
		return "", excerpt
	}
	return publicURL + encode(excerpt.Lines), excerpt
}
