package scene

import "github.com/synodlab/synod/core/trace"

// nodeClock is the local clock of a node. The zero value shows the true time.
type nodeClock struct {
	localTimeBase, trueTimeBase int64 // the local time and the true time of the last adjustment
	driftPercent                int64 // its speed in percent, minus 100
}

func (c *nodeClock) localTime(now int64) int64 {
	return c.localTimeBase + (now-c.trueTimeBase)*(100+c.driftPercent)/100
}

// applyDriftOrJump applies a fact about the clock.
func (c *nodeClock) applyDriftOrJump(f trace.Fact, now int64) {
	c.localTimeBase = c.localTime(now)
	c.trueTimeBase = now
	if f.Kind == trace.ClockRate {
		c.driftPercent = f.Amount - 100
	} else {
		c.localTimeBase = max(c.localTimeBase+f.Amount, 0)
	}
}

// leaseTimeLeft returns the holder of the lease that a node knows of, and the time that is left of
// it on the node's own clock.
func (t *Timeline) leaseTimeLeft(s *clusterState, id trace.Node) (holder trace.Node, left int64) {
	status := t.nodeStatusAt(s, id)
	return status.leaseHolder, max(status.leaseUntil-s.nodes[id].clock.localTime(s.now), 0)
}

// writeClockJSON writes a server's clock and lease, if the run depends on clocks.
func (t *Timeline) writeClockJSON(w *jsonWriter, s *clusterState, id trace.Node) {
	n := &s.nodes[id]
	if n.down || (!t.hasClockFaults && t.leaseDuration == 0) {
		return
	}
	w.Open("clock", '{')
	w.writeMillis("now", n.clock.localTime(s.now))
	w.Int("rate", perMilleScale*(100+n.clock.driftPercent)/100)
	w.Close('}')
	if t.leaseDuration == 0 || t.nodeStatusAt(s, id).leaseUntil == 0 {
		return
	}
	holder, left := t.leaseTimeLeft(s, id)
	w.Open("lease", '{')
	w.writeNodeIDIfPresent("holder", holder)
	w.writeMillis("left", left+999) // round up, because 0 means that the lease has expired
	w.writeMillis("length", t.leaseDuration)
	w.Close('}')
}
