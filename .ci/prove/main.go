// Command prove checks the proof of the protocol in core/paxos/paxos.model with z3.
//
//	go run ./.ci/prove [-run PATTERN] [-v] [-print]
//	go run ./.ci/prove -generate
//
// It shows that the invariants are inductive, that the lemmas hold, that every action is possible,
// and that each mistake in controls.go breaks the proof. With -generate, it instead translates the
// model's actions to Go, for the package that checks simulated runs against them.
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
	generatedFile = "native/internal/conform/model.gen.go"
)

var (
	only      = flag.String("run", "", "check only the goals that match this regular expression")
	verbose   = flag.Bool("v", false, "list each goal with its duration")
	printOnly = flag.Bool("print", false, "print the goals as SMT-LIB instead of checking them")
	write     = flag.Bool("generate", false, "write "+generatedFile)
	solver    = flag.String("z3", "z3", "the `path` of z3")
	timeout   = flag.Duration("timeout", 5*time.Minute, "the time limit for each goal")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "prove:", err)
		os.Exit(1)
	}
}

func run() error {
	text, err := os.ReadFile(modelFile)
	if err != nil {
		return err
	}
	m, err := parse(string(text))
	if err != nil {
		return fmt.Errorf("%s: %w", modelFile, err)
	}
	if *write {
		code, err := generate(m)
		if err != nil {
			return err
		}
		return os.WriteFile(generatedFile, code, 0o644)
	}
	all := goals(m)
	for _, c := range controls {
		g, err := c.goal(string(text))
		if err != nil {
			return fmt.Errorf("the control %q: %w", c.mistake, err)
		}
		all = append(all, g)
	}
	return checkAll(all)
}

func checkAll(all []goal) error {
	wanted, err := regexp.Compile(*only)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(g goal) bool { return !wanted.MatchString(g.claim) })
	if len(all) == 0 {
		return fmt.Errorf("no goal matches %q", *only)
	}
	var failures []error
	answers := map[string]int{}
	for _, g := range all {
		if *printOnly {
			fmt.Printf("; %s\n(reset)\n%s(check-sat)\n", g.claim, g.script)
			continue
		}
		began := time.Now()
		failures = append(failures, g.check(*solver, *timeout))
		answers[g.want]++
		if *verbose {
			fmt.Printf("%6.2f s  %s\n", time.Since(began).Seconds(), g.claim)
		}
	}
	if err := errors.Join(failures...); err != nil || *printOnly {
		return err
	}
	fmt.Printf("z3 proved %d goals, and found %d examples of possible steps and of broken rules\n",
		answers["unsat"], answers["sat"])
	return nil
}
