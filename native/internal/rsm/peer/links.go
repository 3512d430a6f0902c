package peer

import (
	"math/bits"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

const (
	// queuedStep is by how much what waits for a peer must differ to be told: less is on its way
	// whenever there is anything to do.
	queuedStep = 16 << 10
	// SmallFrame is what may overtake data: it takes no time on any link.
	SmallFrame = 512
)

// links are what the links of this node carry, as the replica knows it.
type links [paxos.MaxNodes]linkLoad

type linkLoad struct {
	rate      uint64 // bytes a second, in three digits of base 2; 0: not known, or no limit
	queued    int    // bytes, in steps
	forwarded int    // bytes of commands that were sent to this leader since
}

// MeasureLinks tells the replica what the links carry, where that has changed.
func (p *Peers) MeasureLinks() {
	for i := range p.links {
		b := p.Network.Backlog(uint8(i))
		if w := p.witness; w.link != nil && int(w.node) == i {
			b = w.link.Backlog()
		}
		now := linkLoad{rate: digits(uint64(b.PerSecond)),
			queued: b.Bytes / queuedStep * queuedStep}
		known := &p.links[i]
		known.forwarded = 0 // the backlog has them by now
		if now != *known {
			*known = now
			p.Replica.Carries(paxos.NodeID(i), now.rate, now.queued)
		}
	}
}

// digits returns n with all but its first three binary digits cleared. A rate is never exact: told
// in full it would change all the time, and each change is an input of the replica.
func digits(n uint64) uint64 {
	if drop := bits.Len64(n) - 3; drop > 0 {
		return n >> drop << drop
	}
	return n
}

// takes returns how long the link takes for so many bytes.
func (l *linkLoad) takes(bytes int) time.Duration {
	if l.rate == 0 {
		return 0
	}
	return time.Duration(float64(bytes) / float64(l.rate) * float64(time.Second))
}

// Crowded reports whether more waits on the link to a node than it carries in half an election
// timeout. A command that is not on its way yet can still go to another leader.
func (p *Peers) Crowded(to paxos.NodeID) bool {
	l := &p.links[to]
	return l.takes(l.queued+l.forwarded) > p.Config.Election/2
}

// NoteForwarded notes that a frame of so many bytes was sent to a leader.
func (p *Peers) NoteForwarded(to paxos.NodeID, bytes int) { p.links[to].forwarded += bytes }

// Patience returns how long to wait for an answer of a node before so many bytes are sent to it
// again: in most cases they are not lost, and then the link must not be busy with them for long.
func (p *Peers) Patience(with paxos.NodeID, bytes int) paxos.Time {
	l := &p.links[with]
	return paxos.Time(base.ResendAfter + 2*l.takes(l.queued) + 16*l.takes(bytes))
}
