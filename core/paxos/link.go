package paxos

// A peerLink holds the measurements of the connection to one peer, as reported to Replica.Carries.
// Safety does not depend on them. They help a cluster keep its leader when the links are too slow
// to transfer the maximum amount of undecided data within an election timeout:
//
//   - A leader limits its undecided commands to the amount that its links can transfer in half an
//     election timeout, but always allows one command. If the leader fails, those commands must
//     cross a link once during phase 1, and again before they are chosen.
//   - Data that is still queued or in flight is not retransmitted.
type peerLink struct {
	bytesPerSecond uint64 // throughput while busy; 0 if no limit has been observed
	queuedBytes    int    // bytes waiting to be sent
}

// unlimitedLinkRate is the throughput, in bytes per second, at which a link is treated as
// unlimited.
const unlimitedLinkRate = 1 << 30

const noByteLimit = int(^uint(0) >> 1)

// Carries tells the replica about the network link to a peer. rate is the link's throughput in
// bytes per second while it is busy, or 0 if unknown. queued is the number of bytes waiting to be
// sent.
//
// Calling Carries is optional. If you use it, you must call it before each Drain for every link
// whose values have changed. Pass zeros when a link goes down, because the queued data is then
// lost.
func (r *Replica) Carries(to NodeID, rate uint64, queued int) {
	if to >= MaxNodes {
		return
	}

	l := &r.links[to]
	if queued < l.queuedBytes {
		r.slowPathPending = true // resume any work that was waiting for the queue to shrink
	}
	*l = peerLink{rate, max(queued, 0)}

	r.congestedPeers = r.congestedPeers.Without(to)
	if l.queuedBytes > max(l.bytesSendableIn(r.config.Election/2), r.log.limits.BatchBytes) {
		r.congestedPeers = r.congestedPeers.With(to)
	}

	r.updateInflightLimit()
}

// bytesSendableIn returns how many bytes the link can transfer in the given time.
func (l *peerLink) bytesSendableIn(within Time) int {
	if l.bytesPerSecond == 0 || l.bytesPerSecond >= unlimitedLinkRate {
		return noByteLimit
	}
	bytes := l.bytesPerSecond * uint64(within/1000) / 1_000_000
	return int(min(bytes, uint64(noByteLimit)))
}

// transferTime returns how long the link needs to transfer the given number of bytes.
func (l *peerLink) transferTime(bytes int) Time {
	if l.bytesPerSecond == 0 || l.bytesPerSecond >= unlimitedLinkRate {
		return 0
	}
	return Time(uint64(bytes) * 1000 / l.bytesPerSecond * 1_000_000)
}

// messageMayBeQueued reports whether a message may still be in the link's send queue. bytes is the
// queue length just after the message was added, and ago is the time since then. A non-empty queue
// alone proves nothing, because forwarded commands can keep it busy indefinitely. The estimate
// assumes that heartbeats may use up to half of the bandwidth.
func (l *peerLink) messageMayBeQueued(bytes int, ago Time) bool {
	return bytes > 0 && l.queuedBytes > 0 &&
		(l.bytesPerSecond == 0 || ago < 2*l.transferTime(bytes))
}

// updateInflightLimit limits the total size of the leader's undecided commands to the amount that
// the bottleneck link can transfer in half an election timeout. The bottleneck is the slowest link
// that the leader needs if it forms an accept quorum from its fastest peers.
func (r *Replica) updateInflightLimit() {
	m := &r.memberships.newest().Members
	need := m.Accept()
	if m.Names(r.config.Node, r.incarnation) {
		need--
	}

	left := r.peersHeardWithin(r.config.Election) & m.voters
	r.bottleneckPeer = NoNode
	r.maxInflightBytes = 0
	if left.Len() < need {
		return // no quorum is reachable, so link speed is irrelevant
	}

	for ; need > 0; need-- {
		best := left.first()
		for n := best; n != NoNode; n = left.Next(n + 1) {
			half := r.config.Election / 2
			if r.links[n].bytesSendableIn(half) > r.links[best].bytesSendableIn(half) {
				best = n
			}
		}
		left = left.Without(best)
		r.bottleneckPeer = best
	}

	if r.bottleneckPeer == NoNode {
		return
	}
	b := r.links[r.bottleneckPeer].bytesSendableIn(r.config.Election / 2)
	if b != noByteLimit {
		r.maxInflightBytes = max(b, 1)
	}
}

// exceedsInflightLimit reports whether proposing this many more bytes would exceed the limit set by
// the bottleneck link. One command is always allowed, whatever its size.
func (r *Replica) exceedsInflightLimit(bytes int) bool {
	return r.maxInflightBytes != 0 && r.log.unreleasedBytes > 0 &&
		r.log.unreleasedBytes+bytes > r.maxInflightBytes
}

// A retryTimer schedules the retransmission of an unanswered message. It waits until the link has
// had time to send the message, plus a pause that doubles with each attempt. The backoff matters
// because the reply may be waiting for a slow disk, which retransmissions would slow down further.
// The pause is capped at one election timeout, so that a real loss is repaired promptly.
type retryTimer struct{ notBefore, backoff Time }

// startResendIfDue reports whether it is time to retransmit to node n. If so, it also schedules the
// next attempt.
func (r *Replica) startResendIfDue(t *retryTimer, n NodeID, minPause Time) bool {
	if r.now < t.notBefore {
		return false
	}
	t.backoff = min(max(2*t.backoff, minPause, r.config.Beat), r.config.Election)
	t.schedule(r, n, 0)
	return true
}

// schedule sets the time of the next attempt, after the given number of bytes has been added to the
// send queue for node n.
func (t *retryTimer) schedule(r *Replica, n NodeID, bytes int) {
	t.notBefore = r.now + t.backoff + r.links[n].transferTime(r.links[n].queuedBytes+bytes)
}
