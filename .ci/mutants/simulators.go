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

// The first word behind `simulators:` in the table. A mutant of core/paxos without that line breaks
// safety, and the simulators are expected to kill it.
const (
	required = "required" // it was a real bug, so they must kill it
	harmless = "safe:"    // it does not break safety, for the reason that follows
	missed   = "missed:"  // it breaks safety and they miss it, for the reason that follows
)

// leastShare is the percentage of the mutants that break safety which the simulators must kill.
const leastShare = 90

// simulationLimit is far more than a simulation takes. One that exceeds it has met an endless loop.
const simulationLimit = 10 * time.Minute

// simulateAll runs the swarm, the adversary and the search, and nothing else, against the mutants
// that break safety.
func simulateAll(all []mutant, wanted *regexp.Regexp) error {
	all = slices.DeleteFunc(all, func(m mutant) bool {
		return filepath.Dir(m.file) != "core/paxos" || strings.HasPrefix(m.simulators, harmless) ||
			m.tests != "" || !wanted.MatchString(m.name)
	})
	dir, err := os.MkdirTemp("", "mutant")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	program, err := bundle(dir, all)
	if err != nil {
		return err
	}
	if found, err := simulate(program, 0); err != nil || found != "" {
		return errors.Join(err, fmt.Errorf("the simulators fail without a mutant: %s", found))
	}
	var faults []error
	killed, counted := 0, 0
	for i, m := range all {
		class, reason, _ := strings.Cut(m.simulators, " ")
		found, err := simulate(program, i+1)
		switch {
		case err != nil:
			return err
		case found != "":
			fmt.Printf("killed     %-64s %s\n", m.name, found)
		case class == missed:
			fmt.Printf("missed     %-64s %s\n", m.name, reason)
		default:
			fmt.Printf("SURVIVED   %s\n", m.name)
			faults = append(faults, fmt.Errorf("%s: the simulators do not find it", m.name))
		}
		if class != required {
			if counted++; found != "" {
				killed++
			}
		}
	}
	fmt.Printf("besides the required ones, %d of %d mutants that break safety were killed\n",
		killed, counted)
	if wanted.String() == "" && killed*100 < counted*leastShare {
		faults = append(faults, fmt.Errorf("that is less than %d%%", leastShare))
	}
	return errors.Join(faults...)
}

// simulate returns the failure that the simulators find in a mutant, or "". Mutant 0 is the core as
// it is.
func simulate(program string, mutant int) (found string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), simulationLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, "-adversary=10000", "-search")
	cmd.Env = append(os.Environ(), fmt.Sprint(selector, "=", mutant))
	out, err := cmd.CombinedOutput()
	if exit := (*exec.ExitError)(nil); !errors.As(err, &exit) {
		return "", err
	}
	if ctx.Err() != nil {
		return "the simulation does not end", nil
	}
	if found, _, _ = strings.Cut(string(out), "\n"); found == "" {
		return "", fmt.Errorf("the simulation of mutant %d ended without a word: %w", mutant, err)
	}
	return found, nil
}
