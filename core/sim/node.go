package sim

import "github.com/synodlab/synod/core/trace"

// node holds one process together with its simulated disk, clock and timers.
type node struct {
	proc      Process
	up        bool
	paused    bool
	timers    []timer
	clock     clock
	disk      Disk
	sync      Micros // time until a write is durable
	stalled   bool   // writes complete only on a call to World.Sync
	syncing   uint64 // incremented to invalidate queued syncs
	withheld  []withheld
	held      []byte    // bodies of withheld messages
	inbox     []waiting // inputs that arrived while the node was paused
	next      int       // index in inbox of the next input to deliver
	cells     []Cell    // the node's displayed state, as last recorded in the trace
	suspected uint64    // set of peers
	detection []uint64  // by peer: incremented to invalidate queued detector events
	got       Message   // the message being delivered, and its body
	gotBody   []byte
}

type timer struct {
	gen    uint64
	due    Micros
	rung   Micros // deadline on the node's local clock
	order  uint64 // sequence number from when it was last set; orders timers due together
	set    uint64 // number of times that it was set
	at     Micros // time of its entry in the event queue; may be earlier than due
	item   uint64 // generation of its entry in the event queue
	queued bool   // it has an entry in the event queue
	runs   bool
	idle   bool
}

// stop cancels the timer. Its entry stays in the event queue, to be reused when the timer is set
// again.
func (t *timer) stop() {
	t.gen++
	t.runs = false
}

// withheld is a message or a trace record that waits until the disk is durable up to lsn.
type withheld struct {
	lsn     LSN
	tells   bool // it is a trace record, not a message
	traced  bool // the record is already in the trace
	told    int  // the record's number among all records emitted by processes
	size    int  // size of the message's body in bytes
	message Message
	record  Record
}

// waiting is an event that waits until its node is resumed.
type waiting struct {
	kind   InputKind
	flight int
	gen    uint64 // the timer's generation; differs if it has since been set or stopped
	lsn    LSN
	cause  uint32
	timer  uint8
	peer   Node
}

// renew resets n to a node that has not started, reusing its memory.
func (n *node) renew(w *World) {
	*n = node{proc: n.proc, disk: n.disk.renewed(), withheld: n.withheld[:0], held: n.held[:0],
		inbox: n.inbox[:0], gotBody: n.gotBody, sync: w.settings.Sync, clock: clock{rate: 100},
		timers: zeros(n.timers, len(w.schema.Timers)), cells: zeros(n.cells, len(w.schema.Rows)),
		detection: zeros(n.detection, len(w.place.Nodes))}
	n.disk.fields = zeros(n.disk.fields, len(w.schema.Fields))
	for i := range n.cells {
		n.cells[i] = trace.Absent
	}
}

// zeros returns a zeroed slice of length n, reusing the memory of old if it is large enough.
func zeros[T any](old []T, n int) []T {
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
		if t := &n.timers[i]; t.runs && !t.idle {
			return true
		}
	}
	return false
}

// took copies m, so that its flight index can be reused while the node handles it.
func (n *node) took(m *Message) *Message {
	n.gotBody = append(n.gotBody[:0], m.Body...)
	n.got = *m
	n.got.Body = n.gotBody
	return &n.got
}

// run runs one event at node n. It passes the input to the process. It then handles any writes that
// complete immediately and any messages that the node sent to itself, until none are left.
func (w *World) run(n Node, in Input, cause uint32) (refusal string) {
	was := w.cause
	w.cause = cause
	w.self, w.bodies = w.self[:0], w.bodies[:0]
	w.watchRows(n, in.Kind == Boot)
	if refusal = w.step(n, in); refusal == "" {
		w.afterwards(n)
	}
	w.cause = was
	return refusal
}

// afterwards finishes an event at node n. If the node's disk has no delay, it completes the pending
// writes. It also delivers, in order, the messages that the node sent to itself.
func (w *World) afterwards(n Node) {
	nd := &w.nodes[n]
	for next := 0; nd.up; {
		// Complete the pending writes first. This disk has no delay, so a reply to the next message
		// must not have to wait for them.
		if nd.sync == 0 && len(nd.disk.pending) > 0 && !nd.stalled {
			if to := nd.disk.last; w.reach(n, to) {
				w.tell(n, to)
			}
		} else if next < len(w.self) {
			got := nd.took(&w.self[next])
			next++
			w.step(n, Input{Kind: Deliver, Now: w.Now, Message: got})
		} else {
			break
		}
	}
	w.showRest(n)
	if w.Hooks.Handled != nil {
		w.Hooks.Handled(n, nd.proc, &nd.disk)
	}
	w.happened()
}

