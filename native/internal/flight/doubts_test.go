package flight

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// doubt lets some followers record that they have given up on node 1.
func (c *scriptedCluster) doubt(followers ...int) {
	for _, node := range followers {
		c.record(node, "note", `,"to":"1","value":%q,"note":"suspects"`,
			c.now.Sub(c.lastHeard[1][node]).String())
	}
}

// hiccup pauses node 1, until both followers doubt it after 0.2 s.
func hiccup() *scriptedCluster {
	c := newObservedCluster()
	c.silent[1] = true
	c.run(200 * time.Millisecond)
	c.doubt(2, 3)
	c.now = c.now.Add(5 * time.Millisecond)
	return c
}

func TestBriefPauseThatCausesAnElectionIsExplained(t *testing.T) {
	c := hiccup()
	c.elect(2)
	c.silent[1] = false
	c.run(5 * time.Second)

	require.Equal(t, []string{
		"10:09:05.2  Node 2 leads, after 0.2 s without a working leader. It replaces node 1, which had been silent for 0.2 s.",
		"At the end of the trace, node 2 leads.",
	}, c.account(0)[1:])
	require.Subset(t, captionsOf(c.timeline(t)), []string{
		"cluster: no working leader for 0.2 s, from 10:09:05.0",
		"node 1: replaced as the leader, after being silent for 0.2 s, from 10:09:05.0",
	})
}

func TestDoubtThatDeposesNobodyLeavesNoLineOrBand(t *testing.T) {
	c := hiccup()
	c.silent[1] = false
	c.run(5 * time.Second)
	require.Equal(t, []string{uneventfulEnd}, c.account(0)[1:])
	require.Equal(t, []string{"node 1: leads for 10.1 s, from 10:09:00.1 until the end"}, captionsOf(c.timeline(t)))

	c.elect(2)
	c.run(time.Second)
	require.NotContains(t, c.accountText(), "silent")
}

func TestDoubtAcrossOneBrokenLinkDoesNotExplainALaterElection(t *testing.T) {
	for _, recorded := range [][]int{{1, 2, 3}, {3}} {
		t.Run(strconv.Itoa(len(recorded))+" recordings", func(t *testing.T) {
			c := newObservedCluster()
			c.cut[1][3] = true
			c.run(200 * time.Millisecond)
			c.doubt(3)
			c.run(200 * time.Millisecond)
			c.kill(1)
			c.now = c.now.Add(150 * time.Millisecond)
			c.elect(3)
			c.run(2 * time.Second)
			require.NotContains(t, c.accountText(recorded...), "had been silent")
		})
	}
}

func TestSilenceEndsWithAMessageThatWasNotSampled(t *testing.T) {
	c := hiccup()
	c.now = c.now.Add(80 * time.Millisecond)
	c.record(2, "note", `,"to":"1","note":"trusts"`)
	c.now = c.now.Add(200 * time.Millisecond)
	c.elect(2)
	c.silent[1] = false
	c.run(5 * time.Second)
	require.Contains(t, c.accountText(), "which had been silent for 0.3 s")
}
