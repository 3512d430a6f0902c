package paxos

// Reconfigure proposes m as the next configuration, and returns the slot assigned to the command.
// Output.Fates will later report its outcome, exactly once. base must be the number of the newest
// chosen configuration (see [Replica.Era]). If the command is chosen in slot i, m governs the slots
// from i + Limits.Window on. If another configuration with the same base is chosen first, the
// command is a no-op on every node, and its outcome is Superseded.
//
// Use [Replica.Voter] to create the members of m. Any set of voters may replace any other. Let new
// voters catch up as learners first, because the cluster stalls while it waits for a voter that a
// quorum needs.
//
// In addition to the refusals of Propose, Reconfigure returns Stale if base is not the newest
// configuration, and Malformed if m is not a valid successor. It returns Full if m makes a replaced
// disk a voter again before its replacement has taken effect. It does not retain m.
func (r *Replica) Reconfigure(base Era, m *Members) (Slot, Refusal) {
	ref, counter := r.mayPropose()
	switch {
	case ref != Taken:
		// This node may not propose at all, so keep that refusal.
	case base != r.memberships.newest().Era:
		// The caller based m on an outdated configuration, so m's quorums need not overlap those of
		// the newest one (B-48). Check this first, because validSuccessor compares m with the
		// newest configuration.
		ref = Stale
		counter = RefusedStale
	case !r.memberships.validSuccessor(m):
		ref = Malformed
		counter = RefusedMalformed
	case !m.validWitnesses():
		ref = Malformed
		counter = RefusedMalformed
	case r.memberships.tooManyPendingConfigs(r.proposer.nextSlot):
		// Too many configurations are pending, so this one would be a no-op if it were chosen.
		ref = Full
		counter = RefusedFull
	case r.rulesVersion >= 2 && r.reincarnatesNeededDisk(m):
		// A disk has one incarnation at a time, so the earlier slots would lose its vote. The
		// change is possible once they are chosen.
		ref = Full
		counter = RefusedFull
	}

	if ref != Taken {
		r.counters[counter]++
		return 0, ref
	}

	r.configBuffer = byteOrder.AppendUint32(r.configBuffer[:0], uint32(base))
	r.configBuffer = m.AppendTo(r.configBuffer)
	e := Entry{
		Kind:   Configure,
		Client: uint64(r.proposer.ballot),
		Seq:    uint64(r.proposer.nextSlot),
		Data:   r.configBuffer,
	}
	return r.assignSlot(&e)
}

// reincarnatesNeededDisk reports whether m gives a new incarnation to a disk that still votes in an
// undecided slot. That happens if a replaced disk returns before its replacement has taken effect.
func (r *Replica) reincarnatesNeededDisk(m *Members) bool {
	list := r.memberships.fromSlot(r.log.chosenPrefix + 1)
	for i := range list {
		old := &list[i].Members
		for set := old.voters & m.voters; set != 0; set = set.withoutFirst() {
			n := set.first()
			if old.Disk(n) == m.Disk(n) && old.Life(n) != m.Life(n) {
				return true
			}
		}
	}
	return false
}

// applyConfiguration processes the configuration entry e, which has been chosen in slot s. It
// reports whether the configuration takes effect.
func (r *Replica) applyConfiguration(s Slot, e *Entry) bool {
	if !r.memberships.applyChange(s, e.Data) {
		r.counters[Superseding]++
		return false
	}
	return true
}

// updateMembership recomputes this node's incarnation and voting status after the configurations of
// the undecided slots have changed. A leader that is no longer a voter steps down.
func (r *Replica) updateMembership() {
	r.slowPathPending = true
	r.updateVoters()
	if !r.started {
		return
	}

	life := r.assignedIncarnation()
	if life > r.incarnation && !r.journal.full() && !r.identityRecordPending {
		r.setIncarnation(life)
		r.identityRecordPending = true
		r.journal.writeIdentityRecord()
		r.updateVoters()
	}

	switch {
	case r.role == Leader && !r.isVoter:
		r.resignLeadership(r.bestNextLeader())
	case r.role == Candidate && !r.isVoter:
		r.stepDown()
	case r.role == Leader && r.proposer.phase1EndSlot != Forever && r.elector.prepareTargets == 0:
		r.elector.prepareTargets = r.peers
		r.elector.newConfigPrepareAt = r.now
	}
}

