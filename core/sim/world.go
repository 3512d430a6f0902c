// Package sim is a deterministic simulator for distributed protocols. It provides a virtual clock,
// a network, disks and crashes. The same choices always produce the same trace.Log on every
// platform, provided that each [Process] is deterministic.
//
// A [World] knows nothing about any protocol. It holds one Process per node, the messages in
// flight, the timers, the disks and the time. It does one thing at a time, such as delivering a
// message, firing a timer, completing a write or crashing a node, and records it in the log.
//
// The code that decides what happens next is called the driver. It may be a scenario, a state space
// search or a user. [World.Next] runs the event that is due first in virtual time. Alternatively,
// the driver can call the method for a specific event, or list the possible events with
// [World.Choices] and run one with [World.Take]. A world is "resting" while messages and writes
// make progress only through such explicit calls; see Settings.ByHand.
//
// Disks can be slow, stall, lie about durability, corrupt records, and be restored from a backup.
// Clocks can drift and jump. A crash can happen at any record and can keep any of the writes that
// were not yet durable. A process is never notified of these faults: it sees only its disk, its
// clock and its messages.
//
// In the steady state, events do not allocate, because messages, effects and queues reuse memory.
package sim

import "github.com/synodlab/synod/core/trace"

// Settings configures the simulated network, disks and failure detector. The zero value is a
// perfect network without delay, disks without delay, and no failure detector.
type Settings struct {
	Delay    Range // default delay of every link; SetDelay overrides it
	Loss     Share
	Copies   Share
	Reorder  bool   // links are not FIFO
	Bits     int64  // bandwidth of each link in bits per second; 0 is unlimited
	Queue    int    // bytes that may queue on a link before data is dropped; 0 is unlimited
	Self     bool   // messages to oneself go through the network like any others
	Sync     Micros // time until a write is durable
	Detector Detector
	Every    Micros // detection delay (DetectAccurate) or ping interval (DetectPings)
	ByHand   bool   // messages and writes complete only on explicit calls, until Arm
	Rows     bool   // record changes to each node's displayed state
}

// Detector selects the failure detector.
type Detector uint8

// The failure detectors. With DetectNone, suspicions change only when the caller passes a Suspect
// or Trust input to World.Do. DetectAccurate notices each crash and restart after a fixed delay.
// DetectPings suspects a peer whose pings stop arriving.
const (
	DetectNone Detector = iota
	DetectAccurate
	DetectPings
)

// Hooks lets the code that runs a simulation observe events and inject faults. Any field may be
// nil.
type Hooks struct {
	// Cut is called before and after a node sends m. If it returns true, the node crashes there.
	Cut func(m *Message, sent bool) bool
	// Loses is called when m is sent. If it returns true, m is lost.
	Loses func(m *Message) bool
	// Writes is called once for each record, in order, as it reaches the disk of n. The result says
	// whether and where n crashes. field is Stream or an index into Schema.Fields.
	Writes func(n Node, field uint8, record []byte) Tear
	// Sent is called after a message has been put in flight.
	Sent func(flight int)
	// Copied is called after the network has duplicated a message at random.
	Copied func(flight int)
	// Handled is called after node n has handled an event. It may read the node's process and disk.
	Handled func(n Node, p Process, d *Disk)
}

// World is one simulated run: the processes with their network, disks and clocks.
type World struct {
	Log    *trace.Log
	Hooks  Hooks
	Now    Micros
	Events int    // number of events so far
	Line   uint32 // scenario line that is being executed; 0 while the clock drives events

	place           *Place
	schema          *Schema
	settings        Settings
	boot            func(Node) Process
	nodes           []node
	links           []link
	flights         []Flight
	freeFlights     []int32
	firstFlight     int32 // head of the list of messages in flight, in send order; -1 if empty
	lastFlight      int32
	activeFlights   int // number of messages in flight, excluding held ones and heartbeats
	lastMessageID   uint32
	queue           eventQueue
	out             Out
	input           Input     // input of the current event
	selfMessages    []Message // messages to oneself that arrive after this event
	selfBodies      []byte    // the bodies of selfMessages
	cause           uint32
	resting         bool
	conveyed        bool   // Convey was called
	heartbeatKinds  uint64 // set of the message kinds that are heartbeats
	controlKinds    uint64 // set of the message kinds that do not queue behind data
	limitsBandwidth bool   // some link has limited bandwidth
	pingKind        uint8  // kind of the detector's pings
	pingMessage     Message
	table           stateTable
	notes           [numNotes]trace.Value
	byteRanges      []byteRange // scratch space for AppendState
	sorted          []byte
}

