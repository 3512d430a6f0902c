// Package scene computes what the playground's cluster view shows at a given moment of a trace:
// each node's role, timer and log, the messages in flight, a caption, and the history around that
// moment.
//
// It is the only code that turns events into that picture, whether they come from Play, from a
// recorded run of any protocol, or from real nodes. The same run and moment always give the same
// picture. Computing one replays at most recordsPerCheckpoint records, however long the trace is.
//
// The package also checks Play's guarantees and words its captions. A new caption needs a claim in
// claims_test.go.
package scene

import (
	"sort"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// recordsPerCheckpoint is the number of records between two saved states.
const recordsPerCheckpoint = 2048

// Config describes the cluster of a trace.
type Config struct {
	Members check.Set // the servers that vote at the start
	Clients check.Set
	Timeout int64 // the shortest election timeout, in microseconds
	Travel  int64 // the usual travel time of a message, in microseconds

	spareServers    check.Set
	roleNames       [trace.MaxNodes]string // such as "proposer", unless it is simply a server
	heartbeatKinds  uint64                 // the messages that an idle cluster keeps sending
	playsInRealTime bool                   // the run is watched by the clock, as in Play
	realCluster     bool                   // the events come from real nodes
}

// Timeline follows a trace as it grows, and can describe the cluster at any moment of the trace.
type Timeline struct {
	Config
	trace *trace.Log

	newestState   clusterState   // the state after the last record that was read
	checkpoints   []clusterState // the state before each multiple of recordsPerCheckpoint
	playheadState clusterState   // the state at the time of the last frame

	traceIndex
	nodeObservations
	guaranteeChecks
	survivedFaults
	messageDelays []int32 // by message: its travel time, unless it is held or lost
	diagram       spaceTimeDiagram
}

// newTimeline returns the timeline of a log, which may still grow.
func newTimeline(log *trace.Log, c Config) *Timeline {
	t := &Timeline{Config: c, trace: log}
	t.traceIndex = traceIndex{
		ballotOwners:         map[int64]check.Set{},
		votersByVote:         map[vote]check.Set{},
		voteRecordsBySlot:    map[int64][]int{},
		decisionsBySlot:      map[int64][]chosenValue{},
		clientRequests:       map[trace.Value]clientRequest{},
		reconfigLabels:       map[reconfigLogEntry]string{},
		firstConflictingSlot: none,
	}
	t.recoveredLogs = map[int]recoveredLog{}
	t.proposedReconfigs = map[proposalKey]proposedReconfig{}
	t.reconfigsByBaseConfig = map[int64][]proposalKey{}
	t.reconfigsByTextPosition = map[reconfigMentionInCell]logEntry{}
	t.stateTextsWithReconfigs = map[int]trace.Value{}
	t.newestState = newClusterState(len(log.Nodes), c.Members)
	t.playheadState = t.newestState.clone()
	t.checkpoints = []clusterState{t.newestState.clone()}
	return t
}

// readNewRecords applies the records that were added to the log since the last call.
func (t *Timeline) readNewRecords() {
	for s := &t.newestState; s.nextRecord < len(t.trace.Records); {
		r := &t.trace.Records[s.nextRecord]
		if t.isValidRecord(r) {
			t.addRecordToTraceIndex(s, r)
		}
		if t.playsInRealTime {
			t.addToDiagram(s, r)
		}
		leader := s.leader()
		t.applyNextRecord(s)
		if t.playsInRealTime {
			t.checkGuarantees(s, r)
			t.followFaults(s, r, leader)
		}
		if s.nextRecord%recordsPerCheckpoint == 0 {
			t.checkpoints = append(t.checkpoints, s.clone())
		}
	}
}

// maxSlot is the highest slot that JavaScript can represent.
const maxSlot = 1 << 53

// isValidRecord reports whether a record has the fields that its kind requires. A file may hold
// anything.
func (t *Timeline) isValidRecord(r *trace.Record) bool {
	highest := r.Node
	switch r.Kind {
	case trace.Send, trace.Duplicate, trace.Deliver, trace.Lose:
		highest = max(r.Node, r.From, r.To)
	}
	return int(highest) < len(t.trace.Nodes) && r.Slot <= maxSlot
}

// seekTime returns the state after all records before a time.
func (t *Timeline) seekTime(at int64) *clusterState {
	records := t.trace.Records
	s := t.seekRecord(sort.Search(len(records), func(i int) bool { return records[i].At >= at }))
	s.now = at
	return s
}

// seekRecord returns the state after the first `end` records.
func (t *Timeline) seekRecord(end int) *clusterState {
	t.readNewRecords()
	end = min(end, len(t.trace.Records))
	saved := &t.checkpoints[end/recordsPerCheckpoint]
	if t.playheadState.nextRecord > end || t.playheadState.nextRecord < saved.nextRecord {
		t.playheadState = saved.clone()
	}
	for t.playheadState.nextRecord < end {
		t.applyNextRecord(&t.playheadState)
	}
	t.playheadState.now = 0
	if end > 0 {
		t.playheadState.now = t.trace.Records[end-1].At
	}
	return &t.playheadState
}

// messageKind returns the name of the kind of message that a record is about.
func (t *Timeline) messageKind(r *trace.Record) string {
	if r.Type == 0 {
		return ""
	}
	return t.trace.Kinds[r.Type-1]
}

// isHeartbeat reports whether a record is about a heartbeat.
func (t *Timeline) isHeartbeat(r *trace.Record) bool {
	// A read round is routine only if it renews a lease. Otherwise a client is waiting for it.
	if kind := t.messageKind(r); kind == "read" || kind == "readok" {
		return t.leaseDuration > 0
	}
	return r.Type > 0 && t.heartbeatKinds>>(r.Type-1)&1 == 1
}

// isAnnotationWithText reports whether a record is an annotation (trace.Note) with the given text.
func (t *Timeline) isAnnotationWithText(r *trace.Record, text string) bool {
	return r.Kind == trace.Note && string(t.trace.Names.Bytes(r.Note)) == text
}

// slotOfRecord returns the slot of a record. A protocol that chooses a single value has only slot
// 0.
func slotOfRecord(r *trace.Record) int64 { return max(r.Slot, 0) }
