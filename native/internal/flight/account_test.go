package flight

import (
	"bytes"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/account"
	"github.com/synodlab/synod/native/internal/health"
)

const uneventfulEnd = "At the end of the trace, node 1 leads. " +
	"The recordings contain no lasting silence, slowness or health condition. " +
	"They do not show whether clients were served."

// failOver lets the cluster run for a while, silences the leader, and elects node 3 a second later.
func (c *scriptedCluster) failOver() {
	c.run(24 * time.Second)
	c.silent[1] = true
	c.run(time.Second)
	c.elect(3)
}

func TestAccountOfAnUneventfulTraceNamesTheLeaderAndItsOwnLimits(t *testing.T) {
	c := newScriptedCluster()
	c.run(time.Minute)
	require.Equal(t, []string{
		"The trace covers 2026-03-04, from 10:09:00 to 10:10:00 UTC.",
		uneventfulEnd,
	}, c.account(0))
}

func TestAccountTellsAPauseFromAKillAndACut(t *testing.T) {
	c := newScriptedCluster()
	c.failOver()
	c.run(2900 * time.Millisecond)
	c.silent[1] = false
	c.run(5 * time.Second)
	require.Equal(t, []string{
		"10:09:24.0  Node 1, the leader, records nothing for 4.0 s, as if paused.",
		"10:09:25.0  Node 3 leads, after 1.0 s without a working leader.",
		"10:09:28.0  Node 1 continues without a restart, and follows node 3.",
		"At the end of the trace, node 3 leads.",
	}, c.account(0)[1:])

	c = newScriptedCluster()
	c.failOver()
	c.run(3 * time.Second)
	c.restart(1)
	c.run(5 * time.Second)
	require.Equal(t, []string{
		"10:09:24.0  Node 1, the leader, falls silent without recording a shutdown, as if killed.",
		"10:09:25.0  Node 3 leads, after 1.0 s without a working leader.",
		"10:09:28.0  Node 1 starts again, and follows node 3.",
	}, c.account(0)[1:4])

	c = newScriptedCluster()
	c.run(24 * time.Second)
	c.isolate(1, true)
	c.run(time.Second)
	c.elect(3)
	c.run(2900 * time.Millisecond)
	c.isolate(1, false)
	c.run(5 * time.Second)
	require.Equal(t, []string{
		"10:09:24.0  Node 1, the leader, keeps running, but loses contact with nodes 2 and 3.",
		"10:09:25.0  Node 3 leads, after 1.0 s without a working leader.",
		"10:09:28.0  Node 1 is in contact with nodes 2 and 3 again, and follows node 3.",
	}, c.account(0)[1:4])
}

func TestOneWaySilenceNamesItsDirection(t *testing.T) {
	c := newScriptedCluster()
	c.run(5 * time.Second)
	c.cut[2][3] = true
	c.run(5 * time.Second)
	c.cut[2][3] = false
	c.run(5 * time.Second)
	require.Equal(t, []string{
		"10:09:05.0  Node 3 hears nothing from node 2, which keeps running.",
		"10:09:10.1  Node 3 hears node 2 again.",
	}, c.account(0)[1:3])
}

func TestErrorThatStopsANodeIsQuoted(t *testing.T) {
	c := newScriptedCluster()
	c.run(5 * time.Second)
	c.note(2, "stops: the log is damaged")
	c.silent[2] = true
	c.run(5 * time.Second)
	require.Equal(t, "10:09:05.0  Node 2 stops with the error “the log is damaged”.", c.account(0)[1])
}

func TestSecondLeaderDiesAfterItsElection(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	c.silent[1] = true
	c.run(100 * time.Millisecond)
	c.elect(2)
	c.run(100 * time.Millisecond)
	c.silent[2] = true
	c.recordings[1].Dead = true
	c.recordings[2].Dead = true
	c.run(5 * time.Second)
	require.Regexp(t, `Node 1, the leader, falls silent.*\n.*Node 2 leads.*\n.*Node 2, the leader, falls silent`,
		c.accountText())
}

func TestAccountGivesTheTimeWithoutAQuorum(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	c.silent[1] = true
	c.silent[2] = true
	c.run(5 * time.Second)
	c.restart(1)
	c.run(500 * time.Millisecond)
	c.elect(3)
	c.run(5 * time.Second)
	c.recordings[2].Dead = true
	require.Equal(t, []string{
		"10:09:10.0  Nodes 1 (the leader) and 2 fall silent without recording a shutdown, as if killed.",
		"10:09:10.0  The cluster has no quorum for 5.1 s.",
		"10:09:15.0  Node 1 starts again.",
		"10:09:15.5  Node 3 leads, after 5.5 s without a working leader.",
		"At the end of the trace, node 3 leads, and node 2 is silent.",
	}, c.account(0)[1:])

	// The other two nodes might have gone on without node 3.
	require.NotRegexp(t, "quorum|without a working leader", c.account(0, 3))
}

