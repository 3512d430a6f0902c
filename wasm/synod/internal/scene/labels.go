package scene

import (
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// clientCommandText returns a command as its client wrote it, such as put(x,1). It strips the
// client's name and the number that the trace adds to make a repeated command unique, as in
// C1:put(x,1)#7.
func (t *Timeline) clientCommandText(v trace.Value) string {
	return t.withoutClientName(t.trace.Names.Text(v))
}

func (t *Timeline) withoutClientName(text string) string {
	for _, name := range t.trace.Nodes {
		if rest, ok := strings.CutPrefix(text, name+":"); ok {
			text, _, _ = strings.Cut(rest, "#")
			break
		}
	}
	return text
}

// commandArguments returns the arguments of a command, if it has that name.
func (t *Timeline) commandArguments(v trace.Value, name string) (string, bool) {
	rest, ok := strings.CutPrefix(t.clientCommandText(v), name+"(")
	return strings.TrimSuffix(rest, ")"), ok
}

// keyReadByCommand returns the key that a command reads, if it is a read.
func (t *Timeline) keyReadByCommand(v trace.Value) (string, bool) {
	return t.commandArguments(v, "get")
}

// shortValueText returns the short form of a value, such as x=1 for put(x,1).
func (t *Timeline) shortValueText(v trace.Value) string {
	if t.realCluster {
		return strings.TrimPrefix(t.trace.Names.Text(v), "put ")
	}
	return t.ShortenCommand(t.trace.Names.Text(v))
}

// ShortenCommand returns the short form of the text of a value, such as x=1 for put(x,1).
func (t *Timeline) ShortenCommand(text string) string {
	text = t.withoutClientName(text)
	if args, ok := strings.CutPrefix(text, "put("); ok {
		return strings.Replace(strings.TrimSuffix(args, ")"), ",", "=", 1)
	}
	return text
}

// commandInWords returns a command as a request: "write x=1" or "read x".
func (t *Timeline) commandInWords(v trace.Value) string {
	if key, ok := t.keyReadByCommand(v); ok {
		return "read " + key
	}
	if _, ok := t.commandArguments(v, "put"); ok {
		return "write " + t.shortValueText(v)
	}
	return t.clientCommandText(v)
}

// replyText returns the answer that a record carries.
func (t *Timeline) replyText(r *trace.Record) string {
	answer := t.trace.Names.Text(r.VValue)
	key, reads := t.keyReadByCommand(r.Value)
	switch {
	case !reads:
		return answer
	case answer == "nothing":
		return key + " is not set"
	}
	return key + " is " + answer
}

// maxMessageLabelBytes is the number of bytes above which a message's label leaves out its value.
const maxMessageLabelBytes = 24

// messageLabel returns the text on a message.
func (t *Timeline) messageLabel(s *clusterState, r *trace.Record) string {
	kind := t.messageKind(r)
	rest := t.shortValueText(r.Value)
	entry := t.firstEntryInMessage(s, r)
	switch {
	case t.isHeartbeat(r):
		return "heartbeat"
	case t.kindOfEntry(entry) == entryKindReconfig:
		return kind + " " + t.entryLabel(entry)
	case t.kindOfEntry(entry) == entryKindNoOp:
		return kind + " no-op"
	case t.realCluster: // the page shortens long keys and values
		return strings.TrimSpace(kind + " " + rest)
	case kind == "request":
		return t.commandInWords(r.Value)
	case kind == "reply" && r.VValue != 0:
		return t.replyText(r)
	case kind == "prepare":
		rest = ballotText(r.Ballot)
	}
	if rest == "" || len(kind)+len(rest) >= maxMessageLabelBytes {
		return kind
	}
	return kind + " " + rest
}

func ballotText(ballot int64) string { return string(trace.AppendBallot(nil, ballot)) }
