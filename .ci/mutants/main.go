// Command mutants runs mutation tests. It breaks the core one rule at a time, and checks that a
// test fails each time.
//
//	go run ./.ci/mutants [-run NAME] [-check] [-simulators]
//
// The mutants are listed in table.txt. Each one replaces some lines of one file, and those lines
// must occur exactly once in that file. The tests of the package are built with the mutated file
// through the go command's -overlay flag, so the repository is never modified. The run fails if a
// mutant survives the tests, unless the table marks it as equivalent to the original code. It also
// fails if a test kills a mutant that is marked as equivalent. The -check flag only validates the
// tables, and checks that no test pins a seed without a mutant (see pins.go).
//
// For some mutants, the table also names a library scenario. The exhaustive searches of that
// scenario must find the bug without help from any other test.
//
// For others, it names cases of the enumeration of disk damage (see native/docs/simulation.md).
// Only those cases run, and one of them must fail.
//
// The mutants in nodes.txt name a regression script of the whole-node simulation. See nodes.go.
//
// With -simulators, no tests run. Instead, the swarm, the adversary and the search must find the
// mutants of core/paxos on their own. See simulators.go. The random simulation of whole nodes must
// find the mutants that are marked for it.
package main

import (
	"cmp"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

//go:embed table.txt
var table string

// mutant is one entry of the table.
type mutant struct {
	name        string
	file        string
	old, new    string
	equivalent  string // why no test can kill the mutant; if empty, a test must kill it
	search      string // a scenario whose searches must kill the mutant on their own; optional
	tests       string // the package whose tests must kill the mutant; defaults to that of file
	testPattern string // a pattern that selects some of those tests; optional
	cases       string // a pattern for the damage cases that must kill it instead; optional
	script      string // the regression script that must kill it instead; optional
	simulators  string // the expected result with -simulators; see simulators.go
}

func main() {
	only := flag.String("run", "", "run only the mutants whose names match this regular expression")
	check := flag.Bool("check", false, "validate the table without running any tests")
	simulators := flag.Bool("simulators", false, "use only the simulators and the search")
	flag.Parse()
	if err := run(*only, *check, *simulators); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func run(only string, check, simulators bool) error {
	wanted, err := regexp.Compile(only)
	if err != nil {
		return err
	}
	all, err := parse("table.txt", table)
	if err != nil {
		return err
	}
	ofNodes, err := parse("nodes.txt", nodesTable)
	if err != nil {
		return err
	}
	all = append(all, ofNodes...)
	if simulators {
		return errors.Join(simulateAll(all, wanted), simulateNodes(all, wanted))
	}
	begin, killed, lived, survived := time.Now(), 0, 0, 0
	var faults []error
	for _, m := range all {
		broken, err := m.apply()
		if err != nil {
			faults = append(faults, err)
		}
		if err != nil || check || m.script != "" || !wanted.MatchString(m.name) {
			continue
		}
		switch lives, err := m.test(broken); {
		case err != nil:
			faults = append(faults, err)
		case !lives:
			killed++
		case m.equivalent != "":
			lived++
		default:
			survived++
		}
	}
	if check {
		return errors.Join(append(faults, checkPins(os.DirFS("."), all))...)
	}
	if killed+lived+survived > 0 {
		fmt.Printf("%d killed, %d equivalent, %d survived, in %v\n",
			killed, lived, survived, time.Since(begin).Round(time.Second))
	}
	if survived > 0 {
		faults = append(faults, errSurvived)
	}
	return errors.Join(append(faults, runScripts(all, wanted))...)
}

var errSurvived = errors.New(
	"a mutant survived; add a test that kills it, or mark it as equivalent in table.txt")

// parse parses the table. Each entry begins with a `== name` line and a `file: ` line, optionally
// followed by `equivalent: `, `search: `, `tests: `, `cases: `, `script: ` or `simulators: ` lines.
// Then come the original lines, prefixed with `- `, and their replacement, prefixed with `+ `.
func parse(file, text string) ([]mutant, error) {
	var all []mutant
	seen := map[string]bool{}
	for number, line := range strings.Split(text, "\n") {
		if name, ok := strings.CutPrefix(line, "== "); ok {
			if seen[name] {
				return nil, fmt.Errorf("%s:%d: duplicate mutant %q", file, number+1, name)
			}
			seen[name] = true
			all = append(all, mutant{name: name})
			continue
		}
		if line == "" || line[0] == '#' {
			continue
		}
		if len(all) == 0 || !all[len(all)-1].parseLine(line) {
			return nil, fmt.Errorf("%s:%d: expected ==, file:, equivalent:, search:, "+
				"tests:, cases:, script:, simulators:, - or +", file, number+1)
		}
	}
	return all, nil
}

func (m *mutant) parseLine(line string) bool {
	switch {
	case strings.HasPrefix(line, "file: "):
		m.file = line[len("file: "):]
	case strings.HasPrefix(line, "equivalent: "):
		m.equivalent = line[len("equivalent: "):]
	case strings.HasPrefix(line, "tests: "):
		m.tests, m.testPattern, _ = strings.Cut(line[len("tests: "):], " ")
	case strings.HasPrefix(line, "cases: "):
		m.cases, m.tests = line[len("cases: "):], storesim
	case strings.HasPrefix(line, "script: "):
		m.script, m.tests = line[len("script: "):], storesim
	case strings.HasPrefix(line, "search: "):
		m.search = line[len("search: "):]
	case strings.HasPrefix(line, "simulators: "):
		m.simulators = line[len("simulators: "):]
		class, _, _ := strings.Cut(m.simulators, " ")
		return class == required || class == harmless || class == missed || class == wholeNode
	case line[0] == '-':
		m.old += strings.TrimPrefix(line[1:], " ") + "\n"
	case line[0] == '+':
		m.new += strings.TrimPrefix(line[1:], " ") + "\n"
	default:
		return false
	}
	return true
}

// apply returns the contents of the file with the mutation applied.
func (m *mutant) apply() (string, error) {
	b, err := os.ReadFile(m.file)
	if err != nil {
		return "", err
	}
	if n := strings.Count(string(b), m.old); n != 1 || m.old == "" {
		return "", fmt.Errorf("%s: the lines to replace occur %d times in %s, want exactly once",
			m.name, n, m.file)
	}
	return strings.Replace(string(b), m.old, m.new, 1), nil
}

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

// test runs the tests with the mutated file contents, and reports whether the mutant survives.
func (m *mutant) test(broken string) (lives bool, err error) {
	dir, err := os.MkdirTemp("", "mutant")
	if err != nil {
		return false, err
	}
	defer os.RemoveAll(dir)
	overlay, err := writeOverlay(dir, map[string]string{m.file: broken})
	if err != nil {
		return false, err
	}
	if err := m.checkSearch(dir, overlay); err != nil {
		return false, err
	}
	tests, err := m.build(dir, overlay, "./"+m.testPackage())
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
func (m *mutant) firstFailure(tests string) (string, error) {
	if m.testPattern != "" {
		return m.findKillingTest(tests, "-test.run="+m.testPattern, secondGroupTimeout)
	}
	if m.cases == "" {
		by, err := m.findKillingTest(tests, "-test.skip="+seededTests+"|"+skippedTests,
			firstGroupTimeout)
		if err != nil || by != "" {
			return by, err
		}
		return m.findKillingTest(tests, "-test.run="+seededTests, secondGroupTimeout)
	}
	cmd := exec.Command(tests, "-test.run=TestAllDamage", "-cases", m.cases)
	cmd.Dir, cmd.Env = m.testPackage(), append(os.Environ(), "SYNOD_SOAK=1")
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
const scenarioPackage = "./core/scenario/library"

// checkSearch runs the mutant's search scenario, if it has one, and returns an error unless a
// search finds a violation. The scenario could also fail because of its other expectations, so
// searched looks for the search's message in the output instead of using the exit status.
func (m *mutant) checkSearch(dir, overlay string) error {
	if m.search == "" {
		return nil
	}
	tests, err := m.build(dir, overlay, scenarioPackage)
	if err != nil {
		return err
	}
	cmd := exec.Command(tests, "-test.run=^TestEveryScenarioPasses$/^"+m.search+"$",
		"-test.timeout", secondGroupTimeout.String())
	cmd.Dir = scenarioPackage
	if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), " is violated after ") {
		return fmt.Errorf("%s: the searches of %s found no violation:\n%s", m.name, m.search, out)
	}
	fmt.Printf("found      %-64s by the searches of %s\n", m.name, m.search)
	return nil
}

// build compiles the test binary of a package with the mutation applied, and returns its path.
func (m *mutant) build(dir, overlay, of string) (string, error) {
	tests := filepath.Join(dir, "tests")
	cmd := exec.Command("go", "test", "-c", "-overlay", overlay, "-vet=off", "-ldflags=-s -w",
		"-o", tests, of)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%s does not compile:\n%s", m.name, out)
	}
	return tests, nil
}

var (
	failedTest = regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+)`)
	hungTest   = regexp.MustCompile(`(?m)^\s*running tests:\s*(\S+)`)
)

// findKillingTest runs the tests selected by the flag which. It returns the name of the first test
// that fails, or "" if all pass.
func (m *mutant) findKillingTest(tests, which string, limit time.Duration) (string, error) {
	cmd := exec.Command(tests, which, "-test.failfast", "-test.timeout", limit.String())
	cmd.Dir = m.testPackage()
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
