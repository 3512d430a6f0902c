package sim

import "github.com/synodlab/synod/core/trace"

// stateTableTracker tracks a node's state table, the summary of its state that is shown to users.
// It detects the changes that an event makes, and attaches each change to a trace record.
//
// A process changes its state and then emits a record about it, so a change belongs to the next
// record that the process emits. For example, a newly executed command appears at the Execute
// record, not at the reply that follows (scenario M-05). If no record follows a change, it belongs
// to the previous record, or to the event itself if the process emitted none.
type stateTableTracker struct {
	process                 Process
	previousCells           []Cell // the state table at the previous sample
	currentCells            []Cell
	pendingChanges          []stateTableChange // not yet attached to a record
	emittedTraceRecordCount int                // number of records that processes have emitted
	booting                 bool
	lastTraceIndex          int // the last record that shows changes of this event
}

type stateTableChange struct {
	traceRecordSeq int // number of the next emitted record
	row            uint16
	newValue       Cell
}

// collectChanges samples the state table and collects the changes since the previous sample.
func (t *stateTableTracker) collectChanges(seq int) {
	for i := range t.currentCells {
		t.currentCells[i] = trace.Absent
	}
	t.process.Rows(t.currentCells)
	for i, c := range t.currentCells {
		if c != t.previousCells[i] {
			t.previousCells[i] = c
			t.pendingChanges = append(t.pendingChanges, stateTableChange{seq, uint16(i), c})
		}
	}
}

// captureBeforeTraceRecord samples the node's displayed state just before the process emits a trace
// record. The argument already is the number of records that the process has emitted in this step.
func (t *stateTableTracker) captureBeforeTraceRecord(already int) {
	next := t.emittedTraceRecordCount + already + 1
	if t.booting && already == 0 {
		// State loaded from disk belongs to the boot, not the first record.
		next = t.emittedTraceRecordCount
	}
	t.collectChanges(next)
}

// trackStateTableChanges starts tracking changes to the displayed state of node n for a new event.
func (w *World) trackStateTableChanges(n Node, boots bool) {
	if !w.settings.Rows {
		return
	}
	t := &w.displayTracker
	next := len(w.Log.Records)
	t.process = w.nodes[n].process
	t.previousCells = w.nodes[n].displayedState
	t.booting = boots
	t.lastTraceIndex = next
	if next > 0 && int(w.causingEvent) == next {
		t.lastTraceIndex-- // the event's own record is already in the log
	}
	w.stepOutput.displayTracker = t
}

// addStateTableChangesToTrace attaches changes in the displayed state of node n to a trace record.
// The argument at is that record's index in the log, and seq is its sequence number among the
// records that processes emitted. Only changes made before the record was emitted are attached.
func (w *World) addStateTableChangesToTrace(n Node, seq, at int) {
	if !w.settings.Rows {
		return
	}
	t := &w.displayTracker
	shown := 0
	for ; shown < len(t.pendingChanges) && t.pendingChanges[shown].traceRecordSeq <= seq; shown++ {
		c := &t.pendingChanges[shown]
		w.Log.Changes = append(w.Log.Changes, trace.Change{
			Event: uint32(at),
			Node:  n,
			Row:   c.row,
			Cell:  c.newValue,
		})
	}
	t.pendingChanges = append(t.pendingChanges[:0], t.pendingChanges[shown:]...)
	t.lastTraceIndex = at
}

// flushStateTableChanges records the remaining changes to the displayed state of node n at the end
// of an event.
func (w *World) flushStateTableChanges(n Node) {
	if w.settings.Rows {
		w.displayTracker.collectChanges(w.displayTracker.emittedTraceRecordCount)
		w.addStateTableChangesToTrace(n, w.displayTracker.emittedTraceRecordCount,
			w.finalChangesTraceIndex())
	}
}

// finalChangesTraceIndex returns the index of the trace record to which an event's final state
// changes are attached. These are the changes made after the process emitted its last record. If
// the event added no record, it returns the last record in the log.
func (w *World) finalChangesTraceIndex() int {
	return max(min(w.displayTracker.lastTraceIndex, len(w.Log.Records)-1), 0)
}
