package protocols

import (
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// delay is the parsed value of a delay option: "never", a time or a range of times. A time or range
// may be multiplied by the node's index.
type delay struct {
	enabled bool // false for never
	perNode bool // multiplied by the node's index
	span    sim.Range
}

// parseDelay parses the value of a delay option. The scenario parser has already validated it.
func parseDelay(text string) delay {
	if text == "never" {
		return delay{}
	}
	w := delay{enabled: true}
	text, w.perNode = strings.CutPrefix(text, "id*")
	lo, hi, isRange := strings.Cut(text, "..")
	w.span.Lo = parseMicros(lo)
	w.span.Hi = w.span.Lo
	if isRange {
		w.span.Hi = parseMicros(hi)
	}
	return w
}

// forNode returns the delay of node n. Different delays keep nodes from starting rounds at the same
// moment.
func (w delay) forNode(n sim.Node) sim.Range {
	if w.perNode {
		return sim.Range{Lo: w.span.Lo * sim.Micros(n), Hi: w.span.Hi * sim.Micros(n)}
	}
	return w.span
}

func parseMicros(text string) sim.Micros {
	unit := sim.Micros(1_000_000)
	number := strings.TrimSuffix(text, "s")
	if n, ok := strings.CutSuffix(text, "ms"); ok {
		number, unit = n, 1000
	} else if n, ok := strings.CutSuffix(text, "us"); ok {
		number, unit = n, 1
	}
	n, _ := strconv.ParseInt(number, 10, 64)
	return sim.Micros(n) * unit
}
