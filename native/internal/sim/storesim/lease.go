package storesim

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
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

// holdLease grants a lease, attaches a key to it, and schedules a random number of renewals.
func (w *kvWorkload) holdLease(ctx context.Context, p *sim.Process) {
	// The grace period after an outage covers a short lease entirely, and so hides a wrong clock.
	ttl := sim.Pick[time.Duration](w.world.Random, 2, 2, 3, 3, 4, 4, 8, 60) * time.Second
	id, err := w.GrantLease(ctx, p, ttl)
	if err != nil {
		return
	}
	l := w.leaseByID(id)
	l.renewalsLeft = w.world.Random.IntN(12)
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
			if w.RenewLease(context.Background(), p, l.id, 1) == nil {
				l.renewalsLeft--
				nextNode = p
				next = l.ttl / 3
			}
		}, func() { w.keepLeaseAlive(l, nextNode, next) })
	})
}

// GrantLease implements sim.LeaseHolder.
func (w *kvWorkload) GrantLease(ctx context.Context, p *sim.Process, ttl time.Duration) (
	id int64, err error) {
	sentAt := w.world.Now()
	grant := kv.Request{Op: kv.OpLeaseGrant, Lease: kv.Lease{TTL: int64(ttl / time.Second)}}
	b, err := kvNodeOfProcess(p).Do(ctx, encodeRequest(grant))
	if err != nil {
		return 0, err
	}
	r := mustDecodeResponse(b)
	if r.Code != kv.OK {
		return 0, errors.New(r.Code.String())
	}

	l := w.leaseByID(r.Leases[0].ID)
	l.ttl = ttl
	w.onLeaseRenewed(l, sentAt)
	if !w.checksLeaseClocks {
		w.checksLeaseClocks = true
		w.checkLeaseClocks()
	}
	return l.id, nil
}

// RenewLease implements sim.LeaseHolder.
func (w *kvWorkload) RenewLease(ctx context.Context, p *sim.Process, id int64, copies int) error {
	l := w.leaseByID(id)
	sentAt := w.world.Now()
	l.renewalRequestedAt = cmp.Or(l.renewalRequestedAt, sentAt)
	before, _ := w.referenceStore.Lease(id)
	leases, err := kvNodeOfProcess(p).KeepAlive(ctx, slices.Repeat([]int64{id}, copies))
	if err != nil {
		return err
	}

	for _, answer := range leases {
		switch {
		case answer.TTL == 0 && w.HasLease(id):
			w.world.Fail("lease", "node %d reported the live lease %x as gone", p.ID(), id)
		case answer.TTL == 0:
			return errors.New("the lease has expired")
		case answer.ID != id || answer.Renewal <= before.Renewal:
			w.world.Fail("lease", "node %d confirmed lease %x without renewing it", p.ID(), id)
		}
	}
	w.onLeaseRenewed(l, sentAt)
	return nil
}

// HasLease implements sim.LeaseHolder.
func (w *kvWorkload) HasLease(id int64) bool {
	_, ok := w.referenceStore.Lease(id)
	return ok
}

func (w *kvWorkload) onLeaseRenewed(l *trackedLease, sentAt time.Duration) {
	l.renewedAt = max(l.renewedAt, sentAt)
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

const leaseClockCheckInterval = 200 * time.Millisecond

// checkLeaseClocks checks, from now on, that no node would end a lease early. Waiting for the expiry
// is not enough, because the node may never lead, and a long lease outlasts the run.
func (w *kvWorkload) checkLeaseClocks() {
	byID := func(a, b *sim.Process) int { return cmp.Compare(a.ID(), b.ID()) }
	// Every running process has a watcher.
	for _, p := range slices.SortedFunc(maps.Keys(w.watchers), byID) {
		if p.Serves() {
			w.checkLeaseClock(p)
		}
	}
	w.world.After(leaseClockCheckInterval, w.checkLeaseClocks)
}

func (w *kvWorkload) checkLeaseClock(p *sim.Process) {
	for l := range w.referenceStore.LeasesRenewedAfter(0) {
		held := w.leaseByID(l.ID)
		end := w.world.Now() + kvNodeOfProcess(p).LeaseTimeLeft(l)
		if early := held.renewedAt + held.ttl - end; early > 0 {
			w.world.Fail("lease", "node %d would end lease %x %v early", p.ID(), l.ID, early)
		}
	}
}
