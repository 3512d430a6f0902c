package sim

import "github.com/synodlab/synod/core/trace"

// never is the due time of a message that has no scheduled arrival. Only an explicit call can
// deliver it.
const never Micros = 1<<63 - 1

// Flight is one copy of a message in flight between two nodes. Methods of World identify it by its
// flight index, which is reused after the message has arrived or been lost.
type Flight struct {
	Message     Message
	Sent        uint32 // number of the event that sent it
	due         Micros
	gen         uint64 // incremented to invalidate the queued arrivals of this flight
	linkSeq     uint64 // messages sent on the link before it
	next        int32
	prev        int32
	fifoPrev    int32  // previous message in its connection's FIFO order; -1 if none
	fifoNext    int32  // next message in its connection's FIFO order; -1 if none
	extraDelay  Micros // added by World.Delay, applied when the arrival is scheduled
	inUse       bool
	held        bool
	rescheduled bool // the caller changed its arrival, so later messages may overtake it
	corrupt     bool
	copied      bool
	connection  connection
	body        []byte
}

// Flights calls yield for each message in flight, oldest first, until it returns false. yield may
// act on that message, but not on any other.
func (w *World) Flights(yield func(flight int, f *Flight) bool) {
	for i := w.firstFlight; i >= 0; {
		f := &w.flights[i]
		next := f.next
		if !yield(int(i), f) {
			return
		}
		i = next
	}
}

// Held reports whether the message is being held back until World.Release is called.
func (f *Flight) Held() bool { return f.held }

// Arrival returns the time at which a message in flight will reach its receiver. It returns false
// if no arrival is scheduled, in which case only an explicit call delivers the message.
func (w *World) Arrival(flight int) (Micros, bool) {
	due := w.flights[flight].due
	return due, due != never
}

// transmit assigns m an ID and either loses it or puts it in flight. It does not retain m.
func (w *World) transmit(m *Message, body []byte) {
	m.Body = body
	if m.From == m.To && !w.settings.Self {
		w.sendToSelf(m)
		return
	}
	w.lastMessageID++
	m.ID = w.lastMessageID
	l := w.link(m.From, m.To)
	// Count the message even if it is lost. Random draws are keyed by this count, and losing one
	// message must not change the delays of all later ones.
	nth := l.sent
	l.sent++
	sent := w.recordMessage(trace.Send, m.From, m, w.cause)
	if w.lostAtOnce(l, m, nth) {
		w.recordMessage(trace.Lose, m.From, m, uint32(sent+1))
		return
	}
	i, c := w.addFlight(*m, uint32(sent), nth), -1
	w.scheduleArrival(i)
	if m.From != m.To && l.duplication > 0 &&
		l.duplication.hit(w.randomFor(purposeDuplicate, m, nth)) {
		c = w.duplicateFlight(i)
	}
	// Call the hook after making the copy, because it may lose the message and free its index.
	if w.Hooks.Sent != nil {
		w.Hooks.Sent(i)
	}
	if c >= 0 && w.Hooks.Copied != nil {
		w.Hooks.Copied(c)
	}
}

func (w *World) lostAtOnce(l *link, m *Message, nth uint64) bool {
	if m.From == m.To {
		return false
	}
	return l.down() || w.Hooks.Loses != nil && w.Hooks.Loses(m) ||
		l.loss > 0 && l.loss.hit(w.randomFor(purposeLoss, m, nth)) || w.sendQueueFull(l, m)
}

func (w *World) randomFor(p Purpose, m *Message, nth uint64) uint64 {
	return keyedRandom(w.place.Seed, p, uint64(m.From), uint64(m.To), nth)
}

