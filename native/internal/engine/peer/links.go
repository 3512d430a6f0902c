package peer

import (
	"math/bits"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

const (
	// sendQueueRoundingBytes is the unit to which the size of a link's send queue is rounded down
	// before it is reported to the core. A smaller backlog is normal on any active link.
	sendQueueRoundingBytes = 16 << 10
	// smallFrame is the size up to which a frame may be sent ahead of queued bulk data. Sending so
	// few bytes takes negligible time on any link.
	smallFrame = 512
	// maxOvertakingBytes limits the small frames that are sent ahead during one overtakingPeriod.
	// They share a short queue with heartbeats, and a full queue drops its oldest frames.
	maxOvertakingBytes = 8 << 10
	overtakingPeriod   = 100 * time.Millisecond
)

// linkTrafficByPeer holds the throughput and backlog of the link to each peer, as last reported to
// the core.
type linkTrafficByPeer [paxos.MaxNodes]linkTraffic

type linkTraffic struct {
	bytesPerSecond uint64 // bytes per second, to three significant bits; 0 if unknown or unlimited
	queuedBytes    int    // bytes, rounded down to a multiple of sendQueueRoundingBytes
	forwardedBytes int    // bytes passed to SendInOrder since the last measurement
}

// MeasureLinks reports the throughput and backlog of each link to the core, if they have
// changed.
func (p *Peers) MeasureLinks() {
	for i := range p.linkLoads {
		b := p.network.Backlog(uint8(i))
		if w := p.witness; w.link != nil && int(w.node) == i {
			b = w.link.Backlog()
		}
		now := linkTraffic{
			bytesPerSecond: quantizeLinkRate(uint64(b.PerSecond)),
			queuedBytes:    b.Bytes / sendQueueRoundingBytes * sendQueueRoundingBytes,
		}
		known := &p.linkLoads[i]
		known.forwardedBytes = 0 // the measured backlog includes the forwarded bytes
		if now != *known {
			*known = now
			p.core.Carries(paxos.NodeID(i), now.bytesPerSecond, now.queuedBytes)
		}
	}
}

// quantizeLinkRate rounds n down to three significant bits. An unrounded rate would change
// constantly, and every change is an input that the core has to process and record.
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
// timeout to send, or fills half of the send queue. The caller then holds back further commands, so
// that none is dropped, and so that it can still send them to another node if the leader changes.
func (p *Peers) Congested(to paxos.NodeID) bool {
	l := &p.linkLoads[to]
	bytes := l.queuedBytes + l.forwardedBytes
	return l.sendTime(bytes) > p.cfg.Election/2 || bytes > base.MaxInFlight
}

// SendInOrder sends a frame on the bulk lane. Unlike Send, it never lets the frame overtake others.
func (p *Peers) SendInOrder(to paxos.NodeID, f []byte) {
	p.buf = f[:0]
	p.queueFrame(to, f, &p.hasQueuedFrames)
	p.linkLoads[to].forwardedBytes += len(f)
}

// overtakingBudget counts the small frames that were sent to one peer ahead of bulk data.
type overtakingBudget struct {
	bytes    int
	renewsAt paxos.Time
}

// mayOvertake reports whether a frame of the given size should be sent ahead of the bulk data that
// is queued for a node, and counts it if so.
func (p *Peers) mayOvertake(to paxos.NodeID, bytes int) bool {
	l := &p.linkLoads[to]
	b := &p.overtaking[to]
	now := p.loopTurn.Now
	if bytes > smallFrame || l.queuedBytes == 0 {
		return false
	}
	if now >= b.renewsAt {
		*b = overtakingBudget{renewsAt: now + paxos.Time(overtakingPeriod)}
	}
	// On a thin link, leave most of the time to heartbeats and to the data.
	if b.bytes >= maxOvertakingBytes || l.sendTime(b.bytes) > overtakingPeriod/4 {
		return false
	}
	b.bytes += bytes
	return true
}

// RoundTrip returns the round-trip time to a peer, as of the last Update.
func (p *Peers) RoundTrip(peer paxos.NodeID) paxos.Time { return p.peerInfo.Nodes[peer].RoundTrip }

// LongestRoundTrip returns the longest round-trip time to a peer that is no replica, as of the last
// Update.
func (p *Peers) LongestRoundTrip() paxos.Time { return p.longestRoundTrip }

// ResendTimeout returns how long to wait for a node's reply before resending a request of the given
// size. It grows with the size, because most requests are not actually lost, and needless
// retransmissions must not occupy the link for long.
func (p *Peers) ResendTimeout(with paxos.NodeID, bytes int) paxos.Time {
	l := &p.linkLoads[with]
	// The node may itself have to ask others before it can reply, which takes a second round trip.
	return 2*p.RoundTrip(with) +
		paxos.Time(base.ResendAfter+2*l.sendTime(l.queuedBytes)+16*l.sendTime(bytes))
}
