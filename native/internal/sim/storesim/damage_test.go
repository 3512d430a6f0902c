package storesim

import (
	"flag"
	"hash/crc32"
	"maps"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/sim"
	"github.com/synodlab/synod/native/internal/sim/conform"
	"github.com/synodlab/synod/native/internal/sim/seeds"
)

var (
	caseName = flag.String("case", "leaders/clean/down/zeroed/log-00000002/4096",
		"the `name` of the case that TestOneDamageCaseSelectedByNamePasses runs")
	casePattern = flag.String("cases", "", "run only the damage cases that match this `regexp`")
)

// The sample has each kind of damage in each scenario, each scenario in each directory, each file
// of each directory, each kind of damage to each file, and one interruption of each repair.
func TestSampledDiskDamageCasesAreHandledSafely(t *testing.T) {
	testenv.Slow(t)
	all, toInterrupt, err := sim.Cases(newKVWorkload)
	require.NoError(t, err)
	cases := sampleCases(all,
		func(c sim.Case) string { return c.Stop + c.Circumstance + c.Kind },
		func(c sim.Case) string { return c.Stop + c.Circumstance + c.Directory },
		func(c sim.Case) string { return c.Stop + c.File + c.Directory },
		func(c sim.Case) string { return c.File + c.Kind },
		// A promise has a gap only if an undecided vote is hit and the election needs its node.
		func(c sim.Case) string {
			if strings.HasPrefix(c.String(), "leaders/stranded/down/flipped/log") {
				return c.String()
			}
			return ""
		})
	kinds := map[string]bool{}
	for _, c := range cases {
		kinds[c.Kind] = true
	}
	assert.ElementsMatch(t, append(sim.DamageKinds(), sim.MisplacedKinds()...),
		slices.Collect(maps.Keys(kinds)))
	interrupted := sampleCases(interruptedRepairCases(t, toInterrupt), func(c sim.Case) string {
		// This node votes after its log file was deleted, so the moment of the crash matters.
		if c.Directory == "leaders" && c.Stop == "uncached" && c.Kind == "missing" && c.Step < 6 {
			return c.String()
		}
		return c.Directory + c.Stop + c.Damage.String()
	})
	steps := runCases(t, append(cases, interrupted...))
	// The other simulators take the remaining actions of the proved model.
	if *casePattern == "" {
		assert.Positive(t, steps["loseVote"])
		assert.Positive(t, steps["reportLostVote"])
		assert.Positive(t, steps["recoverLostEntry"])
	}
}

func TestAllDamageToDisksIsHandledSafely(t *testing.T) {
	testenv.Soak(t)
	// The heap is small, so collecting garbage less often saves a third of the time.
	defer debug.SetGCPercent(debug.SetGCPercent(800))
	all, toInterrupt, err := sim.Cases(newKVWorkload)
	require.NoError(t, err)
	runCases(t, append(all, interruptedRepairCases(t, toInterrupt)...))
}

func TestOneDamageCaseSelectedByNamePasses(t *testing.T) {
	c, err := sim.ParseCase(*caseName)
	require.NoError(t, err)
	v := c.Run(sim.Options{Trace: true}, newKVWorkload)
	t.Logf("%s\n%s", v.Outcome, strings.Join(v.Log, "\n"))
	if v.Failure != nil {
		t.Error(v.Failure.Detail)
	}
}

// sampleCases picks one case from each group of each grouping, by the hash of its name.
func sampleCases(all []sim.Case, groupings ...func(sim.Case) string) []sim.Case {
	hash := func(c sim.Case) uint32 { return crc32.ChecksumIEEE([]byte(c.String())) }
	picked := map[sim.Case]bool{}
	for _, groupOf := range groupings {
		best := map[string]sim.Case{}
		for _, c := range all {
			if other, ok := best[groupOf(c)]; !ok || hash(c) < hash(other) {
				best[groupOf(c)] = c
			}
		}
		for _, c := range best {
			picked[c] = true
		}
	}
	return slices.DeleteFunc(all, func(c sim.Case) bool { return !picked[c] })
}

// interruptedRepairCases returns the cases that interrupt each of the given repairs at each step.
func interruptedRepairCases(t *testing.T, repairs []sim.Case) (all []sim.Case) {
	for _, c := range repairs {
		all = append(all, c.Interruptions(c.Run(sim.Options{}, newKVWorkload).Steps)...)
	}
	require.NotEmpty(t, all)
	return all
}

// runCases runs cases in parallel, reports each failure, and logs the counts by outcome. It returns
// the actions of the proved model that the cases have taken.
func runCases(t *testing.T, cases []sim.Case) conform.Steps {
	wanted := regexp.MustCompile(*casePattern)
	cases = slices.DeleteFunc(cases, func(c sim.Case) bool {
		return !wanted.MatchString(c.String())
	})
	require.NotEmpty(t, cases)
	var mu sync.Mutex
	var finished int
	counts, steps := map[string]int{}, conform.Steps{}
	run := func(i uint64) seeds.Outcome {
		v := cases[i].Run(sim.Options{}, newKVWorkload)
		if f := v.Failure; f != nil {
			detail, _, _ := strings.Cut(f.Detail, "\n")
			t.Errorf("-case %v: %s: %s", cases[i], f.Name, detail)
		}
		mu.Lock()
		defer mu.Unlock()
		counts[v.Outcome]++
		steps.Add(v.Actions)
		finished++
		// Without any output, the full enumeration would look like a test that hangs.
		if finished%1000 == 0 {
			t.Logf("%d of %d cases have run", finished, len(cases))
		}
		return seeds.Outcome{}
	}
	all := seeds.Range{Count: uint64(len(cases))}
	all.Run(t.Context(), func() func(uint64) seeds.Outcome { return run })
	t.Logf("%6d cases", len(cases))
	for _, outcome := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%6d %s", counts[outcome], outcome)
	}
	return steps
}
