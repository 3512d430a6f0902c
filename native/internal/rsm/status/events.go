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
	// eventsPerRefill events may be shown in each refillPeriod: what a browser can follow, and what
	// costs the loop next to nothing. A node that does more shows one command in a power of two,
	// with all that happens to it. All nodes choose the same ones, by their slots, so that a
	// message is seen at both of its ends. What is left out beyond that is counted, and the count
	// is shown. Elections and faults are never left out.
	eventsPerRefill = 50
	refillPeriod    = 100 * time.Millisecond
	// calmPeriods is how long a node must do less before it shows more commands.
	calmPeriods = 50
	maxPart     = 1 << 20
	maxHeld     = 256 // accepts that wait for their record
)

// Events shows what the node does, as lines of the one format of package trace. Values are shown as
// a digest and their length. It has no effect on anything: without a feed and a flight recorder
// it does nothing, and beyond its budget it only counts.
type Events struct {
	cfg    *base.Config
	turn   *base.Turn
	flight *Flight
	faults faults
	self   string

	next    uint64 // number of the next event
	part    uint64 // one command in so many is shown
	leftOut uint64 // events left out since the budget was filled
	budget  int
	calm    int // periods in which all would have fitted with room to spare
	filled  paxos.Time
	line    []byte
	held    []heldEvent
	// accepted is how far each node told this one, or this one told the leader, that it has
	// accepted.
	accepted [paxos.MaxNodes]paxos.Slot
	leads    bool

	lastBallot     paxos.Ballot // nearly all events are of the same one
	lastBallotText string
}

// heldEvent is a promise or an accept whose record is not durable yet: it has not happened.
type heldEvent struct {
	lsn    paxos.LSN
	kind   trace.Kind
	ballot paxos.Ballot
	slot   paxos.Slot
	value  string
}

// NewEvents returns the events of a node.
func NewEvents(c *base.Config, turn *base.Turn) *Events {
	return &Events{cfg: c, turn: turn,
		self: strconv.Itoa(int(c.Node)), budget: eventsPerRefill, part: 1}
}

func (v *Events) off() bool { return v.cfg.Feed == nil && v.flight == nil }

// notable reports whether an event of an election is shown. It is, whatever the budget.
func (v *Events) notable() bool {
	if v.flight != nil {
		v.flight.notable = true
	}
	return !v.off()
}

// spend reports whether one more event may be shown now, and takes it from the budget if so.
func (v *Events) spend() bool {
	if v.off() {
		return false
	}
	if now := v.turn.Now; now-v.filled >= paxos.Time(refillPeriod) {
		v.choosePart(uint64(eventsPerRefill-v.budget) + v.leftOut)
		v.budget, v.filled = eventsPerRefill, now
		if v.leftOut > 0 {
			v.begin(trace.Note)
			v.text(`,"note":`, strconv.FormatUint(v.leftOut, 10)+" events are not shown")
			v.finish()
			v.publish()
			v.leftOut = 0
		}
	}
	if v.budget == 0 {
		v.leftOut++
		return false
	}
	v.budget--
	return true
}

// choosePart sets the part of the commands that is shown, by the events of the last period.
func (v *Events) choosePart(wanted uint64) {
	for ; wanted > eventsPerRefill && v.part < maxPart; wanted /= 2 {
		v.part, v.calm = 2*v.part, 0
	}
	if v.calm++; wanted > eventsPerRefill/2 {
		v.calm = 0
	}
	if v.calm >= calmPeriods && v.part > 1 {
		v.part, v.calm = v.part/2, 0
	}
}

// shows reports whether one of n slots from first on is shown now, and spends an event on it.
func (v *Events) shows(first, n uint64) bool {
	return v.nextShown(first) < first+n && v.spend()
}

// nextShown returns the first slot from s on whose command is shown.
func (v *Events) nextShown(s uint64) uint64 { return (s + v.part - 1) &^ (v.part - 1) }

