package trace

// A Reader makes a log of lines of JSON that came from outside, in pieces of any size. There are
// two kinds, and the first event tells which it is:
//
// A log that [Log.AppendJSON] wrote has times since its beginning. Its events stay in their order,
// and writing the log gives the same lines.
//
// Nodes have their clocks' time, in microseconds since 1970, and each tells only what it did
// itself. Their events are put into one order by [Reader.Merge]; merge.go says how.
//
// A line without a kind of event is passed over, and one that is no JSON is counted.
type Reader struct {
	Log     *Log
	Initial int  // how many changes of the log are older than its first record
	Skipped int  // lines that could not be read
	Beats   bool // events of nodes hold heartbeats, too
	// Most is how many events a second of a busy cluster are kept, 0: all. One command in a power
	// of two is kept then, with all that happens to it; the log says which part.
	Most int
	// Whole says that each node's events come once, and all before the first Merge. Then none is
	// left out for being older than another node's first, or of a command that another left out.
	Whole bool

	rest    []byte // of a line whose end did not come yet
	dropped bool   // the line is too long, and its end is to be found
	begun   bool
	parts   bool // a ballot has three parts
	merger
	numbers []int64 // by record: the number that its line had
	rows    cells
	states  map[string]History
}

const (
	// maxLine bounds a line, far above what a node or a run writes.
	maxLine = 1 << 20
	// maxRecords bounds the memory of a log from outside.
	maxRecords = 1 << 20
	// fromClock is the earliest time that is taken for one since 1970: a run does not last 3 years.
	fromClock = 1e14
	// maxKinds is how many kinds of messages a Record can tell apart.
	maxKinds = 254
)

// NewReader returns a Reader with an empty log. The nodes that are named have lifelines in this
// order, whether anything happens there or not.
func NewReader(nodes ...string) *Reader {
	r := &Reader{Log: &Log{}}
	r.rows.empty()
	for _, name := range nodes {
		r.node([]byte(name))
	}
	return r
}

// Take reads the next piece of text.
func (r *Reader) Take(text []byte) {
	start := 0
	for i, c := range text {
		if c != '\n' {
			continue
		}
		if !r.dropped {
			piece := text[start:i]
			if len(r.rest) > 0 {
				r.rest = append(r.rest, piece...)
				piece = r.rest
			}
			r.line(piece)
		}
		r.rest, r.dropped, start = r.rest[:0], false, i+1
	}
	if r.dropped {
		return
	}
	if r.rest = append(r.rest, text[start:]...); len(r.rest) > maxLine {
		r.rest, r.dropped = r.rest[:0], true
		r.Skipped++
	}
}

// Finish reads a last line without an end, and puts all that waits into the log. The nodes of a
// file stand in the order of a table then: those of one letter together, by their numbers.
func (r *Reader) Finish() {
	if len(r.rest) > 0 {
		r.line(r.rest)
		r.rest = r.rest[:0]
	}
	r.Merge(0)
	r.sortNodes()
}

// FromNodes reports whether the events are those of nodes that ship, and not of a run.
func (r *Reader) FromNodes() bool { return r.clocked || r.parts }

func (r *Reader) line(text []byte) {
	const mark = "\ufeff" // with which some editors begin a file
	if len(text) >= len(mark) && string(text[:len(mark)]) == mark {
		text = text[len(mark):]
	}
	var l line
	p := parser{text: text}
	if p.next() == 0 {
		return
	}
	if !l.parse(text) {
		r.Skipped++
		return
	}
	if l.kind == None {
		return
	}
	if !r.begun {
		r.begun, r.clocked = true, l.at >= fromClock
	}
	if r.clocked {
		r.hear(&l)
	} else if len(r.Log.Records) < maxRecords {
		record := r.record(&l)
		record.Cause = r.causeOf(l.cause)
		r.append(record)
		r.numbers = append(r.numbers, l.number)
	} else {
		r.Skipped++
	}
}

