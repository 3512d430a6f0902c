package fuzz

// A tactic is a short sequence of related scenario steps. For each seed, one element of weights is
// picked at random as the tactic's relative frequency. Most seeds thus disable some tactics and use
// others heavily.
type tactic struct {
	apply   func(*adversary)
	weights []int
	traits  trait
}

// A trait describes the kind of cluster that a tactic is meant for.
type trait uint16

const (
	anyProtocol   trait = 1 << iota // the tactic also works for single-decree Paxos
	changeMembers                   // there are spare servers
	fillWindows                     // the limit on bytes is reached before the limit on slots
	wideWindow                      // the window holds many membership changes
	withLeases                      // leaders hold leases
	raceSnapshots                   // servers write snapshots, and writes take time
	slowDisks                       // a crash can lose the newest writes
	batchedInputs                   // servers collect several inputs before they act
	singleEntries                   // each message carries one entry
	slowLinks                       // messages wait in send queues
	withPairs                       // followers count the votes of their leader
)

// networkTactics act on single messages, links and partitions, or set a trap.
var networkTactics = []tactic{
	{(*adversary).reconfigure, []int{0, 0, 3, 8}, changeMembers},
	{(*adversary).scatterProposals, []int{0, 0, 0, 0, 6}, fillWindows},
	{(*adversary).electDuringLease, []int{0, 0, 0, 0, 0, 0, 30}, withLeases},
	{(*adversary).raceSnapshot, []int{0, 0, 0, 0, 0, 0, 0, 20}, raceSnapshots},
	{(*adversary).wipeAny, []int{0, 0, 0, 1}, 0},
	{(*adversary).replaceDisk, []int{0, 0, 0, 0, 0, 0, 0, 20}, 0},
	{(*adversary).readBeforeRecovery, []int{0, 0, 0, 2, 20}, 0},
	{(*adversary).deliverStaleReadAcks, []int{0, 0, 0, 6}, anyProtocol},
	{(*adversary).leaveUnchosenVotes, []int{0, 0, 0, 0, 0, 20}, 0},
	{(*adversary).deliverOne, []int{5, 10, 40}, anyProtocol},
	{(*adversary).loseOne, []int{0, 2, 5}, anyProtocol},
	{(*adversary).exchange, []int{5, 15}, anyProtocol},
	{(*adversary).holdRandomLinks, []int{2, 5}, anyProtocol},
	{(*adversary).syncOne, []int{2, 8}, anyProtocol},
	{(*adversary).campaign, []int{1, 4}, anyProtocol},
	{(*adversary).crash, []int{0, 0, 1, 4}, anyProtocol},
	{(*adversary).tickOne, []int{2, 10}, 0},
	{(*adversary).gossip, []int{3, 10}, 0},
	{(*adversary).electUnnoticed, []int{1, 4}, 0},
	{(*adversary).bypassLeader, []int{0, 2, 8, 100}, 0},
	{(*adversary).write, []int{5, 15}, 0},
	{(*adversary).read, []int{0, 4, 10}, 0},
	{(*adversary).handOver, []int{0, 1, 3}, 0},
	{(*adversary).floodQueues, []int{0, 0, 0, 0, 1}, 0},
}

// quorumTactics lead the cluster into a rare state, and continue from there with rivalMoves.
var quorumTactics = []tactic{
	{(*adversary).makeRivalMoves, []int{2, 10}, 0},
	{(*adversary).reconnectAll, []int{1, 3}, 0},
	{(*adversary).forkLeadership, []int{0, 0, 3, 30}, changeMembers},
	{(*adversary).forkLeadership, []int{0, 0, 0, 0, 0, 100}, changeMembers | withLeases},
	{(*adversary).straddleConfigs, []int{0, 0, 0, 15}, changeMembers},
	{(*adversary).reconfigureBehindLeader, []int{0, 0, 0, 0, 30}, changeMembers},
	{(*adversary).replaceVoter, []int{0, 0, 0, 0, 0, 0, 0, 30}, 0},
	{(*adversary).stretchLease, []int{0, 0, 0, 0, 0, 20}, withLeases},
	{(*adversary).churnLeaders, []int{0, 0, 2, 20}, 0},
	{(*adversary).reproposeWindow, []int{0, 0, 0, 0, 0, 0, 0, 0, 0, 20}, singleEntries},
	{(*adversary).interruptPromises, []int{0, 0, 0, 0, 0, 0, 40}, slowLinks},
	{(*adversary).starveFetches, []int{0, 0, 0, 0, 15}, 0},
	{(*adversary).commitManyChanges, []int{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 30},
		changeMembers | wideWindow | batchedInputs},
	{(*adversary).scatterProposals, []int{0, 0, 0, 0, 0, 0, 0, 0, 0, 10}, fillWindows},
	{(*adversary).overloadQueues, []int{0, 0, 0, 0, 0, 0, 0, 10}, batchedInputs},
	{(*adversary).learnBeforeLeader, []int{0, 0, 0, 0, 0, 20}, withPairs},
}

// witnessTactics are added to quorumTactics in a cluster that has a witness.
var witnessTactics = []tactic{
	{(*adversary).alternateLeaders, []int{5, 100}, slowDisks},
	{(*adversary).leaveUnchosenVotes, []int{0, 30}, slowDisks},
}

// rivalMoves mostly let one leader take one step of the protocol with a few servers.
var rivalMoves = []tactic{
	{(*adversary).commitAny, []int{5, 15}, 0},
	{(*adversary).proposeAny, []int{1, 6}, 0},
	{(*adversary).startPartialRead, []int{2, 10}, 0},
	{(*adversary).overlapReads, []int{0, 1, 4}, 0},
	{(*adversary).readAtFollower, []int{0, 1, 4}, 0},
	{(*adversary).deliverSomeHeld, []int{4, 12}, 0},
	{(*adversary).tickAnyLeader, []int{0, 3}, 0},
	{(*adversary).electRival, []int{1, 4}, 0},
	{(*adversary).changeAtAnyLeader, []int{0, 1, 4}, 0},
	{(*adversary).catchUpFromAny, []int{0, 3}, 0},
	{(*adversary).transferAny, []int{0, 1, 5}, 0},
	{(*adversary).reboot, []int{0, 1, 5}, 0},
	{(*adversary).stallDisk, []int{0, 0, 2}, 0},
	{(*adversary).wipeAndRejoin, []int{0, 0, 0, 2}, 0},
	{(*adversary).deliverOne, []int{0, 5}, 0},
	{(*adversary).loseOne, []int{0, 2}, 0},
}

// A tacticPool holds the tactics of one seed. Each occurs as many times as its weight says.
type tacticPool []func(*adversary)

func (r tacticPool) pick(c *random) func(*adversary) { return pick(c, r...) }

// drawTactics picks a weight for each tactic, and records the traits of those that are in use.
func (s *strategy) drawTactics(tactics []tactic) (r tacticPool) {
	for _, t := range tactics {
		if s.singleDecree && t.traits&anyProtocol == 0 {
			continue
		}
		for range pick(&s.random, t.weights...) {
			r, s.traits = append(r, t.apply), s.traits|t.traits
		}
	}
	return r
}

// hasTrait reports whether one of the seed's tactics has any of the traits in t.
func (s *strategy) hasTrait(t trait) bool { return s.traits&t != 0 }
