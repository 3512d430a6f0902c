package frame

import "github.com/synodlab/synod/core/paxos"

const holdsSize = head + 8 + 8 + 8 + 8 + 2 + 2

// Holds is what a node has on its disk and in its store.
type Holds struct {
	Process uint64 // its incarnation, as in its handshake
	Record  uint64 // up to which its log is durable
	Slot    paxos.Slot
	Hash    uint64 // of its store after Slot
	// Same are the nodes whose stores were as its own when they were compared last, and Other those
	// whose stores were not.
	Same, Other paxos.NodeSet
}

// AppendHolds appends what a node has.
func AppendHolds(dst []byte, t Tag, h *Holds) []byte {
	dst = le.AppendUint64(le.AppendUint64(begin(dst, Holding, t), h.Process), h.Record)
	dst = le.AppendUint64(le.AppendUint64(dst, uint64(h.Slot)), h.Hash)
	return le.AppendUint16(le.AppendUint16(dst, uint16(h.Same)), uint16(h.Other))
}

func decodeHolds(b []byte) Holds {
	return Holds{
		Process: le.Uint64(b), Record: le.Uint64(b[8:]),
		Slot: paxos.Slot(le.Uint64(b[16:])), Hash: le.Uint64(b[24:]),
		Same: paxos.NodeSet(le.Uint16(b[32:])), Other: paxos.NodeSet(le.Uint16(b[34:])),
	}
}
