package paxos

import "encoding/binary"

// AppendState appends a canonical encoding of the acceptor's state. Acceptors with equal encodings
// respond identically to the same inputs.
func (a *Acceptor) AppendState(dst []byte) []byte {
	dst = appendUint64s(dst, uint64(a.promised), uint64(a.votedBallot), uint64(a.votedSpan.Lo),
		uint64(a.votedSpan.Hi), uint64(a.durableVotesEnd))
	return a.log.appendEncodedState(dst)
}

// AppendState appends a canonical encoding of the proposer's state.
func (p *Proposer) AppendState(dst []byte) []byte {
	dst = appendUint64s(dst, uint64(p.ballot), boolToUint64(p.phase1Done),
		uint64(p.phase1FirstSlot), uint64(p.chosenPrefix), uint64(p.peerChosenPrefix),
		uint64(p.promisedBy), uint64(p.lastReportedSlot), uint64(p.nextSlot),
		uint64(p.firstUnchosen), uint64(p.phase1EndSlot))
	if p.firstDroppedVoteSlot != Forever {
		dst = appendUint64s(dst, uint64(p.firstDroppedVoteSlot))
	}

	for i := range p.promisedSlotsEnd {
		if p.memberships.voters(0).Has(NodeID(i)) {
			dst = appendUint64s(dst, uint64(p.incarnations[i]), uint64(p.promisedSlotsEnd[i]),
				uint64(p.ackedSlotsEnd[i]))
		}
	}
	return p.adoptedEntries.appendEncodedState(dst)
}

// AppendState appends a canonical encoding of the learner's state.
func (l *Learner) AppendState(dst []byte) []byte {
	for i := range l.tallies {
		if t := &l.tallies[i]; t.voters != 0 {
			dst = appendUint64s(dst, uint64(i), uint64(t.slot), uint64(t.ballot), uint64(t.voters))
		}
	}
	for i, s := range l.chosenSlots {
		if s != 0 {
			dst = appendUint64s(dst, uint64(i), uint64(s))
		}
	}
	return l.log.appendEncodedState(dst)
}

// AppendState appends a canonical encoding of the held messages. Each is encoded with the LSN that
// it waits for, relative to the durable LSN.
func (o *Outbox) AppendState(dst []byte) []byte {
	for i := range o.count {
		h := &o.queue[(o.head+i)%len(o.queue)]
		recordsToWait := h.lsn - min(h.lsn, o.durableLSN)
		dst = appendUint64s(dst, uint64(recordsToWait))
		dst = AppendMessage(dst, &h.message)
	}
	return dst
}

// appendEncodedState appends the chosen prefix (the commit index) and the entries that the ring
// buffer must keep. It leaves out the older entries, which are only cached.
func (lr *logRing) appendEncodedState(dst []byte) []byte {
	dst = appendUint64s(dst, uint64(lr.lastReleasedSlot), uint64(lr.chosenPrefix))
	for s := lr.lastReleasedSlot + 1; s < lr.windowEnd(); s++ {
		c := lr.headerForSlot(s)
		if c == nil {
			continue
		}
		e := lr.entry(s)
		dst = appendUint64s(dst, uint64(s), uint64(c.ballot), uint64(e.Kind), e.Client, e.Seq,
			uint64(len(e.Data)))
		dst = append(dst, e.Data...)
	}
	return dst
}

func appendUint64s(dst []byte, words ...uint64) []byte {
	for _, w := range words {
		dst = binary.LittleEndian.AppendUint64(dst, w)
	}
	return dst
}

func boolToUint64(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}
