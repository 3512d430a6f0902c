package flight

import (
	"bytes"
	"math"
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/account"
	"github.com/synodlab/synod/native/internal/flight/events"
	"github.com/synodlab/synod/native/internal/timeline"
)

// A Trace holds the events of a cluster's nodes, in an order that is consistent with causality.
type Trace struct {
	Log     *trace.Log
	Began   time.Time // wall time of the log's time 0, by the first node's clock
	Nodes   []Summary // one per recording, in the same order
	Skipped int       // number of lines that were damaged or did not fit into the log
	// Timeline is the one that the log stores, or nil if the recordings are empty.
	Timeline *timeline.Timeline
	// OmitsEarlierFault is set if the account mentions a fault that a longer span would include.
	OmitsEarlierFault bool
	// History is what the account and the timeline were made from. It also covers the time before
	// the trace.
	History *account.History
}

// A Summary describes one node's contribution to a trace.
type Summary struct {
	Events   int
	From, To time.Time // the period that the recording covers, by the first node's clock
	// Ahead is how far the node's clock is estimated to be ahead of the first node's. It is 0
	// unless messages seemed to arrive before they were sent.
	Ahead time.Duration
	Every int // at its busiest, the node recorded only one command out of this many

	samplingPeriods []samplingPeriod
}

// samplingPeriod is a period in which a node recorded commands at a fixed sampling rate. The period
// starts at startMicros. The node recorded one command out of commandsPerSample.
type samplingPeriod struct {
	startMicros       int64
	commandsPerSample int
}

// Node returns the number of the node that made the recording, or 0 if no event names it.
func (r *Recording) Node() uint8 {
	for line := range bytes.Lines(r.Events) {
		if node := events.Parse(line).Node; node != 0 {
			return node
		}
	}
	return 0
}

// Reconstruct works out what the recordings of different nodes show. It also returns their events,
// with all times converted to the first node's clock.
func Reconstruct(recordings []*Recording) (*account.History, []*events.Stream) {
	var streams []*events.Stream
	var parsed []account.Recording
	for _, r := range recordings {
		s := events.Parse(r.Events)
		streams = append(streams, s)
		parsed = append(parsed, account.Recording{Stream: s, Dead: r.Dead, Observed: r.Observed})
	}
	return account.Reconstruct(parsed, events.Align(streams)), streams
}

// Merge combines the recordings of different nodes into one trace, ordered by happened-before, and
// adds an account and a timeline. If span is not 0, Merge keeps only the events that are at most that much
// older than the last one.
func Merge(recordings []*Recording, span time.Duration) *Trace {
	history, streams := Reconstruct(recordings)

	var since events.Time
	if span > 0 {
		since = history.End() - events.TimeOf(span)
	}
	return MergeStreams(history, streams, since)
}

// MergeSince is like Merge, but keeps the events from the given time on.
func MergeSince(recordings []*Recording, since time.Time) *Trace {
	history, streams := Reconstruct(recordings)
	return MergeStreams(history, streams, events.Time(since.UnixMicro()))
}

// MergeStreams is like MergeSince, for recordings that have been reconstructed.
func MergeStreams(history *account.History, streams []*events.Stream, since events.Time) *Trace {
	var names []string
	for _, s := range streams {
		names = append(names, strconv.Itoa(int(s.Node)))
	}
	r := trace.NewReader(names...)
	r.Whole = true
	t := &Trace{History: history}
	for _, s := range streams {
		t.Nodes = append(t.Nodes, addToTraceReader(r, s, since, history.Deaths(s.Node)))
		t.Skipped += s.Skipped
	}
	lines := history.Account(since, account.MaxLines)
	t.OmitsEarlierFault = len(lines) > 0 && lines[0].MentionsEarlierFault

	r.Merge(0)
	t.Log = r.Log
	t.Began = time.UnixMicro(r.Began())
	t.Skipped += r.Skipped
	t.pruneUnpairedRecords()

	if n := len(t.Log.Records); n > 0 {
		// Mention the nodes without a recording, which would otherwise seem idle.
		for _, name := range t.Log.Nodes[len(t.Nodes):] {
			t.Log.Append(t.newRemarkRecord(t.Log.Records[n-1].At,
				"the events of node "+name+" are missing"))
		}
	}

	t.Timeline = history.Timeline(since)
	t.addAccount(lines)
	return t
}

// addToTraceReader feeds a node's events from the time since on to a trace reader. A killed process
// cannot record its own crash, so it inserts a crash event at each of the given times.
func addToTraceReader(to *trace.Reader, stream *events.Stream, since events.Time,
	deaths []events.Time) Summary {
	addDeathsUntil := func(until events.Time) {
		for ; len(deaths) > 0 && deaths[0] <= until; deaths = deaths[1:] {
			if deaths[0] >= since {
				crash := trace.New(trace.Crash, trace.NoNode)
				crash.At = int64(deaths[0])
				to.Tell(crash, strconv.Itoa(int(stream.Node)), "", "", "", "")
			}
		}
	}

	s := Summary{Every: 1, Ahead: stream.Ahead.Duration()}
	var line []byte
	for i := range stream.Events {
		e := &stream.Events[i]
		if stream.BeginsProcess(e) {
			addDeathsUntil(e.At)
		}
		// A node whose recording ends before the trace still reports when that was.
		s.To = time.UnixMicro(int64(e.At))
		if e.At < since {
			continue
		}

		s.addEvent(e)
		if !e.IsBeat && !stream.IsBookkeeping(e) {
			line = stream.AppendLine(line[:0], e)
			to.Take(line)
		}
	}
	addDeathsUntil(math.MaxInt64)

	if s.From.IsZero() {
		s.From = s.To
	}
	return s
}

