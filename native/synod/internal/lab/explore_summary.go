package lab

import (
	"fmt"
	"io"
	"strings"
)

// searchOutcomes returns one line for each search of the cases and their controls.
func (r *report) searchOutcomes() (lines []string) {
	for i, c := range r.verdict.Cases {
		prefix := ""
		if c.Name != "" {
			prefix = "case " + c.Name + ", "
		}
		if c.Runs > 1 {
			prefix += fmt.Sprintf("one of %d runs, ", c.Runs)
		}
		for _, s := range c.Searches {
			lines = append(lines, prefix+formatProtocol(r.protocolOf(r.cases[i]))+": "+s.Outcome())
		}
		for j := range c.Controls {
			for _, s := range c.Controls[j].Searches {
				lines = append(lines, prefix+r.cases[i].Controls[j].Raw+": "+s.Outcome())
			}
		}
	}
	return lines
}

// printSearchSummary repeats the outcomes of the searches at the end of the output, because
// expectations and counterexamples can fill several screens.
func (r *report) printSearchSummary(w io.Writer) {
	outcomes := r.searchOutcomes()
	if len(outcomes) > 0 {
		fmt.Fprintf(w, "Search results:\n  %s\n\n", strings.Join(outcomes, "\n  "))
	}
}
