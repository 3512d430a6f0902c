package account

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/events"
)

const (
	// A process's patience is the longest gap between heartbeats that means nothing. It is this
	// many of its usual intervals, which allows for a leader that beats half as often once it is a
	// follower.
	patienceInBeats = 4
	minPatience     = 500 * events.Millisecond
	// minBeats is the number of heartbeat intervals that a link needs for a reliable median.
	// With fewer, a single pause could be the median.
	minBeats = 4
	// firstCompleteFormat is the first version of the recordings that has all health conditions.
	firstCompleteFormat = 2
)

// A node holds what one recording shows about its own node.
type node struct {
	Recording
	processes []*process
	// deliveries holds the messages from each peer, in the order of their times.
	deliveries map[uint8][]*events.Event
	suspects   map[uint8][]*events.Event // the same for its notes that it suspects each peer
	trusts     map[uint8][]*events.Event // the same for its notes that it hears each peer again

	watched spans // the recording has the node's heartbeats, so it would have those of a peer
	covered spans // the recording shows whether the node is running; this includes its idle time
	sampled spans // the node was so busy that it left out events
	pauses  spans
	stalls  spans // it has recorded nothing, although for too short a time to call it a pause
	absent  spans // the node is down or paused
}

// A beginning says how a process has started.
type beginning uint8

const (
	beganEarlier beginning = iota // the oldest files have been deleted
	beganWithData
	beganEmpty
)

// A process is one execution of a node.
type process struct {
	events    []events.Event // empty if only its parent knows of it
	beginning beginning
	start     Time
	firstSend Time // or its last event, if it has sent nothing
	last      Time // of its last event
	lastSend  *events.Event
	lastHeard Time // of the last message that it has received
	patience  Time
	beats     bool // it has sent enough heartbeats that their absence means something
	endsIdle  bool // its last line is a mark, so it may have run for another minute

	hasCurrentFormat bool // it records all health conditions; see events.Format

	ending    ending
	lastSign  Time   // the last time at which a recording shows it to run
	endsAt    Time   // the earliest time at which it can have ended
	endsBy    Time   // the latest such time
	returnsAt Time   // when the node is next known to run, or forever
	stopError string // if it has stopped by itself
}

func readNode(r Recording) *node {
	n := &node{
		Recording:  r,
		deliveries: map[uint8][]*events.Event{},
		suspects:   map[uint8][]*events.Event{},
		trusts:     map[uint8][]*events.Event{},
	}
	first := 0
	for i := range r.Events {
		e := &r.Events[i]
		switch {
		case e.Kind == trace.Deliver:
			n.deliveries[e.Peer] = append(n.deliveries[e.Peer], e)
		case r.Note(e) == trace.Suspects:
			n.suspects[e.Peer] = append(n.suspects[e.Peer], e)
		case r.Note(e) == trace.Trusts:
			n.trusts[e.Peer] = append(n.trusts[e.Peer], e)
		}
		if i+1 == len(r.Events) || r.BeginsProcess(&r.Events[i+1]) {
			n.processes = append(n.processes, n.readProcess(r.Events[first:i+1]))
			first = i + 1
		}
	}

	// The order differs from that of the files only if the clock was set back.
	for _, all := range n.deliveries {
		slices.SortStableFunc(all, func(a, b *events.Event) int { return cmp.Compare(a.At, b.At) })
	}
	n.watched = unite(n.watched)
	n.sampled = unite(n.sampled)
	n.pauses = unite(n.pauses)
	n.stalls = unite(n.stalls)
	n.addObservedStarts()
	return n
}

func (n *node) readProcess(all []events.Event) *process {
	p := &process{events: all, start: all[0].At, endsIdle: n.IsMark(&all[len(all)-1])}
	switch {
	case all[0].Kind == trace.Restart:
		p.beginning = beganWithData
	case n.BeginsProcess(&all[0]):
		p.beginning = beganEmpty
	}

	for i := range all {
		e := &all[i]
		p.last = max(p.last, e.At)
		p.hasCurrentFormat = p.hasCurrentFormat || e.Format >= firstCompleteFormat || n.Condition(e) != ""
		if e.Kind == trace.Send {
			p.firstSend = cmp.Or(p.firstSend, e.At)
			p.lastSend = e
		}
		if note := n.Note(e); e.Kind == trace.Note && strings.HasPrefix(note, events.Stops) {
			p.ending = stopped
			p.stopError = strings.TrimPrefix(note[len(events.Stops):], ": ")
		}
	}
	p.firstSend = cmp.Or(p.firstSend, p.last)

	interval, isKnown := n.usualBeatInterval(all)
	p.beats = isKnown
	p.patience = max(patienceInBeats*interval, minPatience)
	n.findGaps(p)
	return p
}

// usualBeatInterval returns the median time between two heartbeats to the same peer.
func (n *node) usualBeatInterval(all []events.Event) (interval Time, isKnown bool) {
	var last [256]Time
	var counts [256]int
	var intervals []Time
	for i := range all {
		e := &all[i]
		if e.Kind == trace.Note && n.Note(e) == events.Wakes {
			clear(last[:]) // a pause says nothing about the rhythm
		}
		if e.Kind != trace.Send || !e.IsBeat {
			continue
		}
		if last[e.Peer] != 0 && e.At > last[e.Peer] {
			intervals = append(intervals, e.At-last[e.Peer])
			counts[e.Peer]++
		}
		last[e.Peer] = e.At
	}

	if slices.Max(counts[:]) < minBeats {
		return 0, false
	}
	slices.Sort(intervals)
	return intervals[len(intervals)/2], true
}

