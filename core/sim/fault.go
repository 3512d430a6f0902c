package sim

import "github.com/synodlab/synod/core/trace"

// startNode boots n from its disk.
func (w *World) startNode(n Node) { w.startNodeAs(n, w.boot(n)) }

func (w *World) startNodeAs(n Node, p Process) {
	nd := &w.nodes[n]
	if heir, ok := p.(Heir); ok && nd.proc != nil {
		heir.Inherit(nd.proc)
	}
	nd.proc = p
	nd.up = true
	nd.suspected = 0
	w.runEvent(n, Input{Kind: Boot, Now: w.Now, Disk: &nd.disk}, w.cause)
	w.startDetector(n)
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
	w.crash(n)
	w.countEvent()
	return ""
}

func (w *World) crash(n Node) {
	nd := &w.nodes[n]
	// Record in the trace any promises and votes that are durable but not yet traced. They still
	// bind the node after a restart, and the checks need them to detect a broken promise.
	for _, x := range nd.inbox[nd.inboxNext:] {
		if x.kind == Durable {
			w.traceDurable(n, x.lsn) // the sync completed while the node was paused
		}
	}
	if nd.disk.survivingImage == nil {
		w.traceWithheld(n, nd.disk.durable) // the node may be partway through releasing them
	}
	nd.up, nd.paused = false, false
	nd.disk.crash()
	nd.syncGen++
	nd.withheld, nd.withheldBodies = nd.withheld[:0], nd.withheldBodies[:0]
	w.selfMessages = w.selfMessages[:0]
	for i := range nd.timers {
		nd.timers[i].stop()
	}
	w.record(trace.New(trace.Crash, n))
	// Start at nd.inboxNext, because a node that crashes during Resume has already handled the
	// earlier inputs.
	for _, x := range nd.inbox[nd.inboxNext:] {
		if x.kind == Deliver {
			w.drop(x.flight)
		}
	}
	nd.inbox, nd.inboxNext = nd.inbox[:0], 0
	w.announceCrash(n)
}

// Restart boots node n again from its disk, crashing it first if it is up. It erases the durable
// fields listed in lost beforehand, to simulate a disk that loses data.
//
// If the disk holds a damaged record, the node stays down and an alarm is recorded, unless its
// process can boot from a damaged disk (see Salvager). Restart returns "" in either case.
func (w *World) Restart(n Node, lost []uint8) (refusal string) {
	if w.nodes[n].up {
		w.crash(n)
	}
	for _, f := range lost {
		w.nodes[n].disk.loseField(f)
	}
	p := w.boot(n)
	if w.nodes[n].disk.Damaged() && !canSalvage(p) {
		w.recordDiskAlarm(n)
		return ""
	}
	r := trace.New(trace.Restart, n)
	text := "without"
	for _, f := range lost {
		text += " " + w.schema.Fields[f]
		r.Note = w.Log.Names.Of(text)
	}
	w.cause = uint32(w.record(r) + 1)
	w.startNodeAs(n, p)
	w.cause = 0
	w.announceRestart(n)
	return ""
}

// Wipe crashes n and empties its disk.
func (w *World) Wipe(n Node) (refusal string) {
	if w.nodes[n].up {
		w.crash(n)
	}
	w.nodes[n].disk.wipe()
	r := trace.New(trace.Note, n)
	r.Note = w.note(noteWiped)
	w.record(r)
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
	w.recordNote(notePauses, n)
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
	w.recordNote(noteResumes, n)
	w.countEvent()
	// Do not use range here: a crash during one of these events empties the inbox and must end the
	// loop.
	for nd.inboxNext < len(nd.inbox) {
		nd.inboxNext++
		w.deliverQueuedInput(n, &nd.inbox[nd.inboxNext-1])
	}
	nd.inbox, nd.inboxNext = nd.inbox[:0], 0
	return ""
}