func TestNodeWithoutARecordingOnlyFallsSilent(t *testing.T) {
	c := newScriptedCluster()
	c.failOver()
	c.record(2, "send", `,"id":7,"from":"2","to":"1","message":"prepare"`)
	c.run(5 * time.Second)
	lines := c.account(0, 2, 3)
	require.Equal(t, "10:09:24.0  Node 1, the leader, falls silent.", lines[1])
	require.Regexp(t, `^The recording of node 1 is missing.*flight-\* files`, lines[len(lines)-1])
	require.NotContains(t, string(c.merge(0, 2, 3).Lines()), "prepare", "it would stay in flight")
}

func TestNewClusterIsUneventfulWithoutTheRecordingOfItsLeader(t *testing.T) {
	c := newScriptedCluster()
	for node := 2; node <= 3; node++ {
		c.note(node, "starts")
		c.configure(node, 1, "1 2 3", "")
	}
	c.now = c.now.Add(500 * time.Millisecond)
	c.record(2, "promise", "%s", c.ballot())
	c.run(5 * time.Second)
	require.Equal(t, []string{
		"10:09:00.0  Nodes 2 and 3 start without any data, as in a new cluster.",
		"10:09:00.6  Node 1 leads.",
		uneventfulEnd,
	}, c.account(0, 2, 3)[1:4])
}

func TestCopiedRecordingIsNotADeath(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	copied := Recording{Events: slices.Clone(c.recordings[1].Events), Dead: true}
	c.run(10 * time.Second)
	c.recordings[1] = copied
	require.Equal(t, []string{uneventfulEnd},
		c.account(0)[1:])
	require.NotContains(t, string(c.merge(0).Lines()), "crash")
}

// idle makes all recorders quiet for a time.
func (c *scriptedCluster) idle(d time.Duration) {
	for end := c.now.Add(d); c.now.Before(end); c.now = c.now.Add(time.Minute) {
		for node := 1; node <= 3; node++ {
			c.record(node, "note", `%s,"note":"is idle"`, c.ballot())
			c.events[node] += 2400
		}
	}
}

func TestDeathAfterAnIdleHourIsDatedByTheSurvivors(t *testing.T) {
	c := newScriptedCluster()
	c.skew[1] = -2 * time.Hour
	c.run(10 * time.Second)
	c.idle(time.Hour)
	c.now = c.now.Add(-45 * time.Second)
	written := Recording{Events: slices.Clone(c.recordings[1].Events), Dead: true}
	c.failOver()
	c.run(5 * time.Second)
	c.recordings[1] = written

	lines := c.account(10*time.Minute, 2, 3, 1)
	require.Equal(t, "11:08:49.0  Node 1, the leader, falls silent without recording a shutdown, as if killed.", lines[1])
	require.Equal(t, "The nodes' clocks disagree. All times are by the clock of node 2, "+
		"while that of node 1 is 2 h 0 min behind.", lines[len(lines)-1])

	merged := c.merge(10*time.Minute, 2, 3, 1)
	crash := slices.IndexFunc(merged.Log.Records, func(x trace.Record) bool { return x.Kind == trace.Crash })
	at := merged.Began.Add(time.Duration(merged.Log.Records[crash].At) * time.Microsecond)
	require.Equal(t, "11:08:49", at.UTC().Format(time.TimeOnly))
}

func TestPowerCutOfAnIdleClusterIsDatedToAnInterval(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	c.idle(3 * time.Minute)
	c.now = c.now.Add(time.Minute)
	for node := 1; node <= 3; node++ {
		c.restart(node)
	}
	c.elect(2)
	c.run(5 * time.Second)
	lines := c.account(0)
	require.Equal(t, "10:11:10.0  The recordings of nodes 1 (the leader), 2 and 3 end without a shutdown, "+
		"as in a crash or a power cut. It happened between this time and 10:12:11.0.", lines[1])
	require.Contains(t, lines, "10:13:10.0  Node 2 leads, after between 59.0 s and 2 min 0 s without a working leader.")
}

