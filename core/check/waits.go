package check

import "github.com/synodlab/synod/core/trace"

// waits tracks the nodes that are waiting for other nodes, either for a transaction's outcome or
// while holding a lock.
type waits struct {
	list       []wait
	everWaited bool // a node waited at some time
	stuck      bool // no future event can end a wait
}

type wait struct {
	value trace.Value // transaction, lock, or 0
	since int64
	event int32
	node  trace.Node
}

// begin records that r.Node starts waiting. r.Value is the transaction or lock concerned, or 0.
func (s *waits) begin(i int, r *trace.Record) {
	s.everWaited = true
	for k := range s.list {
		if s.list[k].node == r.Node && s.list[k].value == r.Value {
			return
		}
	}
	s.list = append(s.list, wait{value: r.Value, since: r.At, event: int32(i), node: r.Node})
}

// end records that r.Node has stopped waiting for r.Value, or for everything if r.Value is 0.
func (s *waits) end(r *trace.Record) {
	kept := s.list[:0]
	for _, w := range s.list {
		if w.node != r.Node || r.Value != 0 && w.value != 0 && w.value != r.Value {
			kept = append(kept, w)
		}
	}
	s.list = kept
}

// drop removes the waits of node n, which crashed or restarted. A crashed node does not count as
// blocked.
func (s *waits) drop(n trace.Node) {
	r := trace.New(trace.Note, n)
	s.end(&r)
}

func (s *waits) reset() { *s = waits{list: s.list[:0]} }

func (s *waits) copyFrom(o *waits) {
	list := copyInto(s.list, o.list)
	*s = *o
	s.list = list
}

// Blocked reports whether a running node has been waiting for other nodes, while undecided or
// holding a lock, for at least timeouts * Config.TimeoutHi. Any wait counts as long enough if
// nothing more can happen in the run, or if a trace.Hopeless record says that the wait cannot end
// (scenarios K-02, T-01, E-15, E-17).
//
// A crash ends a node's waits. If the node must wait again after a restart, it records a new wait.
// The result is NotApplicable if no node ever waited. Its Event is the record at which the wait
// began.
func (j *Judge) Blocked(timeouts int) Result {
	r := Result{Name: propertyNames[propBlocked], Event: -1, Other: -1}
	if !j.waits.everWaited {
		return r
	}
	r.Status, r.Detail = Breaks, "no node is waiting"
	if len(j.waits.list) == 0 {
		return r
	}
	w := &j.waits.list[0]
	for k := range j.waits.list {
		if j.waits.list[k].since < w.since {
			w = &j.waits.list[k]
		}
	}
	r.Event = int(w.event)
	r.Detail = j.sentence(w.node, " has waited for ", j.now-w.since, " µs")
	if j.quiet || j.waits.stuck || j.now-w.since >= int64(timeouts)*j.cfg.TimeoutHi {
		r.Status = Holds
	}
	return r
}
