package sim

import "github.com/synodlab/synod/core/trace"

// node holds one process together with its simulated disk, clock and timers.
type node struct {
	proc           Process
	up             bool
	paused         bool
	timers         []timer
	clock          clock
	disk           Disk
	syncDelay      Micros // time until a write is durable
	stalled        bool   // writes complete only on a call to World.Sync
	syncGen        uint64 // incremented to invalidate queued syncs
	withheld       []withheldOutput
	withheldBodies []byte        // bodies of withheld messages
	inbox          []queuedInput // inputs that arrived while the node was paused
	inboxNext      int           // index in inbox of the next input to deliver
	cells          []Cell        // the node's displayed state, as last recorded in the trace
	suspected      uint64        // set of peers
	detectorGen    []uint64      // by peer: incremented to invalidate queued detector events
	received       Message       // the message being delivered, and its body
	receivedBody   []byte
}

type timer struct {
	gen           uint64
	due           Micros
	localDeadline Micros // deadline on the node's local clock
	order         uint64 // sequence number from when it was last set; orders timers due together
	timesSet      uint64 // number of times that it was set
	queuedAt      Micros // time of its entry in the event queue; may be earlier than due
	itemGen       uint64 // generation of its entry in the event queue
	queued        bool   // it has an entry in the event queue
	running       bool
	idle          bool
}

// stop cancels the timer. Its entry stays in the event queue, to be reused when the timer is set
// again.
func (t *timer) stop() {
	t.gen++
	t.running = false
}

// withheldOutput is a message or a trace record that waits until the disk is durable up to lsn.
type withheldOutput struct {
	lsn       LSN
	isRecord  bool // it is a trace record, not a message
	traced    bool // the record is already in the trace
	recordSeq int  // the record's number among all records emitted by processes
	size      int  // size of the message's body in bytes
	message   Message
	record    Record
}

// queuedInput is an event that waits until its node is resumed.
type queuedInput struct {
	kind   InputKind
	flight int
	gen    uint64 // the timer's generation; differs if it has since been set or stopped
	lsn    LSN
	cause  uint32
	timer  uint8
	peer   Node
}

// reset resets n to a node that has not started, reusing its memory.
func (n *node) reset(w *World) {
	*n = node{proc: n.proc, disk: n.disk.emptied(), withheld: n.withheld[:0],
		withheldBodies: n.withheldBodies[:0], inbox: n.inbox[:0], receivedBody: n.receivedBody,
		syncDelay: w.settings.Sync, clock: clock{rate: 100},
		timers:      zeroedSlice(n.timers, len(w.schema.Timers)),
		cells:       zeroedSlice(n.cells, len(w.schema.Rows)),
		detectorGen: zeroedSlice(n.detectorGen, len(w.place.Nodes))}
	n.disk.fields = zeroedSlice(n.disk.fields, len(w.schema.Fields))
	for i := range n.cells {
		n.cells[i] = trace.Absent
	}
}

// zeroedSlice returns a zeroed slice of length n, reusing the memory of old if it is large enough.
func zeroedSlice[T any](old []T, n int) []T {
	if cap(old) < n {
		return make([]T, n)
	}
	clear(old[:n])
	return old[:n]
}

// busy reports whether the node has a pending write that will complete, or a running timer. Timers
// that were set with Out.SetIdle do not count.
func (n *node) busy() bool {
	// Ignore a stalled disk. Its writes never complete, so the node would count as busy forever.
	if len(n.disk.pending) > 0 && !n.stalled {
		return true
	}
	for i := range n.timers {
		if t := &n.timers[i]; t.running && !t.idle {
			return true
		}
	}
	return false
}

// copyReceived copies m, so that its flight index can be reused while the node handles it.
func (n *node) copyReceived(m *Message) *Message {
	n.receivedBody = append(n.receivedBody[:0], m.Body...)
	n.received = *m
	n.received.Body = n.receivedBody
	return &n.received
}

// runEvent runs one event at node n. It passes the input to the process. It then handles any writes
// that complete immediately and any messages that the node sent to itself, until none are left.
func (w *World) runEvent(n Node, in Input, cause uint32) (refusal string) {
	was := w.cause
	w.cause = cause
	w.selfMessages, w.selfBodies = w.selfMessages[:0], w.selfBodies[:0]
	w.watchRows(n, in.Kind == Boot)
	if refusal = w.step(n, in); refusal == "" {
		w.finishEvent(n)
	}
	w.cause = was
	return refusal
}

// finishEvent finishes an event at node n. If the node's disk has no delay, it completes the
// pending writes. It also delivers, in order, the messages that the node sent to itself.
func (w *World) finishEvent(n Node) {
	nd := &w.nodes[n]
	for next := 0; nd.up; {
		// Complete the pending writes first. This disk has no delay, so a reply to the next message
		// must not have to wait for them.
		if nd.syncDelay == 0 && len(nd.disk.pending) > 0 && !nd.stalled {
			if to := nd.disk.lastLSN; w.syncUpTo(n, to) {
				w.notifyPersisted(n, to)
			}
		} else if next < len(w.selfMessages) {
			got := nd.copyReceived(&w.selfMessages[next])
			next++
			w.step(n, Input{Kind: Deliver, Now: w.Now, Message: got})
		} else {
			break
		}
	}
	w.showRemainingRows(n)
	if w.Hooks.Handled != nil {
		w.Hooks.Handled(n, nd.proc, &nd.disk)
	}
	w.countEvent()
}

