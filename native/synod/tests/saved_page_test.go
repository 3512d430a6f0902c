package tests

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

const lessonTemplateFile = "../../../playground/lessons/template.md"

// releasedPage returns the path of a page that release 0.10 saved.
func releasedPage(name string) string {
	return "../../internal/webpage/testdata/070b22fa-" + name + ".html"
}

// pipedOutput returns the output of a command that reads input, and must succeed.
func pipedOutput(t *testing.T, input string, args ...string) string {
	t.Helper()
	out, log, code := runWithInput(t, input, args...)
	require.Zero(t, code, log)
	return out
}

func TestPagesOfAnEarlierReleaseStillRun(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"command-scenario": "trace 59fa818373f5cb73",
		"browser-scenario": "trace 59fa818373f5cb73",
		"browser-library":  "Accepting a ballot without raising the promise",
		"browser-play":     "browser-play.html: passed",
		"command-lesson":   "A message to one server",
		"command-trace":    "8 events",
	} {
		out, log, _ := run(t, "run", releasedPage(name))
		require.Contains(t, out, want, name)
		require.Empty(t, log, name)
	}
}

func TestEveryCommandReadsASavedPageAsItsSource(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	source := scenarioFile(t, outputOf(t, "", "fmt", "K-15"))
	page := outputOf(t, "", "link", "--html", source)
	file := scenarioFile(t, page)
	for _, command := range []string{"show", "fmt", "link", "run --trace", "run --svg"} {
		args := strings.Fields(command)
		want := outputOf(t, "", append(args, source)...)
		require.Equal(t, want, outputOf(t, "", append(args, file)...), command)
		require.Equal(t, want, pipedOutput(t, page, append(args, "-")...), command)
	}
	out, log, _ := run(t, "explore", "--states", "100", file)
	require.Contains(t, out, "Search 1 of 4", log)
}

func TestSavedPageIsSavedAgainUnchanged(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	trace := scenarioFile(t, outputOf(t, "", "run", "--trace", "K-15"))
	for _, source := range []string{"#B-14&at=12", "#paxos.ballots", lessonTemplateFile, trace} {
		page := outputOf(t, "", "link", "--html", source)
		require.True(t, page == pipedOutput(t, page, "link", "--html", "-"), source)
	}
}

func TestUnusablePageIsRefusedWithItsNameAndTheReason(t *testing.T) {
	t.Parallel()
	saved := string(testenv.ReadFile(t, releasedPage("command-scenario")))
	for reason, text := range map[string]string{
		"without a saved run": "<html><pre>\nprotocol paxos\n" + strings.Repeat("\n", 2<<20),
		"start page":          string(testenv.ReadFile(t, releasedPage("command-start"))),
		"damaged":             strings.Replace(saved, "&amp;c=", "x&amp;c=", 1),
	} {
		file := scenarioFile(t, text)
		_, log, code := run(t, "run", file)
		require.Equal(t, cli.ExitBad, code)
		require.Contains(t, log, file)
		require.Contains(t, log, reason)
		require.NotContains(t, log, "quotes")
	}
}

func TestPageThatEndsInItsLinkIsRefused(t *testing.T) {
	t.Parallel()
	saved := string(testenv.ReadFile(t, releasedPage("command-scenario")))
	// Without its checksum, the link would still be valid.
	cut, _, _ := strings.Cut(saved, "&amp;c=")
	_, log, code := runWithInput(t, cut, "run", "-")
	require.Equal(t, cli.ExitBad, code)
	require.Contains(t, log, "without a saved run")
}

func TestLinkAmongTagsIsRead(t *testing.T) {
	t.Parallel()
	const text = "protocol paxos\nproposers P1\nacceptors A1\nP1 proposes tea\n"
	want := pipedOutput(t, text, "link", "-")
	address := "https://example.org/" + strings.TrimSpace(want)
	anchor := `<a href="` + strings.ReplaceAll(address, "&", "&amp;") + `">my run</a>`
	for _, file := range []string{
		"<p>" + anchor + "</p>\n",
		"<!DOCTYPE html>\n<html><body>\n" + anchor + "\n</body></html>\n",
		"<html><body><pre>\n" + address + "\n</pre></body></html>\n",
	} {
		fragment, log, code := runWithInput(t, file, "link", "-")
		require.Zero(t, code, "%s%s", file, log)
		require.Equal(t, want, fragment, file)
	}
}

func TestFormattingNeverOverwritesASavedPage(t *testing.T) {
	t.Parallel()
	saved := testenv.ReadFile(t, releasedPage("command-scenario"))
	file := filepath.Join(t.TempDir(), "homework.html")
	require.NoError(t, os.WriteFile(file, saved, 0o600))
	_, _, code := run(t, "fmt", "-w", file)
	require.Equal(t, cli.ExitBad, code)
	require.Equal(t, saved, testenv.ReadFile(t, file))
}
