package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

var (
	simulateFor = flag.Duration("simulate", 0, "simulate new seeds for this long")
	onlySeed    = flag.Int("seed", 0, "simulate this seed only, and print its steps")
	runCount    = flag.Int("runs", 0, "simulate this many seeds, from 1 on")
)

// runScript runs tests/NAME.ts with Node in a project, and returns its output.
func runScript(t testing.TB, dir, name string, args ...string) string {
	t.Helper()
	bundleScript(t, dir, name, packageName)
	return run(t, dir, "node", append([]string{name + ".js"}, args...)...)
}

func TestDurableObjectSimulatorFollowsCloudflareSemantics(t *testing.T) {
	t.Parallel()
	runScript(t, newProject(t), "platform")
}

func TestSimulatedGroupsLoseNoAcknowledgedCommand(t *testing.T) {
	testenv.Seeded(t)
	t.Parallel()
	dir := newProject(t)
	installPrevious(t, dir)
	t.Log(runScript(t, dir, "simulation", simulationArgs()...))
}

// simulationArgs selects the seeds of a simulation.
func simulationArgs() []string {
	switch {
	case *onlySeed != 0:
		return []string{"--seed", fmt.Sprint(*onlySeed), "--runs=1", "--steps"}
	case *simulateFor > 0:
		return []string{"--seed", fmt.Sprint(rand.Int32()),
			"--seconds", fmt.Sprint(simulateFor.Seconds())}
	case *runCount > 0:
		return []string{"--runs", fmt.Sprint(*runCount)}
	case soak:
		return []string{"--runs=100"}
	}
	return nil
}

func TestSimulationKitFindsPlantedBugs(t *testing.T) {
	t.Parallel()
	runScript(t, newProject(t), "kit")
}

func TestSimulationExampleInTheTestingGuideRuns(t *testing.T) {
	eachManual(t, func(t *testing.T, m manual) {
		dir := newProject(t)
		block := regexp.MustCompile("(?s)// stock.test.mjs\n(.*?)\n```")
		write(t, dir, "example.js", block.FindStringSubmatch(m.page(t, "REPLICATED.md"))[1])
		require.Regexp(t, `commands: [1-9]`, run(t, dir, "node", "example.js"))
	})
}

func TestReplicasShareOneWasmInstance(t *testing.T) {
	t.Parallel()
	runScript(t, newProject(t), "pool")
}
