package trace

import "strconv"

// eventSampler samples the events of a busy cluster. It keeps one out of every N commands, together
// with all events and messages about that command. N is the sampling interval.
type eventSampler struct {
	interval          int64
	announcedInterval int64 // the sampling interval last announced in the log
	maxNodeInterval   int64 // the largest sampling interval that a node itself applies
	adjustedAt        int64 // the second in which interval was last adjusted
	rates             [MaxNodes]eventRate
}

// eventRate counts the events of a node in the current second and the last one.
type eventRate struct {
	currentSecond               int64
	currentCount, previousCount int
	samplingInterval            int64 // the sampling interval that the node itself applies
}

const microsPerSecond = 1_000_000

// shouldKeepEvent reports whether an event is kept.
func (r *Reader) shouldKeepEvent(l *jsonEvent, n Node) bool {
	if r.Whole {
		return true
	}

	t := &r.eventSampler
	if c := &t.rates[n]; l.samplingInterval != c.samplingInterval {
		c.samplingInterval = l.samplingInterval
		t.maxNodeInterval = 1
		for i := range t.rates {
			t.maxNodeInterval = max(t.maxNodeInterval, t.rates[i].samplingInterval)
		}
	}

	turn := l.slot
	if l.round != NoNumber {
		turn = l.round
	}
	if turn >= 0 && isCommandEvent(l) {
		part := max(t.interval, t.maxNodeInterval, 1)
		if (turn+part-1)/part*part >= turn+l.slotCount {
			return false
		}
	}

	if r.Most > 0 {
		t.countEventAndAdaptInterval(l.timeMicros/microsPerSecond, n, r.Most)
	}
	return true
}

// isCommandEvent reports whether an event concerns an individual command, and may therefore be
// dropped by sampling. Leadership events are rare and are always kept.
func isCommandEvent(l *jsonEvent) bool {
	switch l.kind {
	case Accept, Chosen, Execute:
		return true
	case Send, Deliver:
		name := string(l.messageKind)
		return name != "prepare" && name != "promise" && name != "nack"
	}
	return false
}

func (s *eventSampler) countEventAndAdaptInterval(now int64, n Node, most int) {
	c := &s.rates[n]
	if now != c.currentSecond {
		c.currentSecond = now
		c.previousCount = c.currentCount
		c.currentCount = 0
	}
	c.currentCount++
	if now <= s.adjustedAt {
		return
	}
	s.adjustedAt = now
	all := 0
	for i := range s.rates {
		if c := &s.rates[i]; c.currentSecond >= now-1 {
			all += c.previousCount
		}
	}
	for s.interval = max(s.interval, 1); all > most; all /= 2 {
		s.interval *= 2
	}
	if s.interval > 1 && all*4 < most {
		s.interval /= 2
	}
}

// recordSamplingIntervalChange appends a record that announces the new sampling interval, if the
// interval has changed.
func (r *Reader) recordSamplingIntervalChange(at int64) {
	part := max(r.interval, r.maxNodeInterval, 1)
	if part == max(r.announcedInterval, 1) {
		return
	}
	r.announcedInterval = part
	x := New(Note, NoNode)
	x.At = at
	x.Note = r.Log.Names.Of(PartText(part))
	r.appendRecord(x)
}

// PartText returns the text that announces a new sampling interval in the log. From that point on,
// the log keeps one out of every N commands, where N is the argument.
func PartText(part int64) string {
	if part > 1 {
		return "1 of " + strconv.FormatInt(part, 10) + " commands is drawn from here on"
	}
	return "all commands are drawn from here on"
}

// Part returns the current sampling interval N: the log keeps one out of every N commands.
func (r *Reader) Part() int64 { return max(r.announcedInterval, 1) }