// record makes a record of a line, without its cause.
func (r *Reader) record(l *line) Record {
	x := New(l.kind, r.node(l.node))
	names := &r.Log.Names
	x.At, x.Ballot, x.VBallot, x.Slot = l.at, l.ballot, l.vballot, l.slot
	if _, parts := OwnerOf(l.ballot); parts {
		r.parts = true
	}
	x.Message, x.Line = uint32(l.id), uint32(l.place)
	x.Value, x.VValue = names.OfBytes(l.value), names.OfBytes(l.vvalue)
	x.Note, x.State = names.OfBytes(l.note), r.stateOf(l.state)
	x.From, x.To, x.Type = r.node(l.from), r.node(l.to), r.messageKind(l.message)
	return x
}

// node returns the node of a name, which gets a lifeline if it is new.
func (r *Reader) node(name []byte) Node {
	if len(name) == 0 {
		return NoNode
	}
	for n, known := range r.Log.Nodes {
		if known == string(name) {
			return Node(n)
		}
	}
	if len(r.Log.Nodes) == MaxNodes {
		return NoNode
	}
	r.Log.Nodes = append(r.Log.Nodes, string(name))
	return Node(len(r.Log.Nodes) - 1)
}

// messageKind returns the type of a record for a kind of message.
func (r *Reader) messageKind(name []byte) uint8 {
	if len(name) == 0 {
		return 0
	}
	for k, known := range r.Log.Kinds {
		if known == string(name) {
			return uint8(k + 1)
		}
	}
	if len(r.Log.Kinds) == maxKinds {
		return 0
	}
	r.Log.Kinds = append(r.Log.Kinds, string(name))
	return uint8(len(r.Log.Kinds))
}

// stateOf returns the history whose text is this. A state that goes on from one that is known is
// that one and a command, which tells whose command it is; any other one stands for itself.
func (r *Reader) stateOf(text []byte) History {
	if len(text) == 0 {
		return 0
	}
	if h, ok := r.states[string(text)]; ok {
		return h
	}
	all := &r.Log.Histories
	before, command := History(0), text
	for i, tries := len(text)-1, 0; i > 0 && tries < shownHistory; i-- {
		if text[i] != ' ' {
			continue
		}
		tries++
		h, ok := r.states[string(text[:i])]
		if ok && all.Len(h) < shownHistory && i+1 < len(text) {
			before, command = h, text[i+1:]
			break
		}
	}
	h := all.Then(before, r.Log.Names.OfBytes(command))
	if r.states == nil {
		r.states = make(map[string]History)
	}
	r.states[string(text)] = h
	return h
}

// causeOf returns what a record says of the event that had this number; 0 if it was left out.
func (r *Reader) causeOf(number int64) uint32 {
	lo, hi := 0, len(r.numbers)
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		if r.numbers[mid] < number {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	if lo < len(r.numbers) && r.numbers[lo] == number {
		return uint32(lo) + 1
	}
	return 0
}

// append adds a record, and what it changes in the table of state.
func (r *Reader) append(x Record) int {
	i := r.Log.Append(x)
	r.rows.follow(r.Log, i)
	return i
}

// sortNodes puts S2 behind S1, and A1 behind P2, wherever they came first.
func (r *Reader) sortNodes() {
	l := r.Log
	order := make([]int, len(l.Nodes)) // the nodes, as they are to stand
	for i := range order {
		k := i
		for ; k > 0 && l.before(i, order[k-1]); k-- {
			order[k] = order[k-1]
		}
		order[k] = i
	}
	places, names := make([]Node, len(order)), make([]string, len(order))
	for at, n := range order {
		places[n], names[at] = Node(at), l.Nodes[n]
	}
	l.Nodes = names
	for i := range l.Records {
		x := &l.Records[i]
		for _, n := range [...]*Node{&x.Node, &x.From, &x.To} {
			if int(*n) < len(places) {
				*n = places[*n]
			}
		}
	}
	for i := range l.Changes {
		l.Changes[i].Node = places[l.Changes[i].Node]
	}
}

// before reports whether node a stands above node b, which came earlier.
func (l *Log) before(a, b int) bool {
	letters, number := split(l.Nodes[a])
	others, than := split(l.Nodes[b])
	if letters == others {
		return number < than
	}
	for n := range b { // a belongs to those that came with its letter first
		if first, _ := split(l.Nodes[n]); first == letters {
			return true
		}
	}
	return false
}

// split divides the name of a node into letters and a number.
func split(name string) (string, int64) {
	end := len(name)
	for end > 0 && isDigit(name[end-1]) {
		end--
	}
	return name[:end], integer([]byte(name[end:]), 0)
}
