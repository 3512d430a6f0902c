package conform

import "github.com/synodlab/synod/core/paxos"

// This file translates the decisions of a pair: a leader and one follower, without a third node.

func (m *Monitor) onLeaderVotesSent(msg *paxos.Message) {
	m.checkModelStep(m.announceChosenPrefix(msg.Ballot, msg.Chosen))
	for s := msg.Span.Lo; s < msg.Span.Hi && !m.stopped; s++ {
		m.checkModelStep(m.shareLeaderVote(msg.Ballot, s))
	}
}

// learnChosenAsPair takes the action by which d has learned v, its vote at ballot b, during
// a Drain.
func (m *Monitor) learnChosenAsPair(d *nodeTracker, b ballot, v value) error {
	s := d.chosenPrefix
	voters := d.modelNode.asSet()
	if s < d.leaderVotesEndSlot.get(b) {
		voters |= m.owner(b).asSet()
	}
	return m.learnFromSharedVote(d.modelNode, b, s-1, s, v, m.configAt(s), voters)
}

// Vouched reports that Replica.Vouch has just returned b, which is not 0.
func (m *Monitor) Vouched(id paxos.DiskID, b paxos.Ballot) {
	d := m.beginEvent(id, 0)
	if d == nil {
		return
	}
	m.lastReadID++
	d.lastFollowerRead.set(b, m.lastReadID)
	m.checkModelStep(m.beginFollowerRead(m.lastReadID, b))
	m.checkModelStep(m.checkPromiseForRead(m.lastReadID, d.modelNode))
}

// ReadFor reports that Replica.ReadFor has just returned an index for the disk asker. The index is
// checked for the latest read that the asker has vouched for, which needs the highest index.
func (m *Monitor) ReadFor(id, asker paxos.DiskID, vouched paxos.Ballot, index paxos.Slot) {
	d := m.beginEvent(id, 0)
	if d == nil {
		return
	}
	follower := m.nodeTrackerForDisk(asker)
	b := d.replica.Ballot()
	s := index + 1
	var prepared nodes
	if m.repliesByBallot.get(b) != nil {
		prepared = m.nodesWithNoVoteAbove(b, s, 0)
	}
	m.checkModelStep(m.confirmFollowerRead(follower.lastFollowerRead.get(vouched), b, index, s,
		m.configAt(s), prepared, d.modelNode.asSet()|follower.modelNode.asSet()))
}
