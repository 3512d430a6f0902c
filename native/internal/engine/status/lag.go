package status

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// maxHealthyLag is how long a node may take to learn the chosen slots that a peer has reported, or
// to apply those that it has learned, before it counts as unhealthy.
const maxHealthyLag = 3 * paxos.Time(time.Second)

// lagTracker measures how far a node is behind in time. A number of slots would mean little,
// because it depends on the load and on the size of the commands.
type lagTracker struct {
	electionTimeout time.Duration // the election timeout, if the lag depends on the network

	caughtUp        bool       // the node keeps up
	targetSlot      paxos.Slot // the highest slot that any peer had reported as chosen
	targetSetAt     paxos.Time // when targetSlot was set
	targetConfirmed bool       // a leader had confirmed a read when targetSlot was set

	// behindFor is how long the node has been behind since it last kept up. It counts only the time
	// in which a leader was known, because nobody can catch up without one.
	behindFor paxos.Time
	ledAt     paxos.Time // the time of the last call of countLag if a leader was known, or else 0
}

// update updates the lag. This node knows the log to be chosen up to slot own, and the most
// advanced peer up to slot longest. After a start, a node counts as behind until a leader has
// confirmed a read, because before that it may not have heard from any peer.
func (t *lagTracker) update(now paxos.Time, own, longest paxos.Slot, confirmed bool) {
	switch took := now - t.targetSetAt; {
	case own >= t.targetSlot:
		// The threshold for recovering is stricter than the one for staying healthy, so that the
		// status does not flap.
		reachedQuickly := t.targetConfirmed && took <= t.scaleByElectionTimeout(base.StatusPeriod)
		if confirmed && (own >= longest || reachedQuickly) {
			t.caughtUp = true
		}
		t.targetSlot = longest
		t.targetSetAt = now
		t.targetConfirmed = confirmed
	case took > t.scaleByElectionTimeout(maxHealthyLag):
		t.caughtUp = false
	}
}

// countLag adds the time since its last call to the lag. Call it after update.
func (t *lagTracker) countLag(now paxos.Time, hasLeader bool) {
	switch {
	case t.caughtUp:
		t.behindFor = 0
	case t.ledAt != 0:
		t.behindFor += now - t.ledAt
	}

	t.ledAt = 0
	if hasLeader {
		t.ledAt = now
	}
}

// isFarBehind reports a lag that persists. Every node is briefly behind after it starts.
func (t *lagTracker) isFarBehind() bool {
	return t.behindFor > t.scaleByElectionTimeout(maxHealthyLag)
}

func (t *lagTracker) scaleByElectionTimeout(limit paxos.Time) paxos.Time {
	return paxos.Time(base.ScaleTimeout(time.Duration(limit), t.electionTimeout))
}
