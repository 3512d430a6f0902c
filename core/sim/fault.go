package sim

import "github.com/synodlab/synod/core/trace"

// startNode boots n from its disk.
func (w *World) startNode(n Node) { w.startNodeWithProcess(n, w.newProcess(n)) }

func (w *World) startNodeWithProcess(n Node, p Process) {
	nd := &w.nodes[n]
	if heir, ok := p.(Heir); ok && nd.process != nil {
		heir.Inherit(nd.process)
	}
	nd.process = p
	nd.up = true
	nd.suspectedPeers = 0
	w.runEvent(n, Input{Kind: Boot, Now: w.Now, Disk: &nd.disk}, w.causingEvent)
	w.startFailureDetector(n)
}

// Up reports whether n is running. A paused node counts as running.
func (w *World) Up(n Node) bool { return w.nodes[n].up }

// Paused reports whether n is paused, in which case its inputs are queued.
func (w *World) Paused(n Node) bool { return w.nodes[n].paused }

// Crash stops n, which loses its memory, its timers and its pending writes. Messages that it has
// already sent stay in flight.
func (w *World) Crash(n Node) (refusal string) {
	if !w.nodes[n].up {
		return "the node is already down"
	}
	w.crashNode(n)
	w.countEvent()
	return ""
}

func (w *World) crashNode(n Node) {
	nd := &w.nodes[n]
	// Record in the trace any promises and votes that are durable but not yet traced. They still
	// bind the node after a restart, and the checks need them to detect a broken promise.
	for _, x := range nd.inbox[nd.nextInboxIndex:] {
		if x.kind == Durable {
			w.traceDurableVotes(n, x.durableLSN) // the sync completed while the node was paused
		}
	}
	if nd.disk.imageAfterCrash == nil {
		// The node may be partway through releasing them.
		w.traceVotesAwaitingSync(n, nd.disk.durableLSN)
	}

	nd.up = false
	nd.paused = false
	nd.disk.crash()
	nd.diskSyncEventGeneration++
	nd.outputsAwaitingSync = nd.outputsAwaitingSync[:0]
	nd.payloadsAwaitingSync = nd.payloadsAwaitingSync[:0]
	w.loopbackMessages = w.loopbackMessages[:0]
	for i := range nd.timers {
		nd.timers[i].stop()
	}
	w.addTraceRecord(trace.New(trace.Crash, n))

	// Start at nd.nextInboxIndex, because a node that crashes during Resume has already handled the
	// earlier inputs.
	for _, x := range nd.inbox[nd.nextInboxIndex:] {
		if x.kind == Deliver {
			w.dropQueuedMessage(x.messageIndex)
		}
	}
	nd.inbox = nd.inbox[:0]
	nd.nextInboxIndex = 0

	w.announceCrash(n)
}

// Restart boots node n again from its disk, crashing it first if it is up. It erases the durable
// fields listed in lost beforehand, to simulate a disk that loses data.
//
// If the disk holds a damaged record, the node stays down and an alarm is recorded, unless its
// process can boot from a damaged disk (see Salvager). Restart returns "" in either case.
func (w *World) Restart(n Node, lost []uint8) (refusal string) {
	if w.nodes[n].up {
		w.crashNode(n)
	}
	for _, f := range lost {
		w.nodes[n].disk.eraseDurableField(f)
	}
	p := w.newProcess(n)
	if w.nodes[n].disk.Damaged() && !bootsFromDamagedDisk(p) {
		w.traceDamagedDisk(n)
		return ""
	}
	r := trace.New(trace.Restart, n)
	text := "without"
	for _, f := range lost {
		text += " " + w.protocolSchema.Fields[f]
		r.Note = w.Log.Names.Of(text)
	}
	w.causingEvent = uint32(w.addTraceRecord(r) + 1)
	w.startNodeWithProcess(n, p)
	w.causingEvent = 0
	w.announceRestart(n)
	return ""
}

// Wipe crashes n and empties its disk.
func (w *World) Wipe(n Node) (refusal string) {
	if w.nodes[n].up {
		w.crashNode(n)
	}
	w.nodes[n].disk.wipe()
	r := trace.New(trace.Note, n)
	r.Note = w.internAnnotation(traceNoteDiskWiped)
	w.addTraceRecord(r)
	w.countEvent()
	return ""
}

// Pause suspends n. Its inputs are queued in order until Resume.
func (w *World) Pause(n Node) (refusal string) {
	nd := &w.nodes[n]
	switch {
	case !nd.up:
		return "the node is down"
	case nd.paused:
		return "the node is already paused"
	}
	nd.paused = true
	w.annotateNodeInTrace(traceNoteNodePaused, n)
	w.countEvent()
	return ""
}

// Resume ends a Pause and delivers the queued inputs of n in order.
func (w *World) Resume(n Node) (refusal string) {
	nd := &w.nodes[n]
	if !nd.paused {
		return "the node is not paused"
	}
	nd.paused = false
	w.annotateNodeInTrace(traceNoteNodeResumed, n)
	w.countEvent()
	// Do not use range here: a crash during one of these events empties the inbox and must end the
	// loop.
	for nd.nextInboxIndex < len(nd.inbox) {
		nd.nextInboxIndex++
		w.deliverQueuedInput(n, &nd.inbox[nd.nextInboxIndex-1])
	}
	nd.inbox = nd.inbox[:0]
	nd.nextInboxIndex = 0
	return ""
}

