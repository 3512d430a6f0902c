package protocols

import "github.com/synodlab/synod/core/sim"

// ballot is a value with its number.
type ballot struct {
	n     int64
	value sim.Value
}

var noBallot = ballot{n: sim.NoNumber}

// voteNode is one node. Its roles decide whether it proposes, votes and counts votes.
type voteNode struct {
	*voteRun
	self       sim.Node
	isAcceptor bool
	accepted   ballot // its last vote

	ownBallot   ballot     // the value that it was given, with the number of its last attempt
	responses   responders // the acceptors that answered that attempt
	adopted     ballot     // the highest-numbered vote that they reported
	proposed    ballot     // the ballot sent in its accept messages
	highestSeen int64      // largest number that it has seen

	tallies     []tally // by number and value
	chosenValue sim.Value
}

// Step implements sim.Process.
func (t *voteNode) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot:
		t.boot(in.Disk)
	case sim.Deliver:
		t.deliver(in.Message, out)
	case sim.Propose, sim.Lead:
		return t.onLead(in, out)
	case sim.Durable, sim.Suspect, sim.Trust:
	default:
		return "nodes in this protocol can only propose and vote"
	}
	return ""
}

// boot restores the node's state from disk. A node whose disk was wiped does not vote, because it
// may have voted already (B-11).
func (t *voteNode) boot(d *sim.Disk) {
	t.isAcceptor = t.place.Roles[t.self]&sim.Acceptor != 0 && d.Wipes() == 0
	t.accepted, t.ownBallot, t.adopted, t.proposed = noBallot, noBallot, noBallot, noBallot
	if b := d.Field(voteFieldAccepted); b != nil {
		t.accepted = ballot{int64(getUint64(b)), t.place.Log.Names.OfBytes(b[8:])}
	}
	t.highestSeen = t.accepted.n
	if b := d.Field(voteFieldNumber); b != nil {
		t.ownBallot.n = int64(getUint64(b))
		t.highestSeen = max(t.highestSeen, t.ownBallot.n)
	}
	t.chosenValue = t.place.Log.Names.OfBytes(d.Field(voteFieldValue))
}

// onLead starts an attempt at the scenario's request.
func (t *voteNode) onLead(in *sim.Input, out *sim.Out) string {
	if t.place.Roles[t.self]&sim.Proposer == 0 {
		return "the node is not a proposer"
	}
	if in.Value == 0 && t.ownBallot.value == 0 {
		return "the node has no value to propose"
	}
	n := in.N
	if n == sim.NoNumber {
		n = t.numbers.nextAbove(max(t.highestSeen, t.ownBallot.n), t.self)
	} else if n <= t.ownBallot.n {
		return "the node has already used a number at least this high; every attempt needs a " +
			"higher one"
	} else if why := t.numbers.refusal(n, t.self); why != "" {
		return why
	}
	if in.Value != 0 {
		out.Note(sim.Proposes, in.Value)
		t.ownBallot.value = in.Value
	}
	t.beginAttempt(n, out)
	return ""
}

// beginAttempt proposes immediately or, with mode=adopt, first asks the acceptors how they have
// voted.
func (t *voteNode) beginAttempt(n int64, out *sim.Out) {
	t.ownBallot.n, t.highestSeen = n, max(t.highestSeen, n)
	t.responses, t.adopted, t.proposed = responders{}, noBallot, noBallot
	out.Write(voteFieldNumber, appendUint64(nil, uint64(n)))
	out.Round(n)
	if t.mode != "adopt" {
		t.propose(out)
		return
	}
	m := sim.NewMessage(votePrepare)
	m.N = n
	out.Broadcast(t.acceptors, m)
}

// propose asks every acceptor to accept this node's own value or, if it has adopted a vote, that
// vote's value under its original number.
func (t *voteNode) propose(out *sim.Out) {
	t.proposed = t.ownBallot
	if t.adopted.value != 0 {
		t.proposed = t.adopted
	}
	m := sim.NewMessage(voteAccept)
	m.N, m.V = t.proposed.n, t.proposed.value
	out.Broadcast(t.acceptors, m)
}

// deliver handles one message.
func (t *voteNode) deliver(m *sim.Message, out *sim.Out) {
	m.N, m.NA = validNumber(m.N), validNumber(m.NA)
	t.highestSeen = max(t.highestSeen, m.N, m.NA)
	known := m.N != sim.NoNumber
	fromAcceptor := t.place.Roles[m.From]&sim.Acceptor != 0
	switch {
	case m.Kind == votePrepare && t.isAcceptor && known:
		t.onPrepare(m, out)
	case m.Kind == votePromise && fromAcceptor && known:
		t.onPromise(m, out)
	case m.Kind == voteAccept && t.isAcceptor && known && m.V != 0:
		t.onAccept(m, out)
	case m.Kind == voteAccepted && fromAcceptor && known && m.V != 0:
		t.countVote(m, out)
	}
}

