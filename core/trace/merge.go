package trace

import "strconv"

// How the events of several nodes become one log:
//
// The events of a node keep their order. A message arrives behind its sending, whatever the clocks
// say. Among all orders with these two properties, the one by the clocks is taken.
//
// Clocks are taken as they are, unless a message seems to arrive before it was sent. Then the two
// are apart, and by how much is seen from the quickest message each way: half of what the one way
// seems to take longer than the other. The nodes that a clock was compared with, directly or
// through others, are brought to the time of the first one.
//
// Nodes are heard one after the other, so an event waits until what may stand before it has come.

// merger is what a Reader knows of nodes that tell of themselves.
type merger struct {
	clocked  bool // there are such nodes
	queues   [MaxNodes]queue
	sights   map[uint32]sight // by message
	seen     int              // how many there were when old ones were dropped last
	delays   []int64          // from node, to node: the shortest way of a message by both clocks
	base     int64            // the time of the first record
	based    bool
	messages uint32 // how many are in the log
	thinner
}

// queue holds the events of a node that wait for those of others.
type queue struct {
	waiting []Record
	next    int   // the first that waits
	number  int64 // of the last event that was heard, and its time
	at      int64
	behind  int64 // what is to be added to its clock
	since   int64 // the time of the first event, if there were others before it
	heard   bool
	gone    bool // it gives no answer
}

// sight is one end of a message: its sending, or else its arrival.
type sight struct {
	at     int64
	node   Node
	kind   Kind
	kept   bool   // it is in the log, or waits for that
	both   bool   // the other end is known, too
	record uint32 // its sending in the log, plus 1
	number uint32 // of the message in the log
}

const (
	unknownDelay = 1 << 62
	// forgetShift is how fast the shortest way of a message is forgotten: clocks drift apart.
	forgetShift = 10
	// digestLetters are enough to tell the commands of a minute apart.
	digestLetters = 4
)

// Tell takes in an event of a node as if it had come in a line of its own. Its nodes and texts are
// passed beside the record, except for its note, which is a name in r.Log.
func (r *Reader) Tell(x Record, node, from, to, message, value string) {
	r.begun, r.clocked = true, true
	n := r.node([]byte(node))
	if n == NoNode {
		return
	}
	r.hear(&line{number: r.queues[n].number + 1, at: x.At, kind: x.Kind, node: []byte(node),
		from: []byte(from), to: []byte(to), message: []byte(message), value: []byte(value),
		id: int64(x.Message), ballot: x.Ballot, vballot: x.VBallot, slot: x.Slot,
		note: r.Log.Names.Bytes(x.Note), round: NoNumber, slots: 1})
}

// hear takes in an event that a node tells of itself.
func (r *Reader) hear(l *line) {
	n := r.node(l.node)
	if n == NoNode {
		r.Skipped++
		return
	}
	q := &r.queues[n]
	if !r.Whole && q.heard && l.number <= q.number && l.at <= q.at {
		return // heard before, on another connection
	}
	if !r.Whole && !q.heard && l.number > 0 {
		q.since = l.at
	}
	q.heard, q.number, q.at = true, l.number, l.at
	if q.gone {
		q.gone = false
		r.tell(n, Restart, Returns, l.at)
	}
	if l.id != 0 && (l.kind == Send || l.kind == Deliver) {
		if !r.see(l, n) {
			return
		}
	} else if !r.keeps(l, n) {
		return
	}
	l.value, l.vvalue = shortDigest(l.value), shortDigest(l.vvalue)
	q.waiting = append(q.waiting, r.record(l))
}

// Lose notes that a node gives no answer any more, until it is heard again.
func (r *Reader) Lose(name string) {
	n := r.node([]byte(name))
	if now := r.newest(); n != NoNode && !r.queues[n].gone && now > 0 {
		r.queues[n].gone = true
		r.tell(n, Crash, Vanishes, now-r.queues[n].behind)
	}
}

