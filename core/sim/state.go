package sim

import (
	"bytes"
	"slices"

	"github.com/synodlab/synod/core/trace"
)

// A stateWriter appends the canonical encoding of a simulation's state. The encoding must not
// depend on how the state was reached. It therefore holds texts instead of their IDs, and stores
// times and write sequence numbers relative to the present.
type stateWriter struct {
	dst       []byte
	names     *trace.Names
	histories *trace.Histories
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
	x := stateWriter{dst: dst, names: &w.Log.Names, histories: &w.Log.Histories}
	for i := range w.nodes {
		x.dst = w.AppendNode(x.dst, Node(i))
		w.writeNode(&x, Node(i))
	}
	for i := range w.links {
		l := &w.links[i]
		x.dst = append(x.dst, boolToByte(l.cut)|boolToByte(l.partitioned)<<1)
		// Random delays and losses depend on this message count, so simulations that differ only in
		// it will diverge.
		if !w.resting {
			x.number(int64(l.sent))
		}
		if l.bitsPerSecond > 0 { // encode the send queue as the time needed to drain it
			for _, to := range l.busyUntil {
				x.number(int64(max(to-w.Now, 0)))
			}
			if l.busyUntil[dataConnection] > w.Now {
				x.number(int64(l.burst))
			}
		}
	}
	w.writeFlights(&x)
	if !w.resting {
		w.writeQueue(&x)
	}
	return x.dst
}

// AppendLocal appends the canonical encoding of node n: its process, disk, timers and queued
// inputs. If automatic delivery is turned off (see Settings.ByHand), two nodes with equal encodings
// react identically to any input.
func (w *World) AppendLocal(dst []byte, n Node) []byte {
	x := stateWriter{dst: w.AppendNode(dst, n), names: &w.Log.Names, histories: &w.Log.Histories}
	w.writeNode(&x, n)
	return x.dst
}

// writeNode appends the state of a node other than its process and its disk.
func (w *World) writeNode(x *stateWriter, n Node) {
	nd := &w.nodes[n]
	x.dst = append(x.dst, boolToByte(nd.paused)|boolToByte(nd.stalled)<<1)
	x.number(int64(nd.suspected))
	x.number(int64(nd.syncDelay))
	if nd.clock.skewed {
		x.number(int64(nd.clock.rate))
		x.number(int64(nd.clock.localTime(w.Now) - w.Now))
	}
	for i := range nd.timers {
		t := &nd.timers[i]
		x.dst = append(x.dst, boolToByte(t.running)|boolToByte(t.idle)<<1)
		if !w.resting {
			x.number(int64(t.timesSet))
		}
	}
	w.writeWithheld(x, nd)
	w.writeInbox(x, nd)
}

func boolToByte(b bool) byte {
	if b {
		return 1
	}
	return 0
}

// writeWithheld appends the messages and records that wait for the disk of nd.
func (w *World) writeWithheld(x *stateWriter, nd *node) {
	x.number(int64(len(nd.withheld)))
	size := 0
	for i := range nd.withheld {
		h := &nd.withheld[i]
		x.number(nd.disk.pendingUpTo(h.lsn))
		if h.isRecord {
			x.record(&h.record)
		} else {
			x.message(&h.message, nd.withheldBodies[size:size+h.size])
		}
		size += h.size
	}
}

// writeInbox appends the inputs that were queued while nd was paused.
func (w *World) writeInbox(x *stateWriter, nd *node) {
	for i := nd.inboxNext; i < len(nd.inbox); i++ {
		in := &nd.inbox[i]
		// Skip a timer event that is stale because the timer was reset or stopped.
		if in.kind == Fired && nd.timers[in.timer].gen != in.gen {
			continue
		}
		x.dst = append(x.dst, 'i', byte(in.kind), in.timer, byte(in.peer))
		switch in.kind {
		case Deliver:
			f := &w.flights[in.flight]
			x.message(&f.Message, f.Message.Body)
		case Durable:
			x.number(nd.disk.pendingUpTo(in.lsn))
		}
	}
}

