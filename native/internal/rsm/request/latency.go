package request

import (
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

const (
	// minThroughputPeriod is the shortest time over which a rate is measured.
	minThroughputPeriod = 50 * paxos.Time(time.Millisecond)
	// commandOverheadBytes is the work of a command apart from its bytes, counted in bytes.
	commandOverheadBytes = 1 << 10
)

// A latencyPredictor predicts how long a command of this node will take, from the work ahead of it
// and the rate at which the node's commands finish. It measures from a command's arrival to its
// execution here, so it need not know whether a link, a disk or the state machine is the limit.
//
// That rate is the capacity only while commands queue. At other times it is merely the offered
// load, and a burst may finish much faster. The predictor therefore stays silent until every
// command has been slow for several periods in a row, which a single stall cannot cause.
type latencyPredictor struct {
	pendingWork int // of all unfinished commands

	currentPeriod throughputSample
	pastPeriods   [3]throughputSample // the newest comes first

	lastFinishedAt    paxos.Time    // when the last command finished
	baseLatency       paxos.Time    // the latency of a command that waits behind no other
	unqueuedLatencies [3]paxos.Time // the latest latencies; 0 for a command that had others ahead
	minLatency        paxos.Time    // the lowest latency in all periods
	timePerWorkUnit   float64       // the time per unit of work in the past periods

	// Refusals shorten the queue, which hides the overload. Commands with a timeout of up to
	// maxTimeoutAtRisk are therefore still checked until overloadEndsAt.
	maxTimeoutAtRisk, overloadEndsAt paxos.Time
}

// A throughputSample begins when a command finishes, so that it never divides a batch.
type throughputSample struct {
	startedAt    paxos.Time
	finishedWork int        // after startedAt, up to and including the start of the next period
	minLatency   paxos.Time // the lowest latency
}

// addPendingWork counts the work of a new command.
func (f *latencyPredictor) addPendingWork(now paxos.Time, work int) {
	if f.pendingWork == 0 && f.currentPeriod.startedAt != 0 &&
		now-f.lastFinishedAt > minThroughputPeriod+f.minLatency/2 {
		*f = latencyPredictor{baseLatency: f.baseLatency, unqueuedLatencies: f.unqueuedLatencies}
	}
	f.pendingWork += work
}

// removePendingWork undoes addPendingWork.
func (f *latencyPredictor) removePendingWork(now paxos.Time, work int) {
	f.pendingWork, f.lastFinishedAt = f.pendingWork-work, now
}

// recordLatency records the latency of a command.
func (f *latencyPredictor) recordLatency(now, latency paxos.Time, work int) {
	c := &f.currentPeriod
	if now-c.startedAt >= max(minThroughputPeriod, f.baseLatency, min(c.minLatency, latency)/4) {
		copy(f.pastPeriods[1:], f.pastPeriods[:])
		f.pastPeriods[0], *c = *c, throughputSample{startedAt: now, minLatency: latency}
	}
	if c.startedAt == now {
		f.pastPeriods[0].finishedWork += work
	} else {
		c.finishedWork += work
	}
	c.minLatency = min(c.minLatency, latency)
	f.baseLatency = min(f.baseLatency, latency)
	finished := 0
	f.minLatency = c.minLatency
	for i := range f.pastPeriods {
		finished += f.pastPeriods[i].finishedWork
		f.minLatency = min(f.minLatency, f.pastPeriods[i].minLatency)
	}
	f.timePerWorkUnit = float64(c.startedAt-f.pastPeriods[len(f.pastPeriods)-1].startedAt) /
		float64(max(finished, 1))
}

// updateBaseLatency notices that a link or a sync has become slower, which no refusal would help.
// The sign is a series of commands that were slow although none of this node's was ahead of them.
func (f *latencyPredictor) updateBaseLatency(latency paxos.Time, alone bool) {
	if !alone {
		latency = 0
	}
	copy(f.unqueuedLatencies[1:], f.unqueuedLatencies[:])
	f.unqueuedLatencies[0] = latency
	f.baseLatency = max(f.baseLatency, slices.Min(f.unqueuedLatencies[:]))
}

// isUncongested reports whether no command is in danger, whatever its timeout.
func (f *latencyPredictor) isUncongested(now paxos.Time) bool {
	return f.minLatency < f.baseLatency+minThroughputPeriod/2 && now >= f.overloadEndsAt
}

// wouldExceedLimit reports whether the given work will take longer than limit. It reports false
// unless the node is overloaded for a client with the given timeout.
func (f *latencyPredictor) wouldExceedLimit(now paxos.Time, work int,
	limit, timeout paxos.Time) bool {
	if now >= f.overloadEndsAt {
		f.maxTimeoutAtRisk = 0
	}
	queues := f.minLatency-f.baseLatency > (timeout-f.baseLatency)/4
	if !queues && timeout > f.maxTimeoutAtRisk ||
		paxos.Time(float64(work)*f.timePerWorkUnit) <= limit {
		return false
	}
	if queues {
		f.maxTimeoutAtRisk = max(f.maxTimeoutAtRisk, timeout+timeout/2)
	}
	// A hasty client must not prolong the overload for the others.
	if 3*timeout >= f.maxTimeoutAtRisk {
		f.overloadEndsAt = now + timeout
	}
	return true
}

// A latencyEstimator estimates the time from proposing or forwarding a command to its execution. It
// works in rounds. A round ends when a command finishes that was sent after the round began, so a
// stall spoils only one round.
type latencyEstimator struct {
	roundStartedAt  paxos.Time
	slowestByRound  [3]paxos.Time // in the current round, and in the two before it
	commandsByRound [2]int        // the commands in the current round, and in the one before it
}

// observe records a command that was sent at the given time, and that takes the given time in all.
func (t *latencyEstimator) observe(now, sentAt, takes paxos.Time) {
	if s := &t.slowestByRound; sentAt >= t.roundStartedAt {
		if sentAt-t.roundStartedAt > 2*s[0]+minThroughputPeriod {
			*s = [3]paxos.Time{} // the node has been idle
		}
		t.roundStartedAt, *s = now, [3]paxos.Time{0, s[0], s[1]}
		t.commandsByRound = [2]int{0, t.commandsByRound[0]}
	} else if takes > 2*s[0] {
		t.roundStartedAt = now // the commands that are still in flight have met the same stall
	}
	t.commandsByRound[0]++
	t.slowestByRound[0] = max(t.slowestByRound[0], takes)
}

// commandsPerRoundTrip returns how many commands finish in one round.
func (t *latencyEstimator) commandsPerRoundTrip() int {
	return max(t.commandsByRound[0], t.commandsByRound[1])
}

// estimate returns the median of the last three rounds, or 0 if they were long ago.
func (t *latencyEstimator) estimate(now paxos.Time) paxos.Time {
	a, b, c := t.slowestByRound[0], t.slowestByRound[1], t.slowestByRound[2]
	if now-t.roundStartedAt > 3*max(a, b, c) {
		return 0
	}
	return max(min(a, b), min(max(a, b), c))
}
