package paxos

// standby decides when a replica talks to the witnesses among its voters. That is liveness alone:
// what it withholds is as if the network had lost it.
type standby struct {
	witnesses NodeSet // of the open slots
	until     Time    // they get messages before this time
	mark      Slot    // a leader waits for all machines to have the slots below it
	markedAt  Time    // since when
}

// wakeWitnesses runs at each tick. Witnesses are asked for an election timeout longer than they are
// needed, or a machine that comes and goes would stop the cluster each time.
func (r *Replica) wakeWitnesses() {
	s, e := &r.standby, &r.elector
	if r.role != Leader || r.machinesReached(s.mark) {
		s.mark, s.markedAt = r.proposer.next, r.now
	}
	asleep := r.now >= s.until
	if asleep {
		e.silent &^= s.witnesses
	}
	if !r.voter || !r.needsWitnesses() {
		return
	}
	s.until = r.now + r.config.Election
	if asleep && r.role == Leader {
		// They lack all that is open, and the pauses between repetitions grew while they slept.
		e.silent |= s.witnesses
		e.retries, e.progressAt = [MaxNodes]retry{}, r.now
	}
}

// machinesReached reports whether every other machine has the slots below s on its disk.
func (r *Replica) machinesReached(s Slot) bool {
	for set := r.peers &^ r.standby.witnesses; set != 0; set = set.rest() {
		n := set.first()
		p := &r.elector.peers[n]
		if r.proposer.match[n] < s && (p.prefix+1 < s || p.presence&diskBusy != 0) {
			return false
		}
	}
	return true
}

// needsWitnesses reports whether the machines do not make the quorums alone: they are not heard, or
// they beat and leave questions unanswered.
func (r *Replica) needsWitnesses() bool {
	patience := max(r.config.Election/2, r.config.Beat/2*3)
	late, d := r.now-patience, &r.reader
	return r.standby.markedAt < late || d.n > 0 && d.startedAt[d.first] < late ||
		r.role == Candidate && r.elector.begunAt < late ||
		!r.makeQuorums(r.heardWithin(patience)&^r.standby.witnesses)
}

// spareWitnesses takes the messages to witnesses out of the output.
func (r *Replica) spareWitnesses() {
	kept := r.out.Send[:0]
	for i := range r.out.Send {
		if m := &r.out.Send[i]; !r.standby.witnesses.Has(m.To) {
			kept = append(kept, *m)
		}
	}
	r.out.Send = kept
}
