package trace

// A Reader builds a log from untrusted lines of JSON, which may arrive in pieces of any size. It
// accepts two kinds of input, and uses the first event to distinguish them:
//
//   - A log written by [Log.AppendJSON] has times relative to its start. Its events keep their
//     order, and writing the log again reproduces the same lines.
//   - Live nodes report wall-clock times, in microseconds since 1970, and each node reports only
//     its own events. [Reader.Merge] puts these events into a single order, as described in
//     merge.go.
//
// Lines without an event kind are ignored. Lines that cannot be parsed are counted in Skipped.
type Reader struct {
	Log     *Log
	Initial int  // number of entries in Log.Changes that precede the first record
	Skipped int  // lines that could not be read
	Beats   bool // keep the heartbeat messages of live nodes
	// Most is the maximum number of events per second to keep from a busy cluster; 0 keeps all.
	// Above that rate, the reader keeps only every 2nd, 4th, 8th, … command, with all of its
	// events. It announces each new sampling interval in the log.
	Most int
	// Whole declares that the input is complete: each node's events arrive exactly once, and all
	// before the first Merge. The reader then keeps two kinds of events that it would otherwise
	// drop: those that precede another node's first event, and those of commands that another node
	// left out by sampling.
	Whole bool

	partialLine        []byte // the start of an incomplete line
	skippingLine       bool   // the current line is too long and is being skipped
	sawFirstEvent      bool
	sawThreePartBallot bool // a ballot of the form round.incarnation.node was seen
	streamMerger
	inputSeqByRecord []int64 // by record: the "event" field of its line
	nodeStates       nodeStateTables
	historyByText    map[string]History
}

const (
	// maxLineBytes is the maximum length of a line in bytes. Nodes and simulated runs write far
	// shorter lines.
	maxLineBytes = 1 << 20
	// maxRecords limits the number of records, so that untrusted input cannot exhaust memory.
	maxRecords = 1 << 20
	// minWallClockMicros is the smallest time that is interpreted as microseconds since 1970. It is
	// about 3 years, longer than any simulated run.
	minWallClockMicros = 1e14
	// maxMessageKinds is the maximum number of message kinds that Record.Type can represent.
	maxMessageKinds = 254
)

// NewReader returns a Reader with an empty log. The given nodes are added to the log in this order,
// so they appear in a diagram even if they have no events.
func NewReader(nodes ...string) *Reader {
	r := &Reader{Log: &Log{}}
	r.nodeStates.reset()
	for _, name := range nodes {
		r.internNode([]byte(name))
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

		if !r.skippingLine {
			piece := text[start:i]
			if len(r.partialLine) > 0 {
				r.partialLine = append(r.partialLine, piece...)
				piece = r.partialLine
			}
			r.readLine(piece)
		}

		r.partialLine = r.partialLine[:0]
		r.skippingLine = false
		start = i + 1
	}

	if r.skippingLine {
		return
	}
	r.partialLine = append(r.partialLine, text[start:]...)
	if len(r.partialLine) > maxLineBytes {
		r.partialLine = r.partialLine[:0]
		r.skippingLine = true
		r.Skipped++
	}
}

// Finish reads a final unterminated line, if any, and merges all queued events into the log. It
// then sorts the nodes, grouping them by the letters of their names and ordering each group by
// number.
func (r *Reader) Finish() {
	if len(r.partialLine) > 0 {
		r.readLine(r.partialLine)
		r.partialLine = r.partialLine[:0]
	}
	r.Merge(0)
	r.sortNodes()
}

// FromNodes reports whether the events come from production nodes rather than from a simulated
// textbook protocol.
func (r *Reader) FromNodes() bool { return r.usesWallClock || r.sawThreePartBallot }

func (r *Reader) readLine(text []byte) {
	// Files that were joined keep their byte order marks, and a decoder removes only the first.
	const mark = "\ufeff"
	if len(text) >= len(mark) && string(text[:len(mark)]) == mark {
		text = text[len(mark):]
	}

	var l jsonEvent
	p := jsonScanner{text: text}
	if p.peek() == 0 {
		return
	}
	if !l.parse(text) {
		r.Skipped++
		return
	}
	if l.kind == None {
		return
	}

	if !r.sawFirstEvent {
		r.sawFirstEvent = true
		r.usesWallClock = l.timeMicros >= minWallClockMicros
	}

	if r.usesWallClock {
		r.queueReportedEvent(&l)
	} else if len(r.Log.Records) < maxRecords {
		record := r.recordFromJSON(&l)
		record.Cause = r.findCausingEvent(l.causeSeq)
		r.appendRecord(record)
		r.inputSeqByRecord = append(r.inputSeqByRecord, l.seq)
	} else {
		r.Skipped++
	}
}

