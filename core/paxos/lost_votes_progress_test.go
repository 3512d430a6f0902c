package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func everySlot(Slot) bool { return true }

// networkWithNewestRules returns a cluster in which the given nodes have the newest rules.
func networkWithNewestRules(t *testing.T, n int, nodes NodeSet, seed int64) *network {
	w := newNetwork(t, n, smallLimits(), seed)
	w.oldRules = ^nodes
	for _, nd := range w.nodes {
		w.crash(nd)
		w.start(nd)
	}
	w.commit(1)
	w.run(50 * millisecond)
	return w
}

// damagedSoloWithRules is like damagedSolo, with the given version of the rules.
func damagedSoloWithRules(t *testing.T, rules uint8) *soloReplica {
	c := configOf(3, 0, smallLimits(), 1)
	c.setRulesVersion(rules)
	return withLostVote(t, 3, c)
}

func TestIdleClusterResolvesLostVotesAndSurvivesTheNextCrash(t *testing.T) {
	for seed := range int64(20) {
		w := networkWithNewestRules(t, 3, 0b111, seed)
		old := w.awaitLeader()
		w.cut = func(from, to NodeID) bool { return from == old.id || to == old.id }
		for range 5 {
			require.Equal(t, Taken, w.propose(old))
		}
		w.run(500 * millisecond)
		require.Equal(t, 5, w.loseVotesIf(old, everySlot))
		w.cut = nil
		w.run(200 * millisecond)
		require.Zero(t, old.r.slotsWithLostVotes())
		w.crash(w.awaitLeader())
		w.timeToCommit(400 * millisecond)
	}
}

func TestOnlyElectableNodeIsElectedDespiteItsDelay(t *testing.T) {
	for seed := range int64(40) {
		w := networkWithNewestRules(t, 3+2*int(seed%2), 0b11111, seed)
		old := w.awaitLeader()
		damaged := w.nodes[(int(old.id)+1)%len(w.nodes)]
		w.cut = func(_, to NodeID) bool { return to == old.id }
		require.Equal(t, Taken, w.propose(old))
		w.run(5 * millisecond)
		for i := range len(w.nodes) / 2 {
			w.crash(w.nodes[(int(old.id)+len(w.nodes)-i)%len(w.nodes)])
		}
		w.delay[damaged.id] = oneHour
		require.Equal(t, 1, w.loseVotesIf(damaged, everySlot))
		w.timeToCommit(250 * millisecond)
		require.Same(t, damaged, w.leader())
	}
}

// Each slot has so many lost votes that only a node which has lost one can recover it, and only one
// node has lost a vote in every slot. No failed campaign may be repeated before that node's turn.
func TestDamagedNodesCampaignInTurnUntilOneWins(t *testing.T) {
	for _, tc := range []struct{ nodes, accept int }{
		{3, 2}, {5, 2}, {5, 3}, {7, 2}, {7, 3}, {7, 4},
	} {
		for seed := range int64(2 * tc.nodes) {
			spec := clusterSpec{tc.nodes, smallLimits(), tc.nodes + 1 - tc.accept, tc.accept}
			w := newNetworkFromSpec(t, spec, seed)
			w.commit(1)
			old := w.awaitLeader()
			w.run(50 * millisecond)
			first, slots := old.r.Prefix()+1, (tc.nodes-1)/(tc.accept-1)
			w.cut = func(_, to NodeID) bool { return to == old.id }
			for range slots {
				require.Equal(t, Taken, w.propose(old))
			}
			w.run(5 * millisecond)
			winner := w.nodes[int(seed)%tc.nodes]
			require.Equal(t, slots, w.loseVotesIf(winner, everySlot))
			for i := range tc.nodes - 1 {
				nd := w.nodes[(int(winner.id)+1+i)%tc.nodes]
				w.loseVotesIf(nd, func(s Slot) bool { return s == first+Slot(i%slots) })
			}
			w.cut = nil
			w.timeToCommit(Time(3*tc.nodes) * old.r.config.Election)
			require.Same(t, winner, w.leader())
		}
	}
}

func TestDamagedNodeWaitsAnElectionTimeoutForEachEarlierTurn(t *testing.T) {
	s := damagedSoloWithRules(t, 2)
	s.r.elector.leaderBallot = NewBallot(3, 1, 0) // both peers come before this node
	require.Zero(t, s.wait(2*s.r.config.Election, statusLostVotes, func() {}))
	require.Positive(t, s.wait(s.r.config.Election, statusLostVotes, func() {}))
}

func TestReportedVoteCountsForALostOneAlthoughItDoesNotFitInMemory(t *testing.T) {
	for _, tc := range []struct {
		rules    uint8
		reported Ballot
		role     Role
	}{{1, lostBallot, Candidate}, {2, lowBallot, Candidate}, {2, lostBallot, Leader}} {
		s := damagedSoloWithRules(t, tc.rules)
		s.campaign()
		s.r.proposer.firstDroppedVoteSlot = 2
		for _, m := range promiseWithVote(tc.reported, "b") {
			s.promise(1, m)
		}
		require.Equal(t, tc.role, s.r.Role())
		require.LessOrEqual(t, s.r.proposer.nextSlot, Slot(2), "the dropped entry may be chosen")
	}
}

func TestReportedVoteDoesNotCountForALostOneInALaterSlot(t *testing.T) {
	s := damagedSoloWithRules(t, 2)
	s.campaign()
	// The promise covers the lost vote in slot 2, but reports a vote only in slot 1.
	s.promise(1, Message{Span: Span{1, Forever}, VBallot: lostBallot,
		Entries: []Entry{value(9, 1, "a")}})
	require.Equal(t, Candidate, s.r.Role())
}