// findGaps tells the gaps between the events of a process apart. A gap is a pause, or idle time, or
// a hole where a slow disk has made the recorder drop events.
func (n *node) findGaps(p *process) {
	watchedFrom := p.start
	coveredFrom := p.start
	previous := &p.events[0]
	isAfterMark := false

	for i := range p.events {
		e := &p.events[i]
		if n.IsBookkeeping(e) {
			isAfterMark = isAfterMark || n.IsMark(e)
			continue
		}

		gap := span{previous.At, e.At}
		switch {
		case e.Kind == trace.Note && n.Note(e) == events.Wakes:
			// Little remains of a gap that was a step of the clock.
			length, err := time.ParseDuration(n.Value(e))
			if err == nil && events.TimeOf(length) > minPatience {
				n.pauses = append(n.pauses, span{max(e.At-events.TimeOf(length), p.start), e.At})
			}
		case gap.length() <= p.patience:
			if gap.length() > p.patience/2 {
				n.stalls = append(n.stalls, gap)
			}
			// The live feed gets a note on dropped events, which takes a number.
			if e.Every > 1 || e.Number-previous.Number == 2 {
				n.noteSampling(gap)
			}
		case e.Number-previous.Number > 2:
			n.watched = append(n.watched, span{watchedFrom, gap.from + 1})
			watchedFrom = gap.to
			if !isAfterMark {
				n.covered = append(n.covered, span{coveredFrom, gap.from + 1})
				coveredFrom = gap.to
			}
		case p.hearsNobodyAt(gap.from):
			// No heartbeat may have been due, so the gap is no evidence of a pause.
		case p.beats && p.firstSend <= gap.from && p.beatsDuring(span{e.At, e.At + events.Millisecond}):
			// Its heartbeat was overdue. A node that merely had nobody to talk to keeps its rhythm.
			n.pauses = append(n.pauses, gap)
		}

		if e.Kind == trace.Deliver {
			p.lastHeard = e.At
		}
		previous = e
		isAfterMark = false
	}

	n.watched = append(n.watched, span{watchedFrom, previous.At + 1})
	n.covered = append(n.covered, span{coveredFrom, p.last + 1})
}

// hearsNobodyAt reports whether a process may have had no reason for heartbeats at a time, which must
// not be before lastHeard. A leader stops sending them to a learner that has fallen silent.
func (p *process) hearsNobodyAt(at Time) bool { return at-p.lastHeard > p.patience/2 }

func (n *node) noteSampling(s span) {
	if last := len(n.sampled) - 1; last >= 0 && n.sampled[last].to == s.from {
		n.sampled[last].to = s.to
	} else {
		n.sampled = append(n.sampled, s)
	}
}

// votesInFirstConfig reports whether a process casts its first vote before any change of membership.
// A new disk gets a vote only through such a change, so the process has founded the cluster.
func (n *node) votesInFirstConfig(p *process) bool {
	var era events.Ballot
	hasVoted := false
	for i := range p.events {
		switch e := &p.events[i]; e.Kind {
		case trace.Configure:
			era = e.Ballot
		case trace.Promise, trace.Accept:
			hasVoted = true
		}
		if hasVoted && era != 0 {
			return era == firstEra
		}
	}
	return false
}

// eventsDuring returns the events of the process in a span.
func (p *process) eventsDuring(s span) []events.Event {
	byTime := func(e events.Event, at Time) int { return cmp.Compare(e.At, at) }
	first, _ := slices.BinarySearchFunc(p.events, s.from, byTime)
	end, _ := slices.BinarySearchFunc(p.events, s.to, byTime)
	return p.events[first:max(first, end)]
}

// beatsDuring reports whether the process sends a heartbeat in a span.
func (p *process) beatsDuring(s span) bool {
	return slices.ContainsFunc(p.eventsDuring(s), func(e events.Event) bool {
		return e.Kind == trace.Send && e.IsBeat
	})
}

// mayHaveWaited reports whether a message was read just after a pause. It may then be as old as the
// pause, and shows nothing about the present.
func (n *node) mayHaveWaited(delivery *events.Event) bool {
	return len(n.pauses.overlapping(span{delivery.At - minPatience, delivery.At + 1})) > 0
}

// stallBefore returns for how long a node had recorded nothing when it read a message, if that is
// unusually long. The message can have arrived that much earlier.
func (n *node) stallBefore(delivery *events.Event) Time {
	const turn = 20 * events.Millisecond
	if found := n.stalls.overlapping(span{delivery.At - turn, delivery.At}); len(found) > 0 {
		return delivery.At - found[0].from
	}
	return 0
}

// firstPromiseAfter returns when the node next takes part in an election, or forever.
func (n *node) firstPromiseAfter(at Time) Time {
	for i := range n.Events {
		if e := &n.Events[i]; e.Kind == trace.Promise && e.At > at {
			return e.At
		}
	}
	return forever
}

// deliveriesDuring returns the messages that arrived from a peer during a span.
func (n *node) deliveriesDuring(peer uint8, s span) []*events.Event {
	return eventsWithin(n.deliveries[peer], s)
}

func eventsWithin(all []*events.Event, s span) []*events.Event {
	byTime := func(e *events.Event, at Time) int { return cmp.Compare(e.At, at) }
	first, _ := slices.BinarySearchFunc(all, s.from, byTime)
	end, _ := slices.BinarySearchFunc(all, s.to, byTime)
	return all[first:max(first, end)]
}
