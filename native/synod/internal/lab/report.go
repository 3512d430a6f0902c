package lab

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/scenario"
)

// report is the result of a scenario, with everything that is needed to explain it.
type report struct {
	file    *scenario.File
	verdict *scenario.Verdict
	cases   []*scenario.Scenario // the first run of each of the verdict's cases
	story   story                // of the very first run
	// otherProtocol, if not nil, has replaced the protocol that the scenario names.
	otherProtocol *scenario.Protocol
}

// runForReport runs a scenario, and prints the warnings of its runs to standard error.
func runForReport(file *scenario.File, choice scenario.Choice) (*report, error) {
	r := &report{file: file, otherProtocol: choice.Protocol}
	inspect := choice.First
	choice.First = func(first *scenario.Run) {
		r.story = storyOf(first)
		if inspect != nil {
			inspect(first)
		}
	}

	var err error
	if r.verdict, err = scenario.RunFile(file, choice); err != nil {
		return nil, err
	}
	printWarnings(r.verdict.Warnings[len(file.Warnings):])

	for i := range r.verdict.Cases {
		if choice.Case != "" {
			i = file.CaseIndex(choice.Case)
		}
		s, err := file.Expand(i, 0)
		if err != nil {
			return nil, err
		}
		r.cases = append(r.cases, s)
	}

	return r, nil
}

// print prints the introduction, one line per expectation, and then the overall result. If the
// scenario ran on another protocol, it prints each property check instead of the expectations.
func (r *report) print(w io.Writer) {
	r.printIntroduction(w)
	v := r.verdict
	single := len(v.Cases) == 1 && v.Cases[0].Runs == 1

	var results strings.Builder
	if single && r.otherProtocol == nil {
		printSkippedSteps(&results, "  ", v.First.Skipped)
	}
	for i := range v.Cases {
		r.printCase(&results, i)
	}
	if r.otherProtocol != nil {
		printPropertyChecks(&results, v.First.Checks)
	}
	if results.Len() > 0 {
		fmt.Fprintf(w, "Checks:\n%s\n", &results)
	}

	if single && !isOnlyAQuestion(&v.First) {
		printFinalState(w, &v.First.Table, r.story.conditions)
	}
	r.printSearchSummary(w)

	verdict := "passed"
	if !v.Passed {
		verdict = "FAILED"
	}
	first := &v.First
	end := formatVirtualTime(first.Virtual)
	if first.NotQuiet {
		end += ", not quiet"
	}
	fmt.Fprintf(w, "%s: %s  (%s, seed %d: %d events, %s, trace %016x)\n", r.file.Name, verdict,
		first.Protocol, first.Seed, first.Events, end, first.TraceHash)
}

func formatVirtualTime(at scenario.Micros) string {
	return fmt.Sprintf("%d.%03d ms", at/1000, at%1000)
}

func (r *report) printCase(w io.Writer, index int) {
	c := &r.verdict.Cases[index]
	s := r.cases[index]
	indent := "  "

	switch {
	case len(r.cases) > 1 || (c.Name != "" && c.Runs > 1):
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

	// The introduction names only the protocol of the first case.
	if p := r.protocolOf(s); formatProtocol(p) != formatProtocol(r.protocolOf(r.cases[0])) {
		label, _ := codeOf(p)
		fmt.Fprintf(w, "%sprotocol %s (%s)\n", indent, formatProtocol(p), label)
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
		r.printControl(w, &s.Controls[i], &c.Controls[i])
	}
}

// formatMeasurement formats a measured value as a count or as a duration.
func formatMeasurement(m *scenario.Measured, n int64) string {
	if m.Times {
		return scenario.Micros(n).String()
	}
	return strconv.FormatInt(n, 10)
}

func (r *report) printControl(w io.Writer, control *scenario.Variant, v *scenario.RunVerdict) {
	label, _ := codeOf(&control.Protocol)
	fmt.Fprintf(w, "  %s (%s)\n", control.Raw, label)
	// A control skips the steps that its protocol lacks. That matters only to explain a failure.
	if !r.verdict.Passed {
		printSkippedSteps(w, "    ", v.Skipped)
	}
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
// conditions has a mark such as "stopped" for each node.
func printFinalState(w io.Writer, t *scenario.Table, conditions []string) {
	if len(t.Rows) == 0 {
		return
	}
	fmt.Fprintln(w, "Final state:")
	headings := slices.Clone(t.Nodes)
	for n, condition := range conditions {
		if condition != "" {
			headings[n] += " (" + condition + ")"
		}
	}
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintf(tw, "  \t%s\n", strings.Join(headings, "\t"))
	for i, row := range t.Rows {
		fmt.Fprintf(tw, "  %s\t%s\n", row, strings.Join(t.Cells[i], "\t"))
	}
	tw.Flush()
	fmt.Fprintln(w)
}
