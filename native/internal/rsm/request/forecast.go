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

	idleAt   paxos.Time    // when the last command finished
	unloaded paxos.Time    // the latency of a command that waits behind no other
	lone     [3]paxos.Time // the latest latencies; 0 for a command that had others ahead
	standing paxos.Time    // the lowest latency in all periods
	pace     float64       // the time per unit of work in the past periods

	// Refusals shorten the queue, which hides the overload. Commands with a timeout of up to
	// endangered are therefore still judged until calmAt.
	endangered, calmAt paxos.Time
}

// A period begins when a command finishes, so that it never divides a batch.
type period struct {
	begin   paxos.Time
	work    int        // finished after begin, up to and including the begin of the next period
	fastest paxos.Time // the lowest latency
}

// arrive counts the work of a new command.
func (f *forecast) arrive(now paxos.Time, work int) {
	if f.work == 0 && f.current.begin != 0 && now-f.idleAt > minPeriod+f.standing/2 {
		*f = forecast{unloaded: f.unloaded, lone: f.lone}
	}
	f.work += work
}

// leave undoes arrive.
func (f *forecast) leave(now paxos.Time, work int) { f.work, f.idleAt = f.work-work, now }

// executed records the latency of a command.
func (f *forecast) executed(now, latency paxos.Time, work int) {
	c := &f.current
	if now-c.begin >= max(minPeriod, f.unloaded, min(c.fastest, latency)/4) {
		copy(f.past[1:], f.past[:])
		f.past[0], *c = *c, period{begin: now, fastest: latency}
	}
	if c.begin == now {
		f.past[0].work += work
	} else {
		c.work += work
	}
	c.fastest = min(c.fastest, latency)
	f.unloaded = min(f.unloaded, latency)
	finished := 0
	f.standing = c.fastest
	for i := range f.past {
		finished, f.standing = finished+f.past[i].work, min(f.standing, f.past[i].fastest)
	}
	f.pace = float64(c.begin-f.past[len(f.past)-1].begin) / float64(max(finished, 1))
}

// relearn notices that a link or a sync has become slower, which no refusal would help. The sign is
// a series of commands that were slow although none of this node's was ahead of them.
func (f *forecast) relearn(latency paxos.Time, alone bool) {
	if !alone {
		latency = 0
	}
	copy(f.lone[1:], f.lone[:])
	f.lone[0] = latency
	f.unloaded = max(f.unloaded, slices.Min(f.lone[:]))
}

// calm reports whether no command is in danger, whatever its timeout.
func (f *forecast) calm(now paxos.Time) bool {
	return f.standing < f.unloaded+minPeriod/2 && now >= f.calmAt
}

// exceeds reports whether the given work will take longer than limit. It reports false unless the
// node is overloaded for a client with the given timeout.
func (f *forecast) exceeds(now paxos.Time, work int, limit, timeout paxos.Time) bool {
	if now >= f.calmAt {
		f.endangered = 0
	}
	queues := f.standing-f.unloaded > (timeout-f.unloaded)/4
	if !queues && timeout > f.endangered || paxos.Time(float64(work)*f.pace) <= limit {
		return false
	}
	if queues {
		f.endangered = max(f.endangered, timeout+timeout/2)
	}
	if 3*timeout >= f.endangered { // a hasty client must not prolong the overload for the others
		f.calmAt = now + timeout
	}
	return true
}

// A transit estimates the time from proposing or forwarding a command to its execution. It works in
// rounds. A round ends when a command finishes that was sent after the round began, so a stall
// spoils only one round.
type transit struct {
	begin   paxos.Time
	slowest [3]paxos.Time // in the current round, and in the two before it
	counts  [2]int        // the commands in the current round, and in the one before it
}

// observe records a command that was sent at the given time, and that takes the given time in all.
func (t *transit) observe(now, sentAt, takes paxos.Time) {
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
func (t *transit) commands() int { return max(t.counts[0], t.counts[1]) }

// estimate returns the median of the last three rounds, or 0 if they were long ago.
func (t *transit) estimate(now paxos.Time) paxos.Time {
	a, b, c := t.slowest[0], t.slowest[1], t.slowest[2]
	if now-t.begin > 3*max(a, b, c) {
		return 0
	}
	return max(min(a, b), min(max(a, b), c))
}
