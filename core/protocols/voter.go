package protocols

import "github.com/synodlab/synod/core/sim"

// numberedValue is a value with its number.
type numberedValue struct {
	number int64
	value  sim.Value
}

var noNumberedValue = numberedValue{number: sim.NoNumber}

// majorityVoteNode is one node. Its roles decide whether it proposes, votes and counts votes.
type majorityVoteNode struct {
	*majorityVoteSettings
	self           sim.Node
	isAcceptor     bool
	acceptedBallot numberedValue // its last vote

	ownBallot         numberedValue // its own value, with the number of its last attempt
	prepareResponders responderSet  // the acceptors that answered that attempt
	adoptedBallot     numberedValue // the highest-numbered vote that they reported
	proposedBallot    numberedValue // the ballot sent in its accept messages
	highestSeenBallot int64         // largest number that it has seen

	voteTallies []voteTally // by number and value
	chosenValue sim.Value
}

// Step implements sim.Process.
func (t *majorityVoteNode) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot:
		t.boot(in.Disk)
	case sim.Deliver:
		t.deliver(in.Message, out)
	case sim.Propose, sim.Lead:
		return t.tryToLeadOnDemand(in, out)
	case sim.Durable, sim.Suspect, sim.Trust:
	default:
		return "nodes in this protocol can only propose and vote"
	}
	return ""
}

// boot restores the node's state from disk. A node whose disk was wiped does not vote, because it
// may have voted already (B-11).
func (t *majorityVoteNode) boot(d *sim.Disk) {
	t.isAcceptor = t.runConfig.Roles[t.self]&sim.Acceptor != 0 && d.Wipes() == 0
	t.acceptedBallot, t.ownBallot = noNumberedValue, noNumberedValue
	t.adoptedBallot, t.proposedBallot = noNumberedValue, noNumberedValue
	if b := d.Field(voterDiskFieldAccepted); b != nil {
		t.acceptedBallot = numberedValue{int64(getUint64(b)), t.runConfig.Log.Names.OfBytes(b[8:])}
	}
	t.highestSeenBallot = t.acceptedBallot.number
	if b := d.Field(voterDiskFieldBallot); b != nil {
		t.ownBallot.number = int64(getUint64(b))
		t.highestSeenBallot = max(t.highestSeenBallot, t.ownBallot.number)
	}
	t.chosenValue = t.runConfig.Log.Names.OfBytes(d.Field(voterDiskFieldChosen))
}

