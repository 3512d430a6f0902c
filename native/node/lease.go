package node

import (
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

const (
	// maxLeaseExpiryBatch is the maximum number of leases that are expired in one batch. It is
	// large enough to expire many leases quickly, and small enough to leave most of the leader's
	// capacity to clients.
	maxLeaseExpiryBatch = 128
	// minExpiryCheckInterval is the minimum time between two searches for expired leases. It delays
	// an expiry by at most that much, and limits the cost when many leases expire one after
	// another.
	minExpiryCheckInterval = 250 * paxos.Time(time.Millisecond)
	// leaseTTLMargin is how long a lease outlives its TTL. A client starts counting only when it
	// receives the answer, and should notice the expiry before another client gets its lock.
	// etcd's client checks only once a second, so it can still be up to half a second late.
	leaseTTLMargin = 500 * paxos.Time(time.Millisecond)
	// leaseGraceAfterOutage is the minimum time that every lease stays alive after an outage, so
	// that its client can reconnect.
	leaseGraceAfterOutage = 3 * paxos.Time(time.Second)
	// minOutageDuration is the shortest pause between two lease checks that counts as an outage.
	// Such a pause means that the process was frozen, or that the store spent a long time on one
	// batch.
	minOutageDuration = 2 * base.StatusPeriod
)

// MinLeaseTTL returns the minimum TTL for a lease, in seconds. As in etcd, it is long enough for
// clients to renew a lease across a leader change.
func (n *Node) MinLeaseTTL() int64 {
	seconds := (3*n.cfg.Election/2 + time.Second - 1) / time.Second
	return max(kv.MinLeaseTTL, int64(seconds))
}

// LeaseTimeLeft returns the time until a lease expires unless it is renewed, as measured by this
// node. The lease l must come from a response or from a copy of the store. A result of 0 means that
// the lease has expired or may expire at any moment.
func (n *Node) LeaseTimeLeft(l kv.Lease) time.Duration {
	now := n.cfg.Now()
	left := n.machine.leaseClock.expiry(now, &l) - now
	// Renewal times are rounded up, so cap the result at the TTL.
	return time.Duration(min(max(left, 0), leaseDuration(&l)))
}

func leaseDuration(l *kv.Lease) paxos.Time { return paxos.Time(l.TTL) * paxos.Time(time.Second) }

// leaseExpirer proposes the expiry of leases while this node is the leader. Every node tracks the
// remaining time, so that any node can report it and a new leader continues where the previous one
// stopped.
//
// An expiry command names the renewal from which the time was measured, and has no effect if the
// log contains a later renewal. It is proposed only at this leader's ballot, so a node that was
// frozen and resumes as a follower expires nothing. If clients may have been unable to renew,
// because there was no leader or this node was frozen, all leases are extended by the length of the
// outage.
type leaseExpirer struct {
	clock              *leaseClock
	downtimeAtLastTick paxos.Time // View.Downtime at the last call of tick
	lastTickAt         paxos.Time // when tick was called last
	nextCheckAt        paxos.Time // no lease ends before this time
}

// tick returns the commands that expire leases, and the time at which to call it again. It
// timestamps new renewals with clock instead of v.Now, because they may have been executed after
// v.Now.
func (e *leaseExpirer) tick(v *base.View, store *kv.Store,
	clock func() paxos.Time) (commands [][]byte, next paxos.Time) {
	now := clock()
	stats := store.Stats()

	if outage := e.clientDowntimeSinceLastTick(v); outage > 0 {
		e.clock.extendForOutage(now, outage)
	}
	if stats.Leases > 0 {
		e.nextCheckAt = min(e.nextCheckAt, e.clock.recordRenewals(now, store))
	}
	if e.clock.takeEarlierExpiryFlag() {
		e.nextCheckAt = 0
	}
	e.clock.publishRenewalTimes(now, v.Downtime)

	if stats.Leases == 0 {
		return nil, paxos.Never
	}
	// While the CORRUPT alarm is active, every expiry would be refused, so propose none.
	if !v.Leads || !v.Idle || stats.Alarms.Corrupt != 0 {
		return nil, paxos.Never
	}
	// The leases are about to be extended, and then get their grace period.
	if v.OutagePending {
		return nil, paxos.Never
	}

	// Use v.Now, not the clock. The process may have been frozen since v.Now, and the leases have
	// not been extended for that outage yet.
	if v.Now >= e.nextCheckAt {
		commands = e.expireDue(v.Now, store)
	}
	return commands, e.nextCheckAt
}

// clientDowntimeSinceLastTick returns how long clients may have been unable to renew since the last
// call. A frozen process shows up both in v.Downtime and in the gap between calls, so it takes the
// larger of the two and not their sum.
func (e *leaseExpirer) clientDowntimeSinceLastTick(v *base.View) paxos.Time {
	outage := v.Downtime - e.downtimeAtLastTick
	if pause := v.Now - e.lastTickAt; pause >= minOutageDuration {
		outage = max(outage, pause)
	}
	e.downtimeAtLastTick = v.Downtime
	e.lastTickAt = v.Now
	return outage
}

// expireDue returns the commands that expire the leases that are due. Each lease gets a separate
// command. Its keys are then deleted in a separate revision, as in etcd, and other commands can run
// in between.
func (e *leaseExpirer) expireDue(now paxos.Time, store *kv.Store) (commands [][]byte) {
	var due []kv.Lease
	due, e.nextCheckAt = e.clock.expiredLeases(now, store, maxLeaseExpiryBatch)
	for i := range due {
		r := kv.Request{Op: kv.OpLeaseExpire, Leases: due[i : i+1]}
		commands = append(commands, kv.AppendRequest(nil, &r))
	}
	return commands
}
