package scenario_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario"
)

func runSearch(t *testing.T, text string) *scenario.Verdict {
	t.Helper()
	f, err := scenario.Parse("search.synod", text, scenario.Known())
	require.NoError(t, err, text)
	v, err := scenario.RunFile(f, scenario.Choice{})
	require.NoError(t, err, text)
	return v
}

func expectationDetails(v *scenario.Verdict) (all string) {
	for _, c := range v.Cases {
		for _, o := range c.Expectations {
			all += o.Expect.Text + ": " + o.Detail + "\n"
		}
		for _, x := range c.Checks {
			all += x.Name + ": " + x.Detail + "\n"
		}
	}
	return all
}

const threeAcceptors = "proposers P1 P2\nacceptors A1 A2 A3\n"

func TestViolationIsReportedAsAReproducingScenario(t *testing.T) {
	testenv.Slow(t)
	for _, text := range []string{
		"protocol textbook quorum=2\nacceptors A1..A4\nproposers P1 P2\n" +
			"explore numbers 0..1 values red blue\n" +
			"expect violation chosen-once\nexpect shortest 12",
		"protocol textbook accept=literal\n" + threeAcceptors +
			"explore numbers 0..2 values red blue\n" +
			"expect violation chosen-once\nexpect shortest 17",
		"protocol textbook adopt=lowest\n" + threeAcceptors +
			"explore numbers 0..2 values red blue\n" +
			"expect violation chosen-once\nexpect shortest 17",
		"protocol textbook adopt=none\n" + threeAcceptors +
			"explore numbers 0..2 values red blue\n" +
			"expect violation chosen-once\nexpect shortest 12",
		"protocol textbook adopt=none\n" + threeAcceptors +
			"explore numbers 0..2 values red blue\n" +
			"expect violation safe-proposal\nexpect shortest 10",
		"protocol textbook prepare-quorum=1\n" + threeAcceptors +
			"explore numbers 0..2 values red blue\n" +
			"expect violation chosen-once\nexpect shortest 10",
		"protocol textbook disk=none\n" + threeAcceptors +
			"explore numbers 0..1 values red blue restarts 1\n" +
			"expect violation chosen-once\nexpect shortest 13",
		"protocol textbook disk=n_a,v_a\n" + threeAcceptors +
			"explore numbers 0..2 values red blue restarts 1\n" +
			"expect violation chosen-once\nexpect shortest 13",
		"protocol textbook disk=n_h,n_a,v_a echo=no\nproposers P1\nacceptors A1 A2 A3\n" +
			"explore numbers 0..1 values red blue restarts 1\n" +
			"expect violation chosen-once\nexpect shortest 9",
		"protocol paxos\n" + threeAcceptors +
			"explore numbers 0..1 values red blue crashes 1 losing promised\n" +
			"expect violation chosen-once\nexpect shortest 13",
		"protocol textbook numbers=counter accept-to=responders accept=equal answer=at-least\n" +
			"proposers u1 u2\nacceptors s1 s2 s3\nexplore attempts 1 values c1 c2\n" +
			"expect violation agree\nexpect shortest 14",
		"protocol textbook numbers=counter accept-to=responders accept=equal" +
			" disk=n_h,n_a,v_a echo=no\nproposers u1 u2\nacceptors s1 s2 s3\n" +
			"explore attempts 1 values c1 c2 restarts 1\n" +
			"expect violation agree\nexpect shortest 11",
		"protocol textbook count=across learn=acceptors\n" + threeAcceptors + "learners L1 L2\n" +
			"explore numbers 0..1 values red blue\nexpect violation learn\nexpect shortest 10",
		"protocol textbook answers=early\n" + threeAcceptors + "disk sync 1ms\n" +
			"explore numbers 0..1 values red blue crashes 1\n" +
			"expect violation chosen-once\nexpect shortest 13",
		"protocol textbook adopt=none\n" + threeAcceptors + "disk sync 1ms\n" +
			"explore numbers 0..1 values red blue\n" +
			"expect violation chosen-once\nexpect shortest 17",
		"protocol paxos\n" + threeAcceptors + "disk sync 1ms\n" +
			"explore numbers 0..1 values red blue crashes 1 losing promised\n" +
			"expect violation chosen-once\nexpect shortest 17",
		"protocol two-servers\nservers S1 S2\nclients C1 C2\nseed 5\n" +
			"network delay 5ms..20ms loss 3%\nC1 sends m0\nrun 100ms\nat 150ms C1 sends m1\n" +
			"at 150ms C2 sends m2\nexplore messages once\n" +
			"expect violation order\nexpect shortest 2",
		"protocol textbook adopt=none\nservers S1 S2 S3\nlink S1 -> S3 delay 50ms\n" +
			"S1 proposes red with 1\nwhen S2 accepted red lose every accept S1 -> S3\n" +
			"explore numbers 2..2 values blue messages once\n" +
			"expect violation chosen-once\nexpect shortest 4",
	} {
		v := runSearch(t, text)
		require.True(t, v.Passed, "%s\n%s", text, expectationDetails(v))
		output := v.First.Searches[0].Breaks[0].Counterexample()
		require.NotContains(t, output, "forge", text)
		shown := runSearch(t, output)
		require.True(t, shown.Passed, "%s\n%s\n%s", text, output, expectationDetails(shown))
		require.Equal(t, 1, strings.Count(output, "expect"))
	}
}

