package protocols

import "github.com/synodlab/synod/core/sim"

// atomicCommitSite is the coordinator or a participant of a commit protocol. It writes each step of
// a transaction to its disk before it sends any message about that step.
type atomicCommitSite struct {
	*atomicCommitSettings
	self            sim.Node
	transactions    []transaction // oldest first; at most one of them is undecided
	isCoordinator   bool          // this site is the coordinator, or has taken over from it
	sitesYetToReply uint64        // set of nodes that have not answered its last message
	votesNo         bool          // the scenario has made this site vote no
	suspectedNodes  uint64
	// failedSites holds the sites that have been suspected, or have restarted, since this site voted.
	// They may have missed a decision, so they take no part in the termination protocol.
	failedSites    uint64
	accountBalance int64 // balance of its account, if the state machine is a bank
}

type transaction struct {
	id    sim.Value
	phase transactionPhase
}

// Step implements sim.Process.
func (s *atomicCommitSite) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot:
		s.boot(in.Disk, out)
	case sim.Propose:
		return s.onPropose(in.Value, out)
	case sim.Refuse, sim.Agree:
		if s.runConfig.Roles[s.self]&sim.Participant == 0 {
			return "only participants vote"
		}
		s.votesNo = in.Kind == sim.Refuse
	case sim.Deliver:
		s.deliver(in.Message, out)
	case sim.Fired:
		s.onTimer(in.Timer, out)
	case sim.Suspect, sim.Trust:
		s.onFailureDetector(in, out)
	case sim.Durable:
	default:
		return "nodes in a commit protocol can only propose and vote"
	}
	return ""
}

// boot restores the log from disk. A site with an undecided transaction resends its last message,
// and any site that knows the decision answers. Most sites start no timeout, because a decision made
// on their own could contradict one that the others made while they were down.
func (s *atomicCommitSite) boot(d *sim.Disk, out *sim.Out) {
	s.accountBalance = s.openingBalance()
	for _, record := range d.Records {
		if len(record) > 0 && record[0] <= byte(txnPhaseAborted) {
			s.setPhase(s.runConfig.Log.Names.OfBytes(record[1:]), transactionPhase(record[0]))
		}
	}
	s.isCoordinator = s.self == s.coordinator
	s.sitesYetToReply = s.otherSites()
	t := s.undecidedTransaction()
	if t != nil {
		out.Note(sim.Waits, t.id)
	}
	// The coordinator resends its last decision, which may not have reached any site before the
	// crash (E-18). In three-phase commit, any site may be the only one that knows it.
	announces := s.isCoordinator || s.threePhase && !s.isRelease014
	if t == nil && announces && len(s.transactions) > 0 {
		t = &s.transactions[len(s.transactions)-1]
	}
	if t != nil {
		s.sendPhaseMessage(out, t)
	}

	switch {
	case t == nil || t.phase.decided() || s.threePhase && s.isRelease014:
	case s.isCoordinator && t.phase == txnPhaseWaiting:
		// Nobody can have committed before the coordinator has counted the votes, so it may still abort.
		s.startPhaseTimer(out)
	default:
		s.failedSites = 1 << s.self
	}
}

// setPhase records in memory that transaction v has reached phase p.
func (s *atomicCommitSite) setPhase(v sim.Value, p transactionPhase) *transaction {
	t := s.findTransaction(v)
	if t == nil {
		s.transactions = append(s.transactions, transaction{id: v})
		t = &s.transactions[len(s.transactions)-1]
	}
	t.phase = p
	if p == txnPhaseCommitted {
		s.accountBalance += s.balanceChange(v)
	}
	return t
}

func (s *atomicCommitSite) findTransaction(v sim.Value) *transaction {
	for i := range s.transactions {
		if s.transactions[i].id == v {
			return &s.transactions[i]
		}
	}
	return nil
}

// undecidedTransaction returns this site's undecided transaction, or nil if there is none.
func (s *atomicCommitSite) undecidedTransaction() *transaction {
	for i := range s.transactions {
		if !s.transactions[i].phase.decided() {
			return &s.transactions[i]
		}
	}
	return nil
}

