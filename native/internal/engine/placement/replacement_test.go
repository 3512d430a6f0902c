package placement

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
)

const (
	testAbsence   = time.Minute
	testProbation = 10 * time.Second
)

func nodes(ids ...paxos.NodeID) (set paxos.NodeSet) {
	for _, id := range ids {
		set = set.With(id)
	}
	return set
}

// wipedCluster is a busy cluster as its leader, node 1, sees it. Node 3 has a new disk.
type wipedCluster struct {
	cluster
	disks Disks
}

func newWipedCluster() *wipedCluster {
	return &wipedCluster{disks: Disks{Voters: nodes(1, 2, 3), New: nodes(3)},
		cluster: cluster{Policy: New(1, 0, time.Second, testAbsence),
			view: View{Leader: 1, Candidates: nodes(2), Reaches: nodes(2), Healthy: true},
			reports: map[paxos.NodeID]*frame.Fitness{
				2: {Willing: true, Reaches: nodes(1) | confirmsAbsence},
				3: {Willing: true, Reaches: nodes(1, 2) | confirmsAbsence},
			}}}
}

// runUntilReplacement advances the time until the leader replaces a disk, but at most by limit.
func (c *wipedCluster) runUntilReplacement(limit time.Duration) (paxos.NodeID, time.Duration) {
	v := &c.view
	for began := v.Now; v.Now-began < paxos.Time(limit); {
		v.Now, v.Chosen = v.Now+base.StatusPeriod, v.Chosen+100
		for id := range paxos.NodeID(paxos.MaxNodes) {
			if f := c.reports[id]; f != nil {
				c.OnFitness(v.Now, id, *f)
			}
			if !c.stuck.Has(id) {
				c.OnApplied(id, v.Chosen-10)
			}
		}
		c.ObserveDisks(v, c.disks)
		if id, _ := c.Replacement(v); id != paxos.NoNode {
			return id, time.Duration(v.Now - began)
		}
		c.Decide(v)
	}
	return paxos.NoNode, limit
}

func (c *wipedCluster) requireReplacement(t *testing.T, want paxos.NodeID, after time.Duration) {
	t.Helper()
	id, took := c.runUntilReplacement(time.Hour)
	require.Equal(t, want, id)
	require.InDelta(t, after.Seconds(), took.Seconds(), 1)
}

func TestObstacleToAReplacementRestartsTheAbsenceOrTheProbation(t *testing.T) {
	for name, test := range map[string]struct {
		wait     time.Duration // after the obstacle is gone
		obstruct func(*wipedCluster)
	}{
		"leader sees the disk": {testAbsence, func(c *wipedCluster) { c.disks.Seen = nodes(3) }},
		"another node leads":   {testAbsence, func(c *wipedCluster) { c.view.Leader = 2 }},
		"no node leads": {testAbsence, func(c *wipedCluster) {
			c.view.Leader = paxos.NoNode
		}},
		"follower is down": {testAbsence, func(c *wipedCluster) { c.reports[2] = nil }},
		"follower reaches the disk": {testAbsence, func(c *wipedCluster) {
			c.reports[2].Reaches |= nodes(3)
		}},
		"follower does not confirm": {testAbsence, func(c *wipedCluster) {
			c.reports[2].Reaches &^= confirmsAbsence
		}},
		"witness": {testAbsence, func(c *wipedCluster) { c.disks.Voters |= nodes(4) }},

		"disk is not new": {testProbation, func(c *wipedCluster) { c.disks.New = 0 }},
		"disk is silent":  {testProbation, func(c *wipedCluster) { c.reports[3] = nil }},
		"disk is unhealthy": {testProbation, func(c *wipedCluster) {
			c.reports[3].Willing = false
		}},
		"disk is full": {testProbation, func(c *wipedCluster) { c.view.LowDisk = nodes(3) }},
		"disk lags":    {testProbation, func(c *wipedCluster) { c.stuck = nodes(3) }},
		"disk misses a voter": {testProbation, func(c *wipedCluster) {
			c.reports[3].Reaches &^= nodes(2)
		}},
		"change in progress": {testProbation, func(c *wipedCluster) { c.view.Changing = true }},
		"change is planned":  {testProbation, func(c *wipedCluster) { c.disks.Planned = true }},

		"leader is unhealthy": {0, func(c *wipedCluster) { c.view.Healthy = false }},
	} {
		t.Run(name, func(t *testing.T) {
			c, cleared := newWipedCluster(), newWipedCluster()
			c.runUntilReplacement(testAbsence / 2)
			test.obstruct(c)
			id, _ := c.runUntilReplacement(10 * testAbsence)
			require.Equal(t, paxos.NoNode, id)
			cleared.Policy = c.Policy
			cleared.view.Now, cleared.view.Chosen = c.view.Now, c.view.Chosen
			cleared.requireReplacement(t, 3, test.wait)
		})
	}
}