func TestExploreStateCountMatchesPaxosTLA(t *testing.T) {
	for _, protocol := range []string{"paxos", "textbook"} {
		v := runSearch(t, "protocol "+protocol+"\n"+threeAcceptors+
			"explore numbers 0..1 values red blue\nexpect safe\nexpect states 3921\n"+
			"expect depth 17\nexpect generated 23563\n")
		require.True(t, v.Passed, expectationDetails(v))
		require.Contains(t, v.Cases[0].Expectations[0].Expect.Text, "safe")
		text := v.First.Searches[0].Text()
		require.Contains(t, text, "numbers from 2 on are not covered")
	}
}

func TestSearchReportsBallotsThatNoProposerCanStart(t *testing.T) {
	for nodes, options := range map[string]string{
		"servers S1 S2 S3\n": "numbers=modular", threeAcceptors: "numbers=modular restart=timeout",
	} {
		v := runSearch(t, "protocol paxos "+options+"\n"+nodes+
			"explore numbers 0..1 values red blue\nexpect safe\n")
		require.True(t, v.Passed, expectationDetails(v))
		text := v.First.Searches[0].Text()
		require.Contains(t, text, "numbers from 2 on are not covered; no proposer may use 0)")
		v = runSearch(t, "protocol paxos "+options+"\n"+nodes+
			"explore numbers 1..1 values red blue\nexpect safe\n")
		require.NotContains(t, v.First.Searches[0].Text(), "no proposer may use")
	}
}

// If an acceptor accepts only ballots that it has promised, it does not matter whether accepting
// raises the promise.
func TestAcceptNeedNotRaiseThePromiseIfOnlyPromisedBallotsAreAccepted(t *testing.T) {
	testenv.Slow(t)
	v := runSearch(t, "protocol textbook accept=equal raises=no\n"+threeAcceptors+
		"explore numbers 0..2 values red blue\nexpect safe\nexpect states 71465\n")
	require.True(t, v.Passed, expectationDetails(v))
}

func TestFaultFreeRoundAlwaysChoosesAValue(t *testing.T) {
	v := runSearch(t, "protocol paxos\nservers S1 S2 S3\nschedule by-hand\nS1 proposes red\n"+
		"explore messages once\nexpect safe\nexpect states 144\nexpect every end chosen red\n"+
		"expect every end S2.value = red\n")
	require.True(t, v.Passed, expectationDetails(v))
	v = runSearch(t, "protocol paxos\nservers S1 S2 S3\nschedule by-hand\nS1 proposes red\n"+
		"explore messages once losses 2\nexpect safe\nexpect some end not chosen red\n"+
		"expect some end chosen red\n")
	require.True(t, v.Passed, expectationDetails(v))
	v = runSearch(t, "protocol paxos\nservers S1 S2 S3\nschedule by-hand\nS1 proposes red\n"+
		"explore messages once losses 2\nexpect every end chosen red\n")
	require.False(t, v.Passed)
	require.Contains(t, expectationDetails(v), "true at ")
}

