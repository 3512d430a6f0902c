package paxos

import "encoding/binary"

// AppendState appends a canonical encoding of the acceptor's state. Acceptors with equal encodings
// respond identically to the same inputs.
func (a *Acceptor) AppendState(dst []byte) []byte {
	dst = appendWords(dst, uint64(a.promised), uint64(a.highestVoted), uint64(a.voteRun.Lo),
		uint64(a.voteRun.Hi), uint64(a.durableEnd))
	return a.log.appendState(dst)
}

// AppendState appends a canonical encoding of the proposer's state.
func (p *Proposer) AppendState(dst []byte) []byte {
	dst = appendWords(dst, uint64(p.ballot), boolToWord(p.ready), uint64(p.phase1From),
		uint64(p.prefix), uint64(p.peerPrefix), uint64(p.promised), uint64(p.lastReported),
		uint64(p.next), uint64(p.chosen), uint64(p.preparedEnd))
	if p.firstDropped != Forever {
		dst = appendWords(dst, uint64(p.firstDropped))
	}
	for i := range p.covered {
		if p.eras.voters(0).Has(NodeID(i)) {
			dst = appendWords(dst, uint64(p.incarnations[i]), uint64(p.covered[i]),
				uint64(p.match[i]))
		}
	}
	return p.adopted.appendState(dst)
}

// AppendState appends a canonical encoding of the learner's state.
func (l *Learner) AppendState(dst []byte) []byte {
	for i := range l.tallies {
		if t := &l.tallies[i]; t.from != 0 {
			dst = appendWords(dst, uint64(i), uint64(t.slot), uint64(t.ballot), uint64(t.from))
		}
	}
	for i, s := range l.chosenSlots {
		if s != 0 {
			dst = appendWords(dst, uint64(i), uint64(s))
		}
	}
	return l.log.appendState(dst)
}

// AppendState appends a canonical encoding of the held messages. Each is encoded with the LSN that
// it waits for, relative to the durable LSN.
func (b *Outbox) AppendState(dst []byte) []byte {
	for i := range b.n {
		h := &b.held[(b.first+i)%len(b.held)]
		dst = appendWords(dst, uint64(h.lsn-min(h.lsn, b.durable)))
		dst = AppendMessage(dst, &h.message)
	}
	return dst
}

// appendState appends the chosen prefix (the commit index) and the entries that the ring buffer
// must keep. It leaves out the older entries, which are only cached.
func (g *ring) appendState(dst []byte) []byte {
	dst = appendWords(dst, uint64(g.base), uint64(g.prefix))
	for s := g.base + 1; s < g.windowEnd(); s++ {
		c := g.cell(s)
		if c == nil {
			continue
		}
		e := g.entry(s)
		dst = appendWords(dst, uint64(s), uint64(c.ballot), uint64(e.Kind), e.Client, e.Seq,
			uint64(len(e.Data)))
		dst = append(dst, e.Data...)
	}
	return dst
}

func appendWords(dst []byte, words ...uint64) []byte {
	for _, w := range words {
		dst = binary.LittleEndian.AppendUint64(dst, w)
	}
	return dst
}

func boolToWord(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}