// addFlight appends m to the list of messages in flight and returns its flight index.
func (w *World) addFlight(m Message, sent uint32, nth uint64) int {
	var i int32
	if n := len(w.freeFlights); n > 0 {
		i, w.freeFlights = w.freeFlights[n-1], w.freeFlights[:n-1]
	} else {
		i = int32(len(w.flights))
		w.flights = append(w.flights, Flight{})
	}
	f := &w.flights[i]
	body := append(f.body[:0], m.Body...)
	// Flight indexes are reused, so increment the generation. Otherwise an arrival event that is
	// still queued for the previous message at this index would deliver the new one.
	*f = Flight{Message: m, Sent: sent, due: never, gen: f.gen + 1, linkSeq: nth, next: -1,
		prev:     w.lastFlight,
		fifoPrev: -1, fifoNext: -1, inUse: true, body: body}
	f.Message.Body = body
	if w.lastFlight >= 0 {
		w.flights[w.lastFlight].next = i
	} else {
		w.firstFlight = i
	}
	w.lastFlight = i
	w.countMoving(f, 1)
	w.joinFIFO(i)
	return int(i)
}

// countMoving adds 1 or -1 to w.activeFlights, the count of messages in flight that [World.Quiet]
// checks. Held messages and heartbeats are not counted.
func (w *World) countMoving(f *Flight, by int) {
	if !f.held && w.heartbeatKinds>>f.Message.Kind&1 == 0 {
		w.activeFlights += by
	}
}

// joinFIFO appends a message in flight to its connection's queue. On a FIFO link, messages arrive
// in that order.
func (w *World) joinFIFO(i int32) {
	f := &w.flights[i]
	l := w.link(f.Message.From, f.Message.To)
	f.connection = w.connection(l, f.Message.Kind)
	tail := &l.tail[f.connection]
	f.fifoPrev = *tail
	if *tail >= 0 {
		w.flights[*tail].fifoNext = i
	}
	*tail = i
}

// leaveFIFO removes a message in flight from its connection's FIFO queue.
func (w *World) leaveFIFO(i int) {
	f := &w.flights[i]
	if f.fifoPrev >= 0 {
		w.flights[f.fifoPrev].fifoNext = f.fifoNext
	}
	if f.fifoNext >= 0 {
		w.flights[f.fifoNext].fifoPrev = f.fifoPrev
	} else {
		w.link(f.Message.From, f.Message.To).tail[f.connection] = f.fifoPrev
	}
	f.fifoPrev, f.fifoNext = -1, -1
}

// scheduleArrival sets a message in flight to arrive after its transmission time and the link's
// delay. It does nothing if the message is held, or if automatic delivery is turned off (see
// World.Rest).
func (w *World) scheduleArrival(i int) {
	f := &w.flights[i]
	if w.resting || f.held {
		return
	}
	purpose := purposeDelay
	// A duplicate has the same random key as its original, so use a different purpose to give it an
	// independent delay.
	if f.copied {
		purpose = purposeDuplicateDelay
	}
	l := w.link(f.Message.From, f.Message.To)
	wait := f.extraDelay + l.delay.Lo
	if l.delay.Hi > l.delay.Lo {
		wait = f.extraDelay + l.delay.In(w.randomFor(purpose, &f.Message, f.linkSeq))
	}
	if !f.rescheduled { // a rescheduled message does not use bandwidth again
		wait += w.enqueueOnLink(l, &f.Message)
	}
	w.arriveAfter(i, wait)
	f.extraDelay = 0
}

func (w *World) arriveAfter(i int, delay Micros) {
	f := &w.flights[i]
	due := w.Now + delay
	if f.fifoPrev >= 0 && !w.link(f.Message.From, f.Message.To).reorder {
		if d := w.flights[f.fifoPrev].due; d != never {
			due = max(due, d)
		}
	}
	w.arriveAt(i, due)
}

func (w *World) arriveAt(i int, due Micros) {
	f := &w.flights[i]
	f.gen++
	f.due = due
	w.queue.push(queueItem{kind: itemArrival, at: due, arg: uint32(i), gen: f.gen,
		node: f.Message.To})
}

// cancelArrival cancels the scheduled arrival of a message and removes the message from its
// connection's FIFO queue. Call it before delivering, losing, holding or delaying the message
// explicitly.
func (w *World) cancelArrival(i int) {
	f := &w.flights[i]
	if !f.rescheduled {
		w.leaveFIFO(i)
	}
	f.rescheduled = true
	f.gen++
	f.due = never
}

