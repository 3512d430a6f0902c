package status

import (
	"strconv"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/recording"
)

const (
	// At most eventBudgetPerPeriod trace events are emitted per eventBudgetPeriod. A browser can
	// follow that rate, and it costs the event loop almost nothing. A busier node samples one in
	// 2^n commands, and emits all events of the sampled commands. All nodes sample by slot number,
	// so a message appears at both its sender and its receiver. Events that still exceed the limit
	// are dropped, and their count is reported. Elections and faults are never dropped.
	eventBudgetPerPeriod = 50
	eventBudgetPeriod    = 100 * time.Millisecond
	// quietPeriodsToSampleMore is the number of consecutive refill periods with few events after
	// which a node samples twice as many commands.
	quietPeriodsToSampleMore = 50
	maxSampleStride          = 1 << 20
	maxUnsyncedEvents        = 256 // limits the accept events that wait for a sync
)

// Events emits the node's activity as JSON lines in the format of package trace. By default, a
// command appears only as its digest and length. Events does nothing unless there is a live feed or
// a flight recorder. It is rate-limited, and only counts the events that exceed the limit.
type Events struct {
	cfg            *base.Config
	loopTurn       *base.Turn
	flightRecorder *Flight
	reportedFaults reportedFaults
	nodeIDText     string

	nextEventNumber  uint64 // number of the next event
	sampleStride     uint64 // one in this many commands is sampled
	dropped          uint64 // events that the rate limit has dropped in this period
	rateBudget       int
	quietPeriods     int // consecutive periods that used at most half of the rate limit
	budgetRefilledAt paxos.Time
	lineBuf          []byte
	awaitingSync     []eventAwaitingSync
	// acceptedEndByPeer holds, for each peer, the end of the slot range in the last Accepted
	// message exchanged with that peer.
	acceptedEndByPeer [paxos.MaxNodes]paxos.Slot
	isLeader          bool

	lastBallot     paxos.Ballot // a cache, since nearly all events have the same ballot
	lastBallotText string
}

// eventAwaitingSync is a promise or accept event that is delayed until its record is durable. Until
// then, the promise or vote does not count.
type eventAwaitingSync struct {
	lsn    paxos.LSN
	kind   trace.Kind
	ballot paxos.Ballot
	slot   paxos.Slot
	value  string
}

// NewEvents returns an Events for the node that c configures.
func NewEvents(c *base.Config, turn *base.Turn) *Events {
	return &Events{cfg: c, loopTurn: turn,
		nodeIDText: strconv.Itoa(int(c.Node)), rateBudget: eventBudgetPerPeriod, sampleStride: 1}
}

func (v *Events) disabled() bool { return v.cfg.Feed == nil && v.flightRecorder == nil }

// scheduleFlightRecorderFlush is called before an election or configuration event, and reports
// whether events are enabled. Such events are exempt from the rate limit, and make the flight
// recorder write at the end of this iteration of the event loop.
func (v *Events) scheduleFlightRecorderFlush() bool {
	if v.flightRecorder != nil {
		v.flightRecorder.electionOrFaultBuffered = true
	}
	return !v.disabled()
}

// takeRateLimitToken reports whether the rate limit allows one more event now, and counts the event
// if so.
func (v *Events) takeRateLimitToken() bool {
	if v.disabled() {
		return false
	}
	if now := v.loopTurn.Now; now-v.budgetRefilledAt >= paxos.Time(eventBudgetPeriod) {
		v.adaptSampleRateToLoad(uint64(eventBudgetPerPeriod-v.rateBudget) + v.dropped)
		v.rateBudget, v.budgetRefilledAt = eventBudgetPerPeriod, now
		if v.dropped > 0 {
			v.beginJSONLine(trace.Note)
			v.addTextField(`,"note":`, strconv.FormatUint(v.dropped, 10)+" events are not shown")
			v.finishLine()
			v.publishLineToFeed()
			v.dropped = 0
		}
	}
	if v.rateBudget == 0 {
		v.dropped++
		return false
	}
	v.rateBudget--
	return true
}

// adaptSampleRateToLoad adjusts the sampling rate. wanted is the number of events in the last
// period, including those that the rate limit dropped.
func (v *Events) adaptSampleRateToLoad(wanted uint64) {
	for ; wanted > eventBudgetPerPeriod && v.sampleStride < maxSampleStride; wanted /= 2 {
		v.sampleStride, v.quietPeriods = 2*v.sampleStride, 0
	}
	v.quietPeriods++
	if wanted > eventBudgetPerPeriod/2 {
		v.quietPeriods = 0
	}
	if v.quietPeriods >= quietPeriodsToSampleMore && v.sampleStride > 1 {
		v.sampleStride, v.quietPeriods = v.sampleStride/2, 0
	}
}