// awaitsRepliesAbout reports whether sitesYetToReply concerns t, and not a later transaction.
func (s *atomicCommitSite) awaitsRepliesAbout(t *transaction) bool {
	if s.isRelease014 {
		return true
	}
	if undecided := s.undecidedTransaction(); undecided != nil {
		return t == undecided
	}
	return t == &s.transactions[len(s.transactions)-1]
}

func (s *atomicCommitSite) otherSites() uint64 { return nodeBitset(s.sites) &^ (1 << s.self) }

// enterPhase moves transaction v to phase p and writes the change to disk. The simulator holds
// later messages until the write is durable.
func (s *atomicCommitSite) enterPhase(out *sim.Out, v sim.Value, p transactionPhase) *transaction {
	if t := s.findTransaction(v); t == nil && p == txnPhaseWaiting {
		out.Note(sim.Waits, v)
		// The coordinator has just shown that it runs, even if the detector has not noticed yet.
		s.failedSites = s.suspectedNodes &^ (1 << s.coordinator)
	}
	t := s.setPhase(v, p)
	out.Write(sim.Stream, append([]byte{byte(p)}, s.runConfig.Log.Names.Bytes(v)...))
	switch p {
	case txnPhaseCommitted:
		out.Note(sim.Commits, v)
	case txnPhaseAborted:
		out.Note(sim.Aborts, v)
	}
	if p.decided() {
		out.Note(sim.Settled, v)
	}
	// The timers may belong to another transaction, which is still open.
	if p.decided() && (s.isRelease014 || s.undecidedTransaction() == nil) {
		out.Stop(timerCommitRetransmit)
		if s.hasPhaseTimer() {
			out.Stop(timerCommitPhaseTimeout)
		}
	}
	return t
}

// onPropose starts a transaction.
func (s *atomicCommitSite) onPropose(v sim.Value, out *sim.Out) string {
	switch t := s.undecidedTransaction(); {
	case s.self != s.coordinator:
		return "only the coordinator starts a transaction"
	case v == 0:
		return "a transaction needs a name: `TC proposes t1`"
	case t != nil:
		return "the coordinator has not decided " + s.runConfig.Log.Names.Text(t.id) + " yet"
	case s.findTransaction(v) != nil:
		return s.runConfig.Log.Names.Text(v) + " is already decided"
	}
	out.Note(sim.Proposes, v)
	s.sitesYetToReply = s.otherSites()
	s.sendPhaseMessage(out, s.enterPhase(out, v, txnPhaseWaiting))
	s.startPhaseTimer(out)
	return ""
}

// sendPhaseMessage sends this site's latest message about t to the sites that have not answered it.
// For the coordinator, that message announces the current phase. For an undecided participant it is
// the yes vote, which any site that knows the decision will answer.
func (s *atomicCommitSite) sendPhaseMessage(out *sim.Out, t *transaction) {
	m := sim.NewMessage(msgCommitVote)
	m.V = t.id
	switch {
	case s.isAskingForStates(t):
		m.Kind = msgGetState
	case s.isCoordinator, t.phase.decided():
		m.Kind = messageKindByPhase[t.phase]
	default:
		m.VA = s.runConfig.Log.Names.Of("yes")
	}
	for _, n := range s.sites {
		if s.sitesYetToReply>>n&1 == 1 {
			out.Send(n, m)
		}
	}
	if s.isCoordinator && s.retransmitAfter.enabled && s.sitesYetToReply != 0 {
		out.Set(timerCommitRetransmit, s.retransmitAfter.timeRange)
	}
}

func (s *atomicCommitSite) deliver(m *sim.Message, out *sim.Out) {
	t := s.findTransaction(m.V)
	if s.runConfig.Roles[s.self]&(sim.Coordinator|sim.Participant) == 0 || m.V == 0 {
		return
	}
	switch m.Kind {
	case msgCanCommit:
		s.onCanCommit(m, t, out)
	case msgCommitVote:
		s.onVote(m, t, out)
	case msgCommitPhaseAck:
		s.onAck(m, t, out)
	case msgGetState:
		s.onGetState(m, t, out)
	default:
		s.onPhaseMessage(m, t, out)
	}
}

