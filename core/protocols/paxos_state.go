package protocols

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// Rows of paxos, in the order of its table.
const (
	paxosDisplayRowPromised = iota
	paxosDisplayRowAccepted
	paxosDisplayRowAcceptedValue
	paxosDisplayRowBallot
	paxosDisplayRowProposed
	paxosDisplayRowDecided
	paxosDisplayRowChosen
	paxosDisplayRowView
	paxosDisplayRowPrimary
	paxosDisplayRowReply
)

// Rows implements sim.Process. It fills this node's column of the state table. Row v shows the
// value that the node proposes. The rows for the accepted value (v_a) and its number (n_a) are
// either both set or both empty (K-15).
func (p *paxosNode) Rows(cells []sim.Cell) {
	p.createRoles()
	names := &p.runConfig.Log.Names
	if p.acceptor != nil {
		var e paxos.Entry
		b := p.acceptor.Accepted(1, &e)
		promised := p.ballotNumbering.toNumber(p.acceptor.Promised())
		cells[paxosDisplayRowPromised] = sim.NumberCell(promised)
		cells[paxosDisplayRowAccepted] = sim.NumberCell(p.ballotNumbering.toNumber(b))
		cells[paxosDisplayRowAcceptedValue] = sim.Empty
		if b != 0 {
			cells[paxosDisplayRowAcceptedValue] = sim.ValueCell(names.OfBytes(e.Data))
		}
	}
	if p.proposer != nil {
		own := p.ballotNumbering.toNumber(p.proposer.Ballot())
		cells[paxosDisplayRowBallot] = sim.NumberCell(own)
		cells[paxosDisplayRowProposed] = sim.ValueCell(p.proposedValue)
	}
	displayChosenValue(cells, names, p.chosenValue)
}

// displayChosenValue fills the state table's rows for the learned value. If that value is a view (a
// numbered list of members), it also fills the rows for the view's number and its primary.
func displayChosenValue(cells []sim.Cell, names *trace.Names, learnt sim.Value) {
	cells[paxosDisplayRowDecided] = sim.ValueCell(names.Of("F"))
	if learnt != 0 {
		cells[paxosDisplayRowDecided] = sim.ValueCell(names.Of("T"))
	}
	cells[paxosDisplayRowChosen] = sim.ValueCell(learnt)
	cells[paxosDisplayRowView] = sim.Empty
	cells[paxosDisplayRowPrimary] = sim.Empty
	if view, primary, ok := parseViewPrimary(names.Text(learnt)); ok {
		cells[paxosDisplayRowView] = sim.NumberCell(view)
		cells[paxosDisplayRowPrimary] = sim.ValueCell(names.Of(primary))
	}
}

// AppendState implements sim.Process.
func (p *paxosNode) AppendState(dst []byte) []byte {
	p.createRoles()
	names := &p.runConfig.Log.Names
	if p.acceptor != nil {
		dst = p.acceptor.AppendState(dst)
	}
	if p.proposer != nil {
		dst = p.proposer.AppendState(dst)
	}
	dst = p.learner.AppendState(dst)
	dst = p.outbox.AppendState(dst)

	for _, x := range [...]uint64{
		uint64(p.highestSeenBallot),
		uint64(p.highestUsedBallot),
		uint64(p.acceptSentTo),
		p.suspectedNodes,
	} {
		dst = appendUint64(dst, x)
	}
	for _, v := range append([]sim.Value{p.ownValue, p.proposedValue, p.chosenValue},
		p.waitingCommands...) {
		dst = append(append(dst, names.Bytes(v)...), 0)
	}
	if p.leading {
		dst = append(dst, 1)
	}
	return dst
}

func appendUint64(dst []byte, x uint64) []byte {
	return append(dst, byte(x), byte(x>>8), byte(x>>16), byte(x>>24),
		byte(x>>32), byte(x>>40), byte(x>>48), byte(x>>56))
}

func getUint64(b []byte) uint64 {
	_ = b[7]
	return uint64(b[0]) | uint64(b[1])<<8 | uint64(b[2])<<16 | uint64(b[3])<<24 |
		uint64(b[4])<<32 | uint64(b[5])<<40 | uint64(b[6])<<48 | uint64(b[7])<<56
}