// Two clients send to two servers without any ordering. For some arrival orders of the four
// requests, the servers end in different states (E-10).
func TestSearchFindsThatServersDivergeWithoutConsensus(t *testing.T) {
	const common = "protocol two-servers\nservers S1 S2\nclients C1 C2\nmachine register x=0\n" +
		"schedule by-hand\nC1 sends add(1)\nC2 sends mul(2)\nexplore messages once\n"
	v := runSearch(t, common+"expect violation order\nexpect shortest 2\n")
	require.True(t, v.Passed, expectationDetails(v))
	v = runSearch(t, common+"expect some end S1.x = 2\nexpect some end S1.x = 1\n")
	require.True(t, v.Passed, expectationDetails(v))
}

func TestControlExperimentRepeatsTheScenariosSearch(t *testing.T) {
	v := runSearch(t, "protocol textbook quorum=2\nacceptors A1..A4\nproposers P1 P2\n"+
		"explore numbers 0..1 values red blue\nexpect violation chosen-once\n"+
		"control textbook\nexpect safe\nexpect states 20609\ncontrol textbook quorum=3\n")
	require.True(t, v.Passed, expectationDetails(v))
	require.Len(t, v.Controls, 2)
	require.Len(t, v.Controls[0].Searches, 1)
	require.Empty(t, v.Controls[1].Searches, "nothing is claimed of it")
}

func TestEachExpectedViolationGetsItsOwnShortestPath(t *testing.T) {
	const broken = "protocol textbook adopt=none\n" + threeAcceptors +
		"explore numbers 0..1 values red blue\n"
	v := runSearch(t, broken+"expect violation chosen-once\nexpect shortest 12\n"+
		"expect violation safe-proposal\nexpect shortest 10\n")
	require.True(t, v.Passed, expectationDetails(v))
	found := v.First.Searches[0].Breaks
	require.Len(t, found, 2)
	for i, states := range []int{1488, 3465} { // the same counts as in separate searches
		require.Equal(t, states, found[i].Then.Distinct)
		shown := runSearch(t, found[i].Counterexample())
		require.True(t, shown.Passed, expectationDetails(shown))
	}
	v = runSearch(t, broken+"expect violation chosen-once\nexpect safe promise unique\n"+
		"expect in no run violation promise\n")
	require.True(t, v.Passed, expectationDetails(v))
	require.Contains(t, v.First.Searches[0].Outcome(), "; promise, unique hold within numbers")
	v = runSearch(t, broken+"expect violation promise\nexpect safe chosen-once\n")
	require.Equal(t, []bool{false, false}, expectationsMet(v))
}

func expectationsMet(v *scenario.Verdict) (met []bool) {
	for _, o := range v.Cases[0].Expectations {
		met = append(met, o.Met)
	}
	return met
}

func TestIncompleteSearchDoesNotProveSafety(t *testing.T) {
	testenv.Slow(t)
	const claim = "protocol paxos\n" + threeAcceptors + "explore numbers 0..2 values red blue\n" +
		"expect in no run violation chosen-once\n"
	f, err := scenario.Parse("", claim, scenario.Known())
	require.NoError(t, err)
	v, err := scenario.RunFile(f, scenario.Choice{Search: scenario.Bounds{States: 1000}})
	require.NoError(t, err)
	require.False(t, v.Passed)
	v = runSearch(t, strings.Replace(claim, "0..2", "0..1", 1)+"expect safe lock\n")
	require.Equal(t, []bool{true, false}, expectationsMet(v))
	require.Contains(t, expectationDetails(v), "there is nothing to check for lock")
}

