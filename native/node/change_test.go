package node

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/member"
	"github.com/synodlab/synod/native/internal/engine/status"
)

// join starts a node that is not an initial member. Its peers are the initial members and itself.
func (c *cluster) join(id paxos.NodeID) {
	if c.peers[id] == "" {
		c.peers[id] = testenv.FreeAddress(c.t)
	}
	was := c.adjustConfig
	c.adjustConfig = func(cfg *Config) {
		if was != nil {
			was(cfg)
		}
		cfg.Join = true
	}
	c.start(id)
	c.adjustConfig = was
}

// changeMembers makes a membership change through a node.
func (c *cluster) changeMembers(by paxos.NodeID, change Change) paxos.Governed {
	c.t.Helper()
	if change.Wait == 0 {
		change.Wait = timeout
	}
	g, err := c.nodes[by].Change(c.t.Context(), change)
	require.NoError(c.t, err)
	return g
}

func (c *cluster) healthMessages(id paxos.NodeID) string {
	return strings.Join(c.nodes[id].Status().Troubles, " ")
}

func (c *cluster) bootstrapped(id paxos.NodeID) bool {
	s := c.nodes[id].Status()
	return s.Founded()
}

// connected reports whether a node is connected to another.
func (c *cluster) connected(id, other paxos.NodeID) bool {
	for _, m := range c.nodes[id].Status().Members {
		if m.Node == other {
			return m.Up
		}
	}
	return false
}

func (c *cluster) voters(g paxos.Governed) string { return status.VotersText(&g.Members) }

func TestJoiningNodeIsALearnerUntilItIsAdded(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	leader := c.leader()
	for i := range 200 {
		do(t, c.nodes[leader], put(fmt.Sprint(i), "v"))
	}
	c.join(4)
	c.eventually("the new node to say what it is", func() bool {
		return strings.Contains(c.healthMessages(4), "no configuration names this disk")
	})
	c.awaitSameState()
	require.False(t, c.canVote(4))
	follower := leader%3 + 1
	g := c.changeMembers(follower, Change{Op: Add, Node: 4})
	require.EqualValues(t, 2, g.Era)
	require.Equal(t, "1 2 3 4", c.voters(g))
	require.Equal(t, 3, g.Members.Accept())
	c.eventually("node 4 to vote", func() bool {
		s := c.nodes[4].Status()
		return s.Votes && s.Life == 1 && c.healthMessages(4) == ""
	})
	// A quorum of three is now possible only with the new voter.
	gone := paxos.NodeID(1)
	if c.leader() == gone {
		gone = 2
	}
	c.stop(gone)
	do(t, c.nodes[4], put("a", "1"))
	c.stop(4)
	c.start(4)
	do(t, c.nodes[4], put("a", "2"))
	require.True(t, c.nodes[4].Status().Votes, "its log says who it is")
}

func TestWipedInitialMemberRejoinsThroughMemberReplacement(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	leader := c.leader()
	do(t, c.nodes[leader], put("a", "1"))
	wiped := leader%3 + 1
	c.wipe(wiped)
	c.eventually("it to say so", func() bool {
		return strings.Contains(c.healthMessages(wiped), "wiped or replaced")
	})
	for id := range c.nodes {
		if id != wiped {
			c.awaitLog(id, "a voter connected with a wiped or replaced disk")
		}
	}
	_, err := c.nodes[leader].Change(t.Context(), Change{Op: Add, Node: wiped})
	require.ErrorContains(t, err, "replace it")
	g := c.changeMembers(wiped, Change{Op: Replace, Node: wiped})
	require.EqualValues(t, 2, g.Members.Life(wiped))
	c.eventually("it to vote", func() bool { return c.nodes[wiped].Status().Votes })
	c.stop(6 - leader - wiped)
	do(t, c.nodes[leader], put("a", "2"))
	c.stop(wiped)
	require.NoError(t, os.RemoveAll(c.dir(wiped)))
	c.start(wiped)
	c.eventually("it to learn again", func() bool { return c.bootstrapped(wiped) })
	require.False(t, c.canVote(wiped), "a third disk")
}

func TestRemovedNodeReportsRemovalAndLeaderCanRemoveItself(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	leader := c.leader()
	do(t, c.nodes[leader], put("a", "1"))
	g := c.changeMembers(leader, Change{Op: Remove, Node: leader, Base: 1})
	require.EqualValues(t, 2, g.Era)
	require.False(t, g.Members.Voters().Has(leader))
	c.eventually("the node to say that it is out", func() bool {
		return strings.Contains(c.healthMessages(leader), "was removed") &&
			c.nodes[leader].Status().Role != paxos.Leader
	})
	c.stop(leader)
	next := c.leader()
	do(t, c.nodes[next], put("a", "2"))
	_, err := c.nodes[next].Change(t.Context(),
		Change{Op: Remove, Node: 6 - leader - next, Base: 1})
	var refused *ChangeError
	require.ErrorAs(t, err, &refused)
	require.ErrorContains(t, err, "era 2")
}