// slotsOf returns the slots of which a message brings news. A question of a reader counts as the
// slot of its number. All else is about no command: that is n = 0.
func (v *Events) slotsOf(kind trace.Kind, m *paxos.Message) (first, n uint64) {
	switch m.Kind {
	case paxos.Accepted: // names all slots up to the last one; what is new is behind the one before
		known := &v.accepted[m.From]
		if kind == trace.Send {
			known = &v.accepted[m.To]
		}
		first, *known = uint64(*known), m.Span.Hi
		if to := uint64(m.Span.Hi); first < to {
			return first, to - first
		}
		return uint64(m.Span.Hi), 1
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

// begin starts a line; the order of the fields that follow is that of trace.Log.AppendJSON.
func (v *Events) begin(kind trace.Kind) {
	b := append(v.line[:0], `{"event":`...)
	b = strconv.AppendUint(b, v.next, 10)
	b = append(b, `,"at":`...)
	b = strconv.AppendInt(b, v.turn.Wall.UnixMicro(), 10)
	b = trace.AppendString(append(b, `,"node":`...), v.self)
	b = append(append(b, `,"kind":"`...), kind.String()...)
	v.line = append(b, '"')
}

func (v *Events) text(key, text string) {
	if text != "" {
		v.line = trace.AppendString(append(v.line, key...), text)
	}
}

func (v *Events) number(key string, n uint64) {
	if n != 0 {
		v.line = strconv.AppendUint(append(v.line, key...), n, 10)
	}
}

// ballot writes a ballot as a status line does: its number has more digits than a reader of JSON
// need keep.
func (v *Events) ballot(key string, b paxos.Ballot) {
	if b != 0 {
		if b != v.lastBallot {
			v.lastBallot, v.lastBallotText = b, BallotText(b)
		}
		v.text(key, v.lastBallotText)
	}
}

func (v *Events) end() {
	v.finish()
	v.publish()
	v.record()
}

func (v *Events) finish() {
	if v.part > 1 {
		v.number(`,"every":`, v.part)
	}
	v.line = append(v.line, '}')
}

func (v *Events) publish() {
	if v.next++; v.cfg.Feed != nil {
		_ = v.cfg.Feed.Publish(v.line) // a line is never empty, and far below the bound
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

// Message shows that a message leaves or arrives; of its entries the first stands for all.
func (v *Events) Message(kind trace.Kind, number uint32, m *paxos.Message) {
	v.faults.met = v.faults.met.With(m.From)
	first, n := v.slotsOf(kind, m)
	var shown bool
	switch {
	case n > 0:
		shown = v.shows(first, n)
	case m.Kind == paxos.Prepare, m.Kind == paxos.Promise, m.Kind == paxos.Nack:
		shown = v.notable()
	default:
		shown = v.spend()
	}
	if !shown {
		return
	}
	value := ""
	if len(m.Entries) > 0 {
		value = v.value(&m.Entries[0])
	}
	v.begin(kind)
	v.number(`,"id":`, uint64(number))
	v.text(`,"from":`, strconv.Itoa(int(m.From)))
	v.text(`,"to":`, strconv.Itoa(int(m.To)))
	v.text(`,"message":`, m.Kind.String())
	v.ballot(`,"ballot":`, m.Ballot)
	v.ballot(`,"vballot":`, m.VBallot)
	v.number(`,"slot":`, uint64(m.Span.Lo))
	v.text(`,"value":`, value)
	if n := len(m.Entries); n > 1 {
		v.text(`,"note":`, strconv.Itoa(n)+" slots")
	}
	if n > 1 {
		v.number(`,"slots":`, n)
	}
	if n > 0 && first != uint64(m.Span.Lo) {
		v.number(`,"round":`, first)
	}
	v.end()
}

// Write holds the events that a record brings about, until it is durable (B-01).
func (v *Events) Write(rec *paxos.Record) {
	if v.off() {
		return
	}
	switch rec.Kind {
	case paxos.Promised:
		v.held = append(v.held, heldEvent{rec.LSN, trace.Promise, rec.Ballot, 0, ""})
	case paxos.Accepted:
		lo, n := uint64(rec.Span.Lo), uint64(len(rec.Entries))
		for i := v.nextShown(lo) - lo; i < n && len(v.held) < maxHeld; i += v.part {
			v.held = append(v.held, heldEvent{rec.LSN, trace.Accept, rec.Ballot,
				rec.Span.Lo + paxos.Slot(i), v.value(&rec.Entries[i])})
		}
	}
}

// Durable shows what waited for records up to to.
func (v *Events) Durable(to paxos.LSN) {
	n := 0
	for ; n < len(v.held) && v.held[n].lsn <= to; n++ {
		h := &v.held[n]
		if h.slot == 0 && v.notable() || h.slot > 0 && v.shows(uint64(h.slot), 1) {
			v.show(h.kind, h.ballot, h.slot, h.value)
		}
	}
	v.held = append(v.held[:0], v.held[n:]...)
}

// Chosen shows that a slot is known to be chosen, and executed.
func (v *Events) Chosen(s paxos.Slot, e *paxos.Entry) {
	if uint64(s)&(v.part-1) == 0 { // small enough to be inlined: it is asked of every command
		v.showChosen(s, e)
	}
}

func (v *Events) showChosen(s paxos.Slot, e *paxos.Entry) {
	if !v.spend() {
		return
	}
	value := v.value(e)
	v.show(trace.Chosen, 0, s, value)
	if v.spend() {
		v.show(trace.Execute, 0, s, value)
	}
}

// Role shows when the node begins and ceases to lead.
func (v *Events) Role(r *recording.Replica) {
	if leads := r.Role() == paxos.Leader; leads != v.leads {
		v.leads = leads
		if !v.notable() {
			return
		}
		kind := trace.StepDown
		if leads {
			kind = trace.Lead
		}
		v.show(kind, r.Ballot(), 0, "")
	}
}

// Configured shows a configuration that is decided.
func (v *Events) Configured(era *paxos.Governed) {
	if !v.notable() {
		return
	}
	v.begin(trace.Configure)
	v.number(`,"ballot":`, uint64(era.Era))
	v.number(`,"slot":`, uint64(era.From))
	v.text(`,"value":`, VotersText(&era.Members))
	v.text(`,"note":`, "quorums "+QuorumsText(&era.Members))
	v.end()
}

func (v *Events) show(kind trace.Kind, b paxos.Ballot, s paxos.Slot, value string) {
	v.begin(kind)
	v.ballot(`,"ballot":`, b)
	v.number(`,"slot":`, uint64(s))
	v.text(`,"value":`, value)
	v.end()
}

// value is what is shown of an entry: the digest of its identity and its length, or what it does.
func (v *Events) value(e *paxos.Entry) string {
	if e.Kind != paxos.Value {
		return e.Kind.String()
	}
	if v.cfg.TraceValues {
		return v.cfg.Dialect.Describe(e.Data)
	}
	b := strconv.AppendUint(make([]byte, 0, 32), e.Digest()|1<<63, 16) // always 16 digits
	return string(strconv.AppendInt(append(b, '/'), int64(len(e.Data)), 10))
}
