package main

import (
	"fmt"
	"io"
	"slices"
)

// A row identifies one line of the table.
type row struct {
	library     string
	outstanding int
}

// results holds the samples of each row, in the order of the rounds.
type results map[row][]sample

func rate(s sample) float64 { return s.rate }
func p50(s sample) float64  { return s.p50.Seconds() * 1000 }
func p99(s sample) float64  { return s.p99.Seconds() * 1000 }

// report prints the table. If Synod was measured, each row of another library also shows Synod's
// figures divided by those of that library.
func report(w io.Writer, o *options, all results) {
	fmt.Fprintf(w, "%11s  %-10s %11s %9s %9s", "outstanding", "library", "commands/s", "p50, ms",
		"p99, ms")
	if len(o.libraries) > 1 && all[row{subject, o.outstanding[0]}] != nil {
		fmt.Fprintf(w, " %20s %7s %7s", subject+"'s ratio: rate", "p50", "p99")
	}
	fmt.Fprintln(w)
	for _, outstanding := range o.outstanding {
		ours := all[row{subject, outstanding}]
		for _, l := range o.libraries {
			samples := all[row{l.name, outstanding}]
			fmt.Fprintf(w, "%11d  %-10s %11.0f %9.2f %9.2f", outstanding, l.name,
				medianOf(samples, rate), medianOf(samples, p50), medianOf(samples, p99))
			if ours != nil && l.name != subject {
				fmt.Fprintf(w, " %19.2fx %6.2fx %6.2fx", ratio(ours, samples, rate),
					ratio(ours, samples, p50), ratio(ours, samples, p99))
			}
			var failed failures
			for _, s := range samples {
				failed.add(s.failures)
			}
			if failed.count > 0 {
				fmt.Fprintf(w, "  %d failed, for example: %v", failed.count, failed.example)
			}
			fmt.Fprintln(w)
		}
	}
}

func medianOf(samples []sample, figure func(sample) float64) float64 {
	values := make([]float64, len(samples))
	for i, s := range samples {
		values[i] = figure(s)
	}
	return median(values)
}

// ratio returns the median over the rounds of a's figure divided by b's.
func ratio(a, b []sample, figure func(sample) float64) float64 {
	ratios := make([]float64, len(a))
	for i := range ratios {
		ratios[i] = figure(a[i]) / figure(b[i])
	}
	return median(ratios)
}

// median sorts the values in place and returns their median.
func median(values []float64) float64 {
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}
