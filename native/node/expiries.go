package node

import (
	"github.com/tidwall/btree"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
)

// maxGroupLeases is the maximum number of leases in a leaseGroup.
const maxGroupLeases = 16

// leaseGroup stands for the leases whose renewal numbers are in (after, last]. A lease that is
// renewed or revoked thereby leaves its group, so neither has to update anything here.
type leaseGroup struct {
	after, last uint64
	earliest    paxos.Time // none of the leases expires before this time
}

// expiryQueue finds the expired leases of a store without scanning the others. It is filled only
// when it is asked, so it costs followers nothing. The zero value is ready to use, and must be
// restored whenever an expiry time may have become earlier.
type expiryQueue struct {
	groups  *btree.BTreeG[leaseGroup] // ordered by expiresFirst
	grouped uint64                    // the highest renewal number that is in a group
}

func expiresFirst(a, b leaseGroup) bool {
	return a.earliest < b.earliest || a.earliest == b.earliest && a.last < b.last
}

// due returns up to most leases that have expired by now, according to end. No lease expires before
// next. A lease is returned again until it has left the store, because its expiry may be refused.
func (x *expiryQueue) due(now paxos.Time, store *kv.Store, most int,
	end func(kv.Lease) paxos.Time) (due []kv.Lease, next paxos.Time) {
	x.addRenewals(store, end)
	var examined []leaseGroup
	for len(due) < most && x.earliest() <= now {
		g, _ := x.groups.PopMin()
		g.earliest = paxos.Never
		for l := range store.LeasesRenewedAfter(g.after) {
			if l.Renewal > g.last {
				break
			}
			at := end(l)
			if g.earliest = min(g.earliest, at); at <= now && len(due) < most {
				due = append(due, l)
			}
		}
		if g.earliest != paxos.Never {
			examined = append(examined, g)
		}
	}
	for _, g := range examined {
		x.groups.Set(g)
	}
	return due, x.earliest()
}

func (x *expiryQueue) earliest() paxos.Time {
	if g, ok := x.groups.Min(); ok {
		return g.earliest
	}
	return paxos.Never
}

// addRenewals puts the leases that were granted or renewed since the last call into groups.
func (x *expiryQueue) addRenewals(store *kv.Store, end func(kv.Lease) paxos.Time) {
	// Long leases that are renewed often leave empty groups behind. Start again when there are more
	// groups than leases, which costs less than it did to create those groups.
	if x.groups == nil || x.groups.Len() > store.Stats().Leases {
		*x = expiryQueue{groups: btree.NewBTreeGOptions(expiresFirst, btree.Options{NoLocks: true})}
	}
	var g leaseGroup
	size := 0
	for l := range store.LeasesRenewedAfter(x.grouped) {
		if size == 0 {
			g = leaseGroup{after: x.grouped, earliest: paxos.Never}
		}
		g.last, g.earliest, x.grouped = l.Renewal, min(g.earliest, end(l)), l.Renewal
		if size = (size + 1) % maxGroupLeases; size == 0 {
			x.groups.Set(g)
		}
	}
	if size > 0 {
		x.groups.Set(g)
	}
}