// updateVoters recomputes the voters of the undecided slots, and whether this node is one of them.
func (r *Replica) updateVoters() {
	open := r.log.chosenPrefix + 1
	r.peers = r.memberships.voters(open).Without(r.config.Node)
	r.incarnations = r.memberships.newest().Members.incarnations

	r.isVoter = false
	r.witnessStandby.witnesses = 0
	list := r.memberships.fromSlot(open)
	for i := range list {
		m := &list[i].Members
		r.witnessStandby.witnesses |= m.Witnesses()
		// The disk ID must match too. Otherwise a new disk that was started with an old incarnation
		// number could vote in place of the disk that it replaced (B-11).
		if m.Names(r.config.Node, r.incarnation) && m.Disk(r.config.Node) == r.config.Disk {
			r.isVoter = true
		}
	}

	if r.witnessStandby.witnesses == 0 {
		r.witnessStandby = witnessActivationState{}
	}
}

// assignedIncarnation returns the highest incarnation that the configurations of the undecided
// slots assign to this node's disk, or 0 if none of them lists the disk.
func (r *Replica) assignedIncarnation() (life Life) {
	list := r.memberships.fromSlot(r.log.chosenPrefix + 1)
	for i := range list {
		if m := &list[i].Members; m.Disk(r.config.Node) == r.config.Disk {
			life = max(life, m.Life(r.config.Node))
		}
	}
	return life
}

// setIncarnation adopts the incarnation that a configuration has assigned to this node's disk.
func (r *Replica) setIncarnation(life Life) {
	r.incarnation = life
	r.acceptor.incarnation = life
	r.proposer.incarnation = life
	r.journal.setIncarnation(life)
}

// bestNextLeader returns the reachable peer that has acknowledged the most slots, excluding
// witnesses.
func (r *Replica) bestNextLeader() NodeID {
	hears := r.peersHeardWithin(r.config.Election) &^ r.witnessStandby.witnesses
	best := NoNode
	for n := hears.Next(0); n != NoNode; n = hears.Next(n + 1) {
		if best == NoNode || r.proposer.ackedSlotsEnd[n] > r.proposer.ackedSlotsEnd[best] {
			best = n
		}
	}
	return best
}

// advancePendingConfig runs on the leader at every heartbeat. If a configuration is chosen but not
// yet in effect, it requests promises from the new members. It also fills the slots before that
// configuration with no-ops, so that the change takes effect even in an idle cluster (B-44).
func (r *Replica) advancePendingConfig() {
	e := &r.elector
	p := &r.proposer
	if p.phase1EndSlot != Forever {
		patience := r.config.Election/2 + r.expectedCommitLatency()
		if r.now-e.newConfigPrepareAt > patience {
			// An acceptor that has voted at this ballot no longer replies to a Prepare for it
			// (B-18). If the new quorum needs such acceptors, only a higher ballot can get their
			// promises.
			r.campaign()
			return
		}
		e.prepareTargets = r.peers
	}

	if last := r.memberships.newest().From; last > p.nextSlot && !r.reproposing() {
		r.lastSlotToRepropose = last - 1
	}
}

// Governing appends the configurations of the undecided slots to dst, oldest first.
func (r *Replica) Governing(dst []Governed) []Governed {
	list := r.memberships.fromSlot(r.log.chosenPrefix + 1)
	for i := range list {
		dst = append(dst, list[i].Governed)
	}
	return dst
}

// Voter returns the Member to use for node n with the given disk in a new configuration. It has the
// node's current incarnation if the disk is unchanged, and the next incarnation otherwise. Calling
// Voter does not change the membership.
func (r *Replica) Voter(n NodeID, disk DiskID) Member {
	last := r.memberships.newest()
	if n >= MaxNodes {
		return Member{Node: n}
	}
	if last.diskIDs[n] == disk {
		return Member{n, last.incarnations[n], disk}
	}
	return Member{n, last.incarnations[n] + 1, disk}
}

// Heard returns the highest chosen prefix that peer n has sent, and whether a message from the peer
// has arrived within an election timeout.
func (r *Replica) Heard(n NodeID) (prefix Slot, reachable bool) {
	if n >= MaxNodes {
		return 0, false
	}
	p := &r.elector.peers[n]
	return p.chosenPrefix, p.everHeard && r.now-p.heardAt < r.config.Election
}
