package node

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/flight/account"
	"github.com/synodlab/synod/native/internal/flight/events"
	"github.com/synodlab/synod/native/internal/health"
)

// lineAbout returns the line of a node's unshortened account that names a condition, or "".
func lineAbout(n *Node, name health.Name) string {
	recording := n.engine.WrittenFlightRecording()
	history, _ := flight.Reconstruct([]*flight.Recording{&recording})
	lines := history.Account(0, math.MaxInt32)
	i := slices.IndexFunc(lines, func(line account.Line) bool {
		return strings.Contains(line.Text, "("+string(name)+")")
	})
	if i < 0 {
		return ""
	}
	return lines[i].Text
}

func TestEveryRecordedConditionReachesTheAccountWithItsEnd(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.startAll()
	n := c.nodes[c.leader()]

	var all health.Set
	for _, k := range health.Table {
		all.AddIf(k.Scope != health.OfAssessment, k.Name)
	}
	added := all
	remove := n.engine.AddConditions(func(set *health.Set) { set.Add(added...) })
	c.eventually("the onset", func() bool { return lineAbout(n, health.AlarmNoSpace) != "" })
	require.Contains(t, lineAbout(n, health.AlarmNoSpace), "it lasts")

	time.Sleep(2 * time.Second) // the account omits a brief condition
	remove()
	c.eventually("the end", func() bool {
		return !strings.Contains(lineAbout(n, health.AlarmNoSpace), "it lasts")
	})

	// The account leaves this one out here, because not_bootstrapped explains it.
	require.Contains(t, string(n.engine.WrittenFlightRecording().Events), `"condition":"no_leader"`)
	all = slices.DeleteFunc(slices.Clone(all), func(c health.Condition) bool { return c.Name == health.NoLeader })

	var unrecorded []health.Name
	for _, condition := range all {
		if line := lineAbout(n, condition.Name); line == "" {
			unrecorded = append(unrecorded, condition.Name)
		} else {
			require.Regexp(t, `^Node 1 reports “.*\) for \d+\.\d s\.$`, line)
		}
	}
	require.ElementsMatch(t, []health.Name{
		health.NotReady, health.Starting, health.CatchingUp, health.LoopStalled,
		health.DiskReplaced, health.MembershipChanging,
		health.AwaitingVote, // once it has ended, the account tells it as a step of the recovery
	}, unrecorded)
}

func TestNodeWithoutAClusterRecordsWhatItWaitsFor(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.start(1)
	c.eventually("the condition", func() bool { return lineAbout(c.nodes[1], health.NotBootstrapped) != "" })
}

func TestLastingWarningLetsTheRecorderFallQuiet(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.startAll()
	n := c.nodes[1]

	var detail atomic.Int64
	n.engine.AddConditions(func(set *health.Set) {
		set.Add(health.DiskNearlyFull.Saying("the disk has %d bytes left", detail.Add(1)))
	})
	var lines []byte
	c.eventually("an idle mark", func() bool {
		lines = n.engine.WrittenFlightRecording().Events
		return bytes.HasSuffix(lines, []byte(`"note":"is idle"}`+"\n"))
	})

	count := func(prefix string) int { return bytes.Count(lines, []byte(`"note":"`+prefix+"the disk has ")) }
	require.Equal(t, 1, count(events.Says), "%s", lines)
	require.Zero(t, count(events.NoLongerSays), "%s", lines)
	// Each file repeats the lasting conditions once. The warning may begin before or after that.
	require.LessOrEqual(t, count(events.StillSays), 1, "%s", lines)
}