func (r *Reader) tell(n Node, kind Kind, note string, at int64) {
	x := New(kind, n)
	x.At, x.Note = at, r.Log.Names.Of(note)
	r.queues[n].waiting = append(r.queues[n].waiting, x)
}

// newest returns the time of the last event that was heard.
func (r *Reader) newest() int64 {
	at := int64(0)
	for n := range r.Log.Nodes {
		if q := &r.queues[n]; q.heard {
			at = max(at, q.at+q.behind)
		}
	}
	return at
}

// see takes note of one end of a message, and reports whether it is kept: an arrow has both ends or
// none. By both ends the clocks of two nodes are compared.
func (r *Reader) see(l *line, n Node) (keep bool) {
	if r.sights == nil {
		r.sights = make(map[uint32]sight)
		r.delays = make([]int64, MaxNodes*MaxNodes)
		for i := range r.delays {
			r.delays[i] = unknownDelay
		}
	}
	id := uint32(l.id)
	other, seen := r.sights[id]
	if !seen || other.kind == l.kind {
		keep = (string(l.message) != "beat" || r.Beats) && r.keeps(l, n)
		r.sights[id] = sight{at: l.at, node: n, kind: l.kind, kept: keep}
		return keep
	}
	from, to, took := other.node, n, l.at-other.at
	if l.kind == Send {
		from, to, took = n, other.node, other.at-l.at
	}
	d := &r.delays[int(from)*MaxNodes+int(to)]
	if *d == unknownDelay || took < *d {
		*d = took
	} else {
		*d += (took - *d) >> forgetShift
	}
	switch {
	case !other.kept:
		delete(r.sights, id)
	case l.kind == Send: // it arrives in the log behind this
		r.sights[id] = sight{at: l.at, node: n, kind: Send, kept: true, both: true}
	default:
		other.both = true
		r.sights[id] = other
	}
	return other.kept
}

// setClocks finds out how far the clock of each node is behind that of the first one.
func (r *Reader) setClocks() {
	if r.delays == nil {
		return
	}
	nodes := len(r.Log.Nodes)
	var known [MaxNodes]bool
	for range nodes {
		first := -1 // of those that no other one leads to
		for n := range nodes {
			if !known[n] && r.queues[n].heard && first < 0 {
				first = n
			}
		}
		if first < 0 {
			return
		}
		known[first] = true
		for changed := true; changed; {
			changed = false
			for a := range nodes {
				for b := range nodes {
					there, back := r.delays[a*MaxNodes+b], r.delays[b*MaxNodes+a]
					if !known[a] || known[b] || there == unknownDelay || back == unknownDelay {
						continue
					}
					known[b], changed = true, true
					r.queues[b].behind = r.queues[a].behind
					if there < 0 || back < 0 {
						r.queues[b].behind -= (there - back) / 2
					}
				}
			}
		}
	}
}

// Began returns the time of the log's beginning, by the clock of the first node that was heard.
func (r *Reader) Began() int64 { return r.base }

// Behind returns by how many microseconds Merge has put the clock of a node forward.
func (r *Reader) Behind(n Node) int64 { return r.queues[n].behind }

// heard returns the time up to which every node has told what it did, but for those that give no
// answer.
func (r *Reader) heard() int64 {
	at := r.newest()
	for n := range r.Log.Nodes {
		if q := &r.queues[n]; !q.gone {
			at = min(at, q.at+q.behind)
		}
	}
	return at
}

// Merge moves events into the log for which nothing else can come that belongs before them: every
// node has told of a later time, or they are older than the newest one by more than lag
// microseconds. With 0 all are moved.
func (r *Reader) Merge(lag int64) {
	if !r.clocked {
		return
	}
	r.setClocks()
	r.dropSights()
	until := max(r.heard(), r.newest()-lag)
	for {
		n := r.first()
		if n < 0 {
			return
		}
		q := &r.queues[n]
		x := q.waiting[q.next]
		x.At += q.behind
		if lag > 0 && x.At > until {
			return
		}
		if q.next++; q.next == len(q.waiting) {
			q.waiting, q.next = q.waiting[:0], 0
		}
		r.place(x)
	}
}

