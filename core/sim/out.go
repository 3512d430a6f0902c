package sim

import "github.com/synodlab/synod/core/trace"

// Out collects the effects of one event at a process. The simulator carries them out in order, and
// a scenario may crash the node between any two. Messages and trace records wait until all of the
// node's earlier writes are durable, so that a node never reveals state that it could still lose
// (scenario B-01).
type Out struct {
	effects             []requestedEffect
	sentMessages        []Message // messages of the send effects
	traceRecords        []Record  // records of the emit effects
	payloadBuf          []byte
	lastLSN             LSN // sequence number of the last write
	internedNames       *trace.Names
	displayTracker      *stateTableTracker // nil if changes are not recorded
	sendsBeforeDiskSync bool
	dropsDuplicates     bool
}

type effectKind uint8

const (
	effectSend effectKind = iota
	effectSetTimer
	effectStopTimer
	effectDiskWrite
	effectTrimLog
	effectEmitTrace
)

type requestedEffect struct {
	kind                 effectKind
	immediate            bool // skip the wait for pending writes; for a timer, it means SetIdle
	timerID              uint8
	diskField            uint8
	timerDuration        Range
	lsn                  LSN
	messageOrRecordIndex int // in Out.sentMessages or Out.traceRecords
	payloadStart         int // offset in Out.payloadBuf of a message body or disk record
	payloadEnd           int
}

// reset empties o for the next event. last is the sequence number of the node's latest write.
func (o *Out) reset(last LSN) {
	o.effects = o.effects[:0]
	o.sentMessages = o.sentMessages[:0]
	o.traceRecords = o.traceRecords[:0]
	o.payloadBuf = o.payloadBuf[:0]
	o.lastLSN = last
	o.sendsBeforeDiskSync = false
}

// Send sends m to the given node once all of this node's earlier writes are durable. A message to
// oneself arrives after the effects of this event, and cannot be lost.
func (o *Out) Send(to Node, m Message) {
	from := len(o.payloadBuf)
	o.payloadBuf = append(o.payloadBuf, m.Body...)
	m.To = to
	m.Body = nil
	o.effects = append(o.effects, requestedEffect{
		kind:                 effectSend,
		immediate:            o.sendsBeforeDiskSync,
		messageOrRecordIndex: len(o.sentMessages),
		payloadStart:         from,
		payloadEnd:           len(o.payloadBuf),
	})
	o.sentMessages = append(o.sentMessages, m)
}

// Free makes the later messages and records of this event skip the wait for pending writes. It is
// for a process that withholds its own output until its writes are durable.
func (o *Out) Free() { o.sendsBeforeDiskSync = true }

// Kept reports whether any sent message can be delivered repeatedly, as in a state space search;
// see World.Keep. If so, a process that holds back its own messages should drop a message if an
// identical one is already waiting.
func (o *Out) Kept() bool { return o.dropsDuplicates }

// Broadcast sends m to each of nodes, in order.
func (o *Out) Broadcast(nodes []Node, m Message) {
	for _, to := range nodes {
		o.Send(to, m)
	}
}

// Set starts timer with a duration drawn from r. If the timer is already running, it is restarted.
func (o *Out) Set(timer uint8, r Range) {
	o.effects = append(o.effects,
		requestedEffect{kind: effectSetTimer, timerID: timer, timerDuration: r})
}

// SetIdle is like Set, but for a timer that runs even in an idle system, such as one that
// heartbeats keep resetting. [World.Quiet] ignores such a timer.
func (o *Out) SetIdle(timer uint8, r Range) {
	o.effects = append(o.effects,
		requestedEffect{kind: effectSetTimer, timerID: timer, timerDuration: r, immediate: true})
}

// Stop stops timer, if it runs.
func (o *Out) Stop(timer uint8) {
	o.effects = append(o.effects, requestedEffect{kind: effectStopTimer, timerID: timer})
}

// Write starts writing record to a durable field and returns the write's sequence number. A field
// named in the Schema keeps only its last record, whereas the special field Stream keeps all of
// them. The process receives a Durable input when the write is on disk, which is right after this
// event if the disk has no delay.
func (o *Out) Write(field uint8, record []byte) LSN {
	o.lastLSN++
	e := requestedEffect{
		kind:         effectDiskWrite,
		diskField:    field,
		lsn:          o.lastLSN,
		payloadStart: len(o.payloadBuf),
	}
	o.payloadBuf = append(o.payloadBuf, record...)
	e.payloadEnd = len(o.payloadBuf)
	o.effects = append(o.effects, e)
	return o.lastLSN
}

// Stream is the field number of a disk's append-only log. Every record written to it is kept until
// Trim discards it.
const Stream = 255

// Trim discards the records of the append-only log whose sequence numbers are less than below. It
// takes effect once all earlier writes are durable.
func (o *Out) Trim(below LSN) {
	o.effects = append(o.effects, requestedEffect{kind: effectTrimLog, lsn: below})
}
