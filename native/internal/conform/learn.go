package conform

import "github.com/synodlab/synod/core/paxos"

// followReplica translates the changes in a replica's state since its previous event. cause is the
// message that the replica has just processed, and is empty if there was none.
func (m *Monitor) followReplica(d *disk, sender node, cause *paxos.Message) {
	installed := false
	for d.chosenPrefix < d.replica.Prefix() && !m.stopped {
		d.chosenPrefix++
		if a, v := d.entryInMemory(d.chosenPrefix); a == 0 {
			installed = true // only a snapshot advances the prefix without the entry
		} else if m.must(m.learn(d, a, v, sender, cause)) {
			m.applyEntry(d, d.chosenPrefix, v)
		}
		m.touchSlot(d, d.chosenPrefix)
		m.must(m.discard(d.node, d.chosenPrefix))
	}
	if installed {
		m.loadConfigs(d)
	}
	if b := m.leading.get(d.node); b != 0 {
		m.followLeader(d, b)
	}
}

// learn takes the action by which d has learned v, which it holds at ballot a in slot
// d.chosenPrefix. Each kind of message allows only one action, so it is not enough that the value
// is the chosen one.
func (m *Monitor) learn(d *disk, a ballot, v value, sender node, cause *paxos.Message) error {
	s, b := d.chosenPrefix, m.leading.get(d.node)
	switch {
	case cause.Kind == 0 && a != paxos.Certain:
		return m.learnFromPair(d, a, v)
	case cause.Kind == paxos.Accepted:
		var voters nodes
		if b != 0 {
			voters = m.inboxes.get(b).votes[s]
		}
		return m.count(b, s, v, m.configAt(s), voters)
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
		return m.derive(d.node, sender, s, testimony, best, v, m.configAt(s),
			d.node.set()|sender.set())
	case cause.Kind == paxos.Fetch:
		return m.recognize(cause.VBallot, s, a, v)
	case cause.Ballot != 0:
		return m.certify(cause.Ballot, cause.Chosen, s, a, v)
	}
	return m.fetch(s, v)
}
