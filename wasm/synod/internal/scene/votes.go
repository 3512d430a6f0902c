package scene

import "github.com/synodlab/synod/core/trace"

// A follower sends an accepted message for each new vote, but also in reply to every heartbeat and
// resent accept until it knows that the slot is chosen. Play labels only the message that brings a
// vote to the leader, so that a visitor can count the votes.

// isVoteInPlay reports whether a record of Play is about an accepted message.
func (t *Timeline) isVoteInPlay(r *trace.Record) bool {
	return t.playsInRealTime && t.messageKind(r) == "accepted"
}

// passOnLostVotes makes the sender's next accepted message the one that has the votes of a lost one.
func (t *Timeline) passOnLostVotes(s *clusterState, lost *inFlightMessage) {
	r := &t.trace.Records[lost.sendRecord]
	if !t.isVoteInPlay(r) || lost.repeatsVotes {
		return
	}

	for i := range s.inFlight {
		f := &s.inFlight[i]
		next := &t.trace.Records[f.sendRecord]
		isSameRoute := next.From == r.From && next.To == r.To && next.Ballot == r.Ballot
		if f.sendRecord > lost.sendRecord && f.lostAt == none && isSameRoute && t.isVoteInPlay(next) {
			f.repeatsVotes = false
			return
		}
	}
	s.nodes[r.From].sentVotesBallot = trace.NoNumber
}
