package electionreplay

import (
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/flight/account"
	"github.com/synodlab/synod/native/internal/flight/events"
	"github.com/synodlab/synod/native/internal/timeline"
)

// none is the index of a record that does not exist.
const none = -1

// A history finds the records of a merged log that show the facts of its account. It refers to
// records by their indexes, and uses the times of the log.
type history struct {
	*trace.Log
	facts     *account.History
	zero      account.Time // the log's time 0
	ends      map[int]int  // the delivery or the loss of each send
	absences  []absence
	isSampled bool // some node has left out commands
}

// An absence is a period in which a node was stopped or frozen.
type absence struct {
	node     trace.Node
	isFrozen bool
	from, to int64
}

func newHistory(t *flight.Trace) *history {
	h := &history{Log: t.Log, facts: t.History, zero: account.Time(t.Began.UnixMicro()), ends: map[int]int{}}
	h.isSampled = slices.ContainsFunc(t.Nodes, func(s flight.Summary) bool { return s.Every > 1 })
	for i, x := range h.Records {
		if x.Cause != 0 && (x.Kind == trace.Deliver || x.Kind == trace.Lose) {
			h.ends[int(x.Cause)-1] = i
		}
	}
	for _, b := range h.facts.Absences() {
		isFrozen := b.Kind == timeline.Paused
		h.absences = append(h.absences, absence{h.node(b.Node), isFrozen, h.logTime(b.From), h.logTime(b.To)})
	}
	return h
}

func (h *history) logTime(at account.Time) int64 { return int64(at - h.zero) }

func (h *history) lacksMajority(at int64) bool {
	return h.facts.HasTooFewVoters(h.zero + account.Time(at))
}

func (h *history) isAbsent(n trace.Node, at int64) bool {
	return slices.ContainsFunc(h.absences, func(a absence) bool { return a.node == n && a.from <= at && at < a.to })
}

func (h *history) at(i int) int64 { return h.Records[i].At }

// first returns the first record from lo on, and before hi, that matches.
func (h *history) first(lo, hi int, matches func(*trace.Record) bool) int {
	for i := lo; i < hi; i++ {
		if matches(&h.Records[i]) {
			return i
		}
	}
	return none
}

// last returns the last record from lo on, and before hi, that matches.
func (h *history) last(lo, hi int, matches func(*trace.Record) bool) int {
	for i := hi - 1; i >= lo; i-- {
		if matches(&h.Records[i]) {
			return i
		}
	}
	return none
}

// after returns the first record that is later than the given time, or the length of the log.
func (h *history) after(at int64) int {
	i, _ := slices.BinarySearchFunc(h.Records, at, func(x trace.Record, at int64) int {
		if x.At <= at {
			return -1
		}
		return 1
	})
	return i
}

// messageKind returns the kind of a message if x is its first record, and otherwise "". That record
// is the delivery if the sender's recording is missing.
func (h *history) messageKind(x *trace.Record) string {
	isFirst := x.Kind == trace.Send || (x.Kind == trace.Deliver && x.Cause == 0)
	if !isFirst || x.Type == 0 {
		return ""
	}
	return h.Kinds[x.Type-1]
}

// arrival returns the record of a message's delivery, given its first record.
func (h *history) arrival(message int) int {
	if h.Records[message].Kind == trace.Deliver {
		return message
	}
	if end, found := h.ends[message]; found && h.Records[end].Kind == trace.Deliver {
		return end
	}
	return none
}

func (h *history) isNote(x *trace.Record, text string) bool {
	return x.Kind == trace.Note && h.Names.Text(x.Note) == text
}

func (h *history) sawConnectionClose(x *trace.Record) bool {
	return h.isNote(x, trace.Suspects) && h.Names.Text(x.Value) == events.ConnectionClosed
}

// owner returns the node that a ballot belongs to, or trace.NoNode.
func (h *history) owner(ballot int64) trace.Node {
	id, ok := trace.OwnerOf(ballot)
	if !ok {
		return trace.NoNode
	}
	return h.node(id)
}

// node returns the log's number for a node, or trace.NoNode.
func (h *history) node(id uint8) trace.Node {
	n := slices.Index(h.Nodes, strconv.Itoa(int(id)))
	if n < 0 {
		return trace.NoNode
	}
	return trace.Node(n)
}

// isOwnEvent reports whether x shows that its node was running. The merger adds the other kinds.
func isOwnEvent(x *trace.Record) bool { return x.Kind != trace.Crash && x.Kind != trace.Lose }
