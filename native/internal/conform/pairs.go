package conform

import "github.com/synodlab/synod/core/paxos"

// This file translates the decisions that a leader and one follower make without a third node.

func (m *Monitor) onShare(msg *paxos.Message) {
	m.must(m.announce(msg.Ballot, msg.Chosen))
	for s := msg.Span.Lo; s < msg.Span.Hi && !m.stopped; s++ {
		m.must(m.share(msg.Ballot, s))
	}
}

// learnFromPair takes the action by which d has learned v, its vote at ballot b, during a Drain.
func (m *Monitor) learnFromPair(d *disk, b ballot, v value) error {
	s, voters := d.chosenPrefix, d.node.set()
	if s < d.leaderVotesEnd.get(b) {
		voters |= m.owner(b).set()
	}
	return m.countPair(d.node, b, s-1, s, v, m.configAt(s), voters)
}

// Vouched reports that Replica.Vouch has just returned b, which is not 0.
func (m *Monitor) Vouched(id paxos.DiskID, b paxos.Ballot) {
	d := m.beginEvent(id, 0)
	if d == nil {
		return
	}
	m.lastRead++
	d.vouchedRead.set(b, m.lastRead)
	m.must(m.beginFollowerRead(m.lastRead, b))
	m.must(m.vouch(m.lastRead, d.node))
}

// ReadFor reports that Replica.ReadFor has just returned an index for the disk asker. The index is
// checked for the latest read that the asker has vouched for, which needs the highest index.
func (m *Monitor) ReadFor(id, asker paxos.DiskID, vouched paxos.Ballot, index paxos.Slot) {
	d := m.beginEvent(id, 0)
	if d == nil {
		return
	}
	follower, b, s := m.disk(asker), d.replica.Ballot(), index+1
	var prepared nodes
	if m.inboxes.get(b) != nil {
		prepared = m.reportedAtMost(b, s, 0)
	}
	m.must(m.confirmPair(follower.vouchedRead.get(vouched), b, index, s, m.configAt(s), prepared,
		d.node.set()|follower.node.set()))
}
