package election

import (
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/events"
	"github.com/synodlab/synod/native/internal/timeline"
)

// none is the index of a record that does not exist.
const none = -1

// A history answers questions about a merged log. It refers to records by their indexes.
type history struct {
	*trace.Log
	ends map[int]int // the delivery or the loss of each send
	// firstLeader leads when the log begins. It is trace.NoNode if that is unknown.
	firstLeader trace.Node
	absences    []absence
}

func newHistory(log *trace.Log, firstLeader uint8, picture *timeline.Timeline) *history {
	h := &history{Log: log, ends: map[int]int{}}
	h.firstLeader = h.node(firstLeader)
	for i, x := range log.Records {
		if x.Cause != 0 && (x.Kind == trace.Deliver || x.Kind == trace.Lose) {
			h.ends[int(x.Cause)-1] = i
		}
	}
	for n := range trace.Node(len(log.Nodes)) {
		h.absences = slices.Concat(h.absences, h.absencesOf(n), h.unendedFreezes(n, picture))
	}
	return h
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

// isHigher compares two ballots. A record holds the negative of a real node's ballot.
func isHigher(a, b int64) bool { return a < b }

// isOwnEvent reports whether x shows that its node was running. The merger adds the other kinds.
func isOwnEvent(x *trace.Record) bool { return x.Kind != trace.Crash && x.Kind != trace.Lose }
