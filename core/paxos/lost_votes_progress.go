package paxos

// This file keeps a cluster available although some of its votes are lost. It applies from rules 2
// on, and affects only liveness: it decides who campaigns, and proposes no-ops in slots where the
// leader could have proposed any command.
//
// A node's heartbeats name the slots of its lost votes. A leader fills those slots, so that the
// damage does not outlast a quiet period. While there is no leader, the heartbeats tell the intact
// nodes whose promises will not count for them, so that they leave the election to a node that can
// win it. Earlier rules ignore this part of a heartbeat.

// resolvesLostVotes reports whether this node reports its lost votes, and fills those of its peers.
func (r *Replica) resolvesLostVotes() bool { return r.rulesVersion >= 2 }

// adaptsElectionsToLostVotes reports whether this node avoids waiting for a candidate that cannot
// win, and being one.
func (r *Replica) adaptsElectionsToLostVotes() bool { return r.rulesVersion >= 2 }

// slotsWithLostVotes returns the undecided slots up to the last one whose vote is still lost. The
// result is empty if this node's promises have no gaps.
func (r *Replica) slotsWithLostVotes() Span {
	if r.wasDamagedInUndecidedSlots() {
		for s := r.acceptor.unreadableVotes.highestSlot; s > r.log.chosenPrefix; s-- {
			if r.acceptor.unreadableVoteBallot(s) != 0 {
				return Span{r.log.chosenPrefix + 1, s + 1}
			}
		}
	}
	return Span{}
}

// fillSlotsWithLostVotes makes a leader use all slots below end, with no-ops where it has proposed
// nothing yet. A vote stays lost until its slot is used again, which an idle cluster would never
// do. One more failure could then leave the other nodes unable to elect a leader.
func (r *Replica) fillSlotsWithLostVotes(end Slot) {
	if r.role == Leader && r.resolvesLostVotes() && end > r.proposer.nextSlot {
		// The leader takes no commands until it has filled the slots, so limit their number.
		last := min(end-1, r.log.chosenPrefix+Slot(r.log.limits.Window))
		r.lastSlotToRepropose = max(r.lastSlotToRepropose, last)
	}
}

// mayWinElection reports whether this node reaches the nodes that it needs to become the leader.
func (r *Replica) mayWinElection() bool {
	if !r.canReachBothQuorums() {
		return false
	}

	// A damaged candidate counts promises slot by slot, and only phase 1 can show the result.
	if !r.adaptsElectionsToLostVotes() || r.wasDamagedInUndecidedSlots() {
		return true
	}

	// An intact candidate needs a prepare quorum of promises that have no gaps.
	return r.formsQuorumsWith(r.peersHeardWithin(r.heartbeatTTL())&^r.damagedPeers(), false)
}

// damagedPeers returns the reachable voters whose last heartbeat has reported lost votes.
func (r *Replica) damagedPeers() (damaged NodeSet) {
	for set := r.peersHeardWithin(r.heartbeatTTL()); set != 0; set = set.withoutFirst() {
		n := set.first()
		if r.elector.peers[n].status&statusLostVotes != 0 {
			damaged = damaged.With(n)
		}
	}
	return damaged
}

// mayBeOnlyElectableNode reports whether lost votes may prevent every other node from winning an
// election. That is possible only if this node is damaged itself: an intact node wins with a quorum
// of complete promises, and those would elect any other voter too.
func (r *Replica) mayBeOnlyElectableNode() bool {
	return r.wasDamagedInUndecidedSlots() && r.adaptsElectionsToLostVotes()
}

// earlierTurnsToCampaign returns how many damaged peers should campaign before this damaged node.
// Only phase 1 shows which of them can win, so they take turns in the order of their IDs. If all
// campaigned as soon as a campaign stalled, the only one that can win might be outbid many times.
func (r *Replica) earlierTurnsToCampaign() (turns Time) {
	if !r.mayBeOnlyElectableNode() {
		return 0
	}

	last := r.elector.leaderBallot.Node()
	turnOf := func(n NodeID) NodeID { return (n + MaxNodes - 1 - last%MaxNodes) % MaxNodes }
	for set := r.damagedPeers(); set != 0; set = set.withoutFirst() {
		if turnOf(set.first()) < turnOf(r.config.Node) {
			turns++
		}
	}
	return turns
}

// waitsForTurnToCampaign reports whether a campaign is running, and a peer's turn is next.
func (r *Replica) waitsForTurnToCampaign() bool {
	return r.earlierTurnsToCampaign() > 0 && r.anyPeerHasStatus(statusLeaderExpected)
}

// abandonStalledCampaign makes a damaged candidate step down if phase 1 has stopped advancing. The
// intact nodes may be leaving the election to it, so no higher ballot would end this campaign. The
// next one can succeed, for example because it no longer waits for a peer that was ahead and has
// crashed. abandonStalledCampaign reports whether the candidate has stepped down.
func (r *Replica) abandonStalledCampaign() bool {
	e := &r.elector
	if r.acceptor.unreadableVotes == nil || !r.adaptsElectionsToLostVotes() || !e.promiseDurable {
		return false
	}

	waited := r.now - e.lastProgressAt
	patience := r.phase1Patience() + r.expectedCommitLatency()
	if waited <= patience || r.anyPeerHasStatus(statusLeaderExpected) {
		return false
	}

	// The cause may also be a slow link, so be more patient the next time.
	e.commitLatency = min(waited, slowDiskTimeoutFactor/2*r.config.Election)
	r.stepDown()
	return true
}
