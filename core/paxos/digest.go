package paxos

import "math/bits"

// hashUint64 adds a word to the digest h. Digests detect accidental differences, and are not
// cryptographic. Saved recordings (see Excerpt) contain digests, so this function must not change.
func hashUint64(h, word uint64) uint64 { return bits.RotateLeft64((h^word)*0x9e3779b97f4a7c15, 29) }

func hashUint64s(h uint64, words ...uint64) uint64 {
	for _, w := range words {
		h = hashUint64(h, w)
	}
	return h
}

func digestBytes(b []byte) uint64 {
	h := uint64(len(b))
	for ; len(b) >= 8; b = b[8:] {
		h = hashUint64(h, byteOrder.Uint64(b))
	}
	for _, c := range b {
		h = hashUint64(h, uint64(c))
	}
	return h
}

// Digest returns a hash of the entry's identity, kind and length, which is the same on all nodes.
// It does not read Data, so the hash reveals nothing about the payload except its length.
func (e *Entry) Digest() uint64 { return hashUint64(fnvOffset, e.headerDigest()) }

func (e *Entry) headerDigest() uint64 {
	return hashUint64(e.Client, uint64(len(e.Data))<<8|uint64(e.Kind)) + e.Seq
}

func digestEntries(h uint64, entries []Entry) uint64 {
	for i := range entries {
		h = hashUint64(h, entries[i].headerDigest())
	}
	return hashUint64(h, uint64(len(entries)))
}

func (m *Message) digest(h uint64) uint64 {
	head := uint64(m.Kind) | uint64(m.From)<<8 | uint64(m.To)<<16 | uint64(m.Life)<<24 |
		uint64(m.Echo)<<40
	h = hashUint64s(h, head, uint64(m.Era), uint64(m.Ballot), uint64(m.VBallot),
		uint64(m.Span.Lo), uint64(m.Span.Hi), uint64(m.Chosen), m.Round)
	return digestEntries(h, m.Entries)
}

// digest returns a hash of everything that AppendTo encodes, except for payloads.
func (o *Output) digest() uint64 {
	flags := boolToUint64(o.Sync)<<63 | boolToUint64(o.More)<<62
	h := hashUint64(flags, uint64(o.First))
	h = hashUint64(h, uint64(o.WakeAt))

	for i := range o.Send {
		h = o.Send[i].digest(h)
	}
	for i := range o.Write {
		r := &o.Write[i]
		h = hashUint64s(h, uint64(r.Kind), uint64(r.LSN), uint64(r.Ballot),
			uint64(r.Span.Lo), uint64(r.Span.Hi), uint64(r.Chosen))
		h = digestEntries(h, r.Entries)
	}

	h = digestEntries(h, o.Chosen)
	for i := range o.Fates {
		f := &o.Fates[i]
		packed := uint64(f.Slot)<<16 | uint64(f.Kind)<<8 | uint64(f.Outcome)
		h = hashUint64(h, hashUint64(f.Client, packed)+f.Seq)
	}

	for _, c := range o.Reads {
		h = hashUint64s(h, c.Round, uint64(c.Index), uint64(c.Until), uint64(c.Refusal))
	}
	for _, s := range o.Supply {
		h = hashUint64s(h, uint64(s.To), uint64(s.Life), uint64(s.Span.Lo), uint64(s.Span.Hi),
			boolToUint64(s.Snapshot))
	}

	return h + uint64(o.Settled)
}
