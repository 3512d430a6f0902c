package flight

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/flight/events"
)

// These tests check that an account claims nothing about the time that the recordings leave out.

func (c *scriptedCluster) accountText(nodes ...int) string {
	return strings.Join(c.account(0, nodes...), "\n")
}

// withoutRecording runs a step, and then discards what it has added to a node's recording.
func (c *scriptedCluster) withoutRecording(node int, step func()) {
	kept := slices.Clone(c.recordings[node].Events)
	step()
	c.recordings[node].Events = kept
}

func TestTermEndsAlthoughTheRecorderDroppedItsEnd(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	c.withoutRecording(1, func() {
		c.run(time.Second)
		c.leader = 0
		c.run(time.Second)
	})
	c.run(2 * time.Second)
	c.note(1, "stops")
	c.silent[1] = true
	c.run(3 * time.Second)
	require.Contains(t, c.accountText(), "Node 1 shuts down.")
}

func TestRestartedNodeIsNotCalledTheLeader(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	c.withoutRecording(2, func() {
		c.elect(2)
		c.run(100 * time.Millisecond)
	})
	c.now = c.now.Add(50 * time.Millisecond)
	c.restart(2)
	c.run(200 * time.Millisecond)
	c.note(2, "stops")
	c.silent[2] = true
	c.run(3 * time.Second)
	require.Contains(t, c.accountText(), "Node 2 shuts down.")
}

func TestJoiningNodeKnowsNothingOfTheEarlierVoters(t *testing.T) {
	c := newScriptedCluster()
	c.silent[2] = true
	c.leader = 0
	c.note(3, "starts")
	c.run(2 * time.Second)
	c.isolate(3, true)
	c.run(3 * time.Second)
	c.isolate(3, false)
	c.configure(3, 4, "1 3", "")
	c.leader = 1
	c.record(3, "promise", "%s", c.ballot())
	c.run(5 * time.Second)

	text := c.accountText(3)
	require.Contains(t, text, "Node 3 starts without any data, as on a new disk.")
	require.NotContains(t, text, "no quorum")
	require.NotContains(t, text, "without a working leader")
}

func TestOutageMayEndInTheUnwrittenEventsOfAKilledLeader(t *testing.T) {
	c := newScriptedCluster()
	c.configure(1, 1, "1 2 3", ", as before")
	c.run(10 * time.Second)
	c.cut[2][1] = true
	c.cut[3][1] = true
	c.run(3 * time.Second)
	c.withoutRecording(1, func() { c.run(300 * time.Millisecond) })
	c.silent[1] = true
	c.recordings[1].Dead = true
	c.run(time.Second)
	c.elect(3)
	c.run(3 * time.Second)
	require.Contains(t, c.accountText(), "Node 3 leads, after up to 4.3 s without a working leader.")
}

func TestKilledNodeThatHadSteppedDownIsNotCalledTheLeader(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	c.leader = 0
	c.withoutRecording(1, func() { c.run(400 * time.Millisecond) })
	c.silent[1] = true
	c.recordings[1].Dead = true
	c.run(3 * time.Second)
	require.Contains(t, c.accountText(), "Node 1 falls silent without recording a shutdown")
}

func TestLateMessageOfAProcessThatRecordedNoneIsNotAnotherRestart(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	c.restart(2)
	c.withoutRecording(2, func() { c.run(time.Second) })
	lateID := 2<<28 | (c.sends[2] + 1)
	c.now = c.now.Add(50 * time.Millisecond)
	c.restart(2)
	c.run(time.Second)
	require.Equal(t, 1, strings.Count(c.accountText(), "as if killed"), c.accountText())

	c.now = c.now.Add(50 * time.Millisecond)
	c.record(3, "deliver", `,"id":%d,"from":"2","to":"3","message":"beat"`, lateID)
	c.now = c.now.Add(10 * time.Millisecond)
	c.note(3, "installs a snapshot")
	require.Equal(t, 1, strings.Count(c.accountText(), "as if killed"), c.accountText())
}

func TestLateMessageOfAnEarlierProcessIsNotAnotherRestart(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	lateID := 2<<28 | (c.sends[2] + 1)
	c.restart(2)
	c.run(time.Second)
	c.now = c.now.Add(50 * time.Millisecond)
	c.record(3, "deliver", `,"id":%d,"from":"2","to":"3","message":"beat"`, lateID)
	c.now = c.now.Add(10 * time.Millisecond)
	c.note(3, "installs a snapshot")
	require.Equal(t, 1, strings.Count(c.accountText(), "as if killed"))
}

func TestAccountSaysThatARecordingBeginsWithANewDisk(t *testing.T) {
	c := newScriptedCluster()
	c.withoutRecording(2, func() { c.run(10 * time.Second) })
	c.silent[2] = true
	c.run(4 * time.Second)
	c.silent[2] = false
	c.note(2, "starts")
	c.run(4 * time.Second)
	require.Contains(t, c.accountText(), "The recording of node 2 begins with its new disk")
}

