package main

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

var headings = [numFigures]string{rate: "Requests per second", p50: "Median latency (ms)",
	p99: "p99 latency (ms)", cpu: "CPU time (µs)", allocations: "Allocations"}

// printGroup prints one table for each contender beside Synod, and the goals that were missed.
func printGroup(g group, rows []*row) {
	contenders := len(rows[0].rounds[0])
	if contenders == 1 {
		printTable(g.name+", while profiling", table(g, rows, synod))
		return
	}
	for other := etcd; other < contenders; other++ {
		printTable(g.name+", beside "+contenderNames[other], table(g, rows, other))
	}
	for _, r := range rows {
		for _, f := range g.columns {
			name := fmt.Sprintf("%v, %s, relative to etcd", r.load, headings[f])
			r.goals[f].check(name, r.ratio(f, etcd))
		}
	}
}

// table returns Synod's figures and their ratios to those of another contender.
func table(g group, rows []*row, other int) [][]string {
	cells := [][]string{{"Load", "Clients"}}
	for _, r := range rows {
		name := r.kind
		if g.tls {
			name += ", TLS"
		}
		cells = append(cells, []string{name, strconv.Itoa(r.clients)})
	}
	column := func(heading string, value func(*row) float64) {
		cells[0] = append(cells[0], heading)
		for i, r := range rows {
			cells[i+1] = append(cells[i+1], formatFigure(value(r)))
		}
	}
	for _, f := range g.columns {
		column(headings[f], func(r *row) float64 {
			return r.median(func(s []sample) float64 { return s[synod][f] })
		})
		if other != synod {
			column("Relative to "+contenderNames[other],
				func(r *row) float64 { return r.ratio(f, other) })
		}
	}
	return cells
}

func (r *row) ratio(f figure, other int) float64 {
	return r.median(func(s []sample) float64 { return s[synod][f] / s[other][f] })
}

func (r *row) median(value func(round []sample) float64) float64 {
	var all []float64
	for _, round := range r.rounds {
		all = append(all, value(round))
	}
	return median(all)
}

// formatFigure formats a figure with about as many digits as a measurement can justify.
func formatFigure(x float64) string {
	switch {
	case x < 1.5:
		return fmt.Sprintf("%.2f", x)
	case x < 20:
		return fmt.Sprintf("%.1f", x)
	case x < 1000:
		return fmt.Sprintf("%.0f", x)
	}
	hundreds := int(math.Round(x / 100))
	return fmt.Sprintf("%d,%d00", hundreds/10, hundreds%10)
}

// printTable prints a Markdown table, whose first row holds the headings.
func printTable(title string, rows [][]string) {
	fmt.Printf("\n%s\n\n", title)
	for i, cells := range rows {
		fmt.Println("|", strings.Join(cells, " | "), "|")
		if i == 0 {
			fmt.Println(strings.Repeat("|---", len(cells)) + "|")
		}
	}
	fmt.Println()
}

// goal is a lower or upper bound for a figure. The zero value sets no bound.
type goal struct{ min, max float64 }

// check prints a line if a value misses the goal.
func (g goal) check(name string, value float64) {
	switch {
	case g.min > 0 && value < g.min:
		fmt.Printf("MISSED: %s is %.3g, and the goal is at least %g\n", name, value, g.min)
	case g.max > 0 && value > g.max:
		fmt.Printf("MISSED: %s is %.3g, and the goal is at most %g\n", name, value, g.max)
	}
}
