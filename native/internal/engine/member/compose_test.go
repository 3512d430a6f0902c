package member

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/recording"
)

// fakeCore is a fake core for node 1, the leader of three voters.
type fakeCore struct {
	recording.State
	members     paxos.Members
	prefix      paxos.Slot
	silentNodes paxos.NodeSet
}

func (c *fakeCore) Node() paxos.NodeID  { return 1 }
func (c *fakeCore) Prefix() paxos.Slot  { return c.prefix }
func (c *fakeCore) Era() paxos.Governed { return paxos.Governed{Era: 1, Members: c.members} }
func (c *fakeCore) Heard(n paxos.NodeID) (paxos.Slot, bool) {
	return 0, !c.silentNodes.Has(n)
}
func (c *fakeCore) Voter(n paxos.NodeID, disk paxos.DiskID) paxos.Member {
	return paxos.Member{Node: n, Life: c.members.Life(n) + 1, Disk: disk}
}

const now = paxos.Time(10_000)

// threeVoterView is a leader's view of nodes 1, 2 and 3, which vote, and of node 4, which has
// caught up. All are connected.
func threeVoterView(t *testing.T) (*Cluster, *fakeCore) {
	r := &fakeCore{prefix: 1000}
	var err error
	r.members, err = paxos.Majority(paxos.Member{Node: 1, Life: 1, Disk: paxos.DiskID{1}},
		paxos.Member{Node: 2, Life: 1, Disk: paxos.DiskID{2}},
		paxos.Member{Node: 3, Life: 1, Disk: paxos.DiskID{3}})
	require.NoError(t, err)
	c := &Cluster{Core: r, Peers: NewPeers(), Election: 1000, Window: 64}
	for id := paxos.NodeID(2); id <= 4; id++ {
		c.Peers.OnHello(id, paxos.DiskID{byte(id)}, now)
		c.Peers.OnHeartbeat(id, 1000, now)
		c.Connected = c.Connected.With(id)
	}
	return c, r
}

func TestAddingOrRemovingANodeUpdatesVotersAndQuorumSizes(t *testing.T) {
	voters := func(ids ...paxos.NodeID) (s paxos.NodeSet) {
		for _, id := range ids {
			s = s.With(id)
		}
		return s
	}
	for what, c := range map[string]struct {
		change  Change
		voters  paxos.NodeSet
		quorums [2]int
	}{
		"add":    {Change{Op: Add, Node: 4}, voters(1, 2, 3, 4), [2]int{3, 3}},
		"remove": {Change{Op: Remove, Node: 3}, voters(1, 2), [2]int{2, 2}},
		"named quorums": {Change{Op: Add, Node: 4, Prepare: 3, Accept: 2}, voters(1, 2, 3, 4),
			[2]int{3, 2}},
	} {
		cluster, _ := threeVoterView(t)
		m, waits, err := cluster.Compose(now, &c.change)
		require.NoError(t, err, what)
		require.Empty(t, waits, what)
		require.Equal(t, c.voters, m.Voters(), what)
		require.Equal(t, c.quorums, [2]int{m.Prepare(), m.Accept()}, what)
	}
}

func TestReplacingAWipedDiskRevokesTheOldDisksVote(t *testing.T) {
	c, r := threeVoterView(t)
	replace := Change{Op: Replace, Node: 3}
	_, _, err := c.Compose(now, &replace)
	require.ErrorContains(t, err, "node 3 has no new disk")
	c.Peers.OnHello(3, paxos.DiskID{33}, now)
	c.Peers.OnHeartbeat(3, 1000, now)
	_, _, err = c.Compose(now, &Change{Op: Add, Node: 3})
	require.ErrorContains(t, err, "node 3 is a voter with a different disk")
	m, waits, err := c.Compose(now, &replace)
	require.NoError(t, err)
	require.Empty(t, waits)
	require.Equal(t, paxos.DiskID{33}, m.Disk(3))
	require.Greater(t, m.Life(3), r.members.Life(3))
}

func TestNodeWaitsToVoteUntilItHasCaughtUp(t *testing.T) {
	add := &Change{Op: Add, Node: 4}
	for why, change := range map[string]func(*Cluster, *fakeCore){
		"node 4 is not connected to node 1, which leads": func(c *Cluster, _ *fakeCore) {
			c.Connected = c.Connected.Without(4)
		},
		"node 4 was not heard of late": func(c *Cluster, _ *fakeCore) {
			c.Peers.Nodes[4].HeardAt = now - 2*c.Election - 1
		},
		"node 4 is 100 slots behind": func(_ *Cluster, r *fakeCore) { r.prefix += 100 },
		"only 2 of 4 voters are reachable, but 3 are needed": func(_ *Cluster, r *fakeCore) {
			r.silentNodes = r.silentNodes.With(2).With(3)
		},
	} {
		c, r := threeVoterView(t)
		change(c, r)
		_, waits, err := c.Compose(now, add)
		require.NoError(t, err, why)
		require.Equal(t, why, waits.Why)
		require.Equal(t, CausesInText(why), waits.Causes, why)
	}
}

// A log may grow so fast that a healthy node is more than Limits.Window slots behind at every
// heartbeat.
func TestJoiningNodeCountsAsCaughtUpIfItLacksOnlyRecentSlots(t *testing.T) {
	c, r := threeVoterView(t)
	for range len(c.Peers.recentChosenPrefixes) {
		c.Peers.NotePrefix(1000)
	}
	r.prefix = 5000
	_, waits, err := c.Compose(now, &Change{Op: Add, Node: 4})
	require.NoError(t, err)
	require.Empty(t, waits)
	c.Peers.NotePrefix(5000)
	c.Peers.Nodes[4].Prefix = 999
	_, waits, err = c.Compose(now, &Change{Op: Add, Node: 4})
	require.NoError(t, err)
	require.Equal(t, Refusal{"node 4 is 4001 slots behind", Lagging}, waits)
}
