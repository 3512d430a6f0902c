package paxos

// This file lets the followers of a crashed or silent leader skip the election timeout. It affects
// only liveness, and a false suspicion is as harmless as a timeout that expires too early.
//
// A follower that suspects its leader acts as if the leader's last heartbeat had just expired, and
// tells its peers at once. The usual conditions for a campaign still apply, so nothing happens
// while any reachable peer hears the leader. Once none does, one of the followers campaigns
// immediately. The others start their election timers, so they can take over if it fails.

// A suspicion is a follower's reason to believe that its leader has failed. It ends when the
// follower hears a leader or a candidate. Recordings store these values.
type suspicion uint8

const (
	noSuspicion      suspicion = iota
	suspectedCrash             // see Suspect
	suspectedSilence           // see Doubt
)

// Suspect reports evidence that the process of node n has stopped, such as a closed connection
// followed by a refused one. Call it after passing in all messages that were received from n. If n
// is the leader and the other followers suspect it too, one of them starts an election at once.
//
// It is only a hint, and is safe at any time. It never shortens a lease, and the next message from
// the leader cancels it. A driver that has no such evidence need not call Suspect.
func (r *Replica) Suspect(now Time, n NodeID) {
	r.now = max(r.now, now)
	e := &r.elector
	// If the leader's heartbeat has expired, the election timeout is already running.
	expired := r.now-e.leaderHeardAt >= r.heartbeatTTL()
	if !r.maySuspectLeader() || n != e.leader || expired {
		return
	}

	e.leader = NoNode
	r.beginSuspicion(n, suspectedCrash)
}

// Doubt reports that the leader has been silent for longer than usual, as a [Watchdog] determines.
// It works like Suspect, except that [Replica.Leader] still returns the leader until another node
// campaigns. Silence is weak evidence, because only this node's link may have failed.
func (r *Replica) Doubt(now Time) {
	r.now = max(r.now, now)
	if r.maySuspectLeader() && !r.doubtsLeader() {
		r.beginSuspicion(r.elector.leader, suspectedSilence)
	}
}

// maySuspectLeader reports whether this node follows a leader, and has a say in replacing it.
func (r *Replica) maySuspectLeader() bool {
	return r.rulesVersion >= 2 && r.isVoter && r.role == Follower && r.elector.leader != NoNode
}

// doubtsLeader reports whether this voter has heard no leader or candidate since Doubt.
func (r *Replica) doubtsLeader() bool {
	return r.elector.suspicion == suspectedSilence && r.isVoter
}

// beginSuspicion disregards the leader's last heartbeat, and tells the peers.
func (r *Replica) beginSuspicion(leader NodeID, why suspicion) {
	e := &r.elector
	e.suspicion = why
	e.peers[leader].status = 0
	e.heartbeatPending = true
	e.timerResetAt = r.now
	r.slowPathPending = true

	if r.witnessStandby.witnesses != 0 {
		r.wakeWitnesses()
	}
	r.campaignIfDue()
}

// onStatusWhileSuspecting reacts to a peer's new status without waiting for the next tick.
func (r *Replica) onStatusWhileSuspecting(previous peerStatus) {
	e := &r.elector
	if previous&statusHasLeader != 0 && !r.anyPeerHasStatus(statusHasLeader) {
		// This node has been telling its peers to expect a leader, and they are waiting for that to
		// end. Restart the timer, so that the first successor has time to announce its campaign.
		e.heartbeatPending = true
		e.timerResetAt = r.now
	}
	if r.isVoter {
		r.campaignIfDue()
	}
}

// isFirstSuccessor reports whether this node is the one that replaces a suspected leader without a
// timeout. That is the node with the longest chosen prefix, which need not fetch entries first, and
// among those the one with the lowest ID. The followers agree on it, because they compare the
// prefixes in the heartbeats that they have exchanged since the failure.
func (r *Replica) isFirstSuccessor() bool {
	if r.elector.suspicion == noSuspicion || r.config.Delay > 0 {
		return false
	}

	own := r.chosenPrefixToReport()
	rivals := r.peersHeardWithin(r.heartbeatTTL()) &^ r.witnessStandby.witnesses
	for ; rivals != 0; rivals = rivals.withoutFirst() {
		n := rivals.first()
		p := &r.elector.peers[n]
		theirs := p.heartbeatChosenPrefix
		ahead := theirs > own || (theirs == own && n < r.config.Node)
		if ahead && p.status.nodesHeardBySender().Has(r.config.Node) {
			return false
		}
	}
	return true
}
