package paxos

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// B-50: for up to seven voters, NewMembers and DecodeMembers accept exactly those quorum sizes that
// always overlap.
func TestQuorumSizesAreValidExactlyWhenTheyOverlap(t *testing.T) {
	for n := 1; n <= 7; n++ {
		var voters []Member
		for i := range n {
			voters = append(voters, Member{NodeID(2*i + 1), 1, DiskID{byte(i + 1)}})
		}
		for prepare := -1; prepare <= 8; prepare++ {
			for accept := -1; accept <= 8; accept++ {
				m, err := NewMembers(prepare, accept, voters...)
				if quorumsIntersect(n, prepare, accept) {
					require.NoError(t, err)
					require.Equal(t, []int{n, prepare, accept}, []int{m.Voters().Len(),
						m.Prepare(), m.Accept()})
					again, err := DecodeMembers(m.AppendTo(nil))
					require.NoError(t, err)
					require.Equal(t, m, again)
					continue
				}
				require.Error(t, err, "%d voters, %d and %d", n, prepare, accept)
				if prepare >= 0 && accept >= 0 {
					forged := Members{incarnations: m.incarnations, voters: m.voters}
					forged, _ = NewMembers(n, n, voters...)
					forged.prepareQuorum, forged.acceptQuorum = uint8(prepare), uint8(accept)
					_, err = DecodeMembers(forged.AppendTo(nil))
					require.Error(t, err, "nor decoded")
				}
			}
		}
	}
}

// quorumsIntersect reports whether every set of prepare voters shares a member with every set of
// accept voters. It tries all pairs of sets, so that it is independent of the formula under test.
func quorumsIntersect(n, prepare, accept int) bool {
	found := [2]bool{}
	for p := range NodeSet(1 << n) {
		found[0] = found[0] || (p.Len() == prepare && p != 0)
		for a := range NodeSet(1 << n) {
			found[1] = found[1] || (a.Len() == accept && a != 0)
			if p.Len() == prepare && a.Len() == accept && p&a == 0 {
				return false
			}
		}
	}
	return found[0] && found[1]
}

// For every valid pair of quorum sizes with up to seven voters, replicas agree under faults and
// make progress afterwards.
func TestReplicasAgreeWithAllValidQuorumSizes(t *testing.T) {
	for n := 1; n <= 7; n++ {
		for prepare := 1; prepare <= n; prepare++ {
			for accept := n + 1 - prepare; accept <= n; accept++ {
				t.Run(fmt.Sprintf("%d of %d and %d", n, prepare, accept), func(t *testing.T) {
					g := clusterSpec{n, smallLimits(), prepare, accept}
					seed := int64(100*n + 10*prepare + accept)
					require.Positive(t, runChaos(newNetworkFromSpec(t, g, seed)))
				})
			}
		}
	}
}

// A configuration is invalid if it is empty, lists a node twice, or has incarnation 0 or an
// out-of-range node ID.
func TestVoterNeedsAUniqueIDAndAnIncarnation(t *testing.T) {
	for name, voters := range map[string][]Member{
		"twice":      {{1, 1, DiskID{1}}, {1, 2, DiskID{2}}},
		"life 0":     {{1, 1, DiskID{1}}, {2, 0, DiskID{2}}},
		"too high":   {{1, 1, DiskID{1}}, {MaxNodes, 1, DiskID{2}}},
		"nobody":     {},
		"seventeen?": append(make([]Member, 16), Member{}),
	} {
		_, err := Majority(voters...)
		require.Error(t, err, name)
	}
}

// growTo adds nodes with empty disks until there are n.
func (w *network) growTo(n int) *network {
	for len(w.nodes) < n {
		w.start(w.addNode(DiskID{byte(len(w.nodes) + 1)}))
	}
	return w
}

// B-44: even the largest configuration fits in an entry, however small the limit on commands is.
func TestMembershipChangeSucceedsDespiteASmallCommandSizeLimit(t *testing.T) {
	for _, limits := range []Limits{OneSlot(16), smallLimits(), largeLimits()} {
		w := newNetwork(t, 3, limits, 5).growTo(MaxNodes)
		all := make([]NodeID, MaxNodes)
		for i := range all {
			all[i] = NodeID(i)
		}
		for era, voters := range [][]NodeID{all, all[1:3], all[2:]} {
			lead := w.awaitLeader()
			w.commit(2)
			majority := len(voters)/2 + 1
			require.Equal(t, Taken, w.reconfigure(lead, majority, majority, voters...))
			w.run(2000 * millisecond)
			w.commit(2)
			governing := w.awaitLeader().r.Governing(nil)
			require.Len(t, governing, 1)
			require.EqualValues(t, era+2, governing[0].Era)
			require.Equal(t, len(voters), governing[0].Members.Voters().Len())
		}
		w.heal()
	}
}

