package node

import (
	"github.com/tidwall/btree"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
)

// maxLeasesPerExpiryGroup is the maximum number of leases in a leaseExpiryGroup.
const maxLeasesPerExpiryGroup = 16

// leaseExpiryGroup stands for the leases whose renewal numbers are in (afterRenewalSeq,
// lastRenewalSeq]. A lease that is renewed or revoked thereby leaves its group, so neither has to
// update anything here.
type leaseExpiryGroup struct {
	afterRenewalSeq, lastRenewalSeq uint64
	earliestExpiry                  paxos.Time // none of the leases expires before this time
}

// leaseExpiryQueue finds the expired leases of a store without scanning the others. It is filled
// only when it is asked, so it costs followers nothing. The zero value is ready to use, and must be
// restored whenever an expiry time may have become earlier.
type leaseExpiryQueue struct {
	groups               *btree.BTreeG[leaseExpiryGroup] // ordered by leaseGroupExpiresBefore
	lastQueuedRenewalSeq uint64                          // the highest renewal number in any group
}

func leaseGroupExpiresBefore(a, b leaseExpiryGroup) bool {
	return a.earliestExpiry < b.earliestExpiry ||
		(a.earliestExpiry == b.earliestExpiry && a.lastRenewalSeq < b.lastRenewalSeq)
}

// expiredLeases returns up to most leases that have expired by now, according to end. No lease
// expires before next. A lease is returned again until it has left the store, because its expiry
// may be refused.
func (q *leaseExpiryQueue) expiredLeases(now paxos.Time, store *kv.Store, most int,
	end func(kv.Lease) paxos.Time) (due []kv.Lease, next paxos.Time) {
	q.enqueueRenewedLeases(store, end)
	var examined []leaseExpiryGroup
	for len(due) < most && q.earliestExpiry() <= now {
		g, _ := q.groups.PopMin()
		g.earliestExpiry = paxos.Never
		for l := range store.LeasesRenewedAfter(g.afterRenewalSeq) {
			if l.Renewal > g.lastRenewalSeq {
				break
			}
			at := end(l)
			g.earliestExpiry = min(g.earliestExpiry, at)
			if at <= now && len(due) < most {
				due = append(due, l)
			}
		}
		if g.earliestExpiry != paxos.Never {
			examined = append(examined, g)
		}
	}
	for _, g := range examined {
		q.groups.Set(g)
	}
	return due, q.earliestExpiry()
}

func (q *leaseExpiryQueue) earliestExpiry() paxos.Time {
	if g, ok := q.groups.Min(); ok {
		return g.earliestExpiry
	}
	return paxos.Never
}

// enqueueRenewedLeases puts the leases that were granted or renewed since the last call into
// groups.
func (q *leaseExpiryQueue) enqueueRenewedLeases(store *kv.Store, end func(kv.Lease) paxos.Time) {
	// Long leases that are renewed often leave empty groups behind. Start again when there are more
	// groups than leases, which costs less than it did to create those groups.
	if q.groups == nil || q.groups.Len() > store.Stats().Leases {
		groups := btree.NewBTreeGOptions(leaseGroupExpiresBefore, btree.Options{NoLocks: true})
		*q = leaseExpiryQueue{groups: groups}
	}

	var g leaseExpiryGroup
	size := 0
	for l := range store.LeasesRenewedAfter(q.lastQueuedRenewalSeq) {
		if size == 0 {
			g = leaseExpiryGroup{
				afterRenewalSeq: q.lastQueuedRenewalSeq,
				earliestExpiry:  paxos.Never,
			}
		}
		g.lastRenewalSeq = l.Renewal
		q.lastQueuedRenewalSeq = l.Renewal
		g.earliestExpiry = min(g.earliestExpiry, end(l))
		size = (size + 1) % maxLeasesPerExpiryGroup
		if size == 0 {
			q.groups.Set(g)
		}
	}
	if size > 0 {
		q.groups.Set(g)
	}
}