func (w *World) happened() { w.Events++ }

// step passes an input to the process at node n and carries out the resulting effects. It reuses
// w.input and w.out, so that an event does not allocate.
func (w *World) step(n Node, in Input) (refusal string) {
	nd := &w.nodes[n]
	if w.narrow {
		w.tellLinks(n)
	}
	w.out.reset(nd.disk.last)
	w.input = in
	w.input.Now, w.input.Conveyed = nd.clock.at(w.Now), w.conveyed
	if refusal = nd.proc.Step(&w.input, &w.out); refusal != "" {
		return refusal
	}
	if in.Kind == Boot { // show the state loaded from disk before any record the node emits
		w.showRows(n, w.table.told, w.latest())
	}
	for i := range w.out.effects {
		if !nd.up {
			break // the node crashed partway through the effects
		}
		w.effect(n, &w.out.effects[i])
	}
	w.table.told += len(w.out.told)
	return ""
}

func (w *World) effect(n Node, e *effect) {
	nd := &w.nodes[n]
	switch e.kind {
	case effectSet:
		w.set(n, e)
	case effectStop:
		nd.timers[e.timer].stop()
	case effectWrite:
		w.write(n, e)
	case effectTrim:
		nd.disk.trim(e.lsn)
	default:
		w.say(n, e, w.out.bytes[e.from:e.to])
	}
}

// say sends a message or emits a trace record, either now or once all earlier writes are durable
// (B-01).
func (w *World) say(n Node, e *effect, body []byte) {
	nd := &w.nodes[n]
	tells := e.kind == effectEmit
	switch {
	case !e.now && (len(nd.disk.pending) > 0 || len(nd.withheld) > 0):
		// Writes can complete while a node is paused, so on resuming it may have no pending writes
		// but still have withheld messages. This message must not overtake them.
		h := withheld{lsn: nd.disk.last, tells: tells, size: len(body)}
		if tells {
			h.record, h.told = w.out.told[e.at], w.table.told+e.at+1
		} else {
			h.message = w.out.sent[e.at]
		}
		if w.out.kept && nd.withholds(&h, body) {
			return
		}
		nd.withheld = append(nd.withheld, h)
		nd.held = append(nd.held, body...)
	case tells:
		w.tellTrace(n, &w.out.told[e.at], w.table.told+e.at+1)
	default:
		w.send(n, &w.out.sent[e.at], body)
	}
}

// withholds reports whether an identical message or record is already withheld.
func (n *node) withholds(h *withheld, body []byte) bool {
	size := 0
	for i := range n.withheld {
		o := &n.withheld[i]
		if o.tells == h.tells && o.record == h.record && same(&o.message, &h.message) &&
			string(n.held[size:size+o.size]) == string(body) {
			return true
		}
		size += o.size
	}
	return false
}

// same reports whether two messages are equal, ignoring their IDs and bodies.
func same(a, b *Message) bool {
	return a.Kind == b.Kind && a.From == b.From && a.To == b.To && a.N == b.N && a.NA == b.NA &&
		a.Seq == b.Seq && a.Max == b.Max && a.V == b.V && a.VA == b.VA && a.H == b.H
}

