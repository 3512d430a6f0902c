package main

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// commandCount is large enough that rare events, such as elections, heartbeats and compactions, do
// not affect the average. A run still takes only a fraction of a second.
const commandCount = 20 * commandsPerSample

// messagesPerCommand returns the number of messages per command after a warm-up.
func messagesPerCommand(c cluster, s workload) float64 {
	s.commitCommands(c, commandsPerSample)
	sent := c.messagesSent()
	s.commitCommands(c, commandCount)
	return float64(c.messagesSent()-sent) / commandCount
}

func TestEtcdRaftSendsEightMessagesPerCommandOnThreeNodes(t *testing.T) {
	require.InDelta(t, 8, messagesPerCommand(newEtcdCluster(3), workloads[0]), 0.01)
	require.InDelta(t, 8, messagesPerCommand(newEtcdCluster(3), workloads[1]), 0.01)
}

func TestCoreSendsSixMessagesPerCommandOrTwoWhenPipelined(t *testing.T) {
	require.InDelta(t, 6, messagesPerCommand(newPaxosCluster(3), workloads[0]), 0.05)
	require.LessOrEqual(t, messagesPerCommand(newPaxosCluster(3), workloads[1]), 2.0)
}

func TestCoreAllocatesNothingPerCommand(t *testing.T) {
	for _, size := range []int{3, 5} {
		c := newPaxosCluster(size)
		for _, s := range workloads {
			s.commitCommands(c, commandsPerSample)
			require.Zero(t, testing.AllocsPerRun(10, func() {
				s.commitCommands(c, commandsPerSample)
			}),
				"%d nodes, %s", size, s.name)
		}
	}
}

func TestEveryClusterAppliesEveryCommandOnce(t *testing.T) {
	for _, c := range newClusters(5) {
		for _, s := range workloads {
			before := c.appliedByAll()
			s.commitCommands(c, 1000)
			require.Equal(t, before+1000, c.appliedByAll(), s.name)
			require.Equal(t, before+1000, c.leaderApplied(), s.name)
		}
	}
}

func TestReportHasALineForEachWorkloadAndClusterSize(t *testing.T) {
	var out bytes.Buffer
	measureAndReport(&out, 1, time.Millisecond)
	require.Equal(t, 2+2*len(workloads), strings.Count(out.String(), "\n"))
}
