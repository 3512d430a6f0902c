package paxos

// A configTransition tracks when the voters of earlier configurations stop being needed.
//
// A node learns that a slot is chosen before its log says so. If the new voters forgot in a power
// failure that the last slots of the old configuration are chosen, they would need a quorum of the
// old voters to choose them again. Those may be gone for good. So a node logs the end of a
// configuration at once, and its heartbeats report that slot only when the record is durable. The
// new configuration is settled when enough of its voters have reported the slot.
type configTransition struct {
	configEndLSN         LSN  // the record that logs the end of the last configuration
	previousChosenPrefix Slot // heartbeats report this prefix until that record is durable
	lastDurableConfig    Era  // see Output.Settled
}

// finishedConfigsAreDurable reports whether a restart would recover the end of every finished
// configuration.
func (r *Replica) finishedConfigsAreDurable() bool {
	return r.journal.durableLSN >= r.configTransition.configEndLSN
}

// advanceConfigTransition logs the end of a configuration if this Drain delivers its last slot, and
// checks whether the configuration that is in effect has become settled.
func (r *Replica) advanceConfigTransition() {
	t := &r.configTransition
	g := &r.memberships.forSlot(r.log.chosenPrefix + 1).Governed
	if g.From-1 > r.deliveredSlot {
		if r.finishedConfigsAreDurable() {
			t.previousChosenPrefix = r.deliveredSlot
		}
		t.configEndLSN = r.WritePrefix()
	}

	if t.lastDurableConfig < g.Era && r.finishedConfigsAreDurable() &&
		(g.Era == 1 || r.quorumCaughtUpToConfig(g)) {
		t.lastDurableConfig = g.Era
	}
}

// quorumCaughtUpToConfig reports whether an accept quorum of g knows all slots before g to be
// chosen, so that every prepare quorum includes such a voter. A witness stores no log, so it
// neither counts nor is waited for.
func (r *Replica) quorumCaughtUpToConfig(g *Governed) bool {
	replicas := g.Members.voters &^ g.Members.Witnesses()
	reached := 0
	for set := replicas; set != 0; set = set.withoutFirst() {
		n := set.first()
		life := r.elector.peers[n].incarnation
		prefix := r.elector.peers[n].heartbeatChosenPrefix
		if n == r.config.Node {
			life = r.incarnation
			prefix = r.log.chosenPrefix
		}
		if g.Members.Names(n, life) && prefix >= g.From-1 {
			reached++
		}
	}

	return reached >= min(g.Members.Accept(), replicas.Len())
}

// chosenPrefixToReport returns the chosen prefix that this node's heartbeats may report. A removed
// node reports all of it. Its report is not counted, and if it was the leader, its successor must
// learn of every slot that it knows to be chosen.
func (r *Replica) chosenPrefixToReport() Slot {
	if r.isVoter && !r.finishedConfigsAreDurable() {
		return r.configTransition.previousChosenPrefix
	}
	return r.log.chosenPrefix
}
