package status

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
)

const (
	// maxSteadyLag is how far a node may be behind the leader's heartbeats without a hiccup.
	maxSteadyLag = paxos.Time(400 * time.Millisecond)
	// hiccupRecovery is how long after a hiccup the heartbeats may still come from a backlog.
	hiccupRecovery = paxos.Time(500 * time.Millisecond)
)

// currencyTracker finds the last heartbeat whose chosen slots this node has all applied. Unlike a
// lagTracker, it also notices a short pause or cut, during which the node hears of no new slots.
type currencyTracker struct {
	targetSlot paxos.Slot
	targetAt   paxos.Time // when the leader reported targetSlot
	reachedAt  paxos.Time // the targetAt of the last target that was reached
	hiccupAt   paxos.Time
}

// update notes that the leader reported the slots up to chosen at the time heardAt. It returns the
// age of the node's state, and whether that can be trusted.
func (t *currencyTracker) update(now, heardAt paxos.Time, chosen, applied paxos.Slot) (
	age paxos.Time, steady bool) {
	if now-t.reachedAt > maxSteadyLag {
		t.hiccupAt = now
	}
	if applied >= t.targetSlot {
		t.reachedAt = t.targetAt
		t.targetSlot = chosen
		t.targetAt = heardAt
	}
	if applied >= chosen {
		t.reachedAt = heardAt
	}
	return now - t.reachedAt, now-t.hiccupAt > hiccupRecovery
}

// updateCurrency sets r.currentAt. The caller holds mu.
func (r *Reporter) updateCurrency(s *Status) {
	now := r.loopTurn.Now
	heardAt, chosen := now, s.Chosen
	if s.Leader == paxos.NoNode {
		return // the state grows older
	}
	if s.Leader != s.Node {
		leader := r.peers.Info(s.Leader)
		heardAt = leader.HeardAt
		chosen = leader.Prefix
	}

	r.currentAt = time.Time{}
	if age, steady := r.currency.update(now, heardAt, chosen, s.Applied); steady {
		r.currentAt = r.loopTurn.Wall.Add(-time.Duration(age))
	}
}

// CurrentAt implements the method of base.Health. Any goroutine may call it.
func (r *Reporter) CurrentAt() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.currentAt
}
