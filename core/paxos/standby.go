package paxos

// witnessActivationState decides when a replica contacts its witnesses, the acceptor-only nodes
// that vote only while another replica does not respond. This affects only liveness, because a
// withheld message is the same as one that the network lost.
type witnessActivationState struct {
	witnesses              NodeSet // the witnesses among the voters of the undecided slots
	activeUntil            Time    // witnesses receive messages until this time
	replicationTarget      Slot    // all replicas are expected to store the slots below this one
	replicationTargetSetAt Time    // when replicationTarget was set
}

// wakeWitnesses runs at every tick, and starts using the witnesses if they are needed. They stay in
// use for one more election timeout afterwards, so that an unreliable replica does not stall the
// cluster every time that it drops out.
func (r *Replica) wakeWitnesses() {
	s := &r.witnessStandby
	e := &r.elector
	if r.role != Leader || r.allReplicasStoredBelow(s.replicationTarget) {
		s.replicationTarget = r.proposer.nextSlot
		s.replicationTargetSetAt = r.now
	}

	asleep := r.now >= s.activeUntil
	if asleep {
		e.resendTargets &^= s.witnesses
	}

	if !r.isVoter || !r.needsWitnesses() {
		return
	}
	s.activeUntil = r.now + r.config.Election
	if asleep && r.role == Leader {
		// The witnesses have none of the undecided entries. Send those now, and reset the
		// retransmission backoff, which grew while the witnesses were not being contacted.
		e.resendTargets |= s.witnesses
		e.retryTimers = [MaxNodes]retryTimer{}
		e.lastProgressAt = r.now
	}
}

// allReplicasStoredBelow reports whether every other replica has durably stored the slots below s.
func (r *Replica) allReplicasStoredBelow(s Slot) bool {
	for set := r.peers &^ r.witnessStandby.witnesses; set != 0; set = set.withoutFirst() {
		n := set.first()
		p := &r.elector.peers[n]
		notStored := p.chosenPrefix+1 < s || p.status&statusDiskBusy != 0
		if r.proposer.ackedSlotsEnd[n] < s && notStored {
			return false
		}
	}
	return true
}

// needsWitnesses reports whether the replicas cannot form the quorums without a witness. That is
// the case if a replica is unreachable, or if it sends heartbeats but does not reply to requests.
func (r *Replica) needsWitnesses() bool {
	patience := max(r.config.Election/2, r.config.Beat/2*3)
	late := r.now - patience
	d := &r.readRounds

	replicationIsLate := r.witnessStandby.replicationTargetSetAt < late
	readIsLate := d.numPending > 0 && d.startedAt[d.pendingHead] < late
	campaignIsLate := r.role == Candidate && r.elector.campaignStart < late
	return replicationIsLate || readIsLate || campaignIsLate ||
		!r.formsQuorumsWith(r.peersHeardWithin(patience)&^r.witnessStandby.witnesses, true)
}

// dropWitnessMessages removes the messages addressed to witnesses from the output.
func (r *Replica) dropWitnessMessages() {
	kept := r.out.Send[:0]
	for i := range r.out.Send {
		if m := &r.out.Send[i]; !r.witnessStandby.witnesses.Has(m.To) {
			kept = append(kept, *m)
		}
	}
	r.out.Send = kept
}
