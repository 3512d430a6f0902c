package protocols

import (
	"slices"

	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// textbookLogLeaderState is the state of a textbookLogServer that is leading or collecting
// promises.
type textbookLogLeaderState struct {
	ballot     int64 // ballot of its last round; sim.NoNumber if it has never started one
	phase1Done bool  // phase 1 is complete
	leading    bool
	promises   responderSet
	// promisePartsReceived lists, for each node, the slots for which a part of its promise has
	// arrived. Slot 0 stands for a promise that reports nothing.
	promisePartsReceived [][]int64
	reportedVotes        []logSlot // by slot: the report with the highest number
	proposals            []proposal
	waitingProposals     []sim.Value // commands to propose after the reported slots
}

// proposal is a leader's proposal for one slot. Its value is 0 if the slot is left empty.
type proposal struct {
	value  sim.Value
	votes  responderSet
	chosen bool
}

// campaign starts phase 1, at the scenario's request or after an election timeout. The server's own
// promise is durable before the prepares are sent, so no later incarnation reuses the number
// (B-15).
func (s *textbookLogServer) campaign(n int64, out *sim.Out) string {
	if n == sim.NoNumber {
		n = s.ballotNumbering.nextNumberAbove(s.highestSeenBallot, s.self)
	} else if why := s.ballotNumbering.checkNumberUsable(n, s.self); why != "" {
		return why
	} else if n <= s.highestSeenBallot {
		return "the node has already seen a number at least this high"
	}
	s.stepDown(out)
	s.textbookLogLeaderState = textbookLogLeaderState{
		ballot:               n,
		promisePartsReceived: make([][]int64, len(s.runConfig.Nodes)),
	}
	s.highestSeenBallot = n
	s.promisedBallot = n
	s.writeRecord(out, recordKindPromise, n, 0, 0)
	out.Round(n)
	m := sim.NewMessage(msgTextbookPrepare)
	m.N = n
	out.Broadcast(s.servers, m)
	return ""
}

// updateHighestSeenBallot remembers the highest number. A leader that sees a higher one than its
// own steps down.
func (s *textbookLogServer) updateHighestSeenBallot(n int64, out *sim.Out) {
	s.highestSeenBallot = max(s.highestSeenBallot, n)
	if s.highestSeenBallot > s.ballot {
		s.stepDown(out)
	}
}

func (s *textbookLogServer) stepDown(out *sim.Out) {
	if s.leading {
		s.leading = false
		s.leaderReadState = leaderReadState{}
		out.StepDown(s.ballot)
	}
}

// onPromise handles one part of a promise. A promise has one part for each accepted slot.
func (s *textbookLogServer) onPromise(m *sim.Message, out *sim.Out) {
	// Ignore a promise for an earlier round, because its sender may have accepted other values
	// since (B-16).
	if m.N == sim.NoNumber || m.N != s.ballot || m.Seq > maxLogSlots {
		return
	}

	slot := max(m.Seq, 0)
	if slot > 0 && m.NA != sim.NoNumber {
		s.keepHighestVote(slot, m)
	}

	got := &s.promisePartsReceived[m.From]
	if !slices.Contains(*got, slot) {
		*got = append(*got, slot)
	}
	// Wait for all parts. A missing part may report a chosen value, whose slot would otherwise look
	// free (B-24).
	if s.multipartPromiseRule == "all" && uint64(len(*got)) < max(messageIncarnation(m), 1) {
		return
	}

	s.promises.add(m.From)
	switch {
	case s.phase1Done:
		// Phase 1 is already complete, but this promise may come from a member of a later
		// configuration. It may complete the majority that the leader needs to propose in that
		// configuration's slots.
		s.proposeNext(out)
	case s.promises.hasMajorityOf(s.membersAtSlot(int64(s.executedCount) + 1)):
		s.phase1Done = true
		s.becomeLeader(out)
	}
}

// keepHighestVote keeps, for each slot, the reported value with the highest number. It is the only
// value that may already be chosen.
func (s *textbookLogServer) keepHighestVote(slot int64, m *sim.Message) {
	if l := s.reportedVoteAt(slot); m.NA > l.ballot {
		l.ballot = m.NA
		l.value = m.VA
	}
}

func (s *textbookLogServer) reportedVoteAt(slot int64) *logSlot {
	for int64(len(s.reportedVotes)) < slot {
		s.reportedVotes = append(s.reportedVotes, logSlot{ballot: sim.NoNumber})
	}
	return &s.reportedVotes[slot-1]
}

// becomeLeader starts phase 2. It proposes each reported value again, in its old slot but under the
// new number, because the value may have only a single vote (B-25). It fills the gaps with no-ops,
// because no slot after a gap can be executed (B-26). It then proposes the waiting commands.
func (s *textbookLogServer) becomeLeader(out *sim.Out) {
	s.leading = s.highestSeenBallot == s.ballot
	if s.leading {
		out.Lead(s.ballot)
		s.sendHeartbeat(out)
	}
	for i := range s.log {
		if l := &s.log[i]; l.chosen {
			s.reportedVoteAt(int64(i + 1)).value = l.value
		}
	}
	// Deliberately wrong: closing the gaps moves reported values to other slots, where they may be
	// chosen a second time (B-26).
	if s.gapFillRule == "compact" {
		s.reportedVotes = slices.DeleteFunc(s.reportedVotes, func(l logSlot) bool {
			return l.value == 0
		})
	}
	s.waitingProposals = append(s.waitingProposals, s.unproposedCommands...)
	s.unproposedCommands = nil
	s.proposeNext(out)
}

// nextProposal returns the value to propose in slot, which is the first slot without a proposal,
// and whether there is anything to propose. The value is 0 if the slot is left empty.
func (s *textbookLogServer) nextProposal(slot int64) (sim.Value, bool) {
	switch {
	case slot > int64(len(s.reportedVotes)) && len(s.waitingProposals) > 0:
		return s.waitingProposals[0], true
	case slot > int64(len(s.reportedVotes)):
		return 0, false
	}
	v := s.reportedVotes[slot-1].value
	if v == 0 && s.gapFillRule != "leave" {
		v = s.noOp()
	}
	return v, true
}

// proposeNext proposes values until none are left or the next slot is blocked.
func (s *textbookLogServer) proposeNext(out *sim.Out) {
	for s.phase1Done {
		slot := int64(len(s.proposals) + 1)
		may := s.mayPropose(slot)
		// A slot that is known to be chosen needs no proposal. Its members may have left the
		// cluster long ago, in which case they will never promise.
		known := slot <= int64(len(s.log)) && s.slotState(slot).chosen
		v, any := s.nextProposal(slot)
		if !any || (v != 0 && !may && !known) {
			return
		}

		if slot > int64(len(s.reportedVotes)) {
			s.waitingProposals = s.waitingProposals[1:]
		}
		s.proposals = append(s.proposals, proposal{value: v, chosen: !may})
		if v != 0 && may {
			m := sim.NewMessage(msgTextbookAccept)
			m.N = s.ballot
			m.V = v
			m.Seq = slot
			to := s.membersAtSlot(slot)
			if named, ok := s.parseMembership(v); ok && s.membershipRule == "appended" {
				to = named
			}
			out.Broadcast(nodesInBitset(to), m)
		}
	}
}

// onAccepted counts a vote for one slot (phase 2b), and announces the slot once it is chosen.
func (s *textbookLogServer) onAccepted(m *sim.Message, out *sim.Out) {
	if !s.phase1Done || m.N != s.ballot || m.Seq > int64(len(s.proposals)) {
		return
	}
	p := &s.proposals[m.Seq-1]
	p.votes.add(m.From)
	if p.chosen || p.value == 0 || !p.votes.hasMajorityOf(s.membersAtSlot(m.Seq)) {
		return
	}
	p.chosen = true
	for _, to := range s.servers {
		if to != s.self {
			c := sim.NewMessage(msgTextbookChosen)
			c.N = s.ballot
			c.Seq = m.Seq
			out.Send(to, c)
		}
	}
	s.learn(m.Seq, p.value, out)
	s.proposeNext(out)
}

// onRequest handles a client's command. The server answers it, proposes it, or queues it until it
// becomes the leader.
func (s *textbookLogServer) onRequest(v sim.Value, out *sim.Out) {
	switch {
	case s.hasExecuted(v) && !s.executesDuplicates:
		// The answer was lost, and the client asks again (B-31).
		s.reply(out, v)
	case (s.leading || s.followersServeReads()) && s.isRead(v):
		s.onRead(v, out)
	case slices.Contains(s.unansweredCommands, v):
	default:
		s.unansweredCommands = append(s.unansweredCommands, v)
		if s.leading {
			s.waitingProposals = append(s.waitingProposals, v)
			s.proposeNext(out)
		} else {
			s.unproposedCommands = append(s.unproposedCommands, v)
		}
	}
}

// encodeState appends the encoding of every field that can affect a later step.
func (l *textbookLogLeaderState) encodeState(dst []byte, names *trace.Names) []byte {
	dst = appendUint64(appendUint64(dst, uint64(l.ballot)), l.promises.nodes)
	if l.phase1Done {
		dst = append(dst, 'r')
	}
	if l.leading {
		dst = append(dst, 'l')
	}

	for _, slots := range l.promisePartsReceived {
		dst = append(dst, byte(len(slots)))
		for _, slot := range slots {
			dst = appendUint64(dst, uint64(slot))
		}
	}

	for i := range l.reportedVotes {
		dst = appendUint64(append(dst, names.Bytes(l.reportedVotes[i].value)...),
			uint64(l.reportedVotes[i].ballot))
	}
	for i := range l.proposals {
		p := &l.proposals[i]
		dst = appendUint64(append(append(dst, 0), names.Bytes(p.value)...), p.votes.nodes)
	}
	for _, v := range l.waitingProposals {
		dst = append(append(dst, '+'), names.Bytes(v)...)
	}
	return dst
}
