package sim

import (
	"strconv"

	"github.com/synodlab/synod/core/trace"
)

// ChoiceKind is the kind of event that a Choice triggers.
type ChoiceKind uint8

// The kinds of choices.
const (
	ChooseDeliver ChoiceKind = iota // message ID arrives
	ChooseLose                      // message ID is lost
	ChooseCopy                      // message ID is duplicated
	ChooseFire                      // timer Timer of Node fires
	ChooseSync                      // the pending writes of Node become durable
	ChooseCrash                     // Node crashes, keeping its first Keep pending writes
	ChooseRestart                   // Node starts from its disk
	ChooseWipe                      // the disk of Node, which is down, is emptied
)

// Choice is one event that the caller may trigger next, by passing it to World.Take. It is valid
// only in the state in which World.Choices returned it.
type Choice struct {
	Kind   ChoiceKind
	Node   Node // the receiver of a message
	Timer  uint8
	Keep   int
	Flight int    // index of the message in flight
	ID     uint32 // Message.ID of that message
}

// Choices appends every event that may happen next, in this order:
//
//   - For each message in flight, oldest first: its delivery, its loss and its duplication. Copies
//     of one message are listed only once.
//   - For each node that is up: its timers, a disk sync, and one crash for each number of pending
//     writes that might survive. A node that is down gets a restart and a disk wipe instead.
//
// Held messages, and the deliveries and timers of a paused node, are not listed.
func (w *World) Choices(dst []Choice) []Choice {
	for i := w.oldestInFlight; i >= 0; i = w.inFlight[i].nextInFlight {
		dst = w.appendChoicesForMessage(dst, int(i))
	}
	for i := range w.nodes {
		dst = w.appendChoicesForNode(dst, Node(i))
	}
	return dst
}

func (w *World) appendChoicesForMessage(dst []Choice, i int) []Choice {
	f := &w.inFlight[i]
	m := &f.Message
	// List only the oldest copy of a message. The others would lead to the same next state.
	if f.deliveryHeld || (f.isDuplicate && w.hasOlderDuplicate(i)) {
		return dst
	}
	c := Choice{Node: m.To, Flight: i, ID: m.ID}
	if to := &w.nodes[m.To]; to.up && !to.paused && w.Linked(m.From, m.To) {
		dst = append(dst, c)
	}
	if m.From != m.To {
		c.Kind = ChooseLose
		dst = append(dst, c)
		c.Kind = ChooseCopy
		dst = append(dst, c)
	}
	return dst
}

func (w *World) appendChoicesForNode(dst []Choice, n Node) []Choice {
	nd := &w.nodes[n]
	if !nd.up {
		dst = append(dst, Choice{Kind: ChooseRestart, Node: n})
		// Do not offer to wipe an empty disk. Each wipe gives the disk a new identity, so repeated
		// wipes would create infinitely many states.
		if !nd.disk.isEmpty() {
			dst = append(dst, Choice{Kind: ChooseWipe, Node: n})
		}
		return dst
	}

	for t := range nd.timers {
		if nd.timers[t].running && !nd.paused {
			dst = append(dst, Choice{Kind: ChooseFire, Node: n, Timer: uint8(t)})
		}
	}

	waiting := nd.disk.countPendingRecords()
	if waiting > 0 {
		dst = append(dst, Choice{Kind: ChooseSync, Node: n})
	}
	// Let only the oldest pending writes survive. For n writes, that gives n+1 choices instead of
	// 2^n. A scenario can still keep any subset, through CrashKeeping.
	for keep := range waiting + 1 {
		dst = append(dst, Choice{Kind: ChooseCrash, Node: n, Keep: keep})
	}

	return dst
}

// hasOlderDuplicate reports whether an older copy of the same message is in flight and not held.
func (w *World) hasOlderDuplicate(i int) bool {
	for o := w.oldestInFlight; o != int32(i); o = w.inFlight[o].nextInFlight {
		if f := &w.inFlight[o]; f.Message.ID == w.inFlight[i].Message.ID && !f.deliveryHeld {
			return true
		}
	}
	return false
}