func (w *World) countEvent() { w.Events++ }

// step passes an input to the process at node n and carries out the resulting effects. It reuses
// w.input and w.out, so that an event does not allocate.
func (w *World) step(n Node, in Input) (refusal string) {
	nd := &w.nodes[n]
	if w.limitsBandwidth {
		w.reportLinks(n)
	}
	w.out.reset(nd.disk.lastLSN)
	w.input = in
	w.input.Now, w.input.Conveyed = nd.clock.localTime(w.Now), w.conveyed
	if refusal = nd.proc.Step(&w.input, &w.out); refusal != "" {
		return refusal
	}
	if in.Kind == Boot { // show the state loaded from disk before any record the node emits
		w.showRows(n, w.table.emittedBefore, w.lastEventRecord())
	}
	for i := range w.out.effects {
		if !nd.up {
			break // the node crashed partway through the effects
		}
		w.applyEffect(n, &w.out.effects[i])
	}
	w.table.emittedBefore += len(w.out.emitted)
	return ""
}

func (w *World) applyEffect(n Node, e *effect) {
	nd := &w.nodes[n]
	switch e.kind {
	case effectSet:
		w.setTimer(n, e)
	case effectStop:
		nd.timers[e.timer].stop()
	case effectWrite:
		w.write(n, e)
	case effectTrim:
		nd.disk.trim(e.lsn)
	default:
		w.sendOrWithhold(n, e, w.out.bytes[e.from:e.to])
	}
}

// sendOrWithhold sends a message or emits a trace record, either now or once all earlier writes are
// durable (B-01).
func (w *World) sendOrWithhold(n Node, e *effect, body []byte) {
	nd := &w.nodes[n]
	tells := e.kind == effectEmit
	switch {
	case !e.immediate && (len(nd.disk.pending) > 0 || len(nd.withheld) > 0):
		// Writes can complete while a node is paused, so on resuming it may have no pending writes
		// but still have withheld messages. This message must not overtake them.
		h := withheldOutput{lsn: nd.disk.lastLSN, isRecord: tells, size: len(body)}
		if tells {
			h.record, h.recordSeq = w.out.emitted[e.index], w.table.emittedBefore+e.index+1
		} else {
			h.message = w.out.sent[e.index]
		}
		if w.out.kept && nd.withholds(&h, body) {
			return
		}
		nd.withheld = append(nd.withheld, h)
		nd.withheldBodies = append(nd.withheldBodies, body...)
	case tells:
		w.traceEmitted(n, &w.out.emitted[e.index], w.table.emittedBefore+e.index+1)
	default:
		w.send(n, &w.out.sent[e.index], body)
	}
}

// withholds reports whether an identical message or record is already withheld.
func (n *node) withholds(h *withheldOutput, body []byte) bool {
	size := 0
	for i := range n.withheld {
		o := &n.withheld[i]
		if o.isRecord == h.isRecord && o.record == h.record &&
			sameMessage(&o.message, &h.message) &&
			string(n.withheldBodies[size:size+o.size]) == string(body) {
			return true
		}
		size += o.size
	}
	return false
}

// sameMessage reports whether two messages are equal, ignoring their IDs and bodies.
func sameMessage(a, b *Message) bool {
	return a.Kind == b.Kind && a.From == b.From && a.To == b.To && a.N == b.N && a.NA == b.NA &&
		a.Seq == b.Seq && a.Max == b.Max && a.V == b.V && a.VA == b.VA && a.H == b.H
}

// traceEmitted appends r, a record that the process at node n emitted, to the trace. seq is its
// sequence number among all emitted records. traceEmitted also records the changes that the node
// made to its displayed state before emitting r.
func (w *World) traceEmitted(n Node, r *Record, seq int) {
	r.Node = n
	w.showRows(n, seq, w.record(*r))
}

// send sends m from n. If m goes over the network, Hooks.Cut may crash n just before or after.
func (w *World) send(n Node, m *Message, body []byte) {
	m.From = n
	asks := w.Hooks.Cut != nil && (m.To != n || w.settings.Self)
	if asks && w.Hooks.Cut(m, false) {
		w.crash(n)
		return
	}
	w.transmit(m, body)
	if asks && w.Hooks.Cut(m, true) {
		w.crash(n)
	}
}

// sendToSelf queues a node's message to itself until the effects of the current event are done.
func (w *World) sendToSelf(m *Message) {
	from := len(w.selfBodies)
	w.selfBodies = append(w.selfBodies, m.Body...)
	w.selfMessages = append(w.selfMessages, *m)
	to := len(w.selfBodies)
	w.selfMessages[len(w.selfMessages)-1].Body = w.selfBodies[from:to:to]
}

