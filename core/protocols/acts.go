package protocols

import "github.com/synodlab/synod/core/trace"

// Acts is a set of the kinds of events that a protocol's nodes can produce, such as promising or
// executing. A scenario may not have an expectation about any other kind of event, because such an
// expectation could never fail.
type Acts uint8

// The kinds of events. A protocol that chooses a single value has no state machine, so learning the
// value counts as executing it.
const (
	Executes Acts = 1 << iota
	Learns
	Accepts
	Promises
	Leads
	Rounds // starts numbered rounds
)

// Has reports whether a contains every event in some.
func (a Acts) Has(some Acts) bool { return a&some == some }

// Executed reports whether record r says that a node executed a command.
func (a Acts) Executed(r *trace.Record) bool {
	return r.Kind == trace.Execute || (r.Kind == trace.Chosen && !a.Has(Executes))
}
