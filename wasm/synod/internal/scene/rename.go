package scene

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// noOpText is the trace's name for a no-op. A replica gives a change of members the same name.
const noOpText = "no-op"

// mention identifies the nth noOpText in an element of the trace's Changes.
type mention struct{ change, nth int }

// noteMentions finds the changes of members in the table cells that a replica has just changed.
// Those cells begin at index `first` of the trace's Changes.
func (t *Timeline) noteMentions(server replica, first int) {
	server.TakeMentions(func(text trace.Value, nth int, slot, ballot int64, chosen bool) {
		for i := first; i < len(t.log.Changes); i++ {
			if t.log.Changes[i].Cell == trace.ValueCell(text) {
				t.mentions[mention{i, nth}] = cell{slot: slot, ballot: ballot, chosen: chosen}
				t.mentionTexts[i] = text
			}
		}
	})
}

// Renamed returns a copy of the trace for display, in which each change of members has a name such
// as "members(+D −C)". It returns nil if there is nothing to rename. The records and the hash of
// the original do not change.
//
// Call it after the run has ended, because later events decide whether a change takes effect.
func (t *Timeline) Renamed() *trace.Log {
	if len(t.changes) == 0 {
		return nil
	}
	t.readNewRecords()
	names, shown := &t.log.Names, *t.log
	noOp := names.Of(noOpText)
	nameOf := func(c cell) string {
		c.value = noOp
		if c = t.withChosenBallot(&t.newestState, c); t.membersIn(c) == 0 {
			return noOpText
		}
		if label := t.labels[memberChange{c.slot, t.membersIn(c)}]; label != "" {
			return "members(" + label + ")"
		}
		return "members" // only a member's disk changes
	}
	shown.Records, shown.Changes = slices.Clone(shown.Records), slices.Clone(shown.Changes)
	for i := range shown.Records {
		r := &shown.Records[i]
		if r.Value == noOp {
			r.Value = names.Of(nameOf(t.firstEntryIn(&t.newestState, r)))
		}
		if r.VValue == noOp { // a promise reports a vote
			r.VValue = names.Of(nameOf(cell{slot: r.Slot, ballot: r.VBallot}))
		}
	}
	for i := range shown.Changes {
		if t.mentionTexts[i] == 0 {
			continue
		}
		parts := strings.Split(names.Text(t.mentionTexts[i]), noOpText)
		for nth := range len(parts) - 1 {
			parts[nth] += nameOf(t.mentions[mention{i, nth}])
		}
		shown.Changes[i].Cell = trace.ValueCell(names.Of(strings.Join(parts, "")))
	}
	shown.Names = *names
	return &shown
}
