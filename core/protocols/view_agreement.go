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

// agreement is a server's acceptor state while the next view is being decided.
type agreement struct {
	nextView      int64     // number of that view
	promised      int64     // highest number promised (n_h)
	accepted      int64     // highest number accepted (n_a)
	acceptedValue sim.Value // the value accepted under that number (v_a)
	done          bool      // the view is decided and in use
}

// viewCampaign is a server's proposer state while the next view is being decided.
type viewCampaign struct {
	number        int64  // its proposal number
	highestUsed   int64  // highest number it has used for this view, even before a restart
	voters        uint64 // set of nodes of which a majority must agree
	promises      uint64
	accepts       uint64
	adoptedNumber int64     // highest accepted number that a promise reported
	adoptedValue  sim.Value // the value reported with it
	proposed      sim.Value
	announced     bool
}

func newAgreement(view int64) agreement {
	return agreement{nextView: view, promised: sim.NoNumber, accepted: sim.NoNumber}
}

func newViewCampaign() viewCampaign {
	return viewCampaign{number: sim.NoNumber, highestUsed: sim.NoNumber,
		adoptedNumber: sim.NoNumber}
}

// openNextView resets the Paxos state for the next view, unless agreement on that view has already
// started.
func (s *viewServer) openNextView() {
	if s.nextView <= s.view {
		s.agreement, s.viewCampaign = newAgreement(s.view+1), newViewCampaign()
	}
}

// restoreAgreement restores the Paxos state for the next view from disk. It ignores records of
// earlier views.
func (s *viewServer) restoreAgreement(d *sim.Disk) {
	s.agreement, s.viewCampaign = newAgreement(s.view+1), newViewCampaign()
	about := func(field uint8) (n int64, text []byte, ok bool) {
		b := d.Field(field)
		if len(b) < 16 || int64(getUint64(b)) != s.nextView {
			return 0, nil, false
		}
		return int64(getUint64(b[8:])), b[16:], true
	}
	if n, _, ok := about(fieldViewPromised); ok {
		s.promised = n
	}
	if n, text, ok := about(fieldViewAccepted); ok {
		// Accepting promised the number as well (B-06).
		s.accepted, s.promised = n, max(s.promised, n)
		s.acceptedValue = s.place.Log.Names.OfBytes(text)
	}
	if n, _, ok := about(fieldViewNumber); ok {
		s.highestUsed = n
	}
}

// write puts a number and a value on disk, marked with the view that is being decided.
func (s *viewServer) write(field uint8, n int64, v sim.Value, out *sim.Out) {
	record := appendUint64(appendUint64(nil, uint64(s.nextView)), uint64(n))
	out.Write(field, append(record, s.place.Log.Names.Bytes(v)...))
}

// onLead starts a round at the scenario's request.
func (s *viewServer) onLead(in *sim.Input, out *sim.Out) string {
	if in.Value != 0 {
		return "the proposed value is always the next view: `0 leads`"
	}
	s.openNextView()
	if in.N != sim.NoNumber {
		if why := s.numbers.refusal(in.N, s.self); why != "" {
			return why
		}
		if in.N <= s.highestUsed {
			return "the node has already used a number at least this high; every attempt needs a " +
				"higher one"
		}
	}
	s.beginRound(in.N, out)
	return ""
}

// beginRound starts phase 1 by sending a prepare (Q1) to all voters. If n is sim.NoNumber, it uses
// a number higher than any that this server knows.
func (s *viewServer) beginRound(n int64, out *sim.Out) {
	s.openNextView()
	if s.decidesAlone {
		s.installAlone(out)
		return
	}
	if n == sim.NoNumber {
		n = s.numbers.nextAbove(max(s.highestUsed, s.promised), s.self)
	}
	s.viewCampaign = newViewCampaign()
	s.number, s.highestUsed, s.voters = n, n, s.electorate()
	out.Stop(timerDelay)
	s.write(fieldViewNumber, n, 0, out)
	out.Round(n)
	s.send(kindPrepare, s.voters, out)
	out.Set(timerPhase, s.place.Timeout)
}

// installAlone switches to a new view (member list) without asking the other servers. The view
// consists of the servers that this one does not suspect.
func (s *viewServer) installAlone(out *sim.Out) {
	v := s.place.Log.Names.Of(viewText(s.place, s.nextView, s.unsuspectedServers()))
	out.Note(sim.Proposes, v)
	s.installView(v, out)
}

// electorate returns the set of servers of which a majority must agree on the next view. The set
// must include unreachable servers, so that any two majorities overlap. With majority=reachable it
// does not, and each side of a partition has its own majority (K-38).
func (s *viewServer) electorate() uint64 {
	switch s.majorityRule {
	case "view":
		return setOf(s.members)
	case "reachable":
		return setOf(s.unsuspectedServers())
	}
	return setOf(s.servers)
}

// isVotersMajority reports whether a set holds more than half of the voters.
func (s *viewServer) isVotersMajority(set uint64) bool {
	return 2*bits.OnesCount64(set) > bits.OnesCount64(s.voters)
}

