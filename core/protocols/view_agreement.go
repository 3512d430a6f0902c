package protocols

import (
	"math/bits"

	"github.com/synodlab/synod/core/sim"
)

// Agreement on the next view: Karp's three phases, line by line (K-15 to K-20). n_h, n_a, v_a, Q1,
// Q2, Q3, R1 and R2 are his names. Nodes keep all of it for one view; the next one begins anew.

// agreement is what every node keeps while a view is decided.
type agreement struct {
	nextView      int64     // number of that view
	promised      int64     // n_h: greatest n seen in a Q1
	accepted      int64     // n_a: greatest n accepted
	acceptedValue sim.Value // v_a
	done          bool      // the view is decided and in use
}

// viewCampaign is what a leader keeps.
type viewCampaign struct {
	number        int64  // its proposal number
	highestUsed   int64  // its greatest number for this view, restarts included
	voters        uint64 // set of nodes of which a majority must agree
	promises      uint64
	accepts       uint64
	adoptedNumber int64     // greatest n_a that an R1 reported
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

// openNextView prepares to decide the next view, unless that has begun.
func (s *viewServer) openNextView() {
	if s.nextView <= s.view {
		s.agreement, s.viewCampaign = newAgreement(s.view+1), newViewCampaign()
	}
}

// restoreAgreement takes back what the disk holds about the next view. Records of earlier views do
// not count.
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

// onLead leads because the scenario says so.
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

// beginRound is a leader's first step: it takes a number above all that it knows, and sends Q1 to
// all.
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

// installAlone installs a view that nobody else has agreed to.
func (s *viewServer) installAlone(out *sim.Out) {
	v := s.place.Log.Names.Of(viewText(s.place, s.nextView, s.pingable()))
	out.Note(sim.Proposes, v)
	s.installView(v, out)
}

// electorate returns the set of which a majority must agree. It contains servers that cannot be
// reached, too: then any two majorities share a server. Of the reachable ones alone, each side of a
// partition has a majority (K-38).
func (s *viewServer) electorate() uint64 {
	switch s.majority {
	case "view":
		return setOf(s.members)
	case "reachable":
		return setOf(s.pingable())
	}
	return setOf(s.servers)
}

// isVotersMajority reports whether a set holds more than half of the voters.
func (s *viewServer) isVotersMajority(set uint64) bool {
	return 2*bits.OnesCount64(set) > bits.OnesCount64(s.voters)
}

// send sends a message of this campaign to each node of a set.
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

// onAgreement takes in a message about the next view.
func (s *viewServer) onAgreement(m *sim.Message, out *sim.Out) {
	if m.Seq <= s.view && m.Kind != kindPrepare || validNumber(m.N) < 0 {
		return
	}
	if m.Seq <= s.view {
		// The candidate missed a view, and learns it from the answer.
		s.sendView(m.From, out)
		return
	}
	if m.Seq > s.view+1 {
		// This server missed a view. It votes on the next one only when it has that: the view
		// before says who may vote.
		s.fetchView(m.From, out)
		return
	}
	s.openNextView()
	switch m.Kind {
	case kindPrepare:
		s.onQ1(m, out)
	case kindPromise:
		s.onR1(m, out)
	case kindAccept:
		s.onQ2(m, out)
	case kindAccepted:
		s.onR2(m, out)
	}
}

// fetchView asks a server that is ahead for its view.
func (s *viewServer) fetchView(of sim.Node, out *sim.Out) {
	fetch := sim.NewMessage(kindViewFetch)
	fetch.Seq = s.view + 1
	out.Send(of, fetch)
}

// sendView sends the view in use.
func (s *viewServer) sendView(to sim.Node, out *sim.Out) {
	current := sim.NewMessage(kindChosen)
	current.Seq = s.view
	current.V = s.place.Log.Names.Of(viewText(s.place, s.view, s.members))
	out.Send(to, current)
}

// onFetch sends the view in use to a server that missed it.
func (s *viewServer) onFetch(m *sim.Message, out *sim.Out) {
	if m.Seq > s.view {
		return
	}
	s.sendView(m.From, out)
	// That server could not answer the prepare before. Its vote may be the one that completes a
	// majority, though the last view left it out.
	if s.number != sim.NoNumber && s.nextView > s.view && !s.announced {
		s.send(kindPrepare, 1<<m.From&s.voters&^s.promises, out)
	}
}

// onQ1 answers if n > n_h.
func (s *viewServer) onQ1(m *sim.Message, out *sim.Out) {
	if m.N <= s.promised {
		// A duplicate of the prepare that it answered is no conflict, and is not reported as one.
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

// startRoundTimer waits for the end of a round that another server leads.
func (s *viewServer) startRoundTimer(out *sim.Out) {
	out.Stop(timerDelay)
	out.Set(timerPhase, s.place.Timeout)
}

// onR1 sends Q2 once a majority has answered, to all that answered. The value is the one that came
// with the highest n_a, or else the next view (K-19).
func (s *viewServer) onR1(m *sim.Message, out *sim.Out) {
	from := uint64(1) << m.From & s.voters &^ s.promises
	if m.N != s.number || from == 0 {
		return
	}
	s.promises |= from
	if s.proposed != 0 {
		// A later answer: this node may be needed for the majority that accepts.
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
		s.proposed = s.place.Log.Names.Of(viewText(s.place, s.nextView, s.pingable()))
		out.Note(sim.Proposes, s.proposed)
	}
	s.send(kindAccept, s.promises, out)
}

// onQ2 accepts if n >= n_h. Then n_h and n_a are both n (K-20).
func (s *viewServer) onQ2(m *sim.Message, out *sim.Out) {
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

// onR2 announces the view to all once a majority has accepted it.
func (s *viewServer) onR2(m *sim.Message, out *sim.Out) {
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
