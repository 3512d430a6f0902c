package sim

import "github.com/synodlab/synod/core/trace"

// neverDue is the due time of a message that has no scheduled arrival. Only an explicit call can
// deliver it.
const neverDue Micros = 1<<63 - 1

// Flight is one copy of a message in flight between two nodes. Methods of World identify it by its
// flight index, which is reused after the message has arrived or been lost.
type Flight struct {
	Message                Message
	Sent                   uint32 // number of the event that sent it
	arrivalTime            Micros
	arrivalEventGeneration uint64 // incremented to invalidate the queued arrivals of this flight
	sequenceOnLink         uint64 // messages sent on the link before it
	nextInFlight           int32
	prevInFlight           int32
	prevOnConnection       int32  // previous message in its connection's FIFO order; -1 if none
	nextOnConnection       int32  // next message in its connection's FIFO order; -1 if none
	extraDelay             Micros // added by World.Delay, applied when the arrival is scheduled
	inUse                  bool
	deliveryHeld           bool
	arrivalTimeOverridden  bool // the caller changed its arrival, so later messages may overtake it
	corrupt                bool
	isDuplicate            bool
	connectionKind         connectionKind
	messageBody            []byte
}

// Flights calls yield for each message in flight, oldest first, until it returns false. yield may
// act on that message, but not on any other.
func (w *World) Flights(yield func(flight int, f *Flight) bool) {
	for i := w.oldestInFlight; i >= 0; {
		f := &w.inFlight[i]
		next := f.nextInFlight
		if !yield(int(i), f) {
			return
		}
		i = next
	}
}

// Held reports whether the message is being held back until World.Release is called.
func (f *Flight) Held() bool { return f.deliveryHeld }

// Arrival returns the time at which a message in flight will reach its receiver. It returns false
// if no arrival is scheduled, in which case only an explicit call delivers the message.
func (w *World) Arrival(flight int) (Micros, bool) {
	due := w.inFlight[flight].arrivalTime
	return due, due != neverDue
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
	if w.Hooks.Numbered != nil {
		w.Hooks.Numbered(m)
	}

	l := w.link(m.From, m.To)
	// Count the message even if it is lost. Random draws are keyed by this count, and losing one
	// message must not change the delays of all later ones.
	nth := l.sentCount
	l.sentCount++

	sent := w.addMessageTraceRecord(trace.Send, m.From, m, w.causingEvent)
	if w.isLostOnSend(l, m, nth) {
		w.addMessageTraceRecord(trace.Lose, m.From, m, uint32(sent+1))
		return
	}

	i := w.addInFlightMessage(*m, uint32(sent), nth)
	c := -1
	w.scheduleArrival(i)
	if m.From != m.To && l.duplicationRate > 0 &&
		l.duplicationRate.bernoulliTrial(w.randomForMessage(randomKeyDuplication, m, nth)) {
		c = w.duplicateMessage(i)
	}

	// Call the hook after making the copy, because it may lose the message and free its index.
	if w.Hooks.Sent != nil {
		w.Hooks.Sent(i)
	}
	if c >= 0 && w.Hooks.Copied != nil {
		w.Hooks.Copied(c)
	}
}

func (w *World) isLostOnSend(l *networkLink, m *Message, nth uint64) bool {
	if m.From == m.To {
		return false
	}
	return l.isDown() || (w.Hooks.Loses != nil && w.Hooks.Loses(m)) ||
		(l.lossRate > 0 &&
			l.lossRate.bernoulliTrial(w.randomForMessage(randomKeyMessageLoss, m, nth))) ||
		w.sendQueueFull(l, m)
}

func (w *World) randomForMessage(p Purpose, m *Message, nth uint64) uint64 {
	return keyedRandom(w.runConfig.Seed, p, uint64(m.From), uint64(m.To), nth)
}

// addInFlightMessage appends m to the list of messages in flight and returns its flight index.
func (w *World) addInFlightMessage(m Message, sent uint32, nth uint64) int {
	var i int32
	if n := len(w.freeMessageIndexes); n > 0 {
		i = w.freeMessageIndexes[n-1]
		w.freeMessageIndexes = w.freeMessageIndexes[:n-1]
	} else {
		i = int32(len(w.inFlight))
		w.inFlight = append(w.inFlight, Flight{})
	}

	f := &w.inFlight[i]
	body := append(f.messageBody[:0], m.Body...)
	// Flight indexes are reused, so increment the generation. Otherwise an arrival event that is
	// still queued for the previous message at this index would deliver the new one.
	*f = Flight{
		Message:                m,
		Sent:                   sent,
		arrivalTime:            neverDue,
		arrivalEventGeneration: f.arrivalEventGeneration + 1,
		sequenceOnLink:         nth,
		nextInFlight:           -1,
		prevInFlight:           w.newestInFlight,
		prevOnConnection:       -1,
		nextOnConnection:       -1,
		inUse:                  true,
		messageBody:            body,
	}
	f.Message.Body = body

	if w.newestInFlight >= 0 {
		w.inFlight[w.newestInFlight].nextInFlight = i
	} else {
		w.oldestInFlight = i
	}
	w.newestInFlight = i
	w.adjustInFlightCount(f, 1)
	w.appendToLinkFIFO(i)
	return int(i)
}