// tellTrace appends r, a record that the process at node n emitted, to the trace. told is its
// sequence number among all emitted records. tellTrace also records the changes that the node made
// to its displayed state before emitting r.
func (w *World) tellTrace(n Node, r *Record, told int) {
	r.Node = n
	w.showRows(n, told, w.record(*r))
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

// toSelf queues a node's message to itself until the effects of the current event are done.
func (w *World) toSelf(m *Message) {
	from := len(w.bodies)
	w.bodies = append(w.bodies, m.Body...)
	w.self = append(w.self, *m)
	w.self[len(w.self)-1].Body = w.bodies[from:len(w.bodies):len(w.bodies)]
}

func (w *World) set(n Node, e *effect) {
	t := &w.nodes[n].timers[e.timer]
	wait := e.wait.In(draw(w.place.Seed, purposeTimer, uint64(n), uint64(e.timer), t.set))
	t.gen++
	t.set++
	t.runs, t.idle = true, e.now
	t.rung = w.nodes[n].clock.at(w.Now) + wait
	w.await(n, e.timer)
}

// await schedules a running timer in the event queue. Most timers are reset before they fire, so
// await reuses the timer's existing queue entry if that entry is not due after the new deadline.
// When the entry reaches the head of the queue, World.later moves it to the right time.
func (w *World) await(n Node, i uint8) {
	t := &w.nodes[n].timers[i]
	t.due = w.nodes[n].clock.when(t.rung, w.Now)
	t.order = w.queue.next()
	if t.queued && t.at <= t.due {
		return
	}
	t.item++
	t.queued, t.at = true, t.due
	w.queue.insert(t.queueItem(n, i))
}

func (t *timer) queueItem(n Node, i uint8) item {
	return item{kind: itemTimer, at: t.due, order: t.order, node: n, a: uint32(i), gen: t.item}
}

func (w *World) write(n Node, e *effect) {
	nd := &w.nodes[n]
	nd.disk.write(e.lsn, e.field, w.out.bytes[e.from:e.to])
	r := trace.New(trace.Write, n)
	if int(e.field) < len(w.schema.Fields) {
		r.Note = w.Log.Names.Of(w.schema.Fields[e.field])
	}
	w.record(r)
	// If the disk has no delay, World.afterwards completes the write at the end of this event.
	if nd.sync > 0 && !w.resting {
		w.queueSync(n, e.lsn)
	}
}

func (w *World) queueSync(n Node, to LSN) {
	nd := &w.nodes[n]
	if !nd.stalled {
		w.queue.push(item{kind: itemSync, at: w.Now + nd.sync, node: n, lsn: to, gen: nd.syncing})
	}
}

// synced makes the writes of node n durable up to the given sequence number, and notifies the
// process. A disk keeps working while its node is paused, and the process is then notified when it
// resumes.
func (w *World) synced(n Node, to LSN) {
	nd := &w.nodes[n]
	if !w.reach(n, to) {
		w.happened()
		return
	}
	cause := uint32(w.record(trace.New(trace.Sync, n)) + 1)
	if nd.paused {
		nd.inbox = append(nd.inbox, waiting{kind: Durable, lsn: to, cause: cause})
		w.happened()
		return
	}
	w.persisted(n, to, cause)
}

// persisted runs the event that notifies node n that its writes are durable up to the given
// sequence number.
func (w *World) persisted(n Node, to LSN, cause uint32) {
	was := w.cause
	w.cause = cause
	w.self, w.bodies = w.self[:0], w.bodies[:0]
	w.watchRows(n, false)
	w.tell(n, to)
	w.afterwards(n)
	w.cause = was
}

// tell releases the messages and records that waited for the disk of n, and then passes the process
// a Durable input.
func (w *World) tell(n Node, to LSN) {
	w.release(n)
	if w.nodes[n].up {
		w.step(n, Input{Kind: Durable, Now: w.Now, LSN: to})
	}
}

// release sends the withheld messages, and emits the withheld records, whose writes are now
// durable.
func (w *World) release(n Node) {
	nd := &w.nodes[n]
	done, size := 0, 0
	for done < len(nd.withheld) && nd.up && nd.withheld[done].lsn <= nd.disk.durable {
		h := &nd.withheld[done]
		if h.tells {
			h.traced = true
			w.tellTrace(n, &h.record, h.told)
		} else {
			w.send(n, &h.message, nd.held[size:size+h.size])
		}
		if len(nd.withheld) == 0 {
			return // the node crashed
		}
		size += h.size
		done++
	}
	nd.withheld = append(nd.withheld[:0], nd.withheld[done:]...)
	nd.held = append(nd.held[:0], nd.held[size:]...)
}

// fire fires a timer, or queues the event if the node is paused.
func (w *World) fire(n Node, t uint8) {
	nd := &w.nodes[n]
	nd.timers[t].runs = false
	nd.timers[t].gen++
	if nd.paused {
		nd.inbox = append(nd.inbox, waiting{kind: Fired, timer: t, gen: nd.timers[t].gen})
		return
	}
	w.fired(n, t)
}

func (w *World) fired(n Node, t uint8) {
	r := trace.New(trace.Timer, n)
	r.Note = w.Log.Names.Of(w.schema.Timers[t])
	at := w.record(r)
	w.run(n, Input{Kind: Fired, Now: w.Now, Timer: t}, uint32(at+1))
}
