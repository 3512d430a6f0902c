package scenario_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/library"
)

var oracleSeed = flag.Uint64("oracle-seed", 1, "the seed of the oracle's runs and of its samples")

// An effort limits the work that goes into comparing one search with the oracle.
type effort struct {
	states int // of the search
	runs   int // of the oracle
}

// effortByAcceptors grows with the cluster, because a violation then needs more steps.
var effortByAcceptors = [...]effort{
	1: {states: 20_000, runs: 200},
	2: {states: 100_000, runs: 300},
	3: {states: 2_000_000, runs: 5000},
}

// scenarioLines turns a scenario with semicolons between its lines into an ordinary one.
func scenarioLines(text string) string { return strings.ReplaceAll(text, "; ", "\n") + "\n" }

func searchOf(t *testing.T, text string, limits scenario.Bounds) *scenario.Search {
	t.Helper()
	v, err := searchWithin(scenarioLines(text), limits)
	require.NoError(t, err, text)
	return v.First.Searches[0]
}

// Each of these scenarios has a violation that one shortcut of the quick search hides.
var violationsBehindShortcuts = map[string][]string{
	"Retry": {
		"protocol textbook stale=counted; proposers P1 P2; acceptors A1; " +
			"explore numbers 1..2 values red blue",
		"protocol textbook leader=elected disk=none; proposers P1 P2; acceptors A1; " +
			"explore numbers 1..2 values red blue crashes 1",
		"protocol textbook report=no; proposers P1 P2; acceptors A1; network topology deaf; " +
			"explore numbers 1..2 values red blue",
	},
	"SharedBallot": {
		"protocol textbook numbers=counter prepare-quorum=1 quorum=2; proposers P1 P2; " +
			"acceptors A1 A2; explore numbers 1..1 values red blue",
		"protocol textbook numbers=counter answer=at-least; proposers P1 P2; acceptors A1; " +
			"explore numbers 1..1 values red blue messages once",
		"protocol textbook numbers=counter answer-against=accepted; proposers P1 P2; " +
			"acceptors A1; explore numbers 1..1 values red blue",
	},
	"ReusedBallot": {
		"protocol textbook disk=n_h,n_a,v_a answer=at-least; proposers P; acceptors A1; " +
			"explore numbers 1..1 values red blue crashes 1",
		"protocol textbook disk=n_h,n_a,v_a answer=at-least; proposers P; acceptors A1; " +
			"explore numbers 1..1 values red blue crashes 1 messages once",
		"protocol textbook disk=n_h,n_a,v_a answer=at-least; proposers P; acceptors A1; " +
			"explore attempts 1 values red blue restarts 1 messages once",
		"protocol paxos; proposers P; acceptors A1; " +
			"explore numbers 1..1 values red blue crashes 1 losing n messages once",
	},
	"DeliveredVote": {
		"protocol textbook count=across learn=all; proposers P1 P2; acceptors A1 A2; " +
			"explore numbers 1..2 values red messages once",
		"protocol textbook tally=messages prepare-quorum=1 quorum=2; proposers P; " +
			"acceptors A1 A2; explore numbers 1..1 values red",
		"protocol textbook quorum=1; proposers P1 P2; acceptors A1 A2; " +
			"explore numbers 1..2 values red blue; expect safe agree",
	},
}

func TestSearchFindsWhatTheOracleFindsBehindEachShortcut(t *testing.T) {
	for cause, texts := range violationsBehindShortcuts {
		t.Run(cause, func(t *testing.T) {
			for _, text := range texts {
				for _, actors := range []bool{false, true} {
					s := searchOf(t, text, scenario.Bounds{Actors: actors})
					run := refute(s, 1500, 1)
					require.NotNil(t, run, "the oracle misses the violation in: %s", text)
					if !assert.NotEmpty(t, s.Breaks, "%s\n%s\nbut:\n%s", text, s.Text(), run) {
						continue
					}

					shown := s.Breaks[0].Counterexample()
					assert.NotContains(t, shown, "forge")
					assert.True(t, runSearch(t, shown).Passed, shown)
				}
			}
		})
	}
}

// Without phase 1, a second ballot can replace a chosen value, but a single ballot is still safe.
func TestSearchAndOracleAgreeOnAProposerThatSkipsPhase1(t *testing.T) {
	const cluster = "protocol textbook phase1=skip; proposers P1 P2; acceptors A1 A2 A3; "
	for _, actors := range []bool{false, true} {
		bounds := scenario.Bounds{Actors: actors}
		for _, ballots := range []string{"numbers 1..2", "attempts 1"} {
			text := cluster + "explore " + ballots + " values red blue; expect violation chosen-once"
			s := searchOf(t, text, bounds)
			require.NotNil(t, refute(s, 1500, 1), text)
			require.Len(t, s.Breaks, 1, text)
			require.True(t, runSearch(t, s.Breaks[0].Counterexample()).Passed, text)
		}

		s := searchOf(t, cluster+"explore numbers 1..1 values red blue", bounds)
		require.True(t, s.Complete())
		require.Empty(t, s.Breaks)
		require.Nil(t, refute(s, 300, 1))
	}
}

