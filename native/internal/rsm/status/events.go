package status

import (
	"strconv"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/recording"
)

const (
	// At most eventsPerRefill trace events are emitted per refillPeriod. A browser can follow that
	// rate, and it costs the event loop almost nothing. A busier node samples one in 2^n commands,
	// and emits all events of the sampled commands. All nodes sample by slot number, so a message
	// appears at both its sender and its receiver. Events that still exceed the limit are dropped,
	// and their count is reported. Elections and faults are never dropped.
	eventsPerRefill = 50
	refillPeriod    = 100 * time.Millisecond
	// quietPeriods is the number of consecutive refill periods with few events after which a node
	// samples twice as many commands.
	quietPeriods   = 50
	maxSampleEvery = 1 << 20
	maxHeld        = 256 // limits the accept events that wait for their record to be durable
)

// Events emits the node's activity as JSON lines in the format of package trace. By default, a
// command appears only as its digest and length. Events does nothing unless there is a live feed or
// a flight recorder. It is rate-limited, and only counts the events that exceed the limit.
type Events struct {
	cfg    *base.Config
	turn   *base.Turn
	flight *Flight
	faults reportedFaults
	self   string

	next         uint64 // number of the next event
	sampleEvery  uint64 // one in this many commands is sampled
	dropped      uint64 // events that the rate limit has dropped in this period
	budget       int
	quietPeriods int // consecutive periods that used at most half of the rate limit
	refilledAt   paxos.Time
	line         []byte
	held         []heldEvent
	// accepted holds, for each peer, the end of the slot range in the last Accepted message
	// exchanged with that peer.
	accepted [paxos.MaxNodes]paxos.Slot
	leads    bool

	lastBallot     paxos.Ballot // a cache, since nearly all events have the same ballot
	lastBallotText string
}

// heldEvent is a promise or accept event that is delayed until its record is durable. Until then,
// the promise or vote does not count.
type heldEvent struct {
	lsn    paxos.LSN
	kind   trace.Kind
	ballot paxos.Ballot
	slot   paxos.Slot
	value  string
}

// NewEvents returns an Events for the node that c configures.
func NewEvents(c *base.Config, turn *base.Turn) *Events {
	return &Events{cfg: c, turn: turn,
		self: strconv.Itoa(int(c.Node)), budget: eventsPerRefill, sampleEvery: 1}
}

func (v *Events) disabled() bool { return v.cfg.Feed == nil && v.flight == nil }

// markNotable is called before an election or configuration event, and reports whether events are
// enabled. Such events are exempt from the rate limit, and make the flight recorder write at the
// end of this iteration of the event loop.
func (v *Events) markNotable() bool {
	if v.flight != nil {
		v.flight.notable = true
	}
	return !v.disabled()
}

// spendBudget reports whether the rate limit allows one more event now, and counts the event if so.
func (v *Events) spendBudget() bool {
	if v.disabled() {
		return false
	}
	if now := v.turn.Now; now-v.refilledAt >= paxos.Time(refillPeriod) {
		v.adjustSampling(uint64(eventsPerRefill-v.budget) + v.dropped)
		v.budget, v.refilledAt = eventsPerRefill, now
		if v.dropped > 0 {
			v.begin(trace.Note)
			v.addText(`,"note":`, strconv.FormatUint(v.dropped, 10)+" events are not shown")
			v.finish()
			v.publish()
			v.dropped = 0
		}
	}
	if v.budget == 0 {
		v.dropped++
		return false
	}
	v.budget--
	return true
}

// adjustSampling adjusts the sampling rate. wanted is the number of events in the last period,
// including those that the rate limit dropped.
func (v *Events) adjustSampling(wanted uint64) {
	for ; wanted > eventsPerRefill && v.sampleEvery < maxSampleEvery; wanted /= 2 {
		v.sampleEvery, v.quietPeriods = 2*v.sampleEvery, 0
	}
	if v.quietPeriods++; wanted > eventsPerRefill/2 {
		v.quietPeriods = 0
	}
	if v.quietPeriods >= quietPeriods && v.sampleEvery > 1 {
		v.sampleEvery, v.quietPeriods = v.sampleEvery/2, 0
	}
}

// shouldEmit reports whether to emit an event about the n slots starting at first. That requires
// that one of the slots is selected by sampling, and that the rate limit allows another event. If
// so, shows counts the event against the limit.
func (v *Events) shouldEmit(first, n uint64) bool {
	return v.nextSampled(first) < first+n && v.spendBudget()
}

