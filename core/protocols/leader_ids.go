package protocols

import (
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// leaderIDsProtocol extends the protocol wait-for-learn by adding the leader's ID to each accept
// and each acknowledgment. A new leader announces itself with a claim message, and the other
// servers then ignore accepts from the old leader.
//
// The protocol fails when a server becomes leader a second time under the same ID, because a
// delayed accept from its first term looks new (scenario M-39). The protocol named rounds fixes
// this by giving every term its own number.
//
// The protocol comes from Meling's slides on Paxos (M-37 to M-39).
var leaderIDsProtocol = Protocol{
	Name:  "leader-ids",
	Title: "Accepts and learns identify their leader",
	Seeds: []string{"A-M9"},
	Kinds: []Kind{
		requestMsgKind,
		replyMsgKind,
		acceptMsgKind,
		acceptedMsgKind,
		{Name: "claim", Words: Words{"claim"}, Fields: []string{"n"}},
	},
	Rows:   leaderAcceptProtocol.Rows,
	Timers: leaderAcceptProtocol.Timers,
	Checks: commandExecutionCheckNames,
	To:     retransmitAcceptProtocol.To,
	Acts:   Executes | Leads,
	Client: true,
	Open: func(p *sim.Place, _ Options) (func(sim.Node) sim.Process, error) {
		if len(p.With(sim.Server)) != 3 {
			return nil, Error("leader-ids needs exactly three servers: servers S1 S2 S3")
		}
		retransmit := parseDelay(retransmitAcceptProtocol.Options[0].Values[0])
		return failoverNodeConstructor(&failoverSettings{
			sendsLeaderID:   true,
			allowsTakeover:  true,
			retransmitAfter: retransmit.timeRange,
		}, p), nil
	},
}

// serverID returns the leader ID of server n: 1 for S1, 2 for S2, and so on.
func (s *failoverServer) serverID(n sim.Node) int64 { return int64(slices.Index(s.servers, n)) + 1 }

// tryToLeadOnDemand makes this server the leader at the scenario's request.
func (s *failoverServer) tryToLeadOnDemand(in *sim.Input, out *sim.Out) string {
	switch {
	case len(s.servers) == 2:
		return "a server in this protocol takes over when it suspects the leader: S2 suspects S1"
	case in.N != sim.NoNumber:
		return "leaders in this protocol are identified by their position, not by a number"
	}
	s.takeOver(out)
	return ""
}

// isFromLeader reports whether an accept comes from the leader that this server follows. An accept
// from a server that it has never followed also qualifies, because that server may be a new leader
// whose announcement was lost.
func (s *failoverServer) isFromLeader(m *sim.Message) bool {
	// The ID does not distinguish a server's first term as leader from its second. A delayed accept
	// from the first term therefore passes this check, as scenario M-39 shows.
	return m.N == s.serverID(m.From) && (m.From == s.leader || s.pastLeaders>>m.From&1 == 0)
}

// announceLeadership notifies another server that this server has become the leader.
func (s *failoverServer) announceLeadership(to sim.Node, out *sim.Out) {
	if to != s.self {
		m := sim.NewMessage(msgLeadershipClaim)
		m.N = s.leaderID()
		out.Send(to, m)
	}
}

// onLeadershipClaim handles a server's announcement that it is the new leader. This server always
// follows the sender, so the announcement that arrives last wins.
func (s *failoverServer) onLeadershipClaim(m *sim.Message, out *sim.Out) {
	if s.sendsLeaderID && m.N == s.serverID(m.From) {
		s.followLeader(m.From, out)
	}
}
