package scene

import (
	"cmp"
	"strconv"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// lossKind says what a server knows about a slot whose value its damaged disk has lost.
type lossKind uint8

const (
	lostChosenEntry lossKind = iota + 1 // the slot is chosen; the server waits until it has a copy
	lostVote                            // it has voted there; its promises leave the slot out
)

func lostEntry(slot int64, chosen bool) logEntry {
	c := logEntry{slot: slot, ballot: trace.NoNumber, proposer: trace.NoNode, lost: lostVote}
	if chosen {
		c.lost = lostChosenEntry
	}
	return c
}

// firstLost returns the lowest shown slot of a node's log with a loss of that kind, or 0.
func (n *nodeState) firstLost(kind lossKind) int64 {
	for slot := n.firstShownSlot(); n.diskDamaged && slot < n.logEnd; slot++ {
		if n.entryAt(slot).lost == kind {
			return slot
		}
	}
	return 0
}

func (n *nodeState) hasLostEntries() bool {
	return n.firstLost(lostChosenEntry) != 0 || n.firstLost(lostVote) != 0
}

// hasSoundDisk reports whether a node is certain to restart with the log that it has now.
func (n *nodeState) hasSoundDisk() bool { return !n.lostWrites && !n.diskBlank && !n.diskDamaged }

// isEveryCopyDamaged reports whether each server that has stored a value has had its disk damaged
// since. Otherwise a correct server would still have the value, so its loss has another cause.
func (t *Timeline) isEveryCopyDamaged(s *clusterState, v trace.Value) bool {
	var holders check.Set
	for i := range s.nextRecord {
		switch r := &t.trace.Records[i]; {
		case (r.Kind == trace.Accept || r.Kind == trace.Chosen) && r.Value == v:
			holders = holders.With(r.Node)
		case t.trace.Fact(r).Kind == trace.DiskCorrupts:
			holders = holders.Without(r.Node)
		}
	}
	return holders == 0
}

// describeDamageEvent describes the event of the caption, if it is a step in the repair of a log.
func (t *Timeline) describeDamageEvent(s *clusterState) (sentence, detail string) {
	r := &t.trace.Records[s.caption.recordIndex]
	n := &s.nodes[r.Node]
	name := t.nodeName(r.Node)
	switch {
	case s.caption.topic == captionRepairedLog:
		sentence = name + " has copied the chosen entries back from its peers."
		detail = "It takes part again."
		if slot := n.firstLost(lostVote); slot != 0 {
			detail = "It still lacks its vote in slot " + slotText(slot) + ", and says so."
		}
	case r.Kind != trace.Restart || !n.diskDamaged || n.lostWrites:
		return "", ""
	case n.hasLostEntries():
		return t.describeDamage(s, r.Node)
	default:
		sentence = name + " restarts from a disk that has been damaged."
	}
	return sentence, cmp.Or(n.describeHiddenVote(), detail)
}

// describeHiddenVote says which lost vote a server does not admit to, if there is one.
func (n *nodeState) describeHiddenVote() string {
	if n.hiddenSlot < n.logEnd || n.hiddenSlot == 0 {
		return ""
	}
	return "It hides that it has lost its vote in slot " + slotText(n.hiddenSlot) + "."
}

// describeDamage says what a running server does about its lost entries, if it has any.
func (t *Timeline) describeDamage(s *clusterState, id trace.Node) (sentence, detail string) {
	switch n, name := &s.nodes[id], t.nodeName(id); {
	case n.down:
	case n.firstLost(lostChosenEntry) != 0:
		return name + " finds its disk damaged, and asks its peers for the lost entries.",
			cmp.Or(n.describeHiddenVote(), "It does not vote until it has them.")
	case n.firstLost(lostVote) != 0:
		return name + " has lost its vote in slot " + slotText(n.firstLost(lostVote)) +
			", and says so.", "That vote may have chosen a value, so it never calls the slot empty."
	}
	return "", ""
}

func slotText(slot int64) string { return strconv.FormatInt(slot, 10) }
