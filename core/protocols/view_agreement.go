package protocols

import (
	"math/bits"

	"github.com/synodlab/synod/core/sim"
)

// This file implements the Paxos that decides the next view, which is a numbered list of members.
// The state is reset for each view.
//
// The code follows the pseudocode in Karp's lecture on Paxos (scenarios K-15 to K-20), and uses his
// names. Q1 is prepare, R1 promise, Q2 accept, R2 accepted and Q3 chosen. n_h is the highest
// promised number, and n_a and v_a are the accepted number and value.

// viewChangeAcceptor is a server's acceptor state while the next view is being decided.
type viewChangeAcceptor struct {
	nextView       int64     // number of that view
	promisedBallot int64     // highest number promised (n_h)
	acceptedBallot int64     // highest number accepted (n_a)
	acceptedValue  sim.Value // the value accepted under that number (v_a)
	viewDecided    bool      // the view is decided and in use
}

// viewChangeProposer is a server's proposer state while the next view is being decided.
type viewChangeProposer struct {
	ballot            int64  // its proposal number
	highestUsedBallot int64  // highest number it has used for this view, even before a restart
	voters            uint64 // set of nodes of which a majority must agree
	promises          uint64
	accepts           uint64
	adoptedBallot     int64     // highest accepted number that a promise reported
	adoptedValue      sim.Value // the value reported with it
	proposedView      sim.Value
	announcedChosen   bool
}

func newViewChangeAcceptor(view int64) viewChangeAcceptor {
	return viewChangeAcceptor{
		nextView:       view,
		promisedBallot: sim.NoNumber,
		acceptedBallot: sim.NoNumber,
	}
}

func newViewChangeProposer() viewChangeProposer {
	return viewChangeProposer{
		ballot:            sim.NoNumber,
		highestUsedBallot: sim.NoNumber,
		adoptedBallot:     sim.NoNumber,
	}
}

// resetPaxosForNextView resets the Paxos state for the next view, unless agreement on that view has
// already started.
func (s *viewChangeServer) resetPaxosForNextView() {
	if s.nextView <= s.view {
		s.viewChangeAcceptor = newViewChangeAcceptor(s.view + 1)
		s.viewChangeProposer = newViewChangeProposer()
	}
}

// restorePaxosState restores the Paxos state for the next view from disk. It ignores records of
// earlier views.
func (s *viewChangeServer) restorePaxosState(d *sim.Disk) {
	s.viewChangeAcceptor = newViewChangeAcceptor(s.view + 1)
	s.viewChangeProposer = newViewChangeProposer()
	about := func(field uint8) (n int64, text []byte, ok bool) {
		b := d.Field(field)
		if len(b) < 16 || int64(getUint64(b)) != s.nextView {
			return 0, nil, false
		}
		return int64(getUint64(b[8:])), b[16:], true
	}
	if n, _, ok := about(diskFieldViewPromised); ok {
		s.promisedBallot = n
	}
	if n, text, ok := about(diskFieldViewAccepted); ok {
		// Accepting promised the number as well (B-06).
		s.acceptedBallot = n
		s.promisedBallot = max(s.promisedBallot, n)
		s.acceptedValue = s.runConfig.Log.Names.OfBytes(text)
	}
	if n, _, ok := about(diskFieldViewBallot); ok {
		s.highestUsedBallot = n
	}
}

// writeDiskField puts a number and a value on disk, marked with the view that is being decided.
func (s *viewChangeServer) writeDiskField(field uint8, n int64, v sim.Value, out *sim.Out) {
	record := appendUint64(appendUint64(nil, uint64(s.nextView)), uint64(n))
	out.Write(field, append(record, s.runConfig.Log.Names.Bytes(v)...))
}

// tryToLeadOnDemand starts a round at the scenario's request.
func (s *viewChangeServer) tryToLeadOnDemand(in *sim.Input, out *sim.Out) string {
	if in.Value != 0 {
		return "the proposed value is always the next view: `0 leads`"
	}
	s.resetPaxosForNextView()
	if in.N != sim.NoNumber {
		if why := s.ballotNumbering.checkNumberUsable(in.N, s.self); why != "" {
			return why
		}
		if in.N <= s.highestUsedBallot {
			return "the node has already used a number at least this high; every attempt needs a higher one"
		}
	}
	s.beginRound(in.N, out)
	return ""
}

