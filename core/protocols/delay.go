package protocols

import (
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// delayOption is the parsed value of a delay option: "never", a time or a range of times. A time or
// range may be multiplied by the node's index.
type delayOption struct {
	enabled             bool // false for never
	scalesWithNodeIndex bool // multiplied by the node's index
	timeRange           sim.Range
}

// parseDelay parses the value of a delay option. The scenario parser has already validated it.
func parseDelay(text string) delayOption {
	if text == "never" {
		return delayOption{}
	}
	w := delayOption{enabled: true}
	text, w.scalesWithNodeIndex = strings.CutPrefix(text, "id*")
	lo, hi, isRange := strings.Cut(text, "..")
	w.timeRange.Lo = parseMicros(lo)
	w.timeRange.Hi = w.timeRange.Lo
	if isRange {
		w.timeRange.Hi = parseMicros(hi)
	}
	return w
}

// forNode returns the delay of node n. Different delays keep nodes from starting rounds at the same
// moment.
func (o delayOption) forNode(n sim.Node) sim.Range {
	if o.scalesWithNodeIndex {
		return sim.Range{Lo: o.timeRange.Lo * sim.Micros(n), Hi: o.timeRange.Hi * sim.Micros(n)}
	}
	return o.timeRange
}

func parseMicros(text string) sim.Micros {
	unit := sim.Micros(1_000_000)
	number := strings.TrimSuffix(text, "s")
	if n, ok := strings.CutSuffix(text, "ms"); ok {
		number = n
		unit = 1000
	} else if n, ok := strings.CutSuffix(text, "us"); ok {
		number = n
		unit = 1
	}
	n, _ := strconv.ParseInt(number, 10, 64)
	return sim.Micros(n) * unit
}
