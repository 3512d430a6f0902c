//go:build wasip1

package replica

import (
	"encoding/binary"
	"math"
	"unsafe"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/wasm/internal/heap"
)

// A result starts with its own length, in this many bytes, and continues with items.
const lengthPrefixBytes = 4

// A callResultItemKind is the kind of an item, which is one entry in the result of a replica call.
// wasm/npm/src/item.ts decodes items, which have this little-endian layout:
//
//	offset  field    size
//	     0  kind     4
//	     4  length   4
//	     8  numbers  5 × float64
//	    48  data     length
type callResultItemKind uint32

// The comment on each kind lists its numbers and then, after a semicolon, its data.
const (
	resultKindReturnValue   callResultItemKind = iota // as documented at each call
	resultKindMessageToSend                           // destination; cluster ID, then message
	resultKindRecordToWrite                           // LSN, last slot; the record

	resultKindChosenEntry     // slot, is a command, client, seq, data length; a Chosen record
	resultKindProposalOutcome // slot, outcome, client, seq
	resultKindReadOutcome     // round, is confirmed
	resultKindCatchUpRequest  // destination, incarnation, first slot, last slot
	resultKindNextTickTime    // the time of the next tick in milliseconds, the settled era
	resultKindError           // ; why the call was refused
	resultKindPanic           // ; why the replica has stopped
)

// scratchBuffer is a scratch buffer for the data of the item being built.
var scratchBuffer []byte

func addCallResultItem(kind callResultItemKind, data []byte, numbers ...uint64) {
	order := binary.LittleEndian
	b := order.AppendUint32(order.AppendUint32(resultBuffer, uint32(kind)), uint32(len(data)))
	var all [5]uint64
	copy(all[:], numbers)
	for _, n := range all {
		b = order.AppendUint64(b, math.Float64bits(float64(n)))
	}
	resultBuffer = append(b, data...)
}

// addReturnValueToCallResult adds a resultKindReturnValue to the result.
func addReturnValueToCallResult(data []byte, numbers ...uint64) {
	addCallResultItem(resultKindReturnValue, data, numbers...)
}

// setErrorResult replaces all items of the result with one that reports a failure.
func setErrorResult(kind callResultItemKind, text string) {
	resultBuffer = resultBuffer[:lengthPrefixBytes]
	addCallResultItem(kind, []byte(text))
}

func boolToNumber(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}

func lastSlotInRecord(rec *paxos.Record) uint64 { return uint64(max(rec.Span.Hi, 1) - 1) }

// addMessageToCallResult adds an outgoing message to the result. It prefixes the message with the
// cluster ID, because the user's transport has no handshake that would check it.
func (r *replica) addMessageToCallResult(m *paxos.Message) {
	cluster := r.Cluster()
	scratchBuffer = paxos.AppendMessage(append(scratchBuffer[:0], cluster[:]...), m)
	addCallResultItem(resultKindMessageToSend, scratchBuffer, uint64(m.To))
}

func addRecordToCallResult(rec *paxos.Record) {
	scratchBuffer = paxos.AppendRecord(scratchBuffer[:0], rec)
	addCallResultItem(resultKindRecordToWrite, scratchBuffer,
		uint64(rec.LSN), lastSlotInRecord(rec))
}

// replicaDrainOutput stores all of the replica's pending output in the result. It marks chosen
// entries as applied immediately, which is safe because the result holds copies of them.
//
//go:wasmexport replicaDrain
func replicaDrainOutput(id uint32) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		heap.Poll()
		r.trimBuffers()
		for {
			out := r.Drain()
			r.addPaxosOutputToCallResult(out)
			r.Applied(out.First + paxos.Slot(len(out.Chosen)) - 1)
			if !out.More {
				// Round up, because an early tick would do nothing and be due again immediately.
				wakeAt := (uint64(out.WakeAt) + nanosPerMilli - 1) / nanosPerMilli
				addCallResultItem(resultKindNextTickTime, nil, wakeAt, uint64(out.Settled))
				return nil
			}
		}
	})
}

func (r *replica) addPaxosOutputToCallResult(out *paxos.Output) {
	for i := range out.Send {
		r.addMessageToCallResult(&out.Send[i])
	}
	for i := range out.Write {
		addRecordToCallResult(&out.Write[i])
	}

	for i, e := range out.Chosen {
		slot := out.First + paxos.Slot(i)
		scratchBuffer = paxos.AppendRecord(scratchBuffer[:0], &paxos.Record{
			Kind:    paxos.Chosen,
			Span:    paxos.Span{Lo: slot, Hi: slot + 1},
			Entries: out.Chosen[i : i+1],
		})
		addCallResultItem(resultKindChosenEntry, scratchBuffer, uint64(slot),
			boolToNumber(e.Kind == paxos.Value), e.Client, e.Seq, uint64(len(e.Data)))
	}

	for _, f := range out.Fates {
		if f.Kind != paxos.Value {
			// Clear these fields, so that a reconfiguration is not mistaken for a client's command.
			f.Client = 0
			f.Seq = 0
		}
		addCallResultItem(resultKindProposalOutcome, nil, uint64(f.Slot), uint64(f.Outcome),
			f.Client, f.Seq)
	}
	for _, r := range out.Reads {
		addCallResultItem(resultKindReadOutcome, nil, r.Round,
			boolToNumber(r.Refusal == paxos.Taken))
	}

	// Supply.Snapshot can be ignored. It warns that the stored log may hold entries that were not
	// chosen (scenario B-34), but the npm package sends a lagging peer only chosen entries.
	for _, s := range out.Supply {
		addCallResultItem(resultKindCatchUpRequest, nil, uint64(s.To), uint64(s.Life),
			uint64(s.Span.Lo), uint64(s.Span.Hi-1))
	}
}
