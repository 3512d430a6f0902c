package paxos

// catchupState holds the state for fetching chosen entries from peers, and for serving their
// fetches. Chosen entries never change, so they may be fetched from any node.
type catchupState struct {
	peerAhead            NodeID                 // a peer with a longer chosen prefix, or NoNode
	peerChosenPrefix     Slot                   // the chosen prefix of that peer
	nextFetchAt          Time                   // when the next fetch is due
	unansweredFetches    int                    // fetches sent since entries last arrived
	requesters           NodeSet                // peers whose fetch has not been served yet
	requests             [MaxNodes]fetchRequest // the last fetch of each peer
	snapshotSlot         Slot                   // slots up to here came from a snapshot
	laggingNonVoters     NodeSet                // non-voters to be told that they are behind
	nonVoterIncarnations [MaxNodes]Life         // the incarnation of each node in laggingNonVoters
	source               catchupSourcePeer
}

// A catchupSourcePeer is the peer that is sending chosen entries to this node. A peer may stream
// many batches in reply to one Fetch, so asking a second peer would transfer the same entries
// twice.
type catchupSourcePeer struct {
	node         NodeID
	chosenPrefix Slot // its chosen prefix
	heardAt      Time // when its last entries arrived
}

// preferredCatchupPeer returns the source while it responds and has more to send, and otherwise n.
func (r *Replica) preferredCatchupPeer(n NodeID) NodeID {
	s := &r.catchup.source
	if s.chosenPrefix > r.log.chosenPrefix && r.now-s.heardAt < r.config.Election {
		return s.node
	}
	return n
}

// A fetchRequest is a peer's most recent Fetch, and the state of the reply.
type fetchRequest struct {
	incarnation   Life
	span          Span
	firstSentSlot Slot // first slot of the entries that were last sent
	retry         retryTimer
}

// A Supply asks the driver (the program that does the replica's I/O) to send a peer the chosen
// entries in Span, which are no longer in the replica's memory. The driver has these options:
//
//   - Pass [Replica.Supplied] up to one batch of the entries that it has copied from Output.Chosen.
//   - Read that batch from its log, using the last Accepted or Chosen record that holds each slot.
//   - Send a snapshot that covers Span.Lo, which the peer then installs ([Replica.Installed]).
//   - Ignore the request for now. The peer will ask again, possibly elsewhere.
//
// Before the driver reads its log, it must have written every record that Drain has returned,
// including those in the same Output as the Supply. The chosen entry may be in a record that is
// still queued, while the log ends with an older vote that lost. The peer would execute that vote.
// A driver that writes in the background can note [Replica.Written] when it gets the Supply, and
// read the log once [Replica.Durable] has reached that LSN.
//
// If Snapshot is set, the driver must send a snapshot or nothing. This node received the slots in a
// snapshot, or restarted from one, and its log may hold votes that were never chosen (B-34).
type Supply struct {
	To       NodeID
	Life     Life // the peer's incarnation
	Span     Span
	Snapshot bool
}

// onNonMemberMessage handles a message from a node that is not a voter for any undecided slot.
// Either this node or the sender may have an outdated configuration. The node with the shorter
// chosen prefix must fetch entries, and learns the current membership from them. The message has no
// other effect.
func (r *Replica) onNonMemberMessage(m *Message) {
	r.slowPathPending = true
	if m.Kind == Beat {
		r.notePeerContact(m)
		if r.rulesVersion >= 2 {
			// The sender may be a replaced disk that has kept running. If its last status as a
			// voter stayed in force, it could announce a leader or a candidate forever.
			r.elector.peers[m.From].status = 0
		}
	}

	switch {
	case m.Kind != Beat && m.Kind != Prepare && m.Kind != Accept:
		return
	case m.Chosen > r.log.chosenPrefix:
		r.scheduleFetch(m.From, m.Chosen, r.config.Beat/4)
	case m.Chosen < r.log.chosenPrefix:
		r.catchup.laggingNonVoters = r.catchup.laggingNonVoters.With(m.From)
		r.catchup.nonVoterIncarnations[m.From] = m.Life
	}
}