func TestSearchListsTheCheckedProperties(t *testing.T) {
	const common = "protocol paxos\n" + threeAcceptors + "explore numbers 0..1 values red blue\n"
	v := runSearch(t, common+"expect safe\n")
	require.Contains(t, v.First.Searches[0].Text(),
		"; checked every property that paxos must satisfy: agree, chosen-once, valid")
	v = runSearch(t, common+"expect safe chosen-once\n")
	require.True(t, v.Passed, expectationDetails(v))
	require.Contains(t, v.First.Searches[0].Text(), "chosen-once holds within numbers 0..1")
	require.Contains(t, v.First.Searches[0].Text(), "; no other property is checked")
	f, err := scenario.Parse("", common+"expect violation livelock\n", scenario.Known())
	require.NoError(t, err)
	_, err = scenario.RunFile(f, scenario.Choice{})
	require.ErrorContains(t, err, "a search cannot check `livelock`")
}

// A server that executes its commands again after a crash does not violate any check.
func TestSearchAllowsReexecutingCommandsAfterARestart(t *testing.T) {
	v := runSearch(t, "protocol multi-paxos\nservers S1 S2 S3\nclients C1\n"+
		"schedule by-hand\nS1 leads\nrun 50ms\nC1 sends m1 m2 to S1\nrun 50ms\n"+
		"explore messages once crashes 1 restarts 1\nexpect safe stable once order\n")
	require.True(t, v.Passed, expectationDetails(v))
}

// After one more delivery, the reply that C1 receives contradicts the commands that S2 has already
// executed. The search must find this although S2 takes no further step.
func TestSearchAppliesEndOfRunChecksInEveryState(t *testing.T) {
	v := runSearch(t, "protocol two-servers\nservers S1 S2\nclients C1 C2\n"+
		"schedule by-hand\nC1 sends m1 to S1\nC2 sends m2 to S2\ndeliver request C1 -> S1\n"+
		"deliver request C2 -> S2\nlose reply S2 -> C2\nexpect breaks order\n"+
		"explore messages once\nexpect violation reply-durable\nexpect shortest 1\n")
	require.True(t, v.Passed, expectationDetails(v))
	shown := runSearch(t, v.First.Searches[0].Breaks[0].Counterexample())
	require.True(t, shown.Passed, expectationDetails(shown))
}

func TestSearchStateTracksOnlyWhatItsChecksNeed(t *testing.T) {
	const attempts = "protocol textbook numbers=counter accept-to=responders accept=equal\n" +
		"proposers u1 u2\nacceptors s1 s2 s3\nexplore attempts 2 values c1 c2\n"
	for claims, states := range map[string]string{
		"safe": "24979", "safe stable": "24979",
		"safe agree learn valid chosen-once promise unique safe-proposal": "24439",
	} {
		v := runSearch(t, attempts+"expect "+claims+"\nexpect states "+states+"\n")
		require.True(t, v.Passed, expectationDetails(v))
	}
}

func TestUnexpectedViolationFailsTheSearch(t *testing.T) {
	v := runSearch(t, "protocol textbook adopt=none\n"+threeAcceptors+
		"explore numbers 0..1 values red blue\n")
	require.False(t, v.Passed)
	require.NotEmpty(t, v.First.Searches[0].Breaks)
}

func TestSearchWithoutChecksDoesNotReportSafe(t *testing.T) {
	v := runSearch(t, "protocol paxos\n"+threeAcceptors+
		"explore numbers 0..1 values red blue\nexpect states 3921\n")
	require.True(t, v.Passed, expectationDetails(v))
	require.NotContains(t, v.First.Searches[0].Text(), "safe")
}

