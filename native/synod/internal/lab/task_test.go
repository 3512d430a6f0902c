package lab

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

const (
	homework = "protocol paxos\nproposers P1\nacceptors A1\nschedule by-hand\nexpect chosen tea\n"
	// solvedHomework has its steps in lines 6 to 9.
	solvedHomework = homework +
		"P1 proposes tea\ndeliver all prepare\ndeliver all promise\ndeliver all accept\n"
)

// runTask runs `synod run --task` in a folder with a class's answers.
func runTask(t *testing.T, args ...string) (lines []string, code int) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"task.synod":   homework,
		"ann.synod":    "\ufeff" + strings.ReplaceAll(solvedHomework, "\n", "\r\n"),
		"ben.synod":    homework + "forge accept(n=1 v=tea) P1 -> A1\ndeliver all accept\n",
		"cem.html":     "<!doctype html><title>My essay</title>",
		"dan.synod":    "protocol paxis\nnonsense\nmore nonsense\n",
		"eve\nx.synod": homework,
	} {
		testenv.WriteFile(t, name, []byte(text))
	}

	var out strings.Builder
	c := RunCommand()
	c.SilenceErrors = true
	c.SilenceUsage = true
	c.SetOut(&out)
	c.SetArgs(append([]string{"--task"}, args...))
	if err := c.Execute(); err != nil {
		var exit *cli.Exit
		require.ErrorAs(t, err, &exit)
		code = exit.Code
	}
	return strings.FieldsFunc(out.String(), func(c rune) bool { return c == '\n' }), code
}

func TestTaskPrintsOneLineForEachAnswer(t *testing.T) {
	args := []string{
		"task.synod", "cem.html", "missing.html", "dan.synod", "ben.synod", "eve\nx.synod",
		"ann.synod", link.Link{Text: solvedHomework}.String(),
	}
	lines, code := runTask(t, args...)
	require.Equal(t, cli.ExitBad, code)
	starts := []string{
		"cem.html: UNREADABLE", "missing.html: UNREADABLE", "dan.synod: UNREADABLE",
		"ben.synod: FAILED: line 6", "eve x.synod: FAILED", "ann.synod: passed",
		"answer 7 (a link): passed",
	}
	require.Len(t, lines, len(starts))
	for i, start := range starts {
		require.True(t, strings.HasPrefix(lines[i], start), lines[i])
	}

	lines, _ = runTask(t, append(args, "--json")...)
	var results []string
	for i, line := range lines {
		var report answerReport
		require.NoError(t, json.Unmarshal([]byte(line), &report))
		require.Equal(t, args[i+1], report.File)
		require.Equal(t, report.Result == "passed", report.Passed)
		results = append(results, report.Result)
	}
	require.Equal(t,
		[]string{"unreadable", "unreadable", "unreadable", "failed", "failed", "passed", "passed"},
		results)
	require.Contains(t, lines[3], `"line":6`)
	for _, notRun := range lines[:4] {
		require.Contains(t, notRun, `"steps":null,"goals":[]`)
	}
	require.JSONEq(t, `{"file": "ann.synod", "result": "passed", "passed": true, "steps": 4,
		"goals": [{"text": "expect chosen tea", "met": true}]}`, lines[5])
}

func TestExitCodeOfATaskIsThatOfItsWorstAnswer(t *testing.T) {
	for args, want := range map[string]int{
		"task.synod ann.synod":           0,
		"task.synod ben.synod ann.synod": cli.ExitUnmet,
		"task.synod cem.html ben.synod":  cli.ExitBad,
		"task.synod":                     cli.ExitBad,
		"ann.synod task.synod":           cli.ExitBad,
	} {
		_, code := runTask(t, strings.Fields(args)...)
		require.Equal(t, want, code, args)
	}
}