// beginRound starts phase 1 by sending a prepare (Q1) to all voters. If n is sim.NoNumber, it uses
// a number higher than any that this server knows.
func (s *viewChangeServer) beginRound(n int64, out *sim.Out) {
	s.resetPaxosForNextView()
	if s.skipsConsensus {
		s.installViewUnilaterally(out)
		return
	}
	if n == sim.NoNumber {
		n = s.ballotNumbering.nextNumberAbove(max(s.highestUsedBallot, s.promisedBallot), s.self)
	}
	s.viewChangeProposer = newViewChangeProposer()
	s.ballot = n
	s.highestUsedBallot = n
	s.voters = s.eligibleVoters()
	out.Stop(timerStartViewChange)
	s.writeDiskField(diskFieldViewBallot, n, 0, out)
	out.Round(n)
	s.send(msgPrepare, s.voters, out)
	out.Set(timerPhaseTimeout, s.runConfig.Timeout)
}

// installViewUnilaterally switches to a new view (member list) without asking the other servers.
// The view consists of the servers that this one does not suspect.
func (s *viewChangeServer) installViewUnilaterally(out *sim.Out) {
	v := s.runConfig.Log.Names.Of(formatView(s.runConfig, s.nextView, s.unsuspectedServers()))
	out.Note(sim.Proposes, v)
	s.installView(v, out)
}

// eligibleVoters returns the set of servers of which a majority must agree on the next view. The
// set must include unreachable servers, so that any two majorities overlap. With majority=reachable
// it does not, and each side of a partition has its own majority (K-38).
func (s *viewChangeServer) eligibleVoters() uint64 {
	switch s.majorityRule {
	case "view":
		return nodeBitset(s.members)
	case "reachable":
		return nodeBitset(s.unsuspectedServers())
	}
	return nodeBitset(s.servers)
}

// isMajorityOfVoters reports whether a set holds more than half of the voters.
func (s *viewChangeServer) isMajorityOfVoters(set uint64) bool {
	return 2*bits.OnesCount64(set) > bits.OnesCount64(s.voters)
}

// send sends a message of the given kind for the current round to each server in the set to.
func (s *viewChangeServer) send(kind uint8, to uint64, out *sim.Out) {
	m := sim.NewMessage(kind)
	m.N = s.ballot
	m.Seq = s.nextView
	if kind != msgPrepare {
		m.V = s.proposedView
	}
	for _, n := range s.servers {
		if to>>n&1 == 1 {
			out.Send(n, m)
		}
	}
}

// onPaxosMessage handles a Paxos message about the next view.
func (s *viewChangeServer) onPaxosMessage(m *sim.Message, out *sim.Out) {
	if (m.Seq <= s.view && m.Kind != msgPrepare) || validBallotOrNone(m.N) < 0 {
		return
	}
	if m.Seq <= s.view {
		// The proposer has missed a view, so send it the current one.
		s.sendView(m.From, out)
		return
	}
	if m.Seq > s.view+1 {
		// This server has missed a view. It must fetch that view before it votes on the next,
		// because each view can determine the voters for its successor.
		s.fetchView(m.From, out)
		return
	}

	s.resetPaxosForNextView()
	switch m.Kind {
	case msgPrepare:
		s.onPrepare(m, out)
	case msgPromise:
		s.onPromise(m, out)
	case msgAccept:
		s.onAccept(m, out)
	case msgAccepted:
		s.onAccepted(m, out)
	}
}

// fetchView asks a server that is ahead to send its current view.
func (s *viewChangeServer) fetchView(of sim.Node, out *sim.Out) {
	fetch := sim.NewMessage(msgViewFetch)
	fetch.Seq = s.view + 1
	out.Send(of, fetch)
}

// sendView sends the current view to a server.
func (s *viewChangeServer) sendView(to sim.Node, out *sim.Out) {
	current := sim.NewMessage(msgChosen)
	current.Seq = s.view
	current.V = s.runConfig.Log.Names.Of(formatView(s.runConfig, s.view, s.members))
	out.Send(to, current)
}

