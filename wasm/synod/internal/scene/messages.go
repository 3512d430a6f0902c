package scene

import (
	"slices"

	"github.com/synodlab/synod/core/trace"
)

// inFlightMessage is a message between two nodes.
type inFlightMessage struct {
	sendRecord    int   // its Send or Duplicate record
	startTime     int64 // the time at which the message was at startPosition
	startPosition int64 // a position along its link, in thousandths
	lostAt        int64 // when it was lost, or none
	lossRecord    int   // its Lose record
	isHeldBack    bool
	repeatsVotes  bool   // whether it is an accepted message whose votes an earlier one has
	fromLeader    bool   // whether its sender was the leader when it was sent
	senderLogEnd  int64  // the sender's highest slot plus 1, at the time of sending
	senderGaps    uint16 // the slots in which it had not voted; see nodeState.gaps
}

const (
	// A lost message stays in the picture for lostMessageFadeMicros microseconds or, if the run is
	// watched event by event, for lostMessageFadeRecords records.
	lostMessageFadeMicros  = 700_000
	lostMessageFadeRecords = 48
	// maxDrawnMessages bounds the cost of a record. Beyond it, the oldest messages are not drawn.
	maxDrawnMessages = 128
)

// Positions on a link, in thousandths.
const (
	perMilleScale       = 1000
	cutLinkStopPosition = 420 // where a message stops on a link that is cut
)

func (t *Timeline) applySend(s *clusterState, r *trace.Record) {
	if !t.isMessageDrawn(s, r) {
		return
	}
	s.inFlight = slices.DeleteFunc(s.inFlight, func(f inFlightMessage) bool {
		return t.hasLostMessageFaded(s, &f, r.At)
	})
	if len(s.inFlight) == maxDrawnMessages {
		s.inFlight = slices.Delete(s.inFlight, 0, 1)
	}
	from := &s.nodes[r.From]
	repeatsVotes := false
	if t.isVoteInPlay(r) {
		repeatsVotes = from.sentVotesBallot == r.Ballot
		from.sentVotesBallot = r.Ballot
	}
	s.inFlight = append(s.inFlight,
		inFlightMessage{
			sendRecord:   s.nextRecord - 1,
			startTime:    r.At,
			lostAt:       none,
			repeatsVotes: repeatsVotes,
			fromLeader:   from.role == roleLeader,
			senderLogEnd: from.logEnd,
			senderGaps:   from.gaps(),
		})
}

// hasLostMessageFaded reports whether a message was lost too long ago to be drawn.
func (t *Timeline) hasLostMessageFaded(s *clusterState, f *inFlightMessage, at int64) bool {
	if t.playsInRealTime {
		return f.lostAt != none && f.lostAt+lostMessageFadeMicros < at
	}
	return f.lostAt != none && f.lossRecord+lostMessageFadeRecords < s.nextRecord
}

// isMessageDrawn reports whether the message of a Send record should be drawn. Play omits
// heartbeats from followers, because they would hide everything else.
func (t *Timeline) isMessageDrawn(s *clusterState, r *trace.Record) bool {
	return r.From != r.To &&
		(!t.playsInRealTime ||
			(s.isNodeVisible(r.To) && (!t.isHeartbeat(r) || s.nodes[r.From].role == roleLeader)))
}

// findInFlightMessage returns the message in flight that a record is about, or nil if that message
// is not drawn.
func (s *clusterState) findInFlightMessage(r *trace.Record) *inFlightMessage {
	for i := range s.inFlight {
		if f := &s.inFlight[i]; f.sendRecord == int(r.Cause)-1 {
			return f
		}
	}
	return nil
}

func (t *Timeline) applyMessageDelivery(s *clusterState, r *trace.Record) {
	f := s.findInFlightMessage(r)
	if f == nil {
		return
	}
	n := &s.nodes[r.To]
	// Only in a log protocol do servers follow a leader without voting for it.
	follows := t.realCluster || t.logServers.Has(r.To)
	if follows && f.fromLeader && r.Ballot != trace.NoNumber &&
		ballotSortKey(r.Ballot) >= ballotSortKey(n.ballot) {
		n.adoptBallot(r.Ballot, t.ballotOwnerOfRecord(r), r.At)
	}
	if r.Ballot == n.ballot {
		n.countVote(t.messageKind(r), r, f)
	}
	sent := f.sendRecord
	s.inFlight = slices.DeleteFunc(s.inFlight, func(f inFlightMessage) bool {
		return f.sendRecord == sent
	})
}

