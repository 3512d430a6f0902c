package trace

// RowNames names the rows of the state table that a Reader builds. Only these rows can be
// reconstructed from events; any other state of the protocol is not in the trace.
var RowNames = []string{"role", "promised", "accepted", "chosen"}

const (
	rowRole uint16 = iota
	rowPromised
	rowAccepted
	rowChosen
	rowCount
)

// stateTables holds the state table of every node as of the last record.
type stateTables struct {
	current [MaxNodes][rowCount]Cell
}

func (c *stateTables) empty() {
	for n := range c.current {
		c.current[n] = [rowCount]Cell{Empty, Empty, Empty, Empty}
	}
}

// applyRecord updates the table for record i, and appends the changes to the log.
func (c *stateTables) applyRecord(l *Log, i int) {
	r := &l.Records[i]
	if r.Node >= MaxNodes {
		return
	}
	set := func(row uint16, cell Cell) {
		if now := &c.current[r.Node][row]; *now != cell {
			*now = cell
			change := Change{Cell: cell, Event: uint32(i), Row: row, Node: r.Node}
			l.Changes = append(l.Changes, change)
		}
	}
	_, parts := OwnerOf(r.Ballot)
	switch r.Kind {
	case Lead:
		set(rowRole, ValueCell(l.Names.Of("leads")))
	case Send: // a live trace may have started after the Lead event
		if parts && r.Type > 0 && l.Kinds[r.Type-1] == "accept" {
			set(rowRole, ValueCell(l.Names.Of("leads")))
		}
	case StepDown, Crash:
		set(rowRole, Empty)
	case Promise:
		set(rowPromised, ballotCell(l, r.Ballot))
	case Accept:
		if parts {
			set(rowPromised, ballotCell(l, r.Ballot))
		}
		set(rowAccepted, slotCell(r))
	case Chosen:
		set(rowChosen, slotCell(r))
	}
}

func ballotCell(l *Log, n int64) Cell {
	if _, parts := OwnerOf(n); parts {
		return ValueCell(l.Names.OfBytes(AppendBallot(nil, n)))
	}
	return NumberCell(n)
}

// slotCell returns the cell that shows an Accept or Chosen record: its slot, or its value if the
// protocol has no slots.
func slotCell(r *Record) Cell {
	if r.Slot != NoNumber {
		return NumberCell(r.Slot)
	}
	return ValueCell(r.Value)
}

// carryOver carries the nodes' state tables over from an old log to a new log l, which begins at
// the old record with index first. It resets the tables to their contents just before that record,
// and writes those contents to l as its initial changes.
func (c *stateTables) carryOver(old, l *Log, first int) {
	c.empty()
	for _, x := range old.Changes {
		if int(x.Event) < first {
			c.current[x.Node][x.Row] = x.Cell
		}
	}
	for n := range c.current {
		for row, cell := range c.current[n] {
			if v, text := cell.Value(); text {
				cell = ValueCell(l.Names.OfBytes(old.Names.Bytes(v)))
				c.current[n][row] = cell
			}
			if cell != Empty {
				l.Changes = append(l.Changes, Change{Cell: cell, Row: uint16(row), Node: Node(n)})
			}
		}
	}
}
