package protocols

import "github.com/synodlab/synod/core/sim"

// waitForLearn has a leader that executes and answers a command only when another server has learnt
// it, so that a successor knows it.
//
// Taught by Meling (M-22 to M-36). What breaks it: two servers suspect each other across a
// partition, and both go on alone (M-27). With three servers the leader needs one learn of two, so
// only the side with a majority executes (M-29). A partition and a crash together still break it:
// nobody who is left can tell what the third server executed (M-34 to M-36).
var waitForLearn = Protocol{
	Name:    "wait-for-learn",
	Title:   "The leader waits for a learn before it executes",
	Seeds:   []string{"A-M7", "A-M8"},
	Options: retransAccept.Options[:1],
	Kinds:   retransAccept.Kinds,
	Rows:    leaderAccept.Rows,
	Timers:  leaderAccept.Timers,
	Checks:  orderChecks,
	To:      retransAccept.To,
	Acts:    Executes | Leads,
	Client:  true,
	Open: func(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
		if n := len(p.With(sim.Server)); n != 2 && n != 3 {
			return nil, Error("wait-for-learn needs two or three servers: servers S1 S2 S3")
		}
		return openLeaderServers(&leaderRun{takeover: true,
			retransmitAfter: parseDelay(o.Word("retransmit")).span}, p), nil
	},
}

// successor returns the first server that this one does not suspect.
func (s *leaderServer) successor() sim.Node {
	for _, n := range s.servers {
		if n == s.self || s.suspected>>n&1 == 0 {
			return n
		}
	}
	return s.self
}

// takeOver makes this server the leader.
func (s *leaderServer) takeOver(out *sim.Out) {
	s.leader = s.self
	// It does not know what the others have: it sends them its whole log. A server that has
	// executed a command answers its accept once more.
	s.resetProgress()
	out.Lead(s.leaderID())
	s.claimed = s.namesLeader
	for _, to := range s.servers {
		if s.claimed {
			s.sendClaim(to, out)
		}
		s.sendAccept(to, out)
	}
	s.proposeNext(out)
}
