package paxos

// A Watchdog tells a follower's driver when to call [Replica.Doubt], so that a leader that freezes
// or loses its network is replaced long before the election timeout. It sends nothing, needs no
// timer while the cluster is idle, and affects only liveness.
//
// The leader owes a message from the moment that a client's request waits here, or that its next
// heartbeat is due. The watchdog doubts it once that message is overdue by more than its patience,
// but only if a request waits or another voter has given up on the leader. One busy follower is
// therefore enough, and a cluster without clients waits for the election timeout.
//
// A paused leader looks like a dead one, so the watchdog can be wrong. It therefore learns its
// patience from the delays of the last five to ten minutes, including those of a leader that it
// doubted and that then spoke again. With the default timeouts, two such mistakes raise the
// patience to the election timeout, at which the watchdog does nothing.
//
// It also does nothing in a cluster with a witness, where one follower would decide alone.
//
// An election starts once no voter within reach hears the leader. If another voter fails together
// with the leader, its last report counts for three quarters of the election timeout.
type Watchdog struct {
	replica *Replica

	leader       NodeID  // the node that is being watched; NoNode if there is none
	heardAt      Time    // when its last message arrived
	waitingSince Time    // when requests began to wait; Never if none does
	ownPauses    Time    // how long this node has been paused since heardAt
	leaderless   NodeSet // the voters whose last heartbeat named no leader
	corroborated bool    // one of those has given up on the leader since heardAt

	doubted     NodeID // the node that was doubted last, until it speaks again; or NoNode
	doubtedFrom Time   // from when it owed a message

	worstDelay, earlierWorstDelay Time // in this period of memory, and in the one before
	forgetAt                      Time // when this period ends
}

const (
	// minPatience outlasts the pauses that a container's CPU quota causes in each of its periods
	// of 100 ms.
	minPatience = 160_000 * oneMicrosecond
	// delayMemory is the shortest time for which a delay raises the patience.
	delayMemory = oneHour / 12
)

// NewWatchdog returns a watchdog for r, which it only reads. Create a new one after Reopen.
func NewWatchdog(r *Replica) Watchdog {
	return Watchdog{replica: r, leader: NoNode, waitingSince: Never, doubted: NoNode}
}

// Heard notes that anything has arrived from node n, including the driver's own messages.
func (w *Watchdog) Heard(now Time, n NodeID) {
	if n == w.doubted {
		// The doubt was a mistake, so the same delay must not cause another one.
		w.doubted = NoNode
		w.noteDelay(now - w.doubtedFrom)
	}
	if n == w.leader {
		w.noteDelay(now - w.owesFrom())
		w.restartWait(now)
	}
}

// Heartbeat notes whether the sender of a message of kind Beat has a leader.
func (w *Watchdog) Heartbeat(m *Message) {
	r := w.replica
	switch {
	case !r.memberships.hasVoter(m.From, m.Life, r.log.chosenPrefix+1):
		// A learner has no say in elections.
	case m.Ballot != 0:
		w.leaderless = w.leaderless.Without(m.From)
	case !w.leaderless.Has(m.From):
		w.leaderless = w.leaderless.With(m.From)
		w.corroborated = true
	}
}

// Paused notes that one of this node's timers has fired late. The leader is not to blame for that
// time, because its messages may still be unread.
func (w *Watchdog) Paused(now, late Time) {
	if late >= w.replica.config.Election {
		// The pause began before the timer was due, and it is too long to raise the patience.
		w.restartWait(now)
		return
	}
	w.ownPauses += late
	w.noteDelay(late)
}

