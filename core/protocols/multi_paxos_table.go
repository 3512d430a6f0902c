package protocols

import (
	"bytes"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// Rows implements sim.Process.
func (m *multiPaxosServer) Rows(cells []sim.Cell) {
	names := &m.runConfig.Log.Names
	promised := m.ballotNumbering.toNumber(m.replica.Promised())
	cells[replicaDisplayRowPromised] = sim.NumberCell(promised)
	cells[replicaDisplayRowBallot] = sim.NumberCell(m.ballotNumbering.toNumber(m.replica.Ballot()))
	cells[replicaDisplayRowLeader] = sim.Empty
	if l := m.replica.Leader(); l != paxos.NoNode {
		cells[replicaDisplayRowLeader] = sim.ValueCell(names.Of(m.runConfig.Nodes[l]))
	}
	cells[replicaDisplayRowLog] = sim.ValueCell(m.logDisplayText())
	cells[replicaDisplayRowExecuted] = sim.NumberCell(int64(m.replica.AppliedTo()))
	cells[replicaDisplayRowHistory] = sim.HistoryCell(m.history)
	m.machine.fillDisplayRows(cells[replicaDisplayRowMachine:])
}

// maxDisplayedSlots is the number of chosen slots that the state table shows.
const maxDisplayedSlots = 8

// renderedPaxosLogCache holds the log as displayed in the state table, and the log positions for
// which that text is valid.
type renderedPaxosLogCache struct {
	chosenPrefix, snapshotSlot paxos.Slot
	writtenLSN                 paxos.LSN
	text                       sim.Value
}

// logDisplayText returns the newest slots of the log as text. It is called after every event, so it
// rebuilds the text only when the log has changed. Every new vote writes a record, so a change in
// Replica.Written reveals new votes.
func (m *multiPaxosServer) logDisplayText() sim.Value {
	now := renderedPaxosLogCache{
		m.replica.Prefix(),
		m.snapshotSlot,
		m.replica.Written(),
		m.logDisplayCache.text,
	}
	if now != m.logDisplayCache {
		known := len(m.displayState.displayedMemberChanges)
		m.encodeBuf = m.appendLogText(m.encodeBuf[:0], now.chosenPrefix)
		now.text = m.runConfig.Log.Names.OfBytes(m.encodeBuf)
		for i := known; i < len(m.displayState.displayedMemberChanges); i++ {
			m.displayState.displayedMemberChanges[i].logText = now.text
		}
		m.logDisplayCache = now
	}
	return now.text
}

// appendLogText appends a text that shows the slots around prefix, the slot up to which the whole
// log is chosen. Chosen values appear as they are, values that are only accepted in brackets, and
// gaps as dots.
func (m *multiPaxosServer) appendLogText(dst []byte, prefix paxos.Slot) []byte {
	first := max(prefix, maxDisplayedSlots) - maxDisplayedSlots + 1
	if first > 1 {
		dst = append(dst, "… "...)
	}

	hole := 0
	for s := first; s < first+2*maxDisplayedSlots; s++ {
		var e paxos.Entry
		text := ""
		if b := m.replica.Accepted(s, &e); b != 0 {
			text = m.runConfig.Log.Names.Text(m.entryValue(&e))
			if e.Kind == paxos.Configure {
				m.displayState.displayedMemberChanges = append(
					m.displayState.displayedMemberChanges,
					memberChangeInStateTable{
						slot:              s,
						ballot:            b,
						logTextMatchIndex: bytes.Count(dst, []byte(text)),
						chosen:            s <= prefix || b == paxos.Certain,
					})
			}
		}

		if text == "" && s > prefix {
			hole++
			continue
		}

		for ; hole > 0; hole-- {
			dst = append(dst, ". "...)
		}
		if s > prefix {
			text = "[" + text + "]"
		}
		dst = append(append(dst, text...), ' ')
	}

	return bytes.TrimSpace(dst)
}