// onPrepare reports this acceptor's vote. It makes no promise, so the acceptor may vote right after
// it has answered. That is the flaw of this protocol (L-05).
func (t *voteNode) onPrepare(m *sim.Message, out *sim.Out) {
	answer := sim.NewMessage(votePromise)
	answer.N, answer.NA, answer.VA = m.N, t.accepted.n, t.accepted.value
	out.Send(m.From, answer)
}

// onPromise waits for a majority, since a minority may not know the chosen value (L-15). It adopts
// the vote with the largest number (L-04).
func (t *voteNode) onPromise(m *sim.Message, out *sim.Out) {
	if m.N != t.ownBallot.n || t.mode != "adopt" || t.proposed.value != 0 ||
		t.ownBallot.value == 0 {
		return
	}
	// If proposers adopted an arbitrary vote instead of the highest-numbered one, they would rarely
	// converge on the same value (L-06).
	if m.NA > t.adopted.n && m.VA != 0 {
		t.adopted = ballot{m.NA, m.VA}
	}
	t.responses.add(m.From)
	if t.responses.hasAtLeast(len(t.acceptors)/2 + 1) {
		t.propose(out)
	}
}

// onAccept votes for a proposal. Unless mode=many is set, an acceptor that has already voted
// ignores any different proposal.
func (t *voteNode) onAccept(m *sim.Message, out *sim.Out) {
	asked := ballot{m.N, m.V}
	if t.mode != "many" && t.accepted.value != 0 && t.accepted != asked {
		out.Note("sticks to", t.accepted.value)
		return
	}
	if t.accepted != asked {
		t.accepted = asked
		record := appendUint64(nil, uint64(m.N))
		out.Write(voteFieldAccepted, append(record, t.place.Log.Names.Bytes(m.V)...))
	}
	out.Accept(m.N, sim.NoNumber, m.V)
	answer := sim.NewMessage(voteAccepted)
	answer.N, answer.V = m.N, m.V
	out.Broadcast(t.listeners, answer)
}

// maxBallots bounds the ballots whose votes a learner counts. It ignores votes for others.
const maxBallots = 256

// countVote counts a vote. A learner keeps the first value for which it sees a majority.
func (t *voteNode) countVote(m *sim.Message, out *sim.Out) {
	x := t.tally(m)
	if x == nil {
		return
	}
	x.votes.add(m.From)
	if t.chosenValue == 0 && x.votes.hasAtLeast(len(t.acceptors)/2+1) {
		t.chosenValue = m.V
		out.Write(voteFieldValue, t.place.Log.Names.Bytes(m.V))
		out.Chosen(sim.NoNumber, m.V)
	}
}

// tally returns the tally for m's ballot, or nil if there are too many ballots. The tallies are
// kept sorted, so that a learner's state does not depend on the order in which votes arrive.
func (t *voteNode) tally(m *sim.Message) *tally {
	at := 0
	for at < len(t.tallies) && t.ballotLess(&t.tallies[at], m) {
		at++
	}
	if at < len(t.tallies) && t.tallies[at].n == m.N && t.tallies[at].value == m.V {
		return &t.tallies[at]
	}
	if len(t.tallies) == maxBallots {
		return nil
	}
	t.tallies = append(t.tallies, tally{})
	copy(t.tallies[at+1:], t.tallies[at:])
	t.tallies[at] = tally{n: m.N, value: m.V}
	return &t.tallies[at]
}

// ballotLess reports whether the ballot of x comes before that of m: by number, then by value.
func (t *voteNode) ballotLess(x *tally, m *sim.Message) bool {
	return x.n < m.N || x.n == m.N && t.text(x.value) < t.text(m.V)
}

func (t *voteNode) text(v sim.Value) string { return t.place.Log.Names.Text(v) }

// AppendState implements sim.Process.
func (t *voteNode) AppendState(dst []byte) []byte {
	for _, b := range [...]ballot{t.accepted, t.ownBallot, t.adopted, t.proposed,
		{t.highestSeen, t.chosenValue}} {
		dst = append(append(appendUint64(dst, uint64(b.n)), t.text(b.value)...), 0)
	}
	dst = appendUint64(dst, t.responses.nodes)
	for i := range t.tallies {
		x := &t.tallies[i]
		dst = append(appendUint64(dst, uint64(x.n)), t.text(x.value)...)
		dst = appendUint64(append(dst, 0), x.votes.nodes)
	}
	if t.isAcceptor {
		dst = append(dst, 1)
	}
	return dst
}

// Rows of vote, in the order of its table.
const (
	rowVoteAccepted = iota
	rowVoteAcceptedValue
	rowVoteNumber
	rowVoteProposed
	rowVoteValue
)

// Rows implements sim.Process.
func (t *voteNode) Rows(cells []sim.Cell) {
	if t.isAcceptor {
		cells[rowVoteAccepted] = sim.NumberCell(t.accepted.n)
		cells[rowVoteAcceptedValue] = sim.ValueCell(t.accepted.value)
	}
	if t.place.Roles[t.self]&sim.Proposer != 0 {
		cells[rowVoteNumber] = sim.NumberCell(t.ownBallot.n)
		cells[rowVoteProposed] = sim.ValueCell(t.proposed.value)
	}
	cells[rowVoteValue] = sim.ValueCell(t.chosenValue)
}
