package request

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
)

const (
	// maxBatchDelay bounds how long requests wait for others to join their batch.
	maxBatchDelay = 2 * paxos.Time(time.Millisecond)
	// MaxBatch is the size above which a batch gains no throughput.
	MaxBatch = 340
)

// batcher batches requests in the way that Nagle's algorithm batches TCP segments. While the
// previous batch is in flight, new requests wait for it to finish, so that they share messages and
// syncs. If no batch is in flight, a request is sent at once. On a slow link, the next batch is
// sent after maxBatchDelay at the latest.
type batcher struct {
	lastSentAt paxos.Time // when the last batch was sent
	holding    bool       // requests are held back
}

// shouldWait reports whether the given number of queued requests should keep waiting. The argument
// inFlight says whether the previous batch is still in flight.
func (b *batcher) shouldWait(now paxos.Time, requests int, inFlight bool) bool {
	b.holding = inFlight && 0 < requests && requests < MaxBatch && now < b.lastSentAt+maxBatchDelay
	return b.holding
}

// dueAt returns the time at which the waiting requests must be sent.
func (b *batcher) dueAt() paxos.Time {
	if !b.holding {
		return paxos.Never
	}
	return b.lastSentAt + maxBatchDelay
}
