package node

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
)

// planMember announces a future member with PlanMember. It retries until there is a leader.
func (c *cluster) planMember(address string, learner bool) (p Plan) {
	var err error
	c.eventually("a plan", func() bool {
		p, err = c.nodes[1].PlanMember(c.t.Context(), []string{address}, learner)
		return !errors.Is(err, ErrNoLeader)
	})
	require.NoError(c.t, err)
	return p
}

func (c *cluster) awaitPlans(count int) {
	for _, n := range c.nodes {
		c.eventually("the plans", func() bool { return len(n.Plans()) == count })
	}
}

func TestPendingMemberAddSurvivesRestartsAndIsUsedOnlyOnce(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, nil)
	c.startAll()
	first, address := c.leader(), testenv.FreeAddress(t)
	require.EqualValues(t, 3, c.planMember(address, false).Node)
	c.defragment(1) // make node 1 restart from a snapshot
	c.stop(1)
	c.stop(2)
	c.startAll()
	c.changeMembers(c.leader(), Change{Op: Lead, Node: 3 - first})
	c.awaitPlans(1)
	c.peers[3] = address
	c.join(3)
	c.eventually("its vote", func() bool { return c.nodes[3].Status().Votes })
	c.awaitPlans(0)

	c.stop(3)
	require.NoError(t, os.RemoveAll(c.dir(3)))
	c.join(3)
	c.eventually("the wiped disk to learn", func() bool {
		return strings.Contains(c.healthMessages(3), "another disk of this node votes")
	})
	_, err := c.nodes[1].PlanMember(t.Context(), []string{address}, false)
	require.ErrorIs(t, err, ErrAddressInUse)
}

func TestJoiningNodeIsAutoPromotedOnlyIfAnnouncedAsAVoter(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.startAll()
	n := c.nodes[c.leader()]
	c.peers[2] = testenv.FreeAddress(t)
	c.planMember(c.peers[2], true)
	c.planMember("elsewhere.test:1", false)
	c.join(2)
	c.join(3)
	c.eventually("both to be met", func() bool {
		return n.Plans()[0].Started && strings.Contains(c.logs[1].String(), "not become a voter")
	})
	require.Equal(t, paxos.Era(1), n.Status().Era)
	require.NoError(t, n.PlanAddress(t.Context(), 3, []string{c.peers[3]}))
	c.eventually("its vote", func() bool { return c.nodes[3].Status().Votes })
	require.Equal(t, "1", c.voters(c.changeMembers(1, Change{Op: Remove, Node: 3})))
	c.stop(3)
	require.Len(t, n.Plans(), 1, "no plan is left that would bring it back")
	c.changeMembers(1, Change{Op: Add, Node: 2})
	c.awaitPlans(0)

	c.peers[2] = testenv.FreeAddress(t)
	require.NoError(t, n.PlanAddress(t.Context(), 2, []string{c.peers[2]}))
	require.Equal(t, NewAddress, n.Plans()[0].Kind)
	c.stop(2)
	c.start(2)
	c.awaitPlans(0)
}

func TestFailedVoterCanBeAddedAgainRightAfterItsRemoval(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	c.changeMembers(c.leader(), Change{Op: Lead, Node: 1})
	c.eventually("it to be met", func() bool {
		return c.nodes[1].engine.Roster().SupportedLevel(3) > 0
	})
	c.stop(3)
	c.changeMembers(1, Change{Op: Remove, Node: 3})
	c.eventually("it to be gone", func() bool { return len(c.nodes[1].Status().Members) == 2 })
	var p Plan
	c.eventually("a plan", func() bool { // retry, as node 2 may be repeating its handshake
		var err error
		p, err = c.nodes[1].PlanMember(t.Context(), []string{c.peers[3]}, false)
		require.NotContains(t, fmt.Sprint(err), "node 3")
		return err == nil
	})
	require.EqualValues(t, 3, p.Node)
}
