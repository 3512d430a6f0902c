package scenario_test

import (
	"errors"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/scenario/library"
)

// hasErrorByColumn reports whether the parser refuses line n of a text at or before a column.
func hasErrorByColumn(text string, n, col int) error {
	_, err := scenario.Parse("", text, scenario.Known())
	var errs scenario.Errors
	errors.As(err, &errs)
	for _, e := range errs {
		if e.Pos.Line == n && e.Pos.Col <= col {
			return e
		}
	}
	return nil
}

// completionPoint is a position in a library scenario at which completion is tested, together with
// the word that the scenario has there.
type completionPoint struct {
	above, before, word, below string
	line                       int
}

func randomCompletionPoint(text string, rng *rand.Rand) completionPoint {
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	for {
		n := rng.IntN(len(lines))
		words := strings.Fields(lines[n])
		// Comments, strings, variables and sets are free text, for which nothing is offered.
		if len(words) == 0 || strings.ContainsAny(lines[n], "#\"${") ||
			slices.Contains([]string{"title", "about", "case"}, words[0]) {
			continue
		}
		k := rng.IntN(len(words))
		before := strings.Join(append(words[:k:k], ""), " ")
		// A state variable starts with its node. In an option list, only the last item is being
		// typed.
		word := words[k]
		if i := strings.LastIndexAny(word, ".,") + 1; i < len(word) && strings.Contains(word, "=") {
			before += word[:i]
		} else if i > 0 && !strings.Contains(word, "..") && i < len(word) {
			before += word[:i]
		}
		word, _, _ = strings.Cut(word, "(") // a message, without its fields
		return completionPoint{strings.Join(append(lines[:n:n], ""), "\n"), before, word,
			"\n" + strings.Join(lines[n+1:], "\n") + "\n", n + 1}
	}
}

// literalPattern matches literals that are not names: times, numbers, pairs and IDs.
var literalPattern = regexp.MustCompile(`(^|=)[\d#]|/|^[A-Z]-\d`)

// This test places the cursor in each scenario of the library, and compares the completions there
// with the words that the parser accepts. The positions are random, but the same in every test run.
func TestCompletionMatchesWhatTheParserAccepts(t *testing.T) {
	rng := rand.New(rand.NewPCG(12, 12))
	v := scenario.Known()
	closed := 0
	for i, e := range library.All() {
		if i%3 > 0 && os.Getenv("SYNOD_SOAK") == "" {
			continue
		}
		p := randomCompletionPoint(e.Text, rng)
		col := len([]rune(p.before)) + 1
		typed := p.before[strings.LastIndex(p.before, " ")+1:]
		col -= len([]rune(typed))
		offers := syntax.Offers(p.above+p.before, p.below, v)
		// The scenario may use a synonym of the message type that completion offers.
		matchesWord := func(o syntax.Offer) bool {
			return o.Word == typed+p.word || scenario.SameKind(o.Word, p.word)
		}
		anyWord := hasErrorByColumn(p.above+p.before+"n0b0dy"+p.below, p.line, col) == nil
		if !anyWord && !literalPattern.MatchString(p.word) {
			closed++
			if !slices.ContainsFunc(offers, matchesWord) {
				t.Errorf("%s:%d: %q is not offered behind %q", e.ID, p.line, p.word, p.before)
			}
		}
		if len(offers) == 0 {
			continue
		}
		o := offers[rng.IntN(len(offers))]
		line := strings.TrimSuffix(p.before, typed) + o.Word
		if next := syntax.Offers(p.above+line+" ", p.below, v); len(next) > 0 {
			line += " " + next[rng.IntN(len(next))].Word
		}
		// Give an unfinished `each` line a value. Otherwise the parser reports an error at the
		// start of the line, which would be blamed on the completion.
		if strings.HasPrefix(line, "each ") && strings.HasSuffix(line, " in") {
			line += " 1"
		}
		if err := hasErrorByColumn(p.above+line+p.below, p.line, col); err != nil {
			t.Errorf("%s: %s: %v", e.ID, line, err)
		}
	}
	require.Greater(t, closed, 30)
}

func TestCompletionOffersNodeSetVariablesOnlyWhereAListIsAllowed(t *testing.T) {
	const above = "protocol paxos\nservers A B\neach down in sets of 0..1 from A B\n"
	require.Contains(t, scenario.Complete(above+"crash ", "\n", scenario.Known()), "$down")
	require.NotContains(t, scenario.Complete(above+"open ", "\n", scenario.Known()), "$down")
}
