package flight

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// command lets the leader propose a command, and execute it after the given time.
func (c *scriptedCluster) command(took time.Duration) {
	c.slot++
	c.record(c.leader, "send", `,"to":"3","message":"accept"%s,"slot":%d`, c.ballot(), c.slot)
	c.run(took)
	c.record(c.leader, "chosen", `,"slot":%d`, c.slot)
}

func (c *scriptedCluster) commands(count int, took time.Duration) {
	for range count {
		c.command(took)
		c.run(100 * time.Millisecond)
	}
}

func TestAccountSaysHowSlowCommandsWere(t *testing.T) {
	c := newScriptedCluster()
	c.commands(10, 0)
	c.commands(5, 500*time.Millisecond)
	c.commands(2, 0)
	c.commands(1, 1700*time.Millisecond)
	c.commands(10, 0)
	require.Equal(t, []string{
		"10:09:01.0  For 4.9 s, commands are slow to be chosen and executed: " +
			"6 of the 8 that were recorded typically take 0.5 s, and up to 1.7 s.",
		"At the end of the trace, node 1 leads.",
	}, c.account(0)[1:])
	require.Contains(t, c.accountText(1), "6 of the 8", "the leader's recording is enough")
}

func TestCommandsThatAreSlowForTheWholeTraceAreReported(t *testing.T) {
	c := newScriptedCluster()
	c.commands(10, 500*time.Millisecond)
	require.Contains(t, c.accountText(), "10 of the 10")
}

func TestRecurringStallIsReported(t *testing.T) {
	c := newScriptedCluster()
	for range 5 {
		c.commands(70, 0)
		c.commands(1, 2500*time.Millisecond)
	}
	require.Contains(t, c.accountText(), "Now and then during 40.9 s, commands are slow to be chosen and executed: 5 of the")
	require.Len(t, c.timeline(t).Lanes[0].Rows[1].Bands, 5)
}

func TestOneSlowCommandIsNoIncident(t *testing.T) {
	c := newScriptedCluster()
	c.commands(10, 0)
	c.commands(1, 3*time.Second)
	c.commands(10, 0)
	require.Equal(t, []string{uneventfulEnd}, c.account(0)[1:])
}

func TestDistanceIsNotSlowness(t *testing.T) {
	c := newScriptedCluster()
	c.delay = 150 * time.Millisecond
	c.commands(30, 400*time.Millisecond)
	require.NotContains(t, c.accountText(), "commands are slow")
	require.NotContains(t, c.accountText(1), "commands are slow")

	c.commands(5, time.Second)
	require.Contains(t, c.accountText(), "5 of the 5")
}
