package frame

import "github.com/synodlab/synod/core/paxos"

const stateReportFrameSize = headerSize + 8 + 8 + 8 + 8 + 2 + 2

// StateReport is a node's report on its durable log and on its state machine.
type StateReport struct {
	Process uint64 // the random number that identifies the sending process
	Record  uint64 // the last durable record in its log
	Slot    paxos.Slot
	Hash    uint64 // the hash of its state after Slot
	// Same holds the nodes whose states matched the sender's at the last comparison, and Other
	// those whose states differed.
	Same, Other paxos.NodeSet
}

// SuspectHash is the Hash, at Slot 0, of a node whose results differ after a restart.
const SuspectHash = 1

// Suspect reports whether the sender's results differ after a restart.
func (r StateReport) Suspect() bool { return r.Slot == 0 && r.Hash == SuspectHash }

// AppendStateReport appends a frame of kind State.
func AppendStateReport(dst []byte, t Tag, h *StateReport) []byte {
	dst = le.AppendUint64(le.AppendUint64(appendHeader(dst, State, t), h.Process), h.Record)
	dst = le.AppendUint64(le.AppendUint64(dst, uint64(h.Slot)), h.Hash)
	return le.AppendUint16(le.AppendUint16(dst, uint16(h.Same)), uint16(h.Other))
}

func decodeStateReport(b []byte) StateReport {
	return StateReport{
		Process: le.Uint64(b),
		Record:  le.Uint64(b[8:]),
		Slot:    paxos.Slot(le.Uint64(b[16:])),
		Hash:    le.Uint64(b[24:]),
		Same:    paxos.NodeSet(le.Uint16(b[32:])),
		Other:   paxos.NodeSet(le.Uint16(b[34:])),
	}
}
