package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// onlyLinks returns a partition that cuts all links except those between the given pairs.
func onlyLinks(pairs ...[2]NodeID) func(a, b NodeID) bool {
	return func(a, b NodeID) bool {
		for _, p := range pairs {
			if p == [2]NodeID{a, b} || p == [2]NodeID{b, a} {
				return false
			}
		}
		return true
	}
}

// starPartition returns a partition that cuts all links except those to and from hub.
func starPartition(hub NodeID) func(a, b NodeID) bool {
	return func(a, b NodeID) bool { return a != hub && b != hub }
}

// highestRound returns the highest round that any node has promised.
func (w *network) highestRound() (round uint64) {
	for _, nd := range w.nodes {
		round = max(round, nd.r.Promised().Round())
	}
	return round
}

// timeToCommit proposes commands until one is chosen, and returns how long that took.
func (w *network) timeToCommit(within Time) Time {
	was, began := len(w.acked), w.now
	for len(w.acked) == was {
		w.must(w.now-began < within, "no progress in %v: %s", within, w.describe())
		for _, nd := range w.nodes {
			if nd.up && nd.r.Role() == Leader {
				w.propose(nd)
			}
		}
		w.run(5 * millisecond)
	}
	return w.now - began
}

// requireStableLeader requires that one node stays leader at the same ballot for a long time and
// keeps getting commands chosen. It returns that node.
func (w *network) requireStableLeader() *simNode {
	lead, round, abdications := w.awaitLeader(), w.highestRound(), w.abdications()
	for range 20 {
		w.timeToCommit(100 * millisecond)
		w.run(250 * millisecond)
		w.must(w.leader() == lead, "another leader: %s", w.describe())
	}
	w.must(w.highestRound() == round, "ballots rose from %d to %d", round, w.highestRound())
	w.must(w.abdications() == abdications, "leaders gave up")
	return lead
}

func (w *network) abdications() (n uint64) {
	for _, nd := range w.nodes {
		n += nd.r.Counter(Abdications)
	}
	return n
}

// otherNodes returns the IDs of the running nodes other than the given ones, in ascending order.
func (w *network) otherNodes(not ...*simNode) (ids []NodeID) {
	for _, nd := range w.nodes {
		if nd.up {
			ids = append(ids, nd.id)
		}
		for _, x := range not {
			if x == nd {
				ids = ids[:len(ids)-1]
			}
		}
	}
	return ids
}

// B-51, quorum loss: all links are cut except those of one follower, the hub. The leader reaches
// only the hub and cannot get anything chosen. The hub must take over, even though it still hears
// the leader.
func TestOnlyNodeConnectedToAQuorumBecomesLeader(t *testing.T) {
	for seed := range int64(20) {
		w := newNetwork(t, 5, smallLimits(), seed)
		old := w.awaitLeader()
		w.commit(3)
		hub, round := w.otherNodes(old)[seed%4], w.highestRound()
		w.cut = starPartition(hub)
		w.timeToCommit(1000 * millisecond)
		require.Equal(t, hub, w.leader().id)
		require.LessOrEqual(t, w.highestRound(), round+2, "no leapfrogging")
		w.run(300 * millisecond)
		require.Equal(t, hub, w.requireStableLeader().id)
		w.heal()
	}
}

func TestNodeHasALeaderOnlyWhileItOrAPeerHearsFromOne(t *testing.T) {
	w := newNetwork(t, 3, smallLimits(), 1)
	lead := w.awaitLeader()
	ends := w.otherNodes(lead)
	near, far := ends[0], ends[1]
	w.commit(3)
	w.cut = func(a, b NodeID) bool {
		return (a == far && b == lead.id) || (a == lead.id && b == far)
	}
	w.run(3000 * millisecond)
	require.True(t, w.nodes[far].r.Led(), "it hears a follower of the leader")
	w.cut = func(a, b NodeID) bool { return a == far || b == far }
	w.run(3000 * millisecond)
	require.False(t, w.nodes[far].r.Led())
	require.Equal(t, lead.id, w.nodes[far].r.Leader(), "it still reports its last leader")
	require.True(t, w.nodes[near].r.Led())
	require.True(t, lead.r.Led())
}