// recordFromJSON makes a record of a line, without its cause.
func (r *Reader) recordFromJSON(l *jsonEvent) Record {
	x := New(l.kind, r.internNode(l.node))
	names := &r.Log.Names
	x.At = l.timeMicros
	x.Ballot = l.ballot
	x.VBallot = l.acceptedBallot
	x.Slot = l.slot
	if _, parts := OwnerOf(l.ballot); parts {
		r.sawThreePartBallot = true
	}
	x.Message = uint32(l.messageID)
	x.Line = uint32(l.sourceLine)
	x.Value = names.OfBytes(l.value)
	x.VValue = names.OfBytes(l.acceptedValue)
	x.Note = r.internNote(l)
	x.State = r.internCommandHistory(l.history)
	x.From, x.To = r.internNode(l.from), r.internNode(l.to)
	x.Type = r.internMessageKind(l.messageKind)
	return x
}

// internNote returns the note of a line. A fact gets today's words, whichever the line has.
func (r *Reader) internNote(l *jsonEvent) Value {
	fact := l.fact
	if fact.Kind == NoFact {
		fact = factOfStoredNote(l.note)
	}
	if fact.Kind == NoFact || len(l.node) == 0 {
		return r.Log.Names.OfBytes(l.note)
	}
	return r.Log.Names.OfFact(fact)
}

// internNode returns the node with the given name, adding it to the log if it is new. It returns
// NoNode if the name is empty or the log already has MaxNodes nodes.
func (r *Reader) internNode(name []byte) Node {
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

// internMessageKind returns the Record.Type for a kind of message, adding the kind if it is new.
func (r *Reader) internMessageKind(name []byte) uint8 {
	if len(name) == 0 {
		return 0
	}
	for k, known := range r.Log.Kinds {
		if known == string(name) {
			return uint8(k + 1)
		}
	}
	if len(r.Log.Kinds) == maxMessageKinds {
		return 0
	}
	r.Log.Kinds = append(r.Log.Kinds, string(name))
	return uint8(len(r.Log.Kinds))
}

// internCommandHistory converts a state, given as a space-separated list of executed commands, to a
// History. If the text extends a state that was seen before, the rest of the text counts as one
// more command. That lets a diagram identify the client that issued the command. Otherwise the
// whole text is treated as a single command.
func (r *Reader) internCommandHistory(text []byte) History {
	if len(text) == 0 {
		return 0
	}
	if h, ok := r.historyByText[string(text)]; ok {
		return h
	}

	all := &r.Log.Histories
	before := History(0)
	command := text
	for i, tries := len(text)-1, 0; i > 0 && tries < maxShownCommands; i-- {
		if text[i] != ' ' {
			continue
		}
		tries++
		h, ok := r.historyByText[string(text[:i])]
		if ok && all.Len(h) < maxShownCommands && i+1 < len(text) {
			before = h
			command = text[i+1:]
			break
		}
	}

	h := all.Then(before, r.Log.Names.OfBytes(command))
	if r.historyByText == nil {
		r.historyByText = make(map[string]History)
	}
	r.historyByText[string(text)] = h
	return h
}

// findCausingEvent returns the Record.Cause that refers to the event with the given number, or 0 if
// that event is not in the log.
func (r *Reader) findCausingEvent(number int64) uint32 {
	lo, hi := 0, len(r.inputSeqByRecord)
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		if r.inputSeqByRecord[mid] < number {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	if lo < len(r.inputSeqByRecord) && r.inputSeqByRecord[lo] == number {
		return uint32(lo) + 1
	}
	return 0
}

// appendRecord adds a record and the state table changes that it implies.
func (r *Reader) appendRecord(x Record) int {
	i := r.Log.Append(x)
	r.nodeStates.applyRecord(r.Log, i)
	return i
}

// sortNodes groups the nodes by the letters of their names, in order of first appearance, and sorts
// each group by number. For example, P2, A1, P1 becomes P1, P2, A1.
func (r *Reader) sortNodes() {
	l := r.Log
	order := make([]int, len(l.Nodes)) // old node indexes, in the new order
	for i := range order {
		k := i
		for ; k > 0 && l.nodeLess(i, order[k-1]); k-- {
			order[k] = order[k-1]
		}
		order[k] = i
	}

	places := make([]Node, len(order))
	names := make([]string, len(order))
	for at, n := range order {
		places[n] = Node(at)
		names[at] = l.Nodes[n]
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

// nodeLess reports whether node a sorts before node b, which appeared earlier in the input.
func (l *Log) nodeLess(a, b int) bool {
	letters, number := splitNodeName(l.Nodes[a])
	others, than := splitNodeName(l.Nodes[b])
	if letters == others {
		return number < than
	}
	for n := range b { // a goes first if its group appeared before b
		if first, _ := splitNodeName(l.Nodes[n]); first == letters {
			return true
		}
	}
	return false
}

// splitNodeName divides the name of a node into letters and a number.
func splitNodeName(name string) (string, int64) {
	end := len(name)
	for end > 0 && isDigit(name[end-1]) {
		end--
	}
	return name[:end], parseInteger([]byte(name[end:]), 0)
}