func TestMessageThatWaitedForAStalledPeerDoesNotDateADeath(t *testing.T) {
	c := newScriptedCluster()
	c.silent[3] = true
	c.run(10 * time.Second)
	c.silent[1] = true
	c.recordings[1].Dead = true
	c.now = c.now.Add(450 * time.Millisecond)
	c.record(2, "deliver", `,"id":%d,"from":"1","to":"2","message":"beat"%s`,
		1<<28|(c.sends[1]+1), c.ballot())
	c.run(3 * time.Second)
	require.Contains(t, c.accountText(1, 2), "10:09:10.0  Node 1, the leader, falls silent")
}

func TestRestartedLeaderDoesNotLeadAtTheEndOfTheTrace(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	c.now = c.now.Add(50 * time.Millisecond)
	c.restart(1)
	c.run(300 * time.Millisecond)
	require.NotContains(t, c.accountText(), "node 1 leads")
}

func TestSharedLineDoesNotPutADeathBeforeItsStart(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	c.note(3, "stops")
	c.silent[3] = true
	c.run(5 * time.Second)
	c.silent[2] = true
	c.run(100 * time.Millisecond)
	c.restart(3)
	c.run(200 * time.Millisecond)
	c.silent[3] = true
	c.recordings[2].Dead = true
	c.recordings[3].Dead = true
	c.run(5 * time.Second)
	require.Regexp(t, `Node 2 falls silent.*\n.*Node 3 starts again.*\n.*Node 3 falls silent`,
		c.accountText())
}

func TestStaleHeartbeatDoesNotProlongATermThatAnotherNodeSawEnd(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	c.silent[1] = true
	c.run(time.Second)
	c.elect(3)
	stale := c.ballot()
	c.run(time.Second)
	c.leader = 0
	c.run(time.Second)
	c.silent[3] = true
	c.run(3 * time.Second)
	c.silent[1] = false
	c.record(1, "note", `,"value":"6s","note":"wakes after a gap of"`)
	c.record(1, "deliver", `,"id":5,"from":"3","to":"1","message":"beat"%s`, stale)
	c.run(3 * time.Second)
	require.Contains(t, c.accountText(1, 2), "Node 3 falls silent")
}

func TestPauseOfAShortProcessDoesNotHideACut(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	c.isolate(2, true)
	c.run(3 * time.Second)
	c.isolate(2, false)
	c.run(5 * time.Second)

	// This process sends three rounds of heartbeats, and is paused before the last.
	c.restart(3)
	c.run(200 * time.Millisecond)
	c.silent[3] = true
	c.run(2 * time.Second)
	c.silent[3] = false
	c.run(100 * time.Millisecond)
	c.restart(3)
	c.run(5 * time.Second)
	require.Contains(t, c.accountText(), "Node 2 keeps running, but loses contact with nodes 1 (the leader) and 3")
}

func TestIdleProcessIsNotProlongedByAnUnrecordedSuccessor(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	c.note(3, "is idle")
	c.withoutRecording(3, func() {
		c.run(5 * time.Second)
		c.restart(3) // on another disk
		c.run(20 * time.Second)
	})
	c.restart(3)
	c.run(5 * time.Second)
	require.Regexp(t, `10:09:15.0  Node 3 falls silent`, c.accountText())
}

func TestSilentWitnessIsNotAMissingRecording(t *testing.T) {
	for field, want := range map[string]bool{``: true, `,"witnesses":"3"`: false} {
		c := newScriptedCluster()
		c.silent[3] = true
		c.record(1, "configure", `,"ballot":1,"value":"1 2 3","note":"quorums 2/2, as before"%s`, field)
		c.run(10 * time.Second)
		text := c.accountText(1, 2)
		require.Contains(t, text, "Node 3 is already silent")
		require.Equal(t, want, strings.Contains(text, "The recording of node 3 is missing"), text)
	}
}

func TestRepeatedConfigurationDoesNotMakeTheVotersUnknown(t *testing.T) {
	c := newScriptedCluster()
	c.record(2, "restart", "")
	c.configure(2, 3, "1 2 3", ", as before")
	c.run(5 * time.Second)
	c.silent[1] = true
	c.run(3 * time.Second)
	c.elect(3)
	c.run(3 * time.Second)
	c.configure(2, 3, "1 2 3", ", as before")
	require.Contains(t, c.accountText(2, 3), "without a working leader")
}

func TestMessageThatIsReadAfterTheConnectionClosedDoesNotDateADeath(t *testing.T) {
	c := newScriptedCluster()
	c.run(10 * time.Second)
	c.silent[1] = true
	c.recordings[1].Dead = true
	c.now = c.now.Add(50 * time.Millisecond)
	c.record(3, "note", `,"to":"1","value":%q,"note":"suspects"`, events.ConnectionClosed)
	c.now = c.now.Add(150 * time.Millisecond)
	c.record(2, "deliver", `,"id":%d,"from":"1","to":"2","message":"beat"%s`,
		1<<28|(c.sends[1]+1), c.ballot())
	c.run(3 * time.Second)
	require.Contains(t, c.accountText(), "10:09:10.0  Node 1, the leader, falls silent")
}
