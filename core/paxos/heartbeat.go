package paxos

// This file implements heartbeats and reachability. A node should lead only if it can reach its
// quorums, and should not campaign while another node leads. To establish both, every node sends
// heartbeats to all nodes that it knows, and lists the nodes that it hears. A one-way link
// therefore counts as down, and a leader that can send but not receive steps down (B-51, B-52).
// This affects only liveness, never safety.

// A peerStatus is the sender's view of the cluster, which a heartbeat carries in Message.Round:
//
//	bit  0       statusHasLeader: the sender is the leader, or hears the leader directly
//	bit  1       statusLeaderExpected: the sender or a peer that it hears has a leader, or it
//	             is a candidate that is making progress, or its promise is in flight
//	bit  2       statusCampaignNow: the sender has stepped down, and the recipient should campaign
//	bit  3       statusDiskBusy: the sender has records that are not durable yet
//	bit  4       statusLostVotes: the sender has lost votes, in some of the slots of Message.Span
//	bits 16..31  the nodes that the sender hears
type peerStatus uint64

const (
	statusHasLeader peerStatus = 1 << iota
	statusLeaderExpected
	statusCampaignNow
	statusDiskBusy
	statusLostVotes
)

const statusHeardNodesShift = 16

func (p peerStatus) nodesHeardBySender() NodeSet { return NodeSet(p >> statusHeardNodesShift) }

// A peerState holds the information gathered from another node's messages.
type peerState struct {
	heardAt      Time // when its last message arrived
	incarnation  Life
	everHeard    bool       // it has been heard since Start
	status       peerStatus // the status in its last heartbeat
	chosenPrefix Slot       // the highest chosen prefix that it has sent
	ballotJump   suspiciousRound

	heartbeatChosenPrefix Slot // the highest chosen prefix in its heartbeats; see configTransition
}

// notePeerContact records that a message has arrived from m's sender. If the sender has a new
// incarnation, the information about the old one is discarded.
func (r *Replica) notePeerContact(m *Message) {
	p := &r.elector.peers[m.From]
	if p.incarnation != m.Life {
		*p = peerState{incarnation: m.Life}
	}

	p.heardAt = r.now
	p.everHeard = true
	if m.Chosen > p.chosenPrefix {
		p.chosenPrefix = m.Chosen
		if r.role == Leader {
			// A peer that is catching up counts as progress, because the undecided slots may be
			// waiting for its vote.
			r.elector.lastChosenAt = r.now
		}
	}
}

// heartbeatTTL is how long a heartbeat counts as proof that its sender is reachable.
func (r *Replica) heartbeatTTL() Time { return r.config.Election / 4 * 3 }

// peersHeardWithin returns the voting peers from which a message arrived within the given time.
func (r *Replica) peersHeardWithin(within Time) (set NodeSet) {
	for n := r.peers.Next(0); n != NoNode; n = r.peers.Next(n + 1) {
		p := &r.elector.peers[n]
		if p.everHeard && r.now-p.heardAt < within {
			set = set.With(n)
		}
	}
	return set
}

// canReachBothQuorums reports whether this node has two-way contact with both a prepare quorum and
// an accept quorum, in the configuration of every undecided slot. With fewer peers, it might win an
// election but be unable to get anything chosen.
//
// It must use the same time limit as anyPeerHasStatus. When a node is partitioned, its peers' last
// heartbeats, which report a leader, expire after that time. If the peers counted as reachable for
// any longer, the node could start a needless election in between (B-23).
func (r *Replica) canReachBothQuorums() bool {
	return r.formsQuorumsWith(r.peersHeardWithin(r.heartbeatTTL()), true)
}

// formsQuorumsWith reports whether this node and the nodes in hears form a prepare quorum in the
// configuration of every undecided slot, and also an accept quorum if accept is set. A peer counts
// only if it also hears this node.
func (r *Replica) formsQuorumsWith(hears NodeSet, accept bool) bool {
	list := r.memberships.fromSlot(r.log.chosenPrefix + 1)
	for i := range list {
		m := &list[i].Members
		n := 0
		for v := m.voters.Next(0); v != NoNode; v = m.voters.Next(v + 1) {
			p := &r.elector.peers[v]
			mutual := hears.Has(v) && m.Names(v, p.incarnation) &&
				p.status.nodesHeardBySender().Has(r.config.Node)
			self := v == r.config.Node && m.Names(v, r.incarnation)
			if mutual || self {
				n++
			}
		}

		if n < m.Prepare() || (accept && n < m.Accept()) {
			return false
		}
	}
	return true
}

// heartbeatStatus returns the status to send in this node's heartbeats.
func (r *Replica) heartbeatStatus() peerStatus {
	e := &r.elector
	p := peerStatus(r.peersHeardWithin(r.config.Election)) << statusHeardNodesShift
	if r.journal.durableLSN < r.journal.submittedLSN {
		p |= statusDiskBusy
	}

	hearsLeader := e.leader != NoNode && r.now-e.leaderHeardAt < r.heartbeatTTL()
	if r.role == Leader || (hearsLeader && !r.doubtsLeader()) {
		return p | statusHasLeader | statusLeaderExpected
	}
	if r.anyPeerHasStatus(statusHasLeader) || r.madeRecentPhase1Progress() || r.promiseInFlight() {
		p |= statusLeaderExpected
	}
	return p
}

