package syntax

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// warnings returns the warnings from Parse.
func warnings(t *testing.T, text string) []string {
	t.Helper()
	f, err := Parse("", text, vocabulary)
	require.NoError(t, err, text)
	texts := []string{}
	for _, w := range f.Warnings {
		texts = append(texts, w.Error())
	}
	return texts
}

func TestErrorNeverSuggestsTheRejectedWord(t *testing.T) {
	words := slices.Concat(propertyNames, claimKeywords, nodeActionVerbs, actionKeywords,
		directiveKeywords, headerKeywords, stepPrefixKeywords, faultKeywords, networkKeywords,
		[]string{"S1", "S2", "C1", "m1", "->", "=", "1", "5ms", "prepare", "accept", "all",
			"leader", "a", "Node"})
	random := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		line := make([]string, 1+random.IntN(5))
		for i := range line {
			line[i] = words[random.IntN(len(words))]
		}
		_, err := Parse("", testHeader+strings.Join(line, " ")+"\n", nil)
		errs, _ := err.(Errors)
		for _, e := range errs {
			_, blamed, _ := strings.Cut(e.Problem, "`")
			blamed, _, _ = strings.Cut(blamed, "`")
			require.False(t, e.Suggest != "" && strings.EqualFold(blamed, e.Suggest), e.Error())
		}
	}
}

func TestDeclaredNodeIsNotMistakenForAMisspelledKeyword(t *testing.T) {
	for _, node := range []string{"B", "A", "node", "server", "proposer", "master", "holt"} {
		why := firstError(t, "protocol paxos\nservers "+node+" q r\n"+node+" crashes\n")
		require.Contains(t, why, "`crashes` is not valid here; expected an action of `"+node+"`")
		require.Contains(t, why, "did you mean `crash "+node+"`?")
	}
}

func TestNameThatLooksLikeARangeGivesAWarning(t *testing.T) {
	const acceptors = "protocol paxos\nproposers P1\nacceptors A1-A3\n"
	require.Equal(t,
		[]string{"3:11: `A1-A3` is read as a single node name; did you mean `A1..A3`?"},
		warnings(t, acceptors+"P1 proposes red\nexpect chosen red\n"))
	require.Equal(t, "4:7: unknown node `A2`: `A1-A3` is read as a single node name; expected "+
		"`A1..A3` instead", firstError(t, acceptors+"crash A2\n"))
	require.Empty(t, warnings(t, "protocol paxos\nproposers P1\nacceptors A-1 A3-A1 a-b\n"))
	require.Contains(t, warnings(t, "protocol paxos\nservers A1-3\n")[0], "did you mean `A1..A3`?")
	require.Contains(t, warnings(t, "protocol paxos\nservers A1, A2 and A3\n")[0],
		"2:16: `and` is read as a single node name")
}

func TestMalformedNodeListGetsASuggestion(t *testing.T) {
	for list, meant := range map[string]string{
		"A1 - A3": "A1..A3", "A1 – A3": "A1..A3", "A1 .. A3": "A1..A3", "A1–3": "A1..A3",
		"A1..3": "A1..A3", "A1; A2": "A1", "A1/A2/A3": "A1 A2 A3", "[A1 A2]": "A1",
	} {
		require.Contains(t, firstError(t, "protocol paxos\nservers "+list+"\n"),
			"; did you mean `"+meant+"`?", list)
	}
	require.Contains(t, firstError(t, testHeader+"crash S1.\n"), "did you mean `S1`?")
}

func TestWrappedLineIsRefusedWithItsCause(t *testing.T) {
	const whole = "protocol paxos\nproposers P1 P2\nacceptors A1..A3\nP1 proposes red with 10\n" +
		"when chosen red P2 proposes blue with 11\nexpect sent prepare P1 -> A1 A2 A3 = 3\n"
	for _, broken := range []string{
		strings.Replace(whole, "P2 proposes", "P2\nproposes", 1),
		strings.Replace(whole, "P1 -> A1", "P1\n-> A1", 1),
		strings.NewReplacer("P2 proposes", "P2\nproposes", "-> A1", "->\nA1").Replace(whole),
	} {
		require.Contains(t, firstError(t, broken), "this line looks wrapped")
	}
	// Both readings are valid, so the parser cannot know which was meant.
	why := firstError(t, strings.Replace(whole, "red P2", "red\nP2", 1))
	require.Contains(t, why, "or this line was wrapped, and continues below")
	why = firstError(t, whole+
		"about a long sentence on what happens in the run, and\nblue never wins\n")
	require.Contains(t, why, "or the line above was wrapped")
}

func TestQuotedTextIsRefusedWithItsCause(t *testing.T) {
	const text = "protocol paxos\nservers S1..S3\nS1 proposes red\n"
	quoted := "> " + strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n> ") + "\n"
	for pasted, line := range map[string]string{
		quoted + "\nexpect chosen blue\n":            "1",
		"On Monday somebody wrote:\n" + quoted:       "2",
		text + "> expect chosen blue\n":              "4",
		"Look:\n```\n" + text + "```\n":              "2",
		"~~~\n" + text + "~~~\nexpect chosen blue\n": "1",
	} {
		require.Regexp(t, "^"+line+":1: the text looks quoted", firstError(t, pasted))
	}
}
