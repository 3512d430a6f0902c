package scene

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// The kinds of log entries that are not commands, by the names that the page uses.
const (
	entryKindNoOp     = "noop"
	entryKindReconfig = "members"
)

// membersInEntry returns the members that an entry names, or 0 if it is not known to change them.
func (t *Timeline) membersInEntry(c logEntry) check.Set {
	if p := (proposalKey{c.slot, c.ballot}); t.proposedReconfigs[p].members != 0 &&
		!t.isReconfigSuperseded(p) {
		return t.proposedReconfigs[p].members
	}
	if t.realCluster || t.paxosReplicas != 0 {
		return 0 // only the textbook's log spells out the members
	}
	if list, ok := strings.CutPrefix(t.trace.Names.Text(c.value), "members "); ok {
		return t.parseNodeList(list)
	}
	return 0
}

// isReconfigSuperseded reports whether a change of members acts as a no-op, because an earlier slot
// replaces the same configuration. That is common: a leader repeats a change until it is chosen.
func (t *Timeline) isReconfigSuperseded(p proposalKey) bool {
	won := func(p proposalKey) bool {
		all := t.decisionsBySlot[p.slot]
		return len(all) > 0 && all[0].ballot == p.ballot
	}
	return slices.ContainsFunc(t.reconfigsByBaseConfig[t.proposedReconfigs[p].baseConfig],
		func(earlier proposalKey) bool {
			switch {
			case earlier.slot >= p.slot:
				return false
			case won(p) && len(t.decisionsBySlot[earlier.slot]) > 0:
				return won(earlier)
			}
			// An unchosen entry means what its leader meant, whatever later ballots have chosen.
			return earlier.ballot == p.ballot || (earlier.ballot < p.ballot && won(earlier))
		})
}

// kindOfEntry returns entryKindNoOp, entryKindReconfig, or "" for a command.
func (t *Timeline) kindOfEntry(c logEntry) string {
	switch text := string(t.trace.Names.Bytes(c.value)); {
	case c.lost != 0:
		return ""
	case c.slot == 0 || t.clientOfCommand(c.value) != trace.NoNode: // a command may have any name
		return ""
	case t.membersInEntry(c) != 0, t.realCluster && text == "configure":
		return entryKindReconfig
	case text == noOpText, t.realCluster && text == "noop":
		return entryKindNoOp
	}
	return ""
}

// reconfigLabel returns the short form of a change of members, such as "+S6 −S5".
func (t *Timeline) reconfigLabel(before, after check.Set) string {
	var joining, leaving string
	for n, name := range t.trace.Nodes {
		if (after &^ before).Has(trace.Node(n)) {
			joining += " +" + name
		} else if (before &^ after).Has(trace.Node(n)) {
			leaving += " −" + name
		}
	}
	return strings.TrimSpace(joining + leaving)
}

// entryLabel returns the text that is drawn in a slot of a node's log.
func (t *Timeline) entryLabel(c logEntry) string {
	switch kind := t.kindOfEntry(c); {
	case c.lost != 0:
		return "?"
	case kind == entryKindNoOp:
		return "–"
	case kind == entryKindReconfig:
		// There is no label if only a member's disk changes, or if the trace names no members.
		return cmp.Or(t.reconfigLabels[reconfigLogEntry{c.slot, t.membersInEntry(c)}], "members")
	case c.value == 0 && c.chosen:
		return "earlier entry"
	}
	return t.shortValueText(c.value)
}

// entryName returns an entry as a sentence names it.
func (t *Timeline) entryName(c logEntry) string {
	switch t.kindOfEntry(c) {
	case entryKindNoOp:
		return "an empty entry"
	case entryKindReconfig:
		label := t.reconfigLabels[reconfigLogEntry{c.slot, t.membersInEntry(c)}]
		return strings.TrimSpace("the membership change " + label)
	}
	return t.shortValueText(c.value)
}

func (t *Timeline) entryNameWithSlot(c logEntry) string {
	return t.entryName(c) + " in slot " + strconv.FormatInt(c.slot, 10)
}

// firstEntryInMessage returns the first entry in a message, or an empty cell.
func (t *Timeline) firstEntryInMessage(s *clusterState, r *trace.Record) logEntry {
	c := logEntryFromRecord(r)
	switch kind := t.messageKind(r); {
	case kind == "accept": // the trace omits the values of a batch, but not its ballot and slot
	case r.Value == 0:
		return logEntry{}
	case kind == "chosen":
		c.chosen = true
	}
	return t.entryWithChosenBallot(s, c)
}

// pendingReconfig returns a running node that is pursuing a change of members, and the members that
// it wants. If there is none, the set is empty.
func (t *Timeline) pendingReconfig(s *clusterState) (asked trace.Node, wanted check.Set) {
	for i := range s.nodes {
		id := trace.Node(i)
		set := t.nodeStatusAt(s, id).requestedMembers
		// If several servers were asked, the leader is the one that can act.
		if set != 0 && set != s.members && !s.nodes[i].down && (wanted == 0 || id == s.leader()) {
			asked = id
			wanted = set
		}
	}
	return asked, wanted
}
