package library_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/library"
)

// An expectation that cannot fail proves nothing. The test below alters each expectation in the
// library to say something else, and requires the same run to fail it. Expectations do not affect
// the run, so many of them can be altered at once.

// unusedValue is a value, command or state that no scenario has.
const unusedValue = "something-else"

// searchStatistics lists the statistics of a search.
var searchStatistics = []string{"shortest", "states", "depth", "generated"}

// unnegatableClaims lists the claims that the language cannot negate.
var unnegatableClaims = []string{"same-chosen"}

func TestEveryExpectationCanFail(t *testing.T) {
	testenv.Soak(t)
	forEachScenario(t, func(t *testing.T, e library.Entry, _ *scenario.File) {
		lines := strings.Split(e.Text, "\n")
		caseName, claims := "", 0
		var all []*alteredBatch
		for i, line := range lines {
			if name, ok := strings.CutPrefix(line, "case "); ok {
				caseName, _, _ = strings.Cut(name, " ")
			}
			if strings.HasPrefix(line, "expect ") {
				claims++
				all = addAlterations(all, caseName, line, i)
			}
		}
		require.GreaterOrEqual(t, claims, 3)
		for _, a := range all {
			requireUnmet(t, e.ID, lines, a)
		}
	})
}

// alteredBatch is a batch of expectations in one `case` block that are altered together. Each
// expectation can be altered in several ways, and round is the index of the way that this batch
// uses.
type alteredBatch struct {
	caseName string
	round    int
	alone    bool
	lines    map[int]string
}

// directsSearch reports whether a claim tells a search what to look for, so that altering it
// changes the search.
func directsSearch(line string) bool {
	return line == "expect safe" || strings.HasPrefix(line, "expect violation ")
}

// addAlterations adds each altered version of line i to a batch in all, and creates batches as
// needed. A line that controls a search gets a batch of its own.
func addAlterations(all []*alteredBatch, caseName, line string, i int) []*alteredBatch {
	for round, claim := range alterations(line) {
		at := slices.IndexFunc(all, func(a *alteredBatch) bool {
			return a.caseName == caseName && a.round == round && !a.alone
		})
		if at < 0 || directsSearch(line) {
			at = len(all)
			all = append(all, &alteredBatch{caseName, round, directsSearch(line), map[int]string{}})
		}
		all[at].lines[i] = claim
	}
	return all
}

// requireUnmet runs the `case` block whose expectations were altered, and requires those
// expectations to fail. It runs the whole text if one block compares its result with another's.
func requireUnmet(t *testing.T, id string, lines []string, a *alteredBatch) {
	t.Helper()
	changed := slices.Clone(lines)
	for i, claim := range a.lines {
		changed[i] = claim
	}
	text, caseName := strings.Join(changed, "\n"), a.caseName
	if strings.Contains(text, " with case ") {
		caseName = ""
	}
	v, err := scenario.RunFile(parse(t, id, text), scenario.Choice{Case: caseName})
	require.NoError(t, err)
	checked := map[int]bool{}
	for _, c := range v.Cases {
		for _, o := range expectations(&c) {
			i := o.Expect.Pos.Line - 1
			if _, ok := a.lines[i]; ok {
				checked[i] = true
				require.False(t, o.Met, "met as well: %s", o.Expect.Text)
			}
		}
	}
	require.Len(t, checked, len(a.lines), "some of %v are checked nowhere", a.lines)
}

func expectations(c *scenario.CaseVerdict) []scenario.Outcome {
	all := slices.Clone(c.Expectations)
	for _, control := range c.Controls {
		all = append(all, control.Expectations...)
	}
	return all
}

var runCountPattern = regexp.MustCompile(`^expect in (at least \d+ runs|\d+ runs|some run|no run) `)

var deadlinePattern = regexp.MustCompile(`^expect by \S+ `)

// alterations returns variants of line that claim something different.
func alterations(line string) []string {
	claim := strings.TrimPrefix(line, "expect ")
	first, rest, _ := strings.Cut(claim, " ")
	switch {
	case slices.Contains(unnegatableClaims, first):
		return nil
	case strings.HasPrefix(line, "expect in no run "):
		return []string{runCountPattern.ReplaceAllString(line, "expect in some run ")}
	case runCountPattern.MatchString(line):
		return []string{runCountPattern.ReplaceAllString(line, "expect in no run ")}
	case deadlinePattern.MatchString(line):
		return []string{deadlinePattern.ReplaceAllString(line, "expect by 1us ")}
	case first == "breaks" || first == "not":
		return expectLines(rest)
	case first == "violation":
		return expectLines("safe")
	case first == "safe":
		return expectLines("violation chosen-once")
	case first == "every" || first == "some":
		return expectLines(first + " end chosen " + unusedValue)
	case slices.Contains(searchStatistics, first):
		return expectLines(claim + "1")
	case slices.Contains(check.Names(), first):
		return expectLines("breaks " + claim)
	case first == "same-state":
		return expectLines("different-state " + rest)
	case first == "different-state":
		return expectLines("same-state " + rest)
	case first == "leader":
		return expectLines("leader nobody")
	case strings.Contains(first, "."):
		return expectLines(append(alterStateValues(claim), "not "+claim)...)
	case isMetric(first):
		return expectLines(alterComparison(claim)...)
	case strings.HasPrefix(rest, "executed ") || strings.HasPrefix(rest, "heard "):
		return expectLines(strings.TrimSuffix(claim, " nothing") + " " + unusedValue)
	}
	return expectLines("not " + claim)
}

func expectLines(claims ...string) []string {
	lines := make([]string, len(claims))
	for i, c := range claims {
		lines[i] = "expect " + c
	}
	return lines
}

// alterStateValues returns variants of a claim about a state variable, with each of its values
// altered in turn.
func alterStateValues(claim string) []string {
	head, values, _ := strings.Cut(claim, " = ")
	words := strings.Fields(values)
	var claims []string
	for i, w := range words {
		if w != "_" {
			altered := slices.Clone(words)
			altered[i] = unusedValue
			claims = append(claims, head+" = "+strings.Join(altered, " "))
		}
	}
	return claims
}

func isMetric(word string) bool {
	figures := []string{"sent", "delivered", "lost", "rounds", "preempted", "rolled-back",
		"latency", "events"}
	return slices.Contains(figures, word)
}

var comparisonPattern = regexp.MustCompile(` (=|!=|<|<=|>|>=) (\S+)$`)

// alterComparison returns variants of a claim about a metric, with the comparison reversed or the
// number changed.
func alterComparison(claim string) []string {
	opposite := map[string]string{"=": "!=", "!=": "=", "<": ">=", ">=": "<", ">": "<=", "<=": ">"}
	m := comparisonPattern.FindStringSubmatch(claim)
	head := strings.TrimSuffix(claim, m[0])
	reversed := head + " " + opposite[m[1]] + " " + m[2]
	if m[1] != "=" {
		return []string{reversed}
	}
	return []string{reversed, head + " = 1" + m[2]}
}
