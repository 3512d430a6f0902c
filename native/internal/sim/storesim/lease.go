package storesim

import (
	"cmp"
	"context"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/sim"
)

// trackedLease tracks a lease from its holder's point of view, together with the time at which it
// actually expired.
type trackedLease struct {
	id  int64
	ttl time.Duration
	// renewedAt is when the holder sent its last successful grant or renewal request. The holder
	// may rely on the lease until renewedAt plus the TTL.
	renewedAt          time.Duration
	renewalsLeft       int           // how many more times the holder wants to renew it
	renewalRequestedAt time.Duration // the first attempt at the pending renewal, or 0
	expiredAt          time.Duration // when the expiry was chosen; 0 until then
}

func (w *kvWorkload) leaseByID(id int64) *trackedLease {
	if w.leases[id] == nil {
		w.leases[id] = &trackedLease{id: id}
	}
	return w.leases[id]
}

// grantLease grants a lease, attaches a key to it, and schedules a random number of renewals.
func (w *kvWorkload) grantLease(ctx context.Context, p *sim.Process) {
	ttl := 2 + w.world.Random.Int64N(3)
	sentAt := w.world.Now()
	b, err := kvNodeOfProcess(p).Do(ctx,
		encodeRequest(kv.Request{Op: kv.OpLeaseGrant, Lease: kv.Lease{TTL: ttl}}))
	if err != nil || mustDecodeResponse(b).Code != kv.OK {
		return
	}
	l := w.leaseByID(mustDecodeResponse(b).Leases[0].ID)
	l.ttl, l.renewalsLeft = time.Duration(ttl)*time.Second, w.world.Random.IntN(12)
	w.onLeaseRenewed(l, sentAt)
	w.keepLeaseAlive(l, p, l.ttl/3)
	_ = w.put(ctx, p, l.id) // any outcome is acceptable
}

// keepLeaseAlive renews a lease after a pause. Like a real client, the holder keeps using the same
// node until a request to that node fails.
func (w *kvWorkload) keepLeaseAlive(l *trackedLease, p *sim.Process, pause time.Duration) {
	w.world.After(pause, func() {
		if p == nil || !p.Serves() {
			p = w.world.AnyProcess()
		}

		var nextNode *sim.Process
		next := 100 * time.Millisecond
		if l.renewalsLeft == 0 || l.expiredAt != 0 {
			return
		} else if p == nil {
			w.keepLeaseAlive(l, nil, next)
			return
		}

		p.Call(func() {
			sentAt := w.world.Now()
			l.renewalRequestedAt = cmp.Or(l.renewalRequestedAt, sentAt)
			leases, err := kvNodeOfProcess(p).KeepAlive(context.Background(), []int64{l.id})
			if err == nil && leases[0].TTL > 0 {
				l.renewalsLeft--
				nextNode = p
				next = l.ttl / 3
				w.onLeaseRenewed(l, sentAt)
			}
		}, func() { w.keepLeaseAlive(l, nextNode, next) })
	})
}

func (w *kvWorkload) onLeaseRenewed(l *trackedLease, sentAt time.Duration) {
	l.renewedAt = sentAt
	l.renewalRequestedAt = 0
	w.checkLeaseExpiry(l)
}

// recordExpiredLeases records and checks the leases that expired in r, the response to a chosen
// command.
func (w *kvWorkload) recordExpiredLeases(r kv.Response) {
	if r.Code != kv.OK || r.Op != kv.OpLeaseExpire {
		return
	}
	for _, ended := range r.Leases {
		l := w.leaseByID(ended.ID)
		l.expiredAt = cmp.Or(l.expiredAt, w.world.Now())
		w.checkLeaseExpiry(l)
		// Treat the expiry as a bug only if the holder has been trying to renew for over a second.
		// A holder that received its last response late may have started its next renewal too late.
		trying := l.renewalRequestedAt != 0 && w.world.Now()-l.renewalRequestedAt > time.Second
		if trying && w.world.Overloaded() && w.world.Plan.Loss == 0 &&
			w.world.FaultFreeSince(l.renewedAt) {
			w.world.Fail("lease", "lease %x expired under overload although its client kept renewing it",
				l.id)
		}
	}
}

func (w *kvWorkload) checkLeaseExpiry(l *trackedLease) {
	if promised := l.renewedAt + l.ttl; l.expiredAt != 0 && l.expiredAt < promised {
		w.world.Fail("lease", "lease %x expired %v before the end of its TTL", l.id,
			promised-l.expiredAt)
	}
}
