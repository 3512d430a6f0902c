package explore_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/sim"
)

// slowDiskScene returns a search setup with one proposer, three acceptors, and the given counts of
// proposal numbers and crashes. Its disk writes take time and can be lost in a crash.
func slowDiskScene(t testing.TB, use string, numbers, crashes int, goals ...string) *explore.Scene {
	s := withBallots(
		newSceneWith(t, sim.Settings{ByHand: true, Sync: 1000}, 1, 3, use, goals...), numbers)
	s.Crashes = crashes
	return s
}

// requireSafeWriteLoss requires that Paxos stays safe whichever pending writes a crash loses.
func requireSafeWriteLoss(t *testing.T, use string, numbers, crashes int, counts [3]int) {
	t.Helper()
	_, r := searchToEnd(t, explore.NewSoup(
		slowDiskScene(t, use, numbers, crashes, "chosen-once", "promise", "safe-proposal")))
	t.Logf("%s, %d numbers, %d crashes: %+v", use, numbers, crashes, r)
	require.Zero(t, r.Violation)
	require.Empty(t, r.Bounded)
	require.True(t, r.Settled)
	require.Zero(t, r.Stuck)
	require.Equal(t, counts, [3]int{r.Distinct, r.Generated, r.Depth})
}

func TestPaxosSurvivesLosingUnsyncedWrites(t *testing.T) {
	requireSafeWriteLoss(t, "paxos", 2, 0, [3]int{30175, 174375, 24})
	requireSafeWriteLoss(t, "paxos", 1, 2, [3]int{6639, 40609, 16})
	requireSafeWriteLoss(t, "paxos", 2, 1, [3]int{253985, 1677131, 26})
	requireSafeWriteLoss(t, "textbook", 2, 0, [3]int{30175, 174375, 24})
}

// TestPaxosSurvivesLosingUnsyncedWritesWithThreeBallots runs the larger cases of the previous test.
// It takes about ten minutes and 4 GB.
func TestPaxosSurvivesLosingUnsyncedWritesWithThreeBallots(t *testing.T) {
	testenv.Soak(t)
	requireSafeWriteLoss(t, "paxos", 2, 2, [3]int{945018, 6942115, 27})
	requireSafeWriteLoss(t, "paxos", 3, 0, [3]int{1798302, 12741427, 34})
	requireSafeWriteLoss(t, "paxos", 3, 1, [3]int{19451643, 150297274, 36})
	requireSafeWriteLoss(t, "paxos", 3, 2, [3]int{92565117, 772785547, 38})
}

// A slow disk only delays messages. The reachable sets of messages are exactly those of Lamport's
// specification, Paxos.tla, which has no disk.
func TestSlowDiskLeavesReachableMessageSetsUnchanged(t *testing.T) {
	fast := reachableMessageSets(t, withBallots(newScene(t, 1, 3, "paxos", "chosen-once"), 2))
	require.Len(t, fast, 3921)
	require.Equal(t, fast, reachableMessageSets(t, slowDiskScene(t, "paxos", 2, 0, "chosen-once")))
}

// reachableMessageSets returns the distinct message sets in the reachable states of s.
func reachableMessageSets(t *testing.T, s *explore.Scene) map[string]bool {
	m := explore.NewSoup(s)
	search, _ := searchToEnd(t, m)
	none, found := make([]uint64, m.Words()), map[string]bool{}
	search.Each(func(_ int, state []uint64) {
		var wire []string
		for _, n := range m.Sent(none, state) {
			x, names := m.Message(n), &s.Place.Log.Names
			wire = append(wire, fmt.Sprint(x.Kind, x.From, x.To, x.N, x.NA, names.Text(x.V),
				names.Text(x.VA)))
		}
		slices.Sort(wire)
		found[strings.Join(wire, ",")] = true
	})
	return found
}

func TestReplyBeforeSyncYieldsShortestCounterexample(t *testing.T) {
	for goal, shortest := range map[string]int{"promise": 5, "chosen-once": 13} {
		search, r := searchToEnd(t,
			explore.NewSoup(slowDiskScene(t, "textbook answers=early", 2, 1, goal)))
		require.NotZero(t, r.Violation, goal)
		require.Len(t, search.Path(r.At), shortest, goal)
	}
}
