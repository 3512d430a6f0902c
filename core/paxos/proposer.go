package paxos

// A Proposer implements the proposer role of Paxos for one ballot at a time. It runs phase 1 once
// for all undecided slots, and then phase 2 for each slot.
//
// A promise may arrive in several messages, called parts, and counts only when they cover all
// requested slots (B-24). The proposer counts acceptors, not messages (B-17), and ignores replies
// to other ballots or incarnations (B-16). For each slot, it adopts the reported value with the
// highest ballot. It must propose these values again at its own ballot, even if they were probably
// chosen already (B-25). Empty slots below the highest reported slot are filled with Noop entries
// (B-26).
//
// The reported entries of a quorum may not fit in the proposer's memory. In that case it keeps the
// entries of the lowest slots, and proposes only in those slots. Once they are chosen, the caller
// begins a higher ballot for the remaining slots (B-59).
//
// A proposer need not also be an acceptor. The caller must never begin the same ballot twice, even
// across restarts. To ensure that, begin above every ballot that this node has promised or seen.
type Proposer struct {
	node        NodeID
	incarnation Life
	memberships *membershipHistory // configurations of the undecided slots; shared with the replica

	ballot               Ballot
	phase1Done           bool
	phase1EndSlot        Slot           // phase 1 is complete for the slots below this one
	phase1FirstSlot      Slot           // first slot that phase 1 covers
	chosenPrefix         Slot           // every slot up to this one is known to be chosen
	peerChosenPrefix     Slot           // a longer chosen prefix that a promise revealed, or 0
	incarnations         [MaxNodes]Life // incarnation of each node that the other arrays refer to
	promisedSlotsEnd     [MaxNodes]Slot // end of the slots that each node's promise covers so far
	promisedBy           NodeSet
	lastReportedSlot     Slot // highest slot that any promise reported
	firstDroppedVoteSlot Slot // first slot whose reports were dropped for lack of space, or Forever
	adoptedEntries       *logRing

	nextSlot             Slot // first slot without a proposal
	firstUnchosen        Slot // every slot below this one is chosen
	ackedSlotsEnd        [MaxNodes]Slot
	nodesAckedPastChosen NodeSet // a superset of the nodes n with ackedSlotsEnd[n] > firstUnchosen
}

// NewProposer returns a proposer that has not begun a ballot. It allocates the proposer's memory up
// front.
func NewProposer(node NodeID, life Life, members Members, limits Limits) (*Proposer, error) {
	p := &Proposer{}
	if err := p.Renew(node, life, members, limits); err != nil {
		return nil, err
	}
	return p, nil
}

// Renew resets p to the state that NewProposer returns, reusing its memory. If Renew returns an
// error, p is unchanged.
func (p *Proposer) Renew(node NodeID, life Life, members Members, limits Limits) error {
	if err := limits.validate(); err != nil {
		return err
	}
	if members.voters == 0 {
		return errNoVoters
	}

	all := p.memberships
	if all == nil {
		all = &membershipHistory{}
	}
	*all = newMembershipHistory(&members, Slot(limits.Window))
	p.init(node, life, all, &limits)
	return nil
}

// init resets the proposer to have no ballot.
func (p *Proposer) init(node NodeID, life Life, all *membershipHistory, limits *Limits) {
	*p = Proposer{
		node:                 node,
		incarnation:          life,
		memberships:          all,
		firstDroppedVoteSlot: Forever,
		adoptedEntries:       reuseLogRing(p.adoptedEntries, phase1BufferLimits(limits)),
	}
}

// phase1BufferLimits returns the limits of the buffer that holds the entries reported in phase 1.
// That buffer is larger than an acceptor's, so that the reports of several acceptors almost always
// fit.
func phase1BufferLimits(l *Limits) *Limits {
	wide := *l
	wide.WindowBytes += max(wide.WindowBytes/2, wide.maxPayload())
	return &wide
}

