package scenario_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/library"
)

// runUntil begins the first run of a text, and advances it until over returns true.
func runUntil(t *testing.T, text string, over func(*scenario.Run) bool) *scenario.Run {
	t.Helper()
	f, err := scenario.Parse("", text, scenario.Known())
	require.NoError(t, err, text)
	s, err := f.Expand(0, 0)
	require.NoError(t, err, text)
	r, err := scenario.Begin(s, scenario.Setup{})
	require.NoError(t, err, text)
	for !over(r) && !r.Advance(1) {
	}
	require.NoError(t, r.Err(), text)
	return r
}

// The search that Question builds for an event must start from the state that the run had at that
// event, unless the run has already violated a check.
func TestWhatIfSearchStartsFromTheSelectedEvent(t *testing.T) {
	testenv.Slow(t)
	asked, wrong := 0, 0
	for i, e := range library.All() {
		r := runUntil(t, e.Text, func(r *scenario.Run) bool { return len(r.Log.Records) > 200 })
		event := len(r.Log.Records) * (i % 4) / 4
		text, words, err := r.Question(event, i%scenario.Efforts)
		if err != nil {
			require.ErrorContains(t, err, "already gone wrong", e.ID)
			wrong++
			continue
		}
		require.Regexp(t, `^messages may .*\. Left out: .*crashes.*further (proposals|commands)`,
			words)
		begun := runUntil(t, text, func(*scenario.Run) bool { return true })
		require.Len(t, begun.Searches(), 1, text)
		reached := func(r *scenario.Run) bool { return len(r.Log.Records) > event }
		state := stateWithout(t, text)
		// The sizes of commands set the replicas' limits from the start, so those lines must stay.
		if _, later, _ := strings.Cut(text, " rest\n"); strings.Contains(later, " of ") {
			state = runUntil(t, text, reached).World.StateHash()
		}
		require.Equal(t, runUntil(t, e.Text, reached).World.StateHash(), state, "%s at %d:\n%s",
			e.ID, event, text)
		asked++
	}
	require.Greater(t, asked, 200)
	require.Greater(t, wrong, 5)
}

// A control repeats steps that were written for another protocol, and skips the impossible ones.
// The search's scenario has no control, so it must mark those steps as optional.
func TestWhatIfSearchStartsFromTheSelectedEventOfAControl(t *testing.T) {
	testenv.Slow(t)
	asked := 0
	for _, e := range library.All() {
		f, err := scenario.Parse("", e.Text, scenario.Known())
		require.NoError(t, err)
		s, err := f.Expand(0, 0)
		require.NoError(t, err)
		controlAfter := func(control, event int) *scenario.Run {
			r, err := scenario.Begin(s, scenario.Setup{Control: control + 1})
			require.NoError(t, err, e.ID)
			for len(r.Log.Records) <= event && !r.Advance(1) {
			}
			return r
		}

		for control := range s.Controls {
			r := controlAfter(control, 200)
			for quarter := 1; quarter <= 4; quarter++ {
				event := (len(r.Log.Records) - 1) * quarter / 4
				text, _, err := r.Question(event, quarter-1)
				if err != nil {
					require.ErrorContains(t, err, "already gone wrong", e.ID)
					continue
				}
				if event < 0 {
					continue
				}

				begun := runUntil(t, text, func(*scenario.Run) bool { return true })
				require.Len(t, begun.Searches(), 1, text)
				require.Equal(t, controlAfter(control, event).World.StateHash(), stateWithout(t, text),
					"%s at %d:\n%s", e.ID, event, text)
				asked++
			}
		}
	}
	require.Greater(t, asked, 100)
}

// stateWithout runs a text that Question returned, but only up to the point where the original run
// was interrupted (the `rest` step). It returns the hash of the state there.
func stateWithout(t *testing.T, text string) uint64 {
	head, _, found := strings.Cut(text, " rest\n")
	require.True(t, found, text)
	r := runUntil(t, head+" rest\n", (*scenario.Run).Ended)
	return r.World.StateHash()
}

