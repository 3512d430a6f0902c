package etcd

import (
	"maps"
	"time"

	"github.com/synodlab/synod/core/kv"
)

const (
	// A renewal waits for others only while the larger of minMargin and a quarter of its lease's TTL
	// remains. minMargin covers that wait and an election, and grows with the election timeout.
	minMargin = 1250 * time.Millisecond
	// minPeriodicGap is the shortest silence after a response that suggests a client with a timer.
	minPeriodicGap = 500 * time.Millisecond
	// manyLeases is the number of leases from which none of a stream's renewals wait. It also
	// bounds the memory of a renewalPace.
	manyLeases = 16
)

// A renewalPace observes one stream, and decides which of its renewals may wait for those of other
// streams. Waiting must neither endanger a lease nor slow down a client's loop.
type renewalPace struct {
	margin     time.Duration       // minMargin, adapted to the election timeout
	safeUntil  map[int64]time.Time // for each lease, the time until which a renewal may wait
	answeredAt time.Time
	pipelined  bool // the next request arrived before the last response was sent
	inTurn     bool // the last request closely followed a response
}

// noteRequest is called for the first request after a response. It reports whether the client seems
// to renew on a timer.
func (p *renewalPace) noteRequest(now time.Time) (periodic bool) {
	paused := now.Sub(p.answeredAt) >= minPeriodicGap
	// A client that renews its leases in turn may pause between its rounds too.
	periodic = paused && !p.inTurn && len(p.safeUntil) < manyLeases
	p.inTurn = !paused && !p.pipelined
	return periodic
}

// haveTime reports whether all the leases are known to be far from their end.
func (p *renewalPace) haveTime(now time.Time, ids ...int64) bool {
	for _, id := range ids {
		if !now.Before(p.safeUntil[id]) {
			return false
		}
	}
	return true
}

// noteResponses records leases that were renewed between askedAt and now. pipelined says whether
// more requests are already queued.
func (p *renewalPace) noteResponses(askedAt, now time.Time, leases []kv.Lease, pipelined bool) {
	p.answeredAt = now
	p.pipelined = pipelined
	maps.DeleteFunc(p.safeUntil, func(_ int64, until time.Time) bool { return until.Before(now) })
	for _, l := range leases {
		delete(p.safeUntil, l.ID)
		ttl := time.Duration(l.TTL) * time.Second
		if ttl > p.margin && len(p.safeUntil) < manyLeases {
			p.safeUntil[l.ID] = askedAt.Add(ttl - max(ttl/4, p.margin))
		}
	}
}