func TestBoundedSearchReportsItsBound(t *testing.T) {
	v := runSearch(t, "protocol paxos\n"+threeAcceptors+
		"explore numbers 0..2 values red blue depth 9\nexpect safe\n")
	require.True(t, v.Passed, expectationDetails(v))
	require.Contains(t, v.First.Searches[0].Text(), "deeper states are not covered")
	f, err := scenario.Parse("", "protocol paxos\n"+threeAcceptors+
		"explore numbers 0..2 values red blue\nexpect safe\n", scenario.Known())
	require.NoError(t, err)
	v, err = scenario.RunFile(f, scenario.Choice{Search: scenario.Bounds{States: 1000}})
	require.NoError(t, err)
	require.False(t, v.Passed)
	require.Contains(t, expectationDetails(v),
		"not complete: reached its limit of states; 1,000 states")
	require.Contains(t, string(v.AppendJSON(nil)),
		`"complete":false,"stopped":false,"settled":false,"bounded":"states"`)
}

func TestInvalidSearchIsRefusedWithItsLine(t *testing.T) {
	for text, wanted := range map[string]string{
		"protocol paxos\n" + threeAcceptors + "explore numbers 0..1": "no values to propose",
		"protocol paxos\n" + threeAcceptors +
			"explore numbers 0..1 values red restarts 1 losing colour": "colour",
		"protocol two-servers\nservers S1 S2\nclients C1\n" +
			"explore attempts 99 values red": "too high",
		"protocol two-servers\nservers S1 S2\nclients C1\n" +
			"explore numbers 0..1 values red": "cannot make any proposal: S2: ",
	} {
		f, err := scenario.Parse("", text, scenario.Known())
		if err == nil {
			_, err = scenario.RunFile(f, scenario.Choice{})
		}
		require.ErrorContains(t, err, wanted, text)
	}
}

func TestStoppedSearchReportsPartialResults(t *testing.T) {
	testenv.Slow(t)
	f, err := scenario.Parse("", "protocol paxos\n"+threeAcceptors+
		"explore numbers 0..2 values red blue\nexpect safe\n", scenario.Known())
	require.NoError(t, err)
	s, err := f.Expand(0, 0)
	require.NoError(t, err)
	r, err := scenario.Begin(s, scenario.Setup{})
	require.NoError(t, err)
	require.False(t, r.Searching())
	require.False(t, r.Advance(1<<16))
	require.True(t, r.Searching())
	require.Zero(t, r.Searches()[0].Result.Distinct, "events and states are not in one slice")
	require.False(t, r.Advance(5000))
	r.StopSearches()
	require.True(t, r.Advance(1))
	require.False(t, r.Searching())
	v := r.Verdict()
	require.False(t, v.Passed)
	require.Contains(t, v.Expectations[0].Detail, "stopped before it finished; ")
	require.Greater(t, v.Searches[0].Result.Distinct, 5000)
	require.Contains(t, string(r.AppendSearches(nil)),
		`"over":true,"complete":false,"stopped":true`)
}

// The playground advances a run incrementally, and that includes its searches.
func TestSearchAdvancesIncrementally(t *testing.T) {
	testenv.Slow(t)
	f, err := scenario.Parse("", "protocol paxos\n"+threeAcceptors+
		"explore numbers 0..2 values red blue\nexpect safe\nexpect states 185369\n",
		scenario.Known())
	require.NoError(t, err)
	s, err := f.Expand(0, 0)
	require.NoError(t, err)
	r, err := scenario.Begin(s, scenario.Setup{})
	require.NoError(t, err)
	slices, grew := 0, 0
	for last := 0; !r.Advance(100); slices++ {
		if n := r.Searches()[0].Result.Distinct; n > last {
			last, grew = n, grew+1
		}
	}
	require.NoError(t, r.Err())
	require.Greater(t, grew, 20)
	require.True(t, r.Verdict().Passed)
	require.Empty(t, r.Log.Records, "a search adds nothing to the trace")
}

// beginSearch starts the first run of a text, as the playground does.
func beginSearch(t *testing.T, text string) *scenario.Run {
	t.Helper()
	f, err := scenario.Parse("", text, scenario.Known())
	require.NoError(t, err)
	s, err := f.Expand(0, 0)
	require.NoError(t, err)
	r, err := scenario.Begin(s, scenario.Setup{})
	require.NoError(t, err)
	return r
}