// deliverQueuedInput delivers one input that was queued while n was paused.
func (w *World) deliverQueuedInput(n Node, x *queuedInput) {
	switch x.kind {
	case Deliver:
		w.deliver(x.flight)
	case Fired:
		// An earlier input in the inbox may have reset or stopped the timer.
		if w.nodes[n].timers[x.timer].gen == x.gen {
			w.runTimer(n, x.timer)
		}
	case Durable:
		w.runPersisted(n, x.lsn, x.cause)
	default:
		w.notifySuspicion(n, x.kind, x.peer)
	}
}

// Sync makes all pending writes of n durable now.
func (w *World) Sync(n Node) (refusal string) {
	nd := &w.nodes[n]
	if len(nd.disk.pending) == 0 {
		return "the node has no unsynced writes"
	}
	w.completeSync(n, nd.disk.lastLSN)
	return ""
}

// Writing reports whether n has a write that is not durable.
func (w *World) Writing(n Node) bool { return len(w.nodes[n].disk.pending) > 0 }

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
		return w.notifySuspicions(n, &in)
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
			if nd.timers[i].running && (t < 0 || nd.timers[i].due < nd.timers[t].due) {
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
	m := &w.flights[flight].Message
	if !w.nodes[m.To].up {
		return w.Log.Nodes[m.To] + " is down"
	}
	if !w.Linked(m.From, m.To) {
		return "the link is cut"
	}
	w.cancelArrival(flight)
	w.arrive(flight)
	return ""
}

// Lose drops a message in flight.
func (w *World) Lose(flight int) (refusal string) {
	f := &w.flights[flight]
	if f.Message.From == f.Message.To {
		return "a message from a node to itself cannot be lost"
	}
	w.cancelArrival(flight)
	w.removeFlight(flight)
	w.recordMessage(trace.Lose, f.Message.From, &f.Message, f.Sent+1)
	w.freeFlight(flight)
	w.countEvent()
	return ""
}

// Copy duplicates a message in flight and returns the flight index of the duplicate.
func (w *World) Copy(flight int) int {
	c := w.duplicateFlight(flight)
	w.countEvent()
	return c
}

// Hold keeps a message in flight until Release is called.
func (w *World) Hold(flight int) (refusal string) {
	f := &w.flights[flight]
	if f.held {
		return "the message is already held"
	}
	w.cancelArrival(flight)
	// Call w.countMoving before setting f.held, because w.countMoving ignores held messages.
	// Release uses the opposite order.
	w.countMoving(f, -1)
	f.held = true
	w.recordFlight(noteHolds, f)
	return ""
}

// Release ends a Hold. The message arrives after its link's delay, counted from now.
func (w *World) Release(flight int) (refusal string) {
	f := &w.flights[flight]
	if !f.held {
		return "the message is not held"
	}
	f.held = false
	w.countMoving(f, 1)
	w.recordFlight(noteReleases, f)
	w.scheduleArrival(flight)
	return ""
}

// Corrupt damages a message in flight, so that its checksum fails on arrival.
func (w *World) Corrupt(flight int) {
	f := &w.flights[flight]
	f.corrupt = true
	w.recordFlight(noteCorrupts, f)
}

// Delay postpones the arrival of a message in flight by the given time.
func (w *World) Delay(flight int, by Micros) {
	f := &w.flights[flight]
	due := f.due
	w.cancelArrival(flight)
	if due == never { // not scheduled yet; scheduleArrival will add the delay
		f.extraDelay += by
		return
	}
	w.arriveAt(flight, due+by)
}

// Forge sends a message that its sender's code never sent.
func (w *World) Forge(m Message) { w.transmit(&m, nil) }

// Convey injects a message, including its body, that was sent in another simulation. The model
// checker simulates each node separately, and uses Convey to pass messages between them.
func (w *World) Convey(m Message) {
	w.conveyed = true
	w.transmit(&m, m.Body)
}
