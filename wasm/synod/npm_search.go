//go:build wasip1 && npm

package main

import (
	"cmp"
	"slices"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

// This file searches a scenario that has no `explore` line, as `synod explore` does.

// automaticSearchStates is the default limit of such a search, whose bounds can be far too wide.
const automaticSearchStates = 1_000_000

func hasSearches(v *scenario.Verdict) bool {
	controlSearches := func(control scenario.RunVerdict) bool { return len(control.Searches) > 0 }
	return slices.ContainsFunc(v.Cases, func(c scenario.CaseVerdict) bool {
		return len(c.Searches) > 0 || slices.ContainsFunc(c.Controls, controlSearches)
	})
}

// searchEachCase adds the searches of each case to v. It stops at the first case that is not found
// to be safe.
func searchEachCase(f *scenario.File, choice scenario.Choice, v *scenario.Verdict) error {
	choice.Case = ""
	choice.Search.States = cmp.Or(choice.Search.States, automaticSearchStates)

	for i := 0; i < len(v.Cases) && v.Passed; i++ {
		if err := searchCase(f, choice, &v.Cases[i]); err != nil {
			return err
		}
		v.Passed = v.Cases[i].Passed
	}
	v.First.Searches = v.Cases[0].Searches
	return nil
}

// searchCase searches from the beginning of a case's first run, with more faults each time, until
// it finds a violation.
func searchCase(f *scenario.File, choice scenario.Choice, c *scenario.CaseVerdict) error {
	r, err := scenario.First(f, scenario.Choice{Case: c.Name})
	if err != nil {
		return err
	}
	// The searches do not repeat the run's faults, so they may miss the run's own violation.
	for _, result := range r.Verdict().Checks {
		if result.Status == check.Breaks && violatesSafety(r.Log, result.Name) {
			c.Checks = append(c.Checks, result)
			c.Passed = false
		}
	}

	for effort := range scenario.Efforts {
		text, _, err := r.Question(-1, effort)
		if err != nil {
			return err
		}
		question, err := scenario.Parse("", text, scenario.Known())
		if err != nil {
			return err
		}
		answer, err := scenario.RunFile(question, choice)
		if err != nil {
			return err
		}

		s := answer.First.Searches[0]
		c.Searches = append(c.Searches, s)
		c.Passed = c.Passed && answer.Passed && s.Complete()
		if len(s.Breaks) > 0 {
			break
		}
	}
	return nil
}

// violatesSafety reports whether a trace records a violation of a check. A lack of progress, which
// no search looks for, has no such record.
func violatesSafety(log *trace.Log, name string) bool {
	return slices.ContainsFunc(log.Records, func(x trace.Record) bool {
		return x.Kind == trace.Violation && log.Names.Text(x.Note) == name
	})
}