// endStateAnalysis is a search with a few hundred end states, each of which needs a replayed run.
const endStateAnalysis = "protocol paxos\nservers S1 S2 S3\nschedule by-hand\nS1 proposes red\n" +
	"explore messages once losses 2\nexpect safe\nexpect some end S2.value = red\n" +
	"expect every end S1.value != blue\n"

func TestSearchResultsAreAnalyzedIncrementally(t *testing.T) {
	testenv.Slow(t)
	r := beginSearch(t, endStateAnalysis)
	slices := map[string]int{}
	last, lastAsked := "", 0
	for !r.Advance(1) {
		what, asked, all := r.Searches()[0].Judging()
		require.LessOrEqual(t, asked, all)
		// Progress must not go backward within a phase. The exception is the phase named here,
		// which may make several passes over the states.
		if what == last && what != "whether a decision can still be reached" {
			require.GreaterOrEqual(t, asked, lastAsked, what)
		}
		slices[what]++
		last, lastAsked = what, asked
	}
	require.NoError(t, r.Err())
	for _, what := range []string{"which states are end states",
		"the expectations about end states"} {
		require.Greater(t, slices[what], 10, what)
	}
	require.True(t, r.Verdict().Passed)
	whole := runSearch(t, endStateAnalysis)
	require.Equal(t, whole.First.Expectations[1].Detail, r.Verdict().Expectations[1].Detail)
	r = beginSearch(t, "protocol paxos\n"+threeAcceptors+
		"explore numbers 0..2 values red blue\nexpect safe\n")
	for n := 0; !r.Advance(10); n++ {
		if what, _, _ := r.Searches()[0].Judging(); what != "" {
			require.Equal(t, "whether a decision can still be reached", what)
			slices[what]++
		}
	}
	require.Greater(t, slices["whether a decision can still be reached"], 10)
}

func TestSearchStoppedAfterVisitingAllStatesStillProvesSafety(t *testing.T) {
	for what, wantDetail := range map[string]string{
		"whether a decision can still be reached": "safe within messages once losses 2",
		"which states are end states":             "true at 0 of 0 end states",
		"the expectations about end states":       "stopped before checking the expectations",
	} {
		r := beginSearch(t, endStateAnalysis)
		for now := ""; now != what; now, _, _ = r.Searches()[0].Judging() {
			require.False(t, r.Advance(1), what)
		}
		require.Contains(t, string(r.AppendSearches(nil)), `"judging":"`+what+`","asked":`)
		r.StopSearches()
		require.True(t, r.Advance(1))
		v := r.Verdict()
		require.True(t, v.Expectations[0].Met, "all states were looked at")
		require.False(t, v.Expectations[1].Met, what)
		require.Contains(t, v.Expectations[1].Detail, wantDetail)
		require.NotContains(t, string(r.AppendSearches(nil)), "asked")
		require.Contains(t, string(r.AppendSearches(nil)),
			`"over":true,"complete":true,"stopped":true`)
	}
}

func TestSearchReportsItsBoundsAndExpectations(t *testing.T) {
	r := beginSearch(t, "protocol paxos\n"+threeAcceptors+
		"explore numbers 0..2 values red blue crashes 1 losing promised depth 9\n"+
		"expect safe\nexpect depth 9\n")
	output := string(r.AppendSearches(nil))
	require.Contains(t, output, `"bounds":[["numbers","0 to 2"],["values","red, blue"],`+
		`["crashes","at most 1"],["depth","at most 9"],["losing","promised"],`+
		`["messages","may arrive again"],["writes","are instant"],`+
		`["nodes","crash only between events"],["timers","never fire"],["nobody","is suspected"]]`)
	require.Contains(t, output, `"diskBounds":[["writes","are instant"]]`)
	require.Contains(t, output, `"claims":[{"line":5,"text":"expect safe"},`+
		`{"line":6,"text":"expect depth 9"}]`)
}

