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
	fastTestsTimeout = time.Minute
	slowTestsTimeout = 5 * time.Minute
)

// slowTestThreshold is the duration above which a test runs in the second group. Quick tests kill
// most mutants, so they run first.
const slowTestThreshold = 100 * time.Millisecond

// skippedTests matches the tests that are always skipped. They compare the hash of a run, which any
// mutation changes, so they would kill every mutant without showing that its rule is tested.
const skippedTests = "TestReplicaOutputHashIsPlatformIndependent|" +
	"TestHashAndSnapshotArePlatformIndependent"

var errSurvived = errors.New(
	"a mutant survived; add a test that kills it, or mark it as equivalent in table.txt")

// testAllMutants runs the tests against each wanted mutant that has no regression script.
func testAllMutants(all []mutant, wanted *regexp.Regexp) error {
	all = slices.DeleteFunc(slices.Clone(all), func(m mutant) bool {
		return m.regressionScript != "" || !wanted.MatchString(m.name)
	})
	if len(all) == 0 {
		return nil
	}

	dir, err := os.MkdirTemp("", "mutant")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	b := &testBinaryBuilder{tempDir: dir, mutants: all, mutantsByPackage: map[string][]mutant{}}
	slow := map[string]string{}
	begin := time.Now()
	killed := 0
	equivalent := 0
	survived := 0
	var faults []error
	for _, m := range all {
		pkg := m.testPackage()
		if slow[pkg] == "" && m.testPattern == "" && m.enumerationFlags() == nil {
			if slow[pkg], err = slowTestsPattern(b, pkg); err != nil {
				return err
			}
		}

		switch lives, err := m.survivesTests(b, slow[pkg]); {
		case err != nil:
			faults = append(faults, err)
		case !lives:
			killed++
		case m.whyEquivalent != "":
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

// slowTestsPattern returns a pattern for the slow tests of a package. It measures them without a
// mutant, and requires them to pass, because a broken test would seem to kill every mutant.
func slowTestsPattern(b *testBinaryBuilder, pkg string) (string, error) {
	tests, err := b.buildAllMutants(pkg)
	if err != nil {
		return "", err
	}
	out, err := tests.command("-test.v", "-test.skip="+skippedTests,
		"-test.timeout", slowTestsTimeout.String()).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("the tests of %s fail without a mutant: %w:\n%s", pkg, err, out)
	}
	// Subtests are added to their parent, whose own time excludes those that run in parallel.
	total := map[string]time.Duration{}
	for _, match := range passedTestPattern.FindAllStringSubmatch(string(out), -1) {
		took, _ := time.ParseDuration(match[2]) // the pattern matches only durations
		total[match[1]] += took
	}
	// Examples can hang forever on a mutant, and they run even after an earlier test has failed.
	patterns := []string{"^Example"}
	for name, took := range total {
		if took > slowTestThreshold {
			patterns = append(patterns, "^"+name+"$")
		}
	}
	return strings.Join(patterns, "|"), nil
}

// survivesTests runs the tests against the mutant, and reports whether it survives.
func (m *mutant) survivesTests(b *testBinaryBuilder, slowTests string) (lives bool, err error) {
	for id := range strings.FieldsSeq(m.killingScenarios) {
		if err := m.checkKilledByModelCheck(b, id); err != nil {
			return false, err
		}
	}
	tests, err := b.buildForMutant(*m, m.testPackage())
	if err != nil {
		return false, err
	}

	begin := time.Now()
	by, err := m.firstFailingTest(tests, slowTests)
	if err != nil {
		return false, err
	}

	took := time.Since(begin).Round(100 * time.Millisecond)
	switch {
	case by != "" && m.whyEquivalent != "":
		return false, fmt.Errorf("%s is marked as equivalent, but was killed by %s", m.name, by)
	case by != "":
		fmt.Printf("killed     %-64s %-6v %s\n", m.name, took, by)
	case m.whyEquivalent != "":
		fmt.Printf("equivalent %-64s %-6v %s\n", m.name, took, m.whyEquivalent)
	default:
		fmt.Printf("SURVIVED   %-64s %v\n", m.name, took)
	}
	return by == "", nil
}

// failedCasePattern matches the report of a case of an enumeration that has failed.
var failedCasePattern = regexp.MustCompile(`-(?:case|calls) (\S+: [^:]+)`)

// enumerationFlags returns the flags that run the cases that must kill the mutant, if it has any.
func (m *mutant) enumerationFlags() []string {
	switch {
	case m.killingDamageCases != "":
		return []string{"-test.run=TestAllDamage", "-cases", m.killingDamageCases}
	case m.killingCallCases != "":
		return []string{"-test.run=TestEveryFailedFileCall", "-calls", m.killingCallCases}
	}
	return nil
}

// firstFailingTest runs the tests, and returns the name of one that fails, or "" if all pass.
func (m *mutant) firstFailingTest(tests testBinary, slowTests string) (string, error) {
	if m.testPattern != "" {
		return findKillingTest(tests, "-test.run="+m.testPattern, slowTestsTimeout)
	}
	if m.enumerationFlags() == nil {
		by, err := findKillingTest(tests, "-test.skip="+slowTests+"|"+skippedTests,
			fastTestsTimeout)
		if err != nil || by != "" {
			return by, err
		}
		return findKillingTest(tests, "-test.run="+slowTests, slowTestsTimeout)
	}
	cmd := tests.command(m.enumerationFlags()...)
	cmd.Env = append(cmd.Env, "SYNOD_SOAK=1")
	out, err := cmd.CombinedOutput()
	if name := failedCasePattern.FindSubmatch(out); name != nil {
		return string(name[1]), nil
	}
	// Any other failure, such as a pattern that matches no case, does not count as a kill.
	if err != nil {
		return "", fmt.Errorf("%s: %w:\n%s", m.name, err, out)
	}
	return "", nil
}

func (m *mutant) testPackage() string { return cmp.Or(m.killingPackage, filepath.Dir(m.file)) }

// scenarioPackage is the package whose tests run the scenarios.
const scenarioPackage = "core/scenario/library"

// checkKilledByModelCheck runs the scenario with the given ID on the mutant, and returns an error
// unless a search finds a violation. The scenario could also fail because of its other
// expectations, so it looks for the search's message in the output instead of using the exit
// status.
func (m *mutant) checkKilledByModelCheck(b *testBinaryBuilder, id string) error {
	tests, err := b.buildForMutant(*m, scenarioPackage)
	if err != nil {
		return err
	}
	cmd := tests.command("-test.run=^TestEveryScenarioPasses$/^"+id+"$",
		"-test.timeout", slowTestsTimeout.String())
	if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), " is violated after ") {
		return fmt.Errorf("%s: the searches of %s found no violation:\n%s", m.name, id, out)
	}
	fmt.Printf("found      %-64s by the searches of %s\n", m.name, id)
	return nil
}

var (
	passedTestPattern = regexp.MustCompile(`--- PASS: (\w+)\S* \((\d+\.\d+s)\)`)
	failedTestPattern = regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+)`)
	hungTestPattern   = regexp.MustCompile(`(?m)^\s*running tests:\s*(\S+)`)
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
	if name := failedTestPattern.FindSubmatch(out); name != nil {
		return string(name[1]), nil
	}
	if name := hungTestPattern.FindSubmatch(out); name != nil {
		return string(name[1]) + " (timed out)", nil
	}
	return "a panic", nil
}
