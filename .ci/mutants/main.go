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
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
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
	if check {
		faults := []error{checkPins(os.DirFS("."), all)}
		for _, m := range all {
			_, err := m.apply()
			faults = append(faults, err)
		}
		return errors.Join(faults...)
	}
	return errors.Join(testAll(all, wanted), runScripts(all, wanted))
}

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