// dropSights forgets the messages that will have no other end: who watches a cluster for days sees
// many that were sent to a node that is down.
func (r *Reader) dropSights() {
	const few, late = 1 << 12, 60 * second
	if len(r.sights) < max(few, 2*r.seen) {
		return
	}
	since := r.newest() - late
	for id, s := range r.sights {
		if s.at < since && (!s.kept || s.record > 0) { // the others wait for their place in the log
			delete(r.sights, id)
		}
	}
	r.seen = len(r.sights)
}

// first returns the node whose next event stands before those of all others; -1: none waits.
func (r *Reader) first() int {
	best, early := -1, int64(0)
	stuck, stuckAt := -1, int64(0)
	for n := range r.Log.Nodes {
		q := &r.queues[n]
		if q.next == len(q.waiting) {
			continue
		}
		x := &q.waiting[q.next]
		at := x.At + q.behind
		s := r.sights[x.Message]
		if x.Kind == Deliver && s.kind == Send && s.kept && s.record == 0 {
			if stuck < 0 || at < stuckAt {
				stuck, stuckAt = n, at
			}
		} else if best < 0 || at < early {
			best, early = n, at
		}
	}
	if best < 0 { // events that contradict each other
		return stuck
	}
	return best
}

// place appends a record at its time since the first one.
func (r *Reader) place(x Record) {
	if last := len(r.Log.Records); last == maxRecords {
		r.Skipped++
		return
	}
	if !r.based {
		for n := range r.Log.Nodes { // before that, one end of most messages is missing
			if q := &r.queues[n]; x.At < q.since+q.behind {
				return
			}
		}
		r.based, r.base = true, x.At
	}
	x.At = min(max(x.At-r.base, 0), fromClock-1)
	if n := len(r.Log.Records); n > 0 {
		last := &r.Log.Records[n-1]
		x.At = max(x.At, last.At)
		// A node executes what it learns at once, and a picture tells both in one text.
		if x.Kind == Execute && last.Kind == Chosen && last.Node == x.Node && last.Slot == x.Slot {
			x.At = last.At
		}
	}
	r.tellPart(x.At)
	switch x.Kind {
	case Send:
		if s, ok := r.sights[x.Message]; ok {
			gone := x.To < MaxNodes && r.queues[x.To].gone
			if !s.both && !gone && r.told > 1 { // its arrival was left out
				delete(r.sights, x.Message)
				return
			}
			id := x.Message
			r.messages++
			x.Message, s.number = r.messages, r.messages
			s.record = uint32(r.append(x)) + 1
			if r.sights[id] = s; gone && !s.both {
				x.Kind, x.Node, x.Cause = Lose, x.To, s.record
				r.append(x)
			}
			return
		}
	case Deliver:
		if s := r.sights[x.Message]; s.kind == Send {
			delete(r.sights, x.Message)
			x.Cause, x.Message = s.record, s.number
		} else if r.told > 1 { // its sending was left out
			return
		} else {
			r.messages++
			x.Message = r.messages
		}
	}
	r.append(x)
}

// Forget drops the records before the last span microseconds, and returns how many. The others get
// a new log: numbers of records, texts and histories begin anew, and times stay.
func (r *Reader) Forget(span int64) int {
	old, since := r.Log, r.newest()-span
	first := len(old.Records)
	for first > 0 && old.Records[first-1].At >= since-r.base {
		first--
	}
	for id, s := range r.sights {
		if s.at < since || 0 < s.record && s.record <= uint32(first) {
			delete(r.sights, id)
		} else if s.record > 0 {
			s.record -= uint32(first)
			r.sights[id] = s
		}
	}
	if first == 0 {
		return 0
	}
	r.Log, r.states = &Log{Nodes: old.Nodes, Kinds: old.Kinds}, nil
	r.rows.restart(old, r.Log, first)
	r.Initial = len(r.Log.Changes)
	for _, x := range old.Records[first:] {
		r.move(old, &x)
		x.Cause -= min(x.Cause, uint32(first))
		r.append(x)
	}
	for n := range r.queues {
		for i := range r.queues[n].waiting {
			r.move(old, &r.queues[n].waiting[i])
		}
	}
	return first
}

