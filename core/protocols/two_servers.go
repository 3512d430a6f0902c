package protocols

import "github.com/synodlab/synod/core/sim"

// twoServersProtocol is the first attempt to survive a crash: clients send each request to two
// servers, and each server executes requests in arrival order.
//
// The protocol fails when the requests of two clients reach the servers in different orders, which
// leaves the servers in different states (scenarios M-05, E-10). It comes from Meling's slides on
// Paxos (M-03).
var twoServersProtocol = Protocol{
	Name:   "two-servers",
	Title:  "Two servers without ordering",
	Seeds:  []string{"A-M2"},
	Kinds:  []Kind{requestMsgKind, replyMsgKind},
	Rows:   []Row{commandHistoryDisplayRow, replyDisplayRow},
	Timers: []string{"retry"},
	Checks: commandExecutionCheckNames,
	Acts:   Executes,
	To:     "all servers",
	Client: true,
	Open: func(p *sim.Place, _ Options) (func(sim.Node) sim.Process, error) {
		servers := p.With(sim.Server)
		if len(servers) != 2 {
			return nil, Error("two-servers needs exactly two servers: servers S1 S2")
		}
		return standaloneNodeConstructor(p, servers), nil
	},
}
