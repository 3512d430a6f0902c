package protocols

import "github.com/synodlab/synod/core/sim"

// Rows implements sim.Process. The rows are the same as in paxos.
func (t *textbookNode) Rows(cells []sim.Cell) {
	if t.isAcceptor {
		cells[rowPaxosPromised] = sim.NumberCell(t.promised)
		cells[rowPaxosAccepted] = sim.NumberCell(t.acceptor.accepted)
		cells[rowPaxosAcceptedValue] = sim.ValueCell(t.value)
	}
	if t.isProposer {
		cells[rowPaxosNumber] = sim.NumberCell(t.n)
		cells[rowPaxosProposed] = sim.ValueCell(t.proposedValue)
	}
	fillLearntRows(cells, &t.place.Log.Names, t.chosenValue)
}

// AppendState implements sim.Process.
func (t *textbookNode) AppendState(dst []byte) []byte {
	seen := t.highestSeen
	if !t.isProposer {
		// Only proposers use highestSeen. Leave it out for other nodes, so that a search treats
		// states that differ only in this field as equal.
		seen = t.promised
	}
	for _, x := range [...]int64{t.promised, t.accepted, t.n, t.adoptedNumber, seen,
		t.highestUsed} {
		dst = appendUint64(dst, uint64(x))
	}
	for _, x := range [...]uint64{t.promisedTo.incarnation, uint64(t.promisedTo.node),
		t.promises.nodes, t.accepts.nodes, t.askedToAccept, t.incarnation, t.suspected,
		t.writesUntil(t.answerLSN)} {
		dst = appendUint64(dst, x)
	}
	if t.countsMessages {
		dst = append(dst, byte(t.promises.messages), byte(t.accepts.messages))
	}
	flags := [...]bool{t.isAcceptor, t.isProposer, t.phase1Done, t.proposer.chosen,
		t.incarnationWritten, t.leading}
	for _, on := range flags {
		if on {
			dst = append(dst, 1)
		} else {
			dst = append(dst, 0)
		}
	}
	for _, v := range append([]sim.Value{t.value, t.adoptedValue, t.proposedValue, t.chosenValue,
		t.ownValue}, t.waitingCommands...) {
		dst = t.appendValue(dst, v)
	}
	for i := range t.tallies {
		x := &t.tallies[i]
		dst = t.appendValue(appendUint64(appendUint64(dst, uint64(x.n)), x.votes.nodes), x.value)
	}
	for i := range t.outbox {
		h := &t.outbox[i]
		dst = append(dst, h.message.Kind, byte(h.to))
		dst = appendUint64(appendUint64(dst, uint64(h.message.N)), t.writesUntil(h.lsn))
		dst = t.appendValue(t.appendValue(dst, h.message.V), h.message.VA)
	}
	return dst
}

// writesUntil returns the number of writes up to lsn that are not durable yet. AppendState encodes
// this count, because the absolute disk position would make equivalent states differ.
func (t *textbookNode) writesUntil(lsn sim.LSN) uint64 {
	return uint64(max(lsn, t.durableLSN) - t.durableLSN)
}

func (t *textbookNode) appendValue(dst []byte, v sim.Value) []byte {
	return append(append(dst, t.place.Log.Names.Bytes(v)...), 0)
}
