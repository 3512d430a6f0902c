package main

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/synodlab/synod/.ci/testenv"
)

var metricHeadings = [numMetrics]string{
	metricThroughput: "Requests per second",
	metricP50:        "Median latency (ms)",
	metricP99:        "p99 latency (ms)",
	metricCPU:        "CPU time (µs)",
	metricAllocs:     "Allocations",
	metricCoreShare:  "CPU time (% of a core)",
	metricToPut:      "Latency relative to a put",
	metricWritten:    "Written (GB a day)",
	metricRead:       "Read (GB a day)",
}

// printGroupResults prints one table for each contender beside Synod, and the goals that were
// missed.
func printGroupResults(g workloadGroup, rows []*workloadResult) {
	contenders := len(rows[0].samplesByRound[0])
	if contenders == 1 {
		printTable(g.name+", while profiling", comparisonTable(g, rows, contenderSynod))
		return
	}
	for other := contenderEtcd; other < contenders; other++ {
		printTable(g.name+", beside "+contenderNames[other], comparisonTable(g, rows, other))
	}
	for _, r := range rows {
		for _, f := range g.metrics {
			name := fmt.Sprintf("%v, %s, relative to etcd", r.workload, metricHeadings[f])
			r.targets[f].reportIfMissed(name, r.medianSynodMetricRatio(f, contenderEtcd))
		}
	}
}

// comparisonTable returns Synod's figures and their ratios to those of another contender.
func comparisonTable(g workloadGroup, rows []*workloadResult, other int) [][]string {
	cells := [][]string{{"Load", "Clients"}}
	for _, r := range rows {
		name := r.kind
		if g.tls {
			name += ", TLS"
		}
		cells = append(cells, []string{name, strconv.Itoa(r.clients)})
	}

	column := func(heading string, value func(*workloadResult) float64) {
		cells[0] = append(cells[0], heading)
		for i, r := range rows {
			cells[i+1] = append(cells[i+1], formatMetric(value(r)))
		}
	}

	for _, f := range g.metrics {
		column(metricHeadings[f], func(r *workloadResult) float64 {
			return r.median(func(s []metricSample) float64 { return s[contenderSynod][f] })
		})
		if other != contenderSynod {
			column("Relative to "+contenderNames[other],
				func(r *workloadResult) float64 { return r.medianSynodMetricRatio(f, other) })
		}
	}

	return cells
}

func (r *workloadResult) medianSynodMetricRatio(f metricIndex, other int) float64 {
	return r.median(func(s []metricSample) float64 { return s[contenderSynod][f] / s[other][f] })
}

func (r *workloadResult) median(value func(round []metricSample) float64) float64 {
	return testenv.MedianOf(r.samplesByRound, value)
}

// formatMetric formats a figure with about as many digits as a measurement can justify.
func formatMetric(x float64) string {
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

// metricGoal is a lower or upper bound for a figure. The zero value sets no bound.
type metricGoal struct{ min, max float64 }

// reportIfMissed prints a line if a value misses the goal.
func (g metricGoal) reportIfMissed(name string, value float64) {
	switch {
	case g.min > 0 && value < g.min:
		fmt.Printf("MISSED: %s is %.3g, but should be at least %.3g\n", name, value, g.min)
	case g.max > 0 && value > g.max:
		fmt.Printf("MISSED: %s is %.3g, but should be at most %.3g\n", name, value, g.max)
	}
}
