package sim

import "github.com/synodlab/synod/core/trace"

// stateTable tracks a node's state table, the summary of its state that is shown to users. It
// detects the changes that an event makes, and attaches each change to a trace record.
//
// A process changes its state and then emits a record about it, so a change belongs to the next
// record that the process emits. For example, a newly executed command appears at the Execute
// record, not at the reply that follows (scenario M-05). If no record follows a change, it belongs
// to the previous record, or to the event itself if the process emitted none.
type stateTable struct {
	proc          Process
	cells         []Cell // the state table at the previous sample
	current       []Cell
	changes       []rowChange // not yet attached to a record
	emittedBefore int         // number of records that processes emitted before this step
	booting       bool
	lastRecord    int // the last record that shows changes of this event
}

type rowChange struct {
	recordSeq int // number of the next emitted record
	row       uint16
	cell      Cell
}

// sample samples the state table and collects the changes since the previous sample.
func (t *stateTable) sample(seq int) {
	for i := range t.current {
		t.current[i] = trace.Absent
	}
	t.proc.Rows(t.current)
	for i, c := range t.current {
		if c != t.cells[i] {
			t.cells[i] = c
			t.changes = append(t.changes, rowChange{seq, uint16(i), c})
		}
	}
}

// beforeEmit samples the node's displayed state just before the process emits a trace record. The
// argument already is the number of records that the process has emitted in this step.
func (t *stateTable) beforeEmit(already int) {
	next := t.emittedBefore + already + 1
	if t.booting && already == 0 {
		next = t.emittedBefore // state loaded from disk belongs to the boot, not the first record
	}
	t.sample(next)
}

// watchRows starts tracking changes to the displayed state of node n for a new event.
func (w *World) watchRows(n Node, boots bool) {
	if !w.settings.Rows {
		return
	}
	t, next := &w.table, len(w.Log.Records)
	t.proc, t.cells, t.booting, t.lastRecord = w.nodes[n].proc, w.nodes[n].cells, boots, next
	if next > 0 && int(w.cause) == next {
		t.lastRecord-- // the event's own record is already in the log
	}
	w.out.table = t
}

// showRows attaches changes in the displayed state of node n to a trace record. The argument at is
// that record's index in the log, and seq is its sequence number among the records that processes
// emitted. Only changes made before the record was emitted are attached.
func (w *World) showRows(n Node, seq, at int) {
	if !w.settings.Rows {
		return
	}
	t, shown := &w.table, 0
	for ; shown < len(t.changes) && t.changes[shown].recordSeq <= seq; shown++ {
		c := &t.changes[shown]
		w.Log.Changes = append(w.Log.Changes, trace.Change{Event: uint32(at), Node: n, Row: c.row,
			Cell: c.cell})
	}
	t.changes = append(t.changes[:0], t.changes[shown:]...)
	t.lastRecord = at
}

// showRemainingRows records the remaining changes to the displayed state of node n at the end of an
// event.
func (w *World) showRemainingRows(n Node) {
	if w.settings.Rows {
		w.table.sample(w.table.emittedBefore)
		w.showRows(n, w.table.emittedBefore, w.lastEventRecord())
	}
}

// lastEventRecord returns the index of the trace record to which an event's final state changes are
// attached. These are the changes made after the process emitted its last record. If the event
// added no record, latest returns the last record in the log.
func (w *World) lastEventRecord() int {
	return max(min(w.table.lastRecord, len(w.Log.Records)-1), 0)
}
