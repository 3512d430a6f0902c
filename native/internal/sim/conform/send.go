package conform

import "github.com/synodlab/synod/core/paxos"

// onSend translates a message that d sends, whether or not it will arrive.
func (m *Monitor) onSend(d *nodeTracker, msg *paxos.Message) {
	switch b := msg.Ballot; msg.Kind {
	case paxos.Promise:
		if b == 0 {
			m.onVoteReport(d, msg)
		} else {
			m.onPromise(d, msg)
		}
	case paxos.Accepted:
		// The leader never counts a slot in its prefix again, so those need no step.
		for s := max(msg.Span.Lo, m.prefix.get(b)+1); s < msg.Span.Hi && !m.stopped; s++ {
			m.checkModelStep(m.acknowledgeVote(d.modelNode, b, s))
		}
	case paxos.Accept, paxos.Chosen, paxos.Beat:
		if senderOwnsBallot(msg) {
			m.checkModelStep(m.announceChosenPrefix(b, msg.Chosen))
		}
		if isLeaderTransfer(msg) {
			m.checkModelStep(m.transferLeadership(b))
		}
	case paxos.Voted:
		m.onLeaderVotesSent(msg)
	case paxos.Read:
		m.onReadSent(d, b, round(msg.Round))
	case paxos.ReadOK:
		m.onReadOK(d, b, round(msg.Round))
	}
}

func senderOwnsBallot(msg *paxos.Message) bool {
	return msg.Ballot != 0 && msg.Ballot.Node() == msg.From && msg.Ballot.Life() == msg.Life
}

// leaderTransferFlag is the flag in a heartbeat that tells its recipient to campaign.
const leaderTransferFlag = 1 << 2

func isLeaderTransfer(msg *paxos.Message) bool {
	return msg.Kind == paxos.Beat && msg.Round&leaderTransferFlag != 0 && senderOwnsBallot(msg)
}

// reportedVote returns the vote that a Promise message reports in slot s, or zeros if there is
// none.
func reportedVote(msg *paxos.Message, s slot) (ballot, value) {
	if i := s - msg.Span.Lo; i < slot(len(msg.Entries)) {
		return msg.VBallot, hashEntry(&msg.Entries[i])
	}
	return 0, 0
}

func (m *Monitor) onVoteReport(d *nodeTracker, msg *paxos.Message) {
	for s := msg.Span.Lo; s < msg.Span.Hi && !m.stopped; s++ {
		a, v := reportedVote(msg, s)
		m.checkModelStep(m.sendWitnessVote(d.modelNode, s, a, v))
	}
}

func (m *Monitor) onPromise(d *nodeTracker, msg *paxos.Message) {
	b := msg.Ballot
	end := msg.Span.Hi
	if !m.expireLeasesAndJoinBallot(d, b) {
		return
	}
	if end == paxos.Forever {
		end = msg.Span.Lo + slot(len(msg.Entries))
		m.reportNoVotesFromSlot(d, b, end)
	} else if m.trackers[m.owner(b)].hasLostVotes {
		m.reportNoVotesFromSlot(d, b, m.firstSlotBeyondVoteWindow(msg))
	}
	for s := msg.Span.Lo; s < end && !m.stopped; s++ {
		a, v := reportedVote(msg, s)
		m.checkModelStep(m.reportVote(d.modelNode, b, s, a, v))
	}
}

// firstSlotBeyondVoteWindow returns the first slot in which the sender of a Promise cannot have
// voted. A candidate with lost votes treats the slots from there on as reported (see
// countPromisesPerSlot in core/paxos).
func (m *Monitor) firstSlotBeyondVoteWindow(msg *paxos.Message) slot {
	return msg.Chosen + m.window + 1
}

// reportNoVotesFromSlot takes the action reportNoMoreVotes, unless an earlier part has already said
// as much.
func (m *Monitor) reportNoVotesFromSlot(d *nodeTracker, b ballot, s slot) {
	if !m.reportedEmpty(d.modelNode, b, s) {
		m.checkModelStep(m.reportNoMoreVotes(d.modelNode, b, s))
	}
}
