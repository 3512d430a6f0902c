package diagram

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/trace"
)

// heartbeatKind is the heartbeat message kind, numbered after paxosKinds.
const heartbeatKind uint8 = 9

func causedBy(event int) recordOption {
	return func(r *trace.Record) { r.Cause = uint32(event) + 1 }
}

// lostHeartbeatsTrace builds a run in which four heartbeats of S1 arrive and three are lost, after
// which S2 starts an election. It returns the first lost heartbeat.
func lostHeartbeatsTrace() (s *traceBuilder, missed int) {
	s = newTrace("S1", "S2")
	s.Kinds = append(slices.Clone(paxosKinds), "beat")
	s.event(trace.Lead, 0, s.ballot(1))
	for i := range 7 {
		s.now += 25_000
		sent := s.send(0, 1, heartbeatKind, causedBy(s.event(trace.Timer, 0, s.withNote("beat"))))
		s.now += 1000
		if i < 4 {
			s.deliver(sent)
		} else {
			s.lose(sent)
		}
		if i == 4 {
			missed = sent
		}
	}
	s.now += 50_000
	timer := s.event(trace.Timer, 1, s.withNote("election"))
	s.deliver(s.send(1, 0, prepare, causedBy(timer), s.ballot(2)))
	s.event(trace.Write, 0)
	s.event(trace.Promise, 0, s.ballot(2))
	s.now += 400_000
	s.event(trace.Timer, 1, s.withNote("beat"))
	return s, missed
}

// shownEvents returns the records of a log that are visible at a level of detail.
func shownEvents(d *Diagram, log *trace.Log, detail Detail) (events []int) {
	d.Layout(log, &Options{Detail: detail, Beats: 1 << (heartbeatKind - 1)})
	for i := range log.Records {
		if len(d.Left) == 0 || !d.Left[i] {
			events = append(events, i)
		}
	}
	return events
}

func TestKeyEventsViewHidesAllHeartbeatsExceptTheMissedOne(t *testing.T) {
	s, missed := lostHeartbeatsTrace()
	var d Diagram
	var kinds []trace.Kind
	for _, i := range shownEvents(&d, s.Log, Story) {
		r := &s.Records[i]
		kinds = append(kinds, r.Kind)
		require.True(t, r.Type != heartbeatKind || i == missed || int(r.Cause) == missed+1, i)
	}
	require.Equal(t, []trace.Kind{trace.Lead, trace.Send, trace.Lose, trace.Timer, trace.Send,
		trace.Deliver, trace.Promise}, kinds)
	require.Len(t, d.Arrows, 2)

	require.Equal(t, []uint32{4, 2, 0}, d.FoldBeats)
	require.Equal(t, int64(400_000), d.Folds[2].Micros, "the silence at the end")
	require.Greater(t, d.Head[len(d.Head)-1], d.Folds[2].X)
}

func TestMessagesViewOmitsTimersAndWrites(t *testing.T) {
	s, _ := lostHeartbeatsTrace()
	var d Diagram
	events := shownEvents(&d, s.Log, Messages)
	require.Len(t, events, len(s.Records)-9)
	require.Len(t, d.Arrows, 8)
	require.Len(t, shownEvents(&d, s.Log, All), len(s.Records))
	require.Empty(t, d.Left)
}

func TestKeyEventsViewShowsTheLateHeartbeatThatCausedASuspicion(t *testing.T) {
	s := newTrace("S1", "S2")
	s.Kinds = append(slices.Clone(paxosKinds), "beat")
	first := s.send(0, 1, heartbeatKind)
	s.now = 10_000
	s.send(0, 1, heartbeatKind)
	s.now = 30_000
	s.note(trace.Suspects, 1, func(r *trace.Record) { r.To = 0 })
	late := s.deliver(first)
	var d Diagram
	require.Equal(t, []int{first, 2, late}, shownEvents(&d, s.Log, Story), "it came too late")
}

func TestKeyEventsViewShowsAWriteLostInACrash(t *testing.T) {
	s := newTrace("S1")
	s.event(trace.Write, 0)
	s.event(trace.Sync, 0)
	lost := s.event(trace.Write, 0)
	crash := s.event(trace.Crash, 0)
	var d Diagram
	require.Equal(t, []int{lost, crash}, shownEvents(&d, s.Log, Story))
}

// This test lays out a log as it grows. Only the end of the log shows which heartbeat was missed.
func TestIncrementalAndFullLayoutAgreeOnMissedHeartbeats(t *testing.T) {
	s, _ := lostHeartbeatsTrace()
	for _, detail := range []Detail{Messages, Story} {
		var whole, pieces Diagram
		shownEvents(&whole, s.Log, detail)
		part := *s.Log
		for n := range len(s.Records) + 1 {
			part.Records = s.Records[:n]
			shownEvents(&pieces, &part, detail)
		}
		require.Equal(t, whole.X, pieces.X)
		require.Equal(t, whole.Arrows, pieces.Arrows)
		require.Equal(t, whole.Folds, pieces.Folds)
		require.Equal(t, whole.Left, pieces.Left)
	}
}

func TestSVGCountsOmittedHeartbeats(t *testing.T) {
	s, _ := lostHeartbeatsTrace()
	var d Diagram
	picture := AppendSVG(nil, &d, s.Log,
		&Options{Detail: Story, Beats: 1 << (heartbeatKind - 1)}, nil)
	require.Contains(t, string(picture), ">4 heartbeats</text>")
	require.NotContains(t, string(picture), ">0 heartbeats</text>")
}
