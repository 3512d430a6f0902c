package paxos

// A readIndexRounds confirms that this node is still the leader, so that reads can be answered
// without using a log slot, as with Raft's ReadIndex. After reads arrive, the leader starts a round
// of Read messages. The round succeeds when an accept quorum of every relevant configuration
// replies that it has promised no higher ballot (B-38 to B-41).
//
// The replies prove that no higher ballot had completed phase 1, and so none had chosen anything,
// when the reads arrived. The read index also covers everything chosen at lower ballots, because
// phase 1 found those entries and they have been chosen again.
type readIndexRounds struct {
	readsWaiting       bool // reads have arrived since the last round began
	sendPending        bool // the next Drain sends Read messages
	lastRound          uint64
	pendingHead        int                      // position of the oldest round in pending
	numPending         int                      // number of rounds in pending
	pending            [maxReadRounds]Confirmed // rounds that have no quorum yet
	startedAt          [maxReadRounds]Time
	ackedRounds        [MaxNodes]Slot               // highest round that each node has confirmed
	incarnations       [MaxNodes]Life               // incarnation of each node when it confirmed
	results            [2][maxReadResults]Confirmed // the last Output may use one buffer
	activeResultBuffer int                          // the buffer in results that is being filled
	numResults         int                          // number of rounds in that buffer
}

// maxReadRounds is the maximum number of read rounds in flight. Further reads wait and share the
// next round.
const maxReadRounds = 16

// maxReadResults is the maximum number of read results between two calls to Drain. If there are
// more, some reads fail and must be retried.
const maxReadResults = 8

// Confirmed is the result of a round of leadership checks for linearizable reads. It applies to the
// reads of that round and of all earlier rounds. If Refusal is Taken, the check succeeded. Any node
// may then answer the reads from a state that has executed slot Index, as long as this node's clock
// is before Until. Otherwise the reads must be retried on the leader.
type Confirmed struct {
	Round   uint64
	Index   Slot
	Until   Time    // Never, or the end of the lease; check it when you answer the read
	Refusal Refusal // Taken or NotLeader
}

// Read starts a linearizable read, and returns the round that will confirm it. Output.Reads later
// reports the result. All reads between two calls to Drain share one round. Read returns NotLeader
// if another node leads. It returns Electing if no leader is known, or if this node leads but does
// not yet know every entry that earlier leaders may have chosen.
func (r *Replica) Read(now Time) (round uint64, ref Refusal) {
	r.now = max(r.now, now)

	// Use the refusal from mayPropose only if this node is not the leader. A leader that is still
	// filling slots with no-ops refuses commands, but may serve reads once it knows all previously
	// chosen entries.
	switch {
	case r.role != Leader:
		ref, counter := r.mayPropose()
		r.counters[counter]++
		return 0, ref
	case !r.knowsAllChosenEntries():
		// An earlier leader may have chosen entries that this leader has not executed, so the read
		// could be stale (B-39).
		r.counters[RefusedElecting]++
		return 0, Electing
	}

	r.readRounds.readsWaiting = true
	r.slowPathPending = true
	return r.readRounds.lastRound + 1, Taken
}

// knowsAllChosenEntries reports whether this leader knows every entry that may have been chosen at
// a lower ballot. That is the case once phase 1 is complete in every configuration, and all
// reported entries have been chosen again.
func (r *Replica) knowsAllChosenEntries() bool {
	return r.proposer.phase1EndSlot == Forever && r.log.chosenPrefix >= r.proposer.lastReportedSlot
}

// beginReadRound starts a round of leadership checks for the waiting reads. If the leader holds a
// lease and the read index is chosen, the reads are confirmed immediately, and the acceptors are
// asked only for a renewal.
func (r *Replica) beginReadRound() {
	d := &r.readRounds
	if d.numPending == maxReadRounds {
		return
	}

	d.readsWaiting = false
	d.lastRound++
	// Take the read index before contacting the acceptors. Their replies then prove that no other
	// leader had taken over when the index was taken (B-40).
	c := Confirmed{Round: d.lastRound, Index: r.readIndex(), Until: Never}

	if r.holdsLease() && c.Index == r.log.chosenPrefix {
		d.finish(Confirmed{Round: c.Round, Index: c.Index, Until: r.lease.expiresAt})
		r.lease.lastReadRound = d.lastRound
		if !d.sendPending {
			return
		}
	}

	d.sendPending = true
	at := (d.pendingHead + d.numPending) % maxReadRounds
	d.pending[at] = c
	d.startedAt[at] = r.now
	d.numPending++
	r.confirmReads()
}

// sendReadRound asks every voting peer to confirm that this node is still the leader.
func (r *Replica) sendReadRound() {
	r.readRounds.sendPending = false
	m := Message{
		Kind:   Read,
		Ballot: r.proposer.ballot,
		Chosen: r.log.chosenPrefix,
		Round:  r.readRounds.lastRound,
	}
	for n := r.peers.Next(0); n != NoNode; n = r.peers.Next(n + 1) {
		m.To = n
		*r.out.bufferForNextMessage() = m
		r.send()
	}
}