// New returns a simulation. It calls boot to create each node's process, and again at each restart.
// It retains p, s and boot. Call Start to boot the nodes.
func New(p *Place, s *Schema, settings Settings, boot func(Node) Process) *World {
	w := &World{}
	w.Renew(p, s, settings, boot)
	return w
}

// Renew resets w to the state that New would return, reusing its memory. A new process that
// implements Heir is given the process that last ran on its node.
func (w *World) Renew(p *Place, s *Schema, settings Settings, boot func(Node) Process) {
	*w = World{Log: p.Log, place: p, schema: s, settings: settings, boot: boot, firstFlight: -1,
		lastFlight: -1, nodes: w.nodes, flights: w.flights, freeFlights: w.freeFlights[:0],
		queue: eventQueue{items: w.queue.items[:0]}, out: w.out, selfMessages: w.selfMessages[:0],
		selfBodies: w.selfBodies[:0], byteRanges: w.byteRanges, sorted: w.sorted, links: w.links,
		table: stateTable{current: w.table.current, changes: w.table.changes[:0]}}
	w.resting = settings.ByHand
	w.out.names, w.out.table, w.out.kept = &p.Log.Names, nil, false
	for len(w.nodes) < len(p.Nodes) {
		w.nodes = append(w.nodes, node{})
	}
	w.nodes = w.nodes[:len(p.Nodes)]
	w.links = zeroedSlice(w.links, len(p.Nodes)*len(p.Nodes))
	w.table.current = zeroedSlice(w.table.current, len(s.Rows))
	// Iterate backwards so that flight indexes are handed out from 0, as they are after New. A
	// Choice holds such an index, and must refer to the same message in a new and a reused World.
	for i := len(w.flights) - 1; i >= 0; i-- {
		w.flights[i] = Flight{body: w.flights[i].body}
		w.freeFlights = append(w.freeFlights, int32(i))
	}
	w.Log.Nodes = p.Nodes
	w.Log.Kinds = append(append(w.Log.Kinds[:0], s.Kinds...), Ping)
	w.pingKind = uint8(len(s.Kinds))
	w.heartbeatKinds = 1 << w.pingKind
	for _, k := range s.Beats {
		w.heartbeatKinds |= 1 << k
	}
	w.controlKinds = w.heartbeatKinds
	for _, k := range s.Signs {
		w.controlKinds |= 1 << k
	}
	w.limitsBandwidth = settings.Bits > 0
	for i := range w.links {
		w.links[i] = link{delay: settings.Delay, loss: settings.Loss, duplication: settings.Copies,
			reorder: settings.Reorder, bitsPerSecond: settings.Bits,
			tail: [numConnections]int32{-1, -1}}
	}
	for i := range w.nodes {
		w.nodes[i].reset(w)
	}
}

// Keep declares that the caller stores all sent messages in a set, from which it can deliver them
// repeatedly. The simulator then drops a message or trace record if an identical one is already
// waiting for a disk write.
//
// Dropping the second copy loses nothing, because the set would hold only one copy anyway. The
// first copy is released no later than the second, and survives every crash that the second
// survives.
func (w *World) Keep() { w.out.kept = true }

// Start boots every node, in order.
func (w *World) Start() {
	for i := range w.nodes {
		w.startNode(Node(i))
	}
}