// B-51, constrained election: only one node is connected to a quorum, and its log is outdated. It
// can still be elected, and catches up during phase 1.
func TestOnlyNodeConnectedToAQuorumIsElectedDespiteAStaleLog(t *testing.T) {
	for seed := range int64(20) {
		w := newNetwork(t, 5, smallLimits(), seed)
		old := w.awaitLeader()
		hub := w.otherNodes(old)[seed%4]
		w.cut = func(a, b NodeID) bool { return a == hub || b == hub }
		w.commit(30)
		require.Less(t, w.nodes[hub].executed, Slot(10))
		round := w.highestRound()
		w.cut = func(a, b NodeID) bool {
			return starPartition(hub)(a, b) || a == old.id || b == old.id
		}
		w.timeToCommit(2000 * millisecond)
		require.Equal(t, hub, w.leader().id)
		require.LessOrEqual(t, w.highestRound(), round+3)
		w.run(300 * millisecond)
		require.Equal(t, hub, w.requireStableLeader().id)
		w.requireAckedInLog()
		w.heal()
	}
}

// B-51, chained: each node hears only its neighbors in a chain. The node at the far end must not
// depose the leader, because it knows about the leader from the node in the middle.
func TestLeaderIsStableInAChainTopology(t *testing.T) {
	for seed := range int64(20) {
		w := newNetwork(t, 3, smallLimits(), seed)
		lead := w.awaitLeader()
		ends := w.otherNodes(lead)
		w.run(200 * millisecond)
		if seed%2 == 0 { // the leader is an end of the chain
			w.cut = onlyLinks([2]NodeID{lead.id, ends[0]}, [2]NodeID{ends[0], ends[1]})
		} else {
			w.cut = onlyLinks([2]NodeID{lead.id, ends[0]}, [2]NodeID{lead.id, ends[1]})
		}
		require.Equal(t, lead, w.requireStableLeader())

		w.crash(w.nodes[ends[1]])
		w.crash(lead)
		w.start(w.nodes[ends[1]])
		w.start(lead)
		w.timeToCommit(1500 * millisecond)
		w.run(500 * millisecond)
		w.requireStableLeader()
	}
}

// B-51: a leader that is the hub of a star topology stays leader.
func TestLeaderIsStableAtTheHubOfAStarTopology(t *testing.T) {
	for seed := range int64(10) {
		w := newNetwork(t, 5, smallLimits(), seed)
		lead := w.awaitLeader()
		w.run(200 * millisecond)
		w.cut = starPartition(lead.id)
		require.Equal(t, lead, w.requireStableLeader())
	}
}

// B-52: a one-way link counts as down. A leader that cannot receive steps down, and a leader that
// cannot send is replaced. A follower that cannot send or receive does not disrupt the cluster.
func TestOneWayLinkCountsAsDown(t *testing.T) {
	for name, cut := range map[string]func(lead, other NodeID) func(a, b NodeID) bool{
		"the leader hears nobody": func(l, _ NodeID) func(a, b NodeID) bool {
			return func(_, to NodeID) bool { return to == l }
		},
		"nobody hears the leader": func(l, _ NodeID) func(a, b NodeID) bool {
			return func(from, _ NodeID) bool { return from == l }
		},
		"a follower hears nobody": func(_, o NodeID) func(a, b NodeID) bool {
			return func(_, to NodeID) bool { return to == o }
		},
		"nobody hears a follower": func(_, o NodeID) func(a, b NodeID) bool {
			return func(from, _ NodeID) bool { return from == o }
		},
		"a follower does not hear the leader": func(l, o NodeID) func(a, b NodeID) bool {
			return func(from, to NodeID) bool { return from == l && to == o }
		},
		"the leader does not hear a follower": func(l, o NodeID) func(a, b NodeID) bool {
			return func(from, to NodeID) bool { return from == o && to == l }
		},
	} {
		for seed := range int64(10) {
			w := newNetwork(t, 3, smallLimits(), seed)
			lead := w.awaitLeader()
			w.commit(2)
			round := w.highestRound()
			w.cut = cut(lead.id, w.otherNodes(lead)[seed%2])
			w.run(400 * millisecond)
			w.timeToCommit(1000 * millisecond)
			w.run(300 * millisecond)
			require.LessOrEqual(t, w.highestRound(), round+2, name)
			next := w.requireStableLeader()
			require.Equal(t, (name[:3] == "the" && name[11:] == "hears nobody") ||
				(name[:3] == "nob" && name[13:] == "the leader"), next != lead, name)
			w.heal()
		}
	}
}

