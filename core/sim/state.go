package sim

import (
	"bytes"
	"slices"

	"github.com/synodlab/synod/core/trace"
)

// A stateEncoder appends the canonical encoding of a simulation's state. The encoding must not
// depend on how the state was reached. It therefore holds texts instead of their IDs, and stores
// times and write sequence numbers relative to the present.
type stateEncoder struct {
	dst              []byte
	internedNames    *trace.Names
	commandHistories *trace.Histories
}

// byteRange is the byte range of one message's encoding.
type byteRange struct{ from, to int }

// AppendState appends the canonical encoding of the whole simulation: every node with its timers,
// disk, clock and queued inputs, the messages in flight, and the links. Two simulations with equal
// encodings behave identically from then on.
//
// If automatic delivery is turned off (see Settings.ByHand, Arm and Rest), the encoding holds no
// times. The messages in flight are then unordered, because the caller may deliver any of them
// next. Otherwise the encoding includes every scheduled event with its time relative to now, and
// the counters that determine future random numbers.
func (w *World) AppendState(dst []byte) []byte {
	x := stateEncoder{dst: dst, internedNames: &w.Log.Names, commandHistories: &w.Log.Histories}
	for i := range w.nodes {
		x.dst = w.AppendNode(x.dst, Node(i))
		w.encodeNodeState(&x, Node(i))
	}

	for i := range w.links {
		l := &w.links[i]
		x.dst = append(x.dst, boolToByte(l.isCut)|boolToByte(l.partitioned)<<1)
		// Random delays and losses depend on this message count, so simulations that differ only in
		// it will diverge.
		if !w.manualDelivery {
			x.writeInt(int64(l.sentCount))
		}
		if l.bitsPerSecond > 0 { // encode the send queue as the time needed to drain it
			for _, to := range l.busyUntil {
				x.writeInt(int64(max(to-w.Now, 0)))
			}
			if l.busyUntil[dataConnection] > w.Now {
				x.writeInt(int64(l.bytesSinceIdle))
			}
		}
	}

	w.encodeInFlightMessages(&x)
	if !w.manualDelivery {
		w.encodeEventQueue(&x)
	}
	return x.dst
}

// AppendLocal appends the canonical encoding of node n: its process, disk, timers and queued
// inputs. If automatic delivery is turned off (see Settings.ByHand), two nodes with equal encodings
// react identically to any input.
func (w *World) AppendLocal(dst []byte, n Node) []byte {
	x := stateEncoder{
		dst:              w.AppendNode(dst, n),
		internedNames:    &w.Log.Names,
		commandHistories: &w.Log.Histories,
	}
	w.encodeNodeState(&x, n)
	return x.dst
}

// encodeNodeState appends the state of a node other than its process and its disk.
func (w *World) encodeNodeState(x *stateEncoder, n Node) {
	nd := &w.nodes[n]
	x.dst = append(x.dst, boolToByte(nd.paused)|boolToByte(nd.diskStalled)<<1)
	x.writeInt(int64(nd.suspectedPeers))
	x.writeInt(int64(nd.syncDelay))
	if nd.clock.skewed {
		x.writeInt(int64(nd.clock.ratePercent))
		x.writeInt(int64(nd.clock.localTime(w.Now) - w.Now))
	}
	for i := range nd.timers {
		t := &nd.timers[i]
		x.dst = append(x.dst, boolToByte(t.running)|boolToByte(t.ignoredForQuiescence)<<1)
		if !w.manualDelivery {
			x.writeInt(int64(t.startCount))
		}
	}
	w.encodeOutputAwaitingSync(x, nd)
	w.encodeInbox(x, nd)
}

func boolToByte(b bool) byte {
	if b {
		return 1
	}
	return 0
}

// encodeOutputAwaitingSync appends the messages and records that wait for the disk of nd.
func (w *World) encodeOutputAwaitingSync(x *stateEncoder, nd *node) {
	x.writeInt(int64(len(nd.outputsAwaitingSync)))
	size := 0
	for i := range nd.outputsAwaitingSync {
		h := &nd.outputsAwaitingSync[i]
		x.writeInt(nd.disk.pendingWritesUpTo(h.lsn))
		if h.isTraceRecord {
			x.writeTraceRecord(&h.traceRecord)
		} else {
			x.writeMessage(&h.message, nd.payloadsAwaitingSync[size:size+h.bodySize])
		}
		size += h.bodySize
	}
}

// encodeInbox appends the inputs that were queued while nd was paused.
func (w *World) encodeInbox(x *stateEncoder, nd *node) {
	for i := nd.nextInboxIndex; i < len(nd.inbox); i++ {
		in := &nd.inbox[i]
		// Skip a timer event that is stale because the timer was reset or stopped.
		if in.kind == Fired && nd.timers[in.timer].generation != in.timerGeneration {
			continue
		}
		x.dst = append(x.dst, 'i', byte(in.kind), in.timer, byte(in.peer))
		switch in.kind {
		case Deliver:
			f := &w.inFlight[in.messageIndex]
			x.writeMessage(&f.Message, f.Message.Body)
		case Durable:
			x.writeInt(nd.disk.pendingWritesUpTo(in.durableLSN))
		}
	}
}