func TestAccountMentionsAFaultFromBeforeItsPeriod(t *testing.T) {
	c := newScriptedCluster()
	c.failOver()
	c.run(time.Minute)
	c.recordings[1].Dead = true
	lines := c.account(10 * time.Second)
	require.Regexp(t, `node 1 is silent\. .* at 10:09:24.0\.$`, lines[0])
	require.True(t, c.merge(10*time.Second).OmitsEarlierFault)
	require.False(t, c.merge(0).OmitsEarlierFault)
	require.Equal(t, []string{"At the end of the trace, node 3 leads, and node 1 is silent."}, lines[1:])
}

func TestAccountListsAChangeOfMembershipButNotItsRepetitions(t *testing.T) {
	c := newScriptedCluster()
	c.run(time.Second)
	c.configure(1, 1, "1 2 3", ", as before")
	c.run(time.Second)
	c.configure(1, 2, "1 2 3.2", "")
	c.run(time.Second)

	var lines []string
	for _, line := range AccountOf(c.merge(0).Log) {
		if line.BeginsIncident {
			lines = append(lines, line.String())
		}
	}
	require.Equal(t, []string{
		"10:09:02.0  Node 3 gets its vote back, on a new disk.",
	}, lines)
	require.Len(t, c.account(0), 3)
	require.Equal(t, 1, bytes.Count(c.merge(0).Lines(), []byte(`"configure"`)))
}

func TestVoterThatWasLostBeforeTheRecordingsIsReported(t *testing.T) {
	c := newScriptedCluster()
	c.silent[3] = true
	c.suspects[3] = [4]bool{true, true, true} // in files that have been deleted
	c.run(time.Minute)
	lines := c.account(0, 1, 2)
	require.Equal(t, "10:09:00.1  Node 3 is already silent.", lines[1])
	require.Contains(t, lines[3], "The recording of node 3 is missing")
	require.Contains(t, c.account(10*time.Second, 1, 2)[1], "node 3 is silent")
}

func TestIncidentAfterAStepOfAClockIsKept(t *testing.T) {
	for _, node := range []int{1, 2} {
		for _, step := range []time.Duration{-2 * time.Hour, -20 * time.Second, 20 * time.Second, 2 * time.Hour} {
			c := newScriptedCluster()
			c.skew[node] = -step
			c.run(10 * time.Second)
			c.skew[node] = 0
			if step > 0 {
				c.record(node, "note", `,"value":%q,"note":"wakes after a gap of"`, step)
			}
			c.failOver()
			c.run(5 * time.Second)
			c.recordings[1].Dead = true

			lines := c.account(10 * time.Minute)
			require.Len(t, lines, 5, lines)
			require.Equal(t, "10:09:35.0  Node 3 leads, after 1.0 s without a working leader.", lines[2])
			require.Contains(t, lines[4], "The clock of node "+strconv.Itoa(node)+" was set")
		}
	}
}

func TestCopyOfAnIdleNodeThatIsStillHeardIsUneventful(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	c.idle(time.Minute)
	copied := Recording{Events: slices.Clone(c.recordings[2].Events), Dead: true}
	c.now = c.now.Add(-30 * time.Second)
	c.run(10 * time.Second)
	c.recordings[2] = copied
	require.Equal(t, []string{uneventfulEnd},
		c.account(0)[1:])
}

func TestLeaderThatIsReplacedAtOnceIsNotTakenForACopy(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	c.recordings[1].Dead = true
	require.Contains(t, c.account(0)[1], "unless the files are copies")

	c.silent[1] = true
	c.run(100 * time.Millisecond)
	c.record(2, "promise", `,"ballot":"2.1.3"`)
	c.elect(3)
	c.run(100 * time.Millisecond)
	require.Contains(t, c.account(0)[1], "Node 1, the leader, falls silent without recording a shutdown")
}

func FuzzMergeWritesAReadableTrace(f *testing.F) {
	c := newScriptedCluster()
	c.run(600 * time.Millisecond)
	c.report(2, "says", health.DiskFull)
	c.command(time.Second)
	c.note(1, "stops")
	c.silent[1] = true
	c.run(1200 * time.Millisecond)
	c.elect(2)
	c.restart(1)
	c.idle(time.Minute)
	f.Add(c.recordings[1].Events, c.recordings[2].Events, true)

	f.Fuzz(func(t *testing.T, first, second []byte, isDead bool) {
		merged := Merge([]*Recording{{Events: first, Dead: isDead}, {Events: second}}, time.Minute)
		require.LessOrEqual(t, len(AccountOf(merged.Log)), account.MaxLines)
		_, err := TimelineOf(merged.Log)
		require.NoError(t, err)
		require.True(t, slices.IsSortedFunc(merged.Log.Records, func(a, b trace.Record) int {
			return int(a.At - b.At)
		}))
	})
}