func TestBriefGapInTheLeadersKnowledgeRestartsTheAbsence(t *testing.T) {
	for name, interrupt := range map[string]func(*wipedCluster){
		"leader is paused": func(c *wipedCluster) {
			c.view.Now += 3 * paxos.Time(time.Second)
			c.peers[2].reportedAt = c.view.Now
		},
		"follower restarts": func(c *wipedCluster) { c.OnHello(c.view.Now, 2, 77) },
		"one report objects": func(c *wipedCluster) {
			c.OnFitness(c.view.Now, 2, frame.Fitness{})
		},
		"voter is added": func(c *wipedCluster) {
			c.reports[4] = c.reports[2]
			c.OnFitness(c.view.Now, 4, *c.reports[4])
			c.disks.Voters |= nodes(4)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newWipedCluster()
			c.runUntilReplacement(testAbsence - time.Second)
			interrupt(c)
			c.requireReplacement(t, 3, testAbsence)
		})
	}
}

func TestReconnectionRestartsTheProbation(t *testing.T) {
	c := newWipedCluster()
	c.runUntilReplacement(testAbsence - time.Second)
	c.OnHello(c.view.Now, 3, 0)
	c.requireReplacement(t, 3, testProbation)
}

func TestNoDiskIsReplacedWithoutTheSetting(t *testing.T) {
	c := newWipedCluster()
	c.Policy = New(1, 0, time.Second, 0)
	id, _ := c.runUntilReplacement(time.Hour)
	require.Equal(t, paxos.NoNode, id)
	require.Zero(t, c.Fitness(&c.view).Reaches&confirmsAbsence)
}

func TestTwoDisksAreReplacedOneAtATime(t *testing.T) {
	c := newWipedCluster()
	c.disks, c.reports[4] = Disks{Voters: nodes(1, 2, 3, 4), New: nodes(3, 4)}, c.reports[3]
	c.requireReplacement(t, 3, testAbsence)
	c.disks.New = nodes(4)
	c.requireReplacement(t, 4, testProbation)
}

func TestFollowerObjectsForLongerThanAReportMayBeMissing(t *testing.T) {
	for leaderReachesDisk, want := range map[bool]paxos.Time{
		false: 4 * paxos.Time(time.Second), true: 0} {
		c := newWipedCluster()
		c.view.Leader = 2
		if leaderReachesDisk {
			c.reports[2].Reaches |= nodes(3)
		}
		c.disks.Seen = nodes(3)
		c.runUntilReplacement(time.Second)
		c.disks.Seen = 0
		seenAt := c.view.Now
		for c.Fitness(&c.view).Reaches&confirmsAbsence == 0 {
			c.runUntilReplacement(time.Duration(base.StatusPeriod))
		}
		require.Equal(t, want, c.view.Now-seenAt)
	}
}

func TestNewDiskPredictsItsVote(t *testing.T) {
	c := newWipedCluster()
	c.Policy, c.reports[1], c.reports[3] = New(3, 0, time.Second, testAbsence), c.reports[2], nil
	c.runUntilReplacement(testAbsence / 2)
	dueAt, obstacle := c.Outlook(&c.view)
	require.Empty(t, obstacle)
	require.Equal(t, base.StatusPeriod+paxos.Time(testAbsence), dueAt)

	c.reports[1] = &frame.Fitness{Willing: true, Reaches: nodes(2)} // without a confirmation
	c.runUntilReplacement(time.Second)
	_, obstacle = c.Outlook(&c.view)
	require.Contains(t, obstacle, "synod member replace 3")
}

func TestSlowLinkToTheLeaderIsNoObjection(t *testing.T) {
	c := newWipedCluster()
	c.view.Leader, c.view.Reaches, c.disks.Seen = 2, 0, nodes(2)
	c.runUntilReplacement(time.Second)
	require.Equal(t, confirmsAbsence, c.Fitness(&c.view).Reaches)
}