// move gives a record the numbers that its texts have in the new log.
func (r *Reader) move(old *Log, x *Record) {
	for _, v := range [...]*Value{&x.Value, &x.VValue, &x.Note} {
		*v = r.Log.Names.OfBytes(old.Names.Bytes(*v))
	}
	x.State = r.stateOf([]byte(old.StateText(x.State)))
}

// shortDigest cuts what a node shows of a command whose text it keeps to itself: the digest and the
// length, as 8f1c2b3a4d5e6f70/12.
func shortDigest(text []byte) []byte {
	i := 0
	for i < len(text) && (isDigit(text[i]) || 'a' <= text[i] && text[i] <= 'f') {
		i++
	}
	if i <= digestLetters || i == len(text) || text[i] != '/' ||
		integer(text[i+1:], -1) < 0 {
		return text
	}
	return text[:digestLetters]
}

// thinner keeps a part of what a busy cluster does: one command in `every`, with all events and
// messages about it.
type thinner struct {
	every  int64
	told   int64 // what the log says of it
	nodes  int64 // what the nodes themselves tell of
	judged int64 // the second for which it was decided last
	rates  [MaxNodes]rate
}

// rate counts the events of a node in the current second and the last one.
type rate struct {
	second    int64
	now, last int
	every     int64 // the part of its commands of which the node tells
}

const second = 1_000_000

// keeps reports whether an event is kept.
func (r *Reader) keeps(l *line, n Node) bool {
	if r.Whole {
		return true
	}
	t := &r.thinner
	if c := &t.rates[n]; l.every != c.every {
		c.every, t.nodes = l.every, 1
		for i := range t.rates {
			t.nodes = max(t.nodes, t.rates[i].every)
		}
	}
	turn := l.slot
	if l.round != NoNumber {
		turn = l.round
	}
	if turn >= 0 && isOfCommand(l) {
		if part := max(t.every, t.nodes, 1); (turn+part-1)/part*part >= turn+l.slots {
			return false
		}
	}
	if r.Most > 0 {
		t.count(l.at/second, n, r.Most)
	}
	return true
}

// isOfCommand reports whether an event is one of many of its kind: those that are about leading are
// few, and all are kept.
func isOfCommand(l *line) bool {
	switch l.kind {
	case Accept, Chosen, Execute:
		return true
	case Send, Deliver:
		name := string(l.message)
		return name != "prepare" && name != "promise" && name != "nack"
	}
	return false
}

func (t *thinner) count(now int64, n Node, most int) {
	c := &t.rates[n]
	if now != c.second {
		c.second, c.last, c.now = now, c.now, 0
	}
	c.now++
	if now <= t.judged {
		return
	}
	t.judged = now
	all := 0
	for i := range t.rates {
		if c := &t.rates[i]; c.second >= now-1 {
			all += c.last
		}
	}
	for t.every = max(t.every, 1); all > most; all /= 2 {
		t.every *= 2
	}
	if t.every > 1 && all*4 < most {
		t.every /= 2
	}
}

// tellPart appends a note when another part of the commands is kept than before.
func (r *Reader) tellPart(at int64) {
	part := max(r.every, r.nodes, 1)
	if part == max(r.told, 1) {
		return
	}
	r.told = part
	x := New(Note, NoNode)
	x.At, x.Note = at, r.Log.Names.Of(PartText(part))
	r.append(x)
}

// PartText is the note which says that a log goes on with one command in so many.
func PartText(part int64) string {
	if part > 1 {
		return "1 of " + strconv.FormatInt(part, 10) + " commands is drawn from here on"
	}
	return "all commands are drawn from here on"
}

// Part returns which part of the commands is kept now: one in so many.
func (r *Reader) Part() int64 { return max(r.told, 1) }
