// Package sim is a supporting package that simulates distributed protocols deterministically. It
// provides a virtual clock, a network, disks and crashes. The same choices always produce the same
// trace.Log on every platform, provided that each [Process] is deterministic.
//
// To run a simulation, use [github.com/synodlab/synod/core/scenario].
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
	// Numbered is called when m has got its ID, whether or not it is then lost.
	Numbered func(m *Message)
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

	runConfig            *Place
	protocolSchema       *Schema
	settings             Settings
	newProcess           func(Node) Process
	nodes                []node
	links                []networkLink
	inFlight             []Flight
	freeMessageIndexes   []int32
	oldestInFlight       int32 // head of the list of messages in flight, in send order; -1 if empty
	newestInFlight       int32
	activeInFlightCount  int // number of messages in flight, excluding held ones and heartbeats
	lastMessageID        uint32
	eventQueue           eventQueue
	stepOutput           Out
	stepInput            Input     // input of the current event
	loopbackMessages     []Message // messages to oneself that arrive after this event
	loopbackBodies       []byte    // the bodies of loopbackMessages
	causingEvent         uint32
	manualDelivery       bool
	hasInjectedMessages  bool   // Convey was called
	heartbeatKinds       uint64 // set of the message kinds that are heartbeats
	controlMessageKinds  uint64 // set of the message kinds that do not queue behind data
	limitsBandwidth      bool   // some link has limited bandwidth
	pingMessageKind      uint8  // kind of the detector's pings
	pingMessage          Message
	displayTracker       stateTableTracker
	internedTraceNotes   [numTraceNoteKinds]trace.Value
	encodedMessageRanges []byteRange // scratch space for AppendState
	messageSortBuf       []byte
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
	*w = World{
		Log:                  p.Log,
		runConfig:            p,
		protocolSchema:       s,
		settings:             settings,
		newProcess:           boot,
		oldestInFlight:       -1,
		newestInFlight:       -1,
		nodes:                w.nodes,
		inFlight:             w.inFlight,
		freeMessageIndexes:   w.freeMessageIndexes[:0],
		eventQueue:           eventQueue{items: w.eventQueue.items[:0]},
		stepOutput:           w.stepOutput,
		loopbackMessages:     w.loopbackMessages[:0],
		loopbackBodies:       w.loopbackBodies[:0],
		encodedMessageRanges: w.encodedMessageRanges,
		messageSortBuf:       w.messageSortBuf,
		links:                w.links,
		displayTracker: stateTableTracker{
			currentCells:   w.displayTracker.currentCells,
			pendingChanges: w.displayTracker.pendingChanges[:0],
		},
	}

	w.manualDelivery = settings.ByHand
	w.stepOutput.internedNames = &p.Log.Names
	w.stepOutput.displayTracker = nil
	w.stepOutput.dropsDuplicates = false

	for len(w.nodes) < len(p.Nodes) {
		w.nodes = append(w.nodes, node{})
	}
	w.nodes = w.nodes[:len(p.Nodes)]
	w.links = zeroedSlice(w.links, len(p.Nodes)*len(p.Nodes))
	w.displayTracker.currentCells = zeroedSlice(w.displayTracker.currentCells, len(s.Rows))

	// Iterate backwards so that flight indexes are handed out from 0, as they are after New. A
	// Choice holds such an index, and must refer to the same message in a new and a reused World.
	for i := len(w.inFlight) - 1; i >= 0; i-- {
		w.inFlight[i] = Flight{messageBody: w.inFlight[i].messageBody}
		w.freeMessageIndexes = append(w.freeMessageIndexes, int32(i))
	}

	w.Log.Nodes = p.Nodes
	w.Log.Kinds = append(append(w.Log.Kinds[:0], s.Kinds...), Ping)
	w.pingMessageKind = uint8(len(s.Kinds))
	w.heartbeatKinds = 1 << w.pingMessageKind
	for _, k := range s.Beats {
		w.heartbeatKinds |= 1 << k
	}
	w.controlMessageKinds = w.heartbeatKinds
	for _, k := range s.Signs {
		w.controlMessageKinds |= 1 << k
	}

	w.limitsBandwidth = settings.Bits > 0
	for i := range w.links {
		w.links[i] = networkLink{
			delay:            settings.Delay,
			lossRate:         settings.Loss,
			duplicationRate:  settings.Copies,
			allowsReordering: settings.Reorder,
			bitsPerSecond:    settings.Bits,
			lastInFlight:     [numConnectionKinds]int32{-1, -1},
		}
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
func (w *World) Keep() { w.stepOutput.dropsDuplicates = true }

// Start boots every node, in order.
func (w *World) Start() {
	for i := range w.nodes {
		w.startNode(Node(i))
	}
}

// Next runs the earliest scheduled event, and reports whether there was one.
func (w *World) Next() bool {
	if !w.hasScheduledEvent() {
		return false
	}
	it := w.eventQueue.pop()
	// The caller may have advanced w.Now past the event's due time.
	w.Now = max(w.Now, it.dueTime)
	w.dispatchEvent(&it)
	return true
}

// Due returns the time of the earliest scheduled event, and reports whether there is one.
func (w *World) Due() (Micros, bool) {
	if !w.hasScheduledEvent() {
		return 0, false
	}
	return max(w.eventQueue.items[0].dueTime, w.Now), true
}

// hasScheduledEvent reports whether an event is scheduled. It discards stale items, so that the
// earliest valid event is at the head of the queue.
func (w *World) hasScheduledEvent() bool {
	for len(w.eventQueue.items) > 0 {
		it := &w.eventQueue.items[0]
		if it.kind == eventTimerFires && w.postponeTimer(it) {
			continue
		}
		if !w.isEventCanceled(it) {
			return true
		}
		w.eventQueue.pop()
	}
	return false
}

// postponeTimer handles a timer's entry at the head of the event queue. If the timer was reset
// after the entry was queued, it moves the entry to the timer's new due time and returns true.
func (w *World) postponeTimer(it *scheduledEvent) bool {
	t := &w.nodes[it.node].timers[it.targetIndex]
	if t.queuedEventGeneration != it.generation {
		return false
	}
	if !t.running {
		t.inEventQueue = false
		return false
	}
	// The timer was not reset after it was queued, so the item's time is correct.
	if t.tieBreakOrder == it.insertionOrder {
		return false
	}
	t.queuedEventTime = t.globalDeadline
	w.eventQueue.replaceFirst(t.expiryEvent(it.node, uint8(it.targetIndex)))
	return true
}

// isEventCanceled reports whether the item was canceled after it was queued.
func (w *World) isEventCanceled(it *scheduledEvent) bool {
	n := &w.nodes[it.node]
	switch it.kind {
	case eventMessageArrival:
		return w.inFlight[it.targetIndex].arrivalEventGeneration != it.generation
	case eventTimerFires:
		return n.timers[it.targetIndex].queuedEventGeneration != it.generation ||
			!n.timers[it.targetIndex].running
	case eventDiskSync:
		// A manual sync of a later write also completes the earlier writes.
		return n.diskSyncEventGeneration != it.generation || n.disk.durableLSN >= it.syncLSN
	default:
		return w.isStaleFailureDetectorEvent(it)
	}
}

func (w *World) dispatchEvent(it *scheduledEvent) {
	switch it.kind {
	case eventMessageArrival:
		w.onMessageArrival(int(it.targetIndex))
	case eventTimerFires:
		w.nodes[it.node].timers[it.targetIndex].inEventQueue = false
		w.fireTimer(it.node, uint8(it.targetIndex))
	case eventDiskSync:
		w.completeDiskSync(it.node, it.syncLSN)
	default:
		w.runFailureDetectorEvent(it)
	}
}

// Quiet reports whether the run has come to rest: no messages are in flight except held ones and
// heartbeats, no writes are pending, and no timers are running except those set with Out.SetIdle.
func (w *World) Quiet() bool {
	if w.activeInFlightCount > 0 {
		return false
	}
	for i := range w.nodes {
		if w.nodes[i].hasPendingWork() {
			return false
		}
	}
	return true
}

// Arm turns on automatic delivery, so that messages arrive and writes complete as virtual time
// passes. It schedules the messages in flight and the pending writes, with delays that count from
// now. Rest reverses it.
func (w *World) Arm() {
	w.manualDelivery = false
	// Schedule the oldest first, because on a FIFO link a message's arrival time depends on that of
	// the message before it.
	for i := w.oldestInFlight; i >= 0; i = w.inFlight[i].nextInFlight {
		w.scheduleArrival(int(i))
	}
	for i := range w.nodes {
		if n := &w.nodes[i]; len(n.disk.pendingWrites) > 0 {
			w.scheduleDiskSync(Node(i), n.disk.lastLSN)
		}
	}
}

// Rest turns off automatic delivery, so that messages arrive and writes complete only on explicit
// calls. It reverses Arm.
func (w *World) Rest() {
	w.manualDelivery = true
	for i := w.oldestInFlight; i >= 0; i = w.inFlight[i].nextInFlight {
		w.inFlight[i].arrivalEventGeneration++
		w.inFlight[i].arrivalTime = neverDue
	}
	for i := range w.nodes {
		w.nodes[i].diskSyncEventGeneration++
	}
	for i := range w.links {
		// Reset the link's send queue. Arm will transmit the messages in flight again, and their
		// transmission time must not count twice.
		w.links[i].busyUntil = [numConnectionKinds]Micros{}
	}
}
