package trace

import "strconv"

// maxShownCommands is the maximum number of commands that StateText writes out.
const maxShownCommands = 16

// AppendJSON appends record i as one line of JSON, with its newline. It leaves out absent fields;
// the order of fields is fixed:
//
//	{"event":3,"at":1000,"node":"S1","kind":"send","id":1,"from":"S1","to":"S2",
//	 "message":"accept","ballot":1,"vballot":0,"slot":1,"value":"m1","vvalue":"m0",
//	 "state":"m1 m2","note":"…","fact":"disk-keeps","amount":1,"total":3,"cause":2,"line":7}
func (l *Log) AppendJSON(dst []byte, i int) []byte {
	r := &l.Records[i]
	dst = l.appendEventJSON(dst, i, r, l.Fact(r))
	dst = appendNumberField(dst, `,"line":`, int64(r.Line), r.Line != 0)
	return append(dst, '}', '\n')
}

// appendEventJSON appends the JSON of event i without its "line" field and closing brace. It runs
// for every event that is hashed, so it appends constant keys, which is faster than a JSONWriter.
func (l *Log) appendEventJSON(dst []byte, i int, r *Record, fact Fact) []byte {
	dst = append(dst, `{"event":`...)
	dst = strconv.AppendInt(dst, int64(i), 10)
	dst = append(dst, `,"at":`...)
	dst = strconv.AppendInt(dst, r.At, 10)
	dst = l.appendNodeField(dst, `,"node":`, r.Node)
	dst = append(dst, `,"kind":"`...)
	dst = append(dst, r.Kind.String()...)
	dst = append(dst, '"')

	dst = appendNumberField(dst, `,"id":`, int64(r.Message), r.Message != 0)
	dst = l.appendNodeField(dst, `,"from":`, r.From)
	dst = l.appendNodeField(dst, `,"to":`, r.To)
	if r.Type != 0 && int(r.Type) <= len(l.Kinds) {
		dst = append(dst, `,"message":`...)
		dst = AppendString(dst, l.Kinds[r.Type-1])
	}

	dst = appendBallotField(dst, `,"ballot":`, r.Ballot)
	dst = appendBallotField(dst, `,"vballot":`, r.VBallot)
	dst = appendNumberField(dst, `,"slot":`, r.Slot, r.Slot != NoNumber)
	dst = l.appendTextField(dst, `,"value":`, r.Value)
	dst = l.appendTextField(dst, `,"vvalue":`, r.VValue)

	if r.State != 0 {
		dst = append(dst, `,"state":`...)
		dst = AppendString(dst, l.StateText(r.State))
	}
	dst = l.appendTextField(dst, `,"note":`, r.Note)
	if fact.Kind != NoFact {
		dst = AppendString(append(dst, `,"fact":`...), factKindNames[fact.Kind])
		dst = appendNumberField(dst, `,"amount":`, fact.Amount, fact.Amount != 0)
		dst = appendNumberField(dst, `,"total":`, fact.Total, fact.Total != 0)
	}
	return appendNumberField(dst, `,"cause":`, int64(r.Cause)-1, r.Cause != 0)
}

// StateText returns the commands of h in order, separated by spaces. In a long sequence, the
// earliest commands are replaced by their count.
func (l *Log) StateText(h History) string { return l.StateTextWith(h, nil) }

// StateTextWith is like StateText, but passes each command through shorten, unless that is nil.
func (l *Log) StateTextWith(h History, shorten func(string) string) string {
	var buf [maxShownCommands]Value
	n := int(l.Histories.Len(h))
	shown := buf[:min(n, maxShownCommands)]
	for i := len(shown) - 1; i >= 0; i-- {
		shown[i], h = l.Histories.Last(h)
	}
	var text []byte
	if n > maxShownCommands {
		text = append(append(text, "("...), strconv.Itoa(n-maxShownCommands)+" more) "...)
	}
	for i, v := range shown {
		if i > 0 {
			text = append(text, ' ')
		}
		if shorten == nil {
			text = append(text, l.Names.Bytes(v)...)
		} else {
			text = append(text, shorten(l.Names.Text(v))...)
		}
	}
	return string(text)
}

// Hash returns a hash of what happened in the run. It is the FNV-1a hash of the lines of AppendJSON
// without the following fields, so that neither a rewording nor a new comment changes it:
//
//   - "line";
//   - the "note" of a fact, and that of a Note without a node;
//   - the "value" of a Violation, and that of the notes Violates and Alarm.
func (l *Log) Hash() uint64 {
	h := NewHash()
	var line []byte
	for i, r := range l.Records {
		fact := l.Fact(&r)
		note := l.Names.Bytes(r.Note)
		switch {
		case fact.Kind != NoFact, r.Kind == Note && r.Node == NoNode:
			r.Note = 0
		case r.Kind == Violation, r.Kind == Note && (string(note) == Violates || string(note) == Alarm):
			r.Value = 0
		}
		line = append(l.appendEventJSON(line[:0], i, &r, fact), '}', '\n')
		h.Write(line)
	}
	return uint64(h)
}

// Hash is a running FNV-1a hash of 64 bits.
type Hash uint64

// NewHash returns the hash of no bytes.
func NewHash() Hash { return 14695981039346656037 }

// Write adds p.
func (h *Hash) Write(p []byte) {
	x := uint64(*h)
	for _, b := range p {
		x = (x ^ uint64(b)) * 1099511628211
	}
	*h = Hash(x)
}

func (l *Log) appendNodeField(dst []byte, key string, n Node) []byte {
	if int(n) >= len(l.Nodes) {
		return dst
	}
	return AppendString(append(dst, key...), l.Nodes[n])
}

func (l *Log) appendTextField(dst []byte, key string, v Value) []byte {
	if v == 0 {
		return dst
	}
	return AppendString(append(dst, key...), l.Names.Text(v))
}

// appendBallotField appends a JSON field that holds a proposal number. A ballot of the form
// round.incarnation.node is written as a string.
func appendBallotField(dst []byte, key string, n int64) []byte {
	if _, parts := OwnerOf(n); !parts {
		return appendNumberField(dst, key, n, n != NoNumber)
	}
	dst = append(append(dst, key...), '"')
	return append(AppendBallot(dst, n), '"')
}

func appendNumberField(dst []byte, key string, n int64, there bool) []byte {
	if !there {
		return dst
	}
	return strconv.AppendInt(append(dst, key...), n, 10)
}
