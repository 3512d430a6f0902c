// Command prove checks the proof of the protocol in core/paxos/paxos.model with z3.
//
//	go run ./.ci/prove [-run PATTERN] [-v] [-print]
//	go run ./.ci/prove -generate
//
// It shows that the invariants are inductive, that the lemmas hold, that every action is possible,
// and that each mistake in controls.go breaks the proof. With -generate, it instead translates the
// model's actions to Go, for the package that checks simulated runs against them.
//
// A timeout or an answer of "unknown" fails a goal. For a failed goal, the command prints a small
// counterexample if it finds one: the action's parameters, the state before the step, and the
// changes. That state need not be reachable. If it is not, strengthen an invariant, or add one to
// the list after `using`.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"time"
)

// These paths are relative to the root of the repository.
const (
	modelFile     = "core/paxos/paxos.model"
	generatedFile = "native/internal/sim/conform/model.gen.go"
)

var (
	goalFilter = flag.String("run", "",
		"check only the goals that match this regular expression")
	verbose        = flag.Bool("v", false, "list each goal with its duration")
	printGoalsOnly = flag.Bool("print", false,
		"print the goals as SMT-LIB instead of checking them")
	generateGoFlag = flag.Bool("generate", false, "write "+generatedFile)
	solverPath     = flag.String("z3", "z3", "the `path` of z3")
	solverTimeout  = flag.Duration("timeout", 5*time.Minute, "the time limit for each goal")
)

func main() {
	flag.Parse()
	if err := proveModelOrGenerateGo(); err != nil {
		fmt.Fprintln(os.Stderr, "prove:", err)
		os.Exit(1)
	}
}

func proveModelOrGenerateGo() error {
	text, err := os.ReadFile(modelFile)
	if err != nil {
		return err
	}
	m, err := parseModel(string(text))
	if err != nil {
		return fmt.Errorf("%s: %w", modelFile, err)
	}

	if *generateGoFlag {
		code, err := generateGo(m)
		if err != nil {
			return err
		}
		return os.WriteFile(generatedFile, code, 0o644)
	}

	all := proofGoals(m)
	for _, c := range modelMutations {
		g, err := c.counterexampleGoal(string(text))
		if err != nil {
			return fmt.Errorf("the control %q: %w", c.description, err)
		}
		all = append(all, g)
	}
	return checkGoals(all)
}

func checkGoals(all []proofGoal) error {
	wanted, err := regexp.Compile(*goalFilter)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(g proofGoal) bool {
		return !wanted.MatchString(g.description)
	})
	if len(all) == 0 {
		return fmt.Errorf("no goal matches %q", *goalFilter)
	}

	var failures []error
	answers := map[string]int{}
	for _, g := range all {
		if *printGoalsOnly {
			fmt.Printf("; %s\n(reset)\n%s(check-sat)\n", g.description, g.smtText)
			continue
		}

		began := time.Now()
		failures = append(failures, g.check(*solverPath, *solverTimeout))
		answers[g.expectedAnswer]++
		if *verbose {
			fmt.Printf("%6.2f s  %s\n", time.Since(began).Seconds(), g.description)
		}
	}

	if err := errors.Join(failures...); err != nil || *printGoalsOnly {
		return err
	}
	fmt.Printf("z3 proved %d goals, and found %d examples of possible steps and of broken rules\n",
		answers["unsat"], answers["sat"])
	return nil
}