// A candidate with earlier rules does not know that it cannot win, and repeats its Prepare forever.
func TestDamagedNodeCampaignsAlthoughAPrepareIsRepeated(t *testing.T) {
	s := damagedSoloWithRules(t, 2)
	for ; s.r.Role() != Candidate; s.now += 10 * millisecond {
		require.Less(t, s.now, 200*millisecond)
		s.heartbeats(0)
		s.step(Message{Kind: Prepare, From: 1, Life: 1, Era: 1, Ballot: NewBallot(3, 1, 1),
			Span: Span{2, Forever}, Round: flagPromiseIncomplete})
		s.r.Tick(s.now)
		s.persist()
	}
}

func TestIntactNodeCampaignsOnlyWithAQuorumOfIntactNodes(t *testing.T) {
	s := soloWithRules(t, 2)
	require.Zero(t, s.wait(1000*millisecond, statusLostVotes, func() {}))
	require.Positive(t, s.wait(20*millisecond, 0, func() {}))
	for range 12 {
		s.wait(10*millisecond, statusLostVotes, func() {})
	}
	require.Equal(t, Follower, s.r.Role(), "the candidate can no longer win")
}

func TestDamagedCandidateBeginsAgainAfterItsCampaignStalls(t *testing.T) {
	s := damagedSoloWithRules(t, 2)
	s.campaign()
	s.promise(2, Message{Span: Span{1, 1}, Chosen: 1}) // this peer is ahead, and then crashes
	for first := s.r.Ballot(); s.r.Ballot() == first; {
		require.Less(t, s.now, 700*millisecond)
		s.wait(10*millisecond, 0, func() {})
	}
	for _, m := range promiseWithVote(lostBallot, "b") {
		s.promise(1, m)
	}
	require.Equal(t, Leader, s.r.Role())
}

func TestHeartbeatNamesLostVotesUntilTheyAreReplaced(t *testing.T) {
	heartbeat := func(s *soloReplica) Message {
		s.now += 20 * millisecond
		s.r.Tick(s.now)
		s.drain()
		return s.sent(Beat, 1)[0]
	}
	require.Zero(t, heartbeat(damagedSoloWithRules(t, 1)).Span)
	s := damagedSoloWithRules(t, 2)
	require.Equal(t, Span{1, 3}, heartbeat(s).Span)
	s.step(s.accept(1, lostBallot, 2, 0, "b"))
	require.Zero(t, peerStatus(heartbeat(s).Round)&statusLostVotes)
}

func TestLeaderFillsAtMostOneWindowForAPeerWithLostVotes(t *testing.T) {
	for rules, last := range map[uint8]Slot{1: 0, 2: Slot(largeLimits().Window)} {
		s := soloWithRules(t, rules)
		s.elect(1)
		m := s.heartbeat(2, statusLostVotes)
		m.Span = Span{1, Forever}
		s.step(m)
		require.Equal(t, last, s.r.lastSlotToRepropose)
	}
}

func TestNewLeaderFillsTheSlotsOfItsOwnLostVotes(t *testing.T) {
	s := damagedSoloWithRules(t, 2)
	s.r.acceptor.unreadableVotes.forSlot(9).ballot = lostBallot
	s.r.acceptor.unreadableVotes.highestSlot = 9
	s.campaign()
	s.promise(1, s.emptyPromise())
	s.promise(2, s.emptyPromise())
	require.Equal(t, Slot(10), s.r.proposer.nextSlot)
}

func TestPeerThatHasLostItsWholeWindowCountsForLaterSlots(t *testing.T) {
	s := withLostVote(t, 4, configOf(4, 0, smallLimits(), 1))
	s.campaign()
	for _, m := range promiseWithVote(lostBallot, "b") {
		s.promise(1, m)
	}
	s.promise(2, Message{Span: Span{1, 1}}) // a reply that reports no slot does not count
	require.Equal(t, Candidate, s.r.Role())
	s.promise(2, Message{Span: Span{Slot(smallLimits().Window) + 1, Forever}})
	require.Equal(t, Leader, s.r.Role())
}

// With an oversized prepare quorum, the nodes that cover every slot can be too few to elect a
// leader. The nodes that have lost all their votes must then make up the number. Each of them
// counts when it answers a repeated Prepare, if it first answered before the slots were covered.
func TestNodesThatHaveLostTheirWholeWindowCompleteAnOversizedQuorum(t *testing.T) {
	limits := smallLimits()
	limits.Window, limits.BatchEntries = 2, 2
	for _, tc := range []struct{ nodes, prepare, accept, down, damaged int }{
		{3, 3, 2, 0, 1}, {3, 3, 3, 0, 2}, {4, 4, 3, 0, 2}, {4, 4, 4, 0, 3},
		{5, 4, 4, 1, 2}, {5, 5, 3, 0, 2}, {5, 5, 4, 0, 3}, {5, 5, 5, 0, 4}, {7, 6, 6, 1, 4},
	} {
		for seed := range int64(10) {
			w := newNetworkFromSpec(t, clusterSpec{tc.nodes, limits, tc.prepare, tc.accept}, seed)
			w.commit(1)
			old := w.awaitLeader()
			w.cut = func(_, to NodeID) bool { return to == old.id }
			for range limits.Window {
				require.Equal(t, Taken, w.propose(old))
			}
			w.run(5 * millisecond)
			for i, n := range w.rng.Perm(tc.nodes) {
				switch nd := w.nodes[n]; {
				case i < tc.damaged:
					require.Equal(t, limits.Window, w.loseVotesIf(nd, everySlot))
				case i < tc.damaged+tc.down:
					w.crash(nd)
				default:
					w.crash(nd)
					w.start(nd)
				}
			}
			w.cut = nil
			w.timeToCommit(400 * millisecond)
		}
	}
}
