package paxos

// A reader confirms that this node still leads, so that it may answer from its own state without a
// slot of the log: a round of questions, begun after the reads arrived, that an accept quorum of
// every configuration answers while it has promised nothing higher (B-38 to B-41 of
// library/pitfalls).
//
// No higher ballot was prepared before those answers, so nothing was chosen at one before the reads
// arrived; and everything that was chosen at lower ballots is up to the index, because phase 1
// found it and it is chosen again.
type reader struct {
	readsWaiting bool // reads arrived since the last round began
	askPending   bool // the next Drain asks the voters
	round        uint64
	first        int                  // position of the oldest round in waiting
	n            int                  // rounds in waiting
	waiting      [maxRounds]Confirmed // rounds without a quorum yet
	startedAt    [maxRounds]Time
	answered     [MaxNodes]Slot         // highest round that each node answered
	incarnations [MaxNodes]Life         // of each node when it answered
	done         [2][maxEnded]Confirmed // rounds that ended; two, because one is lent
	doneIndex    int                    // which of the two gets the next one
	ended        int                    // rounds in it since the last Drain
}

// maxRounds bounds the rounds that are under way. Reads that arrive meanwhile share the next one.
const maxRounds = 16

// maxEnded bounds what ends between two Drains. Beyond it reads fail that need not have.
const maxEnded = 8

// Confirmed ends the reads of one round and of all before it. With Taken they may be answered from
// any state in which Index is executed, on any node, while the own clock is below Until. After
// that, and otherwise, they must be asked again, of the leader.
type Confirmed struct {
	Round   uint64
	Index   Slot
	Until   Time    // Never, but with a lease: the time of the answer counts, not of the check
	Refusal Refusal // Taken, or NotLeader
}

// Read asks for a read that is as new as its arrival, and returns the round that will confirm it:
// Output.Reads tells when. Reads between two Drains share a round. It refuses with NotLeader, or
// with Electing as long as this node does not know everything that was chosen before it led, in
// every configuration of an open slot.
func (r *Replica) Read(now Time) (round uint64, ref Refusal) {
	r.now = max(r.now, now)
	// A leader takes no commands while it fills slots with what phase 1 found, or with noops. Reads
	// need less: that it leads, and knows what was chosen before.
	switch ref, why := r.mayPropose(); {
	case r.role != Leader:
		r.counts[why]++
		return 0, ref
	case !r.knowsAllChosen():
		// Something may be chosen that this leader has not executed: it would answer from the past
		// (B-39).
		r.counts[RefusedElecting]++
		return 0, Electing
	}
	r.reader.readsWaiting, r.workPending = true, true
	return r.reader.round + 1, Taken
}

// knowsAllChosen reports whether this leader knows everything that can have been chosen at lower
// ballots: phase 1 is complete in every configuration, and what it reported is chosen again.
func (r *Replica) knowsAllChosen() bool {
	return r.proposer.limit == Forever && r.log.prefix >= r.proposer.reported
}

// beginRound closes the round that reads joined, and asks.
func (r *Replica) beginRound() {
	d := &r.reader
	if d.n == maxRounds {
		return
	}
	d.readsWaiting = false
	d.round++
	// The prefix is taken before anybody is asked: what they confirm is that nobody else led until
	// then (B-40).
	c := Confirmed{Round: d.round, Index: r.log.prefix, Until: Never}
	if r.holdsLease() && d.n == 0 {
		c.Until = r.lease.until
		d.finish(c)
		return
	}
	d.askPending = true
	at := (d.first + d.n) % maxRounds
	d.waiting[at], d.startedAt[at] = c, r.now
	d.n++
	r.confirm()
}

// sendReadRound asks every voter of an open slot whether this node still leads.
func (r *Replica) sendReadRound() {
	r.reader.askPending = false
	m := Message{Kind: Read, Ballot: r.proposer.ballot, Chosen: r.log.prefix,
		Round: r.reader.round}
	for n := r.peers.Next(0); n != NoNode; n = r.peers.Next(n + 1) {
		m.To = n
		*r.out.message() = m
		r.send()
	}
}

