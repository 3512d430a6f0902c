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
const lengthBytes = 4

// An item is one entry in the result of a replica call. The constants below are the kinds of item.
// wasm/npm/src/item.ts decodes items, which have this little-endian layout:
//
//	offset  field    size
//	     0  kind     4
//	     4  length   4
//	     8  numbers  5 × float64
//	    48  data     length
type item uint32

// The comment on each kind lists its numbers and then, after a semicolon, its data.
const (
	itemAnswer  item = iota // the return value of a call, as documented at that call
	itemSend                // destination; the cluster ID followed by the message
	itemWrite               // LSN, last slot; the record
	itemChosen              // slot, is a command, client, seq, data length; a Chosen record
	itemOutcome             // slot, outcome, client, seq
	itemRead                // round, is confirmed
	itemSupply              // destination, incarnation, first slot, last slot
	itemWake                // the time of the next tick in milliseconds, the settled era
	itemError               // ; why the call was refused
	itemPanic               // ; why the replica has stopped
)

// itemBuffer is a scratch buffer for the data of the item being built.
var itemBuffer []byte

func addItem(kind item, data []byte, numbers ...uint64) {
	order := binary.LittleEndian
	b := order.AppendUint32(order.AppendUint32(result, uint32(kind)), uint32(len(data)))
	var all [5]uint64
	copy(all[:], numbers)
	for _, n := range all {
		b = order.AppendUint64(b, math.Float64bits(float64(n)))
	}
	result = append(b, data...)
}

// addAnswer adds an itemAnswer to the result.
func addAnswer(data []byte, numbers ...uint64) { addItem(itemAnswer, data, numbers...) }

// setFailure replaces all items of the result with one that reports a failure.
func setFailure(kind item, text string) {
	result = result[:lengthBytes]
	addItem(kind, []byte(text))
}

func boolToNumber(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}

func lastSlot(rec *paxos.Record) uint64 { return uint64(max(rec.Span.Hi, 1) - 1) }

// addMessage adds an outgoing message to the result. It prefixes the message with the cluster ID,
// because the user's transport has no handshake that would check it.
func (r *replica) addMessage(m *paxos.Message) {
	cluster := r.Cluster()
	itemBuffer = paxos.AppendMessage(append(itemBuffer[:0], cluster[:]...), m)
	addItem(itemSend, itemBuffer, uint64(m.To))
}

func addRecord(rec *paxos.Record) {
	itemBuffer = paxos.AppendRecord(itemBuffer[:0], rec)
	addItem(itemWrite, itemBuffer, uint64(rec.LSN), lastSlot(rec))
}

// replicaDrain stores all of the replica's pending output in the result. It marks chosen entries as
// applied immediately, which is safe because the result holds copies of them.
//
//go:wasmexport replicaDrain
func replicaDrain(id uint32) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		heap.Poll()
		r.trimBuffers()
		for {
			out := r.Drain()
			r.addOutput(out)
			r.Applied(out.First + paxos.Slot(len(out.Chosen)) - 1)
			if !out.More {
				// Round up, because an early tick would do nothing and be due again immediately.
				wakeAt := (uint64(out.WakeAt) + millisecond - 1) / millisecond
				addItem(itemWake, nil, wakeAt, uint64(out.Settled))
				return nil
			}
		}
	})
}

func (r *replica) addOutput(out *paxos.Output) {
	for i := range out.Send {
		r.addMessage(&out.Send[i])
	}
	for i := range out.Write {
		addRecord(&out.Write[i])
	}
	for i, e := range out.Chosen {
		slot := out.First + paxos.Slot(i)
		itemBuffer = paxos.AppendRecord(itemBuffer[:0], &paxos.Record{Kind: paxos.Chosen,
			Span: paxos.Span{Lo: slot, Hi: slot + 1}, Entries: out.Chosen[i : i+1]})
		addItem(itemChosen, itemBuffer, uint64(slot), boolToNumber(e.Kind == paxos.Value), e.Client,
			e.Seq, uint64(len(e.Data)))
	}
	for _, f := range out.Fates {
		if f.Kind != paxos.Value {
			// Clear these fields, so that a reconfiguration is not mistaken for a client's command.
			f.Client, f.Seq = 0, 0
		}
		addItem(itemOutcome, nil, uint64(f.Slot), uint64(f.Outcome), f.Client, f.Seq)
	}
	for _, r := range out.Reads {
		addItem(itemRead, nil, r.Round, boolToNumber(r.Refusal == paxos.Taken))
	}
	// Supply.Snapshot can be ignored. It warns that the stored log may hold entries that were not
	// chosen (scenario B-34), but the npm package sends a lagging peer only chosen entries.
	for _, s := range out.Supply {
		addItem(itemSupply, nil, uint64(s.To), uint64(s.Life), uint64(s.Span.Lo),
			uint64(s.Span.Hi-1))
	}
}
