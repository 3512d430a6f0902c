package scenario

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// beginRun starts the run of a text that has a search after its steps.
func beginRun(t *testing.T, text string) *Run {
	t.Helper()
	f, err := Parse("rest.synod", text, Known())
	require.NoError(t, err, text)
	s, err := f.Expand(0, 0)
	require.NoError(t, err, text)
	r, err := Begin(s, Setup{})
	require.NoError(t, err, text)
	return r
}

// A counterexample must reproduce the state in which the search began, whether the steps above the
// search are timed or scheduled by hand.
func TestCounterexampleReproducesTheSearchStartState(t *testing.T) {
	const servers = "servers S1 S2 S3\nclients C1 C2\n"
	for _, steps := range []string{
		"protocol two-servers\nservers S1 S2\nclients C1 C2\nnetwork delay 5ms..20ms loss 20%\n" +
			"seed 9\nC1 sends m1\nrun 100ms\nat 150ms C2 sends m2\nafter 3ms C1 sends m3\n",
		"protocol rounds\n" + servers + "C1 sends m1\nwhen chosen m1 crash S1\n" +
			"after 5ms C2 sends m2\n",
		"protocol rounds\n" + servers + "detector pings 20ms\nC1 sends m1\n" +
			"at 30ms partition S1 | S2 S3\nrun 500ms\nhold every accept until 2s\n",
		"protocol rounds\n" + servers + "until 700ms\nC1 sends m1\n" +
			"whenever C1 heard m1 C1 sends m2\n",
		"protocol multi-paxos\n" + servers + "link S1 -> S3 delay 80ms\nrun 2s\nC1 sends m1\n" +
			"run until C1 heard m1\nwhenever S1 leads pause S1\nlose every accept S2 -> *\n" +
			"C2 sends m2\nrun 5ms\n",
		"protocol paxos\n" + servers + "disk sync 7ms\nS1 proposes red\nrun 12ms\nrest\n" +
			"deliver prepare S1 -> S2\n",
		"protocol two-servers\nschedule by-hand\nservers S1 S2\nclients C1\n" +
			"lose every reply S2 -> C1\nC1 sends m1\nrun 30ms\n",
	} {
		r := beginRun(t, steps+"explore messages once\n")
		search := r.Searches()[0]
		sub, err := search.replaySetupSteps(nil)
		require.NoError(t, err)
		replayed := beginRun(t, search.scenarioFromPath(nil))
		require.NoError(t, replayed.Finish(), steps)
		require.True(t, replayed.IsManuallyScheduled(), "%s\n%v", search.scenarioFromPath(nil),
			replayed.neverRunSteps)
		require.Equal(t, sub.World.StateHash(), replayed.World.StateHash(),
			search.scenarioFromPath(nil))
		require.Equal(t, messagesInFlight(sub), messagesInFlight(replayed), steps)
		require.Equal(t, 1, strings.Count(search.scenarioFromPath(nil), "rest\n"), steps)
		require.Empty(t, replayed.messageRules)
		require.Empty(t, replayed.neverRunSteps)
	}
}

// messagesInFlight returns the messages in flight.
func messagesInFlight(r *Run) (all []string) {
	for _, c := range r.World.Choices(nil) {
		all = append(all, string(r.World.AppendChoice(nil, c)))
	}
	return all
}

func TestSwitchToManualModeStopsAutomaticScheduling(t *testing.T) {
	r := beginRun(t, "protocol single-server\nservers S1\nclients C1\nC1 sends m1\nrun 5ms\nrest\n"+
		"C1 sends m2\ndeliver request C1 -> S1\nexpect S1 executed m1\nrun 25ms\nstep 1\n"+
		"expect S1 executed m1 m2\nexpect nothing chosen\n")
	require.NoError(t, r.Finish())
	v := r.Verdict()
	require.True(t, v.Expectations[0].Met, v.Expectations[0].Detail)
	require.True(t, v.Expectations[1].Met, v.Expectations[1].Detail)
}

func TestStepPendingAtTheSwitchToManualModeFailsTheRun(t *testing.T) {
	r := beginRun(t, "protocol single-server\nservers S1\nclients C1\n"+
		"deliver reply S1 -> C1\nrest\nC1 sends m1\n")
	require.NoError(t, r.Finish())
	v := r.Verdict()
	require.False(t, v.Passed)
	require.Contains(t, v.Expectations[0].Detail, "no such message was sent")
}

func TestTimedStepsAreRefusedAfterSwitchingToManualMode(t *testing.T) {
	_, err := Parse("", "protocol single-server\nservers S1\nclients C1\nrun 5ms\nrest\n"+
		"at 40ms C1 sends m1\n", Known())
	require.ErrorContains(t, err, "`at` needs a timed schedule")
	f, err := Parse("", "protocol single-server\nservers rest\nclients C1\ncrash rest\n", Known())
	require.NoError(t, err, "a node may still be named so")
	require.Contains(t, Format(f), "servers rest")
}

// `at event N rest` switches to manual scheduling after event N. It must run before other steps
// that are due at the same time, and cancel the steps in progress.
func TestRunSwitchesToManualSchedulingAtTheGivenEvent(t *testing.T) {
	const timed = "protocol single-server\nservers S1\nclients C1 C2\nC1 sends m1\nC2 sends m2\n" +
		"run until C2 heard m2\ncrash S1\n"
	const byHand = "protocol single-server\nschedule by-hand\nservers S1\nclients C1 C2\n" +
		"C1 sends m1\nC2 sends m2\nrun\ncrash S1\n"
	for _, text := range []string{timed, byHand} {
		r := runToEnd(t, text+"at event 0 rest\ndeliver request C1 -> S1\n"+
			"expect S1 executed m1\nexpect sent request = 1\n")
		require.True(t, r.Verdict().Passed, r.Verdict().Expectations)
		r = runToEnd(t, text+"at event 2 rest\nC1 sends m3\nexpect S1 is up\n"+
			"expect sent request = 3\n")
		require.True(t, r.Verdict().Passed, r.Verdict().Expectations)
		late := runToEnd(t, text+"at event 999 rest\n")
		require.Contains(t, late.Verdict().Expectations[0].Detail, "did not happen", text)
	}
}
