package check

import "github.com/synodlab/synod/core/trace"

// issuedCommand is a value that a client or a proposer issued.
type issuedCommand struct {
	value         trace.Value
	issuers       Set   // the nodes that issued it
	issueEvent    int32 // index of the record that first issued it
	issuedAt      int64
	minHistoryLen int32 // longest command sequence in any reply before it was issued
	observedLen   int32 // its first answer reflects at least this many executed commands
	chosen        bool  // it was chosen or learned
	answered      bool  // a client received a reply to it
	lockGranted   bool  // its reply granted the lock
	replyEvent    int32 // index of the record of its first answer
	replyAt       int64 // time of its first answer
	chosenAt      int64 // time when it was first chosen or learned
}

// commandTable holds all issued commands, indexed by value.
type commandTable struct {
	list    []issuedCommand
	byValue []int32 // the command's number in list, plus 1
}

// get returns the command v, or nil if no node issued it. The pointer is valid until the next call
// of issue.
func (t *commandTable) get(v trace.Value) *issuedCommand {
	if int(v) >= len(t.byValue) || t.byValue[v] == 0 {
		return nil
	}
	return &t.list[t.byValue[v]-1]
}

// recordIssued records that node r.Node issues the command r.Value. floor is the length of the
// longest sequence of executed commands that any reply has shown to a client so far.
func (t *commandTable) recordIssued(i int, r *trace.Record, floor int) {
	if r.Value == 0 {
		return
	}
	if c := t.get(r.Value); c != nil {
		c.issuers = c.issuers.With(r.Node)
		return
	}
	t.list = append(t.list, issuedCommand{
		value:         r.Value,
		issuers:       SetOf(r.Node),
		issueEvent:    int32(i),
		issuedAt:      r.At,
		minHistoryLen: int32(floor),
	})
	*growToIndex(&t.byValue, int(r.Value)) = int32(len(t.list))
}

// noteChosen records the time at which v was first chosen or learned.
func (t *commandTable) noteChosen(v trace.Value, at int64) {
	if c := t.get(v); c != nil && !c.chosen {
		c.chosen = true
		c.chosenAt = at
	}
}

func (t *commandTable) reset() {
	t.list = t.list[:0]
	t.byValue = t.byValue[:0]
}

func (t *commandTable) copyFrom(o *commandTable) {
	t.list, t.byValue = cloneSliceInto(t.list, o.list), cloneSliceInto(t.byValue, o.byValue)
}

// recordFirstReplyToCommand records the time at which a client first receives a reply to c.
func (j *Judge) recordFirstReplyToCommand(i int, r *trace.Record, c *issuedCommand) {
	if c != nil && !c.answered {
		c.answered = true
		c.replyEvent = int32(i)
		c.replyAt = r.At
	}
}

// Latency returns the time, in microseconds, from when v was issued until a client first received a
// reply. If there was no reply, it measures until v was chosen or learned.
func (j *Judge) Latency(v trace.Value) (us int64, ok bool) {
	c := j.commands.get(v)
	switch {
	case c == nil:
		return 0, false
	case c.answered:
		return c.replyAt - c.issuedAt, true
	case c.chosen:
		return c.chosenAt - c.issuedAt, true
	}
	return 0, false
}
