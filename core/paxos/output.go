package paxos

// An Output is what a driver has to do. It and all that it points to belong to the replica, which
// lends them until the next Drain.
type Output struct {
	Send   []Message   // may go at once, in this order to each peer, before Write is written
	Write  []Record    // to be appended to the log, in this order
	Sync   bool        // Write must become durable; then Persisted is called with its last LSN
	First  Slot        // of Chosen
	Chosen []Entry     // chosen in First and the slots that follow; each slot is handed out once
	Fates  []Fate      // how commands that Propose took here ended
	Reads  []Confirmed // which reads may be answered, or must be asked again, in this order
	Supply []Supply    // entries wanted from the driver's log
	WakeAt Time        // when Tick is due; Never if it is not
	More   bool        // there was no room for everything: drain again
}

// sparePerDrain is how many batches one Drain may lend besides what it writes.
const sparePerDrain = 8

// partsPerDrain is how many parts of one promise leave with one Drain.
const partsPerDrain = 2

// outputs is the Output and the memory behind it. What it holds is made where it stays: to make a
// message or a record elsewhere, and copy it, costs as much as everything else that is done for it.
type outputs struct {
	Output              // the capacity of Send is one more than may be sent
	lentEntries []Entry // of messages and records, until the next Drain
}

// init empties o, with room for what one Drain may give.
func (o *outputs) init(l *Limits) {
	*o = outputs{
		Output: Output{
			Send:   reuse(o.Send, MaxNodes*(maxWaiting(l)+8)+1)[:0],
			Write:  reuse(o.Write, maxWaiting(l))[:0],
			Chosen: reuse(o.Chosen, l.Window)[:0],
			Supply: reuse(o.Supply, MaxNodes)[:0],
		},
		lentEntries: reuse(o.lentEntries, l.Window+sparePerDrain*l.BatchEntries)[:0],
	}
}

// reset empties what was lent.
func (o *outputs) reset() {
	o.Send, o.Write, o.Chosen = o.Send[:0], o.Write[:0], o.Chosen[:0]
	o.Fates, o.Reads, o.Supply = o.Fates[:0], o.Reads[:0], o.Supply[:0]
	o.lentEntries = o.lentEntries[:0]
	o.More = false
}

// message returns the place of the next message, for send. There always is one.
func (o *outputs) message() *Message { return &o.Send[:len(o.Send)+1][len(o.Send)] }

// Drain ends the loan of what it gave before, and makes out everything that is to be done now.
// What was chosen is told if nothing else will: while proposals are under way, the next accept or
// beat carries it.
func (r *Replica) Drain() *Output {
	o := &r.out
	r.log.unlock()
	o.reset()
	if r.workPending {
		r.resume()
	}
	if len(r.journal.waiting) > 0 && r.started {
		r.writeRecords()
	}
	if r.workPending {
		r.sendRest()
	}
	if r.role == Leader && r.announced < r.log.prefix && r.log.prefix+1 == r.proposer.next {
		r.sendChosen()
	}
	if r.ackTo != 0 && (r.ackPending || r.workPending) {
		r.sendAccepted()
	}
	if r.delivered < r.log.prefix {
		r.deliver()
	}
	if len(r.fates.ended) > 0 {
		o.Fates = r.fates.takeEnded()
	}
	o.Sync = len(o.Write) > 0
	o.First = r.delivered + 1 - Slot(len(o.Chosen))
	o.WakeAt = r.wakeAt()
	if r.workPending {
		r.sendFetch()
		r.answerFetches()
		o.Reads = r.reader.takeFinished()
		o.WakeAt = r.wakeRest(o.WakeAt)
		r.workPending = r.hasWork()
	}
	if r.standby.witnesses != 0 && r.now >= r.standby.until {
		r.spareWitnesses()
	}
	return &o.Output
}

// resume goes on with what waited for the disk, or for room.
func (r *Replica) resume() {
	r.releaseAnswers()
	if r.role == Leader && r.refilling() {
		r.refill()
		// This Drain makes room by handing out records and chosen slots.
		r.out.More = r.refilling() && (len(r.journal.waiting) > 0 || r.delivered < r.log.prefix)
	}
}

// hasWork reports whether there is more to do than phase 2: only then the next Drain looks for it.
// Each event that may bring any of this about sets workPending.
func (r *Replica) hasWork() bool {
	e, c, d := &r.elector, &r.catchup, &r.reader
	switch {
	case !r.started, r.role == Candidate, r.out.More, r.outbox.n > 0:
	case r.role == Leader && r.refilling():
	case r.sendingPromise|e.prepareTo|e.silent|c.hints|c.requesters != 0, c.from != NoNode:
	case e.beatPending, d.readsWaiting, d.askPending, d.n > 0, d.ended > 0:
	default:
		return false
	}
	return true
}

