package scenario_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario"
)

// searchReport holds the JSON fields that say how far a search can be trusted.
type searchReport struct {
	Safe, Complete, Stopped bool
	Bounded                 string
	States                  int
	Bounds                  [][2]string
	Confirmation            *struct{ States int }
}

func reportOf(t *testing.T, s *scenario.Search) (report searchReport) {
	t.Helper()
	require.NoError(t, json.Unmarshal(s.AppendJSON(nil), &report))
	return report
}

// forgetfulProposer is safe, but only the full search can show that.
const forgetfulProposer = "protocol textbook disk=n_h,n_a,v_a; proposers P1 P2; acceptors A1 A2; " +
	"explore numbers 1..2 values red blue crashes 1"

func TestFullSearchFollowsOnlyWhereAShortcutMayBeUnsound(t *testing.T) {
	const nodes = "; proposers P1 P2; acceptors A1; schedule by-hand; "
	const twoBallots = "explore numbers 1..2 values red blue"
	for _, c := range []struct {
		protocol, rest string
		confirmed      bool
	}{
		{"paxos", twoBallots + " crashes 1", false},
		{"paxos leader=elected restart=timeout", twoBallots + " messages once", false},
		{"textbook numbers=counter", "explore attempts 2 values red blue", false},
		{"textbook raises=no", twoBallots, false},
		{"textbook raises=no", twoBallots + "; expect safe agree unique chosen-once", false},
		{"paxos", twoBallots + " crashes 1 losing value", false},
		{"vote", twoBallots, false},
		{"paxos", "crash A1; restart A1; " + twoBallots, false},
		{"paxos", twoBallots + "; expect unreachable chosen red and chosen blue", false},
		{"textbook echo=no", twoBallots + "; expect states 45", false},

		{"textbook echo=no", twoBallots, true},
		{"textbook refused=failed", twoBallots, true},
		{"textbook raises=no", twoBallots + " messages once", true},
		{"textbook raises=no", twoBallots + "; expect safe agree", true},
		{"vote mode=adopt", "explore numbers 1..2 values red", true},
		{"paxos", "explore numbers 1..1 values red crashes 1 losing n", true},
		{"paxos", "restart A1 losing promised; " + twoBallots, true},
		{"paxos", "forge promise(n=7) A1 -> P1; " + twoBallots, true},
		{"paxos", twoBallots + "; expect unreachable P1.n = 3", true},
	} {
		text := "protocol " + c.protocol + nodes + c.rest
		report := reportOf(t, searchOf(t, text, scenario.Bounds{}))
		assert.True(t, report.Complete, text)
		assert.Equal(t, c.confirmed, report.Confirmation != nil, text)
	}
}

func TestCountsComeFromTheQuickSearch(t *testing.T) {
	v := runSearch(t, scenarioLines(forgetfulProposer+
		"; expect safe; expect states 580; expect generated 2749; expect depth 15"))
	require.True(t, v.Passed, expectationDetails(v))
	report := reportOf(t, v.First.Searches[0])
	assert.True(t, report.Safe)
	assert.Greater(t, report.Confirmation.States, report.States)
}

func TestUnconfirmedSearchIsNotSafe(t *testing.T) {
	text := scenarioLines(forgetfulProposer + "; expect safe; expect states 580")
	v, err := searchWithin(text, scenario.Bounds{States: 2000})
	require.NoError(t, err)
	assert.Equal(t, []bool{false, true}, expectationsMet(v))

	s := v.First.Searches[0]
	report := reportOf(t, s)
	assert.False(t, report.Safe)
	assert.False(t, report.Complete)
	assert.Equal(t, "states", report.Bounded)
	assert.Contains(t, s.Outcome(), "the quick search found nothing")
}

func TestSearchStoppedAtAnyMomentIsSafeOnlyIfConfirmed(t *testing.T) {
	text := scenarioLines(strings.Replace(forgetfulProposer, "A1 A2", "A1", 1) + "; expect safe")
	states := reportOf(t, runSearch(t, text).First.Searches[0]).Confirmation.States
	for slices, over := 1, false; !over; slices += 1 + slices/8 {
		r := beginSearch(t, text)
		for range slices {
			over = r.Advance(1)
		}
		r.StopSearches()
		require.NoError(t, r.Finish())

		report := reportOf(t, r.Searches()[0])
		assert.Equal(t, report.Safe, r.Verdict().Passed)
		if report.Safe {
			require.Equal(t, states, report.Confirmation.States, "after %d slices", slices)
		} else {
			require.True(t, report.Stopped, "after %d slices", slices)
		}
	}
}

