package trace

// RowNames names the rows of the state table that a Reader builds. Only these rows can be
// reconstructed from events; any other state of the protocol is not in the trace.
var RowNames = []string{"role", "promised", "accepted", "chosen"}

const (
	stateRowRole uint16 = iota
	stateRowPromised
	stateRowAccepted
	stateRowChosen
	numStateRows
)

// nodeStateTables holds the state table of every node as of the last record.
type nodeStateTables struct {
	cellsByNode    [MaxNodes][numStateRows]Cell
	leaders        leaderSet
	initialLeaders leaderSet // before the first record of the log
}

func (t *nodeStateTables) reset() {
	t.leaders = leaderSet{inferred: NoNode}
	t.initialLeaders = t.leaders
	for n := range t.cellsByNode {
		t.cellsByNode[n] = [numStateRows]Cell{Empty, Empty, Empty, Empty}
	}
}

// applyRecord updates the table for record i, and appends the changes to the log.
func (t *nodeStateTables) applyRecord(l *Log, i int) {
	r := &l.Records[i]
	if r.Node >= MaxNodes {
		return
	}

	setAt := func(n Node, row uint16, cell Cell) {
		if now := &t.cellsByNode[n][row]; *now != cell {
			*now = cell
			l.Changes = append(l.Changes, Change{Cell: cell, Event: uint32(i), Row: row, Node: n})
		}
	}
	set := func(row uint16, cell Cell) { setAt(r.Node, row, cell) }

	former := t.leaders.inferred
	t.leaders.applyRecord(l, r)
	if former != NoNode && !t.leaders.leads(former) {
		setAt(former, stateRowRole, Empty)
	}
	if !t.leaders.leads(r.Node) {
		set(stateRowRole, Empty)
	} else if t.cellsByNode[r.Node][stateRowRole] == Empty {
		set(stateRowRole, ValueCell(l.Names.Of("leads")))
	}

	_, parts := OwnerOf(r.Ballot)
	switch r.Kind {
	case Promise:
		set(stateRowPromised, ballotTableCell(l, r.Ballot))
	case Accept:
		if parts {
			set(stateRowPromised, ballotTableCell(l, r.Ballot))
		}
		set(stateRowAccepted, slotTableCell(r))
	case Chosen:
		set(stateRowChosen, slotTableCell(r))
	}
}

func ballotTableCell(l *Log, n int64) Cell {
	if _, parts := OwnerOf(n); parts {
		return ValueCell(l.Names.OfBytes(AppendBallot(nil, n)))
	}
	return NumberCell(n)
}

// slotTableCell returns the cell that shows an Accept or Chosen record: its slot, or its value if
// the protocol has no slots.
func slotTableCell(r *Record) Cell {
	if r.Slot != NoNumber {
		return NumberCell(r.Slot)
	}
	return ValueCell(r.Value)
}

// carryOverToTruncatedLog carries the nodes' state tables over from an old log to a new log l,
// which begins at the old record with index first. It resets the tables to their contents just
// before that record, and writes those contents to l as its initial changes.
func (t *nodeStateTables) carryOverToTruncatedLog(old, l *Log, first int) {
	leaders := t.initialLeaders
	for i := range first {
		leaders.applyRecord(old, &old.Records[i])
	}
	t.reset()
	t.leaders = leaders
	t.initialLeaders = leaders
	for _, x := range old.Changes {
		if int(x.Event) < first {
			t.cellsByNode[x.Node][x.Row] = x.Cell
		}
	}
	for n := range t.cellsByNode {
		for row, cell := range t.cellsByNode[n] {
			if v, text := cell.Value(); text {
				cell = ValueCell(l.Names.OfBytes(old.Names.Bytes(v)))
				t.cellsByNode[n][row] = cell
			}
			if cell != Empty {
				l.Changes = append(l.Changes, Change{Cell: cell, Row: uint16(row), Node: Node(n)})
			}
		}
	}
}
