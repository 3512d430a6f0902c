package paxos

// This file implements pairs, which let a follower answer its clients in one round trip to the
// leader instead of two. The leader and a follower are a pair if the two of them form an accept
// quorum, as any two of three voters do. Neither of the two rules needs a clock.
//
//   - Writes: the leader tells the follower which of its own votes are durable. A slot is chosen
//     once the follower's vote at the same ballot is durable too.
//   - Reads: the follower checks its promise after a read has arrived, and the leader checks its
//     own when it is asked for the read index. These two checks replace a round of Read messages.
//
// A follower may thus execute a slot before the leader knows that it is chosen, so every read index
// of that leader covers the votes that it has shared. Later leaders need not know of these rules,
// because an ordinary quorum has voted in such a slot, and phase 1 finds its entry.

// announcedLeaderAccepts holds the votes that this node has shared as a leader, or received as a
// follower.
type announcedLeaderAccepts struct {
	peers        NodeSet // see ShareVotes
	sentTo       NodeSet // the peers that were sent the votes up to lastSentSlot
	lastSentSlot Slot    // the last slot whose vote this leader has shared at its current ballot

	ballot    Ballot // the ballot of the newest Voted message
	votedSpan Span   // the slots in which the owner of that ballot has durable votes
}

// ShareVotes turns on pairs for writes. A follower and the leader are a pair if they form an accept
// quorum. While this node leads, it sends Voted messages to each of the given peers with which it
// is a pair. The set is empty after Open, and may be changed at any time.
//
// Such a peer learns that a slot is chosen one round trip sooner. In return, a read at the leader
// waits until the shared slots are chosen, even under a lease. Nothing is shared during a
// membership change, or while this node has lost votes.
func (r *Replica) ShareVotes(peers NodeSet) { r.leaderVotes.peers = peers }

// formsTwoNodeQuorumWith reports whether this node and the given incarnation of node n may act as a
// pair.
func (r *Replica) formsTwoNodeQuorumWith(n NodeID, life Life) bool {
	// Two nodes that are a quorum now need not be one in the next configuration.
	changing := r.memberships.count > 1 || r.log.lastConfigSlot > r.log.chosenPrefix
	repairing := r.wasDamagedInUndecidedSlots()
	m := &r.memberships.list[0].Members
	return !changing && !repairing && m.Accept() <= 2 &&
		r.isVoter && n != r.config.Node && m.Names(n, life)
}

// announceLeaderAccepts tells the peers in ShareVotes about this leader's durable votes in
// undecided slots.
func (r *Replica) announceLeaderAccepts() {
	p := &r.leaderVotes
	// Leave out the last slot of the window. A read needs a quorum for the slot after its index,
	// and the voters of that slot would not be known yet.
	end := min(r.proposer.ackedSlotsEnd[r.config.Node],
		r.log.chosenPrefix+Slot(r.log.limits.Window))
	if end <= r.log.chosenPrefix+1 {
		return
	}

	if end-1 > p.lastSentSlot {
		p.sentTo = 0
	}

	recipients := p.peers & r.peers &^ (p.sentTo | r.witnessStandby.witnesses)
	for set := recipients; set != 0; set = set.withoutFirst() {
		n := set.first()
		if r.formsTwoNodeQuorumWith(n, r.incarnations[n]) {
			p.lastSentSlot = end - 1
			p.sentTo = p.sentTo.With(n)
			*r.out.bufferForNextMessage() = Message{
				Kind:   Voted,
				To:     n,
				Ballot: r.proposer.ballot,
				Span:   Span{r.log.chosenPrefix + 1, end},
				Chosen: r.log.chosenPrefix,
			}
			r.send()
		}
	}
}

// onLeaderAcceptsAnnounced notes a leader's durable votes. They may arrive before this node's own
// votes are durable. A lost message is not repeated, because the leader still announces every
// chosen slot.
func (r *Replica) onLeaderAcceptsAnnounced(m *Message) {
	r.onChosen(m)
	p := &r.leaderVotes
	if m.Ballot > p.ballot || (m.Ballot == p.ballot && m.Span.Hi > p.votedSpan.Hi) {
		p.ballot = m.Ballot
		p.votedSpan = m.Span
	}
}

// learnFromLeaderAccepts advances the chosen prefix over the slots in which both this follower and
// the leader have a durable vote. It must run after those votes have been acknowledged, because an
// acceptor does not acknowledge chosen slots, and the leader would have to fetch them.
func (r *Replica) learnFromLeaderAccepts() {
	p := &r.leaderVotes
	s := r.log.chosenPrefix + 1

	// Counting would still be safe after a higher promise. But a candidate cannot use the promise
	// of a node that is ahead of it, so it would delay the election.
	if p.ballot != r.acceptor.promised ||
		!r.formsTwoNodeQuorumWith(p.ballot.Node(), p.ballot.Life()) {
		return
	}

	// A vote at another ballot may be for another value (B-16), and one that a crash can erase does
	// not count yet (B-01).
	for p.votedSpan.Has(s) && r.acceptor.acceptedAtBallot(s, p.ballot) &&
		r.log.headerForSlot(s).lsn <= r.journal.durableLSN {
		s++
	}

	if s-1 > r.log.chosenPrefix {
		r.advanceChosenPrefix(s - 1)
	}
}

// readIndex returns the last slot that any node can know to be chosen at this leader's ballot.
func (r *Replica) readIndex() Slot { return max(r.log.chosenPrefix, r.leaderVotes.lastSentSlot) }

// Vouch returns the highest ballot that this node has promised, if this node and the owner of that
// ballot are a pair, which means that they form an accept quorum. Otherwise it returns 0. Send the
// result to the leader with a request for a read index, for use in [Replica.ReadFor]. It is valid
// only for the reads that arrived before the call. Vouch does not change the replica.
func (r *Replica) Vouch() Ballot {
	if b := r.acceptor.promised; r.started && r.formsTwoNodeQuorumWith(b.Node(), b.Life()) {
		return b
	}
	return 0
}

// ReadFor returns a read index for the given incarnation of node n, whose [Replica.Vouch] returned
// vouched. It needs no messages, and does not change the replica. If ok is false, confirm the reads
// with [Replica.Read] instead. Node n may answer the reads once it has executed the index.
//
// Unlike an index in Output.Reads, this one may not be chosen yet, and a later leader may leave its
// slot empty. Node n must therefore ask again if its Ballot differs from vouched before its Prefix
// has reached the index.
func (r *Replica) ReadFor(n NodeID, life Life, vouched Ballot) (index Slot, ok bool) {
	// A leader steps down when it promises a higher ballot, so its role vouches for its promise.
	if r.role != Leader || vouched != r.proposer.ballot || !r.knowsAllChosenEntries() ||
		!r.formsTwoNodeQuorumWith(n, life) {
		return 0, false
	}
	return r.readIndex(), true
}
