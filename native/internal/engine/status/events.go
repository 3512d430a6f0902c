package status

import (
	"strconv"
	"strings"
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
	// maxHiddenBeats is the number of heartbeat intervals for which sampling may hide all messages
	// from a peer. A follower sends a heartbeat in every second interval.
	maxHiddenBeats = 3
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
	feedLineBuf      []byte
	// feedValue replaces lineBuf[valueFrom:valueTo] in the live feed, unless it is empty.
	feedValue          string
	valueFrom, valueTo int
	awaitingSync       []eventAwaitingSync
	// acceptedEndByPeer holds, for each peer, the end of the slot range in the last Accepted
	// message exchanged with that peer.
	acceptedEndByPeer [paxos.MaxNodes]paxos.Slot
	// lastShownByPeer holds, for each peer, the time of the last event for a message from it.
	lastShownByPeer [paxos.MaxNodes]paxos.Time
	isLeader        bool
	followed        followedLeader
	lastTurnMicros  int64 // the wall-clock time of the previous iteration of the event loop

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
	value  entryText
}

// An entryText represents an entry in events.
type entryText struct {
	recorded string
	live     string // for the feed, if it differs
}

// NewEvents returns an Events for the node that c configures.
func NewEvents(c *base.Config, turn *base.Turn) *Events {
	return &Events{
		cfg:          c,
		loopTurn:     turn,
		nodeIDText:   strconv.Itoa(int(c.Node)),
		rateBudget:   eventBudgetPerPeriod,
		sampleStride: 1,
		followed:     followedLeader{id: paxos.NoNode},
	}
}

func (ev *Events) disabled() bool { return ev.cfg.Feed == nil && ev.flightRecorder == nil }

// scheduleFlightRecorderFlush is called before an election or configuration event, and reports
// whether events are enabled. Such events are exempt from the rate limit, and make the flight
// recorder write at the end of this iteration of the event loop.
func (ev *Events) scheduleFlightRecorderFlush() bool {
	if ev.flightRecorder != nil {
		ev.flightRecorder.electionOrFaultBuffered = true
	}
	return !ev.disabled()
}

// takeRateLimitToken reports whether the rate limit allows one more event now, and counts the event
// if so.
func (ev *Events) takeRateLimitToken() bool {
	if ev.disabled() {
		return false
	}
	if now := ev.loopTurn.Now; now-ev.budgetRefilledAt >= paxos.Time(eventBudgetPeriod) {
		ev.adaptSampleRateToLoad(uint64(eventBudgetPerPeriod-ev.rateBudget) + ev.dropped)
		ev.rateBudget = eventBudgetPerPeriod
		ev.budgetRefilledAt = now
		if ev.dropped > 0 {
			ev.beginJSONLine(trace.Note)
			ev.addTextField(`,"note":`, strconv.FormatUint(ev.dropped, 10)+" events are not shown")
			ev.finishLine()
			ev.publishLineToFeed()
			ev.dropped = 0
		}
	}
	if ev.rateBudget == 0 {
		ev.dropped++
		return false
	}
	ev.rateBudget--
	return true
}

// adaptSampleRateToLoad adjusts the sampling rate. wanted is the number of events in the last
// period, including those that the rate limit dropped.
func (ev *Events) adaptSampleRateToLoad(wanted uint64) {
	for ; wanted > eventBudgetPerPeriod && ev.sampleStride < maxSampleStride; wanted /= 2 {
		ev.sampleStride = 2 * ev.sampleStride
		ev.quietPeriods = 0
	}
	ev.quietPeriods++
	if wanted > eventBudgetPerPeriod/2 {
		ev.quietPeriods = 0
	}
	if ev.quietPeriods >= quietPeriodsToSampleMore && ev.sampleStride > 1 {
		ev.sampleStride = ev.sampleStride / 2
		ev.quietPeriods = 0
	}
}

