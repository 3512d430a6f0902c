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

// lostVotes holds the state of a replica whose disk has lost votes.
type lostVotes struct {
	slots       []lostSlot // one for each undecided slot, indexed like the ring buffer
	highestSlot Slot       // the highest slot with a lost vote
}

type lostSlot struct {
	slot      Slot
	ballot    Ballot  // the ballot of the lost vote is at most this one; 0 if none was lost
	reporters NodeSet // the peers whose promises have covered the slot in the current campaign
}

// slot returns the state of the undecided slot s.
func (l *lostVotes) slot(s Slot) *lostSlot {
	c := &l.slots[s%Slot(len(l.slots))]
	if c.slot != s {
		*c = lostSlot{slot: s}
	}
	return c
}

// replayUnreadable notes the lost votes that rec describes. It allocates memory, which a replica
// with an intact disk never needs.
func (r *Replica) replayUnreadable(rec *Record) error {
	a, window := &r.acceptor, r.log.limits.Window
	if rec.Ballot == 0 || rec.Ballot == Certain {
		return errRecordOrder
	}
	if len(rec.Entries) > 0 || rec.Span.Hi > r.log.prefix+1+Slot(window) {
		return errRecordSlot
	}
	if a.lostVotes == nil {
		a.lostVotes = &lostVotes{slots: make([]lostSlot, window)}
	}
	// A vote implies a promise, even if the vote itself is lost (B-06).
	r.journal.headerPromise = max(r.journal.headerPromise, rec.Ballot)
	for s := max(rec.Span.Lo, r.log.prefix+1); s < rec.Span.Hi; s++ {
		r.log.remove(s) // an earlier vote must not pass for the latest one
		a.lostVotes.slot(s).ballot = rec.Ballot
		a.lostVotes.highestSlot = max(a.lostVotes.highestSlot, s)
	}
	return nil
}

// lostBallot returns the highest ballot that the lost vote in slot s may have had, or 0 if no vote
// is lost there.
func (a *Acceptor) lostBallot(s Slot) Ballot {
	if a.lostVotes == nil || s <= a.log.prefix || a.log.cell(s) != nil {
		return 0
	}
	if c := &a.lostVotes.slots[s%Slot(len(a.lostVotes.slots))]; c.slot == s {
		return c.ballot
	}
	return 0
}

// forgetReporters prepares for a new campaign, in which the promises for earlier ballots do not
// count (B-16).
func (a *Acceptor) forgetReporters() {
	if a.lostVotes == nil || a.lostVotes.highestSlot <= a.log.prefix {
		a.lostVotes = nil
		return
	}
	for i := range a.lostVotes.slots {
		a.lostVotes.slots[i].reporters = 0
	}
}

// extraRounds returns how many rounds this node skips when it campaigns. A node with lost votes may
// be the only one that can win, because its promise counts for no intact candidate. After a failed
// election, several nodes campaign at once, and the lowest ID would lose every time. The number is
// random, so that it also breaks ties between damaged nodes.
func (r *Replica) extraRounds() uint64 {
	if l := r.acceptor.lostVotes; l == nil || l.highestSlot <= r.log.prefix {
		return 0
	}
	return 1 + r.elector.random.next()%4
}

// countBySlot lets a candidate with lost votes complete phase 1, although its own promise
// has gaps and those of its peers may have gaps too. Paxos needs a prepare quorum for each slot,
// but not the same quorum for all slots. The proposer has just processed m, a part of a peer's
// promise. countBySlot reports whether m completed phase 1.
func (r *Replica) countBySlot(m *Message) (ready bool) {
	p := &r.proposer
	if m.Life != p.incarnations[m.From] || m.Chosen > p.prefix || !p.validPromise(m) {
		return false // the proposer has not adopted the entries of m
	}
	// No acceptor has a vote more than a window beyond its chosen prefix. The later slots are
	// therefore empty, unless an acceptor is ahead of this candidate.
	complete, all := p.peerPrefix == 0, NodeSet(0).With(r.config.Node)
	for s := p.prefix + 1; s <= p.prefix+Slot(r.log.limits.Window); s++ {
		members, c := &r.eras.governing(s).Members, r.acceptor.lostVotes.slot(s)
		if m.Span.Has(s) && members.Names(m.From, m.Life) {
			c.reporters = c.reporters.With(m.From)
		}
		quorum := c.reporters | p.promisedIn(members)
		if members.Names(r.config.Node, r.incarnation) && r.ownReportCounts(s) {
			quorum = quorum.With(r.config.Node)
		}
		// If every accept quorum includes one of these nodes, they have reported any chosen entry.
		// With an even number of voters, that takes one node fewer than a prepare quorum.
		complete, all = complete && (members.voters&^quorum).Len() < members.Accept(), all|quorum
	}
	return complete && p.completePromises(all)
}

// ownReportCounts reports whether this candidate may count its own report of slot s. It may unless
// it has lost a vote there that could change which entry it must propose.
func (r *Replica) ownReportCounts(s Slot) bool {
	var e Entry
	// Only the vote with the highest ballot matters, and a ballot has one entry per slot.
	return r.proposer.Adopted(s, &e) >= r.acceptor.lostBallot(s)
}

// onLostEntries handles a Fetch from a node that has lost the entries of chosen slots, but still
// knows the ballot at which it accepted them. This node may hold the only other copies, and it
// cannot learn from a leader that they are chosen while an election needs the sender's vote.
func (r *Replica) onLostEntries(m *Message) {
	if !m.Span.Has(r.log.prefix + 1) {
		r.scheduleFetch(m.From, m.Span.Lo-1, 0)
		return
	}
	// An entry from another ballot may be a value that lost (B-28).
	if p := r.acceptor.acceptedThrough(r.log.prefix, m.Span.Hi-1, m.VBallot); p > r.log.prefix {
		r.advancePrefix(p)
	}
}