// writeRecords makes out the records that wait. Those of a leader's own proposals are its accepts
// too: the same entries go to the disk and to the peers, side by side.
func (r *Replica) writeRecords() {
	j := &r.journal
	r.out.Write, j.waiting = j.waiting, r.out.Write
	write := r.out.Write
	for i := range write {
		rec := &write[i]
		rec.Chosen = r.delivered
		if rec.Kind == Format {
			rec.Entries = j.formatEntries()
		} else {
			rec.Entries = r.view(rec.Span)
		}
		if rec.Kind == Accepted && r.role == Leader && rec.Ballot == r.proposer.ballot {
			e := r.eras.governing(rec.Span.Lo)
			r.proposeTo((e.Members.voters &^ r.congested).Without(r.config.Node), e.Era,
				rec.Span.Lo, rec.Entries)
			r.announced = r.log.prefix
		}
	}
	j.loggedPrefix = r.log.prefix // every slot up to it is in the last record or before
	write[len(write)-1].Chosen = j.loggedPrefix
	r.formatPending, j.idle = false, false
	j.sealed, r.log.sealed = j.lsn, j.lsn
}

// proposeTo sends an accept, of slots that era governs, to each of the nodes.
func (r *Replica) proposeTo(nodes NodeSet, era Era, lo Slot, entries []Entry) {
	if m := r.out.message(); r.proposer.Accept(NoNode, lo, entries, m) {
		m.Era = era
		r.broadcast(nodes, m)
	}
}

// sendRest makes out the messages that are not part of phase 2.
func (r *Replica) sendRest() {
	r.sendPromises()
	e, d := &r.elector, &r.reader
	if e.prepareTo != 0 {
		r.sendPrepare()
	}
	if r.role == Leader {
		r.resendAccepts()
		if d.readsWaiting {
			r.beginRound()
		}
		if e.beatPending {
			// A round can be complete without a further answer, once the members have changed.
			r.confirm()
		}
		if d.askPending || d.n > 0 && e.beatPending {
			r.sendReadRound()
		}
	}
	if e.beatPending {
		r.sendBeats()
	}
	r.sendHints()
}

// sendPromises sends the next parts of the promises that are durable, unless they are void by now.
func (r *Replica) sendPromises() {
	var waits NodeSet
	for n := r.sendingPromise.Next(0); n != NoNode; n = r.sendingPromise.Next(n + 1) {
		p := &r.promises[n]
		ask := Message{
			Kind: Prepare, From: n, To: r.config.Node, Life: p.echo, Ballot: p.ballot,
			Span: Span{p.from, Forever},
		}
		bytes := 0
		for range partsPerDrain {
			if r.links[n].queued > r.log.limits.BatchBytes {
				waits = waits.With(n) // or the link forgets what it has no room for
				break
			}
			if p.ballot != r.acceptor.promised || r.acceptor.judgePrepare(&ask) != sound {
				r.sendingPromise = r.sendingPromise.Without(n)
				break
			}
			part := r.out.message()
			r.acceptor.Report(&ask, p.from, part)
			if !r.lend(part) {
				break
			}
			r.send()
			bytes += dataBytes(part.Entries)
			if p.noteSent(r, part.Span.Hi, bytes) {
				r.sendingPromise = r.sendingPromise.Without(n)
				break
			}
		}
	}
	r.out.More = r.out.More || r.sendingPromise&^waits != 0
}

// lend moves a message's entries to where they stay until the next Drain.
func (r *Replica) lend(m *Message) bool {
	at := len(r.out.lentEntries)
	if at+len(m.Entries) > cap(r.out.lentEntries) {
		return false
	}
	r.out.lentEntries = append(r.out.lentEntries, m.Entries...)
	if len(m.Entries) > 0 {
		m.Entries = r.out.lentEntries[at:len(r.out.lentEntries):len(r.out.lentEntries)]
	}
	return true
}

// sendPrepare asks for promises where they are not complete yet.
func (r *Replica) sendPrepare() {
	to := r.elector.prepareTo & r.peers
	r.elector.prepareTo = 0
	for n := to.Next(0); n != NoNode; n = to.Next(n + 1) {
		if r.proposer.promised.Has(n) && r.proposer.incarnations[n] == r.eras.life(n) {
			continue
		}
		m := r.out.message()
		r.proposer.Prepare(n, m)
		if r.elector.resendFrom.Has(n) {
			m.Round = lostPart
		}
		r.send()
		if r.links[n].queued > 0 {
			r.elector.retries[n].schedule(r, n, MessageHeaderBytes)
		}
	}
	r.elector.resendFrom = 0
}

// sendChosen tells the peers the chosen prefix.
func (r *Replica) sendChosen() {
	r.announced = r.log.prefix
	m := r.out.message()
	*m = Message{}
	m.Kind, m.Era = Chosen, r.eras.newest().Era
	m.Ballot, m.Chosen = r.proposer.ballot, r.log.prefix
	r.broadcast(r.peers, m)
}

