package scenario

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// allScenarioTexts returns all scenario texts that this package's tests use, in a fixed order.
func allScenarioTexts(t testing.TB) []string {
	var all []string
	for _, text := range examples(t) {
		all = append(all, text)
	}
	_, sentences := languageRules(t)
	all = append(all, sentences...)
	slices.Sort(all)
	return all
}

// tryToRun executes the first runs of an arbitrary text with a low event limit, and reports whether
// any of them ran.
func tryToRun(text string) bool {
	f, err := Parse("", text, Known())
	if err != nil {
		return false
	}
	ran := false
	for c := range min(f.CaseCount(), 3) {
		s, err := f.Expand(c, 0)
		if err != nil {
			return ran
		}
		for control := range min(len(s.Controls), 2) + 1 {
			r, err := Begin(s, Setup{Control: control, Rows: true, Search: Bounds{States: 500}})
			if err != nil {
				continue
			}
			r.eventLimit = 3000
			if r.Finish() == nil {
				ran = true
				r.Verdict()
				r.AppendDescription(nil)
			}
		}
	}
	return ran
}

func TestShuffledScenariosRunOrAreRefusedWithoutPanicking(t *testing.T) {
	all := allScenarioTexts(t)
	var lines []string
	for _, text := range all {
		lines = append(lines, strings.Split(text, "\n")...)
	}
	random := rand.New(rand.NewPCG(1, 2))
	ran := 0
	for range 1500 {
		mixed := strings.Split(all[random.IntN(len(all))], "\n")
		for range 1 + random.IntN(4) {
			at := random.IntN(len(mixed))
			if random.IntN(3) == 0 {
				mixed = slices.Delete(mixed, at, at+1)
			} else {
				mixed = slices.Insert(mixed, at, lines[random.IntN(len(lines))])
			}
			if len(mixed) == 0 {
				break
			}
		}
		if tryToRun(strings.Join(mixed, "\n")) {
			ran++
		}
	}
	require.Greater(t, ran, 200)
}

func FuzzAnyTextIsRunOrRefused(f *testing.F) {
	for _, text := range allScenarioTexts(f) {
		f.Add(text)
	}
	f.Add("protocol paxos numbers=modular restart=timeout\nservers 0..63\n0..63 proposes v")
	f.Add(paxosHeader + "schedule by-hand\nforge forward(x) P1 -> A1\n" +
		"forge promise(4294967296) A1 -> P1\nrun")
	f.Add(oneServer + "C1 sends a1..a9999\nhold every request until S1 received reply #9\n" +
		"whenever quiet C1 resends")
	f.Fuzz(func(t *testing.T, text string) { tryToRun(text) })
}

func TestRunIsTheSameHoweverManyEventsEachAdvanceCallProcesses(t *testing.T) {
	compared := 0
	var spare *Run
	for _, text := range allScenarioTexts(t) {
		f, err := Parse("", text, Known())
		require.NoError(t, err)
		s, err := f.Expand(0, 0)
		require.NoError(t, err)
		var hashes [3]uint64
		for i, n := range []int{1, 7, 1000} {
			setup := Setup{Rows: i == 1}
			if i == 2 {
				setup.Spare = spare
			}
			r, err := Begin(s, setup)
			if err != nil {
				continue
			}
			spare = r
			for !r.Advance(n) {
			}
			hashes[i] = r.Hash() ^ r.World.StateHash()
		}
		if hashes[0] != 0 {
			compared++
		}
		require.Equal(t, hashes[0], hashes[1], text)
		require.Equal(t, hashes[0], hashes[2], text)
	}
	require.Greater(t, compared, 90)
}

func TestRunWithForgedMessagesIsSafetyCheckedWithoutPanicking(t *testing.T) {
	for _, options := range []string{"numbers=plain", "numbers=modular leader=elected",
		"numbers=karp learn=all refuse=nack"} {
		violations := 0
		for _, kind := range []string{"prepare", "promise", "accept", "accepted", "chosen", "nack",
			"forward", "request", "reply"} {
			checked := 0
			for _, args := range []string{"", "(9)", "(0)", "(-1,nil)", "(4294967296,v)",
				"(99999999999999999,3,v)", "(v,7)", "(n=3,v=x)"} {
				v, err := runForged(t, options, kind+args)
				if err != nil {
					require.ErrorContains(t, err, "field", "%s: %s%s", options, kind, args)
					continue
				}
				checked++
				if v.Unclaimed {
					violations++
					require.False(t, v.Passed, "%s: %s%s", options, kind, args)
				}
			}
			require.GreaterOrEqual(t, checked, 3, "%s: %s", options, kind)
		}
		require.Positive(t, violations, "%s: no check noticed a forged value", options)
	}
}

// runForged runs single-decree Paxos, and forges the message between nodes of every role.
func runForged(t *testing.T, options, message string) (RunVerdict, error) {
	text := "protocol paxos " + options + "\nproposers P1 P2\nacceptors A1 A2 A3\n" +
		"learners L1\nclients C1\nP1 proposes red\nafter 15ms "
	for _, link := range []string{"A1 -> P1", "P1 -> A1", "L1 -> L1", "C1 -> A2", "A1 -> C1"} {
		text += "forge " + message + " " + link + "\n"
	}
	text += "try P2 suspects P1 P2\ntry A1 suspects P1 P2\nC1 sends m1 to A1\nuntil 1s"
	f, err := Parse("", text, Known())
	if err != nil {
		return RunVerdict{}, err
	}
	s, err := f.Expand(0, 0)
	require.NoError(t, err)
	r, err := Begin(s, Setup{Rows: true})
	require.NoError(t, err)
	if err := r.Finish(); err != nil {
		return RunVerdict{}, err
	}
	require.NotEmpty(t, r.AppendDescription(nil))
	return r.Verdict(), nil
}

func TestForgedUnknownCommandChangesNoState(t *testing.T) {
	for _, machine := range []string{"register", "lock", "bank", "kv", "dice", "log"} {
		requirePassed(t, oneServer+"machine "+machine+"\nforge request(nonsense) C1 -> S1\n"+
			"expect S1 has executed nonsense")
	}
}

func BenchmarkLongRun(b *testing.B) {
	f, err := Parse("", "protocol paxos numbers=modular restart=timeout accept-to=all\n"+
		"proposers P1 P2\n"+
		"acceptors A1 A2 A3\ntimeout 30ms\nP1 proposes red\nafter 15ms P2 proposes blue\n"+
		"until 48s", Known())
	require.NoError(b, err)
	s, err := f.Expand(0, 0)
	require.NoError(b, err)
	for b.Loop() {
		r, err := Begin(s, Setup{})
		require.NoError(b, err)
		require.NoError(b, r.Finish())
		b.ReportMetric(float64(len(r.Log.Records)), "events")
	}
}

func TestMeasurementReportsMinMedianP99AndMaxOverAllRuns(t *testing.T) {
	s := metricSamples{label: "rounds"}
	for n := range int64(200) {
		s.values = append(s.values, 199-n)
	}
	require.Equal(t, Measured{Text: "rounds", Min: 0, Median: 99, P99: 197, Max: 199, Runs: 200},
		s.summarize())
	s.values = []int64{3, 1, 4, 2}
	require.Equal(t, Measured{Text: "rounds", Min: 1, Median: 2, P99: 4, Max: 4, Runs: 4},
		s.summarize())
	require.Equal(t, Measured{Text: "latency m1"},
		(&metricSamples{label: "latency m1"}).summarize())
}
