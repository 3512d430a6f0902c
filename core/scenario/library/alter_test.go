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

// other is a value, command or state that no scenario has.
const other = "something-else"

// searched lists the statistics of a search.
var searched = []string{"shortest", "states", "depth", "generated"}

// notDenied lists the claims that the language cannot negate.
var notDenied = []string{"same-chosen"}

func TestEveryExpectationCanFail(t *testing.T) {
	testenv.Soak(t)
	each(t, func(t *testing.T, e library.Entry, _ *scenario.File) {
		lines := strings.Split(e.Text, "\n")
		kase, claims := "", 0
		var all []*altered
		for i, line := range lines {
			if name, ok := strings.CutPrefix(line, "case "); ok {
				kase, _, _ = strings.Cut(name, " ")
			}
			if strings.HasPrefix(line, "expect ") {
				claims++
				all = alter(all, kase, line, i)
			}
		}
		require.GreaterOrEqual(t, claims, 3)
		for _, a := range all {
			requireUnmet(t, e.ID, lines, a)
		}
	})
}

// altered is a batch of expectations in one `case` block that are altered together. Each
// expectation can be altered in several ways, and round is the index of the way that this batch
// uses.
type altered struct {
	kase  string
	round int
	alone bool
	lines map[int]string
}

// steers reports whether a claim tells a search what to look for, so that altering it changes the
// search.
func steers(line string) bool {
	return line == "expect safe" || strings.HasPrefix(line, "expect violation ")
}

// alter adds each altered version of line i to a batch in all, and creates batches as needed. A
// line that controls a search gets a batch of its own.
func alter(all []*altered, kase, line string, i int) []*altered {
	for round, claim := range alterations(line) {
		at := slices.IndexFunc(all, func(a *altered) bool {
			return a.kase == kase && a.round == round && !a.alone
		})
		if at < 0 || steers(line) {
			at = len(all)
			all = append(all, &altered{kase, round, steers(line), map[int]string{}})
		}
		all[at].lines[i] = claim
	}
	return all
}

// requireUnmet runs the `case` block whose expectations were altered, and requires those
// expectations to fail. It runs the whole text if one block compares its result with another's.
func requireUnmet(t *testing.T, id string, lines []string, a *altered) {
	t.Helper()
	changed := slices.Clone(lines)
	for i, claim := range a.lines {
		changed[i] = claim
	}
	text, kase := strings.Join(changed, "\n"), a.kase
	if strings.Contains(text, " with case ") {
		kase = ""
	}
	v, err := scenario.RunFile(parse(t, id, text), scenario.Choice{Case: kase})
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

var inRuns = regexp.MustCompile(`^expect in (at least \d+ runs|\d+ runs|some run|no run) `)

var byTime = regexp.MustCompile(`^expect by \S+ `)

// alterations returns variants of line that claim something different.
func alterations(line string) []string {
	claim := strings.TrimPrefix(line, "expect ")
	first, rest, _ := strings.Cut(claim, " ")
	switch {
	case slices.Contains(notDenied, first):
		return nil
	case strings.HasPrefix(line, "expect in no run "):
		return []string{inRuns.ReplaceAllString(line, "expect in some run ")}
	case inRuns.MatchString(line):
		return []string{inRuns.ReplaceAllString(line, "expect in no run ")}
	case byTime.MatchString(line):
		return []string{byTime.ReplaceAllString(line, "expect by 1us ")}
	case first == "breaks" || first == "not":
		return expect(rest)
	case first == "violation":
		return expect("safe")
	case first == "safe":
		return expect("violation chosen-once")
	case first == "every" || first == "some":
		return expect(first + " end chosen " + other)
	case slices.Contains(searched, first):
		return expect(claim + "1")
	case slices.Contains(check.Names(), first):
		return expect("breaks " + claim)
	case first == "same-state":
		return expect("different-state " + rest)
	case first == "different-state":
		return expect("same-state " + rest)
	case first == "leader":
		return expect("leader nobody")
	case strings.Contains(first, "."):
		return expect(append(cells(claim), "not "+claim)...)
	case isFigure(first):
		return expect(compared(claim)...)
	case strings.HasPrefix(rest, "executed ") || strings.HasPrefix(rest, "heard "):
		return expect(strings.TrimSuffix(claim, " nothing") + " " + other)
	}
	return expect("not " + claim)
}

func expect(claims ...string) []string {
	lines := make([]string, len(claims))
	for i, c := range claims {
		lines[i] = "expect " + c
	}
	return lines
}

// cells returns variants of a claim about a state variable, with each of its values altered in
// turn.
func cells(claim string) []string {
	head, values, _ := strings.Cut(claim, " = ")
	words := strings.Fields(values)
	var claims []string
	for i, w := range words {
		if w != "_" {
			altered := slices.Clone(words)
			altered[i] = other
			claims = append(claims, head+" = "+strings.Join(altered, " "))
		}
	}
	return claims
}

func isFigure(word string) bool {
	figures := []string{"sent", "delivered", "lost", "rounds", "preempted", "rolled-back",
		"latency", "events"}
	return slices.Contains(figures, word)
}

var comparison = regexp.MustCompile(` (=|!=|<|<=|>|>=) (\S+)$`)

// compared returns variants of a claim about a metric, with the comparison reversed or the number
// changed.
func compared(claim string) []string {
	opposite := map[string]string{"=": "!=", "!=": "=", "<": ">=", ">=": "<", ">": "<=", "<=": ">"}
	m := comparison.FindStringSubmatch(claim)
	head := strings.TrimSuffix(claim, m[0])
	turned := head + " " + opposite[m[1]] + " " + m[2]
	if m[1] != "=" {
		return []string{turned}
	}
	return []string{turned, head + " = 1" + m[2]}
}