// tryToLeadOnDemand starts an attempt at the scenario's request.
func (t *majorityVoteNode) tryToLeadOnDemand(in *sim.Input, out *sim.Out) string {
	if t.runConfig.Roles[t.self]&sim.Proposer == 0 {
		return "the node is not a proposer"
	}
	if in.Value == 0 && t.ownBallot.value == 0 {
		return "the node has no value to propose"
	}
	n := in.N
	if n == sim.NoNumber {
		n = t.ballotNumbering.nextNumberAbove(max(t.highestSeenBallot, t.ownBallot.number), t.self)
	} else if n <= t.ownBallot.number {
		return "the node has already used a number at least this high; every attempt needs a " +
			"higher one"
	} else if why := t.ballotNumbering.checkNumberUsable(n, t.self); why != "" {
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
func (t *majorityVoteNode) beginAttempt(n int64, out *sim.Out) {
	t.ownBallot.number, t.highestSeenBallot = n, max(t.highestSeenBallot, n)
	t.prepareResponders, t.adoptedBallot, t.proposedBallot =
		responderSet{}, noNumberedValue, noNumberedValue
	out.Write(voterDiskFieldBallot, appendUint64(nil, uint64(n)))
	out.Round(n)
	if t.votingRule != "adopt" {
		t.propose(out)
		return
	}
	m := sim.NewMessage(msgVotePrepare)
	m.N = n
	out.Broadcast(t.acceptors, m)
}

// propose asks every acceptor to accept this node's own value or, if it has adopted a vote, that
// vote's value under its original number.
func (t *majorityVoteNode) propose(out *sim.Out) {
	t.proposedBallot = t.ownBallot
	if t.adoptedBallot.value != 0 {
		t.proposedBallot = t.adoptedBallot
	}
	m := sim.NewMessage(msgVoteAccept)
	m.N, m.V = t.proposedBallot.number, t.proposedBallot.value
	out.Broadcast(t.acceptors, m)
}

// deliver handles one message.
func (t *majorityVoteNode) deliver(m *sim.Message, out *sim.Out) {
	m.N, m.NA = validBallotOrNone(m.N), validBallotOrNone(m.NA)
	t.highestSeenBallot = max(t.highestSeenBallot, m.N, m.NA)
	known := m.N != sim.NoNumber
	fromAcceptor := t.runConfig.Roles[m.From]&sim.Acceptor != 0
	switch {
	case m.Kind == msgVotePrepare && t.isAcceptor && known:
		t.onPrepare(m, out)
	case m.Kind == msgVotePromise && fromAcceptor && known:
		t.onPromise(m, out)
	case m.Kind == msgVoteAccept && t.isAcceptor && known && m.V != 0:
		t.onAccept(m, out)
	case m.Kind == msgVoteAccepted && fromAcceptor && known && m.V != 0:
		t.countVote(m, out)
	}
}

// onPrepare reports this acceptor's vote. It makes no promise, so the acceptor may vote right after
// it has answered. That is the flaw of this protocol (L-05).
func (t *majorityVoteNode) onPrepare(m *sim.Message, out *sim.Out) {
	answer := sim.NewMessage(msgVotePromise)
	answer.N, answer.NA, answer.VA = m.N, t.acceptedBallot.number, t.acceptedBallot.value
	out.Send(m.From, answer)
}

// onPromise waits for a majority, since a minority may not know the chosen value (L-15). It adopts
// the vote with the largest number (L-04).
func (t *majorityVoteNode) onPromise(m *sim.Message, out *sim.Out) {
	if m.N != t.ownBallot.number || t.votingRule != "adopt" || t.proposedBallot.value != 0 ||
		t.ownBallot.value == 0 {
		return
	}
	// If proposers adopted an arbitrary vote instead of the highest-numbered one, they would rarely
	// converge on the same value (L-06).
	if m.NA > t.adoptedBallot.number && m.VA != 0 {
		t.adoptedBallot = numberedValue{m.NA, m.VA}
	}
	t.prepareResponders.add(m.From)
	if t.prepareResponders.hasAtLeast(len(t.acceptors)/2 + 1) {
		t.propose(out)
	}
}

// onAccept votes for a proposal. Unless mode=many is set, an acceptor that has already voted
// ignores any different proposal.
func (t *majorityVoteNode) onAccept(m *sim.Message, out *sim.Out) {
	asked := numberedValue{m.N, m.V}
	if t.votingRule != "many" && t.acceptedBallot.value != 0 && t.acceptedBallot != asked {
		out.Note("sticks to", t.acceptedBallot.value)
		return
	}
	if t.acceptedBallot != asked {
		t.acceptedBallot = asked
		record := appendUint64(nil, uint64(m.N))
		out.Write(voterDiskFieldAccepted, append(record, t.runConfig.Log.Names.Bytes(m.V)...))
	}
	out.Accept(m.N, sim.NoNumber, m.V)
	answer := sim.NewMessage(msgVoteAccepted)
	answer.N, answer.V = m.N, m.V
	out.Broadcast(t.voteRecipients, answer)
}

// maxTalliedBallots bounds the ballots whose votes a learner counts. It ignores votes for others.
const maxTalliedBallots = 256

// countVote counts a vote. A learner keeps the first value for which it sees a majority.
func (t *majorityVoteNode) countVote(m *sim.Message, out *sim.Out) {
	x := t.findOrAddTally(m)
	if x == nil {
		return
	}
	x.votes.add(m.From)
	if t.chosenValue == 0 && x.votes.hasAtLeast(len(t.acceptors)/2+1) {
		t.chosenValue = m.V
		out.Write(voterDiskFieldChosen, t.runConfig.Log.Names.Bytes(m.V))
		out.Chosen(sim.NoNumber, m.V)
	}
}

// findOrAddTally returns the tally for m's ballot, or nil if there are too many ballots. The
// tallies are kept sorted, so that a learner's state does not depend on the order in which votes
// arrive.
func (t *majorityVoteNode) findOrAddTally(m *sim.Message) *voteTally {
	at := 0
	for at < len(t.voteTallies) && t.ballotLess(&t.voteTallies[at], m) {
		at++
	}
	if at < len(t.voteTallies) && t.voteTallies[at].ballot == m.N &&
		t.voteTallies[at].value == m.V {
		return &t.voteTallies[at]
	}
	if len(t.voteTallies) == maxTalliedBallots {
		return nil
	}
	t.voteTallies = append(t.voteTallies, voteTally{})
	copy(t.voteTallies[at+1:], t.voteTallies[at:])
	t.voteTallies[at] = voteTally{ballot: m.N, value: m.V}
	return &t.voteTallies[at]
}

// ballotLess reports whether the ballot of x comes before that of m: by number, then by value.
func (t *majorityVoteNode) ballotLess(x *voteTally, m *sim.Message) bool {
	return x.ballot < m.N || (x.ballot == m.N && t.valueText(x.value) < t.valueText(m.V))
}

func (t *majorityVoteNode) valueText(v sim.Value) string { return t.runConfig.Log.Names.Text(v) }

// AppendState implements sim.Process.
func (t *majorityVoteNode) AppendState(dst []byte) []byte {
	for _, b := range [...]numberedValue{t.acceptedBallot, t.ownBallot,
		t.adoptedBallot, t.proposedBallot, {t.highestSeenBallot, t.chosenValue}} {
		dst = append(append(appendUint64(dst, uint64(b.number)), t.valueText(b.value)...), 0)
	}
	dst = appendUint64(dst, t.prepareResponders.nodes)
	for i := range t.voteTallies {
		x := &t.voteTallies[i]
		dst = append(appendUint64(dst, uint64(x.ballot)), t.valueText(x.value)...)
		dst = appendUint64(append(dst, 0), x.votes.nodes)
	}
	if t.isAcceptor {
		dst = append(dst, 1)
	}
	return dst
}

// Rows of vote, in the order of its table.
const (
	voteDisplayRowAccepted = iota
	voteDisplayRowAcceptedValue
	voteDisplayRowBallot
	voteDisplayRowProposed
	voteDisplayRowChosen
)

// Rows implements sim.Process.
func (t *majorityVoteNode) Rows(cells []sim.Cell) {
	if t.isAcceptor {
		cells[voteDisplayRowAccepted] = sim.NumberCell(t.acceptedBallot.number)
		cells[voteDisplayRowAcceptedValue] = sim.ValueCell(t.acceptedBallot.value)
	}
	if t.runConfig.Roles[t.self]&sim.Proposer != 0 {
		cells[voteDisplayRowBallot] = sim.NumberCell(t.ownBallot.number)
		cells[voteDisplayRowProposed] = sim.ValueCell(t.proposedBallot.value)
	}
	cells[voteDisplayRowChosen] = sim.ValueCell(t.chosenValue)
}
