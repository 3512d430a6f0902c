// Package calltest runs the enumeration of failed file calls, for the store and for package rsm.
//
// Each scenario runs once without a fault, which lists the file calls of one node. Each of those
// calls is then made to fail, unless the same code has already made it for the same file.
// For the snapshots and the store's log, only calls in the same scenario count as such repetitions.
// A case has a name such as snapshots/start-killed/31/Open/log-00000002/file/powercut/EIO, with
// these parts:
//
//   - The directory, as in the enumeration of damage that package storesim describes. In a cluster
//     of three, one node lags. There are also "single-large", with a larger log file, and "five".
//   - The activity. It is the "first-start", or a start after a stop that was "clean", "killed",
//     "powercut" or "stranded", or that left the node "ahead" of its peer's snapshot, or with only
//     "undecided" votes to replay. Or it is a repair of real damage from the node's "own" files,
//     from its "peers" or while it is "running". Or the node writes until it takes a "snapshot",
//     has to "trim" its log, to "install" or "supply" a snapshot, or begins its "shutdown".
//   - The number, the method and the file of the first call that fails.
//   - The pattern. The call fails "once", or begins a "burst" of 3 or a "longburst" of 20 failures.
//     Or, until the activity ends, all calls fail that are for its "file", that are of its "kind"
//     (reads or changes), or "all" of them. With "block0" to "block6", a read of the log fails, and
//     so does the retry of that one block.
//   - The ending. Once the errors have ended, the node gets a "clean" restart, or all nodes have a
//     "powercut". Or it is left "alone", and must return, exit, or ask for a restart.
//   - The error, which is EIO, ENOSPC, EACCES or EMFILE. Only calls that can return it fail.
//
// EIO is combined with every pattern and both restarts. Of the other combinations, each call gets a
// fixed sample, with at least one case for each error in which the node is left alone.
//
// No promise, vote or acknowledged write may be forgotten. Unless the scenario has real damage, the
// restarted node must serve with no other peer than the one that lags.
//
// The flag -calls REGEXP selects cases by name. If only one matches, the test prints its log.
package calltest

import (
	"flag"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/synodlab/synod/native/internal/sim"
	"github.com/synodlab/synod/native/internal/sim/seeds"
)

var casePattern = flag.String("calls", "", "fail only the file calls that match this `regexp`")

// A Selection chooses the cases to run. It is either All or Sample.
type Selection func([]sim.CallCase) []sim.CallCase

// All chooses every case.
func All(cases []sim.CallCase) []sim.CallCase { return cases }

// Sample chooses one case for each kind of call and file.
func Sample(cases []sim.CallCase) []sim.CallCase { return sim.SampleOfCalls(cases) }

// Run runs the chosen cases of the scenarios that match a regular expression.
func Run(t *testing.T, newWriter func(*sim.World) sim.Writer, scenarios string, choose Selection) {
	cases, err := sim.CallCases(newWriter, regexp.MustCompile(scenarios).MatchString)
	if err != nil {
		t.Fatal(err)
	}

	wanted := regexp.MustCompile(*casePattern)
	total := len(cases)
	cases = slices.DeleteFunc(choose(cases), func(c sim.CallCase) bool {
		return !wanted.MatchString(c.String())
	})
	if len(cases) == 0 {
		t.Fatal("no case matches")
	}

	// Each case allocates the buffers of a dozen processes, and keeps almost nothing.
	defer debug.SetGCPercent(debug.SetGCPercent(800))

	options := sim.Options{Trace: len(cases) == 1}
	run := func(i uint64) seeds.Outcome {
		r := cases[i].Run(options, newWriter)
		if options.Trace {
			t.Log(strings.Join(r.Log, "\n"), r.Failure)
		}
		if f := r.Failure; f != nil {
			detail, _, _ := strings.Cut(f.Detail, "\n")
			t.Errorf("-calls %v: the check %q fails: %s", cases[i], f.Name, detail)
		}
		return seeds.Outcome{}
	}

	all := seeds.Range{Count: uint64(len(cases))}
	all.Run(t.Context(), func() func(uint64) seeds.Outcome { return run })
	t.Logf("%d of %d cases", len(cases), total)
}