func (s *Summary) addEvent(e *events.Event) {
	if s.From.IsZero() {
		s.From = time.UnixMicro(int64(e.At))
	}

	every := int(e.Every)
	s.Every = max(s.Every, every)
	n := len(s.samplingPeriods)
	if n == 0 || s.samplingPeriods[n-1].commandsPerSample != every {
		s.samplingPeriods = append(s.samplingPeriods, samplingPeriod{int64(e.At), every})
	}
}

// nodeWasRecordingAt reports whether node n's recording includes the log time at.
func (t *Trace) nodeWasRecordingAt(n trace.Node, at int64) bool {
	when := t.Began.Add(time.Duration(at) * time.Microsecond)
	return int(n) < len(t.Nodes) && !when.Before(t.Nodes[n].From) && !when.After(t.Nodes[n].To)
}

// samplingInterval returns the largest sampling interval among the nodes that were up at the given
// time. A busy node records only some commands. A result of N means that all of these nodes
// recorded the command in every Nth slot.
func (t *Trace) samplingInterval(at int64, down map[trace.Node]bool) int64 {
	every := 1
	for n := range trace.Node(len(t.Nodes)) {
		s := &t.Nodes[n]
		i := sort.Search(len(s.samplingPeriods), func(i int) bool {
			return s.samplingPeriods[i].startMicros > t.Began.UnixMicro()+at
		})
		if i > 0 && !down[n] && t.nodeWasRecordingAt(n, at) {
			every = max(every, s.samplingPeriods[i-1].commandsPerSample)
		}
	}
	return int64(every)
}

// newRemarkRecord returns a trace record that holds a remark for the reader, such as that events
// are missing.
func (t *Trace) newRemarkRecord(at int64, text string) trace.Record {
	x := trace.New(trace.Note, trace.NoNode)
	x.At = at
	x.Note = t.Log.Names.Of(text)
	return x
}

// pruneUnpairedRecords handles messages for which only the send or only the delivery was recorded.
// An undelivered message is shown as lost if its receiver was down. If the receiver was recording,
// the same goes for a message of an election, and for one whose sender it suspected. Other such
// messages are dropped, because they may well have arrived.
func (t *Trace) pruneUnpairedRecords() {
	l := t.Log
	arrived := make([]bool, len(l.Records)+1) // indexed by the Cause value that refers to the send
	for _, x := range l.Records {
		arrived[x.Cause] = true
	}

	suspects := l.Names.Of(trace.Suspects)
	trusts := l.Names.Of(trace.Trusts)
	down := map[trace.Node]bool{}
	deaf := map[[2]trace.Node]bool{}
	moved := make([]uint32, len(l.Records)+1) // maps old Cause values to new ones
	var kept []trace.Record
	reported := int64(1)

	for i, x := range l.Records {
		lost := false
		leftOut := false
		switch {
		case x.Kind == trace.Crash, x.Kind == trace.Restart:
			down[x.Node] = x.Kind == trace.Crash
			for n := range l.Nodes {
				delete(deaf, [2]trace.Node{x.Node, trace.Node(n)})
			}
		case x.Note == suspects, x.Note == trusts:
			deaf[[2]trace.Node{x.Node, x.To}] = x.Note == suspects
		case x.Kind == trace.Send && !arrived[i+1]:
			covered := t.nodeWasRecordingAt(x.To, x.At)
			lost = down[x.To] ||
				(covered && (t.isElectionOrFault(&x) || deaf[[2]trace.Node{x.To, x.From}]))
			leftOut = !lost
		case x.Kind == trace.Accept, x.Kind == trace.Chosen, x.Kind == trace.Execute:
			// Drop a command if some node did not record it because of sampling. It would seem to
			// be chosen without a quorum.
			every := t.samplingInterval(x.At, down)
			leftOut = x.Slot%every != 0
			if !leftOut && every != reported {
				reported = every
				kept = append(kept, t.newRemarkRecord(x.At, trace.PartText(every)))
			}
		case x.Kind == trace.Deliver && x.Cause == 0:
			leftOut = t.nodeWasRecordingAt(x.From, x.At) && !t.isElectionOrFault(&x)
		}

		if leftOut {
			continue
		}
		if int(x.Node) < len(t.Nodes) {
			t.Nodes[x.Node].Events++
		}

		x.Cause = moved[x.Cause]
		kept = append(kept, x)
		moved[i+1] = uint32(len(kept))
		if lost {
			x.Kind = trace.Lose
			x.Node = x.To
			x.Cause = moved[i+1]
			kept = append(kept, x)
		}
	}

	l.Records = kept
	l.Changes = nil
}

// isElectionOrFault reports whether a record belongs to an election or a fault.
func (t *Trace) isElectionOrFault(x *trace.Record) bool {
	switch x.Kind {
	case trace.Accept, trace.Chosen, trace.Execute:
		return false
	case trace.Send, trace.Deliver, trace.Lose:
		return x.Type > 0 &&
			slices.Contains([]string{"prepare", "promise", "nack"}, t.Log.Kinds[x.Type-1])
	}
	return x.Node != trace.NoNode
}

// Lines encodes the trace as JSON lines, one event per line.
func (t *Trace) Lines() (b []byte) {
	for i := range t.Log.Records {
		b = t.Log.AppendJSON(b, i)
	}
	return b
}
