package check

import "github.com/synodlab/synod/core/trace"

// issuedCommand is a value that a client or a proposer issued.
type issuedCommand struct {
	value         trace.Value
	issuers       Set   // the nodes that issued it
	issueEvent    int32 // index of the record that first issued it
	issuedAt      int64
	minHistoryLen int32 // longest command sequence in any reply before it was issued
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
func (s *commandTable) get(v trace.Value) *issuedCommand {
	if int(v) >= len(s.byValue) || s.byValue[v] == 0 {
		return nil
	}
	return &s.list[s.byValue[v]-1]
}

// recordIssued records that node r.Node issues the command r.Value. floor is the length of the
// longest sequence of executed commands that any reply has shown to a client so far.
func (s *commandTable) recordIssued(i int, r *trace.Record, floor int) {
	if r.Value == 0 {
		return
	}
	if c := s.get(r.Value); c != nil {
		c.issuers = c.issuers.With(r.Node)
		return
	}
	s.list = append(s.list, issuedCommand{value: r.Value, issuers: SetOf(r.Node),
		issueEvent: int32(i), issuedAt: r.At, minHistoryLen: int32(floor)})
	*growToIndex(&s.byValue, int(r.Value)) = int32(len(s.list))
}

// noteChosen records the time at which v was first chosen or learned.
func (s *commandTable) noteChosen(v trace.Value, at int64) {
	if c := s.get(v); c != nil && !c.chosen {
		c.chosen, c.chosenAt = true, at
	}
}

func (s *commandTable) reset() { s.list, s.byValue = s.list[:0], s.byValue[:0] }

func (s *commandTable) copyFrom(o *commandTable) {
	s.list, s.byValue = cloneSliceInto(s.list, o.list), cloneSliceInto(s.byValue, o.byValue)
}

// recordFirstReplyToCommand records the time at which a client first receives a reply to c.
func (j *Judge) recordFirstReplyToCommand(i int, r *trace.Record, c *issuedCommand) {
	if c != nil && !c.answered {
		c.answered, c.replyEvent, c.replyAt = true, int32(i), r.At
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