// sendCatchupHints tells the non-members that are behind how far the log is chosen, so that they
// start fetching the missing entries.
func (r *Replica) sendCatchupHints() {
	c := &r.catchup
	for n := c.laggingNonVoters.Next(0); n != NoNode; n = c.laggingNonVoters.Next(n + 1) {
		if r.links[n].queuedBytes > 0 {
			continue // the link is busy, and heartbeats carry the same information
		}
		*r.out.bufferForNextMessage() = Message{
			Kind:   Chosen,
			To:     n,
			Echo:   c.nonVoterIncarnations[n],
			Chosen: r.log.chosenPrefix,
		}
		r.send()
	}
	c.laggingNonVoters = 0
}

// scheduleFetch schedules a request to node n for the chosen entries up to slot to, unless this
// node already has them. The request is delayed by wait, because the entries may already be in
// flight.
func (r *Replica) scheduleFetch(n NodeID, to Slot, wait Time) {
	c := &r.catchup
	switch {
	case to <= r.log.chosenPrefix:
		return
	case c.peerAhead == NoNode || c.peerChosenPrefix <= r.log.chosenPrefix:
		c.nextFetchAt = r.now + wait
		c.unansweredFetches = 0
	case to < c.peerChosenPrefix && c.unansweredFetches == 0:
		return // the current source has more entries and is still responding
	}

	c.peerAhead = n
	c.peerChosenPrefix = to
	r.slowPathPending = true
}

// sendFetch requests the missing entries from a peer that is ahead. It repeats an unanswered
// request at most once per heartbeat interval.
func (r *Replica) sendFetch() {
	c := &r.catchup
	if c.peerAhead == NoNode {
		return
	}
	if c.peerChosenPrefix <= r.log.chosenPrefix {
		c.peerAhead = NoNode
		return
	}
	if r.now < c.nextFetchAt {
		return
	}

	if c.unansweredFetches >= maxUnansweredFetches {
		r.rotateFetchPeer()
	}

	link := &r.links[c.peerAhead]
	c.nextFetchAt = r.now + r.config.Beat + link.transferTime(link.queuedBytes)
	c.unansweredFetches++
	r.counters[Fetches]++

	source := r.preferredCatchupPeer(c.peerAhead)
	*r.out.bufferForNextMessage() = r.FetchMessage(source, c.peerChosenPrefix+1, 0)
	r.queueMessage()
}

// FetchMessage returns a request to node to for the chosen entries after this node's chosen prefix
// and below slot end, which may be Forever. It does not change the replica. A started replica sends
// such requests by itself when it hears of a peer that is ahead. Use FetchMessage to ask sooner, or
// before Start, to recover entries that the disk has lost.
//
// accepted must be 0, unless the log shows that all these slots are chosen, with the entries that
// this node accepted at exactly that ballot. The peer then treats its own votes at that ballot as
// chosen.
func (r *Replica) FetchMessage(to NodeID, end Slot, accepted Ballot) Message {
	return Message{
		Kind:    Fetch,
		From:    r.config.Node,
		To:      to,
		Life:    r.incarnation,
		Era:     r.memberships.newest().Era,
		VBallot: accepted,
		Span:    Span{r.log.chosenPrefix + 1, end},
	}
}

// maxUnansweredFetches is the number of unanswered fetches after which a node starts asking its
// peers in turn.
const maxUnansweredFetches = 4

// rotateFetchPeer switches fetching to the next reachable peer that is ahead. Normally a node
// fetches from the peer that it heard from last, but that could be the same unhelpful peer every
// time. For example, the peer may not receive this node's messages. Or it may be a witness, which
// stores only its own votes, and those are not enough for a new member to catch up.
func (r *Replica) rotateFetchPeer() {
	var ahead NodeSet
	for all := r.recentlyHeardNodes(); all != 0; all = all.withoutFirst() {
		n := all.first()
		if r.elector.peers[n].chosenPrefix > r.log.chosenPrefix {
			ahead = ahead.With(n)
		}
	}

	if ahead == 0 {
		return
	}

	for range r.catchup.unansweredFetches % ahead.Len() {
		ahead = ahead.withoutFirst()
	}
	r.catchup.peerAhead = ahead.first()
}

