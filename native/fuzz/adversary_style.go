package fuzz

import (
	"math/bits"
	"strconv"
)

// A style holds the adversary's parameters for one seed, and the faults that it currently applies.
type style struct {
	random
	weights   []int // the weight of each entry in tactics
	patience  int   // chance, in percent, that a server delays an input to batch it
	turns     int   // how many tactics to apply
	lease     bool
	commands  int                        // number of commands sent so far
	held      [MaxAdversaryNodes]nodeSet // by sender: the receivers whose messages are held
	hides     bool                       // withhold messages that would depose a leader
	drifted   nodeSet                    // servers whose clock may drift no further
	stalled   nodeSet                    // disks that currently complete no writes
	wiped     bool
	inFlight  []flow // reusable buffer for the result of the flows method
	oneDecree bool   // the nodes run single-decree Paxos instead of the replica
}

// drawCluster generates the cluster and the adversary's parameters for a seed. It keeps the window
// (the limit on slots in flight) small, so that a few steps are enough to fill it or to make a
// membership change take effect.
func drawCluster(seed uint64, shape Shape) (*Plan, style) {
	s := style{random: random{state: mix(seed)}}
	r := &s.random
	p := &Plan{Seed: seed, ByHand: true, Protocol: Shipping, Clients: []int{1},
		Servers: pick(r, 3, 3, 3, 4, 5, 5, 5, 7)}
	// With few tactics, the run ends while the cluster is still mostly healthy.
	s.turns = pick(r, 3, 3, 10, 40, 100, 200)
	witness := shape.Witness || shape.Servers == 0 && r.oneIn(8)
	if witness {
		p.Servers = 3
	} else if shape.Servers != 0 {
		p.Servers = shape.Servers
	}
	s.oneDecree = !witness && r.oneIn(24)
	for _, t := range tactics {
		weight := pick(r, t.weights...)
		if s.oneDecree && !t.anyProtocol {
			weight = 0
		}
		s.weights = append(s.weights, weight)
	}
	if r.oneIn(2) || s.weights[raceSnapshots] > 0 {
		p.World = append(p.World, Option{Line: "disk sync 1ms", Simpler: []string{""}})
	}
	if s.oneDecree {
		p.Protocol = "paxos refuse=" + pick(r, "silent", "nack") + " learn=" +
			pick(r, "leader", "acceptors", "all")
	} else {
		s.drawOptions(p, witness)
	}
	if s.weights[changeMembers] > 0 {
		p.Spares = min(MaxAdversaryNodes-p.Servers, r.within(1, 3))
	}
	return p, s
}

// keepsAll is a value of the keep option, in bytes, at which a witness never forgets a vote.
const keepsAll = "1000000000"

func (s *style) drawOptions(p *Plan, witness bool) {
	r := &s.random
	option := func(name string, value int) { p.Protocol += " " + name + "=" + strconv.Itoa(value) }
	if s.weights[fillWindows] > 0 {
		option("window", 16) // so that the byte limit is reached before the slot limit
		option("capacity", pick(r, 2, 4, 5, 6))
	} else {
		option("window", pick(r, 1, 1, 1, 2, 2, 4, 8))
		option("capacity", pick(r, 2, 4, 16))
	}
	if r.oneIn(2) {
		option("entries", r.within(1, 4))
	}
	if r.oneIn(2) || s.weights[raceSnapshots] > 0 {
		option("snapshot", pick(r, 1, 1, 2, 5))
	}
	p.Protocol += " reads=index"
	if s.lease = r.oneIn(10) || s.weights[outlastLease] > 0; s.lease {
		p.Protocol += " lease=" + adversaryLease.String()
	}
	if s.patience = pick(r, 0, 30, 80); s.patience > 0 {
		p.Protocol += " batch=1ms"
	}
	if r.oneIn(8) {
		p.Protocol += " apply=1ms"
	}
	switch {
	case witness:
		p.Protocol += " witness=S3 keep=" + pick(r, "1", "500", keepsAll, keepsAll)
	case r.oneIn(5):
		option("accept-quorum", r.within(1, p.Servers))
	}
}

// A nodeSet is a set of servers, counted from 0.
type nodeSet uint8

func (s nodeSet) has(n int) bool     { return s>>n&1 == 1 }
func (s nodeSet) with(n int) nodeSet { return s | 1<<n }
func (s nodeSet) len() int           { return bits.OnesCount8(uint8(s)) }

// String returns the names of the servers, as a scenario lists them.
func (s nodeSet) String() string { return setNames[s] }

var setNames = func() (all [1 << MaxAdversaryNodes]string) {
	for s := range all {
		var numbers []int
		for n := range MaxAdversaryNodes {
			if nodeSet(s).has(n) {
				numbers = append(numbers, n+1)
			}
		}
		all[s] = names("S", numbers)
	}
	return all
}()

// name returns the name of server n, counted from 0.
func name(n int) string { return setNames[1<<n] }