// encodeInFlightMessages appends the messages in flight in the order in which they were sent. If
// automatic delivery is turned off, their order is irrelevant, so it sorts them instead.
func (w *World) encodeInFlightMessages(x *stateEncoder) {
	from := len(x.dst)
	w.encodedMessageRanges = w.encodedMessageRanges[:0]
	for i := w.oldestInFlight; i >= 0; i = w.inFlight[i].nextInFlight {
		f := &w.inFlight[i]
		at := len(x.dst)
		x.dst = append(x.dst, 'm', boolToByte(f.deliveryHeld)|boolToByte(f.corrupt)<<1)
		x.writeMessage(&f.Message, f.Message.Body)
		if !w.manualDelivery {
			x.dst = append(x.dst, boolToByte(f.arrivalTimeOverridden)|boolToByte(f.isDuplicate)<<1)
			x.writeInt(int64(f.extraDelay))
			x.writeInt(int64(f.sequenceOnLink))
		}
		w.encodedMessageRanges = append(w.encodedMessageRanges, byteRange{at, len(x.dst)})
	}

	if !w.manualDelivery || len(w.encodedMessageRanges) < 2 {
		return
	}

	all := x.dst
	slices.SortStableFunc(w.encodedMessageRanges, func(a, b byteRange) int {
		return bytes.Compare(all[a.from:a.to], all[b.from:b.to])
	})
	w.messageSortBuf = w.messageSortBuf[:0]
	for _, s := range w.encodedMessageRanges {
		w.messageSortBuf = append(w.messageSortBuf, all[s.from:s.to]...)
	}
	copy(x.dst[from:], w.messageSortBuf)
}

// encodeEventQueue appends the scheduled events in order, with their times relative to now.
func (w *World) encodeEventQueue(x *stateEncoder) {
	due := make([]scheduledEvent, 0, len(w.eventQueue.items))
	for i := range w.eventQueue.items {
		// Skip timers here and add them below. A timer that was reset may still have its old,
		// earlier time in the event queue.
		if it := &w.eventQueue.items[i]; it.kind != eventTimerFires && !w.isEventCanceled(it) {
			due = append(due, *it)
		}
	}

	for n := range w.nodes {
		for i := range w.nodes[n].timers {
			if t := &w.nodes[n].timers[i]; t.running {
				due = append(due, t.expiryEvent(Node(n), uint8(i)))
			}
		}
	}

	slices.SortStableFunc(due, func(a, b scheduledEvent) int {
		if a.before(&b) {
			return -1
		}
		return 1
	})

	for i := range due {
		it := &due[i]
		x.dst = append(x.dst, 'q', byte(it.kind), byte(it.node))
		x.writeInt(int64(max(it.dueTime-w.Now, 0)))
		switch it.kind {
		case eventMessageArrival:
			x.writeInt(int64(w.countInFlightSentBefore(int32(it.targetIndex))))
		case eventDiskSync:
			x.writeInt(w.nodes[it.node].disk.pendingWritesUpTo(it.syncLSN))
		default:
			x.writeInt(int64(it.targetIndex))
		}
	}
}

// countInFlightSentBefore returns the number of messages in flight that are older than the given
// one.
func (w *World) countInFlightSentBefore(flight int32) int {
	n := 0
	for i := w.oldestInFlight; i >= 0 && i != flight; i = w.inFlight[i].nextInFlight {
		n++
	}
	return n
}

func (e *stateEncoder) writeInt(n int64) { e.dst = appendUint64(e.dst, uint64(n)) }

func (e *stateEncoder) writeText(v Value) {
	e.dst = appendLengthPrefixed(e.dst, e.internedNames.Bytes(v))
}

// writeCommandHistory appends the commands of h, last to first.
func (e *stateEncoder) writeCommandHistory(h History) {
	e.writeInt(int64(e.commandHistories.Len(h)))
	for h != 0 {
		var v Value
		v, h = e.commandHistories.Last(h)
		e.writeText(v)
	}
}

// writeMessage appends every field of m except its ID.
func (e *stateEncoder) writeMessage(m *Message, body []byte) {
	e.dst = append(e.dst, m.Kind, byte(m.From), byte(m.To))
	for _, n := range [4]int64{m.N, m.NA, m.Seq, m.Max} {
		e.writeInt(n)
	}
	e.writeText(m.V)
	e.writeText(m.VA)
	e.writeCommandHistory(m.H)
	e.dst = appendLengthPrefixed(e.dst, body)
}

// writeTraceRecord appends the fields of r that a process can set.
func (e *stateEncoder) writeTraceRecord(r *Record) {
	e.dst = append(e.dst, 'r', byte(r.Kind), byte(r.To))
	for _, n := range [3]int64{r.Ballot, r.VBallot, r.Slot} {
		e.writeInt(n)
	}
	for _, v := range [3]Value{r.Value, r.VValue, r.Note} {
		e.writeText(v)
	}
	e.writeCommandHistory(r.State)
}