// Next runs the earliest scheduled event, and reports whether there was one.
func (w *World) Next() bool {
	if !w.hasEvent() {
		return false
	}
	it := w.queue.pop()
	// The caller may have advanced w.Now past the event's due time.
	w.Now = max(w.Now, it.at)
	w.dispatch(&it)
	return true
}

// Due returns the time of the earliest scheduled event, and reports whether there is one.
func (w *World) Due() (Micros, bool) {
	if !w.hasEvent() {
		return 0, false
	}
	return max(w.queue.items[0].at, w.Now), true
}

// hasEvent reports whether an event is scheduled. It discards stale items, so that the earliest
// valid event is at the head of the queue.
func (w *World) hasEvent() bool {
	for len(w.queue.items) > 0 {
		it := &w.queue.items[0]
		if it.kind == itemTimer && w.postponeTimer(it) {
			continue
		}
		if !w.isCanceled(it) {
			return true
		}
		w.queue.pop()
	}
	return false
}

// postponeTimer handles a timer's entry at the head of the event queue. If the timer was reset
// after the entry was queued, later moves the entry to the timer's new due time and returns true.
func (w *World) postponeTimer(it *queueItem) bool {
	t := &w.nodes[it.node].timers[it.arg]
	if t.itemGen != it.gen {
		return false
	}
	if !t.running {
		t.queued = false
		return false
	}
	// The timer was not reset after it was queued, so the item's time is correct.
	if t.order == it.order {
		return false
	}
	t.queuedAt = t.due
	w.queue.replace(t.queueItem(it.node, uint8(it.arg)))
	return true
}

// isCanceled reports whether the item was canceled after it was queued.
func (w *World) isCanceled(it *queueItem) bool {
	n := &w.nodes[it.node]
	switch it.kind {
	case itemArrival:
		return w.flights[it.arg].gen != it.gen
	case itemTimer:
		return n.timers[it.arg].itemGen != it.gen || !n.timers[it.arg].running
	case itemSync:
		// A manual sync of a later write also completes the earlier writes.
		return n.syncGen != it.gen || n.disk.durable >= it.lsn
	default:
		return w.staleDetection(it)
	}
}

func (w *World) dispatch(it *queueItem) {
	switch it.kind {
	case itemArrival:
		w.arrive(int(it.arg))
	case itemTimer:
		w.nodes[it.node].timers[it.arg].queued = false
		w.fireTimer(it.node, uint8(it.arg))
	case itemSync:
		w.completeSync(it.node, it.lsn)
	default:
		w.runDetection(it)
	}
}

// Quiet reports whether the run has come to rest: no messages are in flight except held ones and
// heartbeats, no writes are pending, and no timers are running except those set with Out.SetIdle.
func (w *World) Quiet() bool {
	if w.activeFlights > 0 {
		return false
	}
	for i := range w.nodes {
		if w.nodes[i].busy() {
			return false
		}
	}
	return true
}

// Arm turns on automatic delivery, so that messages arrive and writes complete as virtual time
// passes. It schedules the messages in flight and the pending writes, with delays that count from
// now. Rest reverses it.
func (w *World) Arm() {
	w.resting = false
	// Schedule the oldest first, because on a FIFO link a message's arrival time depends on that of
	// the message before it.
	for i := w.firstFlight; i >= 0; i = w.flights[i].next {
		w.scheduleArrival(int(i))
	}
	for i := range w.nodes {
		if n := &w.nodes[i]; len(n.disk.pending) > 0 {
			w.queueSync(Node(i), n.disk.lastLSN)
		}
	}
}

// Rest turns off automatic delivery, so that messages arrive and writes complete only on explicit
// calls. It reverses Arm.
func (w *World) Rest() {
	w.resting = true
	for i := w.firstFlight; i >= 0; i = w.flights[i].next {
		w.flights[i].gen++
		w.flights[i].due = never
	}
	for i := range w.nodes {
		w.nodes[i].syncGen++
	}
	for i := range w.links {
		// Reset the link's send queue. Arm will transmit the messages in flight again, and their
		// transmission time must not count twice.
		w.links[i].busyUntil = [numConnections]Micros{}
	}
}
