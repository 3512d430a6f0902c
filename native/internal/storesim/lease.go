package storesim

import (
	"cmp"
	"context"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/rsm/sim"
)

// lease tracks a lease from its holder's point of view, together with the time at which it actually
// expired.
type lease struct {
	id  int64
	ttl time.Duration
	// renewedAt is when the holder sent its last successful grant or renewal request. The holder
	// may rely on the lease until renewedAt plus the TTL.
	renewedAt   time.Duration
	renewals    int           // how many more times the holder wants to renew it
	requestedAt time.Duration // when the current renewal was first attempted; 0 if none is pending
	expiredAt   time.Duration // when the expiry was chosen; 0 until then
}

func (s *service) lease(id int64) *lease {
	if s.leases[id] == nil {
		s.leases[id] = &lease{id: id}
	}
	return s.leases[id]
}

// grant grants a lease, attaches a key to it, and schedules a random number of renewals.
func (s *service) grant(ctx context.Context, p *sim.Process) {
	ttl, sentAt := 2+s.w.Random.Int64N(3), s.w.Now()
	b, err := nodeOf(p).Do(ctx, encode(kv.Request{Op: kv.OpLeaseGrant, Lease: kv.Lease{TTL: ttl}}))
	if err != nil || decode(b).Code != kv.OK {
		return
	}
	l := s.lease(decode(b).Leases[0].ID)
	l.ttl, l.renewals = time.Duration(ttl)*time.Second, s.w.Random.IntN(12)
	s.onRenewed(l, sentAt)
	s.keepAlive(l, p, l.ttl/3)
	_ = s.put(ctx, p, l.id) // any outcome is acceptable
}

// keepAlive renews a lease after a pause. Like a real client, the holder keeps using the same node
// until a request to that node fails.
func (s *service) keepAlive(l *lease, p *sim.Process, pause time.Duration) {
	s.w.After(pause, func() {
		if p == nil || !p.Serves() {
			p = s.w.AnyProcess()
		}
		var nextNode *sim.Process
		next := 100 * time.Millisecond
		if l.renewals == 0 || l.expiredAt != 0 {
			return
		} else if p == nil {
			s.keepAlive(l, nil, next)
			return
		}
		p.Call(func() {
			sentAt := s.w.Now()
			l.requestedAt = cmp.Or(l.requestedAt, sentAt)
			leases, err := nodeOf(p).KeepAlive(context.Background(), []int64{l.id})
			if err == nil && leases[0].TTL > 0 {
				l.renewals, nextNode, next = l.renewals-1, p, l.ttl/3
				s.onRenewed(l, sentAt)
			}
		}, func() { s.keepAlive(l, nextNode, next) })
	})
}

func (s *service) onRenewed(l *lease, sentAt time.Duration) {
	l.renewedAt, l.requestedAt = sentAt, 0
	s.checkExpiry(l)
}

// noteExpiry records and checks the leases that expired in r, the response to a chosen command.
func (s *service) noteExpiry(r kv.Response) {
	if r.Code != kv.OK || r.Op != kv.OpLeaseExpire {
		return
	}
	for _, ended := range r.Leases {
		l := s.lease(ended.ID)
		l.expiredAt = cmp.Or(l.expiredAt, s.w.Now())
		s.checkExpiry(l)
		// Treat the expiry as a bug only if the holder has been trying to renew for over a second.
		// A holder that received its last response late may have started its next renewal too late.
		trying := l.requestedAt != 0 && s.w.Now()-l.requestedAt > time.Second
		if trying && s.w.Overloaded() && s.w.Plan.Loss == 0 && s.w.FaultFreeSince(l.renewedAt) {
			s.w.Fail("lease", "lease %x expired under overload although its client kept "+
				"renewing it", l.id)
		}
	}
}

func (s *service) checkExpiry(l *lease) {
	if promised := l.renewedAt + l.ttl; l.expiredAt != 0 && l.expiredAt < promised {
		s.w.Fail("lease", "lease %x expired %v before the end of its TTL", l.id,
			promised-l.expiredAt)
	}
}