// adjustInFlightCount adds 1 or -1 to w.activeInFlightCount, the count of messages in flight that
// [World.Quiet] checks. Held messages and heartbeats are not counted.
func (w *World) adjustInFlightCount(f *Flight, by int) {
	if !f.deliveryHeld && w.heartbeatKinds>>f.Message.Kind&1 == 0 {
		w.activeInFlightCount += by
	}
}

// appendToLinkFIFO appends a message in flight to its connection's queue. On a FIFO link, messages
// arrive in that order.
func (w *World) appendToLinkFIFO(i int32) {
	f := &w.inFlight[i]
	l := w.link(f.Message.From, f.Message.To)
	f.connectionKind = w.connectionForMessage(l, f.Message.Kind)
	tail := &l.lastInFlight[f.connectionKind]
	f.prevOnConnection = *tail
	if *tail >= 0 {
		w.inFlight[*tail].nextOnConnection = i
	}
	*tail = i
}

// removeFromLinkFIFO removes a message in flight from its connection's FIFO queue.
func (w *World) removeFromLinkFIFO(i int) {
	f := &w.inFlight[i]
	if f.prevOnConnection >= 0 {
		w.inFlight[f.prevOnConnection].nextOnConnection = f.nextOnConnection
	}
	if f.nextOnConnection >= 0 {
		w.inFlight[f.nextOnConnection].prevOnConnection = f.prevOnConnection
	} else {
		w.link(f.Message.From, f.Message.To).lastInFlight[f.connectionKind] = f.prevOnConnection
	}
	f.prevOnConnection = -1
	f.nextOnConnection = -1
}

// scheduleArrival sets a message in flight to arrive after its transmission time and the link's
// delay. It does nothing if the message is held, or if automatic delivery is turned off (see
// World.Rest).
func (w *World) scheduleArrival(i int) {
	f := &w.inFlight[i]
	if w.manualDelivery || f.deliveryHeld {
		return
	}
	purpose := randomKeyMessageDelay
	// A duplicate has the same random key as its original, so use a different purpose to give it an
	// independent delay.
	if f.isDuplicate {
		purpose = randomKeyDuplicateDelay
	}
	l := w.link(f.Message.From, f.Message.To)
	wait := f.extraDelay + l.delay.Lo
	if l.delay.Hi > l.delay.Lo {
		wait = f.extraDelay + l.delay.In(w.randomForMessage(purpose, &f.Message, f.sequenceOnLink))
	}
	if !f.arrivalTimeOverridden { // a rescheduled message does not use bandwidth again
		wait += w.enqueueOnLink(l, &f.Message)
	}
	w.scheduleArrivalAfter(i, wait)
	f.extraDelay = 0
}

func (w *World) scheduleArrivalAfter(i int, delay Micros) {
	f := &w.inFlight[i]
	due := w.Now + delay
	if f.prevOnConnection >= 0 && !w.link(f.Message.From, f.Message.To).allowsReordering {
		if d := w.inFlight[f.prevOnConnection].arrivalTime; d != neverDue {
			due = max(due, d)
		}
	}
	w.scheduleArrivalAt(i, due)
}

func (w *World) scheduleArrivalAt(i int, due Micros) {
	f := &w.inFlight[i]
	f.arrivalEventGeneration++
	f.arrivalTime = due
	w.eventQueue.push(scheduledEvent{
		kind:        eventMessageArrival,
		dueTime:     due,
		targetIndex: uint32(i),
		generation:  f.arrivalEventGeneration,
		node:        f.Message.To,
	})
}

// cancelArrival cancels the scheduled arrival of a message and removes the message from its
// connection's FIFO queue. Call it before delivering, losing, holding or delaying the message
// explicitly.
func (w *World) cancelArrival(i int) {
	f := &w.inFlight[i]
	if !f.arrivalTimeOverridden {
		w.removeFromLinkFIFO(i)
	}
	f.arrivalTimeOverridden = true
	f.arrivalEventGeneration++
	f.arrivalTime = neverDue
}

