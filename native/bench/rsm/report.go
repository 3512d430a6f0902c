package main

import (
	"fmt"
	"io"
	"runtime/debug"
	"slices"
	"strings"
)

// A setup is a load, and the number of processes in which the nodes run.
type setup struct{ processes, outstanding int }

// A row identifies one line of a table.
type row struct {
	library string
	setup
}

// results holds the samples of each row, in the order of the rounds.
type results map[row][]Sample

func rate(s Sample) float64 { return s.Rate / 1000 }
func p50(s Sample) float64  { return s.P50.Seconds() * 1000 }
func p99(s Sample) float64  { return s.P99.Seconds() * 1000 }
func cpu(s Sample) float64  { return s.CPU.Seconds() * 1e6 / float64(s.Commands) }

// report prints two tables in Markdown: the figures of each library, and Synod's figures divided by
// those of each other library.
func report(w io.Writer, o *options, all results) {
	var rows []row
	for _, s := range o.setups {
		for _, l := range o.libraries {
			rows = append(rows, row{l.name, s})
		}
	}
	printHead(w, "Library", "1,000 commands per second", "Median latency (ms)", "p99 (ms)",
		"CPU per command (µs)")
	for _, r := range rows {
		printRow(w, r, all[r], nil)
	}
	if len(o.libraries) > 1 && all[row{subject, o.setups[0]}] != nil {
		printHead(w, "Synod relative to", "Commands per second", "Median latency", "p99",
			"CPU per command")
	}
	for _, r := range rows {
		if ours := all[row{subject, r.setup}]; ours != nil && r.library != subject {
			printRow(w, r, ours, all[r])
		}
	}
	fmt.Fprintln(w, "\nEach cell is the median of the rounds, with the lowest and the highest.")
	for _, r := range rows {
		var failed Failures
		for _, s := range all[r] {
			failed.add(s.Failures)
		}
		if failed.Count > 0 {
			fmt.Fprintf(w, "%s, %+v: %d commands failed, for example: %s\n", r.library, r.setup,
				failed.Count, failed.Example)
		}
	}
	printVersions(w)
}

func printHead(w io.Writer, columns ...string) {
	fmt.Fprintf(w, "\n| Processes | Outstanding | %s |\n|%s\n", strings.Join(columns, " | "),
		strings.Repeat("---|", 2+len(columns)))
}

// printRow prints the figures of samples. Unless divisors is nil, it first divides each figure by
// that of the same round in divisors.
func printRow(w io.Writer, r row, samples, divisors []Sample) {
	fmt.Fprintf(w, "| %d | %d | %s |", r.processes, r.outstanding, r.library)
	for _, figure := range []func(Sample) float64{rate, p50, p99, cpu} {
		values := make([]float64, len(samples))
		for i, s := range samples {
			if values[i] = figure(s); divisors != nil {
				values[i] /= figure(divisors[i])
			}
		}
		fmt.Fprintf(w, " %s |", formatSpread(values))
	}
	fmt.Fprintln(w)
}

// formatSpread sorts the values in place, and formats their median and their range.
func formatSpread(values []float64) string {
	slices.Sort(values)
	n := len(values)
	median, decimals := (values[(n-1)/2]+values[n/2])/2, 0
	switch {
	case !(median > 0): // the CPU time is known only on Linux
		return "unknown"
	case median < 1:
		decimals = 2
	case median < 10:
		decimals = 1
	}
	return fmt.Sprintf("%.*f (%.*f–%.*f)", decimals, median, decimals, values[0], decimals,
		values[n-1])
}

func printVersions(w io.Writer) {
	build, ok := debug.ReadBuildInfo()
	if !ok {
		return
	}
	for _, m := range build.Deps {
		if strings.Contains(m.Path, "hashicorp/raft") || strings.Contains(m.Path, "dragonboat") {
			fmt.Fprintln(w, m.Path, m.Version)
		}
	}
}
