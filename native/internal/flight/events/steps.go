package events

import (
	"slices"
	"time"

	"github.com/synodlab/synod/core/trace"
)

// This file undoes the steps of a clock that was set while its node was recording. It trusts the
// newest setting, and moves the earlier events. Otherwise a clock that was once hours ahead would
// put the end of a trace into the future, and the real incident before its beginning.

// maxAgeAfterMark is how much older than a mark the next lines of a file can be.
const maxAgeAfterMark = 120 * Second

// A Step says that a node's clock was set at the time At, by the given amount.
type Step struct {
	Node   uint8
	At, By Time
}

// undoBackwardSteps moves the events before each step back in time, so that the step leaves no gap.
func (s *Stream) undoBackwardSteps() (steps []Step) {
	var shift, nextLine Time
	var last *Event
	for i := range slices.Backward(s.Events) {
		e := &s.Events[i]
		e.At += shift

		// Bookkeeping is written at once, so it can be newer than the events that follow it.
		limit := nextLine + minClockChange
		if s.IsBookkeeping(e) && last != nil && !s.IsBookkeeping(last) && !s.BeginsProcess(last) {
			limit = nextLine + maxAgeAfterMark
		}

		if last != nil && e.At > limit {
			by := nextLine - e.At
			steps = append(steps, Step{s.Node, nextLine, by})
			shift += by
			e.At += by
		}
		last = e
		nextLine = e.At
	}
	return steps
}

// undoForwardStep removes a gap of about the given length, which the node has taken for a pause.
func (s *Stream) undoForwardStep(length Time) (step Step, found bool) {
	for i := range slices.Backward(s.Events) {
		e := &s.Events[i]
		if e.Kind != trace.Note || s.Note(e) != Wakes {
			continue
		}
		gap, err := time.ParseDuration(s.Value(e))
		if err != nil || (gap-length.Duration()).Abs() > time.Second {
			continue
		}

		by := min(TimeOf(gap), length)
		for k := range s.Events[:i] {
			s.Events[k].At += by
		}
		s.texts[e.texts-1].value = (gap - by.Duration()).String()
		return Step{s.Node, e.At, by}, true
	}
	return step, false
}
