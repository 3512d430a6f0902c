package scene

import (
	"slices"

	"github.com/synodlab/synod/core/trace"
)

// flight is a message between two nodes.
type flight struct {
	sendRecord    int   // its Send or Duplicate record
	startTime     int64 // the time at which the message was at position `from`
	startPosition int64 // a position along its link, in thousandths
	lostAt        int64 // when it was lost, or none
	lossRecord    int   // its Lose record
	held          bool
	fromLeader    bool  // whether its sender was the leader when it was sent
	senderLogEnd  int64 // the sender's highest slot plus 1, at the time of sending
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
	linkLength  = 1000
	cutPosition = 420 // where a message stops on a link that is cut
)

func (t *Timeline) applySend(s *state, r *trace.Record) {
	if !t.isDrawn(s, r) {
		return
	}
	s.flights = slices.DeleteFunc(s.flights, func(f flight) bool { return t.hasFaded(s, &f, r.At) })
	if len(s.flights) == maxFlights {
		s.flights = slices.Delete(s.flights, 0, 1)
	}
	from := &s.nodes[r.From]
	s.flights = append(s.flights,
		flight{sendRecord: s.nextRecord - 1, startTime: r.At, lostAt: none,
			fromLeader: from.role == leader, senderLogEnd: from.logEnd})
}

// hasFaded reports whether a message was lost too long ago to be drawn.
func (t *Timeline) hasFaded(s *state, f *flight, at int64) bool {
	if t.clockDriven {
		return f.lostAt != none && f.lostAt+lossDuration < at
	}
	return f.lostAt != none && f.lossRecord+lossRecords < s.nextRecord
}

// isDrawn reports whether the message of a Send record should be drawn. Play omits heartbeats from
// followers, because they would hide everything else.
func (t *Timeline) isDrawn(s *state, r *trace.Record) bool {
	return r.From != r.To &&
		(!t.clockDriven ||
			s.isVisible(r.To) && (!t.isHeartbeat(r) || s.nodes[r.From].role == leader))
}

// flightOf returns the message in flight that a record is about, or nil if that message is not
// drawn.
func (s *state) flightOf(r *trace.Record) *flight {
	for i := range s.flights {
		if f := &s.flights[i]; f.sendRecord == int(r.Cause)-1 {
			return f
		}
	}
	return nil
}

func (t *Timeline) applyDeliver(s *state, r *trace.Record) {
	f := s.flightOf(r)
	if f == nil {
		return
	}
	n := &s.nodes[r.To]
	// Only in a log protocol do servers follow a leader without voting for it.
	follows := t.realCluster || t.logServers.Has(r.To)
	if follows && f.fromLeader && r.Ballot != trace.NoNumber &&
		ballotRank(r.Ballot) >= ballotRank(n.ballot) {
		n.followBallot(r.Ballot, t.ballotOwnerIn(r), r.At)
	}
	if r.Ballot == n.ballot {
		n.countVote(t.kindOf(r), r, f.senderLogEnd)
	}
	sent := f.sendRecord
	s.flights = slices.DeleteFunc(s.flights, func(f flight) bool { return f.sendRecord == sent })
}

// countVote records a promise or accepted message that answers the node's own ballot. top is the
// sender's highest slot plus 1.
func (n *node) countVote(kind string, r *trace.Record, top int64) {
	switch {
	case kind == "promise" && n.role == candidate:
		n.promises, n.inheritedEnd = n.promises.With(r.From), max(n.inheritedEnd, top)
	case kind == "accepted":
		for i := range n.cells {
			if c := &n.cells[i]; c.slot < top && c.slot >= r.Slot && !c.chosen {
				c.votes = c.votes.With(r.From)
			}
		}
	}
}

func (t *Timeline) applyLoss(s *state, r *trace.Record) {
	f := s.flightOf(r)
	if f == nil {
		return
	}
	f.lostAt, f.lossRecord = r.At, s.nextRecord-1
	if t.clockDriven && s.nodes[r.From].cutLinks.Has(r.To) &&
		r.At == t.log.Records[f.sendRecord].At {
		// In the trace, the message is lost as soon as it is sent. The picture lets it travel as
		// far as the cut, to show why it was lost.
		f.lostAt += t.travelTime(r.Message) * cutPosition / linkLength
	} else if r.Line != 0 {
		s.setCaption()
	}
}

// setTravelTime records how long a message will travel, in microseconds. The trace shows this only
// when the message arrives, which is too late to draw it in flight at the end of a live run.
func (t *Timeline) setTravelTime(message uint32, travel int64) {
	for int(message) >= len(t.travelTimes) {
		t.travelTimes = append(t.travelTimes, 0)
	}
	if t.travelTimes[message] == 0 {
		t.travelTimes[message] = int32(min(travel, 1<<31-1))
	}
}

// travelTime returns how long a message takes, unless it is held or lost.
func (t *Timeline) travelTime(message uint32) int64 {
	if int(message) < len(t.travelTimes) && t.travelTimes[message] > 0 {
		return int64(t.travelTimes[message])
	}
	return max(t.Travel, 1)
}

// flightPosition returns how far along its link a message is at the given time.
func (t *Timeline) flightPosition(f *flight, at int64) int64 {
	if f.held {
		return f.startPosition
	}
	if f.lostAt != none {
		at = min(at, f.lostAt)
	}
	travel := t.travelTime(t.log.Records[f.sendRecord].Message)
	return min(f.startPosition+(linkLength-f.startPosition)*(at-f.startTime)/travel, linkLength)
}

func (t *Timeline) appendFlight(w *writer, s *state, f *flight) {
	if t.hasFaded(s, f, s.now) {
		return
	}
	r := &t.log.Records[f.sendRecord]
	w.Open("", '{')
	if t.clockDriven {
		w.Int("id", int64(r.Message))
		w.Int("position", t.flightPosition(f, s.now))
		w.flag("doomed", f.lostAt != none)
	} else {
		w.Int("id", int64(f.sendRecord))
	}
	t.appendEndpoints(w, r)
	w.String("label", t.label(s, r))
	w.optional("kind", t.kindOfEntry(t.firstEntryIn(s, r)))
	w.flag("heartbeat", t.isHeartbeat(r))
	w.flag("held", f.held)
	w.flag("lost", f.lostAt != none && s.now >= f.lostAt)
	w.Close('}')
}

// appendEndpoints writes the fields that a message in flight shares with its arrow in the history.
func (t *Timeline) appendEndpoints(w *writer, r *trace.Record) {
	owner := t.ballotOwnerIn(r)
	// As in the diagram, a message without a ballot has the color of its command's client. Play
	// has more nodes than there are colors, and keeps them for the servers.
	if r.Ballot == trace.NoNumber && !t.clockDriven {
		owner = t.clientOf(r.Value)
	}
	w.Int("from", int64(r.From))
	w.Int("to", int64(r.To))
	w.node("owner", owner)
	w.flag("answer", owner == r.To || t.Clients.Has(r.To))
}
