package main

import (
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// This file runs the mutants that the whole-node simulation must kill.

//go:embed nodes.txt
var nodesTable string

// storesim is the package whose tests run the whole-node simulation.
const storesim = "native/internal/storesim"

// minFindingSeeds is how many of the fixed seeds must find a mutant. One find may be luck, which
// the next change to the node would take away.
const minFindingSeeds = 3

var (
	passedScript = regexp.MustCompile(`--- PASS: (TestRegressions/\S+)`)
	failedCheck  = regexp.MustCompile(`the check "(.+?)" fails`)
	failedSeed   = regexp.MustCompile(`synod fuzz --whole-node --seed \d+: [^:]+`)
)

// runScripts requires each mutant's regression script to fail with every seed.
func runScripts(all []mutant, wanted *regexp.Regexp) error {
	all = slices.DeleteFunc(slices.Clone(all), func(m mutant) bool {
		return m.script == "" || !wanted.MatchString(m.name)
	})
	return killInNodes(all, checkScriptOutput, func(m mutant) []string {
		return []string{"-test.v", "-test.run=^TestRegressions$/^" + m.script + "$"}
	})
}

func checkScriptOutput(out string) (found string, err error) {
	check := failedCheck.FindString(out)
	if name := passedScript.FindStringSubmatch(out); name != nil {
		return "", fmt.Errorf("%s passes", name[1])
	}
	if check == "" || strings.Contains(out, `the check "setup" fails`) {
		return "", fmt.Errorf("the script did not reach its checks:\n%s", out)
	}
	return check, nil
}

// simulateNodes requires the random runs to find the mutants that are marked as wholeNode.
func simulateNodes(all []mutant, wanted *regexp.Regexp) error {
	all = slices.DeleteFunc(slices.Clone(all), func(m mutant) bool {
		return m.simulators != wholeNode || !wanted.MatchString(m.name)
	})
	return killInNodes(all, checkSeedOutput, func(mutant) []string {
		return []string{"-test.run=^TestSeedsWithMembershipChangesPass$"}
	})
}

func checkSeedOutput(out string) (found string, err error) {
	finds := failedSeed.FindAllString(out, -1)
	if len(finds) < minFindingSeeds {
		return "", fmt.Errorf("%d seeds find it, want at least %d", len(finds), minFindingSeeds)
	}
	return fmt.Sprintf("%s, and %d more seeds", finds[0], len(finds)-1), nil
}

// killInNodes runs the tests of storesim with the flags of each mutant. They must pass without the
// mutant. Their output with the mutant goes to check, which returns an error if it has survived.
func killInNodes(all []mutant, check func(out string) (string, error),
	flags func(mutant) []string) error {
	if len(all) == 0 {
		return nil
	}
	dir, err := os.MkdirTemp("", "mutant")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	tests := filepath.Join(dir, "tests")
	if err := buildBundle(tests, all, "./"+storesim, "test", "-c", "-vet=off"); err != nil {
		return err
	}
	run := func(m mutant, number int) ([]byte, error) {
		cmd := exec.Command(tests, append(flags(m), "-test.timeout", simulationLimit.String())...)
		cmd.Dir = storesim
		cmd.Env = append(os.Environ(), "SYNOD_SOAK=1", fmt.Sprint(selectorEnv, "=", number))
		return cmd.CombinedOutput()
	}
	var faults []error
	for i, m := range all {
		if i == 0 || !slices.Equal(flags(m), flags(all[i-1])) {
			if out, err := run(m, 0); err != nil {
				return fmt.Errorf("the simulation fails without a mutant: %w:\n%s", err, out)
			}
		}
		out, _ := run(m, i+1) // only a failed check counts, and not the exit status
		if found, err := check(string(out)); err != nil {
			fmt.Printf("SURVIVED   %s\n", m.name)
			faults = append(faults, fmt.Errorf("%s: %w", m.name, err))
		} else {
			fmt.Printf("killed     %-64s %s\n", m.name, found)
		}
	}
	return errors.Join(faults...)
}