// onRead handles a Read message. It confirms the sender's leadership once the promise of that
// ballot is durable, or rejects the message if a higher ballot has been promised. A voter with a
// lower promise first promises the sender's ballot. Otherwise a voter that missed the election
// could never confirm reads in an idle cluster.
func (r *Replica) onRead(m *Message) {
	switch {
	case !r.isVoter:
		r.counters[DropLearner]++
		return
	// A newer leader may already have chosen entries, so the sender's reads could be stale (B-38).
	case m.Ballot < r.acceptor.promised:
		r.nack(m)
		return
	case m.Ballot > r.acceptor.promised && r.journal.full():
		r.counters[DropBusy]++
		return
	case m.Ballot > r.acceptor.promised:
		r.promise(m.Ballot)
	}

	if r.elector.noteLeaderContact(m.Ballot, r.now) {
		r.followBallot(m.Ballot)
	}
	r.grantLease(m.Ballot)

	var out Message
	m.initReply(ReadOK, r.incarnation, &out)
	out.VBallot = r.acceptor.promised
	out.Chosen = r.log.chosenPrefix
	out.Round = m.Round
	if !r.outbox.Hold(&out, r.acceptor.promiseLSN) {
		r.counters[DropBusy]++
	}
}

// onReadOK counts a reply to a Read message. The reply must be for the current ballot, from a node
// that has promised exactly that ballot, and for a round that has begun.
func (r *Replica) onReadOK(m *Message) {
	d := &r.readRounds
	if r.role != Leader || m.Ballot != r.proposer.ballot || m.VBallot != m.Ballot ||
		m.Round > d.lastRound {
		r.counters[DropStale]++
		return
	}

	if d.incarnations[m.From] != m.Life {
		d.incarnations[m.From] = m.Life
		d.ackedRounds[m.From] = 0
	}
	// A reply confirms only its own round and earlier ones. It may have been sent before the reads
	// of a later round arrived (B-40).
	d.ackedRounds[m.From] = max(d.ackedRounds[m.From], Slot(m.Round))
	r.confirmReads()
}

// confirmReads finishes the read rounds that an accept quorum has confirmed. It requires a quorum
// in the configuration of every undecided slot, including configurations that were chosen while the
// round was waiting, because any of them could have elected another leader.
func (r *Replica) confirmReads() {
	d := &r.readRounds
	if d.numPending == 0 || !r.knowsAllChosenEntries() {
		return
	}

	if r.acceptor.promised == r.proposer.ballot {
		d.ackedRounds[r.config.Node] = Slot(d.lastRound)
		d.incarnations[r.config.Node] = r.incarnation
		r.grantLease(r.proposer.ballot)
	}

	list := r.memberships.fromSlot(r.log.chosenPrefix + 1)
	to := Slot(d.lastRound)
	for i := range list {
		to = list[i].Members.quorumMatchIndex(&d.ackedRounds, &d.incarnations, 0, to)
	}

	// Raise the read index to cover two kinds of slots that the confirmations say nothing about
	// (B-58). The first kind belongs to a configuration that ended while the reads were waiting.
	// The second kind was reported by a promise that arrived after the round began. Another leader
	// may have chosen entries in either.
	r.confirmRoundsThrough(to, max(list[0].From-1, r.proposer.lastReportedSlot))
}

// confirmRoundsThrough confirms the rounds up to and including to, with a read index of at least
// floor. It reports only the last of these rounds, whose index is also valid for the earlier ones.
// Rounds that were already confirmed under the lease only extend the lease.
func (r *Replica) confirmRoundsThrough(to, floor Slot) {
	d := &r.readRounds
	var last Confirmed
	for d.numPending > 0 && Slot(d.pending[d.pendingHead].Round) <= to &&
		d.numResults < maxReadResults {
		if d.pending[d.pendingHead].Index > r.log.chosenPrefix {
			// The index covers a shared vote. If this leader failed now, the slot could stay empty,
			// and a confirmed read would wait forever. A pending one fails and is retried.
			break
		}

		last = d.pending[d.pendingHead]
		r.extendLease(d.startedAt[d.pendingHead])
		d.pendingHead = (d.pendingHead + 1) % maxReadRounds
		d.numPending--
	}

	if last.Round > r.lease.lastReadRound {
		last.Index = max(last.Index, floor)
		d.finish(last)
	}
}

// failReads fails all pending reads and gives up the lease. It must be the first step whenever
// leadership ends.
func (r *Replica) failReads() {
	d := &r.readRounds
	if d.readsWaiting {
		d.readsWaiting = false
		d.lastRound++
		d.numPending++
	}
	if d.numPending > 0 && d.lastRound > r.lease.lastReadRound {
		d.finish(Confirmed{Round: d.lastRound, Refusal: NotLeader})
	}

	d.numPending = 0
	d.sendPending = false
	r.lease.expiresAt = 0
	clear(d.ackedRounds[:])
}

// finish records the result of a round, which also applies to all earlier rounds.
func (rr *readIndexRounds) finish(c Confirmed) {
	if rr.numResults == maxReadResults { // the buffer is full, and failing reads is always safe
		rr.numResults--
		c.Refusal = NotLeader
	}
	rr.results[rr.activeResultBuffer][rr.numResults] = c
	rr.numResults++
}

// takeFinished returns the results recorded since the previous call. They are valid until the next
// call.
func (rr *readIndexRounds) takeFinished() []Confirmed {
	if rr.numResults == 0 {
		return nil
	}
	ended := rr.results[rr.activeResultBuffer][:rr.numResults]
	rr.activeResultBuffer = 1 - rr.activeResultBuffer
	rr.numResults = 0
	return ended
}