// B-52: a candidate that cannot receive messages gives up. Otherwise its Prepare messages would
// keep the other nodes waiting forever.
func TestCandidateThatCannotReceiveGivesUp(t *testing.T) {
	for seed := range int64(10) {
		w := newNetwork(t, 3, smallLimits(), seed)
		lead := w.awaitLeader()
		w.run(200 * millisecond)
		deaf := w.nodes[w.otherNodes(lead)[seed%2]]
		w.cut = func(_, to NodeID) bool { return to == deaf.id }
		require.Equal(t, Taken, deaf.r.Campaign())
		w.drain(deaf)
		w.run(50 * millisecond)
		require.NotEqual(t, Leader, lead.r.Role())
		w.timeToCommit(1000 * millisecond)
		require.Equal(t, Follower, deaf.r.Role())
		w.requireStableLeader()
		w.heal()
	}
}

// B-52: a node that can receive but not send never campaigns. It could not win, and its higher
// ballot would depose the leader once the link recovered.
func TestNodeThatCannotSendDoesNotCampaign(t *testing.T) {
	for seed := range int64(20) {
		w := newNetwork(t, 3, smallLimits(), seed)
		mute := w.nodes[seed%3]
		w.cut = func(from, _ NodeID) bool { return from == mute.id }
		lead := w.awaitLeader()
		w.run(200 * millisecond)
		w.cut = func(from, _ NodeID) bool { return from == mute.id || from == lead.id }
		w.run(2000 * millisecond) // only one node can still send, so there is no quorum
		require.Zero(t, mute.r.Counter(Campaigns))
		w.heal()
	}
}

// B-23: a partitioned node never raises its ballot, however long the partition lasts. When it
// returns, it follows the existing leader.
func TestIsolatedNodeRejoinsWithoutDeposingTheLeader(t *testing.T) {
	w := newNetwork(t, 3, smallLimits(), 2)
	lead := w.awaitLeader()
	w.run(200 * millisecond)
	away := w.nodes[w.otherNodes(lead)[0]]
	round, promised := w.highestRound(), away.r.Promised()
	w.cut = func(a, b NodeID) bool { return a == away.id || b == away.id }
	w.run(600_000 * millisecond)
	require.Equal(t, promised, away.r.Promised())
	require.Zero(t, away.r.Counter(Campaigns))
	w.cut = nil
	require.Equal(t, lead, w.requireStableLeader())
	require.Equal(t, round, w.highestRound())
}

// With five voters, a prepare quorum of 2 and an accept quorum of 4, two nodes could elect a leader
// that can get nothing chosen. A node therefore campaigns only if it reaches both quorums, and a
// leader steps down if it no longer does.
func TestNodeCampaignsOnlyIfItReachesBothQuorums(t *testing.T) {
	w := newNetworkFromSpec(t, clusterSpec{initialSize: 5, limits: smallLimits(),
		prepareQuorum: 2, acceptQuorum: 4}, 3)
	lead := w.awaitLeader()
	w.commit(3)
	round := w.highestRound()
	gone := w.otherNodes(lead)[:2]
	w.cut = func(a, b NodeID) bool {
		return a == gone[0] || b == gone[0] || a == gone[1] || b == gone[1]
	}
	w.run(3000 * millisecond)
	require.Nil(t, w.leader(), "it reaches three, and needs four to choose")
	require.EqualValues(t, 1, w.abdications())
	require.Equal(t, round, w.highestRound(), "no node should have campaigned")
	w.cut = func(a, b NodeID) bool { return a == gone[0] || b == gone[0] }
	w.timeToCommit(1000 * millisecond)
	w.requireStableLeader()
	w.heal()
}

// A leader with a stalled disk keeps sending heartbeats, but must not block the cluster. If the
// other nodes form an accept quorum, entries are chosen without its vote. Otherwise it steps down.
func TestLeaderWithAStalledDiskDoesNotStopTheCluster(t *testing.T) {
	w := newNetwork(t, 3, smallLimits(), 5)
	lead := w.awaitLeader()
	w.commit(2)
	w.stalledDisks = NodeSet(0).With(lead.id)
	w.timeToCommit(100 * millisecond)
	w.commit(30)
	require.EqualValues(t, 0, w.abdications())

	idle := w.nodes[w.otherNodes(lead)[0]]
	w.crash(idle) // the quorum now needs the leader's own vote
	w.propose(lead)
	w.run(slowDiskTimeoutFactor * 110 * millisecond)
	require.NotEqual(t, Leader, lead.r.Role(), "a leader that makes no progress steps down")
	w.start(idle)
	w.timeToCommit(2000 * millisecond)
	w.stalledDisks = 0
	w.heal()
}

