package protocols

import (
	"bytes"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// Rows implements sim.Process.
func (m *replicaServer) Rows(cells []sim.Cell) {
	names := &m.place.Log.Names
	cells[rowLogPromised] = sim.NumberCell(m.numbers.number(m.replica.Promised()))
	cells[rowLogBallot] = sim.NumberCell(m.numbers.number(m.replica.Ballot()))
	cells[rowLogLeader] = sim.Empty
	if l := m.replica.Leader(); l != paxos.NoNode {
		cells[rowLogLeader] = sim.ValueCell(names.Of(m.place.Nodes[l]))
	}
	cells[rowLogLog] = sim.ValueCell(m.shownLog())
	cells[rowLogExecuted] = sim.NumberCell(int64(m.replica.AppliedTo()))
	cells[rowLogState] = sim.HistoryCell(m.history)
	m.machine.fillRows(cells[rowLogMachine:])
}

// shownSlots is the number of chosen slots that the state table shows.
const shownSlots = 8

// logCache holds the log as displayed in the state table, and the log positions for which that text
// is valid.
type logCache struct {
	prefix, base paxos.Slot
	written      paxos.LSN
	text         sim.Value
}

// shownLog returns the newest slots of the log as text. It is called after every event, so it
// rebuilds the text only when the log has changed. Every new vote writes a record, so a change in
// Replica.Written reveals new votes.
func (m *replicaServer) shownLog() sim.Value {
	now := logCache{m.replica.Prefix(), m.snapshotSlot, m.replica.Written(), m.logCache.text}
	if now != m.logCache {
		known := len(m.observed.shownConfigurations)
		m.buffer = m.appendLog(m.buffer[:0], now.prefix)
		now.text = m.place.Log.Names.OfBytes(m.buffer)
		for i := known; i < len(m.observed.shownConfigurations); i++ {
			m.observed.shownConfigurations[i].text = now.text
		}
		m.logCache = now
	}
	return now.text
}

// appendLog appends a text that shows the slots around prefix, the slot up to which the whole log
// is chosen. Chosen values appear as they are, values that are only accepted in brackets, and gaps
// as dots.
func (m *replicaServer) appendLog(dst []byte, prefix paxos.Slot) []byte {
	first := max(prefix, shownSlots) - shownSlots + 1
	if first > 1 {
		dst = append(dst, "… "...)
	}
	hole := 0
	for s := first; s < first+2*shownSlots; s++ {
		var e paxos.Entry
		text := ""
		if b := m.replica.Accepted(s, &e); b != 0 {
			text = m.place.Log.Names.Text(m.entryValue(&e))
			if e.Kind == paxos.Configure {
				m.observed.shownConfigurations = append(m.observed.shownConfigurations,
					shownConfiguration{slot: s, ballot: b, nth: bytes.Count(dst, []byte(text)),
						chosen: s <= prefix || b == paxos.Certain})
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