// anyPeerHasStatus reports whether the last heartbeat of any reachable peer has one of these flags.
func (r *Replica) anyPeerHasStatus(flags peerStatus) bool {
	hears := r.peersHeardWithin(r.heartbeatTTL())
	for n := hears.Next(0); n != NoNode; n = hears.Next(n + 1) {
		if r.elector.peers[n].status&flags != 0 {
			return true
		}
	}
	return false
}

// onHeartbeat handles a heartbeat. If it comes from a leader, this node follows that leader. If
// this node has votes at the leader's ballot above the leader's chosen prefix, it acknowledges them
// again, because the first acknowledgment may have been lost.
func (r *Replica) onHeartbeat(m *Message) {
	e := &r.elector
	flags := peerStatus(m.Round)
	from := &e.peers[m.From]
	previous := from.status
	from.status = flags
	from.heartbeatChosenPrefix = max(from.heartbeatChosenPrefix, m.Chosen)

	if flags&statusLostVotes != 0 {
		r.fillSlotsWithLostVotes(m.Span.Hi)
	}
	if m.From == e.leader && flags&statusHasLeader == 0 {
		e.leader = NoNode // the leader has stepped down
		e.heartbeatPending = true
	}

	// Only a heartbeat from the ballot's owner proves that the entries accepted at that ballot are
	// chosen up to m.Chosen. A follower's heartbeat just shows that there may be entries to fetch
	// (B-28).
	if m.Ballot.Node() != m.From || m.Ballot.Life() != m.Life || m.Ballot == 0 {
		if m.Chosen > r.log.chosenPrefix {
			r.scheduleFetch(m.From, m.Chosen, r.config.Beat)
		}
		if e.suspicion != noSuspicion {
			r.onStatusWhileSuspecting(previous)
		}
		return
	}

	if !r.isVoter { // a learner follows any leader, since its old promises no longer matter
		e.leader = m.From
		e.leaderBallot = m.Ballot
		e.leaderHeardAt = r.now
		e.timerResetAt = r.now
		r.learnChosenFromLeader(m)
		return
	}

	followedUnpromised := r.acceptor.promised <= m.Ballot && m.Ballot < e.leaderBallot
	if followedUnpromised && !r.journal.full() {
		// This node has followed a higher ballot without promising it, for example as a learner.
		// After a membership change, no other voter may know of that ballot, so the sender could
		// lead forever while this node ignores it. Promising the higher ballot is always safe, and
		// the Nack below then makes the sender campaign above it.
		r.promise(e.leaderBallot)
	}
	if m.Ballot < r.acceptor.promised {
		r.nack(m)
		return
	}

	if r.elector.noteLeaderContact(m.Ballot, r.now) {
		r.followBallot(m.Ballot)
	}
	if r.acceptor.votedBallot == m.Ballot && r.acceptor.votedSpan.Hi > m.Chosen+1 {
		r.scheduleAck(m)
	}
	r.learnChosenFromLeader(m)

	if flags&statusCampaignNow != 0 && r.isVoter {
		r.releaseLease(m.Ballot)
		// This node has just released the old leader's lease. Campaign still refuses if the node
		// has granted a lease to a third node. That can happen if the sender was elected by an
		// older configuration, whose members had not granted that lease (B-43).
		r.Campaign()
	}
}

// recentlyHeardNodes returns all nodes heard within an election timeout, including learners.
// Learners need this node's heartbeats to find out who the leader is.
func (r *Replica) recentlyHeardNodes() (set NodeSet) {
	for n := range r.elector.peers {
		p := &r.elector.peers[n]
		if p.everHeard && r.now-p.heardAt < r.config.Election {
			set = set.With(NodeID(n))
		}
	}
	return set
}

// sendHeartbeats sends a heartbeat to every known node. During a leadership transfer, it also tells
// the successor to campaign.
func (r *Replica) sendHeartbeats() {
	e := &r.elector
	e.heartbeatPending = false

	m := Message{Kind: Beat, Chosen: r.chosenPrefixToReport(), Round: uint64(r.heartbeatStatus())}
	lost := r.slotsWithLostVotes()
	if lost.Len() > 0 && r.resolvesLostVotes() {
		m.Span = lost
		m.Round |= uint64(statusLostVotes)
	}
	if r.role == Leader {
		m.Ballot = r.proposer.ballot
		r.sentChosenPrefix = max(r.sentChosenPrefix, m.Chosen)
	} else if e.leader != NoNode && !r.doubtsLeader() {
		m.Ballot = e.leaderBallot
	}

	all := (r.peers | r.config.Contacts | r.recentlyHeardNodes()).Without(r.config.Node)
	for n := all.Next(0); n != NoNode; n = all.Next(n + 1) {
		m.To = n
		*r.out.bufferForNextMessage() = m
		r.send()
	}

	if e.transferTo != NoNode {
		// Tell the successor to take over. Send the chosen prefix as it was when this node stepped
		// down, which the proposer still holds. The current prefix may include slots where another
		// leader's value was chosen, and the successor would wrongly treat its votes at the old
		// ballot as chosen there (B-56).
		m.Ballot = r.proposer.ballot
		m.Chosen = min(m.Chosen, r.proposer.chosenPrefix)
		m.To = e.transferTo
		m.Round = m.Round | uint64(statusCampaignNow)
		*r.out.bufferForNextMessage() = m
		r.send()
		e.transferTo = NoNode
	}
}