// In a leadership transfer, the successor campaigns immediately while the other nodes wait. The
// transfer takes one ballot and less than an election timeout.
func TestOnlyTheSuccessorCampaignsAfterATransfer(t *testing.T) {
	for seed := range int64(20) {
		w := newNetwork(t, 5, smallLimits(), seed)
		lead := w.awaitLeader()
		w.commit(3)
		round := w.highestRound()
		to := w.otherNodes(lead)[seed%4]
		require.Equal(t, Taken, w.transferLeader(lead, to))
		w.run(25 * millisecond) // Election is 100
		require.Equal(t, to, w.leader().id)
		require.Equal(t, round+1, w.highestRound())
		require.Equal(t, to, w.requireStableLeader().id)
	}
	w := newNetwork(t, 3, smallLimits(), 1)
	lead := w.awaitLeader()
	w.run(100 * millisecond)
	require.Equal(t, Taken, w.transferLeader(lead, lead.id))
	require.Equal(t, Leader, lead.r.Role())
	require.Equal(t, Malformed, w.transferLeader(lead, 9))
	gone := w.nodes[w.otherNodes(lead)[0]]
	w.crash(gone)
	w.run(300 * millisecond)
	require.Equal(t, Malformed, w.transferLeader(lead, gone.id), "it is silent")
	require.Equal(t, NotLeader, w.transferLeader(w.nodes[w.otherNodes(lead)[0]], lead.id))
}

// A takeover request is valid only from the owner of the current ballot. A delayed request, or one
// from another node, is ignored.
func TestLateLeadershipTransferIsIgnored(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.step(s.accept(1, NewBallot(5, 1, 1), 1, 0, "x"))
	s.persist()
	for _, b := range []Ballot{NewBallot(4, 1, 2), NewBallot(9, 1, 1), 0} {
		m := s.heartbeat(2, statusCampaignNow)
		m.Ballot = b
		s.step(m)
		s.persist()
		require.Equal(t, Follower, s.r.Role())
		require.Zero(t, s.countSent(Prepare))
	}
	m := s.heartbeat(1, statusCampaignNow)
	m.Ballot = NewBallot(5, 1, 1)
	s.step(m)
	s.persist()
	require.Equal(t, Candidate, s.r.Role())
	require.Equal(t, 2, s.countSent(Prepare))
}

// A node with Config.Delay becomes leader only if no other node can.
func TestNodeWithAnElectionDelayLeadsOnlyIfNoOtherCan(t *testing.T) {
	for seed := range int64(20) {
		w := newNetwork(t, 3, smallLimits(), seed)
		w.nodes, w.queue = nil, nil
		first := NodeID(seed % 3)
		for id := range NodeID(3) {
			if id != first {
				w.delay[id] = 300 * millisecond
			}
		}
		for i := range 3 {
			w.start(w.addNode(DiskID{byte(i + 1)}))
		}
		require.Equal(t, first, w.awaitLeader().id)
		w.run(100 * millisecond)
		w.crash(w.nodes[first])
		w.run(150 * millisecond)
		require.Nil(t, w.leader())
		w.timeToCommit(1000 * millisecond)
		w.start(w.nodes[first])
		w.requireStableLeader()
	}
}

func TestReplacedDiskThatKeepsRunningDoesNotPreventElections(t *testing.T) {
	s := soloWithRules(t, 2)
	s.step(s.heartbeat(2, statusHasLeader|statusLeaderExpected))
	m, err := NewMembers(2, 2, s.r.Voter(0, DiskID{1}), s.r.Voter(1, DiskID{2}),
		s.r.Voter(2, DiskID{9}))
	require.NoError(t, err)
	s.stepChosen(1, configEntry(1, m))
	for range largeLimits().Window {
		s.persist()
		s.execute()
		s.stepChosen(1, Entry{Kind: Noop})
	}
	require.Equal(t, m, s.r.Members())
	require.Positive(t, s.wait(300*millisecond, 0, func() {}))
}