// passesSamplingAndRateLimit reports whether to emit an event about the n slots starting at first.
// That requires that one of the slots is selected by sampling, and that the rate limit allows
// another event. If so, it counts the event against the limit.
func (ev *Events) passesSamplingAndRateLimit(first, n uint64) bool {
	return ev.nextSampledSlot(first) < first+n && ev.takeRateLimitToken()
}

// nextSampledSlot returns the first sampled slot at or after s.
func (ev *Events) nextSampledSlot(s uint64) uint64 {
	return (s + ev.sampleStride - 1) &^ (ev.sampleStride - 1)
}

// slotsOfMessage returns the slots that a message concerns, as the first slot and a count. The
// message appears in the trace only if one of them is selected by sampling. For a read
// confirmation, the round number takes the place of the slot. For messages that concern no command,
// n is 0.
func (ev *Events) slotsOfMessage(kind trace.Kind, m *paxos.Message) (first, n uint64) {
	switch m.Kind {
	case paxos.Accepted: // acknowledgments are cumulative, so count only the new slots
		known := &ev.acceptedEndByPeer[m.From]
		if kind == trace.Send {
			known = &ev.acceptedEndByPeer[m.To]
		}
		first = uint64(*known)
		*known = m.Span.Hi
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
func (ev *Events) beginJSONLine(kind trace.Kind) {
	ev.feedValue = ""
	b := append(ev.lineBuf[:0], `{"event":`...)
	b = strconv.AppendUint(b, ev.nextEventNumber, 10)
	b = append(b, `,"at":`...)
	b = strconv.AppendInt(b, ev.loopTurn.Wall.UnixMicro(), 10)
	b = trace.AppendString(append(b, `,"node":`...), ev.nodeIDText)
	b = append(append(b, `,"kind":"`...), kind.String()...)
	ev.lineBuf = append(b, '"')
}

func (ev *Events) addTextField(key, text string) {
	if text != "" {
		ev.lineBuf = trace.AppendString(append(ev.lineBuf, key...), text)
	}
}

func (ev *Events) addValueField(value entryText) {
	ev.feedValue = value.live
	ev.valueFrom = len(ev.lineBuf)
	ev.addTextField(`,"value":`, value.recorded)
	ev.valueTo = len(ev.lineBuf)
}

func (ev *Events) addNumberField(key string, n uint64) {
	if n != 0 {
		ev.lineBuf = strconv.AppendUint(append(ev.lineBuf, key...), n, 10)
	}
}

// addBallotField writes a ballot as a string, as a status line does. As a number it would have more
// digits than JSON parsers are required to preserve.
func (ev *Events) addBallotField(key string, b paxos.Ballot) {
	if b != 0 {
		if b != ev.lastBallot {
			ev.lastBallot = b
			ev.lastBallotText = BallotText(b)
		}
		ev.addTextField(key, ev.lastBallotText)
	}
}

func (ev *Events) emitJSONLine() {
	ev.finishLine()
	ev.publishLineToFeed()
	ev.passLineToRecorderAndHook()
}

func (ev *Events) finishLine() {
	if ev.sampleStride > 1 {
		ev.addNumberField(`,"every":`, ev.sampleStride)
	}
	ev.lineBuf = append(ev.lineBuf, '}')
}

// appendUnnumberedLine finishes a line that is only for the flight recorder, and appends it to dst.
func (ev *Events) appendUnnumberedLine(dst []byte) []byte {
	ev.finishLine()
	return append(append(dst, ev.lineBuf...), '\n')
}

func (ev *Events) publishLineToFeed() {
	ev.nextEventNumber++
	if ev.cfg.Feed != nil {
		_ = ev.cfg.Feed.Publish(ev.lineForFeed()) // a line is never empty or too long
	}
}

func (ev *Events) lineForFeed() []byte {
	if ev.feedValue == "" {
		return ev.lineBuf
	}
	b := append(ev.feedLineBuf[:0], ev.lineBuf[:ev.valueFrom]...)
	b = trace.AppendString(append(b, `,"value":`...), ev.feedValue)
	ev.feedLineBuf = append(b, ev.lineBuf[ev.valueTo:]...)
	return ev.feedLineBuf
}

func (ev *Events) passLineToRecorderAndHook() {
	if f := ev.flightRecorder; f != nil {
		f.eventLines = append(append(f.eventLines, ev.lineBuf...), '\n')
	}
	if ev.cfg.OnEvent != nil {
		ev.cfg.OnEvent(ev.lineBuf)
	}
}

// Message emits the event for a sent or received message. Only the value of its first entry is
// shown.
func (ev *Events) Message(kind trace.Kind, number uint32, m *paxos.Message) {
	ev.reportedFaults.seenPeers = ev.reportedFaults.seenPeers.With(m.From)
	ev.noteMessageFrom(m.From)

	first, n := ev.slotsOfMessage(kind, m)
	var shown bool
	switch {
	case n > 0:
		shown = ev.passesSamplingAndRateLimit(first, n)
	case m.Kind == paxos.Prepare, m.Kind == paxos.Promise, m.Kind == paxos.Nack:
		shown = ev.scheduleFlightRecorderFlush()
	default:
		shown = ev.takeRateLimitToken()
	}
	if kind == trace.Deliver {
		// A congested link can carry commands but no heartbeats. If the sample missed all of those
		// commands, the recording would show a network cut.
		shown = shown || ev.isPeerHidden(m.From)
		if shown {
			ev.lastShownByPeer[m.From] = ev.loopTurn.Now
		}
	}
	if !shown {
		return
	}

	var value entryText
	if len(m.Entries) > 0 {
		value = ev.describeEntry(&m.Entries[0])
	}

	ev.beginJSONLine(kind)
	ev.addNumberField(`,"id":`, uint64(number))
	ev.addTextField(`,"from":`, strconv.Itoa(int(m.From)))
	ev.addTextField(`,"to":`, strconv.Itoa(int(m.To)))
	ev.addTextField(`,"message":`, m.Kind.String())
	ev.addBallotField(`,"ballot":`, m.Ballot)
	ev.addBallotField(`,"vballot":`, m.VBallot)
	ev.addNumberField(`,"slot":`, uint64(m.Span.Lo))
	ev.addValueField(value)
	if n := len(m.Entries); n > 1 {
		ev.addTextField(`,"note":`, strconv.Itoa(n)+" slots")
	}
	if n > 1 {
		ev.addNumberField(`,"slots":`, n)
	}
	if n > 0 && first != uint64(m.Span.Lo) {
		ev.addNumberField(`,"round":`, first)
	}

	ev.emitJSONLine()
}

// isPeerHidden reports whether no message from a peer has been shown for several heartbeats.
func (ev *Events) isPeerHidden(peer paxos.NodeID) bool {
	hiddenFor := time.Duration(ev.loopTurn.Now - ev.lastShownByPeer[peer])
	return hiddenFor > maxHiddenBeats*ev.cfg.Beat && !ev.disabled()
}

// Write queues the promise or accept events of a record. They are emitted when the record is
// durable (B-01).
func (ev *Events) Write(rec *paxos.Record) {
	if ev.disabled() {
		return
	}
	switch rec.Kind {
	case paxos.Promised:
		ev.awaitingSync = append(ev.awaitingSync,
			eventAwaitingSync{rec.LSN, trace.Promise, rec.Ballot, 0, entryText{}})
	case paxos.Accepted:
		lo := uint64(rec.Span.Lo)
		n := uint64(len(rec.Entries))
		first := ev.nextSampledSlot(lo) - lo
		for i := first; i < n && len(ev.awaitingSync) < maxUnsyncedEvents; i += ev.sampleStride {
			ev.awaitingSync = append(ev.awaitingSync, eventAwaitingSync{
				rec.LSN,
				trace.Accept,
				rec.Ballot,
				rec.Span.Lo + paxos.Slot(i),
				ev.describeEntry(&rec.Entries[i]),
			})
		}
	}
}

// Durable emits the queued events of all records up to the given LSN.
func (ev *Events) Durable(to paxos.LSN) {
	n := 0
	for ; n < len(ev.awaitingSync) && ev.awaitingSync[n].lsn <= to; n++ {
		h := &ev.awaitingSync[n]
		var wanted bool
		if h.slot == 0 {
			wanted = ev.scheduleFlightRecorderFlush()
		} else {
			wanted = ev.passesSamplingAndRateLimit(uint64(h.slot), 1)
		}
		if wanted {
			ev.emitSlotEvent(h.kind, h.ballot, h.slot, h.value)
		}
	}
	ev.awaitingSync = append(ev.awaitingSync[:0], ev.awaitingSync[n:]...)
}

// Chosen emits the events for a slot that has been chosen and executed.
func (ev *Events) Chosen(s paxos.Slot, e *paxos.Entry) {
	// kept small enough to inline, as it runs for every command
	if uint64(s)&(ev.sampleStride-1) == 0 {
		ev.emitChosen(s, e)
	}
}

func (ev *Events) emitChosen(s paxos.Slot, e *paxos.Entry) {
	if !ev.takeRateLimitToken() {
		return
	}
	value := ev.describeEntry(e)
	ev.emitSlotEvent(trace.Chosen, 0, s, value)
	if ev.takeRateLimitToken() {
		ev.emitSlotEvent(trace.Execute, 0, s, value)
	}
}

// Role emits an event if the node has become the leader or has stepped down.
func (ev *Events) Role(r *recording.Core) {
	ev.recordCauseOfCampaign(r)
	if leads := r.Role() == paxos.Leader; leads != ev.isLeader {
		ev.isLeader = leads
		if !ev.scheduleFlightRecorderFlush() {
			return
		}
		kind := trace.StepDown
		if leads {
			kind = trace.Lead
		}
		ev.emitSlotEvent(kind, r.Ballot(), 0, entryText{})
	}
}

// Configured emits the event for a newly chosen configuration.
func (ev *Events) Configured(era *paxos.Governed) {
	if ev.scheduleFlightRecorderFlush() {
		ev.beginConfigureLine(era, "")
		ev.emitJSONLine()
	}
}

func (ev *Events) beginConfigureLine(era *paxos.Governed, remark string) {
	ev.beginJSONLine(trace.Configure)
	ev.addNumberField(`,"ballot":`, uint64(era.Era))
	ev.addNumberField(`,"slot":`, uint64(era.From))
	ev.addTextField(`,"value":`, VotersText(&era.Members))
	ev.addTextField(`,"note":`, "quorums "+QuorumsText(&era.Members)+remark)

	var names []string
	witnesses := era.Members.Witnesses()
	for id := witnesses.Next(0); id != paxos.NoNode; id = witnesses.Next(id + 1) {
		names = append(names, strconv.Itoa(int(id)))
	}
	if len(names) > 0 {
		ev.addTextField(`,"witnesses":`, strings.Join(names, " "))
	}
}

func (ev *Events) emitSlotEvent(kind trace.Kind, b paxos.Ballot, s paxos.Slot, value entryText) {
	ev.beginJSONLine(kind)
	ev.addBallotField(`,"ballot":`, b)
	ev.addNumberField(`,"slot":`, uint64(s))
	ev.addValueField(value)
	ev.emitJSONLine()
}

// describeEntry returns a command's digest and length. With Config.TraceValues, it returns a
// description of the command instead, and with Config.FeedValues it does so only for the feed.
func (ev *Events) describeEntry(e *paxos.Entry) entryText {
	if e.Kind != paxos.Value {
		return entryText{recorded: e.Kind.String()}
	}
	if ev.cfg.TraceValues {
		return entryText{recorded: ev.cfg.Codec.Describe(e.Data)}
	}

	b := strconv.AppendUint(make([]byte, 0, 32), e.Digest()|1<<63, 16) // always 16 digits
	text := entryText{recorded: string(strconv.AppendInt(append(b, '/'), int64(len(e.Data)), 10))}
	if ev.cfg.FeedValues {
		text.live = ev.cfg.Codec.Describe(e.Data)
	}
	return text
}