// resendAccepts sends each silent peer the first batch again that it did not acknowledge. What is
// chosen the peer can fetch.
func (r *Replica) resendAccepts() {
	e := &r.elector
	for n := e.silent.Next(0); n != NoNode; n = e.silent.Next(n + 1) {
		lo := max(r.proposer.match[n], r.log.prefix+1)
		lo = max(lo, r.eras.first(n, r.eras.life(n), lo))
		if lo >= r.proposer.next {
			continue
		}
		i := r.eras.index(lo)
		end := min(r.proposer.next, r.eras.end(i))
		if e.crowded.Has(n) {
			end = lo + 1
		}
		if entries := r.lendRecent(Span{lo, end}); entries != nil {
			r.counts[Resent]++
			r.proposeTo(NodeSet(0).With(n), r.eras.list[i].Era, lo, entries)
			e.retries[n].schedule(r, n, dataBytes(entries))
		}
	}
	e.crowded &^= e.silent // a peer that is still crowded says so in its answer
	e.silent = 0
}

// sendAccepted acknowledges the accepted slots that are durable, once. Peers whose slots are not
// all durable stay in ackTo.
func (r *Replica) sendAccepted() {
	a := &r.acceptor
	r.ackPending = false
	for set := r.ackTo; set != 0; set = set.rest() {
		n := set.first()
		ack := &r.replies[n]
		var held Span
		waits := false
		if ack.ballot == a.voted {
			held = a.acknowledged(r.journal.durable)
			waits = held.Hi < a.run.Hi
		}
		if held.Lo == held.Hi {
			held = Span{}
		}
		if !waits {
			r.ackTo = r.ackTo.Without(n)
		} else if held.Hi <= ack.from {
			continue
		}
		ack.from = held.Hi
		if ack.ballot >= a.promised {
			m := r.out.message()
			*m = Message{}
			m.Kind, m.To, m.Echo, m.Ballot = Accepted, n, ack.echo, ack.ballot
			m.Era, m.Span, m.Chosen = r.eras.newest().Era, held, r.log.prefix
			if !waits && max(held.Hi, r.log.prefix+1) <= r.log.high && r.log.nearlyFull() {
				m.Round = noRoom
			}
			r.stamp(m)
			r.queue()
		}
	}
}

// send stamps and queues what was made in the place of the next message. If there is no room it is
// as if the network had lost it.
func (r *Replica) send() {
	m := r.out.message()
	m.Era = r.eras.newest().Era
	r.stamp(m)
	r.queue()
}

// stamp fills in the sender of m.
func (r *Replica) stamp(m *Message) { m.From, m.Life = r.config.Node, r.incarnation }

// queue keeps the message in the place of the next one, if there is room for one after it.
func (r *Replica) queue() {
	o := &r.out
	if n := len(o.Send) + 1; n < cap(o.Send) {
		o.Send = o.Send[:n]
	} else {
		r.counts[DropBusy]++
	}
}

// broadcast sends m, which was made in the place of the next message, to each of the nodes.
func (r *Replica) broadcast(nodes NodeSet, m *Message) {
	r.stamp(m)
	for nodes != 0 {
		m.To = nodes.first()
		r.queue()
		if nodes = nodes.rest(); nodes == 0 {
			return
		}
		if next := r.out.message(); next != m { // else there was no room
			*next = *m
			m = next
		}
	}
}

// view lends the entries of a span that is in memory; nil if there is no room for them.
func (r *Replica) view(span Span) []Entry {
	o, n := &r.out, uint(span.Len())
	at := uint(len(o.lentEntries))
	if n == 0 || n > uint(cap(o.lentEntries))-at {
		return nil
	}
	v := o.lentEntries[at : at+n : at+n]
	o.lentEntries = o.lentEntries[:at+n]
	r.log.lend(span.Lo, v)
	return v
}

// deliver hands out what is chosen and was not handed out: a contiguous run (B-29). Their slots
// need not be kept any longer.
func (r *Replica) deliver() {
	o, to := &r.out, r.log.prefix
	o.Chosen = o.Chosen[:to-r.delivered]
	r.log.lend(r.delivered+1, o.Chosen)
	r.log.releaseEntries(to, o.Chosen)
	r.delivered, r.journal.delivered = to, to
	if r.eras.n > 1 {
		r.eras.release(to)
	}
}

// wakeAt returns when Tick is due for heartbeats, or for the election timeout.
func (r *Replica) wakeAt() Time {
	e := &r.elector
	at := e.beatAt
	if r.role != Leader && r.voter {
		if due := e.lastContact + e.electionTimeout; due < at && due > r.now {
			at = due
		}
	}
	return at
}

// wakeRest returns when Tick is due for anything: at at, or before.
func (r *Replica) wakeRest(at Time) Time {
	if !r.started {
		return Never
	}
	if r.role == Candidate {
		at = min(at, r.elector.repeatAt)
	}
	if r.catchup.from != NoNode {
		at = min(at, r.catchup.at)
	}
	return at
}