// Begin starts phase 1 at ballot b for the slots above the given chosen prefix. It returns false
// and changes nothing if b does not belong to this node or is not higher than the previous ballot.
// Reusing a ballot could put two different values in one slot at that ballot (B-15).
func (p *Proposer) Begin(b Ballot, prefix Slot) bool {
	if b.Node() != p.node || b.Life() != p.incarnation || b <= p.ballot {
		return false
	}

	p.ballot = b
	p.phase1Done = false
	p.phase1EndSlot = 0
	p.phase1FirstSlot = prefix + 1
	p.chosenPrefix = prefix
	p.peerChosenPrefix = 0
	p.promisedBy = 0
	p.lastReportedSlot = 0
	p.firstDroppedVoteSlot = Forever
	p.nextSlot = 0
	p.firstUnchosen = 0

	for i := range p.promisedSlotsEnd {
		p.promisedSlotsEnd[i] = p.phase1FirstSlot
	}
	p.adoptedEntries.reset(prefix)
	return true
}

// Ballot returns the most recently begun ballot, or 0 if there is none.
func (p *Proposer) Ballot() Ballot { return p.ballot }

// Ready reports whether phase 1 has completed. If a new configuration has been chosen since then,
// its slots may need more promises before the proposer can use them.
func (p *Proposer) Ready() bool { return p.phase1Done }

// Promises returns the acceptors whose promises are complete.
func (p *Proposer) Promises() NodeSet { return p.promisedBy }

// Reported returns the highest slot for which any promise reported an entry, or 0 if none did.
func (p *Proposer) Reported() Slot { return p.lastReportedSlot }

// Horizon returns the first slot whose reported entries did not fit in memory, or Forever if all of
// them fit. At this ballot, the proposer cannot propose in that slot or any later one.
func (p *Proposer) Horizon() Slot { return p.firstDroppedVoteSlot }

// Behind returns the chosen prefix of an acceptor that is ahead of this proposer, or 0 if no
// promise has revealed one. That acceptor's promise does not count until the caller has fetched the
// missing entries and called Learned.
func (p *Proposer) Behind() Slot { return p.peerChosenPrefix }

// Prepare stores in out the Prepare message (phase 1a) for node to. The message requests a promise
// for the slots that the node's earlier replies have not covered.
func (p *Proposer) Prepare(to NodeID, out *Message) {
	lo := max(p.promisedSlotsEnd[to&(MaxNodes-1)], p.chosenPrefix+1)
	*out = Message{
		Kind:   Prepare,
		From:   p.node,
		To:     to,
		Life:   p.incarnation,
		Ballot: p.ballot,
		Span:   Span{lo, Forever},
		Chosen: p.chosenPrefix,
	}
	if out.Span.Lo == Forever { // the promise is already complete, so request all slots again
		out.Span.Lo = p.chosenPrefix + 1
	}
}

// Learned tells the proposer that every slot up to prefix is chosen and known to this node.
func (p *Proposer) Learned(prefix Slot) {
	if prefix <= p.chosenPrefix {
		return
	}

	p.chosenPrefix = prefix
	p.adoptedEntries.releaseThrough(prefix)

	if p.phase1Done {
		p.firstUnchosen = max(p.firstUnchosen, prefix+1)
		p.nextSlot = max(p.nextSlot, prefix+1)
	}

	if p.peerChosenPrefix <= prefix {
		p.peerChosenPrefix = 0
	}
	if p.phase1EndSlot != Forever || p.memberships.count > 1 {
		p.updatePhase1EndSlot()
	}
}

