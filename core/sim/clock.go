package sim

import "github.com/synodlab/synod/core/trace"

// clock is the local clock of one node. It shows the simulation's global time until SetRate or Jump
// changes it. The node's timers use this clock, but the built-in failure detectors use the global
// time.
type clock struct {
	localBaseTime  Micros // local time at the last rate change or jump
	globalBaseTime Micros // global time of the last rate change or jump
	ratePercent    int32  // speed, as a percentage of normal speed
	skewed         bool
}

// Bounds of the rate of a clock, in percent.
const (
	MinRate = 1
	MaxRate = 1000
)

// localTime returns the local time that corresponds to the global simulation time now.
func (c *clock) localTime(now Micros) Micros {
	if !c.skewed {
		return now
	}
	return c.localBaseTime + (now-c.globalBaseTime)*Micros(c.ratePercent)/100
}

// globalTime returns the earliest global simulation time at which this clock reaches the local time
// given as the first argument. The result is never earlier than now.
func (c *clock) globalTime(shows, now Micros) Micros {
	if !c.skewed {
		return max(shows, now)
	}
	rate := Micros(c.ratePercent)
	// Round up, so that a timer never fires before its deadline on the local clock.
	return max(c.globalBaseTime+((shows-c.localBaseTime)*100+rate-1)/rate, now)
}

// SetRate makes the clock of node n run at the given percentage of normal speed from now on.
func (w *World) SetRate(n Node, percent int) (refusal string) {
	if percent < MinRate || percent > MaxRate {
		return "the clock rate is out of range"
	}
	c := &w.nodes[n].clock
	// Rebase the clock at the current time. Applying the new rate to the past would make it jump.
	*c = clock{
		localBaseTime:  c.localTime(w.Now),
		globalBaseTime: w.Now,
		ratePercent:    int32(percent),
		skewed:         true,
	}
	w.traceFact(n, trace.Fact{Kind: trace.ClockRate, Amount: int64(percent)})
	w.rescheduleTimers(n)
	return ""
}

// Jump moves the clock of n forward, or backward if by is negative, but never below 0.
func (w *World) Jump(n Node, by Micros) (refusal string) {
	c := &w.nodes[n].clock
	c.localBaseTime = max(c.localTime(w.Now)+by, 0)
	c.globalBaseTime = w.Now
	c.skewed = true
	w.traceFact(n, trace.Fact{Kind: trace.ClockJump, Amount: int64(by)})
	w.rescheduleTimers(n)
	return ""
}

// rescheduleTimers reschedules the running timers of n after its clock has changed.
func (w *World) rescheduleTimers(n Node) {
	nd := &w.nodes[n]
	for i := range nd.timers {
		if t := &nd.timers[i]; t.running {
			w.queueTimer(n, uint8(i))
		}
	}
	w.countEvent()
}