// duplicateFlight duplicates message i, adds the duplicate to the end of the list of messages in
// flight, and returns its index.
func (w *World) duplicateFlight(i int) int {
	f := &w.flights[i]
	m, corrupt := f.Message, f.corrupt
	at := w.recordMessage(trace.Duplicate, m.From, &m, f.Sent+1)
	c := w.addFlight(m, uint32(at), f.linkSeq)
	w.flights[c].corrupt, w.flights[c].copied = corrupt, true
	w.scheduleArrival(c)
	return c
}

// removeFlight removes a message from the list of messages in flight. Its index stays in use until
// vacate is called.
func (w *World) removeFlight(i int) {
	f := &w.flights[i]
	w.countMoving(f, -1)
	if f.prev >= 0 {
		w.flights[f.prev].next = f.next
	} else {
		w.firstFlight = f.next
	}
	if f.next >= 0 {
		w.flights[f.next].prev = f.prev
	} else {
		w.lastFlight = f.prev
	}
	if !f.rescheduled {
		w.leaveFIFO(i)
	}
	f.gen++
}

// freeFlight frees the flight index of a message that is no longer in flight.
func (w *World) freeFlight(i int) {
	w.flights[i].inUse = false
	w.freeFlights = append(w.freeFlights, int32(i))
}

// arrive handles the arrival of a message. The message is lost if the receiver is down or the link
// is cut. A corrupt message is lost too, unless the receiver does not verify checksums (see
// Believer).
func (w *World) arrive(i int) {
	w.removeFlight(i)
	f := &w.flights[i]
	m := &f.Message
	to := &w.nodes[m.To]
	switch {
	case !to.up || !w.Linked(m.From, m.To):
		w.recordMessage(trace.Lose, m.To, m, f.Sent+1)
		w.freeFlight(i)
		w.countEvent()
	case f.corrupt && !skipsChecksums(to.proc):
		w.Log.Records[w.recordMessage(trace.Lose, m.To, m, f.Sent+1)].Note = w.note(noteCorrupts)
		w.freeFlight(i)
		w.countEvent()
	case to.paused:
		to.inbox = append(to.inbox, queuedInput{kind: Deliver, flight: i})
	default:
		w.deliver(i)
	}
}

// deliver passes a message to its receiver. The message must already have been removed from the
// list of messages in flight.
func (w *World) deliver(i int) {
	f := &w.flights[i]
	m := f.Message
	if f.corrupt {
		flipBit(&m)
	}
	at := w.recordMessage(trace.Deliver, m.To, &m, f.Sent+1)
	if m.Kind == w.pingKind {
		w.onPing(m.To, m.From)
		w.freeFlight(i)
		w.countEvent()
		return
	}
	// Copy the message before freeing its index, which the node's replies may reuse.
	got := w.nodes[m.To].copyReceived(&m)
	w.freeFlight(i)
	w.runEvent(m.To, Input{Kind: Deliver, Now: w.Now, Message: got}, uint32(at+1))
}

func skipsChecksums(p Process) bool {
	b, ok := p.(Believer)
	return ok && b.Believes()
}

// flipBit flips one bit of m, for a receiver that does not verify checksums.
func flipBit(m *Message) {
	switch {
	case m.Seq != NoNumber:
		m.Seq ^= 1
	case m.N != NoNumber:
		m.N ^= 1
	}
}

// drop loses a message that was queued at a paused node when that node crashed.
func (w *World) drop(i int) {
	f := &w.flights[i]
	w.recordMessage(trace.Lose, f.Message.To, &f.Message, f.Sent+1)
	w.freeFlight(i)
}

// InFlight reports whether the message with the given ID is still in flight at the given index.
func (w *World) InFlight(flight int, id uint32) bool {
	f := &w.flights[flight]
	// A message queued at a paused node still holds its index, but is no longer in the list.
	return f.inUse && f.Message.ID == id && (w.firstFlight == int32(flight) || f.prev >= 0 &&
		w.flights[f.prev].next == int32(flight))
}

// Message returns the message with the given flight index. The pointer is valid until the
// simulation next changes.
func (w *World) Message(flight int) *Message { return &w.flights[flight].Message }
