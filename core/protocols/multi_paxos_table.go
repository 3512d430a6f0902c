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
		m.encodeBuf = m.appendLogText(m.encodeBuf[:0], now.chosenPrefix, m.mentionMemberChange)
		now.text = m.runConfig.Log.Names.OfBytes(m.encodeBuf)
		for i := known; i < len(m.displayState.displayedMemberChanges); i++ {
			m.displayState.displayedMemberChanges[i].logText = now.text
		}
		m.logDisplayCache = now
	}
	return now.text
}

// LogText returns the log as in the state table, except that it names the changes of members.
func (m *multiPaxosServer) LogText() string {
	nameChange := func([]byte, paxos.Slot, paxos.Ballot) string { return memberChangeName }
	return string(m.appendLogText(nil, m.replica.Prefix(), nameChange))
}

// mentionMemberChange returns the trace's name for a change of members, and notes that it follows
// the text before, so that the playground can rename it. See TakeMentions.
func (m *multiPaxosServer) mentionMemberChange(before []byte, s paxos.Slot, b paxos.Ballot) string {
	m.displayState.displayedMemberChanges = append(
		m.displayState.displayedMemberChanges,
		memberChangeInStateTable{
			slot:              s,
			ballot:            b,
			logTextMatchIndex: bytes.Count(before, []byte(sim.NoOp)),
			chosen:            s <= m.replica.Prefix() || b == paxos.Certain,
		})
	return sim.NoOp
}

// appendLogText appends a text that shows the slots around prefix, the slot up to which the whole
// log is chosen. Chosen values appear as they are, values that are only accepted in brackets, and
// gaps as dots. An ellipsis stands for the earlier slots. nameChange names a change of members.
func (m *multiPaxosServer) appendLogText(
	dst []byte, prefix paxos.Slot, nameChange func([]byte, paxos.Slot, paxos.Ballot) string,
) []byte {
	var e paxos.Entry
	first := max(prefix, maxDisplayedSlots) - maxDisplayedSlots + 1
	end := first + 2*maxDisplayedSlots

	// The replica keeps only a window of slots in memory, and none that a snapshot has replaced.
	for first <= prefix && m.replica.Accepted(first, &e) == 0 {
		first++
	}
	if first > 1 {
		dst = append(dst, "… "...)
	}

	hole := 0
	for s := first; s < end; s++ {
		text := ""
		switch b := m.replica.Accepted(s, &e); {
		case b != 0 && e.Kind == paxos.Configure:
			text = nameChange(dst, s, b)
		case b != 0:
			text = m.runConfig.Log.Names.Text(m.entryValue(&e))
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
