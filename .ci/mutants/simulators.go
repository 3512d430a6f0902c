package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// These are the possible first words after `simulators:` in the table. A mutant of core/paxos
// without such a line is assumed to break safety, and the simulators must kill it.
const (
	simResultMustKill = "required" // it reproduces a real bug, so the simulators must kill it
	simResultSafe     = "safe:"    // it does not break safety; the reason follows
	simResultMissed   = "missed:"  // it breaks safety but goes undetected; the reason follows

	simResultNodeSimKills = "whole-node" // random whole-node runs must kill it; see nodes.go
)

// minKillPercent is the minimum percentage of safety-breaking mutants that the simulators must
// kill.
const minKillPercent = 90

// simulationTimeout is far longer than a normal simulation. A simulation that exceeds it is stuck
// in an endless loop.
const simulationTimeout = 10 * time.Minute

// simulateCoreMutants runs the swarm, the adversary and the search, and nothing else, against the
// mutants that break safety.
func simulateCoreMutants(all []mutant, wanted *regexp.Regexp) error {
	all = slices.DeleteFunc(slices.Clone(all), func(m mutant) bool {
		return filepath.Dir(m.file) != "core/paxos" ||
			strings.HasPrefix(m.expectedSimResult, simResultSafe) ||
			m.expectedSimResult == simResultNodeSimKills || !wanted.MatchString(m.name)
	})
	if len(all) == 0 {
		return nil
	}

	dir, err := os.MkdirTemp("", "mutant")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	program := filepath.Join(dir, "simulate")
	if err := buildWithMutants(program, all, "./.ci/simulate", "build"); err != nil {
		return err
	}
	if found, err := simulateMutant(program, 0); err != nil || found != "" {
		return errors.Join(err, fmt.Errorf("the simulators fail without a mutant: %s", found))
	}

	var faults []error
	killed := 0
	counted := 0
	for i, m := range all {
		class, reason, _ := strings.Cut(m.expectedSimResult, " ")
		found, err := simulateMutant(program, i+1)
		switch {
		case err != nil:
			return err
		case found != "":
			fmt.Printf("killed     %-64s %s\n", m.name, found)
		case class == simResultMissed:
			fmt.Printf("missed     %-64s %s\n", m.name, reason)
		default:
			fmt.Printf("SURVIVED   %s\n", m.name)
			faults = append(faults, fmt.Errorf("%s: the simulators did not kill it", m.name))
		}

		if class != simResultMustKill {
			counted++
			if found != "" {
				killed++
			}
		}
	}

	fmt.Printf("killed %d of %d mutants that break safety, not counting the required ones\n",
		killed, counted)
	if wanted.String() == "" && killed*100 < counted*minKillPercent {
		faults = append(faults, fmt.Errorf("the kill rate is below %d%%", minKillPercent))
	}
	return errors.Join(faults...)
}

// simulateMutant returns the failure that the simulators find in a mutant, or "" if they find none.
// Mutant 0 is the unmodified core.
func simulateMutant(program string, mutant int) (found string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), simulationTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, "-adversary=10000", "-search")
	cmd.Env = append(os.Environ(), fmt.Sprint(selectedMutantEnv, "=", mutant))
	out, err := cmd.CombinedOutput()
	if exit := (*exec.ExitError)(nil); !errors.As(err, &exit) {
		return "", err
	}
	if ctx.Err() != nil {
		return "the simulation timed out", nil
	}
	found, _, _ = strings.Cut(string(out), "\n")
	if found == "" {
		return "", fmt.Errorf("the simulation of mutant %d failed with no output: %w", mutant, err)
	}
	return found, nil
}
