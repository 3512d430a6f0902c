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
	var roundTrip paxos.Time
	if s.Leader == paxos.NoNode {
		return // the state grows older
	}
	if s.Leader != s.Node {
		leader := r.peers.Info(s.Leader)
		heardAt = leader.HeardAt
		chosen = leader.Prefix
		roundTrip = leader.RoundTrip
	}

	r.currentAt = time.Time{}
	if age, steady := r.currency.update(now, heardAt, chosen, s.Applied); steady {
		r.currentAt = r.loopTurn.Wall.Add(-time.Duration(age))

		// The leader's report has taken time to arrive. The leader may also have been cut off and
		// replaced, which it notices only after two election timeouts.
		doubt := roundTrip + paxos.Time(2*r.cfg.Election+r.cfg.Beat)
		r.newestLately = NewestRevision{Revision: s.Revision, At: now - age - doubt, Known: true}
	}
}

// A NewestRevision says that the cluster had no later revision at some time.
type NewestRevision struct {
	Revision int64
	At       paxos.Time
	Known    bool // At is valid
}

// noteCatchUp notes the revision with which this process has caught up. The caller holds mu.
func (r *Reporter) noteCatchUp(revision int64, in Inputs) {
	if in.CaughtUp && !r.newestAtStart.Known {
		r.newestAtStart = NewestRevision{Revision: revision, At: in.CaughtUpTo, Known: true}
	}
}

// NewestRevisions returns the first and the latest evidence that this process has had of the
// cluster's revision. Any goroutine may call it.
func (r *Reporter) NewestRevisions() (atStart, lately NewestRevision) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.newestAtStart, r.newestLately
}

// CurrentAt implements the method of base.Health. Any goroutine may call it.
func (r *Reporter) CurrentAt() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.currentAt
}