// A verdictTally counts the outcomes of searches that were compared with the oracle.
type verdictTally struct {
	safe, violated, incomplete, invalid atomic.Int64
}

func (c *verdictTally) String() string {
	return fmt.Sprintf("%d safe, %d with a violation, %d incomplete, %d invalid",
		c.safe.Load(), c.violated.Load(), c.incomplete.Load(), c.invalid.Load())
}

// compare runs the search of a scenario, and fails if the oracle refutes a verdict of "safe".
func (c *verdictTally) compare(t *testing.T, text string, actors bool, e effort) {
	limits := scenario.Bounds{States: e.states, Actors: actors}
	v, err := searchWithin(scenarioLines(text), limits)
	if err != nil {
		c.invalid.Add(1) // such as a quorum of more acceptors than there are
		return
	}

	s := v.First.Searches[0]
	switch {
	case len(s.Breaks) > 0:
		c.violated.Add(1)
		// A false alarm is as wrong as a false "safe".
		shown := s.Breaks[0].Counterexample()
		assert.NotContains(t, shown, "\nforge ", text)
		replay, err := searchWithin(shown, limits)
		if assert.NoError(t, err, "%s\n%s", text, shown) {
			assert.NotContains(t, expectationsMet(replay), false, "%s\n%s", text, shown)
		}
	case s.Complete():
		c.safe.Add(1)
		assert.Nil(t, refute(s, e.runs, *oracleSeed), "%s\n%s", text, s.Text())
	default:
		c.incomplete.Add(1)
		assert.NotContains(t, s.Full, "no real run", text)
	}
}

// compareAll compares the searches of many scenarios with the oracle, on all cores.
func compareAll(t *testing.T, texts []string, e effort) *verdictTally {
	const groups = 16
	tally := new(verdictTally)
	t.Run("group", func(t *testing.T) {
		for group := range groups {
			t.Run(strconv.Itoa(group), func(t *testing.T) {
				t.Parallel()
				for i := group; i < len(texts); i += groups {
					// Every fifth search starts with full states, like `synod explore --actors`.
					tally.compare(t, texts[i], i%5 == 4, e)
				}
			})
		}
	})
	t.Logf("seed %d, %d searches: %s", *oracleSeed, len(texts), tally)
	return tally
}

// optionWords returns every value of a protocol's options other than the default, as NAME=VALUE.
func optionWords(protocol string) (words []string) {
	for _, option := range protocols.Find(protocol).Options {
		for _, value := range option.Values[1:] {
			values := []string{value}
			switch {
			case value == "N":
				values = []string{"1", "2", "3"}
			case value == "RANGE":
				values = []string{"5ms"}
			case value == "id*RANGE":
				values = []string{"id*5ms"}
			case option.List && value != "none":
				values = []string{listWithout(option.Values[1:], value)}
			}
			for _, v := range values {
				words = append(words, option.Name+"="+v)
			}
		}
	}
	return words
}

// listWithout returns the value of the option `disk` that stores every field but one.
func listWithout(fields []string, omitted string) string {
	kept := slices.DeleteFunc(slices.Clone(fields), func(field string) bool {
		return field == omitted || field == "none"
	})
	return strings.Join(kept, ",")
}

// protocolsWithOptionPairs returns `paxos` and `textbook` with no option, with each option, and
// with each pair of options.
func protocolsWithOptionPairs() (all []string) {
	for _, protocol := range []string{"paxos", "textbook"} {
		all = append(all, protocol)
		words := optionWords(protocol)
		for i, first := range words {
			all = append(all, protocol+" "+first)
			name, _, _ := strings.Cut(first, "=")
			for _, second := range words[i+1:] {
				if !strings.HasPrefix(second, name+"=") {
					all = append(all, protocol+" "+first+" "+second)
				}
			}
		}
	}
	return all
}

// faultBounds are the faults with which every protocol is searched.
var faultBounds = []string{"", " crashes 1", " messages once", " crashes 1 messages once"}