// deliverQueuedInput delivers one input that was queued while n was paused.
func (w *World) deliverQueuedInput(n Node, x *queuedInput) {
	switch x.kind {
	case Deliver:
		w.deliver(x.messageIndex)
	case Fired:
		// An earlier input in the inbox may have reset or stopped the timer.
		if w.nodes[n].timers[x.timer].generation == x.timerGeneration {
			w.runTimer(n, x.timer)
		}
	case Durable:
		w.runDiskSyncedEvent(n, x.durableLSN, x.causingEvent)
	default:
		w.suspectOrTrustPeer(n, x.kind, x.peer)
	}
}

// Sync makes all pending writes of n durable now.
func (w *World) Sync(n Node) (refusal string) {
	nd := &w.nodes[n]
	if len(nd.disk.pendingWrites) == 0 {
		return "the node has no unsynced writes"
	}
	w.completeDiskSync(n, nd.disk.lastLSN)
	return ""
}

// Writing reports whether n has a write that is not durable.
func (w *World) Writing(n Node) bool { return len(w.nodes[n].disk.pendingWrites) > 0 }

// Running reports whether timer t of n is set.
func (w *World) Running(n Node, t int) bool { return w.nodes[n].timers[t].running }

// Do passes n an input from a user or a scenario; see InputKind.
func (w *World) Do(n Node, in Input) (refusal string) {
	nd := &w.nodes[n]
	switch {
	case !nd.up:
		return "the node is down"
	case nd.paused:
		return "the node is paused"
	}
	in.Now = w.Now
	if in.Kind == Suspect || in.Kind == Trust {
		return w.suspectOrTrustPeers(n, &in)
	}
	return w.runEvent(n, in, 0)
}

// Fire fires timer t of n now. If t is negative, it fires the timer that is due first.
func (w *World) Fire(n Node, t int) (refusal string) {
	nd := &w.nodes[n]
	if !nd.up {
		return "the node is down"
	}
	if t < 0 {
		for i := range nd.timers {
			if nd.timers[i].running &&
				(t < 0 || nd.timers[i].globalDeadline < nd.timers[t].globalDeadline) {
				t = i
			}
		}
	}
	if t < 0 || !nd.timers[t].running {
		return "the node has no such timer running"
	}
	w.fireTimer(n, uint8(t))
	return ""
}

// Deliver delivers a message in flight now.
func (w *World) Deliver(flight int) (refusal string) {
	m := &w.inFlight[flight].Message
	if !w.nodes[m.To].up {
		return w.Log.Nodes[m.To] + " is down"
	}
	if !w.Linked(m.From, m.To) {
		return "the link is cut"
	}
	w.cancelArrival(flight)
	w.onMessageArrival(flight)
	return ""
}

// Lose drops a message in flight.
func (w *World) Lose(flight int) (refusal string) {
	f := &w.inFlight[flight]
	if f.Message.From == f.Message.To {
		return "a message from a node to itself cannot be lost"
	}
	w.cancelArrival(flight)
	w.removeInFlightMessage(flight)
	w.addMessageTraceRecord(trace.Lose, f.Message.From, &f.Message, f.Sent+1)
	w.freeMessageIndex(flight)
	w.countEvent()
	return ""
}

// Copy duplicates a message in flight and returns the flight index of the duplicate.
func (w *World) Copy(flight int) int {
	c := w.duplicateMessage(flight)
	w.countEvent()
	return c
}

// Hold keeps a message in flight until Release is called.
func (w *World) Hold(flight int) (refusal string) {
	f := &w.inFlight[flight]
	if f.deliveryHeld {
		return "the message is already held"
	}
	w.cancelArrival(flight)
	// Call w.adjustInFlightCount before setting f.deliveryHeld, because w.adjustInFlightCount
	// ignores held messages. Release uses the opposite order.
	w.adjustInFlightCount(f, -1)
	f.deliveryHeld = true
	w.annotateMessageInTrace(traceNoteMessageHeld, f)
	return ""
}

// Release ends a Hold. The message arrives after its link's delay, counted from now.
func (w *World) Release(flight int) (refusal string) {
	f := &w.inFlight[flight]
	if !f.deliveryHeld {
		return "the message is not held"
	}
	f.deliveryHeld = false
	w.adjustInFlightCount(f, 1)
	w.annotateMessageInTrace(traceNoteMessageReleased, f)
	w.scheduleArrival(flight)
	return ""
}

// Corrupt damages a message in flight, so that its checksum fails on arrival.
func (w *World) Corrupt(flight int) {
	f := &w.inFlight[flight]
	f.corrupt = true
	w.annotateMessageInTrace(traceNoteMessageCorrupted, f)
}

// Delay postpones the arrival of a message in flight by the given time.
func (w *World) Delay(flight int, by Micros) {
	f := &w.inFlight[flight]
	due := f.arrivalTime
	w.cancelArrival(flight)
	if due == neverDue { // not scheduled yet; scheduleArrival will add the delay
		f.extraDelay += by
		return
	}
	w.scheduleArrivalAt(flight, due+by)
}

// Forge sends a message that its sender's code never sent.
func (w *World) Forge(m Message) { w.transmit(&m, nil) }

// Convey injects a message, including its body, that was sent in another simulation. The model
// checker simulates each node separately, and uses Convey to pass messages between them.
func (w *World) Convey(m Message) {
	w.hasInjectedMessages = true
	w.transmit(&m, m.Body)
}
