package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// clusterWithDefaultRules returns three nodes whose Config leaves Rules out. Node 0 leads.
func clusterWithDefaultRules(t *testing.T) *scriptedCluster {
	w := newScriptedCluster(t, 3, 3, smallLimits(), func(c *Config) { c.Rules = 0 })
	w.elect(0)
	return w
}

// proposeVoters asks node 0 to make the given disks the voters, in the order of their node IDs.
func (w *scriptedCluster) proposeVoters(disks ...DiskID) Refusal {
	leader := w.nodes[0]
	var voters []Member
	for n, disk := range disks {
		voters = append(voters, leader.r.Voter(NodeID(n), disk))
	}
	members, err := Majority(voters...)
	require.NoError(w.t, err)

	_, refusal := leader.r.Reconfigure(leader.r.Era().Era, &members)
	w.drain(leader)
	return refusal
}

func TestDefaultRulesSettleARemoval(t *testing.T) {
	w := clusterWithDefaultRules(t)
	require.Equal(t, Taken, w.proposeVoters(DiskID{1}, DiskID{2}))
	w.run(1000)
	require.Equal(t, Era(2), w.nodes[0].r.Drain().Settled)
}

func TestDefaultRulesKeepCommittingAfterAnUndoneReplacement(t *testing.T) {
	w := clusterWithDefaultRules(t)
	leader := w.nodes[0]
	w.nodes[2].down = true
	require.Equal(t, Taken, w.proposeVoters(DiskID{1}, DiskID{0xee}, DiskID{3}))

	// Stop the network as soon as the replacement is chosen, before it has taken effect.
	w.allow = func(*Message) bool { return leader.r.Era().Era == 1 }
	w.deliverAll()
	require.Equal(t, Era(2), leader.r.Era().Era)
	require.Equal(t, Full, w.proposeVoters(DiskID{1}, DiskID{2}, DiskID{3}))

	// Node 2 returns, so that the cluster has a quorum without the replaced disk.
	w.allow = nil
	w.run(1000)
	w.start(w.nodes[2])
	w.run(1000)
	require.Equal(t, Taken, w.proposeVoters(DiskID{1}, DiskID{2}, DiskID{3}))
	w.run(1000)

	w.nodes[2].down = true
	command := value(9, 1, "x")
	slot, refusal := leader.r.Propose(&command)
	require.Equal(t, Taken, refusal)
	w.run(1000)
	require.GreaterOrEqual(t, leader.executed, slot)
}

func TestRecordingsStoreTheVersionOfTheRules(t *testing.T) {
	for rules, version := range map[uint8]uint8{0: 2, 2: 2, RulesOfRelease04: 1, RulesOfRelease03: 0} {
		c := configOf(3, 0, smallLimits(), 1)
		c.Rules = rules
		var recording Transcript
		recording.Open(&c)
		require.Equal(t, version, recording[len(recording)-1])

		player := NewPlayer(1 << 20)
		_, err := player.Play(recording)
		require.NoError(t, err)
		require.Equal(t, version, player.Replica().rulesVersion)

		// A constant of Config.Rules is not a version.
		recording[len(recording)-1] = RulesOfRelease03
		_, err = NewPlayer(1 << 20).Play(recording)
		require.ErrorIs(t, err, errUnknownRules)
	}
}