// writeFlights appends the messages in flight in the order in which they were sent. If automatic
// delivery is turned off, their order is irrelevant, so it sorts them instead.
func (w *World) writeFlights(x *stateWriter) {
	from := len(x.dst)
	w.byteRanges = w.byteRanges[:0]
	for i := w.firstFlight; i >= 0; i = w.flights[i].next {
		f := &w.flights[i]
		at := len(x.dst)
		x.dst = append(x.dst, 'm', boolToByte(f.held)|boolToByte(f.corrupt)<<1)
		x.message(&f.Message, f.Message.Body)
		if !w.resting {
			x.dst = append(x.dst, boolToByte(f.rescheduled)|boolToByte(f.copied)<<1)
			x.number(int64(f.extraDelay))
			x.number(int64(f.linkSeq))
		}
		w.byteRanges = append(w.byteRanges, byteRange{at, len(x.dst)})
	}
	if !w.resting || len(w.byteRanges) < 2 {
		return
	}
	all := x.dst
	slices.SortFunc(w.byteRanges, func(a, b byteRange) int {
		return bytes.Compare(all[a.from:a.to], all[b.from:b.to])
	})
	w.sorted = w.sorted[:0]
	for _, s := range w.byteRanges {
		w.sorted = append(w.sorted, all[s.from:s.to]...)
	}
	copy(x.dst[from:], w.sorted)
}

// writeQueue appends the scheduled events in order, with their times relative to now.
func (w *World) writeQueue(x *stateWriter) {
	due := make([]queueItem, 0, len(w.queue.items))
	for i := range w.queue.items {
		// Skip timers here and add them below. A timer that was reset may still have its old,
		// earlier time in the event queue.
		if it := &w.queue.items[i]; it.kind != itemTimer && !w.isCanceled(it) {
			due = append(due, *it)
		}
	}
	for n := range w.nodes {
		for i := range w.nodes[n].timers {
			if t := &w.nodes[n].timers[i]; t.running {
				due = append(due, t.queueItem(Node(n), uint8(i)))
			}
		}
	}
	slices.SortFunc(due, func(a, b queueItem) int {
		if a.before(&b) {
			return -1
		}
		return 1
	})
	for i := range due {
		it := &due[i]
		x.dst = append(x.dst, 'q', byte(it.kind), byte(it.node))
		x.number(int64(max(it.at-w.Now, 0)))
		switch it.kind {
		case itemArrival:
			x.number(int64(w.flightRank(int32(it.arg))))
		case itemSync:
			x.number(w.nodes[it.node].disk.pendingUpTo(it.lsn))
		default:
			x.number(int64(it.arg))
		}
	}
}

// flightRank returns the number of messages in flight that are older than the given one.
func (w *World) flightRank(flight int32) int {
	n := 0
	for i := w.firstFlight; i >= 0 && i != flight; i = w.flights[i].next {
		n++
	}
	return n
}

func (x *stateWriter) number(n int64) { x.dst = appendUint64(x.dst, uint64(n)) }

func (x *stateWriter) text(v Value) { x.dst = appendBytes(x.dst, x.names.Bytes(v)) }

// history appends the commands of h, last to first.
func (x *stateWriter) history(h History) {
	x.number(int64(x.histories.Len(h)))
	for h != 0 {
		var v Value
		v, h = x.histories.Last(h)
		x.text(v)
	}
}

// message appends every field of m except its ID.
func (x *stateWriter) message(m *Message, body []byte) {
	x.dst = append(x.dst, m.Kind, byte(m.From), byte(m.To))
	for _, n := range [4]int64{m.N, m.NA, m.Seq, m.Max} {
		x.number(n)
	}
	x.text(m.V)
	x.text(m.VA)
	x.history(m.H)
	x.dst = appendBytes(x.dst, body)
}

// record appends the fields of r that a process can set.
func (x *stateWriter) record(r *Record) {
	x.dst = append(x.dst, 'r', byte(r.Kind), byte(r.To))
	for _, n := range [3]int64{r.Ballot, r.VBallot, r.Slot} {
		x.number(n)
	}
	for _, v := range [3]Value{r.Value, r.VValue, r.Note} {
		x.text(v)
	}
	x.history(r.State)
}
