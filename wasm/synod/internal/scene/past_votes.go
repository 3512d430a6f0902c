package scene

import "github.com/synodlab/synod/core/trace"

// The picture of a recorded run also shows how the votes came about, because its reader may see
// only that one moment.

// writeLastVoteJSON writes a node's last vote for a single value, with the owner of its ballot.
func (t *Timeline) writeLastVoteJSON(w *jsonWriter, n *nodeState) {
	if n.lastVoteRecord == none || t.hasLogSlots {
		return
	}
	r := &t.trace.Records[n.lastVoteRecord]
	owner := t.ballotOwnerOfRecord(r)
	// In a protocol without ballots, the vote belongs to the node that asked for it.
	if r.Ballot == trace.NoNumber && r.Cause > 0 {
		owner = t.trace.Records[r.Cause-1].From
	}
	w.Open("accepted", '{')
	w.String("value", t.trace.Names.Text(r.Value))
	w.writeNodeIDIfPresent("owner", owner)
	w.Close('}')
}

// writeEntryHistoryFields writes when node id got entry c, whether several ballots have votes in
// its slot, and the node's last vote there for another value.
func (t *Timeline) writeEntryHistoryFields(
	w *jsonWriter, s *clusterState, id trace.Node, c logEntry,
) {
	w.Int("position", int64(c.position))
	// A node executes its entries again after a restart, but the trace need not say so.
	isInExecutedPrefix := c.slot <= s.nodes[id].executedSlots && t.slotRepeatedBy(s, c) == 0
	w.writeBoolIfTrue("executed", t.kindOfEntry(c) == "" && (c.executed || isInExecutedPrefix))

	votes := t.voteRecordsBySlot[c.slot]
	isContested := false
	var replaced logEntry
	for _, i := range votes {
		if i >= s.nextRecord {
			break
		}
		r := &t.trace.Records[i]
		isContested = isContested || r.Ballot != t.trace.Records[votes[0]].Ballot
		// Compare the labels, because the trace has one name for no-ops and changes of members.
		if old := logEntryFromRecord(r); r.Node == id && t.entryLabel(old) != t.entryLabel(c) {
			replaced = old
			replaced.proposer = t.ballotOwnerOfRecord(r)
		}
	}

	w.writeBoolIfTrue("contested", isContested)
	if replaced.value != 0 && c.value != 0 {
		w.Open("replaced", '{')
		t.writeLogEntryFields(w, s, replaced)
		w.Close('}')
	}
}
