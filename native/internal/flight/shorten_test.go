package flight

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/flight/account"
	"github.com/synodlab/synod/native/internal/health"
)

func (c *scriptedCluster) pause(node int, d time.Duration) {
	c.silent[node] = true
	c.run(d)
	c.silent[node] = false
}

func (c *scriptedCluster) restartRepeatedly(node, times int) {
	for range times {
		c.run(4 * time.Second)
		c.note(node, "stops")
		c.pause(node, time.Second)
		c.restart(node)
	}
	c.run(4 * time.Second)
}

// loseQuorum kills nodes 1 and 2, and lets node 1 lead again six seconds later.
func (c *scriptedCluster) loseQuorum() {
	c.silent[2] = true
	c.pause(1, 6*time.Second)
	c.restart(1)
	c.restart(2)
	c.run(500 * time.Millisecond)
	c.elect(1)
}

func TestRepetitionsAreFoldedBeforeAnythingIsOmitted(t *testing.T) {
	c := newScriptedCluster()
	for range 30 {
		c.run(time.Second)
		c.pause(2, 700*time.Millisecond)
	}
	c.run(time.Second)
	require.Equal(t, []string{
		"10:09:01.0  Node 2 pauses 30 times from here to 10:09:51.1, for up to 0.8 s at a time.",
		"At the end of the trace, node 1 leads.",
	}, c.account(0)[1:])
}

func TestFoldedLineGivesItsLongestFault(t *testing.T) {
	c := newScriptedCluster()
	for range 14 {
		c.run(5 * time.Second)
		c.pause(3, 1500*time.Millisecond)
	}
	c.run(5 * time.Second)
	c.pause(3, 50*time.Second)
	c.run(5 * time.Second)
	require.Regexp(t, `Node 3 pauses 15 times .*, for up to 50.1 s at a time`, c.accountText())
}

func TestFoldedPausesOfTheLeaderGiveTheTimeWithoutIt(t *testing.T) {
	c := newScriptedCluster()
	for range 30 {
		c.run(time.Second)
		c.pause(1, 700*time.Millisecond)
	}
	c.run(time.Second)
	require.Contains(t, c.accountText(),
		"Node 1, the leader, pauses 30 times from here to 10:09:51.1, for up to 0.8 s at a time. There is no working leader for 24.0 s of that time.")
}

func TestOnlyOutageIsListedAmongHarmlessRestarts(t *testing.T) {
	c := newScriptedCluster()
	c.restartRepeatedly(3, 4)
	c.loseQuorum()
	c.restartRepeatedly(3, 16)

	text := c.accountText()
	require.Contains(t, text, "Node 3 shuts down 20 times")
	require.Contains(t, text, "10:09:24.0  Nodes 1 (the leader) and 2 fall silent")
	require.Contains(t, text, "The cluster has no quorum for 6.0 s.")
	require.Contains(t, text, "Node 1 leads again, after 6.5 s without a working leader.")
}

func TestShortenedAccountKeepsTheLongestOutageAndCriticalConditions(t *testing.T) {
	c := newScriptedCluster()
	c.restartRepeatedly(3, 1)
	c.suffer(3, health.DiskFull, 2*time.Second)
	c.loseQuorum()
	c.run(5 * time.Second)
	for range 2 {
		c.isolate(3, true)
		c.run(2 * time.Second)
		c.isolate(3, false)
		c.run(5 * time.Second)
	}
	for _, k := range health.Table {
		if k.IsRecorded() && k.Severity != health.Critical {
			for node := 1; node <= 3; node++ {
				c.suffer(node, k.Name, 2*time.Second)
			}
		}
	}

	require.Len(t, c.account(0), account.MaxLines)
	text := c.accountText()
	require.Contains(t, text, "Node 3 reports "+fullDisk)
	require.Contains(t, text, "Nodes 1 (the leader) and 2 fall silent")
	require.Contains(t, text, "after 6.5 s without a working leader")
	require.Regexp(t, `This line sums up other events from here to [\d:.]+: nodes 1, 2 and 3 start, `+
		`node 3 regains contact 2 times, .*node 3 shuts down, and node 3 loses contact with a peer 2 times\.`, text)
}

func TestCriticalConditionsThatDoNotFitAreNamed(t *testing.T) {
	c := newScriptedCluster()
	var names []health.Name
	for _, k := range health.Table {
		isNormalWait := k.Name == health.NotBootstrapped || k.Name == health.AwaitingVote
		if k.IsRecorded() && k.Severity == health.Critical && !isNormalWait {
			names = append(names, k.Name)
			c.suffer(2, k.Name, 2*time.Second)
		}
	}
	text := c.accountText()
	for _, name := range names {
		require.Contains(t, text, name)
	}
}

func TestElectionsOfAFlappingClusterAreAllCounted(t *testing.T) {
	c := newScriptedCluster()
	c.run(5 * time.Second)
	for range 40 {
		old := c.leader
		c.isolate(old, true)
		c.run(time.Second)
		c.elect(old%3 + 1)
		c.run(time.Second)
		c.isolate(old, false)
		c.run(2 * time.Second)
	}
	require.LessOrEqual(t, len(c.account(0)), account.MaxLines)
	require.Contains(t, c.accountText(), "The cluster elects a leader 40 times")
}
