package invariant

import "github.com/synodlab/synod/core/paxos"

// Sent checks an outgoing message, whether or not it will be delivered. Drained calls it for each
// message in an output. You must call it yourself for the messages that Replica.Supplied builds.
func (c *Checker) Sent(id paxos.DiskID, m *paxos.Message) {
	d := c.replicaUnlessStopped(id, m.From)
	if d == nil {
		return
	}
	if m.Chosen > c.chosenPrefix() {
		c.fail("chosen", c.chosenPrefix()+1, "announces a chosen prefix, though nothing is chosen")
		return
	}

	switch m.Kind {
	case paxos.Prepare:
		c.checkPromiseDurable(d, m)
	case paxos.ReadOK:
		c.checkPromiseDurable(d, m)
		c.checkReadOKMessage(m)
	case paxos.Promise:
		c.checkPromiseDurable(d, m)
		c.checkReportedVotes(d, m)
	case paxos.Accepted:
		c.checkVotesDurable(d, m)
	case paxos.Voted:
		c.checkVotesDurable(d, m)
		c.checkCommitIndex(m)
	case paxos.Accept:
		c.checkAccept(m)
		c.checkCommitIndex(m)
	case paxos.Chosen:
		c.checkChosen(m.Span.Lo, m.Entries, "sends as chosen a value that is not")
		c.checkCommitIndex(m)
	case paxos.Beat:
		c.checkCommitIndex(m)
	}
}

// checkCommitIndex checks the commit index (m.Chosen) in a leader's message. Up to that slot, the
// recipient will treat every entry that it accepted at the leader's ballot as chosen. Each of the
// leader's proposals in those slots must therefore be the entry that was really chosen.
func (c *Checker) checkCommitIndex(m *paxos.Message) {
	// A follower's heartbeat also carries the leader's ballot. Skip it, because recipients mark
	// their entries as chosen only if the message comes from the ballot's owner.
	if m.Ballot.Node() != m.From || m.Ballot.Life() != m.Life || m.Ballot == 0 {
		return
	}
	b := c.stateOfBallot(m.Ballot)
	for ; b.nextCommitCheckSlot != 0 && b.nextCommitCheckSlot <= m.Chosen; b.nextCommitCheckSlot++ {
		s := b.nextCommitCheckSlot
		if p := c.findProposal(s, m.Ballot); p != nil && p.digest != c.chosen[s-1].digest {
			c.fail("certificate", s, "marks its own proposal as chosen, though it lost")
		}
	}
}

// checkAccept checks that an Accept carries the same entries that its sender has logged, and that
// m.Era is the number of the configuration that governs all of its slots.
func (c *Checker) checkAccept(m *paxos.Message) {
	for s := m.Span.Lo; s < m.Span.Hi; s++ {
		if c.findProposal(s, m.Ballot) == nil {
			c.fail("proposal", s, "asks for votes on a value that it has not recorded")
		} else if int(m.Era) > len(c.memberships) || m.Era == 0 ||
			c.membershipAt(s) != &c.memberships[m.Era-1] {
			c.fail("members", s, "asks for votes under the wrong configuration")
		}
	}
	c.noteProposals(m.Ballot, m.Span.Lo, m.Entries)
}

// SentByWitness checks a witness's reply against the promises and votes that the witness has sent
// before.
func (c *Checker) SentByWitness(id paxos.DiskID, m *paxos.Message) {
	switch d := c.replicaUnlessStopped(id, m.From); {
	case d == nil || c.singleReplica:
	case m.Kind != paxos.Nack && m.Ballot != 0 && m.Ballot < d.promised:
		c.fail("durable", 0, "goes back on a promise")
	case m.Kind == paxos.Promise:
		c.checkReportedVotes(d, m)
	case m.Kind == paxos.ReadOK:
		c.checkReadOKMessage(m)
	}
}

func (c *Checker) checkReadOKMessage(m *paxos.Message) {
	if m.VBallot != m.Ballot {
		c.fail("read", 0, "confirms a leader although it has promised a higher ballot")
	}
}

func (c *Checker) checkPromiseDurable(d *replicaState, m *paxos.Message) {
	if d.promised < m.Ballot {
		c.fail("durable", 0, "sends a "+m.Kind.String()+" before its promise is durable")
	}
}

// checkVotesDurable checks that an Accepted or Voted message covers only durable votes. It skips
// the slots that the sender knows to be chosen, because no vote can change them and the sender may
// already have dropped them from memory.
func (c *Checker) checkVotesDurable(d *replicaState, m *paxos.Message) {
	for s := max(m.Span.Lo, m.Chosen+1); s < m.Span.Hi; s++ {
		if p := c.findProposal(s, m.Ballot); p == nil || p.voters&d.diskSetBit == 0 {
			c.fail("durable", s, "acknowledges a vote that is not on its disk")
		}
	}
}

// checkReportedVotes checks one Promise message. For each slot in m.Span, the message must report
// the sender's vote with the highest ballot.
func (c *Checker) checkReportedVotes(d *replicaState, m *paxos.Message) {
	for s := m.Span.Lo; s < m.Span.Hi && s <= paxos.Slot(len(c.proposalsBySlot)); s++ {
		reported := paxos.Ballot(0)
		if s-m.Span.Lo < paxos.Slot(len(m.Entries)) {
			reported = m.VBallot
		}
		for _, p := range c.proposalsBySlot[s-1] {
			if p.voters&d.diskSetBit != 0 && p.ballot > reported {
				c.fail("report", s, "promises without reporting its latest vote")
			}
		}
	}
}
