package paxos

// Reconfigure offers m as the configuration that follows base, the newest that is decided, and
// returns the slot that the command was given; exactly one Fate will say how it ended. Chosen in
// slot i, it governs from slot i + α, unless another configuration was chosen on the same base
// before it: then it is a no-op everywhere (compare-and-set), and its fate is Superseded.
//
// A voter is named with its disk, as Voter makes it out; any set may follow any other. What the new
// voters need to know they should have learnt before: the cluster waits for those that it needs.
//
// Besides the refusals of Propose it returns Stale if a newer configuration is decided, and
// Malformed if m cannot follow it. m is borrowed until Reconfigure returns.
func (r *Replica) Reconfigure(base Era, m *Members) (Slot, Refusal) {
	ref, why := r.mayPropose()
	switch {
	case ref != Taken:
	case base != r.eras.newest().Era:
		// Two changes of one configuration would each be judged without the other: their quorums
		// need not meet (B-48). This comes first, because mayFollow judges by the newest one.
		ref, why = Stale, RefusedStale
	case !r.eras.mayFollow(m):
		ref, why = Malformed, RefusedMalformed
	case !m.suitsWitness():
		ref, why = Malformed, RefusedMalformed
	case r.eras.full(r.proposer.next):
		// Chosen there it would have no effect: too many wait to govern.
		ref, why = Full, RefusedFull
	}
	if ref != Taken {
		r.counts[why]++
		return 0, ref
	}
	r.configBuffer = m.AppendTo(order.AppendUint32(r.configBuffer[:0], uint32(base)))
	e := Entry{Kind: Configure, Client: uint64(r.proposer.ballot), Seq: uint64(r.proposer.next),
		Data: r.configBuffer}
	return r.assignSlot(&e)
}

// applyConfiguration judges the configuration in e, now that it is chosen in slot s. It reports
// whether the configuration takes effect.
func (r *Replica) applyConfiguration(s Slot, e *Entry) bool {
	if !r.eras.apply(s, e.Data) {
		r.counts[Superseding]++
		return false
	}
	return true
}

// updateMembership finds whether this node votes, and in which life, after the configurations of
// the open slots changed. A leader that votes no more resigns.
func (r *Replica) updateMembership() {
	r.workPending = true
	r.findVoters()
	if !r.started {
		return
	}
	if life := r.namedIncarnation(); life > r.incarnation && !r.journal.full() && !r.formatPending {
		r.setIncarnation(life)
		r.formatPending = true
		r.journal.writeFormat()
		r.findVoters()
	}
	switch {
	case r.role == Leader && !r.voter:
		r.abdicate(r.bestSuccessor())
	case r.role == Candidate && !r.voter:
		r.stepDown()
	case r.role == Leader && r.proposer.limit != Forever && r.elector.prepareTo == 0:
		r.elector.prepareTo = r.peers
		r.elector.askedAt = r.now
	}
}

// findVoters finds the voters of the open slots, and whether this node is one.
func (r *Replica) findVoters() {
	open := r.log.prefix + 1
	r.peers = r.eras.voters(open).Without(r.config.Node)
	r.incarnations = r.eras.newest().Members.lives
	r.voter, r.standby.witnesses = false, 0
	list := r.eras.governingFrom(open)
	for i := range list {
		m := &list[i].Members
		r.standby.witnesses |= m.Witnesses()
		r.voter = r.voter || m.Names(r.config.Node, r.incarnation) &&
			m.Disk(r.config.Node) == r.config.Disk
	}
	if r.standby.witnesses == 0 {
		r.standby = standby{}
	}
}

// namedIncarnation returns the highest life that a configuration of an open slot gives to this
// node's disk; 0 if none names it. A founder's disk is in the genesis.
func (r *Replica) namedIncarnation() (life Life) {
	list := r.eras.governingFrom(r.log.prefix + 1)
	for i := range list {
		if m := &list[i].Members; m.Disk(r.config.Node) == r.config.Disk {
			life = max(life, m.Life(r.config.Node))
		}
	}
	return life
}

// setIncarnation adopts the life that a configuration gave to this node's disk.
func (r *Replica) setIncarnation(life Life) {
	r.incarnation, r.acceptor.incarnation, r.proposer.incarnation = life, life, life
	r.journal.setIncarnation(life)
}

// bestSuccessor returns the reachable peer that acknowledged most.
func (r *Replica) bestSuccessor() NodeID {
	hears := r.heardWithin(r.config.Election) &^ r.standby.witnesses
	best := NoNode
	for n := hears.Next(0); n != NoNode; n = hears.Next(n + 1) {
		if best == NoNode || r.proposer.match[n] > r.proposer.match[best] {
			best = n
		}
	}
	return best
}

// prepareNextEra runs at each beat of a leader. If a configuration is decided and does not govern
// yet, it asks the new members for promises, and fills the slots before it with noops if nothing
// else does (B-44).
func (r *Replica) prepareNextEra() {
	e, p := &r.elector, &r.proposer
	if p.limit != Forever {
		if r.now-e.askedAt > r.config.Election/2+r.expectedChoiceTime() {
			// An acceptor that accepted at this ballot promises no more at it (B-18). If the quorum
			// needs such acceptors, only a higher ballot gets it.
			r.campaign()
			return
		}
		e.prepareTo = r.peers
	}
	if last := r.eras.newest().From; last > p.next && !r.refilling() {
		r.refillTo = last - 1
	}
}

// Governing appends the configurations that govern an open slot, oldest first.
func (r *Replica) Governing(dst []Governed) []Governed {
	list := r.eras.governingFrom(r.log.prefix + 1)
	for i := range list {
		dst = append(dst, list[i].Governed)
	}
	return dst
}

// Voter returns node n with this disk as a configuration may name it: in the life that this disk
// has, or in the first one that a new disk can have. It is no member as long as none names it.
func (r *Replica) Voter(n NodeID, disk DiskID) Member {
	last := r.eras.newest()
	if n >= MaxNodes {
		return Member{Node: n}
	}
	if last.disks[n] == disk {
		return Member{n, last.lives[n], disk}
	}
	return Member{n, last.lives[n] + 1, disk}
}

// Heard returns the chosen prefix that peer n sent last, and whether the peer was heard within an
// election timeout.
func (r *Replica) Heard(n NodeID) (prefix Slot, reachable bool) {
	if n >= MaxNodes {
		return 0, false
	}
	p := &r.elector.peers[n]
	return p.prefix, p.known && r.now-p.heardAt < r.config.Election
}