// nextSampled returns the first sampled slot at or after s.
func (v *Events) nextSampled(s uint64) uint64 {
	return (s + v.sampleEvery - 1) &^ (v.sampleEvery - 1)
}

// slotsOf returns the slots that a message concerns, as the first slot and a count. The message
// appears in the trace only if one of them is selected by sampling. For a read confirmation, the
// round number takes the place of the slot. For messages that concern no command, n is 0.
func (v *Events) slotsOf(kind trace.Kind, m *paxos.Message) (first, n uint64) {
	switch m.Kind {
	case paxos.Accepted: // acknowledgments are cumulative, so count only the new slots
		known := &v.accepted[m.From]
		if kind == trace.Send {
			known = &v.accepted[m.To]
		}
		first, *known = uint64(*known), m.Span.Hi
		if to := uint64(m.Span.Hi); first < to {
			return first, to - first
		}
		return uint64(m.Span.Hi), 1
	case paxos.Voted:
		return uint64(m.Span.Hi - 1), 1
	case paxos.Fetch:
		return uint64(m.Span.Lo), 1
	case paxos.Read, paxos.ReadOK:
		return m.Round, 1
	case paxos.Chosen:
		if len(m.Entries) == 0 {
			return uint64(m.Chosen), 1
		}
		return uint64(m.Span.Lo), m.Span.Len()
	case paxos.Accept:
		return uint64(m.Span.Lo), m.Span.Len()
	}
	return 0, 0
}

// begin starts the JSON line of an event. The caller must add the other fields in the same order as
// trace.Log.AppendJSON.
func (v *Events) begin(kind trace.Kind) {
	b := append(v.line[:0], `{"event":`...)
	b = strconv.AppendUint(b, v.next, 10)
	b = append(b, `,"at":`...)
	b = strconv.AppendInt(b, v.turn.Wall.UnixMicro(), 10)
	b = trace.AppendString(append(b, `,"node":`...), v.self)
	b = append(append(b, `,"kind":"`...), kind.String()...)
	v.line = append(b, '"')
}

func (v *Events) addText(key, text string) {
	if text != "" {
		v.line = trace.AppendString(append(v.line, key...), text)
	}
}

func (v *Events) addNumber(key string, n uint64) {
	if n != 0 {
		v.line = strconv.AppendUint(append(v.line, key...), n, 10)
	}
}

// addBallot writes a ballot as a string, as a status line does. As a number it would have more
// digits than JSON parsers are required to preserve.
func (v *Events) addBallot(key string, b paxos.Ballot) {
	if b != 0 {
		if b != v.lastBallot {
			v.lastBallot, v.lastBallotText = b, BallotText(b)
		}
		v.addText(key, v.lastBallotText)
	}
}

func (v *Events) end() {
	v.finish()
	v.publish()
	v.record()
}

func (v *Events) finish() {
	if v.sampleEvery > 1 {
		v.addNumber(`,"every":`, v.sampleEvery)
	}
	v.line = append(v.line, '}')
}

func (v *Events) publish() {
	if v.next++; v.cfg.Feed != nil {
		_ = v.cfg.Feed.Publish(v.line) // a line is never empty or too long
	}
}

func (v *Events) record() {
	if f := v.flight; f != nil {
		f.lines = append(append(f.lines, v.line...), '\n')
	}
	if v.cfg.OnEvent != nil {
		v.cfg.OnEvent(v.line)
	}
}

// Message emits the event for a sent or received message. Only the value of its first entry is
// shown.
func (v *Events) Message(kind trace.Kind, number uint32, m *paxos.Message) {
	v.faults.seenPeers = v.faults.seenPeers.With(m.From)
	first, n := v.slotsOf(kind, m)
	var shown bool
	switch {
	case n > 0:
		shown = v.shouldEmit(first, n)
	case m.Kind == paxos.Prepare, m.Kind == paxos.Promise, m.Kind == paxos.Nack:
		shown = v.markNotable()
	default:
		shown = v.spendBudget()
	}
	if !shown {
		return
	}
	value := ""
	if len(m.Entries) > 0 {
		value = v.entryText(&m.Entries[0])
	}
	v.begin(kind)
	v.addNumber(`,"id":`, uint64(number))
	v.addText(`,"from":`, strconv.Itoa(int(m.From)))
	v.addText(`,"to":`, strconv.Itoa(int(m.To)))
	v.addText(`,"message":`, m.Kind.String())
	v.addBallot(`,"ballot":`, m.Ballot)
	v.addBallot(`,"vballot":`, m.VBallot)
	v.addNumber(`,"slot":`, uint64(m.Span.Lo))
	v.addText(`,"value":`, value)
	if n := len(m.Entries); n > 1 {
		v.addText(`,"note":`, strconv.Itoa(n)+" slots")
	}
	if n > 1 {
		v.addNumber(`,"slots":`, n)
	}
	if n > 0 && first != uint64(m.Span.Lo) {
		v.addNumber(`,"round":`, first)
	}
	v.end()
}

