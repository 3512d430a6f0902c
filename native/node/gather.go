package node

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
)

const (
	// gatherTime bounds how long requests wait for company.
	gatherTime = 2 * paxos.Time(time.Millisecond)
	// gatherCount is so much company that more saves nothing.
	gatherCount = 128
)

// gather makes batches, as Nagle's algorithm does for TCP: while the last batch is under way, new
// requests wait for its end, so that they share their messages and syncs. A request that finds none
// under way leaves at once, and on a slow link batches follow each other after gatherTime.
type gather struct {
	sentAt paxos.Time // when the last batch left
	waits  bool       // requests are held back
}

// holds decides whether so many requests go on waiting.
func (g *gather) holds(now paxos.Time, requests int, underWay bool) bool {
	g.waits = underWay && 0 < requests && requests < gatherCount && now < g.sentAt+gatherTime
	return g.waits
}

// dueAt is when the requests that wait must leave.
func (g *gather) dueAt() paxos.Time {
	if !g.waits {
		return paxos.Never
	}
	return g.sentAt + gatherTime
}

// gathering says which requests are held back: one more of their kind needs no turn.
type gathering struct{ commands, reads bool }
