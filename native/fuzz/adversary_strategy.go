package fuzz

import (
	"math/bits"
	"strconv"
)

// A strategy holds the adversary's parameters for one seed, and the faults that it currently
// applies.
type strategy struct {
	random
	tactics      tacticPool
	moves        tacticPool // drawn from rivalMoves; nil if the seed uses networkTactics
	traits       trait
	maxCommand   int  // size of the largest command, in bytes
	reorders     bool // messages of different kinds overtake each other
	batchPercent int  // chance, in percent, that a server delays an input to batch it
	turns        int  // how many tactics to apply
	lease        bool
	commands     int                        // number of commands sent so far
	held         [MaxAdversaryNodes]nodeSet // by sender: the receivers whose messages are held
	hidesBallots bool                       // withhold messages that would depose a leader
	mutedKinds   []string                   // kinds of messages that are held on all links
	hiddenFrom   nodeSet                    // servers that see no ballot from hiddenBallot on
	hiddenBallot int64
	drifted      nodeSet // servers whose clock may drift no further
	stalled      nodeSet // disks that currently complete no writes
	wiped        bool
	inFlight     []messageFlow // reusable buffer for the result of the flows method
	singleDecree bool          // the nodes run single-decree Paxos instead of the replica
}

// drawCluster generates the cluster and the adversary's parameters for a seed. It keeps the window
// (the limit on slots in flight) small, so that a few steps are enough to fill it or to make a
// membership change take effect.
func drawCluster(seed uint64, shape Shape) (*Plan, strategy) {
	s := strategy{random: random{state: mix(seed)}}
	r := &s.random
	p := &Plan{Seed: seed, ByHand: true, Protocol: Shipping, Clients: []int{1},
		Servers: pick(r, 3, 3, 3, 4, 5, 5, 5, 7)}
	// With few tactics, the run ends while the cluster is still mostly healthy.
	s.turns = pick(r, 3, 3, 10, 40, 100, 200)
	witness := shape.Witness || shape.Servers == 0 && r.oneIn(6)
	if witness {
		p.Servers = 3
	} else if shape.Servers != 0 {
		p.Servers = shape.Servers
	}
	s.singleDecree = !witness && r.oneIn(24)
	if s.maxCommand = defaultMaxCommand; s.singleDecree || r.oneIn(2) {
		s.tactics = s.drawTactics(networkTactics)
	} else {
		s.drawQuorumParams(p, witness)
	}
	if r.oneIn(2) || s.hasTrait(raceSnapshots|slowDisks) {
		p.World = append(p.World, Option{Line: "disk sync 1ms", Simpler: []string{""}})
	}
	if s.singleDecree {
		p.Protocol = "paxos refuse=" + pick(r, "silent", "nack") + " learn=" +
			pick(r, "leader", "acceptors", "all")
	} else {
		s.drawOptions(p, witness)
	}
	if s.hasTrait(changeMembers) {
		p.Spares = min(MaxAdversaryNodes-p.Servers, r.within(1, 3))
	}
	return p, s
}

// drawQuorumParams draws the parameters of a seed that uses quorumTactics.
func (s *strategy) drawQuorumParams(p *Plan, witness bool) {
	r := &s.random
	s.tactics, s.moves = s.drawTactics(quorumTactics), s.drawTactics(rivalMoves)
	if witness {
		s.tactics = append(s.tactics, s.drawTactics(witnessTactics)...)
	}
	s.turns, s.reorders = pick(r, 1, 2, 3, 6), r.oneIn(2)
	if r.oneIn(4) {
		s.traits |= withLeases
	}
	if s.hasTrait(slowLinks) {
		p.World = append(p.World, Option{Simpler: []string{""},
			Line: "network bandwidth " + pick(r, "200kbit", "800kbit")})
	}
	if s.hasTrait(slowLinks) || r.oneIn(3) {
		// With commands of this size, a window no longer fits in one message.
		s.maxCommand *= 4
		p.Steps = []Step{{Text: "C1 sends get(k)" + sizeClause(s.maxCommand), Try: true}}
	}
}

// keepAllBytes is a value of the keep option, in bytes, at which a witness never forgets a vote.
const keepAllBytes = "1000000000"

func (s *strategy) drawOptions(p *Plan, witness bool) {
	r := &s.random
	option := func(name string, value int) { p.Protocol += " " + name + "=" + strconv.Itoa(value) }
	switch {
	case s.hasTrait(fillWindows):
		option("window", 16) // so that the byte limit is reached before the slot limit
		option("capacity", pick(r, 2, 4, 5, 6))
	case s.hasTrait(wideWindow):
		option("window", pick(r, 8, 16))
		option("capacity", 16)
	case s.hasTrait(slowLinks | singleEntries):
		option("window", pick(r, 2, 4, 8))
		option("capacity", r.within(3, 6))
	case s.moves != nil:
		option("window", pick(r, 1, 2, 2, 4, 4, 8))
		option("capacity", pick(r, 2, 3, 4, 6, 16))
	default:
		option("window", pick(r, 1, 1, 1, 2, 2, 4, 8))
		option("capacity", pick(r, 2, 4, 16))
	}
	if s.hasTrait(singleEntries) {
		option("entries", 1)
	} else if r.oneIn(2) {
		option("entries", r.within(1, 4))
	}
	if r.oneIn(2) || s.hasTrait(raceSnapshots) {
		option("snapshot", pick(r, 1, 1, 2, 5))
	}
	p.Protocol += " reads=index"
	if s.lease = r.oneIn(10) || s.hasTrait(withLeases); s.lease {
		p.Protocol += " lease=" + adversaryLease.String()
	}
	if s.batchPercent = pick(r, 0, 30, 80); s.hasTrait(batchedInputs) {
		s.batchPercent = max(s.batchPercent, 30)
	}
	if s.batchPercent > 0 {
		p.Protocol += " batch=1ms"
	}
	if r.oneIn(8) {
		p.Protocol += " apply=1ms"
	}
	switch {
	case witness:
		p.Protocol += " witness=S3 keep=" + pick(r, "1", "500", keepAllBytes, keepAllBytes)
	case r.oneIn(5):
		option("accept-quorum", r.within(1, p.Servers))
	}
	if r.oneIn(2) {
		option("rules", 1)
	}
	if r.oneIn(3) || s.hasTrait(withPairs) {
		p.Protocol += pairsOption(r, p.Servers)
	}
}

// A nodeSet is a set of servers, counted from 0.
type nodeSet uint8

func (s nodeSet) has(n int) bool     { return s>>n&1 == 1 }
func (s nodeSet) with(n int) nodeSet { return s | 1<<n }
func (s nodeSet) len() int           { return bits.OnesCount8(uint8(s)) }

// all iterates over the servers in the set.
func (s nodeSet) all(yield func(int) bool) {
	for ; s != 0 && yield(bits.TrailingZeros8(uint8(s))); s &= s - 1 {
	}
}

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
		all[s] = nodeNames("S", numbers)
	}
	return all
}()

// name returns the name of server n, counted from 0.
func name(n int) string { return setNames[1<<n] }