// passesSamplingAndRateLimit reports whether to emit an event about the n slots starting at first.
// That requires that one of the slots is selected by sampling, and that the rate limit allows
// another event. If so, it counts the event against the limit.
func (v *Events) passesSamplingAndRateLimit(first, n uint64) bool {
	return v.nextSampledSlot(first) < first+n && v.takeRateLimitToken()
}

// nextSampledSlot returns the first sampled slot at or after s.
func (v *Events) nextSampledSlot(s uint64) uint64 {
	return (s + v.sampleStride - 1) &^ (v.sampleStride - 1)
}

// slotsOfMessage returns the slots that a message concerns, as the first slot and a count. The
// message appears in the trace only if one of them is selected by sampling. For a read
// confirmation, the round number takes the place of the slot. For messages that concern no command,
// n is 0.
func (v *Events) slotsOfMessage(kind trace.Kind, m *paxos.Message) (first, n uint64) {
	switch m.Kind {
	case paxos.Accepted: // acknowledgments are cumulative, so count only the new slots
		known := &v.acceptedEndByPeer[m.From]
		if kind == trace.Send {
			known = &v.acceptedEndByPeer[m.To]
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

// beginJSONLine starts the JSON line of an event. The caller must add the other fields in the same
// order as trace.Log.AppendJSON.
func (v *Events) beginJSONLine(kind trace.Kind) {
	b := append(v.lineBuf[:0], `{"event":`...)
	b = strconv.AppendUint(b, v.nextEventNumber, 10)
	b = append(b, `,"at":`...)
	b = strconv.AppendInt(b, v.loopTurn.Wall.UnixMicro(), 10)
	b = trace.AppendString(append(b, `,"node":`...), v.nodeIDText)
	b = append(append(b, `,"kind":"`...), kind.String()...)
	v.lineBuf = append(b, '"')
}

func (v *Events) addTextField(key, text string) {
	if text != "" {
		v.lineBuf = trace.AppendString(append(v.lineBuf, key...), text)
	}
}

func (v *Events) addNumberField(key string, n uint64) {
	if n != 0 {
		v.lineBuf = strconv.AppendUint(append(v.lineBuf, key...), n, 10)
	}
}

// addBallotField writes a ballot as a string, as a status line does. As a number it would have more
// digits than JSON parsers are required to preserve.
func (v *Events) addBallotField(key string, b paxos.Ballot) {
	if b != 0 {
		if b != v.lastBallot {
			v.lastBallot, v.lastBallotText = b, BallotText(b)
		}
		v.addTextField(key, v.lastBallotText)
	}
}

func (v *Events) emitJSONLine() {
	v.finishLine()
	v.publishLineToFeed()
	v.passLineToRecorderAndHook()
}

func (v *Events) finishLine() {
	if v.sampleStride > 1 {
		v.addNumberField(`,"every":`, v.sampleStride)
	}
	v.lineBuf = append(v.lineBuf, '}')
}

func (v *Events) publishLineToFeed() {
	v.nextEventNumber++
	if v.cfg.Feed != nil {
		_ = v.cfg.Feed.Publish(v.lineBuf) // a line is never empty or too long
	}
}

func (v *Events) passLineToRecorderAndHook() {
	if f := v.flightRecorder; f != nil {
		f.eventLines = append(append(f.eventLines, v.lineBuf...), '\n')
	}
	if v.cfg.OnEvent != nil {
		v.cfg.OnEvent(v.lineBuf)
	}
}

// Message emits the event for a sent or received message. Only the value of its first entry is
// shown.
func (v *Events) Message(kind trace.Kind, number uint32, m *paxos.Message) {
	v.reportedFaults.seenPeers = v.reportedFaults.seenPeers.With(m.From)
	first, n := v.slotsOfMessage(kind, m)
	var shown bool
	switch {
	case n > 0:
		shown = v.passesSamplingAndRateLimit(first, n)
	case m.Kind == paxos.Prepare, m.Kind == paxos.Promise, m.Kind == paxos.Nack:
		shown = v.scheduleFlightRecorderFlush()
	default:
		shown = v.takeRateLimitToken()
	}
	if !shown {
		return
	}
	value := ""
	if len(m.Entries) > 0 {
		value = v.entryText(&m.Entries[0])
	}
	v.beginJSONLine(kind)
	v.addNumberField(`,"id":`, uint64(number))
	v.addTextField(`,"from":`, strconv.Itoa(int(m.From)))
	v.addTextField(`,"to":`, strconv.Itoa(int(m.To)))
	v.addTextField(`,"message":`, m.Kind.String())
	v.addBallotField(`,"ballot":`, m.Ballot)
	v.addBallotField(`,"vballot":`, m.VBallot)
	v.addNumberField(`,"slot":`, uint64(m.Span.Lo))
	v.addTextField(`,"value":`, value)
	if n := len(m.Entries); n > 1 {
		v.addTextField(`,"note":`, strconv.Itoa(n)+" slots")
	}
	if n > 1 {
		v.addNumberField(`,"slots":`, n)
	}
	if n > 0 && first != uint64(m.Span.Lo) {
		v.addNumberField(`,"round":`, first)
	}
	v.emitJSONLine()
}

// Write queues the promise or accept events of a record. They are emitted when the record is
// durable (B-01).
func (v *Events) Write(rec *paxos.Record) {
	if v.disabled() {
		return
	}
	switch rec.Kind {
	case paxos.Promised:
		v.awaitingSync = append(v.awaitingSync,
			eventAwaitingSync{rec.LSN, trace.Promise, rec.Ballot, 0, ""})
	case paxos.Accepted:
		lo, n := uint64(rec.Span.Lo), uint64(len(rec.Entries))
		first := v.nextSampledSlot(lo) - lo
		for i := first; i < n && len(v.awaitingSync) < maxUnsyncedEvents; i += v.sampleStride {
			v.awaitingSync = append(v.awaitingSync, eventAwaitingSync{rec.LSN, trace.Accept,
				rec.Ballot, rec.Span.Lo + paxos.Slot(i), v.entryText(&rec.Entries[i])})
		}
	}
}

// Durable emits the queued events of all records up to the given LSN.
func (v *Events) Durable(to paxos.LSN) {
	n := 0
	for ; n < len(v.awaitingSync) && v.awaitingSync[n].lsn <= to; n++ {
		h := &v.awaitingSync[n]
		var wanted bool
		if h.slot == 0 {
			wanted = v.scheduleFlightRecorderFlush()
		} else {
			wanted = v.passesSamplingAndRateLimit(uint64(h.slot), 1)
		}
		if wanted {
			v.emitSlotEvent(h.kind, h.ballot, h.slot, h.value)
		}
	}
	v.awaitingSync = append(v.awaitingSync[:0], v.awaitingSync[n:]...)
}

// Chosen emits the events for a slot that has been chosen and executed.
func (v *Events) Chosen(s paxos.Slot, e *paxos.Entry) {
	// kept small enough to inline, as it runs for every command
	if uint64(s)&(v.sampleStride-1) == 0 {
		v.emitChosen(s, e)
	}
}

func (v *Events) emitChosen(s paxos.Slot, e *paxos.Entry) {
	if !v.takeRateLimitToken() {
		return
	}
	value := v.entryText(e)
	v.emitSlotEvent(trace.Chosen, 0, s, value)
	if v.takeRateLimitToken() {
		v.emitSlotEvent(trace.Execute, 0, s, value)
	}
}

// Role emits an event if the node has become the leader or has stepped down.
func (v *Events) Role(r *recording.Replica) {
	if leads := r.Role() == paxos.Leader; leads != v.isLeader {
		v.isLeader = leads
		if !v.scheduleFlightRecorderFlush() {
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
	if !v.scheduleFlightRecorderFlush() {
		return
	}
	v.beginJSONLine(trace.Configure)
	v.addNumberField(`,"ballot":`, uint64(era.Era))
	v.addNumberField(`,"slot":`, uint64(era.From))
	v.addTextField(`,"value":`, VotersText(&era.Members))
	v.addTextField(`,"note":`, "quorums "+QuorumsText(&era.Members))
	v.emitJSONLine()
}

func (v *Events) emitSlotEvent(kind trace.Kind, b paxos.Ballot, s paxos.Slot, value string) {
	v.beginJSONLine(kind)
	v.addBallotField(`,"ballot":`, b)
	v.addNumberField(`,"slot":`, uint64(s))
	v.addTextField(`,"value":`, value)
	v.emitJSONLine()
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
