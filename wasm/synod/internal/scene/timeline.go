// Package scene computes what the playground's cluster view shows at a given moment of a trace:
// each node's role, timer and log, the messages in flight, a caption, and the history around that
// moment.
//
// It is the only code that turns events into that picture, whether they come from Play, from a
// recorded run of any protocol, or from real nodes. The same run and moment always give the same
// picture. Computing one replays at most checkpointEvery records, however long the trace is.
package scene

import (
	"sort"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// checkpointEvery is the number of records between two saved states.
const checkpointEvery = 2048

// Config describes the cluster of a trace.
type Config struct {
	Members check.Set // the servers that vote at the start
	Clients check.Set
	Timeout int64 // the shortest election timeout, in microseconds
	Travel  int64 // the usual travel time of a message, in microseconds

	spares         check.Set
	roleNames      [trace.MaxNodes]string // such as "proposer", unless it is simply a server
	heartbeatKinds uint64                 // the messages that an idle cluster keeps sending
	clockDriven    bool                   // the run is watched by the clock, as in Play
	realCluster    bool                   // the events come from real nodes
}

// Timeline follows a trace as it grows, and can describe the cluster at any moment of the trace.
type Timeline struct {
	Config
	log *trace.Log

	newestState state   // the state after the last record that was read
	checkpoints []state // the states before records 0, checkpointEvery, 2*checkpointEvery, …
	cursor      state   // the state at the time of the last frame

	facts
	inspection
	travelTimes []int32 // by message: its travel time, unless it is held or lost
	history     history
}

// newTimeline returns the timeline of a log, which may still grow.
func newTimeline(log *trace.Log, c Config) *Timeline {
	t := &Timeline{Config: c, log: log}
	t.facts = facts{ballotOwners: map[int64]check.Set{}, voters: map[vote]check.Set{},
		decisions: map[int64][]decision{}, commands: map[trace.Value]command{},
		labels: map[memberChange]string{}, conflictSlot: none}
	t.recoveries, t.changes = map[int]recovery{}, map[proposal]proposedChange{}
	t.successors = map[int64][]proposal{}
	t.mentions, t.mentionTexts = map[mention]cell{}, map[int]trace.Value{}
	t.newestState = newState(len(log.Nodes), c.Members)
	t.cursor = t.newestState.clone()
	t.checkpoints = []state{t.newestState.clone()}
	return t
}

// readNewRecords applies the records that were added to the log since the last call.
func (t *Timeline) readNewRecords() {
	for s := &t.newestState; s.nextRecord < len(t.log.Records); {
		r := &t.log.Records[s.nextRecord]
		if t.isValid(r) {
			t.recordFacts(s, r)
		}
		if t.clockDriven {
			t.addToHistory(s, r)
		}
		t.apply(s)
		if s.nextRecord%checkpointEvery == 0 {
			t.checkpoints = append(t.checkpoints, s.clone())
		}
	}
}

// maxSlot is the highest slot that JavaScript can represent.
const maxSlot = 1 << 53

// isValid reports whether a record has the fields that its kind requires. A file may hold anything.
func (t *Timeline) isValid(r *trace.Record) bool {
	highest := r.Node
	switch r.Kind {
	case trace.Send, trace.Duplicate, trace.Deliver, trace.Lose:
		highest = max(r.Node, r.From, r.To)
	}
	return int(highest) < len(t.log.Nodes) && r.Slot <= maxSlot
}

// seek returns the state after all records before a time.
func (t *Timeline) seek(at int64) *state {
	records := t.log.Records
	s := t.seekRecord(sort.Search(len(records), func(i int) bool { return records[i].At >= at }))
	s.now = at
	return s
}

// seekRecord returns the state after the first `end` records.
func (t *Timeline) seekRecord(end int) *state {
	t.readNewRecords()
	end = min(end, len(t.log.Records))
	saved := &t.checkpoints[end/checkpointEvery]
	if t.cursor.nextRecord > end || t.cursor.nextRecord < saved.nextRecord {
		t.cursor = saved.clone()
	}
	for t.cursor.nextRecord < end {
		t.apply(&t.cursor)
	}
	if t.cursor.now = 0; end > 0 {
		t.cursor.now = t.log.Records[end-1].At
	}
	return &t.cursor
}

// kindOf returns the name of the kind of message that a record is about.
func (t *Timeline) kindOf(r *trace.Record) string {
	if r.Type == 0 {
		return ""
	}
	return t.log.Kinds[r.Type-1]
}

// isHeartbeat reports whether a record is about a heartbeat.
func (t *Timeline) isHeartbeat(r *trace.Record) bool {
	// A read round is routine only if it renews a lease. Otherwise a client is waiting for it.
	if kind := t.kindOf(r); kind == "read" || kind == "readok" {
		return t.leaseLength > 0
	}
	return r.Type > 0 && t.heartbeatKinds>>(r.Type-1)&1 == 1
}

// isNote reports whether a record is an annotation (trace.Note) with the given text.
func (t *Timeline) isNote(r *trace.Record, text string) bool {
	return r.Kind == trace.Note && string(t.log.Names.Bytes(r.Note)) == text
}

// slotOf returns the slot of a record. A protocol that chooses a single value has only slot 0.
func slotOf(r *trace.Record) int64 { return max(r.Slot, 0) }
