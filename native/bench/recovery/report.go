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
)

func (b metricBoundKind) String() string {
	return map[metricBoundKind]string{upperBoundOnly: "< ", lowerBoundOnly: "> "}[b]
}

func (f metric) String() string {
	if f.exactness != exactValue {
		return fmt.Sprintf("%v%.0f", f.exactness, f.value)
	}
	return fmt.Sprintf("%.*f", f.decimals, f.value)
}

// A benchmarkResult holds the figures of one measurement, in the same order for both programs.
type benchmarkResult struct {
	title                     string
	etcdMetrics, synodMetrics []metric
}

// formatRatio formats ours divided by theirs, as a bound if one of them is a bound.
func formatRatio(ours, theirs metric) string {
	if theirs.value == 0 || ours.exactness != exactValue && theirs.exactness != exactValue {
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
		for i, ours := range r.synodMetrics {
			theirs := r.etcdMetrics[i]
			fmt.Fprintf(table, "  %s\t%v\t%v\t%s\n", ours.name, theirs, ours,
				formatRatio(ours, theirs))
		}
	}
	table.Flush()
}
