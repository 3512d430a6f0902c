package flight

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/health"
)

// report records that a condition begins, persists or ends.
func (c *scriptedCluster) report(node int, verb string, name health.Name) {
	c.record(node, "note", `,"note":%q,"condition":%q`, verb+": "+name.New().String(), name)
}

// suffer lets a node have a condition for a time.
func (c *scriptedCluster) suffer(node int, name health.Name, d time.Duration) {
	c.report(node, "says", name)
	c.run(d)
	c.report(node, "no longer says", name)
}

const fullDisk = "“the disk is full: this node cannot write its log or vote” (disk_full)"

func TestConditionHasADurationOrLasts(t *testing.T) {
	c := newScriptedCluster()
	c.run(time.Second)
	c.report(2, "says", health.DiskFull)
	c.run(6 * time.Second)
	require.Equal(t, []string{
		"10:09:01.0  Node 2 reports " + fullDisk + " for 6.0 s, and it lasts to the end of the trace.",
		"At the end of the trace, node 1 leads, and node 2 reports disk_full.",
	}, c.account(0)[1:])
	require.Contains(t, c.account(2 * time.Second)[1], "10:09:05.0  Node 2 still reports "+fullDisk+" for 2.0 s")

	c.report(2, "no longer says", health.DiskFull)
	c.run(3 * time.Second)
	require.Equal(t, []string{
		"10:09:01.0  Node 2 reports " + fullDisk + " for 6.0 s.",
		"At the end of the trace, node 1 leads.",
	}, c.account(0)[1:])
	require.Contains(t, c.account(time.Second)[0], "an earlier fault or change, at 10:09:01.0")
}

func TestConditionEndsWithItsProcess(t *testing.T) {
	c := newScriptedCluster()
	c.report(2, "says", health.DiskFull)
	c.run(4 * time.Second)
	c.silent[2] = true
	c.run(3 * time.Second)
	c.restart(2)
	c.run(3 * time.Second)
	require.Contains(t, c.accountText(), fullDisk+" for 4.0 s, until its process ends.")
	require.Contains(t, c.accountText(), "At the end of the trace, node 1 leads.")
}

func TestRepetitionsOfAConditionAreCountedApartFromBriefOnes(t *testing.T) {
	c := newScriptedCluster()
	for _, ms := range []int{500, 2000, 900, 3000} {
		c.run(10 * time.Second)
		c.suffer(2, health.DiskFull, time.Duration(ms)*time.Millisecond)
	}
	c.suffer(3, health.LeaderUnreachable, 500*time.Millisecond)
	require.Equal(t, []string{
		"10:09:20.5  Node 2 reports " + fullDisk + " 2 times from here to 10:09:46.4, for 5.0 s in all.",
		"At the end of the trace, node 1 leads.",
	}, c.account(0)[1:])
}

func TestConditionThatKeepsFlappingIsReported(t *testing.T) {
	c := newScriptedCluster()
	for range 20 {
		c.suffer(1, health.ReadsFail, 900*time.Millisecond)
		c.run(500 * time.Millisecond)
	}
	require.Contains(t, c.accountText(), "(reads_fail) 20 times")
}

func TestNodeWithoutALeaderIsReportedUnlessTheClusterHasNone(t *testing.T) {
	c := newScriptedCluster()
	c.run(5 * time.Second)
	c.report(3, "says", health.NoLeader)
	c.loseQuorum()
	c.report(3, "no longer says", health.NoLeader)
	c.run(5 * time.Second)
	require.NotContains(t, c.accountText(), "no_leader")
	require.Contains(t, c.accountText(3), "(no_leader) for 6.5 s", "the others might have had one")
}

func TestNodesWithTheSameConditionShareALine(t *testing.T) {
	c := newScriptedCluster()
	for node := 1; node <= 3; node++ {
		c.run(200 * time.Millisecond)
		c.report(node, "says", health.AlarmNoSpace)
	}
	c.run(5 * time.Second)
	require.Contains(t, c.account(0)[1], "Nodes 1, 2 and 3 report “alarm NOSPACE: writes are refused” (alarm_nospace)")
}

func TestConditionWhoseEndWasDroppedDoesNotLast(t *testing.T) {
	c := newScriptedCluster()
	c.report(2, "says", health.DiskFull)
	c.run(5 * time.Second)
	c.configure(2, 1, "1 2 3", ", as before")
	c.run(time.Second)
	require.Equal(t, []string{
		"10:09:00.0  Node 2 reports " + fullDisk + ". Its end is not recorded.",
		"At the end of the trace, node 1 leads.",
	}, c.account(0)[1:])
}

func TestOlderReleaseHasConditionsWithoutEnds(t *testing.T) {
	c := newScriptedCluster()
	c.isOld[2] = true
	for _, text := range []string{
		"the disk has only 9 MiB\u202e\nleft; free some space",
		"the disk has only 8 MiB\u202e\nleft; free some space",
		health.ReplayDiffers.New().String(),
		health.ReplayRefused.New().String(),
		health.ReplayDiffers.New().String(),
	} {
		c.run(10 * time.Second)
		c.note(2, "says: "+text)
	}
	c.run(10 * time.Second)
	c.configure(2, 1, "1 2 3", ", as before")
	c.note(2, "still says: "+health.ReplayRefused.New().String())

	lines := c.account(0)
	require.Len(t, lines, 6)
	require.Equal(t, "10:09:10.0  Node 2 reports “the disk has only 9 MiB left” for at least 10.0 s. Its end is not recorded.", lines[1])
	require.Contains(t, lines[2], "(replay_differs) 2 times from here to 10:09:50.0. Its end is not recorded.")
	require.Contains(t, lines[3], "(replay_refused) for 20.0 s, and it lasts to the end of the trace.")
	require.Contains(t, lines[5], "The release of node 2 did not record all health conditions")
}

func TestSharedLineDoesNotLetADeadNodeReport(t *testing.T) {
	c := newScriptedCluster()
	c.isOld = [4]bool{2: true, 3: true}
	says := "says: " + health.DiskFull.New().String()
	c.run(5 * time.Second)
	c.note(3, says)
	c.silent[3] = true
	c.run(700 * time.Millisecond)
	c.note(2, says)
	c.run(5 * time.Second)
	require.Contains(t, c.accountText(), "10:09:05.0  Node 3 reports")
	require.Contains(t, c.accountText(), "10:09:05.7  Node 2 reports")
}
