package conform

import "github.com/synodlab/synod/core/paxos"

// trackReplicaProgress translates the changes in a replica's state since its previous event. cause
// is the message that the replica has just processed, and is empty if there was none.
func (m *Monitor) trackReplicaProgress(d *nodeTracker, sender node, cause *paxos.Message) {
	installed := false
	for d.chosenPrefix < d.replica.Prefix() && !m.stopped {
		d.chosenPrefix++
		if a, v := d.acceptedEntryInMemory(d.chosenPrefix); a == 0 {
			installed = true // only a snapshot advances the prefix without the entry
		} else if m.checkModelStep(m.learnChosenValue(d, a, v, sender, cause)) {
			m.applyEntry(d, d.chosenPrefix, v)
		}
		m.raiseHighestSlot(d, d.chosenPrefix)
		m.checkModelStep(m.discardChosenVote(d.modelNode, d.chosenPrefix))
	}
	if installed {
		m.checkLoadedConfigs(d)
	}
	if b := m.leading.get(d.modelNode); b != 0 {
		m.trackLeaderProgress(d, b)
	}
}

// learnChosenValue takes the action by which d has learned v, which it holds at ballot a in slot
// d.chosenPrefix. Each kind of message allows only one action, so it is not enough that the value
// is the chosen one.
func (m *Monitor) learnChosenValue(
	d *nodeTracker, a ballot, v value, sender node, cause *paxos.Message,
) error {
	s := d.chosenPrefix
	b := m.leading.get(d.modelNode)

	switch {
	case cause.Kind == 0 && a != paxos.Certain:
		return m.learnChosenAsPair(d, a, v)
	case cause.Kind == paxos.Accepted:
		var voters nodes
		if b != 0 {
			voters = m.repliesByBallot.get(b).votersBySlot[s]
		}
		return m.learnFromQuorum(b, s, v, m.configAt(s), voters)
	case cause.Kind == paxos.Promise:
		testimony, _ := reportedVote(cause, s)
		// The replica has overwritten its own vote, so try the best one that it can have had.
		var best ballot
		for _, other := range m.everyBallot {
			possible := other == testimony || other <= d.replica.Promised()
			if possible && m.proposal.get(other, s) == v {
				best = max(best, other)
			}
		}
		return m.learnFromWitnessVote(d.modelNode, sender, s, testimony, best, v, m.configAt(s),
			d.modelNode.asSet()|sender.asSet())
	case cause.Kind == paxos.Fetch:
		return m.recoverLostEntry(cause.VBallot, s, a, v)
	case cause.Ballot != 0:
		return m.learnFromLeaderPrefix(cause.Ballot, cause.Chosen, s, a, v)
	}

	return m.fetchChosenValue(s, v)
}
