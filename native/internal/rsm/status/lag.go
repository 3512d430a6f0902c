package status

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// farBehind is how long a node may take to learn what a peer already knew before it is unhealthy.
const farBehind = 3 * paxos.Time(time.Second)

const behindText = "this node is far behind, and is catching up: wait before you stop another node"

// lag measures in time how far a node is behind. A number of slots would say little, because it
// depends on the load and on the size of the commands.
type lag struct {
	current bool       // the node keeps up
	target  paxos.Slot // the longest chosen prefix that a peer had reported at since
	since   paxos.Time
	sampled bool       // the target was taken after a leader had confirmed a read
	okAt    paxos.Time // when it last kept up, or the process started
}

// note takes the own chosen prefix and the longest that any peer has reported. A node counts as
// behind from its start until a leader has confirmed a read, since it may know of no peer before.
func (g *lag) note(now paxos.Time, own, longest paxos.Slot, confirmed bool) {
	switch took := now - g.since; {
	case own >= g.target:
		// It has to be closer to recover than to stay healthy, so that it does not flap.
		g.current = g.current || confirmed && (own >= longest || g.sampled &&
			took <= base.StatusPeriod)
		g.target, g.since, g.sampled = longest, now, confirmed
	case took > farBehind:
		g.current = false
	}
	if g.current {
		g.okAt = now
	}
}