func TestUnreachableStateIsConfirmedWithAnyOwnerOfABallot(t *testing.T) {
	v := runSearch(t, scenarioLines("protocol paxos; proposers P1 P2; acceptors A1; "+
		"explore numbers 1..2 values red; expect reachable P2.n = 2; "+
		"expect reachable P2.n = 1; expect unreachable P1.n = 1 and P2.n = 1"))
	require.True(t, v.Passed, expectationDetails(v))
	for _, reached := range v.First.Searches[0].Reached {
		assert.True(t, runSearch(t, reached.Way()).Passed, reached.Way())
	}
}

// After a timeout, P1 picks the number 1 unless P2 has taken it, and otherwise 3.
func TestProposerNeverPicksANumberThatAnotherHasTaken(t *testing.T) {
	v := runSearch(t, scenarioLines("protocol paxos restart=timeout; proposers P1 P2; "+
		"acceptors A1; explore numbers 0..1 values red blue timeouts 1; expect safe; "+
		"expect unreachable P1.n = 1 and P2.n = 1; expect reachable P1.n = 3 and P2.n = 1"))
	require.True(t, v.Passed, expectationDetails(v))
}

func TestSearchSeesALearnerCountADuplicateVote(t *testing.T) {
	v := runSearch(t, scenarioLines("protocol textbook tally=messages learn=acceptors; "+
		"proposers P; acceptors A1 A2; learners L; explore numbers 1..1 values red; "+
		"expect reachable L.value = red and nothing chosen"))
	require.True(t, v.Passed, expectationDetails(v))
}

func TestPlainExpectSafeCoversEveryProperty(t *testing.T) {
	v := runSearch(t, scenarioLines("protocol textbook adopt=none; proposers P1 P2; acceptors A1; "+
		"explore numbers 1..2 values red blue; expect safe promise; expect safe"))
	require.Equal(t, []bool{true, false}, expectationsMet(v))
	// The named property keeps its own search, and so its count of states.
	require.Len(t, v.First.Searches, 2)
}

func TestOnlyASearchWithoutShortcutsClaimsTheShortestOfAllRuns(t *testing.T) {
	s := searchOf(t, "protocol paxos restart=timeout; proposers P1 P2; acceptors A1; "+
		"explore numbers 2..3 values x timeouts 1; expect reachable P1.n = 3", scenario.Bounds{})
	assert.Contains(t, s.Outcome(), "after 2 actions, and no sooner in the quick search")

	s = searchOf(t, violationsBehindShortcuts["Retry"][0], scenario.Bounds{})
	assert.True(t, strings.HasSuffix(s.Outcome(), "and no sooner"), s.Outcome())
}

func TestSearchThatMayBeAMistakeProvesNothing(t *testing.T) {
	const setup = "protocol textbook; proposers P1; acceptors A1; explore "
	for bounds, reason := range map[string]string{
		"":                                        "no property had anything to check",
		"values red blue":                         "no property had anything to check",
		"numbers 1..1 values x y wipes 1":         "`wipes 1` is not a bound",
		"values x y z ballots 1..2 attempts 1":    "`ballots 1` is not a bound",
		"numbers 1..1 values 1 2 3":               "",
		"numbers 1..1 values red blue 3":          "",
		`numbers 1..1 values x y "wipes" 1`:       "",
		"numbers 1..1 values x y z crashes 1":     "",
		"numbers 1..1 values x y 1 wipes depth 9": "",
	} {
		v := runSearch(t, scenarioLines(setup+bounds+"; expect safe"))
		s := v.First.Searches[0]
		assert.Equal(t, reason == "", v.Passed, bounds)
		assert.Equal(t, reason == "", reportOf(t, s).Safe, bounds)
		assert.Equal(t, reason == "", strings.HasPrefix(s.Outcome(), "safe within"), bounds)
		assert.Contains(t, v.First.Expectations[0].Detail, reason)
	}

	v := runSearch(t, scenarioLines(setup+"numbers 1..1 values x y wipes 1; expect safe unique; "+
		"expect in no run violation unique; expect unreachable chosen x and chosen y"))
	assert.Equal(t, []bool{false, false, false}, expectationsMet(v))
}

func TestVerdictGivesTheBoundsAsUnderstood(t *testing.T) {
	const setup = "protocol paxos; proposers P1 P2; acceptors A1; "
	const search = "explore numbers 1..1 values red"
	for text, wanted := range map[string]string{
		search:                        "(no other fault; writes are instant; timers never fire",
		"disk sync 1ms; " + search:    "(no other fault; timers never fire",
		"disk A1 sync 5ms; " + search: "; writes are instant at P1, P2;",
		search + " wipes 1":           "values red, wipes, 1 (",
		search + " attempts 1":        "the bound numbers has no effect",
		search + " losing accepted":   "the bound losing has no effect",
		"explore values red":          "the bound values has no effect",

		search + "; expect every end chosen red": "assume that the proposers take turns",
	} {
		assert.Contains(t, searchOf(t, setup+text, scenario.Bounds{}).Bounds(), wanted)
	}
	assert.Contains(t, reportOf(t, searchOf(t, setup+search, scenario.Bounds{})).Bounds,
		[2]string{"writes", "are instant"})
}