// Take runs the event c. It returns "" on success, and otherwise the reason why c is impossible.
func (w *World) Take(c Choice) (refusal string) {
	// Flight indexes are reused, so a stale choice could otherwise act on a different message.
	if c.Kind <= ChooseCopy && !w.InFlight(c.Flight, c.ID) {
		return "no such message is in flight"
	}
	switch c.Kind {
	case ChooseDeliver:
		return w.Deliver(c.Flight)
	case ChooseLose:
		return w.Lose(c.Flight)
	case ChooseCopy:
		w.Copy(c.Flight)
	case ChooseFire:
		return w.Fire(c.Node, int(c.Timer))
	case ChooseSync:
		return w.Sync(c.Node)
	case ChooseCrash:
		return w.crashAfterPartialSync(c.Node, c.Keep)
	case ChooseRestart:
		return w.Restart(c.Node, nil)
	case ChooseWipe:
		return w.Wipe(c.Node)
	}
	return ""
}

// crashAfterPartialSync crashes n after making the first keep of its pending writes durable.
func (w *World) crashAfterPartialSync(n Node, keep int) (refusal string) {
	if keep == 0 {
		return w.Crash(n)
	}
	kept := make([]bool, w.nodes[n].disk.countPendingRecords())
	for i := range min(keep, len(kept)) {
		kept[i] = true
	}
	return w.CrashKeeping(n, kept)
}

// AppendChoice appends c as a statement of the scenario language. The statement identifies a
// message by its kind, sender and receiver. If an older message in flight matches too, AppendChoice
// scans the whole log to add an ordinal number.
func (w *World) AppendChoice(dst []byte, c Choice) []byte {
	dst = append(dst, [...]string{
		"deliver ", "lose ", "duplicate ", "timeout ", "sync ", "crash ",
		"restart ", "wipe ",
	}[c.Kind]...)
	if c.Kind <= ChooseCopy {
		return w.appendMessageSelector(dst, c.Flight)
	}
	dst = append(dst, w.Log.Nodes[c.Node]...)
	switch {
	case c.Kind == ChooseFire:
		dst = append(append(dst, ' '), w.protocolSchema.Timers[c.Timer]...)
	case c.Kind == ChooseCrash && c.Keep > 0:
		dst = strconv.AppendInt(append(dst, " keeping "...), int64(c.Keep), 10)
		dst = append(dst, " record"...)
		if c.Keep > 1 {
			dst = append(dst, 's')
		}
	}
	return dst
}

// appendMessageSelector appends the scenario language selector that identifies a message in flight.
func (w *World) appendMessageSelector(dst []byte, flight int) []byte {
	m := &w.inFlight[flight].Message
	dst = append(dst, w.Log.Kinds[m.Kind]...)
	for i := w.oldestInFlight; i >= 0; i = w.inFlight[i].nextInFlight {
		// The oldest matching message needs no number, because a selector without one refers to it.
		if o := &w.inFlight[i].Message; sameKindAndEndpoints(o, m) {
			if o.ID != m.ID {
				dst = append(dst, " #"...)
				dst = strconv.AppendInt(dst, int64(w.messageOrdinalByKind(m)), 10)
			}
			break
		}
	}
	dst = append(append(dst, ' '), w.Log.Nodes[m.From]...)
	return append(append(dst, " -> "...), w.Log.Nodes[m.To]...)
}

func sameKindAndEndpoints(a, b *Message) bool {
	return a.Kind == b.Kind && a.From == b.From && a.To == b.To
}

// messageOrdinalByKind returns the position of m, from 1, among the sent messages with the same
// kind, sender and receiver.
func (w *World) messageOrdinalByKind(m *Message) int {
	n := 0
	for i := range w.Log.Records {
		r := &w.Log.Records[i]
		if r.Kind == trace.Send && r.Type == m.Kind+1 && r.From == m.From && r.To == m.To &&
			r.Message <= m.ID {
			n++
		}
	}
	return n
}
