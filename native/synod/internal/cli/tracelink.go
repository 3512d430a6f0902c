package cli

import (
	"bytes"
	"strings"

	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/native/internal/flight"
)

// TraceLinkBytes limits the length of a URL that contains a trace, so that it fits into a terminal
// and a chat message.
const TraceLinkBytes = 8000

// TraceLink returns a link that opens the most important events of a trace in the web page, or ""
// if there are none. events is the number of events in the link, and lacks is the number of
// election and fault events that did not fit.
func TraceLink(t *flight.Trace, publicURL string) (url string, events, lacks int) {
	// The page encodes a trace like a scenario, but with the prefix #t= instead of #s=.
	encode := func(lines []byte) string {
		return strings.Replace(link.Link{Text: string(lines)}.String(), "#s=", "#t=", 1)
	}
	lines, lacks := t.Abridge(func(lines []byte) bool {
		return len(lines) <= link.MaxTextBytes && len(encode(lines)) <= TraceLinkBytes
	})
	events = bytes.Count(lines, []byte("\n"))
	if events > 0 {
		url = publicURL + encode(lines)
	}
	return url, events, lacks
}
