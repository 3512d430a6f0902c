package fuzz

import (
	"math/bits"
	"strconv"
)

// An adversaryStrategy holds the adversary's parameters for one seed, and the faults that it
// currently applies.
type adversaryStrategy struct {
	prng
	tactics          tacticPool
	rivalTactics     tacticPool // from rivalLeaderTactics; nil if the seed uses networkTactics
	clusterTraits    clusterTrait
	maxCommandBytes  int  // size of the largest command, in bytes
	reordersMessages bool // messages of different kinds overtake each other
	batchPercent     int  // chance, in percent, that a server delays an input to batch it
	numTacticsToRun  int  // how many tactics to apply
	damagePercent    int  // chance, in percent, that a disk loses votes between two moves
	usesLeases       bool
	commandsSent     int                        // number of commands sent so far
	heldLinks        [MaxAdversaryNodes]nodeSet // by sender: the receivers whose messages are held
	hidesNewBallots  bool                       // withhold messages that would depose a leader
	heldMessageKinds []string                   // kinds of messages that are held on all links
	holdsReadAcks    bool                       // hold the replies to read rounds, for several moves
	ballotHiddenFrom nodeSet                    // servers that see no ballot from hiddenBallot on
	hiddenBallot     int64
	driftedClocks    nodeSet // servers whose clock may drift no further
	stalledDisks     nodeSet // disks that currently complete no writes
	hasWipedDisk     bool
	inFlightBuf      []inFlightMessageGroup // reused for the result of inFlightByKindAndSender
	singleDecree     bool                   // the nodes run single-decree Paxos, not the replica
}

// randomClusterAndStrategy generates the cluster and the adversary's parameters for a seed. It
// keeps the window (the limit on slots in flight) small, so that a few steps are enough to fill it
// or to make a membership change take effect.
func randomClusterAndStrategy(seed uint64, shape Shape) (*Plan, adversaryStrategy) {
	s := adversaryStrategy{prng: prng{state: splitMix64(seed)}}
	r := &s.prng
	p := &Plan{
		Seed:     seed,
		ByHand:   true,
		Protocol: Shipping,
		Clients:  []int{1},
		Servers:  pick(r, 3, 3, 3, 4, 5, 5, 5, 7),
	}
	// With few tactics, the run ends while the cluster is still mostly healthy.
	s.numTacticsToRun = pick(r, 3, 3, 10, 40, 100, 200)

	witness := shape.Witness || (shape.Servers == 0 && r.oneIn(6))
	if witness {
		p.Servers = 3
	} else if shape.Servers != 0 {
		p.Servers = shape.Servers
	}

	s.singleDecree = !witness && r.oneIn(24)
	s.maxCommandBytes = defaultMaxCommandBytes
	if s.singleDecree || r.oneIn(2) {
		s.tactics = s.pickTactics(networkTactics)
	} else {
		s.pickRareStateTactics(p, witness)
	}

	if r.oneIn(2) || s.hasTrait(traitSnapshots|traitSlowDisks) {
		p.World = append(p.World, Option{Line: "disk sync 1ms", Simpler: []string{""}})
	}
	if s.singleDecree {
		p.Protocol = "paxos refuse=" + pick(r, "silent", "nack") + " learn=" +
			pick(r, "leader", "acceptors", "all")
	} else {
		s.pickProtocolOptions(p, witness)
	}
	if s.hasTrait(traitReconfig) {
		p.Spares = min(MaxAdversaryNodes-p.Servers, r.between(1, 3))
	}

	return p, s
}

// pickRareStateTactics draws the parameters of a seed that uses rareStateTactics.
func (s *adversaryStrategy) pickRareStateTactics(p *Plan, witness bool) {
	r := &s.prng
	s.tactics, s.rivalTactics = s.pickTactics(rareStateTactics), s.pickTactics(rivalLeaderTactics)
	if witness {
		s.tactics = append(s.tactics, s.pickTactics(witnessTactics)...)
	}
	s.numTacticsToRun = pick(r, 1, 2, 3, 6)
	s.reordersMessages = r.oneIn(2)
	if r.oneIn(4) {
		s.clusterTraits |= traitLeases
	}
	if s.hasTrait(traitSlowLinks) {
		p.World = append(p.World, Option{
			Simpler: []string{""},
			Line:    "network bandwidth " + pick(r, "200kbit", "800kbit"),
		})
	}
	if s.hasTrait(traitSlowLinks) || r.oneIn(3) {
		// With commands of this size, a window no longer fits in one message.
		s.maxCommandBytes *= 4
		text := "C1 sends get(k)" + commandSizeClause(s.maxCommandBytes)
		p.Steps = []Step{{Text: text, Try: true}}
	}
}

// unlimitedWitnessBytes is a value of the keep option, in bytes, at which a witness never forgets a
// vote.
const unlimitedWitnessBytes = "1000000000"

func (s *adversaryStrategy) pickProtocolOptions(p *Plan, witness bool) {
	r := &s.prng
	option := func(name string, value int) { p.Protocol += " " + name + "=" + strconv.Itoa(value) }

	switch {
	case s.hasTrait(traitLowByteLimit):
		option("window", 16) // so that the byte limit is reached before the slot limit
		option("capacity", pick(r, 2, 4, 5, 6))
	case s.hasTrait(traitWideSlotWindow):
		option("window", pick(r, 8, 16))
		option("capacity", 16)
	case s.hasTrait(traitSlowLinks | traitOneEntryPerMessage):
		option("window", pick(r, 2, 4, 8))
		option("capacity", r.between(3, 6))
	case s.rivalTactics != nil:
		option("window", pick(r, 1, 2, 2, 4, 4, 8))
		option("capacity", pick(r, 2, 3, 4, 6, 16))
	default:
		option("window", pick(r, 1, 1, 1, 2, 2, 4, 8))
		option("capacity", pick(r, 2, 4, 16))
	}

	if s.hasTrait(traitOneEntryPerMessage) {
		option("entries", 1)
	} else if r.oneIn(2) {
		option("entries", r.between(1, 4))
	}
	if r.oneIn(2) || s.hasTrait(traitSnapshots) {
		option("snapshot", pick(r, 1, 1, 2, 5))
	}

	p.Protocol += " reads=index watchdog=on"
	s.usesLeases = r.oneIn(10) || s.hasTrait(traitLeases)
	if s.usesLeases {
		p.Protocol += " lease=" + adversaryLease.String()
	}

	s.batchPercent = pick(r, 0, 30, 80)
	if s.hasTrait(traitBatchedInputs) {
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
		p.Protocol += " witness=S3 keep=" +
			pick(r, "1", "500", unlimitedWitnessBytes, unlimitedWitnessBytes)
	case r.oneIn(5):
		option("accept-quorum", r.between(1, p.Servers))
	}

	s.damagePercent = pick(r, 0, 2, 10)
	if r.oneIn(6) {
		s.clusterTraits, s.damagePercent = s.clusterTraits|traitLostVotes, pick(r, 3, 10, 25)
	}

	p.Protocol += randomBeatOption(r, s.usesLeases) +
		randomDriverOptions(r, p.Servers, adversaryElectionTimeout)
	if r.oneIn(3) || s.hasTrait(traitPairs) {
		p.Protocol += randomQuorumPairsOption(r, p.Servers)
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
func (s nodeSet) String() string { return nodeSetNames[s] }

var nodeSetNames = func() (all [1 << MaxAdversaryNodes]string) {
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

// serverNameByIndex returns the name of server n, counted from 0.
func serverNameByIndex(n int) string { return nodeSetNames[1<<n] }
