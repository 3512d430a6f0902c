package protocols

import (
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/sim"
)

// roundLeaderState is the state of a numberedRoundsServer that is leading a round or collecting
// promises for it.
type roundLeaderState struct {
	round           int64 // the round; 0 if the server has never started one
	phase1Done      bool  // a majority has promised
	promises        responderSet
	reportedVotes   []reportedVote // by sequence number: the vote from the highest reported round
	proposals       []sim.Value    // by sequence number
	followerNextSeq []int64        // by node: lowest sequence number not acknowledged in this round
	commitSentUpTo  []int64        // by node: sequence number of the last commit sent
}

// reportedVote is one item of a promise: the last value accepted for a sequence number, and its
// round.
type reportedVote struct {
	round int64
	value sim.Value
}

func (s *numberedRoundsServer) isLeader() bool { return s.phase1Done && s.round == s.promisedRound }

// tryToLeadOnDemand starts round n at the scenario's request, or this server's next round if n is
// sim.NoNumber. A leader may restart its current round as long as it has not proposed anything in
// it.
func (s *numberedRoundsServer) tryToLeadOnDemand(n int64, out *sim.Out) string {
	if n == sim.NoNumber {
		n = s.ballotNumbering.nextNumberAbove(max(s.promisedRound, s.round), s.self)
	} else if why := s.ballotNumbering.checkNumberUsable(n, s.self); why != "" {
		return why
	} else if again := n == s.round && s.isLeader() && len(s.proposals) == 0; !again &&
		n <= max(s.promisedRound, s.round) {
		// Refuse, because the other servers may have seen that round too and would not promise n.
		return "the node has already seen a round at least this high; a new leader needs a higher one"
	}
	s.beginRound(n, out)
	return ""
}

// onPropose handles a value that the scenario proposes directly, without a client. The server
// starts a round for it if necessary.
func (s *numberedRoundsServer) onPropose(in *sim.Input, out *sim.Out) string {
	if !s.isLeader() || in.N != sim.NoNumber || in.Value == 0 {
		if why := s.tryToLeadOnDemand(in.N, out); why != "" {
			return why
		}
	}
	if in.Value != 0 {
		out.Note(sim.Proposes, in.Value)
		s.onRequest(in.Value, out)
	}
	return ""
}

// onFailureDetector handles a report from the failure detector. If the leader is suspected, the
// first unsuspected server in the server list starts a new round.
func (s *numberedRoundsServer) onFailureDetector(in *sim.Input, out *sim.Out) {
	for _, n := range in.Peers {
		if in.Kind == sim.Suspect {
			s.suspectedNodes |= 1 << n
		} else {
			s.suspectedNodes &^= 1 << n
		}
	}
	if in.Kind == sim.Trust || s.suspectedNodes>>s.roundOwner(s.promisedRound)&1 == 0 {
		return
	}
	for _, n := range s.servers {
		if n == s.self {
			s.tryToLeadOnDemand(sim.NoNumber, out)
		}
		if s.suspectedNodes>>n&1 == 0 {
			return
		}
	}
}

// beginRound asks all servers to promise round n, and to report the values that they have accepted
// beyond this server's executed commands.
func (s *numberedRoundsServer) beginRound(n int64, out *sim.Out) {
	s.stepDown(out)
	s.roundLeaderState = roundLeaderState{round: n, followerNextSeq: s.followerNextSeq}
	s.promisedRound = n
	s.resetFollowerProgress()
	out.Round(n)
	out.Promise(n, sim.NoNumber)
	// The leader is also an acceptor, so its own promise and accepted values count.
	s.promises.add(s.self)
	if s.votesInPromiseRule != "bare" {
		for i := s.executedCount; i < len(s.log); i++ {
			s.keepHighestVote(int64(i+1), s.log[i].acceptedRound, s.log[i].acceptedValue)
		}
	}
	s.retransmit(out)
}

// resetFollowerProgress makes the leader resend its log to every follower from the beginning.
func (s *numberedRoundsServer) resetFollowerProgress() {
	s.commitSentUpTo = make([]int64, len(s.followerNextSeq))
	for i := range s.followerNextSeq {
		s.followerNextSeq[i] = 1
	}
}

// stepDown ends this server's leadership, or its attempt to lead, when a higher round starts.
func (s *numberedRoundsServer) stepDown(out *sim.Out) {
	if s.phase1Done {
		out.StepDown(s.round)
	}
	s.phase1Done = false
	s.roundLeaderState = roundLeaderState{round: s.round, followerNextSeq: s.followerNextSeq}
	out.Stop(timerRetransmit)
}

