package peer

import "github.com/synodlab/synod/core/paxos"

// networkBufferBytes is roughly how much data the kernel and the network still hold when a link's
// own queue has become empty.
const networkBufferBytes = 256 << 10

// inFlightProposals remembers the proposals that are still crossing a link. The core times its
// retransmissions by the link's throughput, but a thin link looks fast until a burst has filled its
// buffers. A second copy of the burst would then block later proposals for so long that the leader
// steps down.
type inFlightProposals struct {
	ballot     paxos.Ballot
	slots      paxos.Span // the slots that were sent at that ballot, without a gap
	linkBusyAt paxos.Time // when data last waited in the link's queue
}

// isDuplicate reports whether m only repeats proposals that may not have arrived yet. Otherwise it
// assumes that m is sent.
func (p *inFlightProposals) isDuplicate(now paxos.Time, l *linkTraffic, m *paxos.Message) bool {
	if l.queuedBytes > 0 {
		p.linkBusyAt = now
	}
	switch {
	case m.Kind != paxos.Accept:
	case m.Ballot != p.ballot || m.Span.Lo < p.slots.Lo || m.Span.Lo > p.slots.Hi:
		p.ballot = m.Ballot
		p.slots = m.Span
	case m.Span.Hi > p.slots.Hi:
		p.slots.Hi = m.Span.Hi
	default:
		return p.linkBusyAt != 0 && now-p.linkBusyAt <= paxos.Time(l.sendTime(networkBufferBytes))
	}
	return false
}
