package node

import (
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// leaseClock tracks the remaining time of leases on this node's clock. A lease may expire late but
// never early, so all times are rounded up.
//
// It keeps no state per lease. Renewals are numbered in log order, so a short list of (renewal
// number, time) pairs is enough to tell when each renewal was executed here.
type leaseClock struct {
	electionTimeout time.Duration // the node's election timeout

	mu             sync.Mutex              // clients read while commands are being applied
	renewalTimes   []leaseRenewalTimestamp // sorted by renewal number, and therefore by time
	lastRenewalSeq uint64                  // the highest renewal number seen
	// outageEndedAt is when the last outage ended. No lease expires during the grace period that
	// follows.
	outageEndedAt paxos.Time
	expiries      leaseExpiryQueue

	// The event loop uses these fields to exchange renewal times with peers, because it must not
	// block on mu.
	renewalTimesForPeers  atomic.Pointer[publishedRenewalTimes]
	publishRenewalsAt     paxos.Time // when the copy is refreshed next
	renewalTimesFromPeer  atomic.Pointer[[]leaseRenewalTimestamp]
	hasMergedPeerRenewals bool // a peer's renewal times were merged in, so leases may expire sooner
}

// A leaseRenewalTimestamp records that all lease renewals up to a given renewal number were
// executed no later than a given time.
type leaseRenewalTimestamp struct {
	sequence  uint64
	appliedAt paxos.Time
}

const (
	renewalTimeResolution = 100 * paxos.Time(time.Millisecond)
	// renewalAgeErrorDivisor limits the error from merging nearby renewal times. A renewal's
	// recorded time may be too late by at most 1/renewalAgeErrorDivisor of its age.
	renewalAgeErrorDivisor = 100
	// maxRenewalTimes is the number of recorded renewal times at which close ones are merged.
	// Merging leaves fewer than this, even if they span several years.
	maxRenewalTimes = 4096
)

// recordRenewals records the time of the renewals executed since the last call, and returns the
// earliest expiry time among those leases.
func (c *leaseClock) recordRenewals(now paxos.Time, store *kv.Store) (first paxos.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	first = paxos.Never
	before := c.lastRenewalSeq
	for l := range store.LeasesRenewedAfter(c.lastRenewalSeq) {
		first = min(first, now+leaseDuration(&l))
		c.lastRenewalSeq = l.Renewal
	}
	if c.lastRenewalSeq != before {
		c.addRenewalTime(leaseRenewalTimestamp{c.lastRenewalSeq, roundUpToLeaseResolution(now)})
	}
	return first
}

func (c *leaseClock) addRenewalTime(m leaseRenewalTimestamp) {
	n := len(c.renewalTimes)
	if n > 0 && c.renewalTimes[n-1].appliedAt == m.appliedAt {
		c.renewalTimes[n-1].sequence = m.sequence
		return
	}
	if n >= maxRenewalTimes {
		// Shorten the list: drop a recorded time if the next one is not much later and can replace
		// it. The older a renewal is, the less precise its time needs to be.
		kept := c.renewalTimes[:1]
		for i := 1; i < n-1; i++ {
			gap := c.renewalTimes[i+1].appliedAt - kept[len(kept)-1].appliedAt
			if gap > (m.appliedAt-c.renewalTimes[i].appliedAt)/renewalAgeErrorDivisor {
				kept = append(kept, c.renewalTimes[i])
			}
		}
		c.renewalTimes = append(kept, c.renewalTimes[n-1])
	}
	c.renewalTimes = append(c.renewalTimes, m)
}

// extendForOutage extends all leases by an outage that has just ended, because no client could
// renew them meanwhile.
func (c *leaseClock) extendForOutage(now, outage paxos.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.outageEndedAt = now
	c.publishRenewalsAt = 0
	c.expiries = leaseExpiryQueue{}
	for i := range c.renewalTimes {
		r := &c.renewalTimes[i]
		r.appliedAt = min(r.appliedAt+outage, roundUpToLeaseResolution(now))
	}
}

// scaleWaitForSlowNetwork lengthens a wait for clients if the election timeout indicates a slow
// network.
func (c *leaseClock) scaleWaitForSlowNetwork(wait paxos.Time) paxos.Time {
	return paxos.Time(base.ScaleTimeout(time.Duration(wait), c.electionTimeout))
}

func roundUpToLeaseResolution(at paxos.Time) paxos.Time {
	return at - at%renewalTimeResolution + renewalTimeResolution
}

// expiry returns the time at which a lease expires. It omits the grace period, because the outage
// may have been this node's alone, and the leader then grants none.
func (c *leaseClock) expiry(now paxos.Time, l *kv.Lease) paxos.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mergePeerRenewalTimes()
	return c.expiryLocked(now, l)
}

func (c *leaseClock) expiryLocked(now paxos.Time, l *kv.Lease) paxos.Time {
	i := sort.Search(len(c.renewalTimes), func(i int) bool {
		return c.renewalTimes[i].sequence >= l.Renewal
	})
	renewed := now // a renewal without a recorded time has only just been executed
	if i < len(c.renewalTimes) {
		renewed = c.renewalTimes[i].appliedAt
	}
	return renewed + leaseDuration(l)
}

// revocationTime returns the time from which this node would end a lease if it were the leader. The
// caller must hold mu.
func (c *leaseClock) revocationTime(now paxos.Time, l *kv.Lease) paxos.Time {
	grace := min(leaseDuration(l), c.scaleWaitForSlowNetwork(leaseGraceAfterOutage))
	end := max(c.expiryLocked(now, l), c.outageEndedAt+grace)
	return end + c.scaleWaitForSlowNetwork(leaseTTLMargin)
}

// expiredLeases returns the leases that have expired, and the time at which to check again. The
// argument most limits their number.
func (c *leaseClock) expiredLeases(
	now paxos.Time, store *kv.Store, most int,
) (due []kv.Lease, next paxos.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	due, next = c.expiries.expiredLeases(now, store, most, func(l kv.Lease) paxos.Time {
		return c.revocationTime(now, &l)
	})
	if len(due) == most {
		return due, now
	}
	return due, max(next, now+minExpiryCheckInterval)
}
