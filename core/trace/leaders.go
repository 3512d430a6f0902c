package trace

// leaderSet tracks the leaders of a trace. A node's own report holds until that node ends it, so
// a stale leader stays visible. A role that is inferred from an accept message ends as soon as a
// higher ballot leads, because one node's recording never shows that a peer has stepped down.
type leaderSet struct {
	reported [MaxNodes]bool
	inferred Node  // the sender of the accepts of the highest ballot, or NoNode
	highest  int64 // the highest ballot that has led, as a positive number
}

func (s *leaderSet) leads(n Node) bool { return s.reported[n] || s.inferred == n }

func (s *leaderSet) applyRecord(l *Log, r *Record) {
	if r.Node >= MaxNodes {
		return
	}

	switch r.Kind {
	case Lead:
		s.reported[r.Node] = true
		s.observeBallot(r.Ballot)
	case StepDown, Crash:
		s.reported[r.Node] = false
		if s.inferred == r.Node {
			s.inferred = NoNode
		}
	case Send:
		if _, parts := OwnerOf(r.Ballot); !parts || r.Type == 0 {
			return
		}
		switch l.Kinds[r.Type-1] {
		case "beat": // a follower's heartbeat also has the ballot of its leader
			s.observeBallot(r.Ballot)
		case "accept": // a live trace may have started after the Lead event
			s.observeBallot(r.Ballot)
			if -r.Ballot == s.highest {
				s.inferred = r.Node
			}
		}
	}
}

// observeBallot records that a ballot leads. Only those of real nodes, which are negated, count.
func (s *leaderSet) observeBallot(ballot int64) {
	if _, parts := OwnerOf(ballot); parts && -ballot > s.highest {
		s.highest = -ballot
		s.inferred = NoNode
	}
}