// Promise processes one Promise message (phase 1b), and reports whether it completed phase 1. A
// large promise is split into several messages, which may arrive in any order and more than once. A
// message that leaves a gap after the earlier ones does not count, and Prepare requests it again.
// Promise does not retain m.
//
// A complete promise counts in every configuration that lists the sender's incarnation, including
// configurations that become known later.
func (p *Proposer) Promise(m *Message) (ready bool) {
	if m.Kind != Promise || !p.isReplyToCurrentBallot(m) || !p.checkIncarnation(m.From, m.Life) ||
		p.promisedBy.Has(m.From) {
		return false
	}

	// An acceptor does not report entries for slots that it knows to be chosen. The proposer must
	// fetch those first, or it would mistake the slots for empty ones (B-33).
	if m.Chosen > p.chosenPrefix {
		p.peerChosenPrefix = max(p.peerChosenPrefix, m.Chosen)
		return false
	}

	if !p.validPromise(m) {
		return false
	}

	p.adoptReportedVotes(m)
	// The message counts only if it continues where the sender's earlier messages ended. The slots
	// in a gap may hold a chosen value that the proposer has not seen (B-24).
	if m.Span.Lo <= max(p.promisedSlotsEnd[m.From], p.chosenPrefix+1) {
		p.promisedSlotsEnd[m.From] = max(p.promisedSlotsEnd[m.From], m.Span.Hi)
	}

	// The promise counts only once it covers every slot, because any missing slot may hold a chosen
	// value.
	if p.promisedSlotsEnd[m.From] != Forever {
		return false
	}
	return p.markPromisesComplete(NodeSet(0).With(m.From))
}

// markPromisesComplete counts the promises of the given nodes as complete, and reports whether that
// has completed phase 1.
func (p *Proposer) markPromisesComplete(nodes NodeSet) bool {
	p.promisedBy |= nodes
	return p.updatePhase1EndSlot()
}

// updatePhase1EndSlot recomputes phase1EndSlot, the first slot whose configuration still lacks a
// prepare quorum. It returns true if this call completed phase 1 for all slots.
func (p *Proposer) updatePhase1EndSlot() bool {
	prev := p.phase1EndSlot
	p.phase1EndSlot = Forever
	// Each configuration of an undecided slot needs its own prepare quorum. A quorum of one
	// configuration need not overlap the quorum that chose a value in another (B-44).
	for i := p.memberships.indexForSlot(p.chosenPrefix + 1); i < p.memberships.count; i++ {
		if m := &p.memberships.list[i].Members; p.promisersAmong(m).Len() < m.Prepare() {
			p.phase1EndSlot = p.memberships.list[i].From
			break
		}
	}

	switch {
	case p.phase1EndSlot != Forever && !p.phase1Done:
		p.phase1EndSlot = 0 // a new ballot proposes nothing until phase 1 is complete for all slots
	case p.phase1EndSlot == Forever && !p.phase1Done && p.ballot != 0:
		p.phase1Done = true
		p.firstUnchosen = p.chosenPrefix + 1
		p.nextSlot = p.chosenPrefix + 1
		for i := range p.ackedSlotsEnd {
			p.ackedSlotsEnd[i] = p.firstUnchosen
		}
	}

	return p.phase1EndSlot == Forever && prev != Forever
}

// promisersAmong returns the members of m that have made a complete promise. A promise from another
// incarnation does not count, because that disk does not have the member's votes (B-11).
func (p *Proposer) promisersAmong(m *Members) (set NodeSet) {
	for v := p.promisedBy.Next(0); v != NoNode; v = p.promisedBy.Next(v + 1) {
		if m.Names(v, p.incarnations[v]) {
			set = set.With(v)
		}
	}
	return set
}

// isReplyToCurrentBallot reports whether m is a voter's reply to the current ballot and to this
// incarnation. A reply to an older ballot promises nothing about the current one (B-16).
func (p *Proposer) isReplyToCurrentBallot(m *Message) bool {
	return m.Ballot == p.ballot && p.ballot != 0 && m.To == p.node && m.Echo == p.incarnation &&
		m.From < MaxNodes && p.memberships.hasVoter(m.From, m.Life, p.chosenPrefix+1)
}

