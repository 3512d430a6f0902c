// Command mutants runs mutation tests. It breaks the core one rule at a time, and checks that a
// test fails each time.
//
//	go run ./.ci/mutants [-run NAME] [-check] [-simulators]
//
// The mutants are listed in table.txt. Each one replaces some lines of one file, and those
// lines must occur exactly once in that file. The tests of the package are built with the mutated
// file through the go command's -overlay flag, so the repository is never modified. The run fails
// if a mutant survives the tests, unless the table marks it as equivalent to the original code. It
// also fails if a test kills a mutant that is marked as equivalent. The -check flag only validates
// the tables, and checks that no test pins a seed without a mutant (see pins.go).
//
// For some mutants, the table also names library scenarios. The exhaustive searches of each
// scenario must find the bug without help from any other test.
//
// For others, it names cases of the enumeration of disk damage (see package storesim in
// native/internal/sim). Only those cases run, and one of them must fail. The mutants in calls.txt
// name cases of the enumeration of failed file calls in the same way.
//
// The mutants in nodes.txt name a regression script of the whole-node simulation. See nodes.go.
// Their names begin with "node:", or with "divergence:" if they concern a state that diverges, so
// `-run ^node:` selects the first group. Those against leases and watches, there and in
// promises.txt, begin with "lease:" and "watch:".
//
// With -simulators, no tests run. Instead, the swarm, the adversary and the search must find the
// mutants of core/paxos on their own. See simulators.go. The random simulation of whole nodes must
// find the mutants that are marked for it.
//
// A mutant does not count as breaking safety if it affects only progress, needs a fault outside the
// assumptions, or is caught by a second check in the core.
package main

import (
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

//go:embed table.txt
var mutantTableText string

//go:embed calls.txt
var fileCallMutantTableText string

//go:embed promises.txt
var promiseMutantTableText string

// mutant is one entry of the table.
type mutant struct {
	name               string
	file               string
	oldText, newText   string
	whyEquivalent      string // why no test can kill the mutant; if empty, a test must kill it
	killingScenarios   string // scenarios whose searches must each kill it on their own; optional
	killingPackage     string // the package whose tests must kill it; defaults to that of file
	testPattern        string // a pattern that selects some of those tests; optional
	killingDamageCases string // a pattern for the damage cases that must kill it instead; optional
	killingCallCases   string // the same for the cases of failed file calls
	regressionScript   string // the regression script that must kill it instead; optional
	expectedSimResult  string // the expected result with -simulators; see simulators.go
}

func main() {
	only := flag.String("run", "", "run only the mutants whose names match this regular expression")
	check := flag.Bool("check", false, "validate the table without running any tests")
	simulators := flag.Bool("simulators", false, "use only the simulators and the search")
	flag.Parse()
	if err := runMutationTests(*only, *check, *simulators); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func runMutationTests(only string, check, simulators bool) error {
	wanted, err := regexp.Compile(only)
	if err != nil {
		return err
	}

	all, err := parseMutantTable("table.txt", mutantTableText)
	if err != nil {
		return err
	}
	ofNodes, err := parseMutantTable("nodes.txt", nodeSimMutantTableText)
	if err != nil {
		return err
	}
	ofCalls, err := parseMutantTable("calls.txt", fileCallMutantTableText)
	if err != nil {
		return err
	}
	ofPromises, err := parseMutantTable("promises.txt", promiseMutantTableText)
	if err != nil {
		return err
	}
	all = slices.Concat(all, ofNodes, ofCalls, ofPromises)

	if simulators {
		return errors.Join(simulateCoreMutants(all, wanted), fuzzMutantsInNodeSim(all, wanted))
	}
	if check {
		faults := []error{checkFixedSeedsHaveMutants(os.DirFS("."), all)}
		for _, m := range all {
			_, err := m.mutatedSource()
			faults = append(faults, err)
		}
		return errors.Join(faults...)
	}

	return errors.Join(testAllMutants(all, wanted), runRegressionScripts(all, wanted))
}

// parseMutantTable parses the table. Each entry begins with a `== name` line and a `file: ` line,
// optionally followed by `equivalent: `, `search: `, `tests: `, `cases: `, `calls: `, `script: `
// or `simulators: ` lines. Then come the original lines, prefixed with `- `, and their replacement,
// prefixed with `+ `.
func parseMutantTable(file, text string) ([]mutant, error) {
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
			return nil, fmt.Errorf(
				"%s:%d: expected ==, file:, equivalent:, search:, tests:, cases:, calls:, script:, simulators:, - or +",
				file, number+1)
		}
	}
	return all, nil
}

func (m *mutant) parseLine(line string) bool {
	switch {
	case strings.HasPrefix(line, "file: "):
		m.file = line[len("file: "):]
	case strings.HasPrefix(line, "equivalent: "):
		m.whyEquivalent = line[len("equivalent: "):]
	case strings.HasPrefix(line, "tests: "):
		m.killingPackage, m.testPattern, _ = strings.Cut(line[len("tests: "):], " ")
	case strings.HasPrefix(line, "cases: "):
		m.killingDamageCases = line[len("cases: "):]
		m.killingPackage = nodeSimPackage
	case strings.HasPrefix(line, "calls: "):
		m.killingPackage, m.killingCallCases, _ = strings.Cut(line[len("calls: "):], " ")
	case strings.HasPrefix(line, "script: "):
		m.regressionScript = line[len("script: "):]
		m.killingPackage = nodeSimPackage
	case strings.HasPrefix(line, "search: "):
		m.killingScenarios = line[len("search: "):]
	case strings.HasPrefix(line, "simulators: "):
		m.expectedSimResult = line[len("simulators: "):]
		class, _, _ := strings.Cut(m.expectedSimResult, " ")
		return class == simResultMustKill || class == simResultSafe ||
			class == simResultMissed || class == simResultNodeSimKills
	case line[0] == '-':
		m.oldText += strings.TrimPrefix(line[1:], " ") + "\n"
	case line[0] == '+':
		m.newText += strings.TrimPrefix(line[1:], " ") + "\n"
	default:
		return false
	}
	return true
}

// mutatedSource returns the contents of the file with the mutation applied.
func (m *mutant) mutatedSource() (string, error) {
	b, err := os.ReadFile(m.file)
	if err != nil {
		return "", err
	}
	if n := strings.Count(string(b), m.oldText); n != 1 || m.oldText == "" {
		return "", fmt.Errorf("%s: the lines to replace occur %d times in %s, want exactly once",
			m.name, n, m.file)
	}
	return strings.Replace(string(b), m.oldText, m.newText, 1), nil
}
