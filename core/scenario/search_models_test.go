package scenario_test

import (
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario"
)

// scenarioGenerator generates random scenarios that can be searched with either model of the
// proposers: their messages only, or their full state.
type scenarioGenerator struct{ *rand.Rand }

func (d scenarioGenerator) oneOf(words ...string) string { return words[d.IntN(len(words))] }

// rarely returns text with a probability of one in the given number, and "" otherwise.
func (d scenarioGenerator) rarely(times int, text string) string {
	if d.IntN(times) == 0 {
		return text
	}
	return ""
}

// protocolLine generates a single-decree protocol line with a few random options.
func (d scenarioGenerator) protocolLine() string {
	p := protocols.Find(d.oneOf("textbook", "textbook", "textbook", "paxos"))
	text, given := p.Name, map[string]bool{"disk": d.IntN(4) > 0}
	if !given["disk"] && p.Name == "textbook" {
		text += " disk=" + d.oneOf("none", "n_h", "n_a,v_a", "n_h,n_a,v_a", "n_h,n_a,v_a,n",
			"n_h,v_a,n,value", "n_a,v_a,n,value")
	}
	given["disk"] = true
	for range d.IntN(4) {
		o := &p.Options[d.IntN(len(p.Options))]
		if given[o.Name] {
			continue
		}
		given[o.Name] = true
		value := d.oneOf(o.Values...)
		switch value {
		case "N":
			value = d.oneOf("1", "2")
		case "RANGE", "id*RANGE":
			value = "5ms"
		}
		text += " " + o.Name + "=" + value
	}
	return text
}

// steps generates the steps before the search.
func (d scenarioGenerator) steps() (text string) {
	for range 1 + d.IntN(5) {
		text += "try " + d.oneOf("P1 proposes red with 0", "P1 proposes red", "crash A1",
			"deliver prepare P1 -> A1", "deliver promise A1 -> P1", "deliver accept P1 -> A1",
			"restart A1", "restart A1 losing promised", "wipe A1", "cut P1 -> A1",
			"cut A1 -> P1", "pause A1", "pause P1", "crash P1", "restart P1") + "\n"
	}
	return text
}

func (d scenarioGenerator) exploreLine() string {
	return "explore " + d.oneOf("numbers 0..0", "numbers 0..1", "numbers 0..1", "numbers 1..2",
		"attempts 1", "attempts 2") + " values " + d.oneOf("red", "red blue", "red blue") +
		d.rarely(5, " restarts 1") + d.rarely(5, " crashes 1") +
		d.rarely(9, " losing "+d.oneOf("promised", "accepted", "n", "value")) + "\n"
}

func (d scenarioGenerator) scenario() (text string, checks []string) {
	use := d.protocolLine()
	text = "protocol " + use + "\nproposers " + d.oneOf("P1", "P1 P2", "P1 P2") +
		"\nacceptors " + d.oneOf("A1", "A1 A2", "A1 A2 A3", "A1 A2 A3") + "\n" +
		d.rarely(4, "learners "+d.oneOf("L1", "L1 L2")+"\n") + d.rarely(6, "disk sync 1ms\n") +
		"schedule by-hand\n" + d.rarely(4, d.steps()) + d.exploreLine()
	name, _, _ := strings.Cut(use, " ")
	checks = slices.DeleteFunc(slices.Clone(protocols.Find(name).Checks),
		func(c string) bool { return !check.Safety(c) })
	for _, c := range checks {
		text += "expect in no run violation " + c + "\n"
	}
	return text + "expect some end chosen red\nexpect every end chosen red\n" +
		"expect some end nothing chosen\n", checks
}

func searchWithin(text string, limit scenario.Bounds) (*scenario.Verdict, error) {
	f, err := scenario.Parse("", text, scenario.Known())
	if err != nil {
		return nil, err
	}
	return scenario.RunFile(f, scenario.Choice{Search: limit})
}

func searchFindings(v *scenario.Verdict) (broken []string, ends []bool) {
	for _, b := range v.First.Searches[0].Breaks {
		broken = append(broken, b.Check)
	}
	slices.Sort(broken)
	return broken, expectationsMet(v)[len(expectationsMet(v))-3:]
}

// isConclusive reports whether a verdict gives a definite answer.
func isConclusive(v *scenario.Verdict, checks []string) bool {
	all := v.First.Searches
	return (all[0].Complete() || len(all[0].Breaks) == len(checks)) &&
		all[len(all)-1].Result.Bounded == ""
}

// A search that models proposers by their messages must give the same answer as one that tracks
// their full state, for any protocol options, initial steps and bounds.
func TestSearchesAgreeWhetherOrNotProposerStateIsAbstracted(t *testing.T) {
	testenv.Slow(t)
	draws, seed, limit := 60, 0, 4_000
	if s := os.Getenv("SYNOD_DRAWS"); s != "" { // has the form COUNT/FIRST_SEED
		n, from, _ := strings.Cut(s, "/")
		draws, _ = strconv.Atoi(n)
		seed, _ = strconv.Atoi(from)
		limit = 10_000
	}
	compared, reduced := 0, 0
	for ; draws > 0; draws-- {
		seed++
		text, checks := scenarioGenerator{rand.New(rand.NewPCG(uint64(seed), 0))}.scenario()
		real, err := searchWithin(text, scenario.Bounds{Actors: true, States: limit})
		if err != nil || !isConclusive(real, checks) {
			continue // no proposer can start, or the search would take too long
		}
		also, err := searchWithin(text, scenario.Bounds{States: 20 * limit})
		require.NoError(t, err, text)
		if !isConclusive(also, checks) {
			continue
		}
		broken, met := searchFindings(real)
		found, otherMet := searchFindings(also)
		x, y := real.First.Searches[0], also.First.Searches[0]
		why := strconv.Itoa(seed) + "\n" + text + x.Outcome() + "\n" + y.Outcome()
		require.Equal(t, broken, found, why)
		require.Equal(t, met, otherMet, why)
		compared++
		if y.Actors {
			require.Equal(t, x.Result, y.Result, why)
		} else {
			reduced++
		}
	}
	t.Logf("%d compared, in %d of them proposers were their messages", compared, reduced)
	require.Greater(t, 3*reduced, compared)
}

// A proposer that proceeds with a single promise also sends its accept to acceptors that promise
// late, so two values are chosen.
func TestSearchSendsAcceptsToAcceptorsThatPromiseLate(t *testing.T) {
	const text = "protocol textbook prepare-quorum=1 accept-to=responders\n" + threeAcceptors +
		"explore numbers 0..1 values red blue\nexpect violation chosen-once\nexpect shortest 14\n" +
		"expect violation safe-proposal\nexpect shortest 10\n"
	for _, actors := range []bool{false, true} {
		v, err := searchWithin(text, scenario.Bounds{Actors: actors})
		require.NoError(t, err)
		require.True(t, v.Passed, expectationDetails(v))
		require.Equal(t, actors, v.First.Searches[0].Actors)
	}
}

// A proposer that does not store its ballot on disk may reuse it with another value.
func TestSearchFindsViolationsFromReusingAnUnpersistedBallot(t *testing.T) {
	const text = "protocol textbook disk=n_h,n_a,v_a echo=no\n" + threeAcceptors +
		"explore numbers 0..0 values red blue restarts 1\nexpect violation unique\n" +
		"expect violation chosen-once\n"
	for _, actors := range []bool{false, true} {
		v, err := searchWithin(text, scenario.Bounds{Actors: actors})
		require.NoError(t, err)
		require.True(t, v.Passed, expectationDetails(v))
	}
}
