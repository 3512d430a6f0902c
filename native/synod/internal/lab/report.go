package lab

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/scenario"
)

// printScenarioResult prints the result of a scenario in human-readable form: one line per
// expectation, with the actual value if it is not met, and then the overall result. other means
// that the scenario ran on a different protocol than the one it names. It then also prints the
// result of each property check.
func printScenarioResult(w io.Writer, name string, v *scenario.Verdict, other bool) {
	if v.Title != "" {
		fmt.Fprintln(w, v.Title)
	}
	single := len(v.Cases) == 1 && v.Cases[0].Runs == 1
	if single && !other {
		printSkippedSteps(w, "  ", v.First.Skipped)
	}
	for i := range v.Cases {
		printCaseResult(w, &v.Cases[i], len(v.Cases) > 1)
	}
	if other {
		printPropertyChecks(w, v.First.Checks)
	}
	if single {
		printFinalState(w, &v.First.Table)
	}
	verdict := "passed"
	if !v.Passed {
		verdict = "FAILED"
	}
	first := &v.First
	end := formatVirtualTime(first.Virtual)
	if first.NotQuiet {
		end += ", not quiet"
	}
	fmt.Fprintf(w, "%s: %s  (%s, seed %d: %d events, %s, trace %016x)\n", name, verdict,
		first.Protocol, first.Seed, first.Events, end, first.TraceHash)
}

func formatVirtualTime(at scenario.Micros) string {
	return fmt.Sprintf("%d.%03d ms", at/1000, at%1000)
}

func printCaseResult(w io.Writer, c *scenario.CaseVerdict, named bool) {
	indent := "  "
	switch {
	case named || c.Name != "" && c.Runs > 1:
		fmt.Fprintf(w, "case %s", c.Name)
		if c.Title != "" {
			fmt.Fprintf(w, " %s", c.Title)
		}
		if c.Runs > 1 {
			fmt.Fprintf(w, ", %d runs", c.Runs)
		}
		fmt.Fprintln(w)
	case c.Runs > 1:
		fmt.Fprintf(w, "%d runs\n", c.Runs)
	}
	printSkippedSteps(w, indent, c.Skipped)
	printExpectations(w, indent, c.Expectations, c.Runs > 1)
	printSearchResults(w, indent, c.Searches)
	for _, x := range c.Checks {
		fmt.Fprintf(w, "%s✗ %s is violated unexpectedly: %s\n", indent, x.Name, x.Detail)
	}
	for _, m := range c.Measures {
		fmt.Fprintf(w, "%s· %s: min %s, median %s, p99 %s, max %s, in %d runs\n", indent, m.Text,
			formatMeasurement(&m, m.Min), formatMeasurement(&m, m.Median),
			formatMeasurement(&m, m.P99), formatMeasurement(&m, m.Max), m.Runs)
	}
	for i := range c.Controls {
		printControlRunResult(w, &c.Controls[i])
	}
}

// formatMeasurement formats a measured value as a count or as a duration.
func formatMeasurement(m *scenario.Measured, n int64) string {
	if m.Times {
		return scenario.Micros(n).String()
	}
	return strconv.FormatInt(n, 10)
}

func printControlRunResult(w io.Writer, v *scenario.RunVerdict) {
	fmt.Fprintf(w, "  control %s\n", v.Protocol)
	printSkippedSteps(w, "    ", v.Skipped)
	printExpectations(w, "    ", v.Expectations, false)
	printSearchResults(w, "    ", v.Searches)
	if v.Unclaimed {
		for _, c := range v.Checks {
			if c.Status == check.Breaks {
				const form = "    ✗ %s is violated unexpectedly: %s\n"
				fmt.Fprintf(w, form, c.Name, c.Detail)
			}
		}
	}
}

func printSkippedSteps(w io.Writer, indent string, skipped []scenario.Skip) {
	for _, s := range skipped {
		how := "skipped"
		if s.Part {
			how = "skipped in part"
		}
		fmt.Fprintf(w, "%s– line %d %s: %s (%s)\n", indent, s.Line, how, s.Text, s.Reason)
	}
}

func printExpectations(w io.Writer, indent string, outcomes []scenario.Outcome, family bool) {
	for i := range outcomes {
		o := &outcomes[i]
		mark := "✓"
		if !o.Met {
			mark = "✗"
		}
		fmt.Fprintf(w, "%s%s %s", indent, mark, o.Expect.Text)
		if !o.Met || family {
			fmt.Fprintf(w, "  — %s", o.Detail)
			if !o.Met {
				fmt.Fprintf(w, " (line %d)", o.Expect.Pos.Line)
			}
		}
		fmt.Fprintln(w)
	}
}

func printPropertyChecks(w io.Writer, checks []check.Result) {
	for _, c := range checks {
		fmt.Fprintf(w, "  %s: %s", c.Name, c.Status)
		if c.Detail != "" {
			fmt.Fprintf(w, ": %s", c.Detail)
		}
		fmt.Fprintln(w)
	}
}

// printFinalState prints the final state, with a row for each variable and a column for each node.
func printFinalState(w io.Writer, t *scenario.Table) {
	if len(t.Rows) == 0 {
		return
	}
	fmt.Fprintln(w)
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintf(tw, "  \t%s\n", strings.Join(t.Nodes, "\t"))
	for i, row := range t.Rows {
		fmt.Fprintf(tw, "  %s\t%s\n", row, strings.Join(t.Cells[i], "\t"))
	}
	tw.Flush()
	fmt.Fprintln(w)
}