// send sends a message of the given kind for the current round to each server in the set to.
func (s *viewServer) send(kind uint8, to uint64, out *sim.Out) {
	m := sim.NewMessage(kind)
	m.N, m.Seq = s.number, s.nextView
	if kind != kindPrepare {
		m.V = s.proposed
	}
	for _, n := range s.servers {
		if to>>n&1 == 1 {
			out.Send(n, m)
		}
	}
}

// onAgreement handles a Paxos message about the next view.
func (s *viewServer) onAgreement(m *sim.Message, out *sim.Out) {
	if m.Seq <= s.view && m.Kind != kindPrepare || validNumber(m.N) < 0 {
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
	s.openNextView()
	switch m.Kind {
	case kindPrepare:
		s.onPrepare(m, out)
	case kindPromise:
		s.onPromise(m, out)
	case kindAccept:
		s.onAccept(m, out)
	case kindAccepted:
		s.onAccepted(m, out)
	}
}

// fetchView asks a server that is ahead to send its current view.
func (s *viewServer) fetchView(of sim.Node, out *sim.Out) {
	fetch := sim.NewMessage(kindViewFetch)
	fetch.Seq = s.view + 1
	out.Send(of, fetch)
}

// sendView sends the current view to a server.
func (s *viewServer) sendView(to sim.Node, out *sim.Out) {
	current := sim.NewMessage(kindChosen)
	current.Seq = s.view
	current.V = s.place.Log.Names.Of(viewText(s.place, s.view, s.members))
	out.Send(to, current)
}

// onFetch sends the current view to a server that missed it.
func (s *viewServer) onFetch(m *sim.Message, out *sim.Out) {
	if m.Seq > s.view {
		return
	}
	s.sendView(m.From, out)
	// Resend the prepare, because the sender could not answer it while it lacked the current view.
	// Its vote may be needed for a majority, even if it is not a participant of that view.
	if s.number != sim.NoNumber && s.nextView > s.view && !s.announced {
		s.send(kindPrepare, 1<<m.From&s.voters&^s.promises, out)
	}
}

// onPrepare answers a prepare (Q1) with a promise if its number is higher than the promised one.
func (s *viewServer) onPrepare(m *sim.Message, out *sim.Out) {
	if m.N <= s.promised {
		// A duplicate of the promised prepare is not a conflict, so it is not traced as a
		// rejection.
		if m.N < s.promised {
			out.Refuse(m.From, m.N, s.promised)
		}
		return
	}
	s.promised = m.N
	s.write(fieldViewPromised, m.N, 0, out)
	out.Promise(m.N, s.nextView)
	s.startRoundTimer(out)
	r := sim.NewMessage(kindPromise)
	r.N, r.NA, r.VA, r.Seq = m.N, s.accepted, s.acceptedValue, s.nextView
	out.Send(m.From, r)
}

// startRoundTimer starts the timeout for a round that another server leads.
func (s *viewServer) startRoundTimer(out *sim.Out) {
	out.Stop(timerDelay)
	out.Set(timerPhase, s.place.Timeout)
}

// onPromise counts a promise (R1). Once a majority has promised, it sends an accept (Q2) to those
// servers. It proposes the reported value with the highest number or, if there is none, a new view
// (K-19).
func (s *viewServer) onPromise(m *sim.Message, out *sim.Out) {
	from := uint64(1) << m.From & s.voters &^ s.promises
	if m.N != s.number || from == 0 {
		return
	}
	s.promises |= from
	if s.proposed != 0 {
		// This promise arrived after the majority, but its sender's vote may still be needed.
		s.send(kindAccept, from, out)
		return
	}
	if m.VA != 0 && m.NA > s.adoptedNumber {
		s.adoptedNumber, s.adoptedValue = m.NA, m.VA
	}
	if !s.isVotersMajority(s.promises) {
		return
	}
	if s.proposed = s.adoptedValue; s.proposed == 0 {
		s.proposed = s.place.Log.Names.Of(viewText(s.place, s.nextView, s.unsuspectedServers()))
		out.Note(sim.Proposes, s.proposed)
	}
	s.send(kindAccept, s.promises, out)
}

// onAccept accepts a proposal (Q2) unless a higher number has been promised. Accepting also
// promises the proposal's number (K-20).
func (s *viewServer) onAccept(m *sim.Message, out *sim.Out) {
	if m.N < s.promised || m.V == 0 {
		out.Refuse(m.From, m.N, s.promised)
		return
	}
	s.promised, s.accepted, s.acceptedValue = m.N, m.N, m.V
	s.write(fieldViewAccepted, m.N, m.V, out)
	out.Accept(m.N, s.nextView, m.V)
	s.startRoundTimer(out)
	r := sim.NewMessage(kindAccepted)
	r.N, r.V, r.Seq = m.N, m.V, s.nextView
	out.Send(m.From, r)
}

// onAccepted counts a vote (R2), and announces the view to all servers once a majority has accepted
// it.
func (s *viewServer) onAccepted(m *sim.Message, out *sim.Out) {
	if m.N != s.number || s.proposed == 0 || s.announced {
		return
	}
	s.accepts |= 1 << m.From & s.voters
	if s.isVotersMajority(s.accepts) {
		s.announced = true
		all := ^uint64(0)
		s.send(kindChosen, all, out)
	}
}
