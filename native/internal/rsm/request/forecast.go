package request

import (
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

const (
	// minPeriod is the shortest time over which a rate is measured.
	minPeriod = 50 * paxos.Time(time.Millisecond)
	// commandWork is the work of a command apart from its bytes, counted in bytes.
	commandWork = 1 << 10
)

// A forecast predicts how long a command of this node will take, from the work ahead of it and the
// rate at which the node's commands finish. It measures from a command's arrival to its execution
// here, so it need not know whether a link, a disk or the state machine is the limit.
//
// That rate is the capacity only while commands queue. At other times it is merely the offered
// load, and a burst may finish much faster. A forecast therefore predicts nothing until every
// command has been slow for several periods in a row, which a single stall cannot cause.
type forecast struct {
	work int // of all unfinished commands

	current period
	past    [3]period // the newest comes first

	idleAt        paxos.Time    // when the last command finished
	baseLatency   paxos.Time    // the latency of a command that waits behind no other
	soloLatencies [3]paxos.Time // the latest latencies; 0 for a command that had others ahead
	minLatency    paxos.Time    // the lowest latency in all periods
	timePerWork   float64       // the time per unit of work in the past periods

	// Refusals shorten the queue, which hides the overload. Commands with a timeout of up to
	// riskyTimeout are therefore still checked until riskEndsAt.
	riskyTimeout, riskEndsAt paxos.Time
}

// A period begins when a command finishes, so that it never divides a batch.
type period struct {
	begin      paxos.Time
	work       int        // finished after begin, up to and including the begin of the next period
	minLatency paxos.Time // the lowest latency
}

// addWork counts the work of a new command.
func (f *forecast) addWork(now paxos.Time, work int) {
	if f.work == 0 && f.current.begin != 0 && now-f.idleAt > minPeriod+f.minLatency/2 {
		*f = forecast{baseLatency: f.baseLatency, soloLatencies: f.soloLatencies}
	}
	f.work += work
}

// removeWork undoes arrive.
func (f *forecast) removeWork(now paxos.Time, work int) { f.work, f.idleAt = f.work-work, now }

// recordLatency records the latency of a command.
func (f *forecast) recordLatency(now, latency paxos.Time, work int) {
	c := &f.current
	if now-c.begin >= max(minPeriod, f.baseLatency, min(c.minLatency, latency)/4) {
		copy(f.past[1:], f.past[:])
		f.past[0], *c = *c, period{begin: now, minLatency: latency}
	}
	if c.begin == now {
		f.past[0].work += work
	} else {
		c.work += work
	}
	c.minLatency = min(c.minLatency, latency)
	f.baseLatency = min(f.baseLatency, latency)
	finished := 0
	f.minLatency = c.minLatency
	for i := range f.past {
		finished, f.minLatency = finished+f.past[i].work, min(f.minLatency, f.past[i].minLatency)
	}
	f.timePerWork = float64(c.begin-f.past[len(f.past)-1].begin) / float64(max(finished, 1))
}

// updateBaseLatency notices that a link or a sync has become slower, which no refusal would help.
// The sign is a series of commands that were slow although none of this node's was ahead of them.
func (f *forecast) updateBaseLatency(latency paxos.Time, alone bool) {
	if !alone {
		latency = 0
	}
	copy(f.soloLatencies[1:], f.soloLatencies[:])
	f.soloLatencies[0] = latency
	f.baseLatency = max(f.baseLatency, slices.Min(f.soloLatencies[:]))
}

// uncongested reports whether no command is in danger, whatever its timeout.
func (f *forecast) uncongested(now paxos.Time) bool {
	return f.minLatency < f.baseLatency+minPeriod/2 && now >= f.riskEndsAt
}

// exceeds reports whether the given work will take longer than limit. It reports false unless the
// node is overloaded for a client with the given timeout.
func (f *forecast) exceeds(now paxos.Time, work int, limit, timeout paxos.Time) bool {
	if now >= f.riskEndsAt {
		f.riskyTimeout = 0
	}
	queues := f.minLatency-f.baseLatency > (timeout-f.baseLatency)/4
	if !queues && timeout > f.riskyTimeout || paxos.Time(float64(work)*f.timePerWork) <= limit {
		return false
	}
	if queues {
		f.riskyTimeout = max(f.riskyTimeout, timeout+timeout/2)
	}
	if 3*timeout >= f.riskyTimeout { // a hasty client must not prolong the overload for the others
		f.riskEndsAt = now + timeout
	}
	return true
}

// A latencyEstimator estimates the time from proposing or forwarding a command to its execution. It
// works in rounds. A round ends when a command finishes that was sent after the round began, so a
// stall spoils only one round.
type latencyEstimator struct {
	begin   paxos.Time
	slowest [3]paxos.Time // in the current round, and in the two before it
	counts  [2]int        // the commands in the current round, and in the one before it
}

// observe records a command that was sent at the given time, and that takes the given time in all.
func (t *latencyEstimator) observe(now, sentAt, takes paxos.Time) {
	if s := &t.slowest; sentAt >= t.begin {
		if sentAt-t.begin > 2*s[0]+minPeriod {
			*s = [3]paxos.Time{} // the node has been idle
		}
		t.begin, *s = now, [3]paxos.Time{0, s[0], s[1]}
		t.counts = [2]int{0, t.counts[0]}
	} else if takes > 2*s[0] {
		t.begin = now // the commands that are still in flight have met the same stall
	}
	t.counts[0]++
	t.slowest[0] = max(t.slowest[0], takes)
}

// commands returns how many commands finish in one round.
func (t *latencyEstimator) commands() int { return max(t.counts[0], t.counts[1]) }

// estimate returns the median of the last three rounds, or 0 if they were long ago.
func (t *latencyEstimator) estimate(now paxos.Time) paxos.Time {
	a, b, c := t.slowest[0], t.slowest[1], t.slowest[2]
	if now-t.begin > 3*max(a, b, c) {
		return 0
	}
	return max(min(a, b), min(max(a, b), c))
}
