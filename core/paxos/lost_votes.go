package paxos

// This file handles votes that a damaged disk has lost. The driver reports them to Replay in
// Unreadable records, so the replica knows their slots and ballots but not their entries.
//
// Such a replica still accepts entries and confirms reads, which need only its promise. The danger
// is in phase 1: a lost vote may be one of those that chose a value, so a promise must never report
// its slot as empty. The parts of a promise therefore skip those slots. A candidate of any release
// takes the gap for a lost message, and does not count the promise (B-24).
//
// A vote stops being lost when the replica learns that its slot is chosen, or votes there again. A
// new vote is at the promised ballot or higher, and would have replaced the lost one anyway.

// unreadableVotes holds the state of a replica whose disk has lost votes.
type unreadableVotes struct {
	slots       []unreadableVote // one for each undecided slot, indexed like the ring buffer
	highestSlot Slot             // the highest slot with a lost vote
}

type unreadableVote struct {
	slot       Slot
	ballot     Ballot  // the ballot of the lost vote is at most this one; 0 if none was lost
	promisedBy NodeSet // the nodes whose promises have covered the slot in the current campaign
}

// forSlot returns the state of the undecided slot s.
func (v *unreadableVotes) forSlot(s Slot) *unreadableVote {
	c := &v.slots[s%Slot(len(v.slots))]
	if c.slot != s {
		*c = unreadableVote{slot: s}
	}
	return c
}

// replayLostVotesRecord notes the lost votes that rec describes. It allocates memory, which a
// replica with an intact disk never needs.
func (r *Replica) replayLostVotesRecord(rec *Record) error {
	a := &r.acceptor
	window := r.log.limits.Window
	if rec.Ballot == 0 || rec.Ballot == Certain {
		return errRecordBallotOrder
	}
	if len(rec.Entries) > 0 || rec.Span.Hi > r.log.chosenPrefix+1+Slot(window) {
		return errRecordExceedsLimits
	}

	if a.unreadableVotes == nil {
		a.unreadableVotes = &unreadableVotes{slots: make([]unreadableVote, window)}
	}

	// A vote implies a promise, even if the vote itself is lost (B-06).
	r.journal.segmentHeaderPromise = max(r.journal.segmentHeaderPromise, rec.Ballot)
	for s := max(rec.Span.Lo, r.log.chosenPrefix+1); s < rec.Span.Hi; s++ {
		r.log.remove(s) // an earlier vote must not pass for the latest one
		a.unreadableVotes.forSlot(s).ballot = rec.Ballot
		a.unreadableVotes.highestSlot = max(a.unreadableVotes.highestSlot, s)
	}
	return nil
}

// unreadableVoteBallot returns the highest ballot that the lost vote in slot s may have had, or 0
// if no vote is lost there.
func (a *Acceptor) unreadableVoteBallot(s Slot) Ballot {
	if a.unreadableVotes == nil || s <= a.log.chosenPrefix || a.log.headerForSlot(s) != nil {
		return 0
	}
	slots := a.unreadableVotes.slots
	if c := &slots[s%Slot(len(slots))]; c.slot == s {
		return c.ballot
	}
	return 0
}

// wasDamagedInUndecidedSlots reports whether the disk had lost a vote in a slot that is still
// undecided. The replica may have voted there again since.
func (r *Replica) wasDamagedInUndecidedSlots() bool {
	l := r.acceptor.unreadableVotes
	return l != nil && l.highestSlot > r.log.chosenPrefix
}

// clearPerSlotPromises prepares for a new campaign, in which the promises for earlier ballots do
// not count (B-16).
func (a *Acceptor) clearPerSlotPromises() {
	if a.unreadableVotes == nil || a.unreadableVotes.highestSlot <= a.log.chosenPrefix {
		a.unreadableVotes = nil
		return
	}
	for i := range a.unreadableVotes.slots {
		a.unreadableVotes.slots[i].promisedBy = 0
	}
}

// tieBreakRoundsForLostVotes returns how many rounds this node skips when it campaigns. A node with
// lost votes may be the only one that can win, because its promise counts for no intact candidate.
// After a failed election, several nodes campaign at once, and the lowest ID would lose every time.
// The number is random, so that it also breaks ties between damaged nodes.
func (r *Replica) tieBreakRoundsForLostVotes() uint64 {
	if !r.wasDamagedInUndecidedSlots() {
		return 0
	}
	return 1 + r.elector.random.next()%4
}

