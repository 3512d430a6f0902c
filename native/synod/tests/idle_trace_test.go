package tests

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/synod/internal/admin"
)

func TestLeaderThatDiesWhileIdleIsDatedByTheSurvivors(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	put(t, c.client(c.leader()), "key", "value")

	// A quiet recorder's files end in a mark. Waiting for it at all nodes takes ten seconds.
	c.eventually("all recorders are quiet", func() bool {
		for n := 1; n <= clusterSize; n++ {
			r, err := admin.ReadFlightDir(c.dataDir(n))
			if err != nil || !bytes.HasSuffix(r.Events, []byte(`"note":"is idle"}`+"\n")) {
				return false
			}
		}
		return true
	})
	time.Sleep(3 * time.Second) // so that the last mark would give the wrong time

	killed := c.leader()
	other := killed%clusterSize + 1
	before := time.Now()
	c.kill(killed)
	after := time.Now()
	put(t, c.client(other), "key", "value")

	var r admin.TraceReport
	death := -1
	c.eventually("the account reports the death", func() bool {
		r, _ = runTrace(t, 0, "--endpoint="+c.addrs[other-1].client, c.dataDir(killed))
		death = slices.IndexFunc(r.Account, func(line flight.Line) bool {
			return strings.Contains(line.Text, "as if killed")
		})
		return death >= 0
	})
	require.Contains(t, r.Account[death].Text, fmt.Sprint("Node ", killed))

	var clocks []string
	for at := before.Add(-2 * time.Second); at.Before(after.Add(2 * time.Second)); at = at.Add(time.Second) {
		clocks = append(clocks, at.UTC().Format(time.TimeOnly))
	}
	require.Regexp(t, strings.Join(clocks, "|"), r.Account[death].Clock)

	for _, n := range r.Nodes {
		outputOf(t, "", "replay", n.Inputs)
	}
}

func TestNodeOnANewDiskLogsTheRoundOfItsLeader(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	put(t, c.client(c.leader()), "key", "value")
	c.kill(3)
	require.NoError(t, os.RemoveAll(c.dataDir(3)))
	c.start(3)

	leaderLine := regexp.MustCompile(`node \d leads.* round=(\d+)`)
	var round string
	c.eventually("node 3 names a leader", func() bool {
		if match := leaderLine.FindStringSubmatch(c.nodes[2].log.String()); match != nil {
			round = match[1]
		}
		return round != ""
	})
	require.NotEqual(t, "0", round)
}