// checkIncarnation reports whether life is the newest known incarnation of node n. A new
// incarnation has a new disk without the old promises and votes, so the proposer discards
// everything that it has recorded about the node (B-11).
func (p *Proposer) checkIncarnation(n NodeID, life Life) bool {
	if life > p.incarnations[n] {
		p.incarnations[n] = life
		p.promisedSlotsEnd[n] = p.phase1FirstSlot
		p.ackedSlotsEnd[n] = 0
		p.promisedBy = p.promisedBy.Without(n)
	}
	return life == p.incarnations[n]
}

// validPromise reports whether a Promise message is well formed. Its entries must be in slots that
// the proposer can hold, and must have been accepted at a lower ballot or be known to be chosen.
func (p *Proposer) validPromise(m *Message) bool {
	n := Slot(len(m.Entries))
	if m.Span.Lo == 0 || m.Span.Hi < m.Span.Lo || Slot(m.Span.Len()) < n {
		return false
	}
	if n == 0 {
		return true
	}

	if m.VBallot == 0 || (m.VBallot >= p.ballot && m.VBallot != Certain) {
		return false
	}
	return m.Span.Lo+n <= p.adoptedEntries.windowEnd() &&
		p.adoptedEntries.limits.validBatch(m.Entries)
}

// adoptReportedVotes stores the entries that the promise m reports, which the proposer must propose
// again. For each slot, it keeps the entry with the highest ballot, as far as memory allows.
func (p *Proposer) adoptReportedVotes(m *Message) {
	for i := range m.Entries {
		s := m.Span.Lo + Slot(i)
		// Skip slots that are chosen or already have a proposal at this ballot. That proposal was
		// based on a full quorum of promises, and a ballot must not propose two values in one slot.
		proposed := p.phase1Done && s < p.nextSlot
		if s <= p.chosenPrefix || proposed {
			continue
		}

		p.lastReportedSlot = max(p.lastReportedSlot, s)
		// If a value was chosen in this slot, it is the one reported with the highest ballot.
		// Keeping any other could replace the chosen value (B-25).
		if c := p.adoptedEntries.headerForSlot(s); c == nil || c.ballot < m.VBallot {
			p.storeAdoptedEntry(s, m.VBallot, &m.Entries[i])
		}
	}
}

// storeAdoptedEntry stores an entry that a promise reported for slot s. If there is not enough
// space, it drops the highest slots until the entry fits, and sets p.firstDroppedVoteSlot to the
// first dropped slot. The first undecided slot always fits, so every ballot can get at least one
// entry chosen.
func (p *Proposer) storeAdoptedEntry(s Slot, b Ballot, e *Entry) {
	for s < p.firstDroppedVoteSlot && !p.adoptedEntries.put(s, b, 0, e) {
		p.firstDroppedVoteSlot = min(p.firstDroppedVoteSlot-1, p.lastReportedSlot)
		p.adoptedEntries.remove(p.firstDroppedVoteSlot)
	}
}

// Adopted returns the highest ballot reported for slot s, and stores in e the entry that must be
// proposed there. The entry's Data is valid until the next call to Promise or Begin. If no entry
// was reported, Adopted returns 0 and sets e to a Noop. The proposer may then propose any value in
// s, provided that s is below the [Proposer.Horizon].
func (p *Proposer) Adopted(s Slot, e *Entry) Ballot {
	c := p.adoptedEntries.headerForSlot(s)
	if c == nil || s <= p.chosenPrefix {
		*e = Entry{Kind: Noop}
		return 0
	}
	*e = *p.adoptedEntries.entry(s)
	return c.ballot
}

