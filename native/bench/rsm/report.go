package main

import (
	"fmt"
	"io"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/synodlab/synod/.ci/testenv"
)

// A loadConfig is a load, and the layout of the cluster that takes it.
type loadConfig struct {
	layout
	outstanding int
}

// A libraryAndLoad identifies one line of a table.
type libraryAndLoad struct {
	library string
	loadConfig
}

// sampleTable holds the samples of each row, in the order of the rounds.
type sampleTable map[libraryAndLoad][]Sample

func kiloCommandsPerSecond(s Sample) float64 { return s.Rate / 1000 }
func p50Millis(s Sample) float64             { return s.P50.Seconds() * 1000 }
func p99Millis(s Sample) float64             { return s.P99.Seconds() * 1000 }
func cpuMicrosPerCommand(s Sample) float64   { return s.CPU.Seconds() * 1e6 / float64(s.Commands) }

// printResults prints two tables in Markdown: the figures of each library, and Synod's figures
// divided by those of each other library.
func printResults(w io.Writer, o *options, all sampleTable) {
	var rows []libraryAndLoad
	for _, s := range o.loadConfigs {
		for _, l := range o.libraries {
			rows = append(rows, libraryAndLoad{l.name, s})
		}
	}

	printTableHeader(w, "Library", "1,000 commands per second", "Median latency (ms)", "p99 (ms)",
		"CPU per command (µs)")
	for _, r := range rows {
		printRow(w, r, all[r], nil)
	}

	if len(o.libraries) > 1 && all[libraryAndLoad{synodLibraryName, o.loadConfigs[0]}] != nil {
		printTableHeader(w, "Synod relative to", "Commands per second", "Median latency", "p99",
			"CPU per command")
	}
	for _, r := range rows {
		ours := all[libraryAndLoad{synodLibraryName, r.loadConfig}]
		if ours != nil && r.library != synodLibraryName {
			printRow(w, r, ours, all[r])
		}
	}

	fmt.Fprintln(w, "\nEach cell is the median of the rounds, with the lowest and the highest.")
	for _, r := range rows {
		reportIfMissed(w, r, all)
	}
	for _, r := range rows {
		var failed Failures
		for _, s := range all[r] {
			failed.add(s.Failures)
		}
		if failed.Count > 0 {
			fmt.Fprintf(w, "%s, %+v: %d commands failed, for example: %s\n", r.library,
				r.loadConfig, failed.Count, failed.Example)
		}
	}

	printLibraryVersions(w)
}

// rateGoals holds the least ratio of Synod's rate to that of every other library.
var rateGoals = map[loadConfig]float64{
	{oneProcess, 1024}: 1.3,
	{slowDisks, 1}:     1.8,
}

// reportIfMissed prints a line if Synod misses its goal beside the library of a row.
func reportIfMissed(w io.Writer, r libraryAndLoad, all sampleTable) {
	ours := all[libraryAndLoad{synodLibraryName, r.loadConfig}]
	if ours == nil || r.library == synodLibraryName {
		return
	}

	ratios := make([]float64, len(ours))
	for i, s := range ours {
		ratios[i] = s.Rate / all[r][i].Rate
	}
	if ratio, goal := testenv.Median(ratios), rateGoals[r.loadConfig]; ratio < goal {
		fmt.Fprintf(w, "MISSED: with %d outstanding, the rate relative to %s is %.3g, but should be at least %.3g\n",
			r.outstanding, r.library, ratio, goal)
	}
}

func printTableHeader(w io.Writer, columns ...string) {
	fmt.Fprintf(w, "\n| Processes | Added to a sync | Outstanding | %s |\n|%s\n", strings.Join(columns, " | "),
		strings.Repeat("---|", 3+len(columns)))
}

// printRow prints the figures of samples. Unless divisors is nil, it first divides each figure by
// that of the same round in divisors.
func printRow(w io.Writer, r libraryAndLoad, samples, divisors []Sample) {
	fmt.Fprintf(w, "| %d | %v | %d | %s |", r.processes, r.syncDelay, r.outstanding, r.library)
	figures := []func(Sample) float64{
		kiloCommandsPerSecond, p50Millis, p99Millis, cpuMicrosPerCommand,
	}
	for _, figure := range figures {
		values := make([]float64, len(samples))
		for i, s := range samples {
			values[i] = figure(s)
			if divisors != nil {
				values[i] /= figure(divisors[i])
			}
		}
		fmt.Fprintf(w, " %s |", formatMedianAndRange(values))
	}
	fmt.Fprintln(w)
}

func formatMedianAndRange(values []float64) string {
	median := testenv.Median(values)
	decimals := 0
	switch {
	case !(median > 0): // the CPU time is known only on Linux
		return "unknown"
	case median < 1:
		decimals = 2
	case median < 10:
		decimals = 1
	}
	return fmt.Sprintf("%.*f (%.*f–%.*f)", decimals, median, decimals, slices.Min(values),
		decimals, slices.Max(values))
}

func printLibraryVersions(w io.Writer) {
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
