package fuzz

import (
	"strconv"

	"github.com/synodlab/synod/core/scenario"
)

// dropTryPrefixes removes the prefix `try`, which skips an impossible step, from each step, as long
// as the plan still fails in the same way.
func (s *shrinker) dropTryPrefixes() {
	for i := range s.smallestPlan.Steps {
		if s.smallestPlan.Steps[i].Try {
			s.tryChange(func(p *Plan) { p.Steps[i].Try = false })
		}
	}
}

// result returns the smallest plan found, as a scenario that expects its failure.
func (s *shrinker) result() *Shrunk {
	p := s.smallestPlan.clone()
	p.Title = "Found by seed " + strconv.FormatUint(s.seed, 10) + ": " + s.failure.Name
	// End the scenario at the time of the failure, because the client might get its answer later.
	if s.failure.Name == Unanswered {
		p.Until = s.failure.At
	}
	if s.failure.Claim != "" {
		p.Claims = []string{s.failure.Claim}
	} else {
		p.About = append(p.About, "The scenario language has no expectation for this failure: "+
			firstLine(s.failure.Detail))
	}
	return &Shrunk{Plan: p, Failure: s.failure, Tries: s.tries, Text: formatScenario(p)}
}

// formatScenario returns the formatted scenario. It prefers the readable form with absolute times,
// but that form may behave differently, so it falls back to the exact text that failed.
func formatScenario(p *Plan) string {
	for _, text := range []string{p.Shown(), p.Text()} {
		file, err := scenario.Parse("shrunk", text, scenario.Known())
		if err != nil {
			continue
		}
		if v, err := runScenarioFile(file); err == nil && (v.Passed || len(p.Claims) == 0) {
			return scenario.Format(file)
		}
	}
	return p.Text()
}

// runScenarioFile runs a scenario file. A panic counts as a run that did not pass.
func runScenarioFile(file *scenario.File) (v *scenario.Verdict, err error) {
	defer func() {
		if p := recover(); p != nil {
			v = &scenario.Verdict{}
		}
	}()
	return scenario.RunFile(file, scenario.Choice{})
}

func firstLine(text string) string {
	for i := range text {
		if text[i] == '\n' {
			return text[:i]
		}
	}
	return text
}
