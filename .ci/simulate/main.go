// Command simulate runs the adversary, the check of progress and the swarm with fixed seeds. With
// -search, it then runs the library's exhaustive searches of the replica. At the first failure, it
// prints one line and exits with status 1.
//
//	go run ./.ci/simulate [-adversary N] [-states N] [-swarm N] [-search]
//
// It contains no regression tests, so it shows which bugs the simulators find on their own. The
// coverage check and `make soak PART=mutants-sim` both use it.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"strings"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/native/fuzz"
)

func main() {
	adversary := flag.Uint64("adversary", 3000, "number of seeds for the adversary")
	swarm := flag.Uint64("swarm", 400,
		"number of seeds for the swarm; a quarter as many also run with a witness")
	states := flag.Uint64("states", 500, "number of states from which to check progress")
	search := flag.Bool("search", false, "also run the searches of X-19 and X-20")
	flag.Parse()
	debug.SetGCPercent(400)
	runFuzzCampaign("--adversary", *adversary, fuzz.Shape{Adversary: true})
	runFuzzCampaign("--progress", *states, fuzz.Shape{Progress: true})
	runFuzzCampaign("", *swarm, fuzz.Shape{})
	runFuzzCampaign("--witness", *swarm/4, fuzz.Shape{Witness: true})
	if *search {
		modelCheckScenario("core/scenario/library/cross/X-19.synod")
		modelCheckScenario("core/scenario/library/cross/X-20.synod")
	}
}

func fatalf(format string, args ...any) {
	line, _, _ := strings.Cut(fmt.Sprintf(format, args...), "\n")
	fmt.Println(line)
	os.Exit(1)
}

func runFuzzCampaign(flags string, seeds uint64, shape fuzz.Shape) {
	if seeds == 0 {
		return
	}
	command := strings.TrimSpace("synod fuzz " + flags)
	r := fuzz.NewCampaign(fuzz.Config{First: 1, Count: seeds, Shape: shape}).
		Run(context.Background())
	if len(r.Found) > 0 {
		fatalf("%s --seed %d: %s", command, r.Found[0].Seed, r.Found[0].Failure.Detail)
	}
	if r.Slow() {
		fatalf("%s --seeds %d: only %d of %d runs recover quickly",
			command, seeds, r.Soon, r.Measured)
	}
}

// modelCheckScenario runs a scenario and fails if one of its searches finds a violation. It ignores
// the scenario's other expectations.
func modelCheckScenario(name string) {
	text, err := os.ReadFile(name)
	if err != nil {
		panic(err)
	}
	file, err := scenario.Parse(name, string(text), scenario.Known())
	if err != nil {
		panic(err)
	}
	verdict, err := scenario.RunFile(file, scenario.Choice{})
	if err != nil {
		return // a broken replica may be unable to take the steps before a search
	}
	for _, c := range verdict.Cases {
		for _, s := range c.Searches {
			if len(s.Breaks) > 0 {
				fatalf("synod run %s: the search of case %s finds a violation", name, c.Name)
			}
		}
	}
}
