package scene

import (
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// command returns a command as its client wrote it, such as put(x,1). It strips the client's name
// and the number that the trace adds to make a repeated command unique, as in C1:put(x,1)#7.
func (t *Timeline) command(v trace.Value) string {
	text := t.log.Names.Text(v)
	for _, name := range t.log.Nodes {
		if rest, ok := strings.CutPrefix(text, name+":"); ok {
			text, _, _ = strings.Cut(rest, "#")
			break
		}
	}
	return text
}

// arguments returns the arguments of a command, if it has that name.
func (t *Timeline) arguments(v trace.Value, name string) (string, bool) {
	rest, ok := strings.CutPrefix(t.command(v), name+"(")
	return strings.TrimSuffix(rest, ")"), ok
}

// readKey returns the key that a command reads, if it is a read.
func (t *Timeline) readKey(v trace.Value) (string, bool) { return t.arguments(v, "get") }

// shortValue returns the short form of a value, such as x=1 for put(x,1).
func (t *Timeline) shortValue(v trace.Value) string {
	if t.realCluster {
		return strings.TrimPrefix(t.log.Names.Text(v), "put ")
	}
	if args, ok := t.arguments(v, "put"); ok {
		return strings.Replace(args, ",", "=", 1)
	}
	return t.command(v)
}

// commandText returns a command as a request: "write x=1" or "read x".
func (t *Timeline) commandText(v trace.Value) string {
	if key, ok := t.readKey(v); ok {
		return "read " + key
	}
	if _, ok := t.arguments(v, "put"); ok {
		return "write " + t.shortValue(v)
	}
	return t.command(v)
}

// answerText returns the answer that a record carries.
func (t *Timeline) answerText(r *trace.Record) string {
	answer := t.log.Names.Text(r.VValue)
	key, reads := t.readKey(r.Value)
	switch {
	case !reads:
		return answer
	case answer == "nothing":
		return key + " is not set"
	}
	return key + " is " + answer
}

// longestLabel is the number of bytes above which a message's label leaves out its value.
const longestLabel = 24

// label returns the text on a message.
func (t *Timeline) label(s *state, r *trace.Record) string {
	kind, rest, entry := t.kindOf(r), t.shortValue(r.Value), t.firstEntryIn(s, r)
	switch {
	case t.isHeartbeat(r):
		return "heartbeat"
	case t.kindOfEntry(entry) == membersEntry:
		return kind + " " + t.cellText(entry)
	case t.kindOfEntry(entry) == noOpEntry:
		return kind + " no-op"
	case t.realCluster: // the page shortens long keys and values
		return strings.TrimSpace(kind + " " + rest)
	case kind == "request":
		return t.commandText(r.Value)
	case kind == "reply" && r.VValue != 0:
		return t.answerText(r)
	case kind == "prepare":
		rest = ballotText(r.Ballot)
	}
	if rest == "" || len(kind)+len(rest) >= longestLabel {
		return kind
	}
	return kind + " " + rest
}

func ballotText(ballot int64) string { return string(trace.AppendBallot(nil, ballot)) }
