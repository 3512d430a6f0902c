package storesim

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/sim"
)

var (
	scriptSeeds = flag.Uint64("script-seeds", 8, "the `number` of seeds for each regression script")
	scriptLog   = flag.Bool("script-log", false, "print the log of each regression script")
)

// newIdleService turns off automatic compaction, whose commands would hide the bugs that need an
// idle cluster.
func newIdleService(w *sim.World) sim.Writer {
	s := newKVWorkload(w).(*kvWorkload)
	s.historyRetention = 0
	return s
}

func TestRegressionScriptsPass(t *testing.T) {
	testenv.Slow(t)
	for _, script := range sim.Regressions() {
		seeds := *scriptSeeds
		if script.Long {
			seeds = (seeds + 3) / 4
		}
		for seed := range seeds {
			t.Run(fmt.Sprint(script.Name, "/", seed), func(t *testing.T) {
				r := script.Run(seed, sim.Options{Trace: *scriptLog}, newIdleService)
				if *scriptLog {
					t.Log(strings.Join(r.Log, "\n"))
				}
				if f := r.Failure; f != nil {
					t.Errorf("the check %q fails: %s", f.Name, f.Detail)
				}
			})
		}
	}
}

func TestReplacementOfASilentLeaderIsLogged(t *testing.T) {
	testenv.Slow(t)
	scripts := sim.Regressions()
	i := slices.IndexFunc(scripts, func(r sim.Regression) bool { return r.Name == "leader-falls-silent" })
	r := scripts[i].Run(1, sim.Options{Trace: true}, newIdleService)
	assert.Regexp(t, `a silent leader was replaced old=1 new=[23] after=1\d\dms`, strings.Join(r.Log, "\n"))
}

func TestEveryRegressionScriptHasAMutationTest(t *testing.T) {
	table, err := os.ReadFile("../../../../.ci/mutants/nodes.txt")
	require.NoError(t, err)
	var scripts, named []string
	for _, script := range sim.Regressions() {
		scripts = append(scripts, script.Name)
	}
	for _, line := range regexp.MustCompile(`(?m)^script: (.*)`).FindAllSubmatch(table, -1) {
		named = append(named, string(line[1]))
	}
	slices.Sort(named)
	assert.ElementsMatch(t, scripts, slices.Compact(named))
}