// searchText returns a search of two ballots, with the nodes, disks and timeouts without which the
// protocol's options would have no effect.
func searchText(protocol string, acceptors int, faults string) string {
	text := "protocol " + protocol + "; proposers P1 P2; acceptors A1..A" + strconv.Itoa(acceptors)
	if strings.Contains(protocol, "learn=acceptors") {
		text += "; learners L1"
	}
	if strings.Contains(protocol, "answers=early") {
		text += "; disk sync 1ms"
	}

	numbers := "1..2"
	if strings.Contains(protocol, "numbers=karp") {
		numbers = "10..11"
	}
	retries := strings.Contains(protocol, "restart=timeout") ||
		(strings.Contains(protocol, "backoff=") && strings.Contains(protocol, "refuse=nack"))
	if retries {
		faults += " timeouts 1"
	}
	return text + "; explore numbers " + numbers + " values red blue" + faults
}

// searchesOfOptionPairs returns a search for each pair of options and each of faultBounds.
func searchesOfOptionPairs(acceptors int) (texts []string) {
	for _, protocol := range protocolsWithOptionPairs() {
		for _, faults := range faultBounds {
			texts = append(texts, searchText(protocol, acceptors, faults))
		}
	}
	return texts
}

// sample returns n of the texts.
func sample(texts []string, n int) []string {
	rand.New(rand.NewPCG(*oracleSeed, 0)).Shuffle(len(texts), func(i, j int) {
		texts[i], texts[j] = texts[j], texts[i]
	})
	return texts[:n]
}

func TestOracleRefutesNoVerdictOnSingleOptions(t *testing.T) {
	var texts []string
	for _, word := range optionWords("textbook") {
		texts = append(texts, searchText("textbook "+word, 1, " crashes 1"))
	}
	tally := compareAll(t, texts, effortByAcceptors[1])
	require.Greater(t, 2*tally.safe.Load(), int64(len(texts)))
}

func TestOracleRefutesNoVerdictOnPairsOfOptions(t *testing.T) {
	testenv.Soak(t)
	for acceptors := 1; acceptors <= 3; acceptors++ {
		t.Run(strconv.Itoa(acceptors)+"Acceptors", func(t *testing.T) {
			texts := searchesOfOptionPairs(acceptors)
			if acceptors == 3 {
				texts = sample(texts, 60)
			}
			tally := compareAll(t, texts, effortByAcceptors[acceptors])
			// An incomplete search claims nothing, so it tests nothing.
			require.Less(t, 4*tally.incomplete.Load(), int64(len(texts)))
		})
	}
}

// These scenarios also vary the roles, the steps before the search, and the other bounds.
func TestOracleRefutesNoVerdictOnRandomScenarios(t *testing.T) {
	testenv.Soak(t)
	var texts []string
	generator := scenarioGenerator{rand.New(rand.NewPCG(*oracleSeed, 1))}
	for range 600 {
		texts = append(texts, generator.smallScenario())
	}
	tally := compareAll(t, texts, effortByAcceptors[2])
	require.Greater(t, 3*tally.safe.Load(), int64(len(texts)))
}

// smallScenario generates a search of at most two acceptors.
func (d scenarioGenerator) smallScenario() string {
	nodes := d.oneOf("proposers P1; acceptors A1 A2", "proposers P1 P2; acceptors A1",
		"proposers P1 P2; acceptors A1 A2", "proposers P1 P2 P3; acceptors A1", "servers P1 A1")
	return "protocol " + d.protocolLine() + "; " + nodes + "; " +
		d.rarely(4, "learners L1; ") +
		d.rarely(6, "disk sync 1ms; ") +
		d.rarely(6, "network topology "+d.oneOf("deaf", "mute", "chained", "hub")+"; ") +
		"schedule by-hand; " +
		d.rarely(3, d.steps()) +
		strings.Replace(strings.TrimSpace(d.exploreLine()), "1..2", "1..3", 1) +
		d.rarely(5, " timeouts 1") +
		d.rarely(8, " suspicions 1") +
		d.rarely(3, " messages once"+d.rarely(3, " duplicates 1")) +
		d.rarely(4, "; expect safe "+d.oneOf("agree", "learn", "stable", "unique", "chosen-once"))
}

func TestOracleRefutesNoVerdictOfTheLibrary(t *testing.T) {
	testenv.Soak(t)
	compared := 0
	for _, entry := range library.All() {
		if !strings.Contains(entry.Text, "\nexplore") {
			continue
		}
		for _, s := range allSearches(runSearch(t, entry.Text)) {
			if s.Complete() && len(s.Breaks) == 0 {
				compared++
				assert.Nil(t, refute(s, 5000, *oracleSeed), "%s: %s", entry.ID, s.Text())
			}
		}
	}
	t.Logf("%d searches", compared)
	require.NotZero(t, compared)
}

// allSearches returns the searches of all cases and their controls.
func allSearches(v *scenario.Verdict) (all []*scenario.Search) {
	for _, c := range v.Cases {
		all = append(all, c.Searches...)
		for _, control := range c.Controls {
			all = append(all, control.Searches...)
		}
	}
	return all
}
