package main

import (
	"fmt"
	"io"
	"text/tabwriter"
)

// A metric is one measured number.
type metric struct {
	name      string
	value     float64
	decimals  int // after the decimal point
	exactness metricBoundKind
}

// A metricBoundKind says whether a metric is exact, or whether the true value is below or above it.
// A figure is inexact if its measurement timed out.
type metricBoundKind int

const (
	upperBoundOnly metricBoundKind = iota - 1
	exactValue
	lowerBoundOnly
	notMeasured
)

func (b metricBoundKind) String() string {
	return map[metricBoundKind]string{upperBoundOnly: "< ", lowerBoundOnly: "> "}[b]
}

func (m metric) String() string {
	if m.exactness == notMeasured {
		return "-"
	}
	if m.exactness != exactValue {
		return fmt.Sprintf("%v%.0f", m.exactness, m.value)
	}
	return fmt.Sprintf("%.*f", m.decimals, m.value)
}

// A benchmarkResult holds the figures of one measurement, in the same order for both programs.
type benchmarkResult struct {
	title   string
	metrics map[string][]metric // by the name of the program
	notes   []string            // printed below the table
}

// formatRatio formats ours divided by theirs, as a bound if one of them is a bound.
func formatRatio(ours, theirs metric) string {
	if theirs.value == 0 || ours.exactness == notMeasured ||
		(ours.exactness != exactValue && theirs.exactness != exactValue) {
		return "-"
	}
	return fmt.Sprintf("%v%.2f", ours.exactness-theirs.exactness, ours.value/theirs.value)
}

func printResults(w io.Writer, results []benchmarkResult) {
	if len(results) == 0 {
		return
	}

	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\tetcd\tsynod\tsynod/etcd")
	for _, r := range results {
		fmt.Fprintf(table, "%s\t\t\t\n", r.title)
		etcd := r.metrics["etcd"]
		synod := r.metrics["synod"]
		for i := range max(len(etcd), len(synod)) {
			switch {
			case etcd == nil:
				fmt.Fprintf(table, "  %s\t-\t%v\t-\n", synod[i].name, synod[i])
			case synod == nil:
				fmt.Fprintf(table, "  %s\t%v\t-\t-\n", etcd[i].name, etcd[i])
			default:
				fmt.Fprintf(table, "  %s\t%v\t%v\t%s\n", synod[i].name, etcd[i], synod[i],
					formatRatio(synod[i], etcd[i]))
			}
		}
	}
	table.Flush()

	for _, r := range results {
		for _, note := range r.notes {
			fmt.Fprintln(w, note)
		}
	}
}