// Write queues the promise or accept events of a record. They are emitted when the record is
// durable (B-01).
func (v *Events) Write(rec *paxos.Record) {
	if v.disabled() {
		return
	}
	switch rec.Kind {
	case paxos.Promised:
		v.held = append(v.held, heldEvent{rec.LSN, trace.Promise, rec.Ballot, 0, ""})
	case paxos.Accepted:
		lo, n := uint64(rec.Span.Lo), uint64(len(rec.Entries))
		for i := v.nextSampled(lo) - lo; i < n && len(v.held) < maxHeld; i += v.sampleEvery {
			v.held = append(v.held, heldEvent{rec.LSN, trace.Accept, rec.Ballot,
				rec.Span.Lo + paxos.Slot(i), v.entryText(&rec.Entries[i])})
		}
	}
}

// Durable emits the queued events of all records up to the given LSN.
func (v *Events) Durable(to paxos.LSN) {
	n := 0
	for ; n < len(v.held) && v.held[n].lsn <= to; n++ {
		h := &v.held[n]
		if h.slot == 0 && v.markNotable() || h.slot > 0 && v.shouldEmit(uint64(h.slot), 1) {
			v.emitSlotEvent(h.kind, h.ballot, h.slot, h.value)
		}
	}
	v.held = append(v.held[:0], v.held[n:]...)
}

// Chosen emits the events for a slot that has been chosen and executed.
func (v *Events) Chosen(s paxos.Slot, e *paxos.Entry) {
	// kept small enough to inline, as it runs for every command
	if uint64(s)&(v.sampleEvery-1) == 0 {
		v.emitChosen(s, e)
	}
}

func (v *Events) emitChosen(s paxos.Slot, e *paxos.Entry) {
	if !v.spendBudget() {
		return
	}
	value := v.entryText(e)
	v.emitSlotEvent(trace.Chosen, 0, s, value)
	if v.spendBudget() {
		v.emitSlotEvent(trace.Execute, 0, s, value)
	}
}

// Role emits an event if the node has become the leader or has stepped down.
func (v *Events) Role(r *recording.Replica) {
	if leads := r.Role() == paxos.Leader; leads != v.leads {
		v.leads = leads
		if !v.markNotable() {
			return
		}
		kind := trace.StepDown
		if leads {
			kind = trace.Lead
		}
		v.emitSlotEvent(kind, r.Ballot(), 0, "")
	}
}

// Configured emits the event for a newly chosen configuration.
func (v *Events) Configured(era *paxos.Governed) {
	if !v.markNotable() {
		return
	}
	v.begin(trace.Configure)
	v.addNumber(`,"ballot":`, uint64(era.Era))
	v.addNumber(`,"slot":`, uint64(era.From))
	v.addText(`,"value":`, VotersText(&era.Members))
	v.addText(`,"note":`, "quorums "+QuorumsText(&era.Members))
	v.end()
}

func (v *Events) emitSlotEvent(kind trace.Kind, b paxos.Ballot, s paxos.Slot, value string) {
	v.begin(kind)
	v.addBallot(`,"ballot":`, b)
	v.addNumber(`,"slot":`, uint64(s))
	v.addText(`,"value":`, value)
	v.end()
}

// entryText returns the text that represents an entry in events: a description of the command if
// Config.TraceValues is set, and otherwise its digest and length.
func (v *Events) entryText(e *paxos.Entry) string {
	if e.Kind != paxos.Value {
		return e.Kind.String()
	}
	if v.cfg.TraceValues {
		return v.cfg.Codec.Describe(e.Data)
	}
	b := strconv.AppendUint(make([]byte, 0, 32), e.Digest()|1<<63, 16) // always 16 digits
	return string(strconv.AppendInt(append(b, '/'), int64(len(e.Data)), 10))
}
