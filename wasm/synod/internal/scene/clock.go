package scene

import (
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// clock is the local clock of a node. The zero value shows the true time.
type clock struct {
	localBase, trueBase int64 // the local time and the true time of the last adjustment
	drift               int64 // its speed in percent, minus 100
}

func (c *clock) localTime(now int64) int64 {
	return c.localBase + (now-c.trueBase)*(100+c.drift)/100
}

// adjust applies a note of the simulator, and reports whether that note is about a clock.
func (c *clock) adjust(note string, now int64) bool {
	if !strings.HasPrefix(note, "clock ") {
		return false
	}
	space := strings.LastIndexByte(note, ' ') + 1
	amount, err := strconv.ParseInt(strings.TrimRight(note[space:], "%us"), 10, 64)
	if err != nil {
		return false
	}
	c.localBase, c.trueBase = c.localTime(now), now
	switch note[:space] {
	case "clock runs at ":
		c.drift = amount - 100
	case "clock jumps ":
		c.localBase += amount
	case "clock jumps back ":
		c.localBase = max(c.localBase-amount, 0)
	}
	return true
}

// leaseLeft returns the holder of the lease that a node knows of, and the time that is left of it
// on the node's own clock.
func (t *Timeline) leaseLeft(s *state, id trace.Node) (holder trace.Node, left int64) {
	status := t.reportedStatus(s, id)
	return status.leaseHolder, max(status.leaseUntil-s.nodes[id].clock.localTime(s.now), 0)
}

// appendClock writes a server's clock and lease, if the run depends on clocks.
func (t *Timeline) appendClock(w *writer, s *state, id trace.Node) {
	n := &s.nodes[id]
	if n.down || !t.hasClocks && t.leaseLength == 0 {
		return
	}
	w.Open("clock", '{')
	w.time("now", n.clock.localTime(s.now))
	w.Int("rate", linkLength*(100+n.clock.drift)/100)
	w.Close('}')
	if t.leaseLength == 0 || t.reportedStatus(s, id).leaseUntil == 0 {
		return
	}
	holder, left := t.leaseLeft(s, id)
	w.Open("lease", '{')
	w.node("holder", holder)
	w.time("left", left+999) // round up, because 0 means that the lease has expired
	w.time("length", t.leaseLength)
	w.Close('}')
}
