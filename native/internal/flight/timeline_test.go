package flight

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/internal/timeline"
)

// timeline returns the timeline that a reader of the trace's file gets.
func (c *scriptedCluster) timeline(t *testing.T, nodes ...int) *timeline.Timeline {
	picture, err := TimelineOf(readTraceFile(c.merge(0, nodes...).Lines()))
	require.NoError(t, err)
	return picture
}

func captionsOf(picture *timeline.Timeline) (all []string) {
	for _, lane := range picture.Lanes {
		for _, row := range lane.Rows {
			for _, caption := range row.Captions {
				all = append(all, lane.Name+": "+caption.Text)
			}
		}
	}
	return all
}

func TestTimelineShowsAnOutageWithItsCause(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	c.loseQuorum()
	c.run(5 * time.Second)
	c.suffer(3, health.DiskFull, 4*time.Second)
	c.cut[1][3] = true
	c.run(3 * time.Second)
	require.Equal(t, []string{
		"cluster: no working leader for 6.5 s, from 10:09:10.0",
		"cluster: no quorum for 6.0 s, from 10:09:10.0",
		"node 1: leads at times, for 21.9 s in all, from 10:09:00.1 until the end",
		"node 1: down for 6.0 s, from 10:09:10.0",
		"node 1: unheard by node 3 for 3.0 s, from 10:09:25.5 until the end",
		"node 2: down for 6.0 s, from 10:09:10.0",
		"node 3: disk_full for 4.0 s, from 10:09:21.5 (critical: the disk is full: this node cannot write its log or vote)",
	}, captionsOf(c.timeline(t)))
}

func TestClusterLaneRepeatsOnlyTheLeadersCriticalConditions(t *testing.T) {
	c := newScriptedCluster()
	c.run(5 * time.Second)
	c.suffer(1, health.MachineStuck, 7*time.Second)
	c.suffer(2, health.DiskFull, 2*time.Second)
	c.suffer(1, health.Overloaded, 2*time.Second)

	cluster := c.timeline(t).Lanes[0]
	require.Len(t, cluster.Rows, 2)
	require.Equal(t, "machine_stuck at the leader for 7.0 s, from 10:09:05.0", cluster.Rows[1].Captions[0].Text)
}

func TestWaitForAVoteIsCriticalOnlyWhileItLasts(t *testing.T) {
	c := newScriptedCluster()
	c.run(5 * time.Second)
	c.suffer(2, health.AwaitingVote, 7*time.Second)
	row := c.timeline(t).Lanes[2].Rows[1]
	require.Equal(t, timeline.Warning, row.Bands[0].Kind)
	require.Equal(t, "waits for its vote for 7.0 s, from 10:09:05.0 until the end", row.Captions[0].Text)
	require.NotContains(t, c.accountText(), health.AwaitingVote)

	c.record(2, "note", `,"note":"says: this new disk will get the vote","condition":"awaiting_vote"`)
	c.run(5 * time.Second)
	require.Equal(t, timeline.Critical, c.timeline(t).Lanes[2].Rows[1].Bands[0].Kind)
	require.Contains(t, c.accountText(), health.AwaitingVote)
}

func TestConditionAboutAPeerIsInThatPeersLane(t *testing.T) {
	c := newScriptedCluster()
	c.record(1, "note", `,"note":"says: node 3 has lost log records","condition":"lost_records 3"`)
	c.run(5 * time.Second)
	captions := captionsOf(c.timeline(t))
	require.Len(t, captions, 2)
	require.Contains(t, captions[1], "node 3: lost_records according to its peers")
}

func TestConditionMayLastWhereNobodyRecordedIt(t *testing.T) {
	c := newScriptedCluster()
	c.run(5 * time.Second)
	c.report(2, "still says", health.AlarmNoSpace)
	c.run(5 * time.Second)
	c.note(2, "stops")
	c.pause(2, 4*time.Second)
	c.restart(2)
	c.report(2, "says", health.AlarmNoSpace)
	c.run(5 * time.Second)

	text := strings.Join(captionsOf(c.timeline(t, 2)), "\n")
	require.Contains(t, text, "cluster: alarm_nospace may last for 4.0 s")
	require.Contains(t, text, "for at least 10.0 s in all")
}

func TestPooledWarningIsNotDrawnAsCritical(t *testing.T) {
	c := newScriptedCluster()
	c.report(2, "says", health.CertificateExpiring)
	for _, name := range []health.Name{health.DiskFull, health.DiskStalled, health.Learner, health.MachineStuck} {
		c.suffer(2, name, 2*time.Second)
	}
	c.run(time.Minute)
	for _, row := range c.timeline(t).Lanes[2].Rows {
		for _, b := range row.Bands {
			require.Equal(t, b.To-b.From > 2000, b.Kind == timeline.Warning, b.Label)
		}
	}
}

