package conform

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
)

// This file translates the decisions of a candidate or leader.

// A ballotReplies holds the replies that have reached the owner of one ballot.
type ballotReplies struct {
	promiseParts    []promisedSlotRange
	votersBySlot    map[slot]nodes
	ackedReadRounds map[node]round
	readRoundSentAt map[round]time // when the owner first sent each round
}

// A promisedSlotRange is a range of slots that one node's promise covers.
type promisedSlotRange struct {
	acceptor node
	slots    paxos.Span
}

func (r *ballotReplies) addPromisedSlotRange(from node, lo, hi slot) {
	if p := (promisedSlotRange{
		from,
		paxos.Span{Lo: lo, Hi: hi},
	}); !slices.Contains(r.promiseParts, p) {
		r.promiseParts = append(r.promiseParts, p)
	}
}

// promisersFor returns the nodes whose promises for slot s have arrived.
func (r *ballotReplies) promisersFor(s slot) (q nodes) {
	for _, p := range r.promiseParts {
		if p.slots.Has(s) {
			q |= p.acceptor.asSet()
		}
	}
	return q
}

func (t *nodeTracker) leadsOrCampaignsAt(b ballot) bool {
	return t.replica.Role() != paxos.Follower && t.replica.Ballot() == b
}

// onCampaign translates a candidate's own promise, which never appears as a message.
func (m *Monitor) onCampaign(d *nodeTracker, b ballot) {
	in := &ballotReplies{
		votersBySlot:    map[slot]nodes{},
		ackedReadRounds: map[node]round{},
		readRoundSentAt: map[round]time{},
	}
	m.repliesByBallot.set(b, in)
	m.everyBallot = append(m.everyBallot, b)
	d.nextProposalSlot = 0
	m.checkModelStep(m.campaign(d.modelNode, b, d.chosenPrefix))
	m.expireLeasesAndJoinBallot(d, b)
	for s := d.chosenPrefix + 1; s <= d.highestSlot; s++ {
		if a := m.vote.get(d.modelNode, s); m.lost.get(d.modelNode, s) == 0 {
			m.checkModelStep(m.reportVote(d.modelNode, b, s, a, m.proposal.get(a, s)))
		} else {
			m.checkModelStep(m.reportLostVote(d.modelNode, b, s))
		}
	}
	m.reportNoVotesFromSlot(d, b, d.highestSlot+1)
	in.addPromisedSlotRange(d.modelNode, d.chosenPrefix+1, paxos.Forever)
}

// onReplyToLeader records a message at the ballot of its recipient, d.
func (m *Monitor) onReplyToLeader(d *nodeTracker, from node, msg *paxos.Message) {
	switch in := m.repliesByBallot.get(msg.Ballot); msg.Kind {
	case paxos.Promise:
		in.addPromisedSlotRange(from, msg.Span.Lo, msg.Span.Hi)
		if d.hasLostVotes {
			in.addPromisedSlotRange(from, m.firstSlotBeyondVoteWindow(msg), paxos.Forever)
		}
	case paxos.Accepted:
		for s := max(msg.Span.Lo, d.chosenPrefix+1); s < msg.Span.Hi; s++ {
			in.votersBySlot[s] |= from.asSet()
		}
	case paxos.ReadOK:
		in.ackedReadRounds[from] = max(in.ackedReadRounds[from], round(msg.Round))
	}
}

// trackLeaderProgress translates the new proposals and the new prefix of a replica that led or
// campaigned at ballot b before this event.
func (m *Monitor) trackLeaderProgress(d *nodeTracker, b ballot) {
	var e paxos.Entry
	for s := max(d.nextProposalSlot, m.prefix.get(b)+1); ; s++ {
		if d.replica.Accepted(s, &e) == b {
			m.onProposal(b, s, hashEntry(&e))
			d.nextProposalSlot = s + 1
		} else if s > d.chosenPrefix {
			break
		}
	}
	var err error
	for s := m.prefix.get(b) + 1; s <= d.chosenPrefix && err == nil; s++ {
		err = m.advanceChosenPrefix(b, s)
	}
	// A replica that has stepped down may have done so at any of these slots. If it announces more
	// than the model allows here, that message is rejected.
	if !d.leadsOrCampaignsAt(b) {
		err = m.stepDown(d.modelNode)
	}
	m.checkModelStep(err)
}

func (m *Monitor) onProposal(b ballot, s slot, v value) {
	// The highest report of this value justifies it best, because it allows the largest quorum.
	var adopted ballot
	heard := m.repliesByBallot.get(b).promisersFor(s)
	for _, n := range m.everyNode {
		if a := m.reportedVote.get(n, b, s); m.member(n, heard) && m.proposal.get(a, s) == v {
			adopted = max(adopted, a)
		}
	}
	quorum := m.nodesWithNoVoteAbove(b, s, adopted)
	m.checkModelStep(m.propose(b, s, v, m.configAt(s), quorum, adopted))
}

// nodesWithNoVoteAbove returns the nodes that have told b's owner of no vote above ballot a in slot
// s.
func (m *Monitor) nodesWithNoVoteAbove(b ballot, s slot, a ballot) nodes {
	return m.repliesByBallot.get(b).promisersFor(s).filter(func(n node) bool {
		return m.reportedVote.get(n, b, s) <= a
	})
}
