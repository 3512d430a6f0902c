package scenario

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// findEvent returns the number of the first event whose line contains all of parts.
func findEvent(t *testing.T, r *Run, parts ...string) int {
	for i := range r.Log.Records {
		line := string(r.Log.AppendJSON(nil, i))
		all := true
		for _, p := range parts {
			all = all && strings.Contains(line, p)
		}
		if all {
			return i
		}
	}
	require.Fail(t, "no such event", "%v", parts)
	return -1
}

func TestUserActionIsRecordedAsAReplayableStatement(t *testing.T) {
	text := twoServers + "C1 sends m1\nC2 sends m2\nexpect S1 has executed m2"
	r := runToEnd(t, text)
	sent := findEvent(t, r, `"kind":"send"`, `"message":"request"`, `"from":"C2"`, `"to":"S1"`)
	id := r.Log.Records[sent].Message
	arrived := findEvent(t, r, `"kind":"deliver"`, `"from":"C2"`, `"to":"S1"`)
	require.Equal(t, "lose request #1 C2 -> S1", r.Statement(DeedLose, sent, id))
	require.Equal(t, "deliver request #1 C2 -> S1", r.Statement(DeedDeliver, sent, id))
	require.Equal(t, "delay request #1 C2 -> S1", r.Statement(DeedDelay, sent, id))
	require.Empty(t, r.Statement(DeedLose, sent-1, id), "it is not sent yet")
	require.Empty(t, r.Statement(DeedLose, arrived, id), "it has arrived")
	require.Empty(t, r.Statement(DeedLose, sent, 999))

	longer, err := Record(text, 0, r.Statement(DeedLose, sent, id), sent)
	require.NoError(t, err)
	require.Contains(t, longer, "\nat event ")
	branch := runToEnd(t, longer)
	require.Equal(t, string(r.AppendTrace(nil)[:200]), string(branch.AppendTrace(nil)[:200]))
	findEvent(t, branch, `"kind":"lose"`, `"from":"C2"`, `"to":"S1"`)
	require.False(t, branch.Verdict().Passed, "the expectation is about the end still")
}

func TestUserActionIsNotDelayedByWaitingSteps(t *testing.T) {
	text := twoServers + "C1 sends m1\nrun until C1 heard m1\nC2 sends m2\nrun until C2 heard m2\n"
	r := runToEnd(t, text)
	sent := findEvent(t, r, `"kind":"send"`, `"message":"request"`, `"from":"C1"`)
	longer, err := Record(text, 0, "crash S1", sent)
	require.NoError(t, err)
	crashed := findEvent(t, runToEnd(t, longer), `"kind":"crash"`)
	require.InDelta(t, sent+1, crashed, 1)
}

func TestUserActionsDependOnTheNodeState(t *testing.T) {
	r := runToEnd(t, oneServer+"C1 sends m1\nat 5ms pause S1\nat 20ms resume S1\n"+
		"at 50ms crash S1\nat 60ms restart S1")
	paused := findEvent(t, r, `"note":"pauses"`)
	down := findEvent(t, r, `"kind":"crash"`)
	end := len(r.Log.Records) - 1
	require.Equal(t, "pause S1", r.Statement(DeedPause, 0, 0))
	require.Empty(t, r.Statement(DeedResume, 0, 0))
	require.Equal(t, "resume S1", r.Statement(DeedResume, paused, 0))
	require.Empty(t, r.Statement(DeedPause, paused, 0))
	require.Empty(t, r.Statement(DeedCrash, down, 0))
	require.Equal(t, "restart S1", r.Statement(DeedRestart, down, 0))
	require.Equal(t, "crash S1", r.Statement(DeedCrash, end, 0))
	require.Equal(t, "S1 leads", r.Statement(DeedLead, end, 0))
	require.Empty(t, r.Statement(DeedCrash, end, 77))
}

func TestBecomeLeaderActionIsOfferedOnlyForProposers(t *testing.T) {
	header := "protocol paxos\nproposers P\nacceptors A B P\nlearners L B\nclients C\n"
	description := string(beginRun(t, header+"P proposes x\n").AppendDescription(nil))
	for node, leads := range map[string]bool{"P": true, "A": false, "B": false, "L": false,
		"C": false} {
		require.Regexp(t, fmt.Sprintf(`{"name":"%s","roles":\[[^]]*\],"leads":%t}`, node, leads),
			description)
	}
	servers := beginRun(t, "protocol multi-paxos\nservers S1 S2 S3\nclients C1\nC1 sends m1\n")
	require.Contains(t, string(servers.AppendDescription(nil)),
		`{"name":"S3","roles":["server"],"leads":true}`)
}

func TestDiskAndClockActionsAreRecordedAsStatements(t *testing.T) {
	r := runToEnd(t,
		paxosHeader+"disk A1 sync 5ms\nP1 proposes red\nrun\ndisk A2 backup\ncrash A1\n")
	last := len(r.Log.Records) - 1
	for d, want := range map[Deed]string{DeedStall: "disk A1 sync never", DeedLie: "disk A1 lies",
		DeedCorrupt: "disk A1 corrupts all", DeedBehave: "disk A1 behaves",
		DeedBackup: "disk A1 backup", DeedHasten: "clock A1 rate 110%",
		DeedJump: "clock A1 jumps 50ms"} {
		statement := r.Statement(d, 3, 2)
		require.Equal(t, want, statement)
		longer, err := Record(paxosHeader+"P1 proposes red", 0, statement, 3)
		require.NoError(t, err)
		runToEnd(t, longer)
	}
	require.Empty(t, r.Statement(DeedRestore, last, 2), "there is no backup")
	require.Empty(t, r.Statement(DeedRestore, 3, 3), "there is none yet")
	require.Equal(t, "restart A2 from backup", r.Statement(DeedRestore, last, 3))
	require.Empty(t, r.Statement(DeedKill, last, 2), "it is down")
	require.Equal(t, "crash A2 keeping all", r.Statement(DeedKill, last, 3))
}