// onFetch records a peer's request for chosen entries. The next Drain serves it.
func (r *Replica) onFetch(m *Message) {
	if m.Span.Lo == 0 || m.Span.Lo >= m.Span.Hi {
		r.counters[DropMalformed]++
		return
	}
	if m.VBallot != 0 {
		r.onFetchOfLostEntries(m)
	}

	w := &r.catchup.requests[m.From]
	linkBusy := r.links[m.From].queuedBytes > 0
	if w.incarnation == m.Life && linkBusy && r.now < w.retry.notBefore &&
		r.log.headerForSlot(m.Span.Lo) != nil {
		// The previous reply may still be queued behind Accept messages. The peer asks for a later
		// slot after each of those, and every answer would put the same entries on the slow link
		// again. Entries that are not in memory are exempt, because the driver paces them itself.
		return
	}

	if w.incarnation != m.Life || w.firstSentSlot != m.Span.Lo {
		*w = fetchRequest{incarnation: m.Life, firstSentSlot: m.Span.Lo}
	}
	w.span = m.Span

	// Ignore a repeated request while the previous reply may still be in flight.
	if r.startResendIfDue(&w.retry, m.From, 0) {
		r.catchup.requesters = r.catchup.requesters.With(m.From)
	}
}

// batchesPerFetch is the number of batches sent in reply to one Fetch. With only one batch per
// round trip, a node that is far behind might never catch up with a busy leader.
const batchesPerFetch = 4

// answerFetches sends the chosen entries that peers have requested. If the entries are no longer in
// memory, it adds the request to Output.Supply, so that the caller serves it from disk.
func (r *Replica) answerFetches() {
	c := &r.catchup
	for n := c.requesters.Next(0); n != NoNode; n = c.requesters.Next(n + 1) {
		span := c.requests[n].span
		span.Hi = min(span.Hi, r.log.chosenPrefix+1)
		if span.Lo >= span.Hi {
			continue
		}

		entries := r.cachedEntries(span)
		if entries == nil {
			// Slots that came from a snapshot must not be read from the log, which may hold votes
			// that were never chosen (B-34).
			s := Supply{n, c.requests[n].incarnation, span, span.Lo <= c.snapshotSlot}
			r.out.Supply = append(r.out.Supply, s)
			r.counters[Supplies]++
			continue
		}

		for range batchesPerFetch {
			*r.out.bufferForNextMessage() = Message{
				Kind:    Chosen,
				To:      n,
				Echo:    c.requests[n].incarnation,
				Chosen:  r.log.chosenPrefix,
				Span:    Span{span.Lo, span.Lo + Slot(len(entries))},
				Entries: entries,
			}
			r.send()
			c.requests[n].retry.schedule(r, n, totalPayloadBytes(entries))

			span.Lo += Slot(len(entries))
			if r.maxInflightBytes != 0 || span.Lo >= span.Hi { // a slow link gets only one batch
				break
			}
			entries = r.cachedEntries(span)
			if entries == nil {
				break
			}
		}
	}
	c.requesters = 0
}

// cachedEntries returns up to one batch of entries starting at slot span.Lo, or nil if they are not
// in memory. The entries are valid until the next Drain.
func (r *Replica) cachedEntries(span Span) []Entry {
	hi := span.Lo
	bytes := 0
	for hi < span.Hi && hi-span.Lo < Slot(r.log.limits.BatchEntries) {
		if r.log.headerForSlot(hi) == nil {
			break
		}
		bytes += r.log.payloadSize(hi)
		if hi > span.Lo && bytes > r.log.limits.BatchBytes {
			break
		}
		hi++
	}

	return r.borrowEntries(Span{span.Lo, hi})
}