// onCanCommit answers the coordinator's request for a vote.
func (s *atomicCommitSite) onCanCommit(m *sim.Message, t *transaction, out *sim.Out) {
	vote := "yes"
	switch {
	case s.self == s.coordinator:
		return
	case t == nil && s.undecidedTransaction() != nil:
		// This site's locks are held for another transaction.
		vote = "no"
	case t == nil && (s.votesNo || s.accountBalance+min(s.balanceChange(m.V), 0) < 0):
		// A site that votes no knows that the transaction aborts, so it takes no locks.
		s.enterPhase(out, m.V, txnPhaseAborted)
		vote = "no"
	case t == nil:
		// A site that has taken over an earlier transaction is only a participant in this one.
		s.isCoordinator = s.isCoordinator && s.isRelease014
		s.enterPhase(out, m.V, txnPhaseWaiting)
		s.startPhaseTimer(out)
	case t.phase.decided():
		// This site voted no, or another site took over from the coordinator and decided. Either
		// way the transaction is over, and the coordinator does not know that yet.
		s.sendOutcome(m.From, t, out)
		return
	case s.hasDeposed(m.From):
		return // the termination protocol has begun
	}
	s.sendVoteOrAck(out, msgCommitVote, m, vote)
}

// sendVoteOrAck answers m with a message that carries word, which is a vote or the name of a phase.
func (s *atomicCommitSite) sendVoteOrAck(out *sim.Out, kind uint8, m *sim.Message, word string) {
	answer := sim.NewMessage(kind)
	answer.V = m.V
	answer.VA = s.runConfig.Log.Names.Of(word)
	out.Send(m.From, answer)
}

// sendOutcome sends the decision on t to one site.
func (s *atomicCommitSite) sendOutcome(to sim.Node, t *transaction, out *sim.Out) {
	m := sim.NewMessage(messageKindByPhase[t.phase])
	m.V = t.id
	if s.isCoordinator && s.awaitsRepliesAbout(t) {
		s.sitesYetToReply |= 1 << to
	}
	out.Send(to, m)
}

// onVote counts a vote: one no is enough to abort, and a commit needs every yes.
func (s *atomicCommitSite) onVote(m *sim.Message, t *transaction, out *sim.Out) {
	yes := s.runConfig.Log.Names.Text(m.VA) == "yes"
	switch {
	case t == nil:
	case t.phase.decided():
		// The transaction is already decided. A late yes vote means that its sender has missed the
		// decision and still holds its locks, so send it the decision.
		if yes {
			s.sendOutcome(m.From, t, out)
		}
	case s.threePhase && !s.isRelease014 && s.self != s.coordinator:
		// A participant gets a vote only from a site that has restarted, and asks for the outcome.
		s.failedSites |= 1 << m.From
		s.continueWithoutFailedSites(out, t)
	case s.isRecovering() && t.phase == txnPhasePreCommitted:
		s.sendOutcome(m.From, t, out) // the sender was down when this site repeated the preCommit
	case !s.isCoordinator || t.phase != txnPhaseWaiting:
	case !yes:
		// If one site cannot commit, no site may (K-02), so the other votes do not matter.
		s.decide(out, t, txnPhaseAborted)
	default:
		s.sitesYetToReply &^= 1 << m.From
		s.advancePhase(out, t)
	}
}

// advancePhase takes the coordinator's next step, once all sites have answered.
func (s *atomicCommitSite) advancePhase(out *sim.Out, t *transaction) {
	switch {
	case s.sitesYetToReply != 0:
	case s.isAskingForStates(t):
		// No running site has seen a preCommit, so no site can have committed.
		s.decide(out, t, txnPhaseAborted)
	case s.threePhase && t.phase == txnPhaseWaiting:
		s.sitesYetToReply = s.otherSites()
		s.sendPhaseMessage(out, s.enterPhase(out, t.id, txnPhasePreCommitted))
		s.startPhaseTimer(out)
	default:
		s.decide(out, t, txnPhaseCommitted)
	}
}