// addVotesToPromise fills promise m with the values that this server has accepted. The new leader
// has already executed the first `above` commands, so those are omitted. m.Body holds the complete
// report. The other fields are only for display. They show a single accepted value with its round,
// or a set of (sequence number, round, value) triples (M-45, M-49).
func (s *numberedRoundsServer) addVotesToPromise(above int64, m *sim.Message) {
	names := &s.runConfig.Log.Names
	m.Body = appendUint64(nil, uint64(s.executedCount))
	text := "{"
	count := 0
	for i := min(above, int64(len(s.log))); i < int64(len(s.log)); i++ {
		l := &s.log[i]
		own := s.votesInPromiseRule == "others" && s.roundOwner(l.acceptedRound) == s.self
		if s.votesInPromiseRule == "bare" || l.acceptedRound == 0 || own {
			continue
		}

		count++
		m.NA = l.acceptedRound
		m.VA = l.acceptedValue
		m.Seq = i + 1
		m.Body = appendUint64(appendUint64(m.Body, uint64(i+1)), uint64(l.acceptedRound))
		m.Body = append(appendUint64(m.Body, uint64(len(names.Bytes(l.acceptedValue)))),
			names.Bytes(l.acceptedValue)...)
		text += "(" + strconv.FormatInt(i+1, 10) + "," + strconv.FormatInt(l.acceptedRound, 10) +
			"," + names.Text(l.acceptedValue) + ")"
	}

	if count > 1 {
		m.VA = names.Of(text + "}")
		m.Seq = sim.NoNumber
	}
}

// onPromise counts a promise of this server's round, and leads when a majority has promised.
func (s *numberedRoundsServer) onPromise(m *sim.Message, out *sim.Out) {
	// Ignore a promise for an earlier round, because its sender may have accepted other values
	// since (B-16).
	if m.N == sim.NoNumber || m.N != s.round || m.N != s.promisedRound ||
		s.promises.nodes>>m.From&1 == 1 {
		return
	}
	s.promises.add(m.From)
	// Do not send accepts for commands that the sender has already executed.
	executed := s.collectVotesFromPromise(m)
	s.followerNextSeq[m.From] = max(s.followerNextSeq[m.From],
		min(executed, int64(s.executedCount))+1)
	if s.phase1Done {
		s.sendAccept(m.From, out)
	} else if s.isMajority(&s.promises) {
		s.becomeLeader(out)
	}
}

// collectVotesFromPromise records the accepted values in a promise, and returns how many commands
// its sender has executed.
func (s *numberedRoundsServer) collectVotesFromPromise(m *sim.Message) (executed int64) {
	if len(m.Body) < 8 {
		// A promise that a scenario forged has no body, so use its visible fields.
		s.keepHighestVote(max(m.Seq, 1), m.NA, m.VA)
		return 0
	}
	executed = int64(getUint64(m.Body))
	for b := m.Body[8:]; len(b) >= 24; {
		seq := int64(getUint64(b))
		rnd := int64(getUint64(b[8:]))
		size := getUint64(b[16:])
		s.keepHighestVote(seq, rnd, s.runConfig.Log.Names.OfBytes(b[24:24+size]))
		b = b[24+size:]
	}
	return executed
}

// keepHighestVote keeps, for each sequence number, the value that was accepted in the highest
// round. It is the only value that may already be chosen (M-45).
func (s *numberedRoundsServer) keepHighestVote(seq, rnd int64, v sim.Value) {
	if rnd < 1 || v == 0 || seq > maxLogSlots {
		return
	}
	for int64(len(s.reportedVotes)) < seq {
		s.reportedVotes = append(s.reportedVotes, reportedVote{})
	}
	if r := &s.reportedVotes[seq-1]; rnd > r.round {
		*r = reportedVote{rnd, v}
	}
}

// becomeLeader starts phase 2. It first proposes the values that the promises reported, with their
// old sequence numbers but in the new round, because any of them may already be chosen (M-45).
func (s *numberedRoundsServer) becomeLeader(out *sim.Out) {
	s.phase1Done = true
	out.Lead(s.round)
	// Propose the executed commands again too, because the other servers may lack them.
	for i := range s.executedCount {
		s.proposals = append(s.proposals, s.log[i].chosenValue)
	}
	for i := s.executedCount; i < len(s.reportedVotes) && s.reportedVotes[i].value != 0; i++ {
		s.proposals = append(s.proposals, s.reportedVotes[i].value)
		s.accept(s.round, int64(i+1), s.proposals[i], out)
	}
	for _, to := range s.servers {
		s.sendAccept(to, out)
	}
	for i := s.executedCount; i < len(s.proposals); i++ {
		s.broadcastOwnVote(int64(i+1), out)
	}
	s.proposeNext(out)
}

