package status

import (
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/events"
	"github.com/synodlab/synod/native/internal/health"
)

// This file records when each health condition begins and ends. A change in its details, such as
// the amount of free space, is not an event, so a lasting condition lets the recorder fall quiet.

// RecordConditions records the differences between the node's conditions and those of the last call.
func (ev *Events) RecordConditions(all health.Set) {
	recorder := ev.flightRecorder
	if recorder == nil {
		return
	}

	before := ev.reportedFaults.conditions
	now := all.Recorded()
	for _, c := range before {
		if !hasConditionLike(now, c) {
			ev.beginConditionLine(c, events.NoLongerSays+c.Sentence())
			ev.recordFaultLine()
		}
	}
	for _, c := range now {
		if !hasConditionLike(before, c) {
			ev.beginConditionLine(c, events.Says+c.String())
			ev.recordFaultLine()
		}
	}
	ev.reportedFaults.conditions = now

	// A quiet recorder would discard the lines, so it writes them with its next mark.
	if recorder.fileLacksState && !recorder.quiet.isQuiet {
		recorder.eventLines = recorder.appendStandingState(recorder.eventLines)
	}
}

func hasConditionLike(set health.Set, c health.Condition) bool {
	identity := identityOf(c)
	return slices.ContainsFunc(set, func(other health.Condition) bool {
		return other.Name == c.Name && identityOf(other) == identity
	})
}

// identityOf returns the name of a condition, and any node or link that it is about. A node can have
// one condition for several peers at a time. Both directions of a link count as one.
func identityOf(c health.Condition) string {
	switch {
	case c.From != 0 || c.To != 0:
		return fmt.Sprintf("%s %d-%d", c.Name, min(c.From, c.To), max(c.From, c.To))
	case c.Node != 0:
		return fmt.Sprintf("%s %d", c.Name, c.Node)
	}
	return string(c.Name)
}

// appendStandingState appends lines that repeat the configuration and the health conditions. Each
// file gets them, and so does each fetched recording, because the files with the original events
// are soon deleted. An account would then miss a loss of the quorum, or a lasting condition.
func (f *Flight) appendStandingState(lines []byte) []byte {
	f.fileLacksState = false

	ev := f.events
	// A node that has not joined a cluster, or is restoring its files, knows no configuration.
	if f.core.IsOpen() {
		era := f.core.Era()
		ev.beginConfigureLine(&era, events.Repeated)
		ev.addFormatField()
		lines = ev.appendUnnumberedLine(lines)
	}

	for _, c := range ev.reportedFaults.conditions {
		ev.beginConditionLine(c, events.StillSays+c.String())
		lines = ev.appendUnnumberedLine(lines)
	}
	return lines
}

func (ev *Events) beginConditionLine(c health.Condition, note string) {
	ev.beginJSONLine(trace.Note)
	ev.addTextField(`,"note":`, note)
	ev.addTextField(`,"condition":`, identityOf(c))
}

func (ev *Events) addFormatField() { ev.addNumberField(`,"format":`, events.Format) }
