package scene

import (
	"slices"

	"github.com/synodlab/synod/core/trace"
)

// flight is a message between two nodes.
type flight struct {
	sent       int   // its Send or Duplicate record
	since      int64 // the time at which the message was at position `from`
	from       int64 // a position along its link, in thousandths
	lost       int64 // when it was lost, or none
	loss       int   // its Lose record
	held       bool
	fromLeader bool  // whether its sender was the leader when it was sent
	accepted   int64 // the sender's highest slot plus 1, at the time of sending
}

const (
	// A lost message stays in the picture for lossDuration microseconds or, if the run is watched
	// event by event, for lossRecords records.
	lossDuration = 700_000
	lossRecords  = 48
	// maxFlights bounds the cost of a record. Beyond it, the oldest messages are not drawn.
	maxFlights = 128
)

// Positions on a link, in thousandths.
const (
	whole = 1000
	cutAt = 420 // where a message stops on a link that is cut
)

func (t *Timeline) send(s *state, r *trace.Record) {
	if !t.isDrawn(s, r) {
		return
	}
	s.flights = slices.DeleteFunc(s.flights, func(f flight) bool { return t.hasFaded(s, &f, r.At) })
	if len(s.flights) == maxFlights {
		s.flights = slices.Delete(s.flights, 0, 1)
	}
	from := &s.nodes[r.From]
	s.flights = append(s.flights, flight{sent: s.next - 1, since: r.At, lost: none,
		fromLeader: from.role == leader, accepted: from.top})
}

// hasFaded reports whether a message was lost too long ago to be drawn.
func (t *Timeline) hasFaded(s *state, f *flight, at int64) bool {
	if t.timed {
		return f.lost != none && f.lost+lossDuration < at
	}
	return f.lost != none && f.loss+lossRecords < s.next
}

// isDrawn reports whether the message of a Send record should be drawn. Play omits heartbeats from
// followers, because they would hide everything else.
func (t *Timeline) isDrawn(s *state, r *trace.Record) bool {
	return r.From != r.To &&
		(!t.timed || s.shows(r.To) && (!t.isHeartbeat(r) || s.nodes[r.From].role == leader))
}

// flightOf returns the message in flight that a record is about, or nil if that message is not
// drawn.
func (s *state) flightOf(r *trace.Record) *flight {
	for i := range s.flights {
		if f := &s.flights[i]; f.sent == int(r.Cause)-1 {
			return f
		}
	}
	return nil
}

func (t *Timeline) deliver(s *state, r *trace.Record) {
	f := s.flightOf(r)
	if f == nil {
		return
	}
	n := &s.nodes[r.To]
	// Only in a log protocol do servers follow a leader without voting for it.
	follows := t.real || t.logServers.Has(r.To)
	if follows && f.fromLeader && r.Ballot != trace.NoNumber && rank(r.Ballot) >= rank(n.ballot) {
		n.follow(r.Ballot, t.ownerIn(r), r.At)
	}
	if r.Ballot == n.ballot {
		n.count(t.kindOf(r), r, f.accepted)
	}
	sent := f.sent
	s.flights = slices.DeleteFunc(s.flights, func(f flight) bool { return f.sent == sent })
}

// count records a promise or accepted message that answers the node's own ballot. top is the
// sender's highest slot plus 1.
func (n *node) count(kind string, r *trace.Record, top int64) {
	switch {
	case kind == "promise" && n.role == candidate:
		n.promises, n.inherited = n.promises.With(r.From), max(n.inherited, top)
	case kind == "accepted":
		for i := range n.cells {
			if c := &n.cells[i]; c.slot < top && c.slot >= r.Slot && !c.chosen {
				c.votes = c.votes.With(r.From)
			}
		}
	}
}

func (t *Timeline) lose(s *state, r *trace.Record) {
	f := s.flightOf(r)
	if f == nil {
		return
	}
	f.lost, f.loss = r.At, s.next-1
	if t.timed && s.nodes[r.From].cut.Has(r.To) && r.At == t.log.Records[f.sent].At {
		// In the trace, the message is lost as soon as it is sent. The picture lets it travel as
		// far as the cut, to show why it was lost.
		f.lost += t.travelOf(r.Message) * cutAt / whole
	} else if r.Line != 0 {
		s.announce()
	}
}

// expect records how long a message will travel, in microseconds. The trace shows this only when
// the message arrives, which is too late to draw it in flight at the end of a live run.
func (t *Timeline) expect(message uint32, travel int64) {
	for int(message) >= len(t.travel) {
		t.travel = append(t.travel, 0)
	}
	if t.travel[message] == 0 {
		t.travel[message] = int32(min(travel, 1<<31-1))
	}
}

// travelOf returns how long a message takes, unless it is held or lost.
func (t *Timeline) travelOf(message uint32) int64 {
	if int(message) < len(t.travel) && t.travel[message] > 0 {
		return int64(t.travel[message])
	}
	return max(t.Travel, 1)
}

// position returns how far along its link a message is at the given time.
func (t *Timeline) position(f *flight, at int64) int64 {
	if f.held {
		return f.from
	}
	if f.lost != none {
		at = min(at, f.lost)
	}
	travel := t.travelOf(t.log.Records[f.sent].Message)
	return min(f.from+(whole-f.from)*(at-f.since)/travel, whole)
}

func (t *Timeline) appendFlight(w *writer, s *state, f *flight) {
	if t.hasFaded(s, f, s.now) {
		return
	}
	r := &t.log.Records[f.sent]
	w.open("", '{')
	if t.timed {
		w.number("id", int64(r.Message))
		w.number("position", t.position(f, s.now))
		w.flag("doomed", f.lost != none)
	} else {
		w.number("id", int64(f.sent))
	}
	t.appendEnds(w, r)
	w.text("label", t.label(s, r))
	w.optional("kind", t.kindOfEntry(t.carried(s, r)))
	w.flag("heartbeat", t.isHeartbeat(r))
	w.flag("held", f.held)
	w.flag("lost", f.lost != none && s.now >= f.lost)
	w.close('}')
}

// appendEnds writes the fields that a message in flight shares with its arrow in the history.
func (t *Timeline) appendEnds(w *writer, r *trace.Record) {
	owner := t.ownerIn(r)
	// As in the diagram, a message without a ballot has the color of its command's client. Play
	// has more nodes than there are colors, and keeps them for the servers.
	if r.Ballot == trace.NoNumber && !t.timed {
		owner = t.clientOf(r.Value)
	}
	w.number("from", int64(r.From))
	w.number("to", int64(r.To))
	w.node("owner", owner)
	w.flag("answer", owner == r.To || t.Clients.Has(r.To))
}
