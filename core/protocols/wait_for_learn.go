package protocols

import "github.com/synodlab/synod/core/sim"

// In waitForLearnProtocol, the leader executes and answers a command only after another server has
// acknowledged it with a learn message, so that the command survives the leader.
//
// With two servers the protocol fails in a partition, because each suspects the other and continues
// alone (scenario M-27). With three servers the leader needs an acknowledgment from one of the
// other two, so only the majority side makes progress (M-29). A partition combined with a crash
// still breaks it, because the remaining servers cannot know what the third one executed (M-34 to
// M-36).
//
// The protocol comes from Meling's slides on Paxos (M-22 to M-36).
var waitForLearnProtocol = Protocol{
	Name:    "wait-for-learn",
	Title:   "The leader waits for a learn before it executes",
	Seeds:   []string{"A-M7", "A-M8"},
	Options: retransmitAcceptProtocol.Options[:1],
	Kinds:   retransmitAcceptProtocol.Kinds,
	Rows:    leaderAcceptProtocol.Rows,
	Timers:  leaderAcceptProtocol.Timers,
	Checks:  commandExecutionCheckNames,
	To:      retransmitAcceptProtocol.To,
	Acts:    Executes | Leads,
	Client:  true,
	Open: func(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
		if n := len(p.With(sim.Server)); n != 2 && n != 3 {
			return nil, Error("wait-for-learn needs two or three servers: servers S1 S2 S3")
		}
		return failoverNodeConstructor(&failoverSettings{
			allowsTakeover:  true,
			retransmitAfter: parseDelay(o.Word("retransmit")).timeRange,
		}, p), nil
	},
}

// nextLeader returns the first server that this one does not suspect.
func (s *failoverServer) nextLeader() sim.Node {
	for _, n := range s.servers {
		if n == s.self || s.suspectedNodes>>n&1 == 0 {
			return n
		}
	}
	return s.self
}

// takeOver makes this server the leader.
func (s *failoverServer) takeOver(out *sim.Out) {
	s.leader = s.self
	// The new leader does not know which commands the others have, so it sends them its whole log.
	// They acknowledge commands that they have already executed, too.
	s.resetFollowerProgress()
	out.Lead(s.leaderID())
	s.announcesTakeover = s.sendsLeaderID
	for _, to := range s.servers {
		if s.announcesTakeover {
			s.announceLeadership(to, out)
		}
		s.sendAccept(to, out)
	}
	s.proposeNext(out)
}
