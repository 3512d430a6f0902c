package scene

import (
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// shownLogSlots is the number of each node's newest log slots that are tracked and shown.
const shownLogSlots = 16

// logEntry is a slot of a node's log.
type logEntry struct {
	slot     int64
	ballot   int64       // the ballot in which the node accepted the value, or NoNumber
	votes    check.Set   // on the proposer, the nodes that are known to have accepted the value
	value    trace.Value // 0 if the cell is empty, or if it is chosen and the value is unknown
	proposer trace.Node  // the node that started the ballot
	position int         // the number of records after which the node accepted or learned it
	chosen   bool
	executed bool
	lost     lossKind // set if a damaged disk has lost the value
}

// isShown reports whether there is anything to draw in a slot.
func (e *logEntry) isShown() bool { return e.value != 0 || e.chosen || e.lost != 0 }

// logEntryFromRecord returns the entry that a record is about.
func logEntryFromRecord(r *trace.Record) logEntry {
	return logEntry{
		slot:     slotOfRecord(r),
		ballot:   r.Ballot,
		value:    r.Value,
		proposer: trace.NoNode,
		chosen:   r.Kind == trace.Chosen || r.Kind == trace.Execute,
	}
}

// entryAt returns the node's entry for a log slot, or nil if the slot is not kept.
func (n *nodeState) entryAt(slot int64) *logEntry {
	if slot < n.firstShownSlot() {
		return nil
	}
	n.logEnd = max(n.logEnd, slot+1)
	c := &n.recentEntries[slot%shownLogSlots]
	if c.slot != slot {
		*c = logEntry{slot: slot}
	}
	return c
}

// firstShownSlot returns the lowest slot that is kept. Logs begin at slot 1.
func (n *nodeState) firstShownSlot() int64 { return max(n.logEnd-shownLogSlots, 1) }

// gaps returns a bit for each element of recentEntries that is neither chosen nor a vote in the
// node's current ballot.
func (n *nodeState) gaps() (bits uint16) {
	for i := range n.recentEntries {
		if c := &n.recentEntries[i]; c.slot < n.firstShownSlot() ||
			(!c.chosen && (c.value == 0 || c.ballot != n.ballot)) {
			bits |= 1 << i
		}
	}
	return bits
}

// firstUnchosen returns the node's lowest log slot whose value is not yet known to be chosen, or
// nil if there is none.
func (n *nodeState) firstUnchosen() *logEntry {
	for slot := n.firstShownSlot(); slot < n.logEnd; slot++ {
		if c := n.entryAt(slot); c.value != 0 && !c.chosen {
			return c
		}
	}
	return nil
}

// entryWithChosenBallot returns c with the ballot that chose it, if it is chosen. The node's own
// vote does not show that ballot, because a ballot that failed may have proposed the same value.
func (t *Timeline) entryWithChosenBallot(s *clusterState, c logEntry) logEntry {
	if !c.chosen {
		return c
	}
	c.ballot = trace.NoNumber
	c.proposer = trace.NoNode
	if d := t.findChosenValue(c.slot, c.value, s.nextRecord); d != nil {
		c.ballot = d.ballot
		c.proposer = d.proposer
	}
	return c
}

// applyAccept applies an Accept record.
func (t *Timeline) applyAccept(s *clusterState, r *trace.Record) {
	n := &s.nodes[r.Node]
	c := logEntryFromRecord(r)
	c.proposer = t.ballotOwnerOfRecord(r)
	c.votes = check.SetOf(r.Node)
	n.sentVotesBallot = trace.NoNumber
	n.adoptBallot(r.Ballot, c.proposer, r.At)
	t.storeEntry(s, n, c)
	// Below the highest slot that a promise reported, a leader proposes only reported values and
	// no-ops. Announce the first such value.
	if n.role == roleLeader && r.Ballot == n.ballot && c.slot < n.reproposalEndSlot &&
		t.kindOfEntry(c) != entryKindNoOp {
		n.reproposalEndSlot = 0
		s.caption = captionEvent{
			recordIndex: s.nextRecord - 1,
			topic:       captionReproposedEntry,
			entry:       c,
		}
	}
}

// storeEntry puts an entry into a node's log.
func (t *Timeline) storeEntry(s *clusterState, n *nodeState, c logEntry) {
	old := n.entryAt(c.slot)
	if old == nil {
		return
	}
	// A new leader may propose a chosen value again, which does not make it any less chosen.
	if old.chosen && old.value == c.value {
		return
	}
	// The trace has one name for no-ops and changes of members, so compare the members too.
	if now := t.entryWithChosenBallot(s, c); old.value != 0 && !old.chosen && c.value != 0 &&
		(old.value != c.value || t.membersInEntry(*old) != t.membersInEntry(now)) {
		s.caption = captionEvent{
			recordIndex:   s.nextRecord - 1,
			topic:         captionReplacedEntry,
			entry:         now,
			replacedEntry: *old,
		}
	}
	wasFetching := old.lost == lostChosenEntry
	c.position = s.nextRecord
	*old = c
	if wasFetching && n.firstLost(lostChosenEntry) == 0 {
		s.caption = captionEvent{recordIndex: s.nextRecord - 1, topic: captionRepairedLog, entry: c}
	}
}

// markChosenUpTo marks all slots of a node's log up to last as chosen.
func (t *Timeline) markChosenUpTo(s *clusterState, n *nodeState, last int64) {
	n.logEnd = max(n.logEnd, last+1)
	n.executedSlots = max(n.executedSlots, last)
	for slot := n.firstShownSlot(); slot <= last; slot++ {
		if n.entryAt(slot).chosen {
			continue
		}
		c := logEntry{slot: slot, chosen: true}
		if all := t.chosenValuesInSlot(slot, s.nextRecord); len(all) > 0 {
			c.value = all[len(all)-1].value
		}
		t.storeEntry(s, n, c)
	}
}

// recoverLog replaces the log of a node that has just restarted with the log on its disk.
func (t *Timeline) recoverLog(s *clusterState, n *nodeState) {
	found, known := t.recoveredLogs[s.nextRecord-1]
	if !known {
		return
	}
	oldEnd := n.logEnd
	n.recentEntries = [shownLogSlots]logEntry{}
	n.logEnd = 0
	n.executedSlots = 0
	t.markChosenUpTo(s, n, found.chosenPrefix)
	for _, c := range found.entries {
		c.proposer = t.ballotOwner(c.ballot)
		t.storeEntry(s, n, c)
	}
	n.hiddenSlot = 0
	if n.diskDamaged && !n.lostWrites && n.logEnd < oldEnd {
		n.hiddenSlot = oldEnd - 1
	}
}

func (t *Timeline) writeNodeLogJSON(w *jsonWriter, s *clusterState, id trace.Node) {
	n := &s.nodes[id]
	w.Open("log", '[')
	for slot := n.firstShownSlot(); slot < n.logEnd; slot++ {
		if c := n.entryAt(slot); c.isShown() {
			entry := t.entryWithChosenBallot(s, *c)
			w.Open("", '{')
			t.writeLogEntryFields(w, s, entry)
			if !t.playsInRealTime {
				t.writeEntryHistoryFields(w, s, id, entry)
			}
			w.Close('}')
		}
	}
	// Without slots, the order in which a server executed the commands takes the place of a log.
	if !t.hasLogSlots && !t.hasVotes {
		t.writeExecutedCommands(w, s, n.executedCommands, shownLogSlots)
	}
	w.Close(']')
}

// writeExecutedCommands writes the last `count` commands of h, each in the color of its client.
func (t *Timeline) writeExecutedCommands(
	w *jsonWriter, s *clusterState, h trace.History, count int,
) {
	if h == 0 || count == 0 {
		return
	}
	v, before := t.trace.Histories.Last(h)
	t.writeExecutedCommands(w, s, before, count-1)
	t.writeLogEntryJSON(w, s, logEntry{
		slot:     int64(t.trace.Histories.Len(h)),
		ballot:   trace.NoNumber,
		value:    v,
		proposer: t.clientOfCommand(v),
		chosen:   true,
	})
}

// clientOfCommand returns the client that issued a command, or NoNode.
func (t *Timeline) clientOfCommand(v trace.Value) trace.Node {
	if c, known := t.clientRequests[v]; known {
		return c.client
	}
	return trace.NoNode
}

func (t *Timeline) writeLogEntryJSON(w *jsonWriter, s *clusterState, c logEntry) {
	w.Open("", '{')
	t.writeLogEntryFields(w, s, c)
	w.Close('}')
}

func (t *Timeline) writeLogEntryFields(w *jsonWriter, s *clusterState, c logEntry) {
	w.Int("slot", c.slot)
	w.String("label", t.entryLabel(c))
	w.writeStringIfNotEmpty("kind", t.kindOfEntry(c))
	w.writeStringIfNotEmpty("ballot", ballotText(c.ballot))
	w.writeNodeIDIfPresent("owner", c.proposer)
	w.writeBoolIfTrue("chosen", c.chosen)
	w.writeBoolIfTrue("lost", c.lost != 0)
	// A majority's votes choose a value before any of the voters knows it.
	w.writeBoolIfTrue("disputed", len(t.chosenValuesInSlot(c.slot, s.nextRecord)) > 1 &&
		(c.chosen || t.findChosenValue(c.slot, c.value, s.nextRecord) != nil))
	if first := t.slotRepeatedBy(s, c); first != 0 {
		w.Int("repeats", first)
	}
}

// slotRepeatedBy returns the first of the recent slots that has chosen the same request as c, or 0.
// A client's retry can reach the log too. The servers execute only the first copy.
func (t *Timeline) slotRepeatedBy(s *clusterState, c logEntry) int64 {
	if t.paxosReplicas == 0 || t.clientOfCommand(c.value) == trace.NoNode {
		return 0
	}
	for slot := max(c.slot-shownLogSlots, 1); slot < c.slot; slot++ {
		if all := t.chosenValuesInSlot(slot, s.nextRecord); len(all) == 1 &&
			all[0].value == c.value {
			return slot
		}
	}
	return 0
}
