package protocols

import (
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// leaderIDs is wait-for-learn with the name of the leader in each accept and learn. A new leader
// announces itself, and the others then ignore the accepts of the old one.
//
// Taught by Meling (M-37 to M-39). What breaks it: a server leads a second time under the same
// name, and an accept of its first time counts as new (M-39). The next step, rounds, gives every
// leadership its own number.
var leaderIDs = Protocol{
	Name:  "leader-ids",
	Title: "Accepts and learns identify their leader",
	Seeds: []string{"A-M9"},
	Kinds: []Kind{requestKind, replyKind, acceptKind, acceptedKind,
		{Name: "claim", Words: Words{"claim"}, Fields: []string{"n"}}},
	Rows:   leaderAccept.Rows,
	Timers: leaderAccept.Timers,
	Checks: orderChecks,
	To:     retransAccept.To,
	Acts:   Executes | Leads,
	Client: true,
	Open: func(p *sim.Place, _ Options) (func(sim.Node) sim.Process, error) {
		if len(p.With(sim.Server)) != 3 {
			return nil, Error("leader-ids needs exactly three servers: servers S1 S2 S3")
		}
		return openLeaderServers(&leaderRun{namesLeader: true, takeover: true,
			retransmitAfter: parseDelay(retransAccept.Options[0].Values[0]).span}, p), nil
	},
}

// serverID returns the name of server n as leader: 1 for S1, 2 for S2.
func (s *leaderServer) serverID(n sim.Node) int64 { return int64(slices.Index(s.servers, n)) + 1 }

// onLead takes over because the scenario says so.
func (s *leaderServer) onLead(in *sim.Input, out *sim.Out) string {
	switch {
	case len(s.servers) == 2:
		return "a server in this protocol takes over when it suspects the leader: S2 suspects S1"
	case in.N != sim.NoNumber:
		return "leaders in this protocol are identified by their position, not by a number"
	}
	s.takeOver(out)
	return ""
}

// isFromLeader reports whether an accept comes from the leader that this server follows. The first
// accept of a server that never led counts as its claim, which may be lost.
func (s *leaderServer) isFromLeader(m *sim.Message) bool {
	// The name does not tell the first leadership of a server from its second: an accept of M-39
	// passes here.
	return m.N == s.serverID(m.From) && (m.From == s.leader || s.followed>>m.From&1 == 0)
}

// sendClaim tells another server that this one leads now.
func (s *leaderServer) sendClaim(to sim.Node, out *sim.Out) {
	if to != s.self {
		m := sim.NewMessage(kindOrderedClaim)
		m.N = s.leaderID()
		out.Send(to, m)
	}
}

// onClaim follows the server that claimed to lead last.
func (s *leaderServer) onClaim(m *sim.Message, out *sim.Out) {
	if s.namesLeader && m.N == s.serverID(m.From) {
		s.follow(m.From, out)
	}
}
