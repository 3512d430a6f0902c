// Command explore compares the exhaustive search of core/explore with the Spin model checker. Both
// search the same state graph: all possible behaviors of the agents of core/paxos with a given
// count of proposal numbers. Spin checks a hand-written model of the agents
// (agents.pml), while Synod runs the agents themselves. The command fails unless both
// find the same number of states.
//
// Each run is a separate process. The rounds are interleaved, and each ratio is the median of the
// per-round ratios. Rates are based on CPU time, which other load on the machine barely affects.
// The speedup from a second thread is based on wall time.
//
// The graph has two proposers and three acceptors, and every message can be delivered any number of
// times. Spin stores exact states, and uses no reductions. When two steps commute, Synod tries only
// one of their orders, so it looks up far fewer transitions. Memory is the peak of the whole
// process. Pass -numbers=2 for a small graph, on which Spin is faster.
//
// # The cost of a state
//
// A state of the production replica costs far more than one of these agents. These figures are the
// medians of three runs on one thread, without a profile. They count the CPU time and the peak
// memory of the whole process.
//
//	Search              States     CPU time per state  Memory per state
//	Agents              7,393,575  0.44 µs             37 bytes
//	Production replica  1,000,000  9.6 µs              700 bytes
//
// The two rows come from these commands:
//
//	go -C native/bench run -pgo=off ./explore -alone=1
//	synod explore --workers 1 --states 1000000
//
// The second searches the cluster of X-22 after each client has sent one command, m1 to S1 and m2
// to S2. Its bounds are `messages once elections 2 crashes 1`.
package main

import (
	"flag"
	"fmt"
	"os"
	"strconv"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/bench/profile"
)

func main() {
	rounds := flag.Int("rounds", 5, "number of rounds")
	numbers := flag.Int("numbers", 3, "how many proposal numbers to search: 2 or 3")
	workers := flag.Int("alone", 0, "run only Synod's search, with this many threads")
	file := flag.String("profile", "",
		"run only Synod's search, with one and with two threads in each round, and write a CPU profile to this `file`")
	flag.Parse()
	if *file != "" {
		defer profile.Into(*file)()
		for range *rounds {
			runSynodSearch(*numbers, 1)
			runSynodSearch(*numbers, 2)
		}
		return
	}
	if *workers > 0 {
		runSynodSearch(*numbers, *workers)
		return
	}
	dir, err := os.MkdirTemp("", "bench-explore")
	must(err)
	defer os.RemoveAll(dir)
	benchmarkAgainstSpinChecker(buildSpinVerifier(dir, *numbers), *numbers, *rounds)
}

// spinHashSizeFlags maps the count of proposal numbers to the flag that sizes Spin's hash table.
// The flag -wN gives 2^N slots, the smallest power of two above the number of states.
var spinHashSizeFlags = map[int]string{2: "-w17", 3: "-w23"}

func benchmarkAgainstSpinChecker(pan string, numbers, rounds int) {
	self, err := os.Executable()
	must(err)

	n := "-numbers=" + strconv.Itoa(numbers)
	var spin, one, two []searchStats
	for range rounds {
		spin = append(spin, measureSearch(pan, "-m10000", spinHashSizeFlags[numbers]))
		one = append(one, measureSearch(self, n, "-alone=1"))
		two = append(two, measureSearch(self, n, "-alone=2"))
	}

	for i := range rounds {
		if spin[i].stateCount != one[i].stateCount || two[i].stateCount != one[i].stateCount {
			panic(fmt.Sprintf("the state counts differ: Spin found %d, Synod %d and %d",
				spin[i].stateCount, one[i].stateCount, two[i].stateCount))
		}
	}

	fmt.Printf("%d states\n\n", one[0].stateCount)
	fmt.Println("|                   | states/s of CPU | bytes/state | wall s |")
	fmt.Println("|-------------------|-----------------|-------------|--------|")
	printResultRow("Spin, exact", spin)
	printResultRow("Synod, one thread", one)
	printResultRow("Synod, two threads", two)

	var speed, memory, speedup []float64
	for i := range rounds {
		speed = append(speed, one[i].statesPerCPUSecond()/spin[i].statesPerCPUSecond())
		memory = append(memory, one[i].bytesPerState()/spin[i].bytesPerState())
		speedup = append(speedup, one[i].wallTime.Seconds()/two[i].wallTime.Seconds())
	}
	fmt.Printf("\nSynod is %.2f times as fast as Spin, and uses %.2f times as much memory\n",
		testenv.Median(speed), testenv.Median(memory))
	fmt.Printf("two threads are %.2f times as fast as one\n", testenv.Median(speedup))
}

func printResultRow(name string, runs []searchStats) {
	fmt.Printf("| %-18s| %15.0f | %11.1f | %6.2f |\n", name,
		testenv.MedianOf(runs, searchStats.statesPerCPUSecond),
		testenv.MedianOf(runs, searchStats.bytesPerState),
		testenv.MedianOf(runs, func(s searchStats) float64 { return s.wallTime.Seconds() }))
}