func TestBriefFailoverHasABandInALongTrace(t *testing.T) {
	c := newScriptedCluster()
	c.run(5 * time.Minute)
	c.note(1, "stops")
	c.silent[1] = true
	c.now = c.now.Add(20 * time.Millisecond)
	c.elect(2)
	c.run(5 * time.Minute)

	picture := c.timeline(t)
	band := picture.Lanes[0].Rows[0].Bands[0]
	require.Equal(t, timeline.NoLeader, band.Kind)
	require.InDelta(t, 20, band.To-band.From, 1)
	require.Regexp(t, `(?m)^cluster +-+N-+$`, strings.Join(picture.Text(), "\n"))
}

func TestTimeWithoutARecordingIsUnknownButIdleTimeIsNot(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	c.idle(3 * time.Minute)
	c.run(10 * time.Second)
	require.Equal(t, []string{"node 1: leads for the whole period"}, captionsOf(c.timeline(t)))

	require.Equal(t, []string{
		"node 1: recording missing for the whole period",
		"node 1: seen to lead for the whole period",
	}, captionsOf(c.timeline(t, 2, 3)))

	c.withoutRecording(3, func() { c.run(20 * time.Second) })
	require.Contains(t, captionsOf(c.timeline(t)), "node 3: recording missing for 20.0 s, from 10:12:20.0 until the end")
}

func TestIdleLeaderIsNotShownToLeadAfterItsLastMark(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	c.idle(3 * time.Minute)
	for node := 1; node <= 3; node++ {
		c.restart(node)
	}
	c.elect(2)
	c.run(5 * time.Second)
	require.Subset(t, captionsOf(c.timeline(t)), []string{
		"cluster: state unknown for 60.0 s, from 10:11:10.0",
		"node 1: leads for 2 min 10 s, from 10:09:00.1",
		"node 1: down, from 10:12:10.0",
	})
	require.NotContains(t, c.timeline(t).Encode(), "seen to lead")
}

func TestTimelineHasNamesOfConditionsButNoDetails(t *testing.T) {
	c := newScriptedCluster()
	c.isOld[3] = true
	c.record(2, "note", `,"note":"says: cannot connect to db.example.com:2380","condition":"peer_refused 1-2"`)
	c.note(3, "says: cannot write /srv/secret")
	c.report(1, "says", health.AlarmNoSpace)
	c.run(5 * time.Second)

	picture := c.timeline(t)
	require.NotRegexp(t, "example|secret", picture.Encode())
	require.Subset(t, captionsOf(picture), []string{
		"cluster: alarm_nospace for the whole period (critical: alarm NOSPACE: writes are refused)",
		"node 2: peer_refused for the whole period (warning: a connection between two nodes is refused)",
		"node 3: its release records only some conditions",
		"node 3: a health condition may last for the whole period",
	})
}

func TestDenseBandsAreMergedWithTheirCount(t *testing.T) {
	const pauses = 500
	c := newScriptedCluster()
	for range pauses {
		c.run(time.Second)
		c.pause(1, 600*time.Millisecond)
	}
	c.run(time.Second)

	picture := c.timeline(t)
	counted := 0
	for _, b := range picture.Lanes[1].Rows[0].Bands {
		if b.Kind == timeline.Paused {
			counted += max(b.Count, 1)
		}
	}
	require.Equal(t, pauses, counted)
	require.Less(t, len(picture.Encode()), 16<<10)
}

func TestTimelineStaysSmallWithManyConditions(t *testing.T) {
	c := newScriptedCluster()
	for i := range 300 {
		c.suffer(1+i%3, health.Name(fmt.Sprint("condition_", i%100)), 2*time.Second)
	}
	picture := c.timeline(t)
	require.Less(t, len(picture.Encode()), 16<<10)
	require.Contains(t, strings.Join(captionsOf(picture), "\n"), "and 94 more")
}

func TestAbridgedTraceKeepsItsTimeline(t *testing.T) {
	c := newScriptedCluster()
	c.failOver()
	c.run(5 * time.Second)
	merged := c.merge(0)
	excerpt := Abridge(merged.Log, func([]byte) bool { return false })
	picture, err := TimelineOf(readTraceFile(excerpt.Lines))
	require.NoError(t, err)
	require.Equal(t, merged.Timeline, picture)
}
