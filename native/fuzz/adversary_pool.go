package fuzz

// An adversaryTactic is a short sequence of related scenario steps. For each seed, one element of
// weightChoices is picked at random as its relative frequency. Most seeds thus disable some
// tactics and use others heavily.
type adversaryTactic struct {
	apply         func(*adversary)
	weightChoices []int
	clusterTraits clusterTrait
}

// A clusterTrait describes the kind of cluster that a tactic is meant for.
type clusterTrait uint16

const (
	traitAnyProtocol        clusterTrait = 1 << iota // the tactic also suits single-decree Paxos
	traitReconfig                                    // there are spare servers
	traitLowByteLimit                                // bytes reach their limit before slots do
	traitWideSlotWindow                              // the window holds many membership changes
	traitLeases                                      // leaders hold leases
	traitSnapshots                                   // servers write snapshots, which takes time
	traitSlowDisks                                   // a crash can lose the newest writes
	traitBatchedInputs                               // servers act on several inputs at once
	traitOneEntryPerMessage                          // each message carries one entry
	traitSlowLinks                                   // messages wait in send queues
	traitPairs                                       // followers count the votes of their leader
	traitLostVotes                                   // servers restart without some of their votes
)

// networkTactics act on single messages, links and partitions, or set a trap.
var networkTactics = []adversaryTactic{
	{(*adversary).reconfigure, []int{0, 0, 3, 8}, traitReconfig},
	{(*adversary).proposeToFollowerSubsets, []int{0, 0, 0, 0, 6}, traitLowByteLimit},
	{(*adversary).electDuringLease, []int{0, 0, 0, 0, 0, 0, 30}, traitLeases},
	{(*adversary).advanceLogDuringSnapshot, []int{0, 0, 0, 0, 0, 0, 0, 20}, traitSnapshots},
	{(*adversary).wipeRandomDisk, []int{0, 0, 0, 1}, 0},
	{(*adversary).replaceDiskAfterPromise, []int{0, 0, 0, 0, 0, 0, 0, 20}, 0},
	{(*adversary).readAtRecoveringLeader, []int{0, 0, 0, 2, 20}, 0},
	{(*adversary).deliverStaleReadAcks, []int{0, 0, 0, 6}, traitAnyProtocol},
	{(*adversary).leaveUnchosenVotes, []int{0, 0, 0, 0, 0, 20}, 0},
	{(*adversary).deliverMessagesOnRandomLink, []int{5, 10, 40}, traitAnyProtocol},
	{(*adversary).loseMessagesOnRandomLink, []int{0, 2, 5}, traitAnyProtocol},
	{(*adversary).exchangeMessages, []int{5, 15}, traitAnyProtocol},
	{(*adversary).delayMessagesOnRandomLinks, []int{2, 5}, traitAnyProtocol},
	{(*adversary).syncRandomDisk, []int{2, 8}, traitAnyProtocol},
	{(*adversary).campaign, []int{1, 4}, traitAnyProtocol},
	{(*adversary).crashRandomServer, []int{0, 0, 1, 4}, traitAnyProtocol},
	{(*adversary).tickRandomServer, []int{2, 10}, 0},
	{(*adversary).catchUpAcrossPartition, []int{3, 10}, 0},
	{(*adversary).deposeLeaderSilently, []int{1, 4}, 0},
	{(*adversary).sendRequestsToDeposedLeader, []int{0, 2, 8, 100}, 0},
	{(*adversary).sendRandomWrites, []int{5, 15}, 0},
	{(*adversary).sendRandomReads, []int{0, 4, 10}, 0},
	{(*adversary).raceLeaderTransfer, []int{0, 1, 3}, 0},
	{(*adversary).floodQueues, []int{0, 0, 0, 0, 1}, 0},
}