// onFetchView sends the current view to a server that missed it.
func (s *viewChangeServer) onFetchView(m *sim.Message, out *sim.Out) {
	if m.Seq > s.view {
		return
	}
	s.sendView(m.From, out)
	// Resend the prepare, because the sender could not answer it while it lacked the current view.
	// Its vote may be needed for a majority, even if it is not a participant of that view.
	if s.ballot != sim.NoNumber && s.nextView > s.view && !s.announcedChosen {
		s.send(msgPrepare, 1<<m.From&s.voters&^s.promises, out)
	}
}

// onPrepare answers a prepare (Q1) with a promise if its number is higher than the promised one.
func (s *viewChangeServer) onPrepare(m *sim.Message, out *sim.Out) {
	if m.N <= s.promisedBallot {
		// A duplicate of the promised prepare is not a conflict, so it is not traced as a
		// rejection.
		if m.N < s.promisedBallot {
			out.Refuse(m.From, m.N, s.promisedBallot)
		}
		return
	}
	s.promisedBallot = m.N
	s.writeDiskField(diskFieldViewPromised, m.N, 0, out)
	out.Promise(m.N, s.nextView)
	s.startRoundTimer(out)
	r := sim.NewMessage(msgPromise)
	r.N = m.N
	r.NA = s.acceptedBallot
	r.VA = s.acceptedValue
	r.Seq = s.nextView
	out.Send(m.From, r)
}

// startRoundTimer starts the timeout for a round that another server leads.
func (s *viewChangeServer) startRoundTimer(out *sim.Out) {
	out.Stop(timerStartViewChange)
	out.Set(timerPhaseTimeout, s.runConfig.Timeout)
}

// onPromise counts a promise (R1). Once a majority has promised, it sends an accept (Q2) to those
// servers. It proposes the reported value with the highest number or, if there is none, a new view
// (K-19).
func (s *viewChangeServer) onPromise(m *sim.Message, out *sim.Out) {
	from := uint64(1) << m.From & s.voters &^ s.promises
	if m.N != s.ballot || from == 0 {
		return
	}

	s.promises |= from
	if s.proposedView != 0 {
		// This promise arrived after the majority, but its sender's vote may still be needed.
		s.send(msgAccept, from, out)
		return
	}

	if m.VA != 0 && m.NA > s.adoptedBallot {
		s.adoptedBallot = m.NA
		s.adoptedValue = m.VA
	}
	if !s.isMajorityOfVoters(s.promises) {
		return
	}

	s.proposedView = s.adoptedValue
	if s.proposedView == 0 {
		view := formatView(s.runConfig, s.nextView, s.unsuspectedServers())
		s.proposedView = s.runConfig.Log.Names.Of(view)
		out.Note(sim.Proposes, s.proposedView)
	}
	s.send(msgAccept, s.promises, out)
}

// onAccept accepts a proposal (Q2) unless a higher number has been promised. Accepting also
// promises the proposal's number (K-20).
func (s *viewChangeServer) onAccept(m *sim.Message, out *sim.Out) {
	if m.N < s.promisedBallot || m.V == 0 {
		out.Refuse(m.From, m.N, s.promisedBallot)
		return
	}
	s.promisedBallot = m.N
	s.acceptedBallot = m.N
	s.acceptedValue = m.V
	s.writeDiskField(diskFieldViewAccepted, m.N, m.V, out)
	out.Accept(m.N, s.nextView, m.V)
	s.startRoundTimer(out)
	r := sim.NewMessage(msgAccepted)
	r.N = m.N
	r.V = m.V
	r.Seq = s.nextView
	out.Send(m.From, r)
}

// onAccepted counts a vote (R2), and announces the view to all servers once a majority has accepted
// it.
func (s *viewChangeServer) onAccepted(m *sim.Message, out *sim.Out) {
	if m.N != s.ballot || s.proposedView == 0 || s.announcedChosen {
		return
	}
	s.accepts |= 1 << m.From & s.voters
	if s.isMajorityOfVoters(s.accepts) {
		s.announcedChosen = true
		all := ^uint64(0)
		s.send(msgChosen, all, out)
	}
}