// decide commits or aborts t. A coordinator then notifies the sites that may hold locks for t.
func (s *atomicCommitSite) decide(out *sim.Out, t *transaction, p transactionPhase) {
	tellsAll := p == txnPhaseCommitted || s.abortsOnMissingVote || s.isAskingForStates(t)
	s.enterPhase(out, t.id, p)
	if !s.isCoordinator {
		return
	}
	// A commit goes to every site. So does the abort of a coordinator that does not wait for all
	// votes, because a site whose yes vote was lost holds its locks until it is told. Any other
	// abort goes only to the sites that have answered yes.
	if tellsAll {
		s.sitesYetToReply = 0
	}
	s.sitesYetToReply = s.otherSites() &^ s.sitesYetToReply
	s.sendPhaseMessage(out, t)
}

// onPhaseMessage handles a preCommit, doCommit or abort from the coordinator or its replacement.
func (s *atomicCommitSite) onPhaseMessage(m *sim.Message, t *transaction, out *sim.Out) {
	to := txnPhaseCommitted
	switch m.Kind {
	case msgPreCommit:
		to = txnPhasePreCommitted
	case msgAbort:
		to = txnPhaseAborted
	}

	switch {
	case t == nil && to != txnPhaseAborted:
		// This site never voted, so the message must have been forged by the scenario.
		return
	case t == nil:
		s.enterPhase(out, m.V, txnPhaseAborted)
	case t.phase.decided() && to == txnPhasePreCommitted:
		s.sendOutcome(m.From, t, out)
		return
	case t.phase.decided() && t.phase != to:
		// One site has committed and another has aborted, which cannot be repaired (T-02).
		out.Note(sim.Alarm, m.V)
		return
	case t.phase < to && to == txnPhasePreCommitted && s.hasDeposed(m.From):
		// Its successor may already have aborted, because this site had no preCommit when it asked.
		return
	case t.phase < to:
		s.enterPhaseFromMessage(m, to, out)
	}

	s.sendVoteOrAck(out, msgCommitPhaseAck, m, s.phaseName(to))
}

// enterPhaseFromMessage moves this site to the phase that message m announces.
func (s *atomicCommitSite) enterPhaseFromMessage(
	m *sim.Message, to transactionPhase, out *sim.Out,
) {
	wasAsking := s.isAskingForStates(s.findTransaction(m.V))
	t := s.enterPhase(out, m.V, to)
	if !to.decided() {
		s.startPhaseTimer(out)
		// The new coordinator now knows that every vote was yes, so it leads the others to a commit.
		if wasAsking {
			s.becomeCoordinator(out, t)
		}
	} else if s.isCoordinator {
		s.sitesYetToReply = s.otherSites() &^ (1 << m.From)
		s.sendPhaseMessage(out, t)
	}
}

// onAck handles a site's confirmation that it has reached the announced phase.
func (s *atomicCommitSite) onAck(m *sim.Message, t *transaction, out *sim.Out) {
	// Ignore acknowledgments of an earlier phase.
	if t == nil || !s.isCoordinator || s.runConfig.Log.Names.Text(m.VA) != s.phaseName(t.phase) {
		return
	}
	// A late acknowledgment of an earlier transaction must not pass for a vote on the current one.
	if !s.awaitsRepliesAbout(t) {
		return
	}
	s.sitesYetToReply &^= 1 << m.From
	switch {
	case t.phase == txnPhasePreCommitted, s.isAskingForStates(t):
		s.advancePhase(out, t)
	case t.phase.decided() && s.sitesYetToReply == 0:
		out.Stop(timerCommitRetransmit)
	}
}

// onTimer handles a timeout while the site waits for an answer or for the next phase.
func (s *atomicCommitSite) onTimer(timer uint8, out *sim.Out) {
	if timer == timerCommitPhaseTimeout {
		s.onTimeout(out)
	} else if len(s.transactions) > 0 && s.isCoordinator && s.sitesYetToReply != 0 {
		t := s.undecidedTransaction()
		if t == nil {
			t = &s.transactions[len(s.transactions)-1]
		}
		s.sendPhaseMessage(out, t)
	}
}