// rareStateTactics lead the cluster into a rare state, and continue from there with
// rivalLeaderTactics.
var rareStateTactics = []adversaryTactic{
	{(*adversary).runRivalLeaders, []int{2, 10}, 0},
	{(*adversary).reconnectAll, []int{1, 3}, 0},
	{(*adversary).electLeadersInTwoConfigs, []int{0, 0, 3, 30}, traitReconfig},
	{(*adversary).electLeadersInTwoConfigs, []int{0, 0, 0, 0, 0, 100}, traitReconfig | traitLeases},
	{(*adversary).proposeAcrossConfigs, []int{0, 0, 0, 15}, traitReconfig},
	{(*adversary).reconfigureWithoutOldLeader, []int{0, 0, 0, 0, 30}, traitReconfig},
	{(*adversary).replaceDiskAfterRead, []int{0, 0, 0, 0, 0, 0, 0, 30}, 0},
	{(*adversary).stressLeaseDuration, []int{0, 0, 0, 0, 0, 20}, traitLeases},
	{(*adversary).churnLeaders, []int{0, 0, 2, 20}, 0},
	{
		(*adversary).reproposeFullSlotWindow,
		[]int{0, 0, 0, 0, 0, 0, 0, 0, 0, 20},
		traitOneEntryPerMessage,
	},
	{(*adversary).disruptMultipartPromises, []int{0, 0, 0, 0, 0, 0, 40}, traitSlowLinks},
	{(*adversary).dropCatchUpRequests, []int{0, 0, 0, 0, 15}, 0},
	{
		(*adversary).commitManyReconfigs,
		[]int{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 30},
		traitReconfig | traitWideSlotWindow | traitBatchedInputs,
	},
	{
		(*adversary).proposeToFollowerSubsets,
		[]int{0, 0, 0, 0, 0, 0, 0, 0, 0, 10},
		traitLowByteLimit,
	},
	{(*adversary).overloadQueuesThenElect, []int{0, 0, 0, 0, 0, 0, 0, 10}, traitBatchedInputs},
	{(*adversary).letFollowerLearnFirst, []int{0, 0, 0, 0, 0, 20}, traitPairs},
	{(*adversary).electAmongDamagedServers, []int{0, 0, 0, 10, 100}, traitLostVotes},
	{(*adversary).loseWinningVotes, []int{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 100}, traitLostVotes},
	{(*adversary).damageThenRecover, []int{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 40}, traitLostVotes},
	{
		(*adversary).leaveOneElectableServer,
		[]int{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 100},
		traitLostVotes,
	},
	{
		(*adversary).loseVoteBeyondMemory,
		[]int{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 60},
		traitLostVotes | traitLowByteLimit,
	},
	{(*adversary).loseChosenEntries, []int{0, 0, 0, 0, 0, 0, 0, 30}, traitLostVotes},
	{
		(*adversary).loseVotesDuringReconfig,
		[]int{0, 0, 0, 0, 0, 0, 0, 0, 0, 30},
		traitLostVotes,
	},
	{
		(*adversary).overtakeDamagedCandidate,
		[]int{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 40},
		traitLostVotes | traitOneEntryPerMessage,
	},
	{(*adversary).reviveReplacedDisk, []int{0, 0, 0, 0, 0, 0, 0, 0, 0, 20}, 0},
	{(*adversary).outliveReplacement, []int{0, 0, 0, 0, 0, 0, 0, 0, 0, 100}, 0},
}

// witnessTactics are added to rareStateTactics in a cluster that has a witness.
var witnessTactics = []adversaryTactic{
	{(*adversary).alternateLeaders, []int{5, 100}, traitSlowDisks},
	{(*adversary).leaveUnchosenVotes, []int{0, 30}, traitSlowDisks},
	{(*adversary).leaveUnchosenVotes, []int{0, 0, 0, 200}, traitSlowDisks | traitLostVotes},
}

// rivalLeaderTactics mostly let one leader take one step of the protocol with a few servers.
var rivalLeaderTactics = []adversaryTactic{
	{(*adversary).commitAtRandomLeader, []int{5, 15}, 0},
	{(*adversary).proposeAtRandomLeader, []int{1, 6}, 0},
	{(*adversary).startReadAndMaybeFinish, []int{2, 10}, 0},
	{(*adversary).overlapReadRounds, []int{0, 1, 4}, 0},
	{(*adversary).readAtFollower, []int{0, 1, 4}, 0},
	{(*adversary).deliverHeldMessages, []int{4, 12}, 0},
	{(*adversary).heartbeatFromRandomLeader, []int{0, 3}, 0},
	{(*adversary).electAnotherLeader, []int{1, 4}, 0},
	{(*adversary).reconfigureAtRandomLeader, []int{0, 1, 4}, 0},
	{(*adversary).catchUpFromAny, []int{0, 3}, 0},
	{(*adversary).transferFromRandomLeader, []int{0, 1, 5}, 0},
	{(*adversary).restartRandomServer, []int{0, 1, 5}, 0},
	{(*adversary).stallDisk, []int{0, 0, 2}, 0},
	{(*adversary).wipeAndRejoin, []int{0, 0, 0, 2}, 0},
	{(*adversary).deliverMessagesOnRandomLink, []int{0, 5}, 0},
	{(*adversary).loseMessagesOnRandomLink, []int{0, 2}, 0},
}

// A tacticPool holds the tactics of one seed. Each occurs as many times as its weight says.
type tacticPool []func(*adversary)

func (p tacticPool) pick(c *prng) func(*adversary) { return pick(c, p...) }

// pickTactics picks a weight for each tactic, and records the traits of those that are in use.
func (s *adversaryStrategy) pickTactics(tactics []adversaryTactic) (r tacticPool) {
	for _, t := range tactics {
		if s.singleDecree && t.clusterTraits&traitAnyProtocol == 0 {
			continue
		}
		for range pick(&s.prng, t.weightChoices...) {
			r = append(r, t.apply)
			s.clusterTraits |= t.clusterTraits
		}
	}
	return r
}

// hasTrait reports whether one of the seed's tactics has any of the traits in t.
func (s *adversaryStrategy) hasTrait(t clusterTrait) bool { return s.clusterTraits&t != 0 }
