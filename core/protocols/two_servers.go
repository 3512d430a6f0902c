package protocols

import "github.com/synodlab/synod/core/sim"

// twoServers is the first attempt to survive a crash: clients send to two servers, and each
// executes in the order of arrival.
//
// Taught by Meling (M-03). What breaks it: two clients send at once, their requests arrive in
// different orders, and the servers end in different states (M-05; Theorem 1.7, E-10).
var twoServers = Protocol{
	Name:   "two-servers",
	Title:  "Two servers without ordering",
	Seeds:  []string{"A-M2"},
	Kinds:  []Kind{requestKind, replyKind},
	Rows:   []Row{rowState, rowAnswer},
	Timers: []string{"retry"},
	Checks: orderChecks,
	Acts:   Executes,
	To:     "all servers",
	Client: true,
	Open: func(p *sim.Place, _ Options) (func(sim.Node) sim.Process, error) {
		servers := p.With(sim.Server)
		if len(servers) != 2 {
			return nil, Error("two-servers needs exactly two servers: servers S1 S2")
		}
		return executeOnArrival(p, servers), nil
	},
}
