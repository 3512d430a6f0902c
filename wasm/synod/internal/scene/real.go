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

// activityDuration is how long an election or a restart stays the subject of the caption if only
// reads follow, in microseconds.
const activityDuration = 3_000_000

// applyRealRecord applies the facts that only the messages of real nodes reveal, and notes r if it
// is worth describing.
func (t *Timeline) applyRealRecord(s *state, r *trace.Record) {
	n, notable := &s.nodes[r.Node], false
	switch r.Kind {
	case trace.Lead, trace.StepDown, trace.Crash, trace.Restart:
		notable = true
	case trace.Chosen:
		// Followers learn of a choice later, and a restarted node reports its old slots again.
		notable = n.role == leader
	case trace.Send:
		switch t.kindOf(r) {
		case "prepare":
			// A leader may repeat its prepare for a node that has not promised yet.
			if notable = n.role != leader || r.Ballot != n.ballot; notable {
				n.campaign(r)
			}
		case "accept":
			n.role, n.ballot, n.ballotOwner, notable = leader, r.Ballot, r.Node, true
		case "fetch":
			notable = true
		case "read":
			last := &t.log.Records[max(s.activity, 0)]
			notable = s.activity == none || last.Kind == trace.Chosen ||
				r.At-last.At > activityDuration
		}
	}
	if notable {
		s.activity = s.nextRecord - 1
	}
}

// assumeLeader lets the trace begin with the reported leader, if it contains no election.
func (t *Timeline) assumeLeader(reports []Report) {
	t.readNewRecords()
	if t.hasElection || t.checkpoints[0].leader() != trace.NoNode {
		return
	}
	for id, report := range reports {
		if report.Leads {
			*t = *newTimeline(t.log, t.Config)
			for _, s := range []*state{&t.newestState, &t.cursor, &t.checkpoints[0]} {
				s.setLeader(trace.Node(id))
			}
			return
		}
	}
}

// setLeader makes one node the leader, and all others its followers.
func (s *state) setLeader(id trace.Node) {
	for i := range s.nodes {
		s.nodes[i].role, s.nodes[i].ballotOwner = follower, id
	}
	s.nodes[id].role = leader
}

// withReports returns a copy of s that agrees with the reports.
func (t *Timeline) withReports(s *state, reports []Report) *state {
	c := s.clone()
	for id, report := range reports {
		n := &c.nodes[id]
		if n.down = report.Down; n.down {
			n.role = follower
		} else if report.Leads {
			c.setLeader(trace.Node(id))
		}
		t.chooseUpTo(&c, n, min(report.Chosen, maxSlot))
	}
	return &c
}

// appendActivity writes the event that the caption of a real cluster describes.
func (t *Timeline) appendActivity(w *writer, s *state) {
	if s.activity == none {
		return
	}
	r := &t.log.Records[s.activity]
	kind := r.Kind.String()
	if r.Kind == trace.Send {
		kind = t.kindOf(r)
	}
	w.Open("activity", '{')
	w.Int("event", int64(s.activity))
	w.String("kind", kind)
	w.node("node", r.Node)
	w.String("entry", t.entryName(cellOf(r)))
	w.Int("slot", slotOf(r))
	w.Close('}')
}
