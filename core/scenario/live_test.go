package scenario

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario/internal/syntax"
)

const busyScenario = `protocol multi-paxos
servers S1 S2 S3
clients C1 C2
machine kv
retry 300ms next
until 5s
C1 sends put(x,1) put(y,2) to leader every 100ms
`

func TestPeriodicSendCyclesThroughItsCommands(t *testing.T) {
	r := runToEnd(t, busyScenario)
	require.True(t, r.Verdict().Passed)
	require.Greater(t, len(r.issuedCommands), 20)
	for i, c := range r.issuedCommands {
		require.Equal(t, []string{"put(x,1)", "put(y,2)"}[i%2], c.text)
	}
}

func TestPeriodicSendWaitsForEachReply(t *testing.T) {
	text := strings.Replace(busyScenario, "leader", "S1", 1) + "crash S2 S3\n"
	require.Len(t, runToEnd(t, text).issuedCommands, 1)
	require.Greater(t, len(runToEnd(t, text+"at 3s restart S2\n").issuedCommands), 3)
}

func TestPeriodicSendNeedsATimedScheduleAndAnInterval(t *testing.T) {
	byHand := "protocol multi-paxos\nservers S1\nclients C1\nschedule by-hand\n"
	require.Contains(t, runError(t, byHand+"C1 sends m1 to S1 every 1s\n"),
		"needs a timed schedule")
	_, err := Parse("", strings.Replace(busyScenario, "100ms", "0ms", 1), Known())
	require.ErrorContains(t, err, "must be positive")
}

func TestSendStepWithoutARecipientDoesNotRepeat(t *testing.T) {
	r := runToEnd(t, "protocol single-server\nservers S1\nclients C1\nC1 sends m1 every 5s\n")
	require.Len(t, r.issuedCommands, 3)
}

// lastStep returns the last statement of a text.
func lastStep(t *testing.T, text string) *Step {
	body := beginRun(t, text).Scenario.Body
	return body[len(body)-1].(*Step)
}

func TestLiveRunMatchesAReplayOfItsScenario(t *testing.T) {
	// `S1 leads` is due at the same time as the first command of the repeating send in busy.
	text := busyScenario + "S1 leads\n"
	live := beginRun(t, text)
	for _, line := range []string{
		"at 100ms C2 sends put(z,3) to S1",
		"at 700ms crash leader",
		"at 700ms C2 sends get(z) to S2",
		"at 1500ms restart S1",
		"at 2001ms hold every accept until 2500ms",
		"at 3s cut S1 <-> S2 S3",
	} {
		text += line + "\n"
		step := lastStep(t, text)
		require.False(t, live.AdvanceTo(step.When.Time-33*Millisecond))
		require.False(t, live.AdvanceTo(step.When.Time))
		require.NoError(t, live.Append(step))
	}
	require.NoError(t, live.Finish())
	whole := runToEnd(t, text)
	require.Equal(t, whole.Log.Hash(), live.Log.Hash())
	require.Equal(t, whole.evalCost, live.evalCost)
}

func TestRunningScenarioRefusesAStepScheduledInThePast(t *testing.T) {
	live := beginRun(t, busyScenario)
	live.AdvanceTo(syntax.Second)
	require.Error(t, live.Append(lastStep(t, busyScenario+"at 999ms crash S1\n")))
	require.Error(t, live.Append(lastStep(t, busyScenario+"crash S1\n")))
}
