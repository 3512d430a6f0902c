package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func readFile(t testing.TB, name string) string {
	text, err := os.ReadFile("../../" + name)
	require.NoError(t, err)
	return string(text)
}

func TestGoCodeGeneratedFromTheModelIsUpToDate(t *testing.T) {
	m, err := parseModel(readFile(t, modelFile))
	require.NoError(t, err)
	code, err := generateGo(m)
	require.NoError(t, err)
	require.True(t, string(code) == readFile(t, generatedFile), "run `make model`")
}

func TestModelCommentsReferToExistingGoFunctions(t *testing.T) {
	rule := regexp.MustCompile(`(?m)^(action|lemma|invariant|theorem) `)
	reference := regexp.MustCompile(`(\w+\.go):(\w+)`)
	for paragraph := range strings.SplitSeq(readFile(t, modelFile), "\n\n") {
		found := reference.FindAllStringSubmatch(paragraph, -1)
		require.True(t, len(found) > 0 || !rule.MatchString(paragraph), paragraph)
		for _, name := range found {
			declaration := regexp.MustCompile(`\nfunc (\(.*?\) )?` + name[2] + `\(`)
			require.True(t, declaration.MatchString(readFile(t, "core/paxos/"+name[1])), name[0])
		}
	}
}

const lock = `sort Node
state holds(n Node)
ghost held(n Node)
define free = forall n Node: not holds(n)
invariant exclusive: forall a, b Node: holds(a) and holds(b) implies a == b
action take(n Node) { require free holds(n) := true }
`

func TestProverNamesTheObligationThatAFlawedModelFails(t *testing.T) {
	if _, err := exec.LookPath("z3"); err != nil {
		testenv.Missing(t, "z3 is not installed")
	}
	for addition, want := range map[string]string{
		"": "",
		"action steal(n Node) { holds(n) := true }":           "steal preserves exclusive",
		"action all { for n Node: holds(n) := true }":         "all preserves exclusive",
		"action never(n Node) { require free and holds(n) }":  "never is possible",
		"assume absurd: false":                                "take is possible",
		"invariant used: exists n Node: held(n)":              "used holds at the start",
		"invariant x: free using y invariant y: free using x": "take preserves x",
		"lemma grows(t Time) { show t < t + t }":              "grows holds",
	} {
		m, err := parseModel(lock + addition)
		require.NoError(t, err)
		var failed []string
		for _, g := range proofGoals(m) {
			if g.check("z3", time.Minute) != nil {
				failed = append(failed, g.description)
			}
		}
		require.Equal(t, want, strings.Join(failed, ", "), addition)
	}
}

func TestFailedGoalShowsACounterexampleInTheNamesOfTheModel(t *testing.T) {
	if _, err := exec.LookPath("z3"); err != nil {
		testenv.Missing(t, "z3 is not installed")
	}
	// Only one counterexample exists, because the requirements fix every choice.
	m, err := parseModel(`ordered sort Ballot
state promised Ballot
state voted(b Ballot)
invariant bounded: forall b Ballot: voted(b) implies b <= promised
action lower(b Ballot) {
    require forall c Ballot: c <= promised and voted(c) == (c == promised)
    require b == none
    promised := b
}`)
	require.NoError(t, err)
	all := proofGoals(m)
	require.ErrorContains(t, all[len(all)-1].check("z3", time.Minute), `
  parameters of lower:
    b = Ballot0
  the claim is false for:
    b = Ballot3
  before the step:
    promised = Ballot3
    voted(Ballot3) = true
  changed by the step:
    promised = Ballot0`)
}

func TestProofPassesOnlyOnTheExpectedSolverAnswer(t *testing.T) {
	for commands, passes := range map[string]bool{"echo unsat": true, "echo unknown": false,
		"echo timeout": false, "echo '(error)'; echo unsat": false, "echo unsat; exit 1": false} {
		fake := filepath.Join(t.TempDir(), "z3")
		testenv.WriteScript(t, fake, commands)
		require.Equal(t, passes, proofGoal{expectedAnswer: "unsat"}.check(fake, time.Minute) == nil,
			commands)
	}
}

func TestInvalidModelsAreRefused(t *testing.T) {
	for addition, want := range map[string]string{
		"action leak(n Node) { holds(n) := held(n) }":                 "cannot depend on a ghost",
		"action all { for n Node: holds(n) := free }":                 "a loop cannot read",
		"state f(a, b Node) action x { for n Node: f(n, n) := true }": "exactly one",
		"assume idle: free":                        "only given symbols",
		"action peek(n Node) { require held(n) }":  "cannot read a ghost",
		"action set { free := true }":              "can be assigned",
		"invariant x: forall a, b Node: a < b":     "not ordered",
		"invariant x: holds(free)":                 "line 7: expected a Node",
		"invariant x: forall a, a Node: true":      "already declared",
		"invariant x: none == none":                "expected a value",
		"invariant x: true using missing":          "not declared",
		"action open(n Node) { holds(n) := false ": "ends too early",
	} {
		_, err := parseModel(lock + addition)
		require.ErrorContains(t, err, want, addition)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(lock)
	f.Add("ordered sort S state x S lemma l(t Time) { require x <= none show 0 < t * t }")
	f.Fuzz(func(t *testing.T, text string) {
		m, err := parseModel(text)
		if err != nil {
			return
		}
		for _, g := range proofGoals(m) {
			require.Equal(t, strings.Count(g.smtText, "("), strings.Count(g.smtText, ")"))
		}
	})
}
