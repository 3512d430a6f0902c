package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/evanw/esbuild/pkg/api"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// newMeteredHost runs tests/NAME.ts with today's package.
func newMeteredHost(b *testing.B, dir, name string) *durableHost {
	bundleTests(b, packageName+"/replicated", api.BuildOptions{
		EntryPoints: []string{"tests/" + name + ".ts"},
		Outdir:      dir,
		Define:      map[string]string{"VERSION": "1"},
	})
	return newDurableHost(b, filepath.Join(dir, name+".js"), "OBJECTS")
}

// workload is a path that a number of clients call at the same time.
type workload struct {
	host    *durableHost
	path    string
	clients int
}

// cost returns the milliseconds of CPU time for each call, when each client calls so many times.
func (w workload) cost(times int) float64 {
	before := cpuMilliseconds(w.host)
	callRepeatedly(w.host, times, slices.Repeat([]string{w.path}, w.clients)...)
	return (cpuMilliseconds(w.host) - before) / float64(times*w.clients)
}

// printCosts prints the median costs of two workloads that take turns, and their ratio.
func printCosts(title string, times int, base, other workload) {
	var baseCosts, otherCosts []float64
	for range samples {
		base.cost(3) // the group may have fallen asleep
		baseCosts = append(baseCosts, base.cost(times))
		other.cost(3)
		otherCosts = append(otherCosts, other.cost(times))
	}
	printRatio(title, testenv.Median(baseCosts), testenv.Median(otherCosts))
}

func printHeading(base, other string) {
	fmt.Printf("%-52s%12s%12s%12s\n", "ms of CPU", base, other, "ratio")
}

func printRatio(title string, base, other float64) {
	fmt.Printf("%-52s%12.2f%12.2f%12.2f\n", "  "+title, base, other, other/base)
}

// BenchmarkObjectCalls compares a class from replicate with one that extends Replicated.
func BenchmarkObjectCalls(b *testing.B) {
	dir := newProject(b)
	commands := newMeteredHost(b, dir, "measure-durable")
	effects := newMeteredHost(b, dir, "measure-object")
	for _, d := range []*durableHost{commands, effects} {
		callRepeatedly(d, 500, numberedPaths("/propose/warm-up", 4)...) // lets V8 optimize the code
	}

	printHeading("Replicated", "replicate")
	for _, c := range []struct{ clients, times int }{{1, 100}, {64, 10}} {
		printCosts(fmt.Sprintf("a call, %d at a time", c.clients), c.times,
			workload{commands, "/propose/busy", c.clients},
			workload{effects, "/propose/busy", c.clients})
	}

	for _, calls := range []int{1, 200} {
		var roundTrips []float64
		for range 5 {
			burst := mustCall[map[string]float64](effects, fmt.Sprint("/burst", calls, "/busy"))
			require.EqualValues(b, calls, burst["runs"], "each method runs once")
			roundTrips = append(roundTrips, burst["roundTrips"])
			time.Sleep(300 * time.Millisecond) // lets the delayed messages arrive
		}
		fmt.Printf("%d at once to one key: %.2f round trips\n", calls, testenv.Median(roundTrips))
	}
}

// BenchmarkObjectLargeState compares a group of ten keys with one of 100,000 keys and 10 MB.
func BenchmarkObjectLargeState(b *testing.B) {
	dir := newProject(b)
	small := newMeteredHost(b, dir, "measure-object")
	large := newMeteredHost(b, dir, "measure-object")
	mustCall[any](small, "/fill10/main")
	mustCall[any](large, "/fill/main")
	for _, d := range []*durableHost{small, large} {
		require.Equal(b, 10, mustCall[int](d, "/list/main"))
		callRepeatedly(d, 250, "/propose/main", "/propose/main", "/list/main", "/list/main")
	}

	printHeading("10 keys", "10 MB")
	for _, c := range []struct{ title, path string }{
		{"a call", "/propose/main"},
		{"a list of ten keys", "/list/main"},
	} {
		printCosts(c.title, 50, workload{small, c.path, 1}, workload{large, c.path, 1})
	}

	// A median would hide the snapshots and digests. This is enough log for the large group to take
	// at least one snapshot.
	const clients, turns = 64, 5
	var smallMean, largeMean float64
	for range turns {
		smallMean += workload{small, "/propose/main", clients}.cost(20) / turns
		largeMean += workload{large, "/propose/main", clients}.cost(80) / turns
	}
	printRatio("a call, 64 at a time, with snapshots (mean)", smallMean, largeMean)

	var wakes [2][]float64
	for range 3 {
		for i, d := range []*durableHost{small, large} {
			mustCall[any](d, "/evict/main")
			wakes[i] = append(wakes[i], workload{d, "/propose/main", 1}.cost(1))
		}
	}
	printRatio("the first call after an eviction",
		testenv.Median(wakes[0]), testenv.Median(wakes[1]))
}