// broadcastOwnVote notifies all servers that the leader has accepted its own proposal. This is
// needed only with learn=all-to-all, where each server counts the accepts itself.
func (s *numberedRoundsServer) broadcastOwnVote(seq int64, out *sim.Out) {
	if s.learnRule == "all-to-all" {
		m := sim.NewMessage(msgRoundLearn)
		m.N = s.round
		m.V = s.proposals[seq-1]
		m.Seq = seq
		s.sendToOthers(m, out)
	}
}

// proposeNext proposes the next queued command once all earlier ones have been executed (M-46).
func (s *numberedRoundsServer) proposeNext(out *sim.Out) {
	if !s.isLeader() || s.executedCount < len(s.proposals) || len(s.commandQueue) == 0 {
		return
	}
	s.proposals = append(s.proposals, s.commandQueue[0])
	seq := int64(len(s.proposals))
	s.accept(s.round, seq, s.commandQueue[0], out)
	for _, to := range s.servers {
		if s.followerNextSeq[to] == seq {
			s.sendAccept(to, out)
		}
	}
	s.broadcastOwnVote(seq, out)
}

// sendAccept sends a follower the first proposal that it has not acknowledged in this round, and
// starts the retransmission timer. A follower that was cut off thus receives every command that it
// missed (M-47).
func (s *numberedRoundsServer) sendAccept(to sim.Node, out *sim.Out) {
	if !s.isFollowerBehind(to) {
		return
	}
	m := sim.NewMessage(msgRoundAccept)
	m.N = s.round
	m.Seq = s.followerNextSeq[to]
	m.V = s.proposals[m.Seq-1]
	out.Send(to, m)
	out.Set(timerRetransmit, s.retransmitAfter)
}

func (s *numberedRoundsServer) isFollowerBehind(n sim.Node) bool {
	return n != s.self && s.isLeader() && s.followerNextSeq[n] <= int64(len(s.proposals))
}

// retransmit resends the prepare to servers that have not promised, and the pending accept to
// servers that have not acknowledged it.
func (s *numberedRoundsServer) retransmit(out *sim.Out) {
	for _, to := range s.servers {
		if s.phase1Done || s.round != s.promisedRound || s.promises.nodes>>to&1 == 1 {
			s.sendAccept(to, out)
			continue
		}
		m := sim.NewMessage(msgRoundPrepare)
		m.N = s.round
		m.Seq = int64(s.executedCount)
		out.Send(to, m)
		out.Set(timerRetransmit, s.retransmitAfter)
	}
}

// onFollowerAck sends the next accept to a follower that has acknowledged the previous one.
func (s *numberedRoundsServer) onFollowerAck(m *sim.Message, out *sim.Out) {
	if !s.isFollowerBehind(m.From) || m.N != s.round || m.Seq != s.followerNextSeq[m.From] ||
		m.V != s.proposals[m.Seq-1] {
		return
	}
	s.followerNextSeq[m.From]++
	s.sendCommit(m.From, m.Seq, out)
	s.sendAccept(m.From, out)
	if !slices.ContainsFunc(s.servers, s.isFollowerBehind) {
		out.Stop(timerRetransmit)
	}
}

// sendCommits notifies the followers that they may execute the command at seq (M-53).
func (s *numberedRoundsServer) sendCommits(seq int64, out *sim.Out) {
	if !s.isLeader() {
		return
	}
	for _, to := range s.servers {
		if s.followerNextSeq[to] >= seq {
			s.sendCommit(to, seq, out)
		}
	}
}

// sendCommit sends a follower the commit for seq, at most once.
func (s *numberedRoundsServer) sendCommit(to sim.Node, seq int64, out *sim.Out) {
	v := s.slotState(seq).chosenValue
	if s.learnRule != "commit" || to == s.self || v == 0 || s.commitSentUpTo[to] >= seq {
		return
	}
	s.commitSentUpTo[to] = seq
	m := sim.NewMessage(msgRoundCommit)
	m.N = s.round
	m.V = v
	m.Seq = seq
	out.Send(to, m)
}

// encodeLeaderState appends the encoding of the server's state as a leader.
func (s *numberedRoundsServer) encodeLeaderState(dst []byte) []byte {
	dst = appendUint64(appendUint64(dst, uint64(s.round)), s.promises.nodes)
	for _, r := range s.reportedVotes {
		dst = append(appendUint64(dst, uint64(r.round)), s.runConfig.Log.Names.Bytes(r.value)...)
	}
	if !s.phase1Done {
		return dst
	}
	dst = encodeCommands(append(dst, 'l'), s.runConfig, s.proposals, '+')
	for _, n := range s.servers {
		dst = appendUint64(appendUint64(dst, uint64(s.followerNextSeq[n])),
			uint64(s.commitSentUpTo[n]))
	}
	return dst
}