func (w *World) setTimer(n Node, e *effect) {
	t := &w.nodes[n].timers[e.timer]
	wait := e.wait.In(keyedRandom(w.place.Seed, purposeTimer, uint64(n), uint64(e.timer),
		t.timesSet))
	t.gen++
	t.timesSet++
	t.running, t.idle = true, e.immediate
	t.localDeadline = w.nodes[n].clock.localTime(w.Now) + wait
	w.queueTimer(n, e.timer)
}

// queueTimer schedules a running timer in the event queue. Most timers are reset before they fire,
// so await reuses the timer's existing queue entry if that entry is not due after the new deadline.
// When the entry reaches the head of the queue, World.postponeTimer moves it to the right time.
func (w *World) queueTimer(n Node, i uint8) {
	t := &w.nodes[n].timers[i]
	t.due = w.nodes[n].clock.globalTime(t.localDeadline, w.Now)
	t.order = w.queue.nextOrder()
	if t.queued && t.queuedAt <= t.due {
		return
	}
	t.itemGen++
	t.queued, t.queuedAt = true, t.due
	w.queue.insert(t.queueItem(n, i))
}

func (t *timer) queueItem(n Node, i uint8) queueItem {
	return queueItem{
		kind: itemTimer, at: t.due, order: t.order, node: n, arg: uint32(i), gen: t.itemGen,
	}
}

func (w *World) write(n Node, e *effect) {
	nd := &w.nodes[n]
	nd.disk.write(e.lsn, e.field, w.out.bytes[e.from:e.to])
	r := trace.New(trace.Write, n)
	if int(e.field) < len(w.schema.Fields) {
		r.Note = w.Log.Names.Of(w.schema.Fields[e.field])
	}
	w.record(r)
	// If the disk has no delay, World.finishEvent completes the write at the end of this event.
	if nd.syncDelay > 0 && !w.resting {
		w.queueSync(n, e.lsn)
	}
}

func (w *World) queueSync(n Node, to LSN) {
	nd := &w.nodes[n]
	if !nd.stalled {
		w.queue.push(queueItem{kind: itemSync, at: w.Now + nd.syncDelay, node: n, lsn: to,
			gen: nd.syncGen})
	}
}

// completeSync makes the writes of node n durable up to the given sequence number, and notifies the
// process. A disk keeps working while its node is paused, and the process is then notified when it
// resumes.
func (w *World) completeSync(n Node, to LSN) {
	nd := &w.nodes[n]
	if !w.syncUpTo(n, to) {
		w.countEvent()
		return
	}
	cause := uint32(w.record(trace.New(trace.Sync, n)) + 1)
	if nd.paused {
		nd.inbox = append(nd.inbox, queuedInput{kind: Durable, lsn: to, cause: cause})
		w.countEvent()
		return
	}
	w.runPersisted(n, to, cause)
}

// runPersisted runs the event that notifies node n that its writes are durable up to the given
// sequence number.
func (w *World) runPersisted(n Node, to LSN, cause uint32) {
	was := w.cause
	w.cause = cause
	w.selfMessages, w.selfBodies = w.selfMessages[:0], w.selfBodies[:0]
	w.watchRows(n, false)
	w.notifyPersisted(n, to)
	w.finishEvent(n)
	w.cause = was
}

// notifyPersisted releases the messages and records that waited for the disk of n, and then passes
// the process a Durable input.
func (w *World) notifyPersisted(n Node, to LSN) {
	w.releaseWithheld(n)
	if w.nodes[n].up {
		w.step(n, Input{Kind: Durable, Now: w.Now, LSN: to})
	}
}

// releaseWithheld sends the withheld messages, and emits the withheld records, whose writes are now
// durable.
func (w *World) releaseWithheld(n Node) {
	nd := &w.nodes[n]
	done, size := 0, 0
	for done < len(nd.withheld) && nd.up && nd.withheld[done].lsn <= nd.disk.durable {
		h := &nd.withheld[done]
		if h.isRecord {
			h.traced = true
			w.traceEmitted(n, &h.record, h.recordSeq)
		} else {
			w.send(n, &h.message, nd.withheldBodies[size:size+h.size])
		}
		if len(nd.withheld) == 0 {
			return // the node crashed
		}
		size += h.size
		done++
	}
	nd.withheld = append(nd.withheld[:0], nd.withheld[done:]...)
	nd.withheldBodies = append(nd.withheldBodies[:0], nd.withheldBodies[size:]...)
}

// fireTimer fires a timer, or queues the event if the node is paused.
func (w *World) fireTimer(n Node, t uint8) {
	nd := &w.nodes[n]
	nd.timers[t].running = false
	nd.timers[t].gen++
	if nd.paused {
		nd.inbox = append(nd.inbox, queuedInput{kind: Fired, timer: t, gen: nd.timers[t].gen})
		return
	}
	w.runTimer(n, t)
}

func (w *World) runTimer(n Node, t uint8) {
	r := trace.New(trace.Timer, n)
	r.Note = w.Log.Names.Of(w.schema.Timers[t])
	at := w.record(r)
	w.runEvent(n, Input{Kind: Fired, Now: w.Now, Timer: t}, uint32(at+1))
}
