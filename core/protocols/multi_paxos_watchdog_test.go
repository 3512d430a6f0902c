package protocols_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

// watchedCluster has the timeouts of a real node. Further options can follow it.
const watchedCluster = `servers S1..S3
clients C1
machine kv
network delay 1ms
timeout 1s..1500ms
protocol multi-paxos beat=100ms reads=index watchdog=on`

// doubtsIn runs a scenario, and lists the doubts that its trace reports.
func doubtsIn(t *testing.T, text string) (doubts []string) {
	t.Helper()
	run, err := scenario.First(mustParse(t, "watchdog", text), scenario.Choice{})
	require.NoError(t, err)
	log := run.Log
	for _, r := range log.Records {
		if r.Kind == trace.Note && log.Names.Text(r.Note) == trace.Doubts {
			doubts = append(doubts, log.Nodes[r.Node]+" doubts "+log.Nodes[r.To])
		}
	}
	return doubts
}

func TestWaitingRequestMakesFollowersGiveUpOnASilentLeader(t *testing.T) {
	for _, options := range []string{"", " batch=2ms"} {
		for _, request := range []string{"put(k,v)", "get(k)"} {
			text := watchedCluster + options + "\nS1 leads\nat 250ms pause S1\nC1 sends " +
				request + " to S2\nuntil 450ms\n"
			require.Equal(t, []string{"S2 doubts S1", "S3 doubts S1"}, doubtsIn(t, text), text)
			requireMet(t, text+"expect S2 leads\n")
		}
	}
}

func TestFinishedRequestsCauseNoDoubt(t *testing.T) {
	require.Empty(t, doubtsIn(t, watchedCluster+`
S1 leads
at 100ms C1 sends put(k,v) get(k) to S2
at 250ms pause S1
until 900ms
`))
}

func TestLostReadDoesNotWaitForever(t *testing.T) {
	require.Empty(t, doubtsIn(t, watchedCluster+`
S1 leads
lose forward S2 -> S1
at 100ms C1 sends get(k) to S2
at 1200ms pause S1
until 1900ms
`))
}

func TestPausedFollowerDoesNotBlameItsLeader(t *testing.T) {
	// The client's second request is queued ahead of the leader's messages, and the watchdog's
	// deadline comes before the follower's next heartbeat.
	for pause := 100; pause < 1300; pause += 35 {
		text := watchedCluster + fmt.Sprintf(`
S1 leads
at 220ms C1 sends put(k,1) to S2
at 221500us pause S2
hold every accept S1 -> S2 until 230ms
C1 resends to S2
after %dms resume S2
until 2s
`, pause)
		require.Empty(t, doubtsIn(t, text), text)
	}
}

func TestFollowersOwnPauseIsNotPartOfTheLeadersSilence(t *testing.T) {
	text := watchedCluster + `
S1 leads
at 250ms pause S1
C1 sends put(k,1) to S2
at 260ms pause S2
at 600ms resume S2
`
	require.Empty(t, doubtsIn(t, text+"until 700ms\n"))
	require.Contains(t, doubtsIn(t, text+"until 1100ms\n"), "S2 doubts S1")
}

func TestScenarioCanMakeFollowersDoubtTheirLeader(t *testing.T) {
	text := `protocol multi-paxos
servers S1..S3
timeout 5s
S1 leads
at 100ms pause S1
try S2 suspects S3 of silence
S2 S3 suspects S1 of silence
until 300ms
`
	require.Equal(t, []string{"S2 doubts S1", "S3 doubts S1"}, doubtsIn(t, text))
	requireMet(t, text+"expect S2 leads\n")
}

func TestWatchdogIsRefusedWithOlderRules(t *testing.T) {
	file, err := scenario.Parse("watchdog", watchedCluster+" rules=1\n", scenario.Known())
	if err == nil {
		_, err = scenario.RunFile(file, scenario.Choice{})
	}
	require.ErrorContains(t, err, "rules=2")
}
