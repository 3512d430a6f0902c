package paxos

// A link holds the measurements of the connection to one peer, as reported to Replica.Carries.
// Safety does not depend on them. They help a cluster keep its leader when the links are too slow
// to transfer the maximum amount of undecided data within an election timeout:
//
//   - A leader limits its undecided commands to the amount that its links can transfer in half an
//     election timeout, but always allows one command. If the leader fails, those commands must
//     cross a link once during phase 1, and again before they are chosen.
//   - Data that is still queued or in flight is not retransmitted.
type link struct {
	rate   uint64 // throughput in bytes per second while busy; 0 if no limit has been observed
	queued int    // bytes waiting to be sent
}

// unlimitedRate is the throughput, in bytes per second, at which a link is treated as unlimited.
const unlimitedRate = 1 << 30

const unlimited = int(^uint(0) >> 1)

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
	if queued < l.queued {
		r.workPending = true // resume any work that was waiting for the queue to shrink
	}
	*l = link{rate, max(queued, 0)}
	r.congested = r.congested.Without(to)
	if l.queued > max(l.capacity(r.config.Election/2), r.log.limits.BatchBytes) {
		r.congested = r.congested.With(to)
	}
	r.updateBudget()
}

// capacity returns how many bytes the link can transfer in the given time.
func (l *link) capacity(within Time) int {
	if l.rate == 0 || l.rate >= unlimitedRate {
		return unlimited
	}
	return int(min(l.rate*uint64(within/1000)/1_000_000, uint64(unlimited)))
}

// transferTime returns how long the link needs to transfer the given number of bytes.
func (l *link) transferTime(bytes int) Time {
	if l.rate == 0 || l.rate >= unlimitedRate {
		return 0
	}
	return Time(uint64(bytes) * 1000 / l.rate * 1_000_000)
}

// mayStillBeQueued reports whether a message may still be in the link's send queue. bytes is the
// queue length just after the message was added, and ago is the time since then. A non-empty queue
// alone proves nothing, because forwarded commands can keep it busy indefinitely. The estimate
// assumes that heartbeats may use up to half of the bandwidth.
func (l *link) mayStillBeQueued(bytes int, ago Time) bool {
	return bytes > 0 && l.queued > 0 && (l.rate == 0 || ago < 2*l.transferTime(bytes))
}

// updateBudget limits the total size of the leader's undecided commands to the amount that the
// bottleneck link can transfer in half an election timeout. The bottleneck is the slowest link that
// the leader needs if it forms an accept quorum from its fastest peers.
func (r *Replica) updateBudget() {
	m := &r.eras.newest().Members
	need := m.Accept()
	if m.Names(r.config.Node, r.incarnation) {
		need--
	}
	left := r.heardWithin(r.config.Election) & m.voters
	r.bottleneck, r.byteBudget = NoNode, 0
	if left.Len() < need {
		return // no quorum is reachable, so link speed is irrelevant
	}
	for ; need > 0; need-- {
		best := left.first()
		for n := best; n != NoNode; n = left.Next(n + 1) {
			half := r.config.Election / 2
			if r.links[n].capacity(half) > r.links[best].capacity(half) {
				best = n
			}
		}
		left, r.bottleneck = left.Without(best), best
	}
	if r.bottleneck == NoNode {
		return
	}
	if b := r.links[r.bottleneck].capacity(r.config.Election / 2); b != unlimited {
		r.byteBudget = max(b, 1)
	}
}

// exceedsBudget reports whether proposing this many more bytes would exceed the limit set by the
// bottleneck link. One command is always allowed, whatever its size.
func (r *Replica) exceedsBudget(bytes int) bool {
	return r.byteBudget != 0 && r.log.openBytes > 0 && r.log.openBytes+bytes > r.byteBudget
}

// A retryTimer schedules the retransmission of an unanswered message. It waits until the link has
// had time to send the message, plus a pause that doubles with each attempt. The backoff matters
// because the reply may be waiting for a slow disk, which retransmissions would slow down further.
// The pause is capped at one election timeout, so that a real loss is repaired promptly.
type retryTimer struct{ notBefore, backoff Time }

// retryDue reports whether it is time to retransmit to node n. If so, it also schedules the next
// attempt.
func (r *Replica) retryDue(t *retryTimer, n NodeID, minPause Time) bool {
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
	t.notBefore = r.now + t.backoff + r.links[n].transferTime(r.links[n].queued+bytes)
}
