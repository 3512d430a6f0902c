package etcd

import (
	"context"
	"hash/crc32"
	"maps"
	"sync"
	"time"

	"github.com/synodlab/synod/native/internal/pbwire"
)

const (
	// maxRefusals is how often a call is refused before it may wait. Even if its choice among three
	// endpoints is random, only one call in 40 million reaches the same node that often in a row.
	maxRefusals = 16
	// The Go client pauses for 25 ms between attempts. Attempts that are closer together or much
	// further apart probably belong to different calls with the same request.
	minRetryGap, maxRetryGap = 20 * time.Millisecond, 300 * time.Millisecond
	// deadlineStep is the precision of deadlines, which vary with the network's delay.
	deadlineStep = 50 * time.Millisecond
	// refusalLifetime is how long a call is remembered at least. No attempt waits that long.
	refusalLifetime = time.Minute
	// maxReturningCalls limits the memory of returningCalls to about 16 MiB.
	maxReturningCalls = 1 << 17
)

// returningCalls recognizes calls that keep coming back. The zero value is ready for use.
type returningCalls struct {
	mu       sync.Mutex
	refusals map[callIdentity]refusalCount
}

// callIdentity is what the attempts of one call have in common.
type callIdentity struct {
	connection connectionID
	method     string
	request    uint32 // a checksum
	deadline   int64  // in units of deadlineStep
}

type refusalCount struct {
	count  int
	lastAt time.Time
}

// note counts an attempt of a call, and reports whether it has been refused maxRefusals times.
// That stays true until the caller calls forget, or the call stays away for refusalLifetime.
func (r *returningCalls) note(ctx context.Context, connection connectionID, method string,
	request any) (returning bool, forget func()) {
	deadline, _ := ctx.Deadline()
	id := callIdentity{method: method, deadline: deadline.UnixMilli() / deadlineStep.Milliseconds()}
	id.connection = connection
	if m, ok := request.(pbwire.Message); ok {
		encoded, _ := pbwire.Marshal(m) // the request has just been decoded, so it can be encoded
		id.request = crc32.ChecksumIEEE(encoded)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.refusals == nil {
		time.AfterFunc(refusalLifetime, r.forgetEndedCalls)
	}
	if r.refusals == nil || len(r.refusals) >= maxReturningCalls {
		r.refusals = map[callIdentity]refusalCount{} // nearly all of these calls have ended
	}

	for _, near := range [...]int64{id.deadline - 1, id.deadline + 1, id.deadline} {
		id.deadline = near
		if r.refusals[id].count > 0 {
			break
		}
	}

	c := r.refusals[id]
	switch gap := time.Since(c.lastAt); {
	case c.count == maxRefusals:
		r.refusals[id] = refusalCount{c.count, time.Now()}
	case gap > maxRetryGap:
		r.refusals[id] = refusalCount{1, time.Now()}
	case gap >= minRetryGap:
		r.refusals[id] = refusalCount{c.count + 1, time.Now()}
	}

	return c.count == maxRefusals, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.refusals, id)
	}
}

// forgetEndedCalls runs periodically for as long as r.refusals is not nil.
func (r *returningCalls) forgetEndedCalls() {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.refusals, func(_ callIdentity, c refusalCount) bool {
		return time.Since(c.lastAt) >= refusalLifetime
	})
	if len(r.refusals) == 0 {
		r.refusals = nil // a map never shrinks
		return
	}
	time.AfterFunc(refusalLifetime, r.forgetEndedCalls)
}
