package conform

import "github.com/synodlab/synod/core/paxos"

// onSend translates a message that d sends, whether or not it will arrive.
func (m *Monitor) onSend(d *disk, msg *paxos.Message) {
	switch b := msg.Ballot; msg.Kind {
	case paxos.Promise:
		if b == 0 {
			m.onTestimony(d, msg)
		} else {
			m.onPromise(d, msg)
		}
	case paxos.Accepted:
		// The leader never counts a slot in its prefix again, so those need no step.
		for s := max(msg.Span.Lo, m.prefix.get(b)+1); s < msg.Span.Hi && !m.stopped; s++ {
			m.must(m.acknowledge(d.node, b, s))
		}
	case paxos.Accept, paxos.Chosen, paxos.Beat:
		if atOwnBallot(msg) {
			m.must(m.announce(b, msg.Chosen))
		}
		if isHandOver(msg) {
			m.must(m.handOver(b))
		}
	case paxos.Voted:
		m.onShare(msg)
	case paxos.Read:
		m.onReadSent(d, b, round(msg.Round))
	case paxos.ReadOK:
		m.onReadOK(d, b, round(msg.Round))
	}
}

func atOwnBallot(msg *paxos.Message) bool {
	return msg.Ballot != 0 && msg.Ballot.Node() == msg.From && msg.Ballot.Life() == msg.Life
}

// takeOverFlag is the flag in a heartbeat that tells its recipient to campaign.
const takeOverFlag = 1 << 2

func isHandOver(msg *paxos.Message) bool {
	return msg.Kind == paxos.Beat && msg.Round&takeOverFlag != 0 && atOwnBallot(msg)
}

// reportedVote returns the vote that a Promise message reports in slot s, or zeros if there is
// none.
func reportedVote(msg *paxos.Message, s slot) (ballot, value) {
	if i := s - msg.Span.Lo; i < slot(len(msg.Entries)) {
		return msg.VBallot, valueOf(&msg.Entries[i])
	}
	return 0, 0
}

func (m *Monitor) onTestimony(d *disk, msg *paxos.Message) {
	for s := msg.Span.Lo; s < msg.Span.Hi && !m.stopped; s++ {
		a, v := reportedVote(msg, s)
		m.must(m.testify(d.node, s, a, v))
	}
}

func (m *Monitor) onPromise(d *disk, msg *paxos.Message) {
	b, end := msg.Ballot, msg.Span.Hi
	if !m.joinBallot(d, b) {
		return
	}
	if end == paxos.Forever {
		end = msg.Span.Lo + slot(len(msg.Entries))
		m.reportEmptyFrom(d, b, end)
	} else if m.disks[m.owner(b)].damaged {
		m.reportEmptyFrom(d, b, m.beyondWindow(msg))
	}
	for s := msg.Span.Lo; s < end && !m.stopped; s++ {
		a, v := reportedVote(msg, s)
		m.must(m.report(d.node, b, s, a, v))
	}
}

// beyondWindow returns the first slot in which the sender of a Promise cannot have voted. A
// candidate with lost votes treats the slots from there on as reported (see countBySlot).
func (m *Monitor) beyondWindow(msg *paxos.Message) slot { return msg.Chosen + m.window + 1 }

// reportEmptyFrom takes the action reportRest, unless an earlier part has already said as much.
func (m *Monitor) reportEmptyFrom(d *disk, b ballot, s slot) {
	if !m.reportedEmpty(d.node, b, s) {
		m.must(m.reportRest(d.node, b, s))
	}
}
