package scene

import "github.com/synodlab/synod/core/trace"

// The trace of a real cluster begins at an arbitrary moment, and may omit events. The nodes'
// messages and status reports fill in the rest.

// Report is what the page knows about a real node apart from its trace.
type Report struct {
	Down   bool  // it does not answer
	Leads  bool  // it says that it is the leader
	Chosen int64 // it says that its log is chosen up to this slot
}

// eventCaptionHoldMicros is how long an election or a restart stays the subject of the caption if
// only reads follow, in microseconds.
const eventCaptionHoldMicros = 3_000_000

// applyRealClusterRecord applies the facts that only the messages of real nodes reveal, and notes r
// if it is worth describing.
func (t *Timeline) applyRealClusterRecord(s *clusterState, r *trace.Record) {
	n := &s.nodes[r.Node]
	notable := false
	switch r.Kind {
	case trace.Lead, trace.StepDown, trace.Crash, trace.Restart:
		n.inferredBallot = 0
		notable = true
		if r.Kind == trace.Lead {
			s.observeLeadingBallot(r.Ballot)
		}
	case trace.Chosen:
		// Followers learn of a choice later, and a restarted node reports its old slots again.
		notable = n.role == roleLeader
	case trace.Send:
		switch t.messageKind(r) {
		case "prepare":
			// A leader may repeat its prepare for a node that has not promised yet.
			notable = n.role != roleLeader || r.Ballot != n.ballot
			if notable {
				n.becomeCandidate(r, t.Timeout)
				n.inferredBallot = ballotSortKey(r.Ballot)
			}
		case "beat": // a follower's heartbeat also has the ballot of its leader
			s.observeLeadingBallot(r.Ballot)
		case "accept":
			if isReported := n.role == roleLeader && n.inferredBallot == 0; !isReported {
				n.inferredBallot = ballotSortKey(r.Ballot)
			}
			n.role = roleLeader
			n.ballot = r.Ballot
			n.ballotOwner = r.Node
			notable = true
			s.observeLeadingBallot(r.Ballot)
		case "fetch":
			notable = true
		case "read":
			last := &t.trace.Records[max(s.lastNotableRecord, 0)]
			notable = s.lastNotableRecord == none || last.Kind == trace.Chosen ||
				r.At-last.At > eventCaptionHoldMicros
		}
	}

	if notable {
		s.lastNotableRecord = s.nextRecord - 1
	}
}

// observeLeadingBallot ends the roles that were inferred from the messages of lower ballots,
// because one node's recording never shows that a peer has stepped down. A role that a node has
// reported stays, so that a stale leader remains visible.
func (s *clusterState) observeLeadingBallot(ballot int64) {
	s.leadingBallot = max(s.leadingBallot, ballotSortKey(ballot))
	for i := range s.nodes {
		if n := &s.nodes[i]; 0 < n.inferredBallot && n.inferredBallot < s.leadingBallot {
			n.role = roleFollower
			n.inferredBallot = 0
		}
	}
}

// inferInitialLeader lets the trace begin with the reported leader, if it contains no
// election.
func (t *Timeline) inferInitialLeader(reports []Report) {
	t.readNewRecords()
	if t.hasElection || t.checkpoints[0].leader() != trace.NoNode {
		return
	}
	for id, report := range reports {
		if report.Leads {
			*t = *newTimeline(t.trace, t.Config)
			for _, s := range []*clusterState{&t.newestState, &t.playheadState, &t.checkpoints[0]} {
				s.setLeader(trace.Node(id))
			}
			return
		}
	}
}

// setLeader makes one node the leader, and all others its followers.
func (s *clusterState) setLeader(id trace.Node) {
	for i := range s.nodes {
		s.nodes[i].role = roleFollower
		s.nodes[i].ballotOwner = id
	}
	s.nodes[id].role = roleLeader
}

// stateCorrectedByReports returns a copy of s that agrees with the reports.
func (t *Timeline) stateCorrectedByReports(s *clusterState, reports []Report) *clusterState {
	c := s.clone()
	for id, report := range reports {
		n := &c.nodes[id]
		n.down = report.Down
		if n.down {
			n.role = roleFollower
		} else if report.Leads {
			c.setLeader(trace.Node(id))
		}
		t.markChosenUpTo(&c, n, min(report.Chosen, maxSlot))
	}
	return &c
}

// writeNotableEventJSON writes the event that the caption of a real cluster describes.
func (t *Timeline) writeNotableEventJSON(w *jsonWriter, s *clusterState) {
	if s.lastNotableRecord == none {
		return
	}
	r := &t.trace.Records[s.lastNotableRecord]
	kind := r.Kind.String()
	if r.Kind == trace.Send {
		kind = t.messageKind(r)
	}
	w.Open("activity", '{')
	w.Int("event", int64(s.lastNotableRecord))
	w.String("kind", kind)
	w.writeNodeIDIfPresent("node", r.Node)
	w.String("entry", t.entryName(logEntryFromRecord(r)))
	w.Int("slot", slotOfRecord(r))
	w.Close('}')
}
