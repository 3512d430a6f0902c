package request

import "github.com/synodlab/synod/core/paxos"

// A latencyEstimator estimates the time from proposing or forwarding a command to its execution. It
// works in rounds. A round ends when a command finishes that was sent after the round began, so a
// stall spoils only one round.
type latencyEstimator struct {
	roundStartedAt  paxos.Time
	slowestByRound  [3]paxos.Time // in the current round, and in the two before it
	commandsByRound [2]int        // the commands in the current round, and in the one before it
}

// observe records a command that was sent at the given time, and that takes the given time in all.
func (e *latencyEstimator) observe(now, sentAt, takes paxos.Time) {
	if s := &e.slowestByRound; sentAt >= e.roundStartedAt {
		if sentAt-e.roundStartedAt > 2*s[0]+shortLatency {
			*s = [3]paxos.Time{} // the node has been idle
		}
		e.roundStartedAt = now
		*s = [3]paxos.Time{0, s[0], s[1]}
		e.commandsByRound = [2]int{0, e.commandsByRound[0]}
	} else if takes > 2*s[0] {
		e.roundStartedAt = now // the commands that are still in flight have met the same stall
	}
	e.commandsByRound[0]++
	e.slowestByRound[0] = max(e.slowestByRound[0], takes)
}

// commandsPerRoundTrip returns how many commands finish in one round.
func (e *latencyEstimator) commandsPerRoundTrip() int {
	return max(e.commandsByRound[0], e.commandsByRound[1])
}

// estimate returns the median and the maximum of the last three rounds, or 0 if they were long ago.
func (e *latencyEstimator) estimate(now paxos.Time) (median, slowest paxos.Time) {
	a := e.slowestByRound[0]
	b := e.slowestByRound[1]
	c := e.slowestByRound[2]
	if now-e.roundStartedAt > 3*max(a, b, c) {
		return 0, 0
	}
	return max(min(a, b), min(max(a, b), c)), max(a, b, c)
}
