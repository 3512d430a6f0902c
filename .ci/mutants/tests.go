package main

import (
	"cmp"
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

// This file runs the mutants that ordinary tests must kill.

// These are the timeouts for the first and second group of tests. A timeout counts as killing the
// mutant. The first group normally takes seconds.
const (
	firstGroupTimeout  = time.Minute
	secondGroupTimeout = 3 * time.Minute
)

// seededTests matches the tests that run in the second group. Randomized tests kill many mutants
// but are slow. Examples can hang forever on a mutant, and they run even after an earlier test has
// failed.
const seededTests = "Agree|MatchesTheReferenceModel|TestTranscriptReplay|^Example"

// skippedTests matches the tests that are always skipped. They compare the hash of a run, which any
// mutation changes, so they would kill every mutant without showing that its rule is tested.
const skippedTests = "TestRunHashIsPlatformIndependent|TestHashAndSnapshotArePlatformIndependent"

var errSurvived = errors.New(
	"a mutant survived; add a test that kills it, or mark it as equivalent in table.txt")

// testAll runs the tests against each wanted mutant that has no regression script.
func testAll(all []mutant, wanted *regexp.Regexp) error {
	all = slices.DeleteFunc(slices.Clone(all), func(m mutant) bool {
		return m.script != "" || !wanted.MatchString(m.name)
	})
	if len(all) == 0 {
		return nil
	}
	dir, err := os.MkdirTemp("", "mutant")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	b := &builder{dir: dir, mutants: all, bundled: map[string][]mutant{}}
	if err := checkBaselines(b); err != nil {
		return err
	}
	begin, killed, equivalent, survived := time.Now(), 0, 0, 0
	var faults []error
	for _, m := range all {
		switch lives, err := m.test(b); {
		case err != nil:
			faults = append(faults, err)
		case !lives:
			killed++
		case m.equivalent != "":
			equivalent++
		default:
			survived++
		}
	}
	fmt.Printf("%d killed, %d equivalent, %d survived, in %v\n",
		killed, equivalent, survived, time.Since(begin).Round(time.Second))
	if survived > 0 {
		faults = append(faults, errSurvived)
	}
	return errors.Join(faults...)
}

// checkBaselines requires each selection of tests to pass without a mutant. Otherwise a broken
// test, or a timeout on a slow machine, would seem to kill every mutant.
func checkBaselines(b *builder) error {
	passed := map[[2]string]bool{}
	for _, m := range b.mutants {
		selection := [...]string{m.testPackage(), m.testPattern}
		// The damage cases are slow and have no timeout, and `make soak-tests` runs all of them.
		if passed[selection] || m.cases != "" {
			continue
		}
		tests, err := b.bundle(m.testPackage())
		if err != nil {
			return err
		}
		name, err := m.firstFailure(tests)
		if err != nil {
			return err
		}
		if name != "" {
			return fmt.Errorf("the tests of %s fail without a mutant: %s", tests.pkg, name)
		}
		passed[selection] = true
	}
	return nil
}

// test runs the tests against the mutant, and reports whether it survives.
func (m *mutant) test(b *builder) (lives bool, err error) {
	if err := m.checkSearch(b); err != nil {
		return false, err
	}
	tests, err := b.build(*m, m.testPackage())
	if err != nil {
		return false, err
	}
	begin := time.Now()
	by, err := m.firstFailure(tests)
	if err != nil {
		return false, err
	}
	took := time.Since(begin).Round(100 * time.Millisecond)
	switch {
	case by != "" && m.equivalent != "":
		return false, fmt.Errorf("%s is marked as equivalent, but was killed by %s", m.name, by)
	case by != "":
		fmt.Printf("killed     %-64s %-6v %s\n", m.name, took, by)
	case m.equivalent != "":
		fmt.Printf("equivalent %-64s %-6v %s\n", m.name, took, m.equivalent)
	default:
		fmt.Printf("SURVIVED   %-64s %v\n", m.name, took)
	}
	return by == "", nil
}

// failedCase matches the report of a damage case that has failed.
var failedCase = regexp.MustCompile(`-case (\S+: [^:]+)`)

// firstFailure runs the tests, and returns the name of one that fails, or "" if all pass.
func (m *mutant) firstFailure(tests testBinary) (string, error) {
	if m.testPattern != "" {
		return findKillingTest(tests, "-test.run="+m.testPattern, secondGroupTimeout)
	}
	if m.cases == "" {
		by, err := findKillingTest(tests, "-test.skip="+seededTests+"|"+skippedTests,
			firstGroupTimeout)
		if err != nil || by != "" {
			return by, err
		}
		return findKillingTest(tests, "-test.run="+seededTests, secondGroupTimeout)
	}
	cmd := tests.command("-test.run=TestAllDamage", "-cases", m.cases)
	cmd.Env = append(cmd.Env, "SYNOD_SOAK=1")
	out, err := cmd.CombinedOutput()
	if name := failedCase.FindSubmatch(out); name != nil {
		return string(name[1]), nil
	}
	// Any other failure, such as a pattern that matches no case, does not count as a kill.
	if err != nil {
		return "", fmt.Errorf("%s: %w:\n%s", m.name, err, out)
	}
	return "", nil
}

func (m *mutant) testPackage() string { return cmp.Or(m.tests, filepath.Dir(m.file)) }

// scenarioPackage is the package whose tests run the scenarios.
const scenarioPackage = "core/scenario/library"

// checkSearch runs the mutant's search scenario, if it has one, and returns an error unless a
// search finds a violation. The scenario could also fail because of its other expectations, so
// it looks for the search's message in the output instead of using the exit status.
func (m *mutant) checkSearch(b *builder) error {
	if m.search == "" {
		return nil
	}
	tests, err := b.build(*m, scenarioPackage)
	if err != nil {
		return err
	}
	cmd := tests.command("-test.run=^TestEveryScenarioPasses$/^"+m.search+"$",
		"-test.timeout", secondGroupTimeout.String())
	if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), " is violated after ") {
		return fmt.Errorf("%s: the searches of %s found no violation:\n%s", m.name, m.search, out)
	}
	fmt.Printf("found      %-64s by the searches of %s\n", m.name, m.search)
	return nil
}

var (
	failedTest = regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+)`)
	hungTest   = regexp.MustCompile(`(?m)^\s*running tests:\s*(\S+)`)
)

// findKillingTest runs the tests selected by the flag which. It returns the name of the first test
// that fails, or "" if all pass.
func findKillingTest(tests testBinary, which string, limit time.Duration) (string, error) {
	cmd := tests.command(which, "-test.failfast", "-test.timeout", limit.String())
	out, err := cmd.CombinedOutput()
	exit := (*exec.ExitError)(nil)
	if err == nil {
		return "", nil
	}
	if !errors.As(err, &exit) {
		return "", err
	}
	if name := failedTest.FindSubmatch(out); name != nil {
		return string(name[1]), nil
	}
	if name := hungTest.FindSubmatch(out); name != nil {
		return string(name[1]) + " (timed out)", nil
	}
	return "a panic", nil
}
