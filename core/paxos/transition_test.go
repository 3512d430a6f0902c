package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// soloWithRules returns node 0 of a cluster of three.
func soloWithRules(t *testing.T, rules uint8) *soloReplica {
	c := configOf(3, 0, largeLimits(), 1)
	c.setRulesVersion(rules)
	return soloOf(t, 3, c)
}

// endConfiguration lets a follower of node 1 learn of a change to m, and returns the last slot of
// the old configuration. The follower's vote in that slot is durable, but no record says yet that
// the slot is chosen.
func (s *soloReplica) endConfiguration(m Members) (last Slot) {
	s.stepChosen(1, configEntry(1, m))
	last = s.r.Era().From - 1
	for s.persist(); s.r.Prefix() < last-1; s.persist() {
		s.stepChosen(1, Entry{Kind: Noop})
	}
	b := NewBallot(1, 1, 1)
	s.step(s.accept(1, b, last, last-1, "last"))
	s.persist()
	s.step(Message{Kind: Chosen, From: 1, Life: 1, Ballot: b, Chosen: last})
	require.Equal(s.t, last, s.r.Prefix())
	return last
}

// reportedPrefix returns the chosen prefix in the replica's next heartbeat.
func (s *soloReplica) reportedPrefix() Slot {
	s.now = s.r.elector.nextHeartbeatAt
	s.r.Tick(s.now)
	s.drain()
	return s.sent(Beat, 1)[0].Chosen
}

// settledAfter delivers a heartbeat with the given chosen prefix, and returns Output.Settled.
func (s *soloReplica) settledAfter(from NodeID, prefix Slot) Era {
	s.step(Message{Kind: Beat, From: from, Life: 1, Chosen: prefix})
	return s.drain().Settled
}

func TestLastSlotOfAConfigurationIsReportedChosenOnlyOnceDurable(t *testing.T) {
	s := soloWithRules(t, 1)
	last := s.endConfiguration(majorityOf(t, 0, 1))
	require.Len(t, s.drain().Write, 1)
	require.Equal(t, last, s.out.Write[0].Chosen)
	require.Equal(t, last-1, s.reportedPrefix())
	require.Equal(t, Era(1), s.settledAfter(1, last))
	require.Equal(t, Era(2), s.persist().Settled)
	require.Equal(t, last, s.reportedPrefix())
}

func TestUnsyncedReconfigurationIsNotAnnouncedEvenIfAnotherFollows(t *testing.T) {
	s := soloWithRules(t, 1)
	last := s.endConfiguration(majorityOf(t, 0, 1))
	s.drain()
	s.stepChosen(1, configEntry(2, majorityOf(t, 0, 1, 2)))
	for s.drain(); s.r.Prefix() < s.r.Era().From; s.drain() {
		s.stepChosen(1, Entry{Kind: Noop})
	}
	require.Equal(t, last-1, s.reportedPrefix())
}

func TestReconfigurationCompletesOnHeartbeatsFromAnAcceptQuorum(t *testing.T) {
	s := soloWithRules(t, 1)
	last := s.endConfiguration(majorityOf(t, 0, 1, 3))
	require.Equal(t, Era(1), s.persist().Settled, "the prefix in other messages may not be durable")
	require.Equal(t, Era(1), s.settledAfter(2, last), "node 2 was removed")
	require.Equal(t, Era(1), s.settledAfter(3, last-1))
	require.Equal(t, Era(2), s.settledAfter(3, last))
}

func TestReplacedDiskDoesNotCountTowardCompletingAReconfiguration(t *testing.T) {
	s := soloWithRules(t, 1)
	m, err := Majority(s.r.Voter(0, DiskID{99}), s.r.Voter(1, DiskID{2}))
	require.NoError(t, err)
	last := s.endConfiguration(m)
	require.Equal(t, last, s.reportedPrefix(), "a removed disk holds nothing back")
	s.persist()
	require.Equal(t, Era(1), s.settledAfter(1, last))
}

func TestWitnessDoesNotCountTowardCompletingAReconfiguration(t *testing.T) {
	voters := []Member{{3, 1, WitnessDisk(7)}, {0, 1, DiskID{1}}, {1, 1, DiskID{2}}}
	for replicas, want := range map[int]Era{1: 2, 2: 1} {
		s := soloWithRules(t, 1)
		m, err := Majority(voters[:1+replicas]...)
		require.NoError(t, err)
		last := s.endConfiguration(m)
		s.persist()
		require.Equal(t, want, s.settledAfter(3, last))
	}
}

func TestProtocolVersion0AnnouncesAReconfigurationWithoutADiskSync(t *testing.T) {
	s := soloWithRules(t, 0)
	last := s.endConfiguration(majorityOf(t, 0, 1))
	require.Empty(t, s.drain().Write)
	require.Equal(t, last, s.reportedPrefix())
	require.Zero(t, s.settledAfter(1, last))
}

func TestUnknownProtocolVersionIsRefused(t *testing.T) {
	c := configOf(3, 0, smallLimits(), 1)
	c.Rules = newestRulesVersion + 1
	require.ErrorIs(t, c.Check(), errUnknownRules)
}
