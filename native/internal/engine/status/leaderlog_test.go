package status

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

func TestLeaderChangesAreLoggedWithARateLimit(t *testing.T) {
	var out bytes.Buffer
	log := slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelWarn}))
	var l leaderChangeLogger
	now, round := paxos.Time(0), uint64(0)
	cause := "voters are down"
	// see reports a leader twice a second, as a node does, and returns the log output.
	see := func(leader paxos.NodeID, lasts time.Duration) string {
		out.Reset()
		round++
		for end := now + paxos.Time(lasts); now < end; now += paxos.Time(time.Second / 2) {
			l.update(log, now, leader, round, func() string { return cause })
		}
		return out.String()
	}
	require.Empty(t, see(paxos.NoNode, time.Second), "an election")
	require.Contains(t, see(1, time.Hour), `level=INFO msg="node 1 leads" round=2`)
	require.Empty(t, see(paxos.NoNode, 2*time.Second))
	require.Equal(t, 1, strings.Count(see(3, time.Hour), `msg="node 3 leads"`))
	require.Empty(t, see(paxos.NoNode, 9*time.Second))
	lost := see(paxos.NoNode, time.Hour)
	require.Equal(t, 1, strings.Count(lost, "\n"), lost)
	require.Contains(t, lost, `level=WARN msg="no leader is known: voters are down"`)
	cause = "files are damaged"
	require.Equal(t, 1, strings.Count(see(paxos.NoNode, time.Hour), cause), "the cause has changed")
	require.Contains(t, see(3, time.Hour), "node 3 leads", "logged after a warning")

	lines := 0
	for i := range 3600 {
		lines += strings.Count(see(paxos.NodeID(1+i%3), time.Second), "\n")
	}
	require.Less(t, lines, 80)
	require.Greater(t, lines, 50)
	require.Contains(t, see(2, 2*time.Minute), "node 2 leads", "the final leader is logged")
}