func TestLearnerUnknownToTheClusterFindsTheLeader(t *testing.T) {
	w := newNetwork(t, 3, largeLimits(), 3).growTo(4)
	lead, learner := w.awaitLeader(), w.nodes[3]
	w.commit(3)
	w.run(500 * millisecond)
	require.True(t, learner.r.Led())
	require.Equal(t, lead.id, learner.r.Leader())
	w.crash(lead)
	w.run(3000 * millisecond)
	require.Equal(t, w.requireStableLeader().id, learner.r.Leader())
}

// B-44c: a new configuration takes effect Limits.Window slots after it is chosen. An idle cluster
// fills those slots with no-ops, so that the change need not wait for clients to write.
func TestIdleClusterActivatesANewConfigurationWithNoOps(t *testing.T) {
	w := newNetwork(t, 3, largeLimits(), 3).growTo(4)
	lead := w.awaitLeader()
	require.Equal(t, Taken, w.reconfigure(lead, 3, 2, 0, 1, 2, 3))
	w.run(500 * millisecond)
	for _, nd := range w.nodes {
		require.Len(t, nd.r.Governing(nil), 1)
		require.EqualValues(t, 2, nd.r.Governing(nil)[0].Era)
	}
	require.Len(t, w.log, 8, "slots 2 to 8, and none beyond")
	require.EqualValues(t, 9, w.nodes[3].r.Governing(nil)[0].From)
}

// B-44d: a leader that removes itself keeps leading until its last slot is chosen, and then
// transfers leadership. Afterwards it refuses reads and continues as a learner.
func TestLeaderCanRemoveItself(t *testing.T) {
	for seed := range int64(10) {
		w := newNetwork(t, 3, largeLimits(), seed)
		lead := w.awaitLeader()
		w.commit(2)
		require.Equal(t, Taken, w.reconfigure(lead, 2, 1, w.otherNodes(lead)...))
		for lead.r.Votes() {
			require.Equal(t, lead, w.leader())
			w.run(millisecond)
		}
		require.Equal(t, Follower, lead.r.Role())
		w.run(25 * millisecond) // Election is 100
		require.NotNil(t, w.leader(), "it named a successor")
		require.NotEqual(t, lead, w.leader())
		w.run(300 * millisecond)
		require.EqualValues(t, 1, lead.r.Counter(Abdications))
		_, ref := lead.r.Read(w.now)
		require.NotEqual(t, Taken, ref)
		require.Equal(t, NotLeader, lead.r.Campaign())
		w.commit(3)
		require.Len(t, w.log, int(lead.executed), "it keeps learning")
		w.crash(lead)
		w.commit(3)
		w.requireAckedInLog()
	}
}

// Nodes that were removed during a partition do not disrupt the cluster when they return, and they
// learn that they were removed.
func TestRemovedNodeLearnsOfItsRemovalWithoutDisruption(t *testing.T) {
	for seed := range int64(10) {
		w := newNetwork(t, 5, largeLimits(), seed)
		lead := w.awaitLeader()
		w.commit(2)
		away := w.otherNodes(lead)[:2]
		w.cut = func(a, b NodeID) bool {
			return a == away[0] || b == away[0] || a == away[1] || b == away[1]
		}
		stay := append(w.otherNodes(lead)[2:], lead.id)
		require.Equal(t, Taken, w.reconfigure(lead, 2, 2, stay...))
		w.commit(20)
		lead, round := w.awaitLeader(), w.leader().r.Promised().Round()
		w.nodes[away[0]].r.Campaign() // force an election with the outdated configuration
		w.cut = nil
		w.drain(w.nodes[away[0]])
		w.run(500 * millisecond)
		require.Equal(t, lead, w.requireStableLeader())
		require.Equal(t, round, lead.r.Promised().Round())
		for _, id := range away {
			require.False(t, w.nodes[id].r.Votes())
			require.Len(t, w.log, int(w.nodes[id].executed))
			require.Equal(t, NotLeader, w.nodes[id].r.Campaign())
		}
	}
}

