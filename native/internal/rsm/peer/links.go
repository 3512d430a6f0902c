package peer

import (
	"math/bits"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

const (
	// sendQueueRoundingBytes is the unit to which the size of a link's send queue is rounded down
	// before it is reported to the replica. A smaller backlog is normal on any active link.
	sendQueueRoundingBytes = 16 << 10
	// SmallFrame is the size up to which a frame may be sent ahead of queued bulk data. Sending so
	// few bytes takes negligible time on any link.
	SmallFrame = 512
)

// linkTrafficByPeer holds the throughput and backlog of the link to each peer, as last reported to
// the replica.
type linkTrafficByPeer [paxos.MaxNodes]linkTraffic

type linkTraffic struct {
	bytesPerSecond uint64 // bytes per second, to three significant bits; 0 if unknown or unlimited
	queuedBytes    int    // bytes, rounded down to a multiple of sendQueueRoundingBytes
	forwardedBytes int    // bytes of commands forwarded to this peer since the last measurement
}

// MeasureLinks reports the throughput and backlog of each link to the replica, if they have
// changed.
func (p *Peers) MeasureLinks() {
	for i := range p.linkLoads {
		b := p.network.Backlog(uint8(i))
		if w := p.witness; w.link != nil && int(w.node) == i {
			b = w.link.Backlog()
		}
		now := linkTraffic{bytesPerSecond: quantizeLinkRate(uint64(b.PerSecond)),
			queuedBytes: b.Bytes / sendQueueRoundingBytes * sendQueueRoundingBytes}
		known := &p.linkLoads[i]
		known.forwardedBytes = 0 // the measured backlog includes the forwarded bytes
		if now != *known {
			*known = now
			p.replica.Carries(paxos.NodeID(i), now.bytesPerSecond, now.queuedBytes)
		}
	}
}

// quantizeLinkRate rounds n down to three significant bits. An unrounded rate would change
// constantly, and every change is an input that the replica has to process and record.
func quantizeLinkRate(n uint64) uint64 {
	if drop := bits.Len64(n) - 3; drop > 0 {
		return n >> drop << drop
	}
	return n
}

// sendTime returns how long the link needs to send the given number of bytes.
func (l *linkTraffic) sendTime(bytes int) time.Duration {
	if l.bytesPerSecond == 0 {
		return 0
	}
	return time.Duration(float64(bytes) / float64(l.bytesPerSecond) * float64(time.Second))
}

// Congested reports whether the data queued for a node would take more than half an election
// timeout to send. The caller then holds back further commands, so that it can still send them to
// another node if the leader changes.
func (p *Peers) Congested(to paxos.NodeID) bool {
	l := &p.linkLoads[to]
	return l.sendTime(l.queuedBytes+l.forwardedBytes) > p.cfg.Election/2
}

// NoteForwarded records that a command frame of the given size was sent to a leader.
func (p *Peers) NoteForwarded(to paxos.NodeID, bytes int) {
	p.linkLoads[to].forwardedBytes += bytes
}

// ResendTimeout returns how long to wait for a node's reply before resending a request of the given
// size. It grows with the size, because most requests are not actually lost, and needless
// retransmissions must not occupy the link for long.
func (p *Peers) ResendTimeout(with paxos.NodeID, bytes int) paxos.Time {
	l := &p.linkLoads[with]
	// The node may itself have to ask others before it can reply, which takes a second round trip.
	return 2*p.peerInfo.Nodes[with].RoundTrip +
		paxos.Time(base.ResendAfter+2*l.sendTime(l.queuedBytes)+16*l.sendTime(bytes))
}
