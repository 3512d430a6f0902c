package scene

import (
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// keptSlots is the number of each node's newest log slots that are tracked and shown.
const keptSlots = 16

// cell is a slot of a node's log.
type cell struct {
	slot   int64
	ballot int64       // the ballot in which the node accepted the value, or NoNumber
	votes  check.Set   // on the proposer, the nodes that are known to have accepted the value
	value  trace.Value // 0 if the cell is empty, or if it is chosen and the value is unknown
	owner  trace.Node  // the node that started the ballot
	chosen bool
}

// cellOf returns the entry that a record is about.
func cellOf(r *trace.Record) cell {
	return cell{slot: slotOf(r), ballot: r.Ballot, value: r.Value, owner: trace.NoNode,
		chosen: r.Kind == trace.Chosen || r.Kind == trace.Execute}
}

// cell returns the node's entry for a log slot, or nil if the slot is not kept.
func (n *node) cell(slot int64) *cell {
	if slot < n.firstKeptSlot() {
		return nil
	}
	n.logEnd = max(n.logEnd, slot+1)
	c := &n.cells[slot%keptSlots]
	if c.slot != slot {
		*c = cell{slot: slot}
	}
	return c
}

// firstKeptSlot returns the lowest slot that is kept. Logs begin at slot 1.
func (n *node) firstKeptSlot() int64 { return max(n.logEnd-keptSlots, 1) }

// firstUnchosen returns the node's lowest log slot whose value is not yet known to be chosen, or
// nil if there is none.
func (n *node) firstUnchosen() *cell {
	for slot := n.firstKeptSlot(); slot < n.logEnd; slot++ {
		if c := n.cell(slot); c.value != 0 && !c.chosen {
			return c
		}
	}
	return nil
}

// withChosenBallot returns c with the ballot that chose it, if it is chosen. The node's own vote
// does not show that ballot, because a ballot that failed may have proposed the same value.
func (t *Timeline) withChosenBallot(s *state, c cell) cell {
	if !c.chosen {
		return c
	}
	c.ballot, c.owner = trace.NoNumber, trace.NoNode
	if d := t.decisionFor(c.slot, c.value, s.nextRecord); d != nil {
		c.ballot, c.owner = d.ballot, d.owner
	}
	return c
}

// applyAccept applies an Accept record.
func (t *Timeline) applyAccept(s *state, r *trace.Record) {
	n, c := &s.nodes[r.Node], cellOf(r)
	c.owner, c.votes = t.ballotOwnerIn(r), check.SetOf(r.Node)
	n.followBallot(r.Ballot, c.owner, r.At)
	t.storeEntry(s, n, c)
	// Below the highest slot that a promise reported, a leader proposes only reported values and
	// no-ops. Announce the first such value.
	if n.role == leader && r.Ballot == n.ballot && c.slot < n.inheritedEnd &&
		t.kindOfEntry(c) != noOpEntry {
		n.inheritedEnd = 0
		s.caption = captionEvent{record: s.nextRecord - 1, topic: topicInherited, entry: c}
	}
}

// storeEntry puts an entry into a node's log.
func (t *Timeline) storeEntry(s *state, n *node, c cell) {
	old := n.cell(c.slot)
	if old == nil {
		return
	}
	// A new leader may propose a chosen value again, which does not make it any less chosen.
	if old.chosen && old.value == c.value {
		return
	}
	// The trace has one name for no-ops and changes of members, so compare the members too.
	if now := t.withChosenBallot(s, c); old.value != 0 && !old.chosen && c.value != 0 &&
		(old.value != c.value || t.membersIn(*old) != t.membersIn(now)) {
		s.caption = captionEvent{record: s.nextRecord - 1, topic: topicReplaced, entry: now,
			old: *old}
	}
	*old = c
}

// chooseUpTo marks all slots of a node's log up to last as chosen.
func (t *Timeline) chooseUpTo(s *state, n *node, last int64) {
	n.logEnd = max(n.logEnd, last+1)
	for slot := n.firstKeptSlot(); slot <= last; slot++ {
		if n.cell(slot).chosen {
			continue
		}
		c := cell{slot: slot, chosen: true}
		if all := t.decisionsIn(slot, s.nextRecord); len(all) > 0 {
			c.value = all[len(all)-1].value
		}
		t.storeEntry(s, n, c)
	}
}

// recoverLog replaces the log of a node that has just restarted with the log on its disk.
func (t *Timeline) recoverLog(s *state, n *node) {
	found, known := t.recoveries[s.nextRecord-1]
	if !known {
		return
	}
	n.cells, n.logEnd = [keptSlots]cell{}, 0
	t.chooseUpTo(s, n, found.prefix)
	for _, c := range found.cells {
		c.owner = t.ballotOwner(c.ballot)
		t.storeEntry(s, n, c)
	}
}

func (t *Timeline) appendLog(w *writer, s *state, n *node) {
	w.Open("log", '[')
	for slot := n.firstKeptSlot(); slot < n.logEnd; slot++ {
		if c := n.cell(slot); c.value != 0 || c.chosen {
			t.appendCell(w, s, t.withChosenBallot(s, *c))
		}
	}
	// Without slots, the order in which a server executed the commands takes the place of a log.
	if !t.hasSlots && !t.hasVotes {
		t.appendExecuted(w, s, n.executed, keptSlots)
	}
	w.Close(']')
}

// appendExecuted writes the last `count` commands of h, each in the color of its client.
func (t *Timeline) appendExecuted(w *writer, s *state, h trace.History, count int) {
	if h == 0 || count == 0 {
		return
	}
	v, before := t.log.Histories.Last(h)
	t.appendExecuted(w, s, before, count-1)
	t.appendCell(w, s, cell{slot: int64(t.log.Histories.Len(h)), ballot: trace.NoNumber, value: v,
		owner: t.clientOf(v), chosen: true})
}

// clientOf returns the client that issued a command, or NoNode.
func (t *Timeline) clientOf(v trace.Value) trace.Node {
	if c, known := t.commands[v]; known {
		return c.client
	}
	return trace.NoNode
}

func (t *Timeline) appendCell(w *writer, s *state, c cell) {
	w.Open("", '{')
	w.Int("slot", c.slot)
	w.String("label", t.cellText(c))
	w.optional("kind", t.kindOfEntry(c))
	w.optional("ballot", ballotText(c.ballot))
	w.node("owner", c.owner)
	w.flag("chosen", c.chosen)
	w.flag("disputed", c.chosen && len(t.decisionsIn(c.slot, s.nextRecord)) > 1)
	w.Close('}')
}