// A replica ignores the requests of a non-member. It only replies with its chosen prefix, once per
// Drain, so that the sender can catch up.
func TestReplicaTellsANonMemberOnlyHowFarTheLogIsChosen(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.stepChosen(1, value(9, 1, "a"))
	s.persist()
	b := NewBallot(7, 1, 9)
	for _, m := range []Message{
		{Kind: Prepare, Ballot: b, Span: Span{1, Forever}},
		{Kind: Accept, Ballot: b, Span: Span{2, 3}, Entries: []Entry{value(9, 2, "x")}},
		{Kind: Read, Ballot: b, Round: 1},
		{Kind: Beat, Ballot: b, Round: uint64(statusHasLeader | statusCampaignNow)},
	} {
		m.From, m.To, m.Life, m.Era = 9, 0, 1, 1
		s.step(m)
	}
	s.persist()
	require.Zero(t, s.r.Promised())
	require.Equal(t, NoNode, s.r.Leader())
	s.step(Message{Kind: Prepare, From: 9, To: 0, Life: 1, Ballot: b, Span: Span{1, Forever}})
	s.drain()
	require.Len(t, s.out.Send, 1)
	require.Equal(t, Message{Kind: Chosen, From: 0, To: 9, Life: 1, Echo: 1, Era: 1, Chosen: 1},
		s.out.Send[0])
	s.step(Message{Kind: Beat, From: 9, To: 0, Life: 1, Chosen: 5})
	s.now += 100 * millisecond
	s.r.Tick(s.now)
	s.drain()
	require.Len(t, s.sent(Fetch, 9), 1, "a non-member that is ahead gets a Fetch")
}

// B-44b: a series of overlapping membership changes moves the cluster to entirely different nodes
// while commands continue. The cluster keeps working after the original nodes are shut down.
func TestClusterMovesToOtherMachines(t *testing.T) {
	for seed := range int64(10) {
		w := newNetwork(t, 3, largeLimits(), seed).growTo(6)
		w.commit(3)
		for _, ids := range [][]NodeID{{0, 1, 2, 3}, {1, 2, 3, 4}, {2, 3, 4, 5}, {3, 4, 5}} {
			for w.reconfigure(w.awaitLeader(), len(ids)/2+1, len(ids)/2+1, ids...) != Taken {
				w.run(5 * millisecond)
			}
			w.timeToCommit(1000 * millisecond)
		}
		for w.nodes[3].r.Governing(nil)[0].Era < 5 || w.nodes[4].r.Role()|w.nodes[5].r.Role()|
			w.nodes[3].r.Role() != Leader {
			w.run(10 * millisecond)
			w.must(w.now < 20_000*millisecond, "no move: %s", w.describe())
		}
		for _, nd := range w.nodes[:3] {
			w.crash(nd)
		}
		w.run(500 * millisecond)
		w.commit(5)
		w.requireAckedInLog()
	}
}

// The new configuration can elect a leader at a lower ballot than the old one used, because none of
// its members need have promised that ballot. A member that only followed the old leader must still
// end up with a leader, or its clients would get no answer.
func TestNewMemberFollowsANewLeaderWithALowerBallot(t *testing.T) {
	w := newScriptedCluster(t, 3, 4, largeLimits(), func(c *Config) {
		if c.Node == 3 {
			c.Delay = 10_000 * millisecond // leave the election to node 0
		}
	})
	w.allow = func(m *Message) bool { return m.From != 0 && m.To != 0 }
	for range 3 { // raise the ballot beyond any that node 0 will try
		w.elect(1)
		w.elect(2)
	}
	w.run(100)
	old := w.nodes[2].r.Ballot()
	require.Equal(t, old, w.nodes[3].r.Ballot())

	w.allow = func(m *Message) bool {
		takesOver := m.Kind == Beat && peerStatus(m.Round)&statusCampaignNow != 0
		return m.From != 0 && m.To != 0 &&
			(m.To != 3 || (m.Kind != Prepare && m.Kind != Accept && !takesOver))
	}
	w.reconfigure(2, 0, 3)
	w.run(100)
	require.Less(t, w.nodes[3].r.Promised(), old)
	w.nodes[1].down, w.nodes[2].down = true, true

	w.allow = nil
	w.run(3000)
	leader := w.nodes[0].r.Leader()
	require.NotEqual(t, NoNode, leader)
	require.Equal(t, leader, w.nodes[3].r.Leader())
}
