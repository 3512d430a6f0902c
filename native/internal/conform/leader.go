package conform

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
)

// This file translates the decisions of a candidate or leader.

// An inbox holds the replies that have reached the owner of one ballot.
type inbox struct {
	parts       []promisePart
	votes       map[slot]nodes
	answers     map[node]round
	roundSentAt map[round]time // when the owner first sent each round
}

// A promisePart is a range of slots that one node's promise covers.
type promisePart struct {
	from node
	span paxos.Span
}

func (in *inbox) addPart(from node, lo, hi slot) {
	if p := (promisePart{from, paxos.Span{Lo: lo, Hi: hi}}); !slices.Contains(in.parts, p) {
		in.parts = append(in.parts, p)
	}
}

// reporters returns the nodes whose promises for slot s have arrived.
func (in *inbox) reporters(s slot) (q nodes) {
	for _, p := range in.parts {
		if p.span.Has(s) {
			q |= p.from.set()
		}
	}
	return q
}

func (d *disk) campaignsAt(b ballot) bool {
	return d.replica.Role() != paxos.Follower && d.replica.Ballot() == b
}

// onCampaign translates a candidate's own promise, which never appears as a message.
func (m *Monitor) onCampaign(d *disk, b ballot) {
	in := &inbox{votes: map[slot]nodes{}, answers: map[node]round{}, roundSentAt: map[round]time{}}
	m.inboxes.set(b, in)
	m.everyBallot, d.nextProposal = append(m.everyBallot, b), 0
	m.must(m.campaign(d.node, b, d.chosenPrefix))
	m.joinBallot(d, b)
	for s := d.chosenPrefix + 1; s <= d.highestSlot; s++ {
		if a := m.vote.get(d.node, s); m.lost.get(d.node, s) == 0 {
			m.must(m.report(d.node, b, s, a, m.proposal.get(a, s)))
		} else {
			m.must(m.reportLost(d.node, b, s))
		}
	}
	m.reportEmptyFrom(d, b, d.highestSlot+1)
	in.addPart(d.node, d.chosenPrefix+1, paxos.Forever)
}

// onReply records a message at the ballot of its recipient, d.
func (m *Monitor) onReply(d *disk, from node, msg *paxos.Message) {
	switch in := m.inboxes.get(msg.Ballot); msg.Kind {
	case paxos.Promise:
		in.addPart(from, msg.Span.Lo, msg.Span.Hi)
		if d.damaged {
			in.addPart(from, m.beyondWindow(msg), paxos.Forever)
		}
	case paxos.Accepted:
		for s := max(msg.Span.Lo, d.chosenPrefix+1); s < msg.Span.Hi; s++ {
			in.votes[s] |= from.set()
		}
	case paxos.ReadOK:
		in.answers[from] = max(in.answers[from], round(msg.Round))
	}
}

// followLeader translates the new proposals and the new prefix of a replica that led or campaigned
// at ballot b before this event.
func (m *Monitor) followLeader(d *disk, b ballot) {
	var e paxos.Entry
	for s := max(d.nextProposal, m.prefix.get(b)+1); ; s++ {
		if d.replica.Accepted(s, &e) == b {
			m.onProposal(b, s, valueOf(&e))
			d.nextProposal = s + 1
		} else if s > d.chosenPrefix {
			break
		}
	}
	var err error
	for s := m.prefix.get(b) + 1; s <= d.chosenPrefix && err == nil; s++ {
		err = m.advance(b, s)
	}
	// A replica that has stepped down may have done so at any of these slots. If it announces more
	// than the model allows here, that message is rejected.
	if !d.campaignsAt(b) {
		err = m.stepDown(d.node)
	}
	m.must(err)
}

func (m *Monitor) onProposal(b ballot, s slot, v value) {
	// The highest report of this value justifies it best, because it allows the largest quorum.
	var adopted ballot
	heard := m.inboxes.get(b).reporters(s)
	for _, n := range m.everyNode {
		if a := m.reportedVote.get(n, b, s); m.member(n, heard) && m.proposal.get(a, s) == v {
			adopted = max(adopted, a)
		}
	}
	m.must(m.propose(b, s, v, m.configAt(s), m.reportedAtMost(b, s, adopted), adopted))
}

// reportedAtMost returns the nodes that have told b's owner of no vote above ballot a in slot s.
func (m *Monitor) reportedAtMost(b ballot, s slot, a ballot) nodes {
	return m.inboxes.get(b).reporters(s).filter(func(n node) bool {
		return m.reportedVote.get(n, b, s) <= a
	})
}
