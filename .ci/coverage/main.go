// Command coverage checks that the swarm and adversary simulators, run with fixed seeds, reach
// nearly all statements of core/paxos, and every rare situation in situations.txt. A simulation
// cannot find a bug in a statement that it never executes, or in a state that it never reaches.
//
//	go run ./.ci/coverage [-v]
//
// It runs .ci/simulate, so it also fails if the simulators find a bug. The file exempt.txt lists
// the code that is not counted. The -v flag lists the statements that were not reached, and how
// often each situation occurred.
package main

import (
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// minCoveragePercent is the percentage of the statements that must be reached.
const minCoveragePercent = 97

const coveredPackageDir = "core/paxos"

//go:embed exempt.txt
var coverageExemptionsText string

func main() {
	verbose := flag.Bool("v", false, "list the missed statements, and count each situation")
	flag.Parse()
	if err := checkCoverage(*verbose); err != nil {
		fmt.Fprintln(os.Stderr, "coverage:", err)
		os.Exit(1)
	}
}

func checkCoverage(verbose bool) error {
	situations, err := parseStateCoverageGoals(stateCoverageGoalsText)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "coverage")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	blocks, err := simulateWithCoverage(dir, situations)
	if err != nil {
		return err
	}
	hits, err := os.ReadFile(filepath.Join(dir, probeHitsFile))
	if err != nil {
		return err
	}
	return errors.Join(checkStatementCoverage(blocks, verbose),
		checkStateCoverageGoals(situations, string(hits), verbose))
}

func checkStatementCoverage(blocks []coverageBlock, verbose bool) error {
	all := 0
	reached := 0
	exempt := 0
	exemptReached := 0
	var missed []string
	needless := exemptions()
	for _, b := range blocks {
		switch {
		case slices.ContainsFunc(exemptions(), b.isExemptedBy):
			exempt += b.statements
			if b.reached {
				exemptReached += b.statements
			} else {
				needless = slices.DeleteFunc(needless, b.isExemptedBy)
			}
			continue
		case b.reached:
			reached += b.statements
		default:
			missed = append(missed,
				fmt.Sprintf("%s/%s:%d: %s", coveredPackageDir, b.file, b.line, b.function))
		}
		all += b.statements
	}

	enough := all > 0 && reached*100 >= all*minCoveragePercent
	if verbose || !enough {
		fmt.Println(strings.Join(missed, "\n"))
	}
	fmt.Printf("the simulators reach %d of %d statements in %s (%.1f%%)\n",
		reached, all, coveredPackageDir, 100*float64(reached)/float64(all))
	fmt.Printf("counting the %d exempt statements too, they reach %d of %d (%.1f%%)\n", exempt,
		reached+exemptReached, all+exempt, 100*float64(reached+exemptReached)/float64(all+exempt))

	if !enough {
		return fmt.Errorf("coverage is below %d%%; extend native/fuzz to reach the lines above",
			minCoveragePercent)
	}
	if len(needless) > 0 {
		return fmt.Errorf("remove these needless lines from exempt.txt: %q", needless)
	}
	return nil
}

// A coverageBlock is a run of statements without a branch, as Go's coverage tool counts them.
type coverageBlock struct {
	file, function string
	line           int
	sourceText     string // the source lines, starting with the condition that guards the block
	statements     int
	reached        bool
}

// exemptions returns the rules in exempt.txt.
func exemptions() []string {
	return slices.DeleteFunc(strings.Split(coverageExemptionsText, "\n"),
		func(line string) bool { return line == "" || line[0] == '#' })
}

// isExemptedBy reports whether a rule of exempt.txt matches the block.
func (b *coverageBlock) isExemptedBy(rule string) bool {
	switch kind, name, _ := strings.Cut(rule, " "); kind {
	case "file":
		return b.file == name
	case "func":
		return b.function == name
	case "branch":
		// Exempt only short branches, since a longer one does more than reject an argument.
		return b.statements <= 2 && regexp.MustCompile(name).MatchString(b.sourceText)
	}
	return false
}

// simulateWithCoverage runs the simulators in dir, and returns the blocks of the measured package.
func simulateWithCoverage(dir string, situations []stateCoverageGoal) ([]coverageBlock, error) {
	if err := mirrorRepository(dir); err != nil {
		return nil, err
	}
	if err := addStateCoverageProbes(filepath.Join(dir, coveredPackageDir),
		situations); err != nil {
		return nil, err
	}

	profile := filepath.Join(dir, "profile")
	for _, args := range [][]string{
		// The main package must be instrumented too, or the program writes no counters.
		// With -trimpath, the build cache works although dir changes.
		{
			"run", "-trimpath", "-cover", "-coverpkg=./" + coveredPackageDir + ",./.ci/simulate",
			"./.ci/simulate",
		},
		{"run", "cmd/covdata", "textfmt", "-i", dir, "-o", profile},
	} {
		cmd := exec.Command("go", args...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "GOCOVERDIR="+dir)
		cmd.Stdout = os.Stdout
		cmd.Stderr = os.Stderr
		if err := cmd.Run(); err != nil {
			return nil, fmt.Errorf("go %s: %w", args[0], err)
		}
	}

	text, err := os.ReadFile(profile)
	if err != nil {
		return nil, err
	}
	return parseProfile(dir, string(text))
}

func parseProfile(dir, text string) (blocks []coverageBlock, err error) {
	sources := map[string]*sourceFile{}
	for line := range strings.Lines(text) {
		name, numbers, _ := strings.Cut(line, ":")
		if !strings.HasSuffix(path.Dir(name), coveredPackageDir) ||
			path.Base(name) == probeFileName {
			continue
		}

		b := coverageBlock{file: path.Base(name)}
		var column, last, count int
		_, err := fmt.Sscanf(numbers, "%d.%d,%d.%d %d %d", &b.line, &column, &last, &column,
			&b.statements, &count)
		if err != nil {
			return nil, fmt.Errorf("parsing line %q of the coverage profile: %w", line, err)
		}

		if sources[b.file] == nil {
			if sources[b.file], err = readSource(dir, b.file); err != nil {
				return nil, err
			}
		}

		s := sources[b.file]
		b.function = s.functionAt(b.line)
		b.reached = count > 0
		b.sourceText = strings.Join(s.lines[b.line-1:last], "\n")
		b.statements -= strings.Count(s.lines[b.line-1], probeCallPrefix)
		blocks = append(blocks, b)
	}

	return blocks, nil
}

type sourceFile struct {
	lines   []string
	syntax  *ast.File
	fileSet *token.FileSet
}

func readSource(dir, name string) (*sourceFile, error) {
	text, unread := os.ReadFile(filepath.Join(dir, coveredPackageDir, name))
	s := &sourceFile{lines: strings.Split(string(text), "\n"), fileSet: token.NewFileSet()}
	var err error
	s.syntax, err = parser.ParseFile(s.fileSet, name, text, 0)
	return s, errors.Join(unread, err)
}

// functionAt returns the name of the function that contains a line, without its receiver.
func (s *sourceFile) functionAt(line int) (name string) {
	for _, decl := range s.syntax.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok && s.fileSet.Position(f.Pos()).Line <= line {
			name = f.Name.Name
		}
	}
	return name
}
