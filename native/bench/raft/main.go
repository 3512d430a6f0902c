// Command raft compares core/paxos with go.etcd.io/raft under three load patterns, with three and
// five nodes, in one goroutine and without disks. It also compares both with a baseline called the
// floor, which only copies the commands between nodes.
//
//	go -C native/bench run ./raft            # or: make bench
//
// Each round measures every cluster in turn, starting with a different one each time. The command
// prints medians, and each ratio is the median of the per-round ratios. It measures the CPU time of
// the process, including garbage collection, so other load on the machine has little effect. Rely
// on the ratios rather than the absolute times. The counts of allocations and messages per command
// are exact.
//
// It does not measure disks, sockets, encoding, elections or recovery.
//
// The core sends few messages under load, because it combines everything that is waiting into one
// message for each peer.
//
// All contenders share one profile for profile-guided optimization. The synod command uses it
// together with profiles of the search and of a cluster, except when `make play` or `make test`
// builds it. `make profile` records them again, and then runs the tests that count allocations.
package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/bench/profile"
)

func main() {
	rounds := flag.Int("rounds", 15, "number of rounds for each cluster and load")
	atLeast := flag.Duration("time", 30*time.Millisecond, "minimum duration of each measurement")
	file := flag.String("profile", "", "write a CPU profile of the run to `file`")
	flag.Parse()
	if *rounds < 1 || *atLeast <= 0 {
		fmt.Fprintln(os.Stderr, "raft: rounds and time must be positive")
		os.Exit(2)
	}
	if *file != "" {
		defer profile.Into(*file)()
	}
	measureAndReport(os.Stdout, *rounds, *atLeast)
}

// The contenders, in the order of the columns.
const (
	etcdColumn     = iota // etcd raft
	paxosColumn           // core/paxos
	copyOnlyColumn        // the baseline, which copies commands without a consensus protocol
	numContenders
)

func newClusters(size int) [numContenders]cluster {
	return [numContenders]cluster{
		etcdColumn:     newEtcdCluster(size),
		paxosColumn:    newPaxosCluster(size),
		copyOnlyColumn: newCopyOnlyCluster(size),
	}
}

func measureAndReport(w io.Writer, rounds int, atLeast time.Duration) {
	fmt.Fprintf(w, "cost per chosen command of %d bytes, medians of %d rounds: etcd raft | core/paxos | floor (copying only)\n",
		payloadBytes, rounds)
	fmt.Fprintf(w, "%-5s %-15s %23s %22s %22s %18s %18s\n", "nodes", "shape", "ns",
		"allocations", "messages", "faster (goal)", "floors (goal)")
	for _, size := range []int{3, 5} {
		all := newClusters(size)
		for _, s := range workloads {
			costs := measureClustersInTurn(all, s, rounds, atLeast)
			fmt.Fprintf(w, "%-5d %-15s %s\n", size, s.name, formatResultRow(costs, s))
		}
	}
}

// measureClustersInTurn measures the clusters in turn, starting with a different one in each round.
func measureClustersInTurn(all [numContenders]cluster, s workload,
	rounds int, atLeast time.Duration) (costs [numContenders][]commandCost) {
	for round := range rounds {
		for k := range all {
			which := (k + round) % numContenders
			costs[which] = append(costs[which], measureCommandCost(all[which], s, atLeast))
		}
	}
	return costs
}

func formatResultRow(costs [numContenders][]commandCost, s workload) string {
	return fmt.Sprintf("%s %s %s %8.1fx (>=%.0fx) %8.1fx (<=%.1fx)",
		formatMedians(costs, "%7.0f", func(c commandCost) float64 { return c.nanos }),
		formatMedians(costs, "%6.2f", func(c commandCost) float64 { return c.allocs }),
		formatMedians(costs, "%6.2f", func(c commandCost) float64 { return c.messages }),
		medianTimeRatio(costs[etcdColumn], costs[paxosColumn]), s.minSpeedupOverEtcd,
		medianTimeRatio(costs[paxosColumn], costs[copyOnlyColumn]), s.maxSlowdownOverBaseline)
}

func formatMedians(
	costs [numContenders][]commandCost, format string, what func(commandCost) float64,
) string {
	var medians []string
	for _, of := range costs {
		medians = append(medians, fmt.Sprintf(format, testenv.MedianOf(of, what)))
	}
	return strings.Join(medians, " |")
}

// medianTimeRatio returns the median over the rounds of a's time divided by b's.
func medianTimeRatio(a, b []commandCost) float64 {
	ratios := make([]float64, len(a))
	for i := range ratios {
		ratios[i] = a[i].nanos / b[i].nanos
	}
	return testenv.Median(ratios)
}