// Supplied builds a message for a peer that requested old entries, and stores it in out for the
// caller to send. entries must be the chosen entries of consecutive slots starting at s.Span.Lo,
// including no-ops, configurations and repeated commands. Neither this replica nor the peer checks
// that, so follow the rules at [Supply].
//
// Supplied returns false if s requires a snapshot, or if entries is empty, longer than requested,
// or larger than a batch (Limits.BatchEntries and Limits.BatchBytes). out refers to entries without
// copying them, and the replica retains nothing. Supplied may also be called before Start.
func (r *Replica) Supplied(s *Supply, entries []Entry, out *Message) bool {
	hi := s.Span.Lo + Slot(len(entries))
	if len(entries) == 0 || s.Snapshot || hi > s.Span.Hi || !r.log.limits.validBatch(entries) {
		return false
	}

	*out = Message{
		Kind:    Chosen,
		From:    r.config.Node,
		To:      s.To,
		Life:    r.incarnation,
		Echo:    s.Life,
		Era:     r.memberships.newest().Era,
		Span:    Span{s.Span.Lo, hi},
		Chosen:  r.log.chosenPrefix,
		Entries: entries,
	}
	return true
}

// onChosen handles a leader's announcement of its chosen prefix.
func (r *Replica) onChosen(m *Message) {
	if !r.isVoter {
		r.scheduleFetch(m.From, m.Chosen, r.config.Beat/4)
		return
	}

	if m.Ballot >= r.acceptor.promised && r.elector.noteLeaderContact(m.Ballot, r.now) {
		r.followBallot(m.Ballot)
	}
	r.learnChosenFromLeader(m)
}

// learnChosenFromLeader advances this node's chosen prefix (its commit index) toward m.Chosen, the
// leader's. A local entry is known to be chosen only if it was accepted at exactly that leader's
// ballot. An entry from another ballot may be a value that lost (B-28), so such slots are fetched
// instead.
func (r *Replica) learnChosenFromLeader(m *Message) {
	if m.Chosen > r.log.chosenPrefix {
		r.learnLeadersChosenPrefix(m)
	}
}

// learnLeadersChosenPrefix does the work of learnChosenFromLeader when the leader has announced
// newly chosen slots. It is a separate function so that learnChosenFromLeader, which runs for every
// message from a leader, can be inlined.
func (r *Replica) learnLeadersChosenPrefix(m *Message) {
	a := &r.acceptor
	p := r.log.chosenPrefix
	if m.Ballot == a.votedBallot && a.votedSpan.Has(p+1) {
		p = min(m.Chosen, a.votedSpan.Hi-1)
	}
	if p < m.Chosen {
		p = a.acceptedThrough(p, m.Chosen, m.Ballot)
	}

	if p > r.log.chosenPrefix {
		r.advanceChosenPrefix(p)
	}
	if p < m.Chosen {
		r.scheduleFetch(m.From, m.Chosen, r.config.Beat/4)
	}
}

// onFetchedEntries handles a Chosen message that is used for catching up, which any node may send.
// The message either carries chosen entries, or tells this node that there are entries to fetch.
func (r *Replica) onFetchedEntries(m *Message) {
	switch {
	case m.Echo != r.incarnation:
		r.counters[DropLife]++
	case len(m.Entries) > 0:
		r.learnEntries(m)
	default:
		r.scheduleFetch(m.From, m.Chosen, 0)
	}
}

// learnEntries stores the chosen entries in m that directly follow the chosen prefix. They replace
// any entries that this node accepted in those slots. The replacement survives a restart, because
// its record comes later in the log (B-12).
func (r *Replica) learnEntries(m *Message) {
	if !r.log.limits.hasValidEntryPerSlot(m) {
		r.counters[DropMalformed]++
		return
	}

	prev := r.log.chosenPrefix
	r.slowPathPending = true
	for i := range m.Entries {
		// Take chosen entries only in slot order, so that the chosen prefix has no gaps (B-29).
		if s := m.Span.Lo + Slot(i); s == r.log.chosenPrefix+1 && !r.storeChosen(s, &m.Entries[i]) {
			r.counters[DropWindow]++
			break
		}
	}

	if r.rulesVersion > 0 && r.preferredCatchupPeer(m.From) == m.From {
		r.catchup.source = catchupSourcePeer{m.From, m.Chosen, r.now}
	}
	r.continueCatchup(m, prev)
}