// duplicateMessage duplicates message i, adds the duplicate to the end of the list of messages in
// flight, and returns its index.
func (w *World) duplicateMessage(i int) int {
	f := &w.inFlight[i]
	m := f.Message
	corrupt := f.corrupt
	at := w.addMessageTraceRecord(trace.Duplicate, m.From, &m, f.Sent+1)
	c := w.addInFlightMessage(m, uint32(at), f.sequenceOnLink)
	w.inFlight[c].corrupt = corrupt
	w.inFlight[c].isDuplicate = true
	w.scheduleArrival(c)
	return c
}

// removeInFlightMessage removes a message from the list of messages in flight. Its index stays in
// use until freeMessageIndex is called.
func (w *World) removeInFlightMessage(i int) {
	f := &w.inFlight[i]
	w.adjustInFlightCount(f, -1)
	if f.prevInFlight >= 0 {
		w.inFlight[f.prevInFlight].nextInFlight = f.nextInFlight
	} else {
		w.oldestInFlight = f.nextInFlight
	}
	if f.nextInFlight >= 0 {
		w.inFlight[f.nextInFlight].prevInFlight = f.prevInFlight
	} else {
		w.newestInFlight = f.prevInFlight
	}
	if !f.arrivalTimeOverridden {
		w.removeFromLinkFIFO(i)
	}
	f.arrivalEventGeneration++
}

// freeMessageIndex frees the flight index of a message that is no longer in flight.
func (w *World) freeMessageIndex(i int) {
	w.inFlight[i].inUse = false
	w.freeMessageIndexes = append(w.freeMessageIndexes, int32(i))
}

// onMessageArrival handles the arrival of a message. The message is lost if the receiver is down or
// the link is cut. A corrupt message is lost too, unless the receiver does not verify checksums
// (see Believer).
func (w *World) onMessageArrival(i int) {
	w.removeInFlightMessage(i)
	f := &w.inFlight[i]
	m := &f.Message
	to := &w.nodes[m.To]
	switch {
	case !to.up || !w.Linked(m.From, m.To):
		w.addMessageTraceRecord(trace.Lose, m.To, m, f.Sent+1)
		w.freeMessageIndex(i)
		w.countEvent()
	case f.corrupt && !acceptsCorruptMessages(to.process):
		at := w.addMessageTraceRecord(trace.Lose, m.To, m, f.Sent+1)
		w.Log.Records[at].Note = w.internAnnotation(traceNoteMessageCorrupted)
		w.freeMessageIndex(i)
		w.countEvent()
	case to.paused:
		to.inbox = append(to.inbox, queuedInput{kind: Deliver, messageIndex: i})
	default:
		w.deliver(i)
	}
}

// deliver passes a message to its receiver. The message must already have been removed from the
// list of messages in flight.
func (w *World) deliver(i int) {
	f := &w.inFlight[i]
	m := f.Message
	if f.corrupt {
		flipMessageBit(&m)
	}
	at := w.addMessageTraceRecord(trace.Deliver, m.To, &m, f.Sent+1)
	if m.Kind == w.pingMessageKind {
		w.onPing(m.To, m.From)
		w.freeMessageIndex(i)
		w.countEvent()
		return
	}
	// Copy the message before freeing its index, which the node's replies may reuse.
	got := w.nodes[m.To].copyReceivedMessage(&m)
	w.freeMessageIndex(i)
	w.runEvent(m.To, Input{Kind: Deliver, Now: w.Now, Message: got}, uint32(at+1))
}

func acceptsCorruptMessages(p Process) bool {
	b, ok := p.(Believer)
	return ok && b.Believes()
}

// flipMessageBit flips one bit of m, for a receiver that does not verify checksums.
func flipMessageBit(m *Message) {
	switch {
	case m.Seq != NoNumber:
		m.Seq ^= 1
	case m.N != NoNumber:
		m.N ^= 1
	}
}

// dropQueuedMessage loses a message that was queued at a paused node when that node crashed.
func (w *World) dropQueuedMessage(i int) {
	f := &w.inFlight[i]
	w.addMessageTraceRecord(trace.Lose, f.Message.To, &f.Message, f.Sent+1)
	w.freeMessageIndex(i)
}

// InFlight reports whether the message with the given ID is still in flight at the given index.
func (w *World) InFlight(flight int, id uint32) bool {
	f := &w.inFlight[flight]
	// A message queued at a paused node still holds its index, but is no longer in the list.
	return f.inUse && f.Message.ID == id &&
		(w.oldestInFlight == int32(flight) ||
			(f.prevInFlight >= 0 && w.inFlight[f.prevInFlight].nextInFlight == int32(flight)))
}

// Message returns the message with the given flight index. The pointer is valid until the
// simulation next changes.
func (w *World) Message(flight int) *Message { return &w.inFlight[flight].Message }
