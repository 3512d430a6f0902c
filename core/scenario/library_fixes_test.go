package scenario_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/core/trace"
)

// A control only shows that one run no longer fails, but readers take it for a fix. These tests
// therefore check each control of a failing run against other orders of events, and other faults.

// partialFixes lists the controls that still fail in another run, and the scenario that shows it.
// Each is one step in a document's derivation of Paxos, and no description calls it a complete fix.
var partialFixes = map[string]string{
	"M-20 wait-for-learn": "M-26",
	"M-21 wait-for-learn": "M-26",
	"M-59 wait-for-learn": "M-26",

	"E-23 tickets tell=command support=first":  "E-25",
	"E-25 tickets tell=number support=largest": "E-27",
}

// A fix is a control under which a scenario's steps no longer violate some properties.
type fix struct {
	name       string
	scenario   *scenario.Scenario
	control    scenario.Variant
	protocol   *protocols.Protocol
	failure    *trace.Log // the run without the fix
	properties []string
}

// fixesIn returns the fixes of a library scenario.
func fixesIn(t *testing.T, entry library.Entry) (fixes []fix) {
	file, err := scenario.Parse(entry.ID, entry.Text, scenario.Known())
	require.NoError(t, err)
	for c := range file.CaseCount() {
		s, err := file.Expand(c, 0)
		require.NoError(t, err)
		if len(s.Controls) == 0 {
			continue
		}

		failure := runSteps(t, s, 0)
		properties := violatedProperties(failure)
		for i, control := range s.Controls {
			run := runSteps(t, s, i+1)
			// A control that fails by itself shows another mistake.
			if len(properties) == 0 || len(violatedProperties(run)) > 0 {
				continue
			}
			fixes = append(fixes, fix{
				name:       entry.ID + " " + strings.TrimPrefix(control.Raw, "control "),
				scenario:   s,
				control:    control,
				protocol:   run.Protocol,
				failure:    failure.Log,
				properties: properties,
			})
		}
	}
	return fixes
}

// runSteps runs a scenario or one of its controls, without its searches.
func runSteps(t *testing.T, s *scenario.Scenario, control int) *scenario.Run {
	run, err := scenario.Begin(s, scenario.Setup{Control: control, Finals: &scenario.Finals{}})
	require.NoError(t, err)
	for !run.Searching() && !run.Advance(1) {
	}
	return run
}

func violatedProperties(run *scenario.Run) (names []string) {
	for _, result := range run.Judge.Results(nil) {
		if result.Status == check.Breaks {
			names = append(names, result.Name)
		}
	}
	return names
}

// faults returns the bounds within which the fix must hold. Paxos and Multi-Paxos must survive
// every kind of fault. The simpler protocols that lead up to them fix only the kinds in their run.
func (f *fix) faults() string {
	if f.protocol.Decree != nil {
		return "attempts 1 values x y crashes 1"
	}
	if f.protocol.Name == "multi-paxos" || f.protocol.Name == "textbook-log" {
		return "crashes 1 timeouts 2 suspicions 2"
	}

	happened := func(kind trace.Kind, note string) bool {
		return slices.ContainsFunc(f.failure.Records, func(r trace.Record) bool {
			return r.Kind == kind && (note == "" || f.failure.Names.Text(r.Note) == note)
		})
	}
	bounds := "timeouts 2"
	if happened(trace.Restart, "") {
		bounds += " crashes 1"
	} else if happened(trace.Crash, "") {
		bounds += " crashes 1 restarts 0"
	}
	if happened(trace.Note, trace.Suspects) {
		bounds += " suspicions 2"
	}
	if !happened(trace.Duplicate, "") {
		bounds += " messages once"
	}
	return bounds
}

// searchAfter returns a scenario that takes the first n steps under the control's protocol, issues
// all later commands and proposals, and then searches.
func (f *fix) searchAfter(t *testing.T, n int) *scenario.Scenario {
	s := *f.scenario
	s.Header.Protocol = f.control.Protocol
	s.Body = nil
	s.Common = 0
	for i, step := range stepsOf(f.scenario) {
		step.Try = true // it was written for another protocol
		switch step.Action.(type) {
		case *syntax.Send, *syntax.Propose:
			if i >= n {
				step.When = syntax.When{}
			}
		default:
			if i >= n {
				continue
			}
		}
		s.Body = append(s.Body, &step)
	}

	file, err := scenario.Parse("", scenarioLines("protocol paxos; servers S1; explore "+f.faults()+
		"; expect safe "+strings.Join(f.properties, " ")), nil)
	require.NoError(t, err)
	search, err := file.Expand(0, 0)
	require.NoError(t, err)
	s.Body = append(s.Body, search.Body...)
	return &s
}

func stepsOf(s *scenario.Scenario) (steps []scenario.Step) {
	for _, statement := range s.Body {
		if step, ok := statement.(*scenario.Step); ok {
			steps = append(steps, *step)
		}
	}
	return steps
}

// counterexample tries to violate the properties again, from four moments of the control's run. It
// uses the oracle where the search is too large.
func (f *fix) counterexample(t *testing.T) string {
	for quarter := range 4 {
		n := len(stepsOf(f.scenario)) * quarter / 4
		limits := scenario.Bounds{States: 10_000}
		run, err := scenario.Begin(f.searchAfter(t, n), scenario.Setup{Search: limits})
		require.NoError(t, err)
		require.NoError(t, run.Finish())

		s := run.Searches()[0]
		if len(s.Breaks) > 0 {
			return s.Breaks[0].Counterexample()
		}
		if s.Complete() {
			continue
		}
		if run := refute(s, 1000, *oracleSeed); run != nil {
			return fmt.Sprintf("after %d steps and the remaining commands:\n%s", n, run)
		}
	}
	return ""
}

func TestLibraryFixesHoldInOtherRuns(t *testing.T) {
	testenv.Soak(t)
	var names []string
	for _, entry := range library.All() {
		for _, f := range fixesIn(t, entry) {
			names = append(names, f.name)
			t.Run(f.name, func(t *testing.T) {
				t.Parallel()
				failure := f.counterexample(t)
				if shown, partial := partialFixes[f.name]; partial {
					assert.NotEmpty(t, failure, "it is meant to fail as in %s", shown)
				} else {
					assert.Empty(t, failure, "correct the control, or list it in partialFixes")
				}
			})
		}
	}
	for name := range partialFixes {
		assert.True(t, slices.Contains(names, name), "%s is no longer in the library", name)
	}
}
