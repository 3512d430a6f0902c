package main

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

var (
	simulateFor = flag.Duration("simulate", 0, "simulate Replicated on new seeds for this long")
	onlySeed    = flag.Int("seed", 0, "simulate Replicated on this seed only, and print its steps")
)

// releasedCommit is release 0.3, the first with Replicated.
const releasedCommit = "c6fe90d0"

var errNoHistory = errors.New("the git history lacks release 0.3; run git fetch --unshallow")

// releasedSource extracts release 0.3 from the git history, and returns its directory.
var releasedSource = sync.OnceValues(func() (string, error) {
	source := filepath.Join(scratchDir, "released")
	if _, err := commandOutput(root, "git", "archive", "--prefix=released/", "--output",
		source+".tar", releasedCommit); err != nil {
		return "", errors.Join(errNoHistory, err)
	}
	_, err := commandOutput(scratchDir, "tar", "-xf", source+".tar")
	return source, err
})

// releasedTarball builds package 0.3, unless SYNOD_RELEASED_NPM names its tarball.
var releasedTarball = sync.OnceValues(func() (string, error) {
	if given := os.Getenv("SYNOD_RELEASED_NPM"); given != "" {
		return given, nil
	}
	source, err := releasedSource()
	if err != nil {
		return "", err
	}
	return commandOutput(source, "go", "run", "-trimpath", "./wasm/npm", "-o", source)
})

// installReleased adds package 0.3 to a project, under the name synod-0.3.
func installReleased(t testing.TB, dir string) {
	t.Helper()
	packed, err := releasedTarball()
	if errors.Is(err, errNoHistory) {
		testenv.Missing(t, "%v", err)
	}
	require.NoError(t, err)
	target := filepath.Join(dir, "node_modules/synod-0.3")
	require.NoError(t, os.Mkdir(target, 0o700))
	run(t, target, "tar", "-xzf", packed, "--strip-components=1")
}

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
	t.Parallel()
	dir := newProject(t)
	installReleased(t, dir)
	var args []string
	switch {
	case *onlySeed != 0:
		args = []string{"--seed", fmt.Sprint(*onlySeed), "--runs=1", "--steps"}
	case *simulateFor > 0:
		args = []string{"--seed", fmt.Sprint(rand.Int32()),
			"--seconds", fmt.Sprint(simulateFor.Seconds())}
	case soak:
		args = []string{"--runs=100"}
	}
	t.Log(runScript(t, dir, "simulation", args...))
}

func TestSimulationKitFindsPlantedBugs(t *testing.T) {
	t.Parallel()
	runScript(t, newProject(t), "kit")
}

func TestSimulationExampleInTheTestingGuideRuns(t *testing.T) {
	t.Parallel()
	dir, manual := newProject(t), testenv.ReadFile(t, "TESTING.md")
	example := regexp.MustCompile("(?s)```js\n(.*?)\n```").FindSubmatch(manual)[1]
	write(t, dir, "example.js", string(example))
	require.Regexp(t, `commands: [1-9]`, run(t, dir, "node", "example.js"))
}

func TestReplicasShareOneWasmInstance(t *testing.T) {
	t.Parallel()
	runScript(t, newProject(t), "pool")
}