// Accept stores in out an Accept message (phase 2a) to node to, which proposes entries for the
// slots starting at lo. It returns false if phase 1 is not complete for these slots, if lo would
// leave a gap after the earlier proposals, or if phase 1 requires a different entry in one of the
// slots. A slot that was already proposed at this ballot must get the same entry again. out refers
// to entries without copying them.
func (p *Proposer) Accept(to NodeID, lo Slot, entries []Entry, out *Message) bool {
	hi := lo + Slot(len(entries))
	limit := min(p.phase1EndSlot, p.firstDroppedVoteSlot)
	if !p.phase1Done || lo == 0 || lo > p.nextSlot || len(entries) == 0 || hi > limit {
		return false
	}

	for i := range entries {
		s := lo + Slot(i)
		if s > p.lastReportedSlot {
			break
		}
		// The adopted entry may already be chosen, so no other entry may be proposed here.
		c := p.adoptedEntries.headerForSlot(s)
		if c != nil && s > p.chosenPrefix && !p.adoptedEntries.entryEquals(s, &entries[i]) {
			return false
		}
	}

	p.nextSlot = max(p.nextSlot, hi)

	*out = Message{}
	out.Kind = Accept
	out.From = p.node
	out.To = to
	out.Life = p.incarnation
	out.Ballot = p.ballot
	out.Span = Span{lo, hi}
	out.Chosen = p.chosenPrefix
	out.Entries = entries
	return true
}

// Accepted processes an Accepted message (phase 2b) and returns the range of newly chosen slots,
// which may be empty. Slots are returned in order: a slot is included once an accept quorum has
// accepted it and all earlier slots are chosen. Votes that follow a gap, or that cover slots which
// were never proposed, are ignored. Accepted does not retain m.
func (p *Proposer) Accepted(m *Message) (chosen Span) {
	if m.Kind != Accepted || !p.isReplyToCurrentBallot(m) || !p.phase1Done ||
		m.Span.Hi > p.nextSlot {
		return Span{p.firstUnchosen, p.firstUnchosen}
	}
	return p.countVotes(m.From, m.Life, m.Span)
}

// countVotes records that the given incarnation of node n has accepted the slots in run, and
// returns the newly chosen slots. The caller has already validated the reply.
func (p *Proposer) countVotes(n NodeID, life Life, run Span) (chosen Span) {
	prev := p.firstUnchosen
	n %= MaxNodes
	valid := run.Lo != 0 && (life == p.incarnations[n] || p.checkIncarnation(n, life))
	if !valid || run.Hi <= p.ackedSlotsEnd[n] {
		return Span{prev, prev}
	}

	// p.ackedSlotsEnd[n] claims that node n has voted in every undecided slot below it. Advancing
	// it across a gap would therefore count votes that the node never cast (B-19). A gap is
	// harmless only if its slots are chosen, or belong to configurations in which the node does not
	// vote.
	if run.Lo > max(p.ackedSlotsEnd[n], prev) &&
		run.Lo > p.memberships.firstVotingSlot(n, life, prev) {
		return Span{prev, prev}
	}

	p.ackedSlotsEnd[n] = run.Hi
	if run.Hi > prev {
		p.nodesAckedPastChosen = p.nodesAckedPastChosen.With(n)
		p.advanceFirstUnchosen()
	}
	return Span{prev, p.firstUnchosen}
}

// advanceFirstUnchosen advances p.firstUnchosen over the slots that an accept quorum has accepted.
// Each slot needs a quorum of its own configuration, because only that quorum is sure to overlap
// the prepare quorum of a later leader (B-44).
func (p *Proposer) advanceFirstUnchosen() {
	for i := p.memberships.indexForSlot(p.firstUnchosen); i < p.memberships.count; i++ {
		end := p.memberships.firstSlotAfterConfig(i)
		m := &p.memberships.list[i].Members
		if p.nodesAckedPastChosen.Len() < m.Accept() {
			return
		}

		top := min(end, p.nextSlot)
		p.firstUnchosen = m.quorumMatchIndex(&p.ackedSlotsEnd, &p.incarnations, p.firstUnchosen, top)
		if p.firstUnchosen == p.nextSlot {
			p.nodesAckedPastChosen = 0
		}
		if p.firstUnchosen < end {
			return
		}
	}
}
