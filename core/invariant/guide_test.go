package invariant_test

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

// askForALostVote makes the learner ask node 0 for slot 1. That node's log ends with a vote that
// lost, and its record of the chosen entry waits for a stalled disk.
func askForALostVote(t *testing.T, m mistake) *network {
	n := newNetwork(t, "ours", m)
	n.cutOff = 1 << learner
	n.run(3)
	n.elect(0)
	n.cutOff = 1<<0 | 1<<learner
	n.propose("lost")
	n.run(100)
	n.propose("chosen")
	n.run(5)

	n.drivers[0].diskStalled = true
	n.cutOff = 1 << learner
	n.run(20)
	for range 2 * driverLimits.Window { // slot 1 leaves the memory of node 0
		n.propose("later")
		n.run(5)
	}
	require.Equal(t, "chosen", n.drivers[0].state[0])

	n.cutOff = 1<<1 | 1<<2
	n.run(50)
	return n
}

func TestDriverSuppliesFromItsLogOnlyAfterTheQueuedRecords(t *testing.T) {
	n := askForALostVote(t, noMistake)
	require.NotEmpty(t, n.drivers[0].supplies)
	require.Empty(t, n.drivers[learner].state)

	n.drivers[0].diskStalled = false
	n.run(100)
	require.Positive(t, n.suppliedFromLog)
	require.Equal(t, n.drivers[1].state, n.drivers[learner].state)
	require.Empty(t, n.checker.Violation())
}

func TestCheckerReportsADriverThatSuppliesALostVote(t *testing.T) {
	n := askForALostVote(t, suppliesTooEarly)
	require.Equal(t, "lost", n.drivers[learner].state[0])
	require.Regexp(t, `^node 0 sends .* in slot 1 \(invariant "chosen"\)$`, n.checker.Violation())
}

// runWithFaults runs a cluster under random faults, beside another cluster whose packets sometimes
// reach it. It returns early if the nodes diverge.
func runWithFaults(t *testing.T, seed uint64, m mistake) *network {
	other := newNetwork(t, "other", noMistake)
	n := newNetwork(t, "ours", m)
	n.random = rand.New(rand.NewPCG(seed, 0))
	other.leaksTo = n
	for step := range 600 {
		other.propose(foreignCommand)
		other.run(1)
		n.injectFault()
		n.propose(strconv.Itoa(step))
		n.run(1)
		if n.diverged() {
			return n
		}
	}
	n.endFaults()
	return n
}

func TestDriverThatFollowsTheGuideSurvivesFaults(t *testing.T) {
	seeds := uint64(50)
	if testing.Short() {
		seeds = 5
	} else if os.Getenv("SYNOD_SOAK") != "" {
		seeds = 500
	}

	var supplied, installed, outdated, foreign int
	for seed := range seeds {
		n := runWithFaults(t, seed, noMistake)
		require.Empty(t, n.checker.Violation(), "seed %d", seed)
		require.False(t, n.diverged(), "seed %d", seed)
		for _, d := range n.drivers {
			require.Contains(t, d.state, "last", "seed %d, node %d", seed, d.config.Node)
			require.Equal(t, d.config.Node != learner, d.replica.Votes())
		}
		supplied += n.suppliedFromLog
		installed += n.installedSnapshots
		outdated += n.outdatedSnapshots
		foreign += n.foreignPackets
	}
	require.NotContains(t, []int{supplied, installed, outdated, foreign}, 0)
}

func TestDriverThatBreaksARuleOfTheGuideDiverges(t *testing.T) {
	for name, m := range map[string]mistake{
		"it loads an outdated snapshot": loadsAnySnapshot,
		"it hears another cluster":      ignoresTheClusterID,
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(50) {
				if runWithFaults(t, seed, m).diverged() {
					return
				}
			}
			t.Fatal("no run diverged")
		})
	}
}

// Programs that were written for release 0.11 set Config.Life to 1.
func TestLogBegunWithAnIncarnationOpensWithoutOne(t *testing.T) {
	n := newNetwork(t, "ours", noMistake)
	for _, life := range []paxos.Life{1, 0} {
		for _, d := range n.drivers[:learner] {
			d.config.Life = life
			d.restart()
			require.EqualValues(t, 1, d.replica.Life())
		}
		n.endFaults()
	}
	require.Equal(t, []string{"last", "last"}, n.drivers[0].state)
	require.Empty(t, n.checker.Violation())
}
