package protocols

import "github.com/synodlab/synod/core/sim"

// Rows implements sim.Process. The rows are the same as in paxos.
func (t *textbookPaxosNode) Rows(cells []sim.Cell) {
	if t.isAcceptor {
		cells[paxosDisplayRowPromised] = sim.NumberCell(t.promisedBallot)
		cells[paxosDisplayRowAccepted] = sim.NumberCell(t.acceptor.acceptedBallot)
		cells[paxosDisplayRowAcceptedValue] = sim.ValueCell(t.acceptedValue)
	}
	if t.isProposer {
		cells[paxosDisplayRowBallot] = sim.NumberCell(t.ballot)
		cells[paxosDisplayRowProposed] = sim.ValueCell(t.proposedValue)
	}
	displayChosenValue(cells, &t.runConfig.Log.Names, t.chosenValue)
}

// AppendState implements sim.Process.
func (t *textbookPaxosNode) AppendState(dst []byte) []byte {
	seen := t.highestSeenBallot
	if !t.isProposer {
		// Only proposers use highestSeenBallot. Leave it out for other nodes, so that a search
		// treats states that differ only in this field as equal.
		seen = t.promisedBallot
	}
	for _, x := range [...]int64{
		t.promisedBallot, t.acceptedBallot, t.ballot, t.adoptedBallot,
		seen, t.highestUsedBallot,
	} {
		dst = appendUint64(dst, uint64(x))
	}
	for _, x := range [...]uint64{
		t.promisedTo.incarnation,
		uint64(t.promisedTo.node),
		t.promises.nodes,
		t.accepts.nodes,
		t.acceptSentTo,
		t.incarnation,
		t.suspectedNodes,
		t.unsyncedWritesUpTo(t.acceptorStateLSN),
	} {
		dst = appendUint64(dst, x)
	}
	if t.countsDuplicateReplies {
		dst = append(dst, byte(t.promises.replyCount), byte(t.accepts.replyCount))
	}

	flags := [...]bool{
		t.isAcceptor, t.isProposer, t.phase1Done, t.proposer.chosen,
		t.incarnationWritten, t.leading,
	}
	for _, on := range flags {
		if on {
			dst = append(dst, 1)
		} else {
			dst = append(dst, 0)
		}
	}

	for _, v := range append([]sim.Value{
		t.acceptedValue, t.adoptedValue, t.proposedValue,
		t.chosenValue, t.ownValue,
	}, t.waitingCommands...) {
		dst = t.encodeValue(dst, v)
	}

	for i := range t.voteTallies {
		x := &t.voteTallies[i]
		dst = t.encodeValue(appendUint64(appendUint64(dst, uint64(x.ballot)), x.votes.nodes),
			x.value)
		// Votes beyond a quorum change nothing, and would give a search endless states.
		if t.countsDuplicateReplies {
			dst = append(dst, byte(min(x.votes.replyCount, t.acceptQuorum)))
		}
	}

	for i := range t.outbox {
		h := &t.outbox[i]
		dst = append(dst, h.message.Kind, byte(h.to))
		for _, n := range [...]int64{h.message.N, h.message.NA, h.message.Max} {
			dst = appendUint64(dst, uint64(n))
		}
		dst = appendUint64(appendUint64(dst, h.incarnation), t.unsyncedWritesUpTo(h.lsn))
		dst = t.encodeValue(t.encodeValue(dst, h.message.V), h.message.VA)
	}

	return dst
}

// unsyncedWritesUpTo returns the number of writes up to lsn that are not durable yet. AppendState
// encodes this count, because the absolute disk position would make equivalent states differ.
func (t *textbookPaxosNode) unsyncedWritesUpTo(lsn sim.LSN) uint64 {
	return uint64(max(lsn, t.durableLSN) - t.durableLSN)
}

func (t *textbookPaxosNode) encodeValue(dst []byte, v sim.Value) []byte {
	return append(append(dst, t.runConfig.Log.Names.Bytes(v)...), 0)
}
