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

// releasedBuilds holds a function for each commit that builds its package once, and returns the
// path of the tarball.
var releasedBuilds sync.Map

// releasedSource extracts a release from the git history, and returns its directory.
func releasedSource(commit string) (string, error) {
	source, err := os.MkdirTemp(scratchDir, commit)
	if err != nil {
		return "", err
	}
	if _, err := commandOutput(root, "git", "archive", "-o", source+".tar", commit); err != nil {
		return "", errors.Join(errNoHistory, err)
	}
	_, err = commandOutput(source, "tar", "-xf", source+".tar")
	return source, err
}

var errNoHistory = errors.New("the git history lacks a release; run git fetch --unshallow")

// releasedTarball builds the package of a release, unless SYNOD_RELEASED_NPM_<commit> names it.
func releasedTarball(commit string) (string, error) {
	if given := os.Getenv("SYNOD_RELEASED_NPM_" + commit); given != "" {
		return given, nil
	}
	build, _ := releasedBuilds.LoadOrStore(commit, sync.OnceValues(func() (string, error) {
		source, err := releasedSource(commit)
		if err != nil {
			return "", err
		}
		return commandOutput(source, "go", "run", "-trimpath", "./wasm/npm", "-o", source)
	}))
	return build.(func() (string, error))()
}

// installReleased adds the package of a release to a project, under a name such as synod-0.3.
func installReleased(t testing.TB, dir, version string) {
	t.Helper()
	packed, err := releasedTarball(testenv.Releases(t, version)[0].Commit)
	if errors.Is(err, errNoHistory) {
		testenv.Missing(t, "%v", err)
	}
	require.NoError(t, err)
	target := filepath.Join(dir, "node_modules/synod-"+version)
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
	installReleased(t, dir, "0.3")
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
	if args != nil {
		for _, r := range testenv.Releases(t, "0.4") {
			installReleased(t, dir, r.Version)
			args = append(args, "--previous=synod-"+r.Version)
		}
	}
	t.Log(runScript(t, dir, "simulation", args...))
}

func TestSimulationContinuesIfATimerRaisesTheVersionBeforeARollback(t *testing.T) {
	t.Parallel()
	dir := newProject(t)
	installReleased(t, dir, "0.3")
	steps := runScript(t, dir, "simulation", "--seed=1875", "--runs=1", "--steps")
	require.Regexp(t, `roll back all objects\n.*deploy to all objects`, steps,
		"the seed no longer reaches this situation, so find another one")
}

func TestSimulationKitFindsPlantedBugs(t *testing.T) {
	t.Parallel()
	runScript(t, newProject(t), "kit")
}

func TestSimulationExampleInTheTestingGuideRuns(t *testing.T) {
	t.Parallel()
	dir, manual := newProject(t), testenv.ReadFile(t, "REPLICATED-tutorial.md")
	example := regexp.MustCompile("(?s)// stock.test.mjs\n(.*?)\n```").FindSubmatch(manual)[1]
	write(t, dir, "example.js", string(example))
	require.Regexp(t, `commands: [1-9]`, run(t, dir, "node", "example.js"))
}

func TestReplicasShareOneWasmInstance(t *testing.T) {
	t.Parallel()
	runScript(t, newProject(t), "pool")
}
