package request

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
)

const (
	// gatherTime bounds how long requests wait for others to join their batch.
	gatherTime = 2 * paxos.Time(time.Millisecond)
	// MaxBatch is the size above which a batch gains no throughput.
	MaxBatch = 128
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
	g.waits = underWay && 0 < requests && requests < MaxBatch && now < g.sentAt+gatherTime
	return g.waits
}

// dueAt is when the requests that wait must leave.
func (g *gather) dueAt() paxos.Time {
	if !g.waits {
		return paxos.Never
	}
	return g.sentAt + gatherTime
}
