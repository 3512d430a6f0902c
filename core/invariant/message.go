package invariant

import "github.com/synodlab/synod/core/paxos"

// Sent checks a message, whether or not it will ever arrive. Drained calls it for each message of
// an output; a driver calls it for the messages that Replica.Supplied makes.
func (c *Checker) Sent(id paxos.DiskID, m *paxos.Message) {
	d := c.disk(id)
	if d == nil {
		return
	}
	if m.Chosen > c.prefix() {
		c.fail("chosen", c.prefix()+1, "announces a chosen prefix, though nothing is chosen")
		return
	}
	switch m.Kind {
	case paxos.Prepare, paxos.ReadOK:
		c.checkPromised(d, m)
	case paxos.Promise:
		c.checkPromised(d, m)
		c.checkReport(d, m)
	case paxos.Accepted:
		c.checkVoted(d, m)
	case paxos.Accept:
		c.noteProposals(m.Ballot, m.Span.Lo, m.Entries)
		c.checkPrepared(m)
		c.checkCertificate(m)
	case paxos.Chosen:
		c.checkChosen(m.Span.Lo, m.Entries, "sends as chosen a value that is not")
		c.checkCertificate(m)
	case paxos.Beat:
		c.checkCertificate(m)
	}
}

// checkCertificate checks a message that tells its receiver: whatever you accepted at this ballot,
// up to this prefix, is chosen.
func (c *Checker) checkCertificate(m *paxos.Message) {
	// A follower's heartbeat also names a ballot, but only the ballot's owner certifies.
	if m.Ballot.Node() != m.From || m.Ballot.Life() != m.Life || m.Ballot == 0 {
		return
	}
	for b := c.ballot(m.Ballot); b.unchecked != 0 && b.unchecked <= m.Chosen; b.unchecked++ {
		s := b.unchecked
		if p := c.proposal(s, m.Ballot); p != nil && p.digest != c.chosen[s-1].digest {
			c.fail("certificate", s, "marks its own proposal as chosen, though it lost")
		}
	}
}

func (c *Checker) checkPrepared(m *paxos.Message) {
	promised := c.ballot(m.Ballot).promised
	for s := m.Span.Lo; s < m.Span.Hi; s++ {
		// More than a window above the chosen prefix, nobody can know the configuration yet.
		e := c.eraOf(s)
		if s > c.prefix()+c.window || count(promised&e.voters) < e.members.Prepare() {
			c.fail("prepared", s, "proposes without the promises of a quorum")
		}
	}
}

func (c *Checker) checkPromised(d *disk, m *paxos.Message) {
	if d.promised < m.Ballot {
		c.fail("durable", 0, "sends a "+m.Kind.String()+" before its promise is durable")
	}
}

// checkVoted checks an acknowledgement. Slots that the sender knows to be chosen are exempt: it may
// have reused their memory, and no vote can change them any more.
func (c *Checker) checkVoted(d *disk, m *paxos.Message) {
	for s := max(m.Span.Lo, m.Chosen+1); s < m.Span.Hi; s++ {
		if p := c.proposal(s, m.Ballot); p == nil || p.voters&d.bit == 0 {
			c.fail("durable", s, "acknowledges a vote that is not on its disk")
		}
	}
}

// checkReport checks one part of a promise.
func (c *Checker) checkReport(d *disk, m *paxos.Message) {
	for s := m.Span.Lo; s < m.Span.Hi && s <= paxos.Slot(len(c.slots)); s++ {
		reported := paxos.Ballot(0)
		if s-m.Span.Lo < paxos.Slot(len(m.Entries)) {
			reported = m.VBallot
		}
		for _, p := range c.slots[s-1] {
			if p.voters&d.bit != 0 && p.ballot > reported {
				c.fail("report", s, "promises without reporting its latest vote")
			}
		}
	}
}