// onWitnessVotes handles a witness's reply to a Fetch. A witness is only an acceptor, and does not
// know the chosen entries. It sends its votes in the chosen slots instead, and this node works out
// the entries from them.
//
// That is possible if every accept quorum includes the witness or this node. Then one of the two
// voted at the ballot that chose the value, and Paxos guarantees that every vote at that ballot or
// a higher one is for the same value. Of the witness's vote and this node's vote, the one with the
// higher ballot is therefore the chosen entry.
func (r *Replica) onWitnessVotes(m *Message) {
	if !r.log.limits.validBatch(m.Entries) {
		r.counters[DropMalformed]++
		return
	}

	prev := r.log.chosenPrefix
	for s := prev + 1; m.Span.Has(s) && s <= m.Chosen; s++ {
		members := &r.memberships.forSlot(s).Members
		others := members.voters
		if members.Names(r.config.Node, r.incarnation) {
			others = others.Without(r.config.Node)
		}
		if members.Names(m.From, m.Life) {
			others = others.Without(m.From)
		}

		var e Entry
		b := r.acceptor.Accepted(s, &e)
		if i := s - m.Span.Lo; i < Slot(len(m.Entries)) && m.VBallot > b {
			b = m.VBallot
			e = m.Entries[i]
		}
		if b < r.acceptor.unreadableVoteBallot(s) {
			break // this node's disk has lost the vote with the higher ballot
		}

		// If the other voters form a quorum on their own, they may have chosen a value that neither
		// the witness nor this node voted for.
		if others.Len() >= members.Accept() || b == 0 || !r.storeChosen(s, &e) {
			break
		}
	}

	if r.log.chosenPrefix > prev { // if the witness could not help, keep fetching from a replica
		r.continueCatchup(m, prev)
	}
}

// continueCatchup continues catching up after m, a reply to a Fetch, has been processed. prev is
// the chosen prefix before that reply.
func (r *Replica) continueCatchup(m *Message, prev Slot) {
	if r.log.chosenPrefix > prev {
		r.catchup.nextFetchAt = r.now
		r.catchup.unansweredFetches = 0
		if r.role == Candidate && r.elector.promiseDurable && r.proposer.peerChosenPrefix == 0 {
			r.elector.prepareTargets = r.peers
		}
	}
	if m.Chosen > r.log.chosenPrefix {
		r.scheduleFetch(m.From, m.Chosen, 0)
	}
}

// storeChosen stores e as the chosen entry of slot s, which must directly follow the chosen prefix.
// It returns false if there is no space.
func (r *Replica) storeChosen(s Slot, e *Entry) bool {
	// A leader may keep leading only if e is its own proposal. Otherwise its next announcement
	// would tell followers that a proposal which lost was chosen (B-28).
	proposed := r.role == Leader && r.acceptor.acceptedAtBallot(s, r.proposer.ballot) &&
		r.log.entryEquals(s, e)

	lsn := r.journal.lsnForSlot(Chosen, 0, s, len(e.Data))
	if lsn == 0 || !r.log.inWindow(s) || !r.log.put(s, Certain, lsn, e) {
		return false
	}
	r.journal.addSlotToRecord(Chosen, 0, s, len(e.Data), lsn)

	if proposed {
		// A new leader often learns from a peer that an entry which it is proposing again was
		// already chosen. That is as good as a quorum of votes, so the leader need not step down.
		r.proposer.firstUnchosen = s + 1
	}
	r.advanceChosenPrefix(s)
	return true
}