// Check reports whether the driver should call [Replica.Doubt] now. If not, it returns the time at
// which to check again, which may be Never. Call it before each Drain, after passing in all inputs.
//
// requestsWait says whether a client's request is waiting at this node. roundTrip is the round-trip
// time to the leader, or 0 if it is unknown.
func (w *Watchdog) Check(now Time, requestsWait bool, roundTrip Time) (doubt bool, next Time) {
	r := w.replica
	w.forgetOldDelays(now)
	w.follow(now, r.leaderToWatch())
	if !requestsWait {
		w.waitingSince = Never
	} else if w.waitingSince == Never {
		w.waitingSince = now
	}

	if w.leader == NoNode || r.doubtsLeader() {
		return false, Never
	}
	othersWait := w.leaderless != 0 && w.leaderless&r.peersHeardWithin(r.heartbeatTTL()) != 0
	if !requestsWait && !othersWait {
		return false, Never
	}

	// On a noisy machine or link, an early doubt would only cause needless elections.
	allowed := w.Patience() + 2*roundTrip
	if allowed >= r.config.Election {
		return false, Never
	}

	from := w.owesFrom()
	if othersWait && w.corroborated {
		// Another voter has waited in vain during this same silence, so all of the silence counts.
		from = w.heardAt
	}
	if due := from + w.ownPauses + allowed; now < due {
		return false, due
	}

	w.doubted = w.leader
	w.doubtedFrom = from
	return true, Never
}

// Patience returns how long the leader may owe a message, apart from two round trips. It is two and
// a half times the worst recent delay, and at most the election timeout.
func (w *Watchdog) Patience() Time {
	c := &w.replica.config
	// A healthy leader can be silent for a heartbeat interval. An operator who raises the election
	// timeout expects longer pauses, so the minimum rises in proportion.
	least := max(minPatience, c.Beat/2*3, c.Election/25*4)
	worst := max(w.worstDelay, w.earlierWorstDelay)
	return min(max(least, worst/2*5), c.Election)
}

// LongestTimeout returns how long a leader's silence can last before an election starts without
// the watchdog.
func (w *Watchdog) LongestTimeout() Time {
	c := &w.replica.config
	return c.Election + c.electionJitter()
}

// SilentSince returns when the leader that is being watched was last heard.
func (w *Watchdog) SilentSince() Time { return w.heardAt }

// AppendState appends a canonical encoding of the watchdog, like [Replica.AppendState].
func (w *Watchdog) AppendState(dst []byte) []byte {
	dst = appendBool(append(dst, byte(w.leader), byte(w.doubted)), w.corroborated)
	return appendUint64s(dst, uint64(w.heardAt), uint64(w.waitingSince), uint64(w.ownPauses),
		uint64(w.leaderless), uint64(w.doubtedFrom), uint64(w.worstDelay),
		uint64(w.earlierWorstDelay), uint64(w.forgetAt))
}

// follow begins to watch a leader, unless it is being watched already.
func (w *Watchdog) follow(now Time, leader NodeID) {
	if leader != w.leader {
		w.leader = leader
		w.leaderless = 0
		w.restartWait(now)
	}
}

func (w *Watchdog) restartWait(now Time) {
	w.heardAt = now
	w.ownPauses = 0
	w.corroborated = false
}

// owesFrom returns the time from which the leader owes its next message.
func (w *Watchdog) owesFrom() Time {
	heartbeatDue := w.heardAt + w.replica.config.Beat
	return min(max(w.heardAt, w.waitingSince), heartbeatDue)
}

// noteDelay remembers a delay. One that outlasts the election timeout is a failure and not noise,
// and must not slow down the next failover.
func (w *Watchdog) noteDelay(d Time) {
	if d < w.replica.config.Election {
		w.worstDelay = max(w.worstDelay, d)
	}
}

func (w *Watchdog) forgetOldDelays(now Time) {
	if now >= w.forgetAt {
		w.earlierWorstDelay = w.worstDelay
		w.worstDelay = 0
		w.forgetAt = now + delayMemory
	}
}

// leaderToWatch returns the leader that this node may doubt, or NoNode.
func (r *Replica) leaderToWatch() NodeID {
	if !r.maySuspectLeader() || r.witnessStandby.witnesses != 0 {
		return NoNode
	}
	return r.elector.leader
}
