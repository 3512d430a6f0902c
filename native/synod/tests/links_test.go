package tests

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestShowAndRunAcceptEveryURLThatTheLinkCommandPrints(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	output := func(args ...string) string {
		out, log, code := run(t, args...)
		require.Zero(t, code, "%v: %s", args, log)
		return out
	}
	file := filepath.Join(t.TempDir(), "run.jsonl")
	events := output("run", "--trace", "K-15")
	require.NoError(t, os.WriteFile(file, []byte("\ufeff"+events), 0o600))
	for _, source := range []string{"K-15", "https://page.test/#paxos.3", "paxos.3", file} {
		printed := strings.Split(strings.TrimSpace(output("link", source, "--edge-url",
			"https://edge.test/")), "\n")
		require.Len(t, printed, 3)
		require.True(t, strings.HasPrefix(printed[1], "https://edge.test/r/"))
		for _, link := range printed {
			require.Equal(t, output("show", printed[0]), output("show", link))
			require.True(t, strings.HasPrefix(output("run", "--svg", link), "<svg"))
		}
	}
	want := output("run", file)
	require.Contains(t, want, "is a trace of")
	wide := "\xff\xfe" + strings.Join(strings.Split(events, ""), "\x00") + "\x00"
	require.NoError(t, os.WriteFile(file, []byte(wide), 0o600))
	require.Equal(t, want, output("run", file))
	_, log, _ := run(t, "explore", file)
	require.Contains(t, log, "not a scenario")
}

func TestOnlyALinkThatAShellHasCutGetsTheAdviceToQuoteIt(t *testing.T) {
	t.Parallel()
	for _, source := range []string{"K-15", lessonTemplateFile} {
		whole := strings.TrimSpace(outputOf(t, "", "link", "--public-url", "http://a.test/", source))
		cut, _, _ := strings.Cut(whole, "&")
		_, log, _ := run(t, "run", cut)
		require.Contains(t, log, "in quotes")

		for _, damaged := range []string{scenarioFile(t, cut), whole[:len(whole)-1]} {
			_, log, _ = run(t, "run", damaged)
			require.Contains(t, log, "damaged")
			require.NotContains(t, log, "quotes")
		}
	}
}
