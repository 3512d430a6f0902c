package scenario_test

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
)

func TestCompletionOffersOnlyValidWords(t *testing.T) {
	const head = "title T\nprotocol multi-paxos\nservers S1..S3\nclients C1\n"
	for _, c := range []struct {
		typed string
		has   []string
		not   []string
	}{
		{"protocol ", []string{"multi-paxos", "paxos", "primary-backup"}, []string{"S1", "accept"}},
		{"pro", []string{"protocol", "proposers"}, []string{"promise"}},
		{"crash ", []string{"S1", "S2", "S3"}, []string{"accept", "crash", "protocol"}},
		{"crash S1 ", []string{"S2", "keeping", "before"}, []string{"S1 ", "accept"}},
		{"S1 ", []string{"leads", "suspects"}, []string{"S2", "accept", "crash"}},
		{"at ", []string{"event"}, []string{"40ms", "S1"}},
		{"at 10ms cr", []string{"crash"}, []string{"C1"}},
		{"when chosen m1 at 5 S2 le", []string{"leads"}, nil},
		{"deliver ", []string{"accept", "beat"}, []string{"protocol", "multi-paxos"}},
		{"words ", []string{"karp", "lin"}, []string{"S1"}},
		{"network topology ", []string{"ring", "hub"}, []string{"S1"}},
	} {
		got := scenario.Complete(head+c.typed, "\nuntil 1s\n", scenario.Known())
		require.Subset(t, got, c.has, c.typed)
		for _, w := range c.not {
			require.NotContains(t, got, w, c.typed)
		}
	}
}

func TestCompletionOffersNothingInFreeText(t *testing.T) {
	const head = "protocol paxos\nproposers P1\nacceptors A1\n"
	for _, typed := range []string{"title ", "about the pro", "# cr", "note \"cr", "servers S",
		"P1 proposes r", "at 4", "crash nobody ", "zzz"} {
		require.Empty(t, scenario.Complete(head+typed, "", scenario.Known()), typed)
	}
}

func TestCompletionOffersNodesOfTheCurrentCase(t *testing.T) {
	const begun = "protocol paxos\ncase a\nservers A1\ncase b\nservers B1\ncrash "
	got := scenario.Complete(begun, "\nclients B2\ncase c\nservers X1\n", scenario.Known())
	require.Equal(t, []string{"B1", "B2", "leader"}, got)
	require.Contains(t, scenario.Complete("", "", scenario.Known()), "protocol")
	require.Contains(t, scenario.Complete("wor", "", scenario.Known()), "words")
	require.Equal(t, []string{"crash"}, scenario.Complete("at 10ms cra", "", scenario.Known()))
}

func BenchmarkComplete(b *testing.B) {
	for b.Loop() {
		scenario.Complete("protocol paxos\nservers S1..S5\ncrash ", "", scenario.Known())
	}
}

func TestCompletionDescribesItsSuggestions(t *testing.T) {
	const head = "protocol paxos\nproposers P1 P2\nacceptors A1..A3\nP1 proposes red\n"
	for line, want := range map[string]syntax.Offer{
		"protocol multi": {Word: "multi-paxos", Means: "Multi-Paxos, the production replica"},
		"protocol paxos ref": {Word: "refuse=silent",
			Means: "how an acceptor answers a number that is too low"},
		"cra": {Word: "crash",
			Means: "the nodes lose their memory, timers and unsynced writes"},
		"crash P":     {Word: "P1", Means: "one of the proposers"},
		"deliver acc": {Word: "accept", Means: "a message"},
		"deliver q":   {Word: "Q1", Means: "the same message as prepare"},
		"when chos":   {Word: "chosen", Means: "a quorum has accepted the value (in that slot)"},
		"expect chosen-": {Word: "chosen-once",
			Means: "at most one value is ever chosen in a slot"},
		"expect P1 lea": {Word: "leads",
			Means: "this condition and the following ones describe the present"},
		"P2 proposes ": {Word: "red", Example: true},
		"at 4":         {Word: "40ms", Means: "runs the step at that time", Example: true},
		"machine l": {Word: "log",
			Means: "the state machine is a list of commands (the default)"},
	} {
		offers := syntax.Offers(head+line, "\n", scenario.Known())
		require.NotEmpty(t, offers, line)
		require.Equal(t, want, offers[0], line)
	}
}

func TestCompletionDescribesEveryKeyword(t *testing.T) {
	const head = "protocol paxos\nservers S1\nclients C1\n"
	for _, line := range []string{"", "S1 ", "expect ", "network ", "crash S1 ", "explore ",
		"disk S1 ", "words ", "detector ", "expect S1 is "} {
		for _, o := range syntax.Offers(head+line, "", scenario.Known()) {
			require.NotEmpty(t, o.Means, line+o.Word)
		}
	}
}

func TestCompletionKnowsWhereALineMayEnd(t *testing.T) {
	const head = "protocol paxos\nproposers P1\nacceptors A1\n"
	for line, ends := range map[string]bool{"": true, "title A b ": true, "crash ": false,
		"crash P1 ": true, "crash P1 be": true, "crash P1 before ": false, "P1 ": false,
		"P1 proposes ": true, "at 10ms ": false, "expect P1 ": false, "network delay ": false} {
		got := scenario.AppendOffers(nil, head+line, "\n", scenario.Known())
		require.Contains(t, string(got), fmt.Sprintf(`"ends":%v,`, ends), line)
		require.True(t, json.Valid(got))
	}
	require.True(t, json.Valid(scenario.AppendReference(nil)))
}

// TestUserFacingMessagesMentionNoShellCommand scans the source for messages that name a shell
// command, because a browser shows these messages too.
func TestUserFacingMessagesMentionNoShellCommand(t *testing.T) {
	command := regexp.MustCompile("synod [a-z]+|--[a-z]")
	read := 0
	for _, folder := range []string{".", "internal/syntax", "link", "address", "../protocols",
		"../check", "../explore", "../diagram", "../../wasm/synod"} {
		files, err := filepath.Glob(folder + "/*.go")
		require.NoError(t, err)
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			f, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
			require.NoError(t, err)
			ast.Inspect(f, func(n ast.Node) bool {
				if text, ok := n.(*ast.BasicLit); ok && text.Kind == token.STRING {
					read++
					require.NotRegexp(t, command, text.Value, file)
				}
				return true
			})
		}
	}
	require.Greater(t, read, 2000)
}
