package scenario

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// verdictOf runs a text and returns its verdict.
func verdictOf(t testing.TB, text string) *Verdict {
	t.Helper()
	f, err := Parse("test", text, Known())
	require.NoError(t, err)
	v, err := RunFile(f, Choice{})
	require.NoError(t, err)
	return v
}

// requirePassed runs a text and requires it to pass. On failure it prints the unmet expectations.
func requirePassed(t testing.TB, text string) *Verdict {
	t.Helper()
	v := verdictOf(t, text)
	for _, c := range v.Cases {
		for _, o := range c.Expectations {
			require.True(t, o.Met, "%s: %s: %s", c.Name, o.Expect.Text, o.Detail)
		}
		require.Empty(t, c.Checks)
	}
	require.True(t, v.Passed)
	return v
}

// runError runs an invalid text and returns the error.
func runError(t testing.TB, text string) string {
	t.Helper()
	f, err := Parse("test", text, Known())
	if err == nil {
		_, err = RunFile(f, Choice{})
	}
	require.Error(t, err)
	return err.Error()
}

// traceJSON returns the events of the first run, one JSON object per line.
func traceJSON(t testing.TB, text string) []string {
	t.Helper()
	r := runToEnd(t, text)
	return strings.Split(strings.TrimSuffix(string(r.AppendTrace(nil)), "\n"), "\n")
}

func runToEnd(t testing.TB, text string) *Run {
	t.Helper()
	f, err := Parse("test", text, Known())
	require.NoError(t, err)
	s, err := f.Expand(0, 0)
	require.NoError(t, err)
	r, err := Begin(s, Setup{})
	require.NoError(t, err)
	require.NoError(t, r.Finish())
	return r
}

const (
	oneServer  = "protocol single-server\nservers S1\nclients C1 C2\n"
	twoServers = "protocol two-servers\nservers S1 S2\nclients C1 C2\n"
	// paxosHeader is single-decree Paxos with each role on separate nodes.
	paxosHeader = "protocol paxos numbers=plain\nproposers P1 P2\nacceptors A1 A2 A3\nlearners L1\n"
)

// languageRules returns the rules that define the language, each with a text that passes only if
// the rule holds. They come from testdata/semantics.txt, where `-- rule --` precedes each text.
func languageRules(t testing.TB) (claims, texts []string) {
	t.Helper()
	all, err := os.ReadFile("testdata/semantics.txt")
	require.NoError(t, err)
	for section := range strings.SplitSeq("\n"+string(all), "\n-- ") {
		if claim, text, found := strings.Cut(section, " --\n"); found {
			claims, texts = append(claims, claim), append(texts, text)
		}
	}
	return claims, texts
}

func TestEveryExampleOfAScenarioLanguageRulePasses(t *testing.T) {
	claims, texts := languageRules(t)
	require.Greater(t, len(claims), 110)
	for i, claim := range claims {
		t.Run(claim, func(t *testing.T) { requirePassed(t, texts[i]) })
	}
}