// These are complete searches of the production replica. The documentation of package explore cites
// them.
func TestProductionReplicaIsSafeInExhaustiveSearches(t *testing.T) {
	const gap = "protocol multi-paxos\nservers S1 S2 S3\nclients C1\nschedule by-hand\n" +
		"S1 leads\nrun 50ms\nC1 sends m1 m2 to S1\ndeliver request C1 -> S1\n" +
		"deliver request C1 -> S1\nlose accept #1 S1 -> S2\nlose accept #1 S1 -> S3\n" +
		"deliver accept S1 -> S2\ncrash S1\nS2 leads\nexplore messages once\n"
	const leaves = "protocol multi-paxos\nservers S1 S2 S3\nclients C1\nschedule by-hand\n" +
		"S1 leads\nrun 50ms\nleave S3\n"
	for _, x := range []struct {
		long bool
		text string
	}{
		{false, gap + "expect safe\nexpect states 3540\nexpect generated 8979\nexpect depth 16\n"},
		{true, gap + "expect every end chosen m2 at 2\n"},
		{false, leaves + "explore messages once\nexpect safe\nexpect states 6096\n"},
		{true, leaves + "C1 sends m1 to S1\nexplore messages once\nexpect safe\n" +
			"expect states 3072592\nexpect generated 15045409\n"},
		{true, "protocol paxos\n" + threeAcceptors + "disk sync 2ms\n" +
			"explore numbers 0..1 values red blue messages once crashes 1\nexpect safe\n" +
			"expect states 3057523\nexpect generated 11610477\n"},
	} {
		if x.long && testing.Short() {
			continue
		}
		v := runSearch(t, x.text)
		require.True(t, v.Passed, "%s\n%s", x.text, expectationDetails(v))
	}
}

func TestSearchRestartsCrashedNodesByDefault(t *testing.T) {
	const text = `protocol paxos
proposers P1
acceptors A1
learners L1
explore numbers 0..0 values red crashes 1`
	passes := func(text string) {
		v := runSearch(t, text)
		require.True(t, v.Passed, text)
	}
	passes(text + "\nexpect every end A1 is up\n")
	passes(text + " restarts 1\nexpect every end A1 is up\n")
	passes(text + " restarts 0\nexpect some end A1 is down\nexpect some end nothing chosen\n" +
		"expect states 12\n")
}

// Each ballot is started only once, so nothing is chosen if its proposer crashes before phase 2.
func TestSearchFindsFinalStatesWhereAProposerCrashLeftNothingChosen(t *testing.T) {
	v := runSearch(t, "protocol paxos\nproposers P1\nacceptors A1 A2 A3\n"+
		"explore numbers 0..0 values red crashes 1\nexpect safe\nexpect some end chosen red\n"+
		"expect some end nothing chosen\nexpect some end P1.value = red\n")
	require.True(t, v.Passed, expectationDetails(v))
	require.Len(t, v.First.Searches, 2)
	require.False(t, v.First.Searches[0].Actors)
	require.True(t, v.First.Searches[1].Actors)
}

func TestCommitsAndAbortsCountAsDecisions(t *testing.T) {
	for _, protocol := range []string{"two-phase-commit", "three-phase-commit"} {
		for _, vote := range []string{"yes", "no"} {
			// The second search checks no property.
			for _, claim := range []string{"safe", "some end K.state = committed"} {
				stuck := func(faults string) int {
					s := searchOf(t, "protocol "+protocol+"; coordinator K; participants R1 R2; "+
						"schedule by-hand; R1 votes "+vote+"; K proposes t1; "+
						"explore messages once"+faults+"; expect "+claim, scenario.Bounds{})
					require.True(t, s.Result.Settled)
					return s.Result.Stuck
				}
				require.Zero(t, stuck(""), "%s, %s, %s", protocol, vote, claim)
				require.Positive(t, stuck(" crashes 1 restarts 0"), "a crash blocks the others")
			}
		}
	}
}