func TestLearnerServesItsClients(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	do(t, c.nodes[c.leader()], put("a", "1"))
	c.join(4)
	c.eventually("the learner to know who leads", func() bool {
		return c.nodes[4].Status().Leader != paxos.NoNode
	})
	require.False(t, c.nodes[4].Status().Votes)
	do(t, c.nodes[4], put("b", "2"))
	b, err := c.nodes[4].Read(t.Context(), get("a"))
	require.NoError(t, err)
	require.EqualValues(t, 1, decodeOK(t, b).Count)
}

func TestInvalidMembershipChangeIsRefusedWithAReason(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	leader := c.leader()
	follower := leader%3 + 1
	for why, change := range map[string]Change{
		"is not connected":     {Op: Add, Node: 9, Wait: time.Millisecond},
		"already a voter":      {Op: Add, Node: 2},
		"add it instead":       {Op: Replace, Node: 9},
		"node 9 does not vote": {Op: Remove, Node: 9},
		"has no new disk":      {Op: Replace, Node: 2},
		"era 1, not era 7":     {Op: Remove, Node: 2, Base: 7},
		"invalid change":       {Op: 77, Node: 1},
		"does not vote":        {Op: Lead, Node: 9},
		"add up to more":       {Op: Remove, Node: 2, Prepare: 1, Accept: 1},
	} {
		for _, id := range []paxos.NodeID{leader, follower} {
			c.requireRefusal(id, change, why)
		}
	}
	c.stop(follower)
	time.Sleep(2 * c.nodes[leader].cfg.Election) // after this long, the node counts as unreachable
	removal := Change{Op: Remove, Node: 6 - leader - follower, Wait: time.Millisecond}
	c.requireRefusal(leader, removal, "only 1 of 2 voters are reachable")
}

// requireRefusal checks that a node refuses a change for the given reason. It asks again during an
// election, which a busy machine can cause at any time.
func (c *cluster) requireRefusal(id paxos.NodeID, change Change, why string) {
	c.t.Helper()
	var err error
	c.eventually("a leader's answer", func() bool {
		_, err = c.nodes[id].Change(c.t.Context(), change)
		return err == nil || !(strings.Contains(err.Error(), "no leader is known") ||
			strings.Contains(err.Error(), "does not lead any more"))
	})
	var refused *ChangeError
	require.ErrorAs(c.t, err, &refused)
	require.ErrorContains(c.t, err, why)
}

func TestLeadershipIsTransferred(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	for range 4 {
		leader := c.leader()
		successor := leader%3 + 1
		// On a busy machine, other nodes may win the elections, or soon depose the successor.
		c.eventually("the successor to lead", func() bool {
			_, err := c.nodes[6-leader-successor].Change(t.Context(),
				Change{Op: Lead, Node: successor, Wait: timeout})
			if err != nil {
				require.ErrorContains(t, err, "won the election")
			}
			return err == nil && c.leader() == successor
		})
		do(t, c.nodes[leader], put("a", "1"))
	}
}

func TestNodesThatWereAddedFindEachOther(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.leader()
	allPeers := map[paxos.NodeID]string{1: c.peers[1]}
	for id := paxos.NodeID(2); id <= 3; id++ {
		c.peers = map[paxos.NodeID]string{1: allPeers[1], id: testenv.FreeAddress(t)}
		c.join(id)
		allPeers[id] = c.peers[id]
		c.changeMembers(1, Change{Op: Add, Node: id})
	}
	c.peers = allPeers
	c.eventually("2 and 3 to reach each other", func() bool {
		return c.connected(2, 3) && c.connected(3, 2)
	})
	c.stop(1)
	c.leader()
	do(t, c.nodes[2], put("a", "1"))
}

func TestSecondNodeWithTheSameIDIsRefused(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	c.leader()
	c.join(4)
	c.changeMembers(1, Change{Op: Add, Node: 4})
	other := c.config(4)
	other.Dir, other.Join = c.dir(5), true
	other.Peers[4] = testenv.FreeAddress(t)
	n, err := Open(other)
	require.NoError(t, err)
	defer func() { require.NoError(t, n.Close()) }()
	c.eventually("the second disk to hear why", func() bool {
		return strings.Contains(strings.Join(n.Status().Troubles, " "),
			"node 4 is connected from another disk")
	})
	c.eventually("node 4 to vote", func() bool { return c.nodes[4].Status().Votes })
}

func TestMembershipOpsMatchTheirWireValues(t *testing.T) {
	for op, same := range map[Op]member.Op{Add: member.Add, Promote: member.Promote,
		Replace: member.Replace, Remove: member.Remove, Lead: member.Lead} {
		require.Equal(t, same, member.Op(op), "%v", op)
	}
}