// onRead says that nothing higher is promised here, when the promise that makes it true is durable;
// or refuses. A voter that promised less promises this first: else an idle cluster could confirm
// nothing after a member missed the election.
func (r *Replica) onRead(m *Message) {
	switch {
	case !r.voter:
		r.counts[DropLearner]++
		return
	case m.Ballot < r.acceptor.promised:
		r.nack(m)
		return
	case m.Ballot > r.acceptor.promised && r.journal.full():
		r.counts[DropBusy]++
		return
	case m.Ballot > r.acceptor.promised:
		r.promise(m.Ballot)
	}
	if r.elector.heardLeader(m.Ballot, r.now) {
		r.followBallot(m.Ballot)
	}
	r.grantLease(m.Ballot)
	var out Message
	m.answer(ReadOK, r.incarnation, &out)
	out.VBallot, out.Chosen, out.Round = r.acceptor.promised, r.log.prefix, m.Round
	if !r.outbox.Hold(&out, r.acceptor.promiseLSN) {
		r.counts[DropBusy]++
	}
}

// onReadOK counts an answer: it must be to this ballot, and of a node that promised exactly this
// one. A round that was never begun cannot have been answered.
func (r *Replica) onReadOK(m *Message) {
	d := &r.reader
	if r.role != Leader || m.Ballot != r.proposer.ballot || m.VBallot != m.Ballot ||
		m.Round > d.round {
		r.counts[DropStale]++
		return
	}
	if d.incarnations[m.From] != m.Life {
		d.incarnations[m.From], d.answered[m.From] = m.Life, 0
	}
	d.answered[m.From] = max(d.answered[m.From], Slot(m.Round))
	r.confirm()
}

// confirm ends the rounds that have their quorums: in every configuration of an open slot, also in
// one that was learnt while they waited.
func (r *Replica) confirm() {
	d := &r.reader
	if d.n == 0 || !r.knowsAllChosen() {
		return
	}
	if r.acceptor.promised == r.proposer.ballot {
		d.answered[r.config.Node], d.incarnations[r.config.Node] = Slot(d.round), r.incarnation
		r.grantLease(r.proposer.ballot)
	}
	list := r.eras.governingFrom(r.log.prefix + 1)
	to := Slot(d.round)
	for i := range list {
		to = list[i].Members.highestReached(&d.answered, &d.incarnations, 0, to)
	}
	// These quorums prove that no higher ballot chose anything in the slots that they govern. They
	// prove nothing about the slots of a configuration that ended while the round waited, nor about
	// slots that a later promise reported, so the index must include those (B-58).
	r.endRounds(to, max(list[0].From-1, r.proposer.reported))
}

// endRounds confirms the rounds up to to, with an index of at least floor. The index of the last
// round also serves the rounds before it.
func (r *Replica) endRounds(to, floor Slot) {
	d := &r.reader
	var last Confirmed
	for d.n > 0 && Slot(d.waiting[d.first].Round) <= to && d.ended < maxEnded {
		last = d.waiting[d.first]
		r.extendLease(d.startedAt[d.first])
		d.first = (d.first + 1) % maxRounds
		d.n--
	}
	if last.Round != 0 {
		last.Index = max(last.Index, floor)
		d.finish(last)
	}
}

// failReads ends all reads that wait, before anything else is said of this leadership's end.
func (r *Replica) failReads() {
	d := &r.reader
	if d.readsWaiting {
		d.readsWaiting = false
		d.round++
		d.n++
	}
	if d.n > 0 {
		d.finish(Confirmed{Round: d.round, Refusal: NotLeader})
	}
	d.n, d.askPending = 0, false
	r.lease.until = 0
	clear(d.answered[:])
}

// finish records the end of a round and of all before it.
func (d *reader) finish(c Confirmed) {
	if d.ended == maxEnded { // to fail a read is always right
		d.ended--
		c.Refusal = NotLeader
	}
	d.done[d.doneIndex][d.ended] = c
	d.ended++
}

// takeFinished lends the rounds that ended since its last call.
func (d *reader) takeFinished() []Confirmed {
	if d.ended == 0 {
		return nil
	}
	ended := d.done[d.doneIndex][:d.ended]
	d.doneIndex, d.ended = 1-d.doneIndex, 0
	return ended
}