func TestVerdictSaysWhetherTheWitnessIsAsked(t *testing.T) {
	const setup = "; servers S1 S2 S3; schedule by-hand; S1 leads; run 465ms; crash S1; "
	const search = "explore messages once elections 1"
	run := func(protocol, steps string) *scenario.Search {
		return searchOf(t, "protocol multi-paxos rules=2 "+protocol+setup+steps,
			scenario.Bounds{States: 1000})
	}

	const never = "is never asked, unless it is already in use"
	s := run("witness=S3", search)
	assert.Contains(t, s.Outcome(), "; the witness "+never+";")
	assert.Contains(t, reportOf(t, s).Bounds, [2]string{"the witness", never})

	for _, s := range []*scenario.Search{
		run("witness=S3", search+" timeouts 1"),
		run("witness=S3", search+" suspicions 1"),
		run("witness=S3 tick=before-input", search),
	} {
		assert.Contains(t, reportOf(t, s).Bounds, [2]string{"the witness", "may never be asked"})
	}
	assert.NotContains(t, run("witness=none", search).Bounds(), "witness")

	// S2 needs the witness's promise, so it wins only if it has already missed S1.
	for _, steps := range []string{
		search + "; expect unreachable S2 leads",
		"run 120ms; " + search + "; expect reachable S2 leads",
	} {
		v := runSearch(t, scenarioLines("protocol multi-paxos rules=2 witness=S3"+setup+steps))
		assert.Equal(t, []bool{true}, expectationsMet(v), steps)
	}
}

func TestSearchWithAPausedNodeEnds(t *testing.T) {
	s := searchOf(t, "protocol paxos; proposers P1; acceptors A1 A2 A3; schedule by-hand; "+
		"pause A1; explore numbers 1..1 values red", scenario.Bounds{States: 1000})
	require.True(t, s.Complete(), s.Text())
}

// The quick search has a path on which a restarted proposer sends an accept that no real one does.
func TestPathThatNeedsAForgedMessageIsNoViolation(t *testing.T) {
	const text = "protocol textbook; proposers P1 P2; acceptors A1; " +
		"explore attempts 2 values red blue crashes 1 depth 9; expect safe chosen-once"
	s := searchOf(t, text, scenario.Bounds{})
	require.Empty(t, s.Breaks)
	require.True(t, s.Complete(), s.Text())

	s = searchOf(t, text, scenario.Bounds{States: s.Result.Distinct - 1000})
	require.True(t, s.Actors, "the quick search must reach the path")
	require.Empty(t, s.Breaks)
	require.False(t, s.Complete(), s.Text())
}

func TestCounterexampleKeepsTheForgedMessagesOfItsScenario(t *testing.T) {
	s := searchOf(t, "protocol textbook; proposers P1; acceptors A1; schedule by-hand; "+
		"forge accept(n=7 v=blue) P1 -> A1; explore numbers 1..1 values red; "+
		"expect violation chosen-once", scenario.Bounds{})
	require.Len(t, s.Breaks, 1)
	shown := s.Breaks[0].Counterexample()
	require.Contains(t, shown, "\nforge ")
	require.True(t, runSearch(t, shown).Passed, shown)
}

func TestVerdictNamesTheEventsThatNeedTime(t *testing.T) {
	const (
		core   = "protocol multi-paxos rules=2; servers S1 S2; "
		log    = "protocol textbook-log; servers S1 S2; "
		commit = "protocol three-phase-commit; coordinator K; participants R1; "
		rounds = "protocol rounds; servers S1 S2; detector accurate 5ms; "
	)
	for text, wanted := range map[string][]string{
		core + "explore": {"clocks", "timers", "nobody", "further elections"},
		core + "explore timeouts 1 suspicions 1 elections 1": {"clocks"},
		log + "explore timeouts 0 elections 1":               {"clocks", "timers", "nobody"},
		commit + "explore":                                   {"timers", "nobody"},
		rounds + "explore timeouts 1":                        {"nobody"},
		rounds + "explore timeouts 1 suspicions 1":           {"the detector"},
	} {
		s := searchOf(t, text, scenario.Bounds{States: 1})
		terms := reportOf(t, s).Bounds
		var subjects []string
		for _, term := range terms[slices.Index(terms, [2]string{"writes", "are instant"})+1:] {
			subjects = append(subjects, term[0])
			assert.Contains(t, s.Bounds(), term[0]+" "+term[1])
		}
		assert.Equal(t, wanted, subjects, text)
	}
}