// countPromisesPerSlot lets a candidate with lost votes complete phase 1, although its own promise
// has gaps and those of its peers may have gaps too. Paxos needs a prepare quorum for each slot,
// but not the same quorum for all slots. The proposer has just processed m, a part of a peer's
// promise. countPromisesPerSlot reports whether m completed phase 1.
func (r *Replica) countPromisesPerSlot(m *Message) (ready bool) {
	p := &r.proposer
	if m.Life != p.incarnations[m.From] || m.Chosen > p.chosenPrefix || !p.validPromise(m) {
		return false // the proposer has not adopted the entries of m
	}

	// No acceptor has a vote more than a window beyond its chosen prefix. The later slots are
	// therefore empty, unless an acceptor is ahead of this candidate.
	complete := p.peerChosenPrefix == 0
	all := NodeSet(0).With(r.config.Node)
	if r.adaptsElectionsToLostVotes() && m.Span.Hi == Forever {
		// Even if the sender has lost every vote in the window, it has reported the later slots.
		all = all.With(m.From)
	}

	for s := p.chosenPrefix + 1; s <= p.chosenPrefix+Slot(r.log.limits.Window); s++ {
		members := &r.memberships.forSlot(s).Members
		c := r.acceptor.unreadableVotes.forSlot(s)
		if m.Span.Has(s) && members.Names(m.From, m.Life) {
			c.promisedBy = c.promisedBy.With(m.From)
			// The proposer may have to drop the entry for lack of memory, and its ballot with it.
			// It then proposes nothing in this slot (B-59), but must still be able to win.
			if r.adaptsElectionsToLostVotes() && r.reportsVoteAsHighAsLostOne(m, s) {
				c.promisedBy = c.promisedBy.With(r.config.Node)
			}
		}

		quorum := c.promisedBy | p.promisersAmong(members)
		if members.Names(r.config.Node, r.incarnation) && r.ownPromiseCoversSlot(s) {
			quorum = quorum.With(r.config.Node)
		}

		// If every accept quorum includes one of these nodes, they have reported any chosen entry.
		// With an even number of voters, that takes one node fewer than a prepare quorum.
		complete = complete && (members.voters&^quorum).Len() < members.Accept()
		all |= quorum
	}

	return complete && p.markPromisesComplete(all)
}

// ownPromiseCoversSlot reports whether this candidate may count its own report of slot s. It may
// unless it has lost a vote there that could change which entry it must propose.
func (r *Replica) ownPromiseCoversSlot(s Slot) bool {
	var e Entry
	// Only the vote with the highest ballot matters, and a ballot has one entry per slot.
	return r.proposer.Adopted(s, &e) >= r.acceptor.unreadableVoteBallot(s)
}

// reportsVoteAsHighAsLostOne reports whether this candidate has lost its vote in slot s, and the
// promise m reports a vote there that makes it irrelevant.
func (r *Replica) reportsVoteAsHighAsLostOne(m *Message, s Slot) bool {
	lost := r.acceptor.unreadableVoteBallot(s)
	return lost != 0 && s < m.Span.Lo+Slot(len(m.Entries)) && m.VBallot >= lost &&
		r.memberships.forSlot(s).Members.Names(r.config.Node, r.incarnation)
}

// onFetchOfLostEntries handles a Fetch from a node that has lost the entries of chosen slots, but
// still knows the ballot at which it accepted them. This node may hold the only other copies, and
// it cannot learn from a leader that they are chosen while an election needs the sender's vote.
func (r *Replica) onFetchOfLostEntries(m *Message) {
	if !m.Span.Has(r.log.chosenPrefix + 1) {
		r.scheduleFetch(m.From, m.Span.Lo-1, 0)
		return
	}

	// An entry from another ballot may be a value that lost (B-28).
	p := r.acceptor.acceptedThrough(r.log.chosenPrefix, m.Span.Hi-1, m.VBallot)
	if p > r.log.chosenPrefix {
		r.advanceChosenPrefix(p)
	}
}