// countVote records a promise or accepted message that answers the node's own ballot.
func (n *nodeState) countVote(kind string, r *trace.Record, f *inFlightMessage) {
	switch top := f.senderLogEnd; {
	case kind == "promise" && n.role == roleCandidate:
		n.promises = n.promises.With(r.From)
		n.reproposalEndSlot = max(n.reproposalEndSlot, top)
	case kind == "accepted":
		// The trace has only the first slot, and the sender may have missed later ones.
		for i := range n.recentEntries {
			if c := &n.recentEntries[i]; c.slot < top && c.slot >= r.Slot && !c.chosen &&
				f.senderGaps>>i&1 == 0 {
				c.votes = c.votes.With(r.From)
			}
		}
	}
}

func (t *Timeline) applyMessageLoss(s *clusterState, r *trace.Record) {
	f := s.findInFlightMessage(r)
	if f == nil {
		return
	}
	f.lostAt = r.At
	f.lossRecord = s.nextRecord - 1
	t.passOnLostVotes(s, f)
	if t.playsInRealTime && s.nodes[r.From].cutLinks.Has(r.To) &&
		r.At == t.trace.Records[f.sendRecord].At {
		// In the trace, the message is lost as soon as it is sent. The picture lets it travel as
		// far as the cut, to show why it was lost.
		f.lostAt += t.messageDelay(r.Message) * cutLinkStopPosition / perMilleScale
	} else if r.Line != 0 {
		s.setCaption()
	}
}

// setMessageDelay records how long a message will travel, in microseconds. The trace shows this
// only when the message arrives, which is too late to draw it in flight at the end of a live run.
func (t *Timeline) setMessageDelay(message uint32, travel int64) {
	for int(message) >= len(t.messageDelays) {
		t.messageDelays = append(t.messageDelays, 0)
	}
	if t.messageDelays[message] == 0 {
		t.messageDelays[message] = int32(min(travel, 1<<31-1))
	}
}

// messageDelay returns how long a message takes, unless it is held or lost.
func (t *Timeline) messageDelay(message uint32) int64 {
	if int(message) < len(t.messageDelays) && t.messageDelays[message] > 0 {
		return int64(t.messageDelays[message])
	}
	return max(t.Travel, 1)
}

// messagePosition returns how far along its link a message is at the given time.
func (t *Timeline) messagePosition(f *inFlightMessage, at int64) int64 {
	if f.isHeldBack {
		return f.startPosition
	}
	if f.lostAt != none {
		at = min(at, f.lostAt)
	}
	travel := t.messageDelay(t.trace.Records[f.sendRecord].Message)
	return min(f.startPosition+(perMilleScale-f.startPosition)*(at-f.startTime)/travel,
		perMilleScale)
}

func (t *Timeline) writeMessageJSON(w *jsonWriter, s *clusterState, f *inFlightMessage) {
	if t.hasLostMessageFaded(s, f, s.now) {
		return
	}
	r := &t.trace.Records[f.sendRecord]
	w.Open("", '{')
	if t.playsInRealTime {
		w.Int("id", int64(r.Message))
		w.Int("position", t.messagePosition(f, s.now))
		w.writeBoolIfTrue("doomed", f.lostAt != none)
	} else {
		w.Int("id", int64(f.sendRecord))
	}
	t.writeMessageEndpoints(w, r)
	w.String("label", t.messageLabel(s, r))
	w.writeStringIfNotEmpty("kind", t.kindOfEntry(t.firstEntryInMessage(s, r)))
	w.writeBoolIfTrue("heartbeat", t.isHeartbeat(r))
	w.writeBoolIfTrue("repeat", f.repeatsVotes && !f.isHeldBack)
	w.writeBoolIfTrue("held", f.isHeldBack)
	w.writeBoolIfTrue("lost", f.lostAt != none && s.now >= f.lostAt)
	w.Close('}')
}

// writeMessageEndpoints writes the fields that a message in flight shares with its arrow in the
// history.
func (t *Timeline) writeMessageEndpoints(w *jsonWriter, r *trace.Record) {
	owner := t.ballotOwnerOfRecord(r)
	// As in the diagram, a message without a ballot has the color of its command's client. Play
	// has more nodes than there are colors, and keeps them for the servers.
	if r.Ballot == trace.NoNumber && !t.playsInRealTime {
		owner = t.clientOfCommand(r.Value)
	}
	w.Int("from", int64(r.From))
	w.Int("to", int64(r.To))
	w.writeNodeIDIfPresent("owner", owner)
	w.writeBoolIfTrue("answer", owner == r.To || t.Clients.Has(r.To))
}
