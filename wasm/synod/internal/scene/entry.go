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
	noOpEntry    = "noop"
	membersEntry = "members"
)

// membersIn returns the members that an entry names, or 0 if it is not known to change them.
func (t *Timeline) membersIn(c cell) check.Set {
	if p := (proposal{c.slot, c.ballot}); t.changes[p].members != 0 && !t.isSuperseded(p) {
		return t.changes[p].members
	}
	if t.realCluster || t.replicas != 0 {
		return 0 // only the textbook's log spells out the members
	}
	if list, ok := strings.CutPrefix(t.log.Names.Text(c.value), "members "); ok {
		return t.nodesIn(list)
	}
	return 0
}

// isSuperseded reports whether a change of members acts as a no-op, because an earlier slot
// replaces the same configuration. That is common: a leader repeats a change until it is chosen.
func (t *Timeline) isSuperseded(p proposal) bool {
	won := func(p proposal) bool {
		all := t.decisions[p.slot]
		return len(all) > 0 && all[0].ballot == p.ballot
	}
	return slices.ContainsFunc(t.successors[t.changes[p].base], func(earlier proposal) bool {
		switch {
		case earlier.slot >= p.slot:
			return false
		case won(p) && len(t.decisions[earlier.slot]) > 0:
			return won(earlier)
		}
		// An unchosen entry means what its leader meant, whatever later ballots have chosen.
		return earlier.ballot == p.ballot || earlier.ballot < p.ballot && won(earlier)
	})
}

// kindOfEntry returns noOpEntry, membersEntry, or "" for a command.
func (t *Timeline) kindOfEntry(c cell) string {
	switch text := string(t.log.Names.Bytes(c.value)); {
	case c.slot == 0 || t.clientOf(c.value) != trace.NoNode: // a command may have any name
		return ""
	case t.membersIn(c) != 0, t.realCluster && text == "configure":
		return membersEntry
	case text == noOpText, t.realCluster && text == "noop":
		return noOpEntry
	}
	return ""
}

// changeLabel returns the short form of a change of members, such as "+S6 −S5".
func (t *Timeline) changeLabel(before, after check.Set) string {
	var joining, leaving string
	for n, name := range t.log.Nodes {
		if (after &^ before).Has(trace.Node(n)) {
			joining += " +" + name
		} else if (before &^ after).Has(trace.Node(n)) {
			leaving += " −" + name
		}
	}
	return strings.TrimSpace(joining + leaving)
}

// cellText returns the text that is drawn in a slot of a node's log.
func (t *Timeline) cellText(c cell) string {
	switch kind := t.kindOfEntry(c); {
	case kind == noOpEntry:
		return "–"
	case kind == membersEntry:
		// There is no label if only a member's disk changes, or if the trace names no members.
		return cmp.Or(t.labels[memberChange{c.slot, t.membersIn(c)}], "members")
	case c.value == 0 && c.chosen:
		return "earlier entry"
	}
	return t.shortValue(c.value)
}

// entryName returns an entry as a sentence names it.
func (t *Timeline) entryName(c cell) string {
	switch t.kindOfEntry(c) {
	case noOpEntry:
		return "an empty entry"
	case membersEntry:
		label := t.labels[memberChange{c.slot, t.membersIn(c)}]
		return strings.TrimSpace("the membership change " + label)
	}
	return t.shortValue(c.value)
}

func (t *Timeline) entryText(c cell) string {
	return t.entryName(c) + " in slot " + strconv.FormatInt(c.slot, 10)
}

// firstEntryIn returns the first entry in a message, or an empty cell.
func (t *Timeline) firstEntryIn(s *state, r *trace.Record) cell {
	c := cellOf(r)
	switch kind := t.kindOf(r); {
	case kind == "accept": // the trace omits the values of a batch, but not its ballot and slot
	case r.Value == 0:
		return cell{}
	case kind == "chosen":
		c.chosen = true
	}
	return t.withChosenBallot(s, c)
}

// pendingChange returns a running node that is pursuing a change of members, and the members that
// it wants. If there is none, the set is empty.
func (t *Timeline) pendingChange(s *state) (asked trace.Node, wanted check.Set) {
	for i := range s.nodes {
		id := trace.Node(i)
		set := t.reportedStatus(s, id).requestedMembers
		// If several servers were asked, the leader is the one that can act.
		if set != 0 && set != s.members && !s.nodes[i].down && (wanted == 0 || id == s.leader()) {
			asked, wanted = id, set
		}
	}
	return asked, wanted
}
