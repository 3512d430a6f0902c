package status

import "github.com/synodlab/synod/core/paxos"

// leadershipNotifier tracks the ballot at which this node leads, for goroutines that wait for a
// change.
type leadershipNotifier struct {
	ballot  paxos.Ballot  // 0 if this node does not lead
	changed chan struct{} // nil until somebody asks
	barred  bool          // a condition fails health.Leads
}

func (l *leadershipNotifier) update(s *Status) {
	var ballot paxos.Ballot
	if s.Role == paxos.Leader && s.Leader == s.Node && !l.barred {
		ballot = s.Ballot
	}
	if ballot != l.ballot && l.changed != nil {
		close(l.changed)
		l.changed = nil
	}
	l.ballot = ballot
}

// Leads reports whether this node is the leader. The channel is closed when the answer changes, or
// when this node is elected again. Any goroutine may call Leads.
func (r *Reporter) Leads() (leads bool, changed <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := &r.leadership
	if l.changed == nil {
		l.changed = make(chan struct{})
	}
	return l.ballot != 0, l.changed
}
