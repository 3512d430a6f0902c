package protocols

import "github.com/synodlab/synod/core/sim"

// retransmitAcceptProtocol has two servers. The leader executes a command, answers the client, and
// resends the accept until the other server acknowledges it. Only then does it start the next
// command. A server that suspects the other continues alone.
//
// If the leader answers a client and crashes before an accept gets through, the command is lost
// (scenario M-20). Two clients can then end up holding the same lock (M-21).
//
// The protocol comes from Meling's slides on Paxos (M-12 to M-21).
var retransmitAcceptProtocol = Protocol{
	Name:  "retrans-accept",
	Title: "Accepts are resent until they are acknowledged",
	Seeds: []string{"A-M5", "A-M6"},
	Options: []Option{
		{
			Name:   "retransmit",
			Values: []string{"50ms", "TIME"},
			Doc:    "how long the leader waits for a learn before it resends the accept",
		},
		{
			Name:   "takeover",
			Values: []string{"single-server", "none"},
			Doc:    "what a server does when it suspects the other: continue alone (M-16), or nothing",
		},
	},
	Kinds: []Kind{
		requestMsgKind,
		replyMsgKind,
		ballotlessAcceptMsgKind,
		ballotlessAcceptedMsgKind,
	},
	Rows:   leaderAcceptProtocol.Rows,
	Timers: leaderAcceptProtocol.Timers,
	Checks: commandExecutionCheckNames,
	Acts:   Executes | Leads,
	To:     "the first server that the client does not suspect",
	Client: true,
	Open: func(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
		if len(p.With(sim.Server)) != 2 {
			return nil, Error("retrans-accept needs exactly two servers: servers S1 S2")
		}
		return failoverNodeConstructor(&failoverSettings{
			executesBeforeAck: true,
			retransmitAfter:   parseDelay(o.Word("retransmit")).timeRange,
			allowsTakeover:    o.Word("takeover") != "none",
		}, p), nil
	},
}

// onFailureDetector handles a report from the failure detector, which may be wrong (M-26).
func (s *failoverServer) onFailureDetector(in *sim.Input, out *sim.Out) {
	for _, n := range in.Peers {
		if in.Kind == sim.Suspect {
			s.suspectedNodes |= 1 << n
		} else {
			s.suspectedNodes &^= 1 << n
		}
	}
	// A takeover is never undone, because both servers may have executed commands while they were
	// separated (M-28).
	if in.Kind == sim.Trust || !s.allowsTakeover {
		return
	}
	if len(s.servers) == 2 {
		s.continueWithoutPeer(out)
	} else if !s.isLeader() && s.suspectedNodes>>s.leader&1 == 1 && s.nextLeader() == s.self {
		s.takeOver(out)
	}
}

// continueWithoutPeer makes this server continue without the other one. It stops sending accepts
// and waiting for acknowledgments (M-16, M-24). That is unsafe if the other server is still alive
// (M-27). Meling's slides on Paxos call this the Single Server Rule.
func (s *failoverServer) continueWithoutPeer(out *sim.Out) {
	other := s.servers[0] + s.servers[1] - s.self
	if s.runsWithoutPeer || s.suspectedNodes>>other&1 == 0 {
		return
	}
	if !s.isLeader() {
		s.leader = s.self
		out.Lead(s.leaderID())
	}
	s.runsWithoutPeer = true
	out.Stop(timerRetransmit)
	s.executeLogUpTo(len(s.log), out)
	s.proposeNext(out)
}