// In scenarios such as M-20 and M-27, crashes and late messages alone violate nothing. The search
// must also let one node suspect another.
func TestSearchExploresFalseSuspicions(t *testing.T) {
	const answered = "protocol retrans-accept\nservers S1 S2\nclients C1 C2\nschedule by-hand\n" +
		"C1 sends m1\ndeliver request C1 -> S1\ncrash S1\nC2 sends m2 to S2\n"
	ended := (*scenario.Run).Ended
	require.Empty(t, runUntil(t, answered+"explore messages once\n", ended).Searches()[0].Breaks)
	found := runUntil(t, answered+"explore messages once suspicions 1\n", ended).
		Searches()[0].Breaks
	require.Len(t, found, 1)
	require.Contains(t, found[0].Path, "S2 suspects S1")
	require.True(t, runUntil(t, found[0].Counterexample(), ended).Verdict().Passed)
}

// searchQuestion runs the search in a scenario from Question, up to the given number of states.
// slice is the amount of work per call to Advance.
func searchQuestion(t *testing.T, text string, states, slice int) *scenario.Search {
	t.Helper()
	f, err := scenario.Parse("", text, scenario.Known())
	require.NoError(t, err, text)
	s, err := f.Expand(0, 0)
	require.NoError(t, err, text)
	r, err := scenario.Begin(s, scenario.Setup{Search: scenario.Bounds{States: states}})
	require.NoError(t, err, text)
	for !r.Advance(slice) {
	}
	require.NoError(t, r.Err(), text)
	return r.Searches()[0]
}

// The playground runs a search in increments whose size depends on the wall clock, so the size must
// not affect the result. The test also checks that a search really makes another proposal if its
// description says that it may.
func TestWhatIfSearchIsDeterministicAndUsesOnlyOwnedBallots(t *testing.T) {
	testenv.Slow(t)
	for i, e := range library.All() {
		if i%5 != 1 {
			continue
		}
		r := runUntil(t, e.Text, func(r *scenario.Run) bool { return len(r.Log.Records) > 200 })
		event := len(r.Log.Records)*(i%3)/3 - 1
		text, _, err := r.Question(event, 1+i%2*2)
		if err != nil {
			require.ErrorContains(t, err, "already gone wrong", e.ID)
			continue
		}
		s := searchQuestion(t, text, 100, 1)
		require.Equal(t, s.Text(), searchQuestion(t, text, 100, 1000).Text(), e.ID)
		if event >= 0 {
			require.NotContains(t, s.Bounds(), "no proposer may use", text)
		}
	}
}

func TestSearchListsTheRecoveryActionsItDoesNotExplore(t *testing.T) {
	r := runUntil(t, "protocol paxos\nproposers P1\nacceptors A1 A2 A3\nschedule by-hand\n"+
		"P1 proposes red\nhold prepare P1 -> A1\npause A2\ncut P1 -> A3\ncrash P1\n",
		(*scenario.Run).Ended)
	text, words, err := r.Question(len(r.Log.Records)-1, 1)
	require.NoError(t, err)
	allowed, omitted, _ := strings.Cut(words, "Left out")
	require.NotContains(t, allowed, "proposal", "the only proposer is down")
	require.NotContains(t, text, "numbers")
	for _, repair := range []string{"restarting", "resuming", "healing", "releasing"} {
		require.Contains(t, omitted, repair)
	}
}

func TestSearchFromAMomentSaysThatTimeIsLeftOut(t *testing.T) {
	r := runUntil(t, "protocol multi-paxos\nservers S1\nclients C1\nS1 leads\n"+
		"at 100ms C1 sends m1\n", (*scenario.Run).Ended)
	for effort := range scenario.Efforts {
		_, words, err := r.Question(0, effort)
		require.NoError(t, err)
		require.Contains(t, words, "no lease expires")
		require.Contains(t, words, "at once")
	}

	_, words, err := r.Question(len(r.Log.Records)-1, 0)
	require.NoError(t, err)
	require.NotContains(t, words, "at once", "no command is left")
}

func TestSearchFromAMomentKeepsTheSizesOfLaterCommands(t *testing.T) {
	r := runUntil(t, "protocol multi-paxos\nservers S1\nclients C1\nS1 leads\n"+
		"at 100ms C1 sends m1 of 4KiB to S1\n", (*scenario.Run).Ended)
	text, _, err := r.Question(0, 0)
	require.NoError(t, err)
	require.Contains(t, text, "C1 sends m1 of 4096B to S1")
}
