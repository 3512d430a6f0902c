package node

import (
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// leaseClock tracks the remaining time of leases on this node's clock. A lease may expire late but
// never early, so all times are rounded up.
//
// It keeps no state per lease. Renewals are numbered in log order, so a short list of (renewal
// number, time) pairs, called marks, is enough to tell when each renewal was executed here.
type leaseClock struct {
	election time.Duration // the node's election timeout

	mu          sync.Mutex    // clients read while commands are being applied
	marks       []renewalMark // sorted by renewal number, and therefore by time
	lastRenewal uint64        // the highest renewal number seen
	// resumedAt is when the last outage ended. No lease expires during the grace period that
	// follows.
	resumedAt paxos.Time
	expiries  expiryQueue

	// The event loop uses these fields to exchange renewal times with peers, because it must not
	// block on mu.
	shared    atomic.Pointer[sharedMarks]
	sharedAt  paxos.Time // when the copy is refreshed next
	peerMarks atomic.Pointer[[]renewalMark]
	merged    bool // a peer's renewal times were merged in, so leases may expire sooner
}

// A renewalMark records that all lease renewals up to a given renewal number were executed no later
// than a given time.
type renewalMark struct {
	renewal uint64
	at      paxos.Time
}

const (
	markStep = 100 * paxos.Time(time.Millisecond)
	// markPrecision limits the error from merging nearby renewal times. A renewal's recorded time
	// may be too late by at most 1/exactness of its age.
	markPrecision = 100
	// maxMarks is the number of recorded renewal times at which close ones are merged. Merging
	// leaves fewer than this, even if they span several years.
	maxMarks = 4096
)

// recordRenewals records the time of the renewals executed since the last call, and returns the
// earliest expiry time among those leases.
func (t *leaseClock) recordRenewals(now paxos.Time, store *kv.Store) (first paxos.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	first, before := paxos.Never, t.lastRenewal
	for l := range store.LeasesRenewedAfter(t.lastRenewal) {
		first, t.lastRenewal = min(first, now+leaseDuration(&l)), l.Renewal
	}
	if t.lastRenewal != before {
		t.addMark(renewalMark{t.lastRenewal, roundUp(now)})
	}
	return first
}

func (t *leaseClock) addMark(m renewalMark) {
	n := len(t.marks)
	if n > 0 && t.marks[n-1].at == m.at {
		t.marks[n-1].renewal = m.renewal
		return
	}
	if n >= maxMarks {
		// Shorten the list: drop a recorded time if the next one is not much later and can replace
		// it. The older a renewal is, the less precise its time needs to be.
		kept := t.marks[:1]
		for i := 1; i < n-1; i++ {
			gap := t.marks[i+1].at - kept[len(kept)-1].at
			if gap > (m.at-t.marks[i].at)/markPrecision {
				kept = append(kept, t.marks[i])
			}
		}
		t.marks = append(kept, t.marks[n-1])
	}
	t.marks = append(t.marks, m)
}

// extendForOutage extends all leases by an outage that has just ended, because no client could
// renew them meanwhile.
func (t *leaseClock) extendForOutage(now, outage paxos.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.resumedAt, t.sharedAt, t.expiries = now, 0, expiryQueue{}
	for i := range t.marks {
		t.marks[i].at = min(t.marks[i].at+outage, roundUp(now))
	}
}

// scaleTimeout lengthens a wait for clients if the election timeout indicates a slow network.
func (t *leaseClock) scaleTimeout(wait paxos.Time) paxos.Time {
	return paxos.Time(base.ScaleTimeout(time.Duration(wait), t.election))
}

func roundUp(at paxos.Time) paxos.Time { return at - at%markStep + markStep }

// expiry returns the time at which a lease expires.
func (t *leaseClock) expiry(now paxos.Time, l *kv.Lease) paxos.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mergePeerMarks()
	return t.expiryLocked(now, l)
}

func (t *leaseClock) expiryLocked(now paxos.Time, l *kv.Lease) paxos.Time {
	i := sort.Search(len(t.marks), func(i int) bool { return t.marks[i].renewal >= l.Renewal })
	renewed := now // a renewal without a mark has only just been executed
	if i < len(t.marks) {
		renewed = t.marks[i].at
	}
	return max(renewed+leaseDuration(l),
		t.resumedAt+min(leaseDuration(l), t.scaleTimeout(outageGrace)))
}

// dueLeases returns the leases that have expired, and the time at which to check again. The
// argument most limits their number.
func (t *leaseClock) dueLeases(
	now paxos.Time, store *kv.Store, most int,
) (due []kv.Lease, next paxos.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	due, next = t.expiries.due(now, store, most, func(l kv.Lease) paxos.Time {
		return t.expiryLocked(now, &l) + t.scaleTimeout(ttlMargin)
	})
	if len(due) == most {
		return due, now
	}
	return due, max(next, now+minExpiryInterval)
}
