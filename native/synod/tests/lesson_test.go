package tests

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/playground/lessons"
)

// editedLesson returns the template of a lesson, with every occurrence of a text replaced.
func editedLesson(t *testing.T, before, after string) string {
	template := string(testenv.ReadFile(t, lessonTemplateFile))
	require.Contains(t, template, before)
	return strings.ReplaceAll(template, before, after)
}

func TestLinkAcceptsEverySpellingOfALesson(t *testing.T) {
	t.Parallel()
	for _, edit := range [][2]string{
		{"## ", "##\u00a0"},
		{"## ", "##\t"},
		{"## ", "##\u3000 "},
		{"\n```", "\n  ```"},
		{"```run", "```\u00a0run"},
		{"\n", "\r\n"},
		{"## ", "<!-- a draft -->\n## "},
	} {
		fragment, log, code := runWithInput(t, editedLesson(t, edit[0], edit[1]), "link", "-")
		require.Zero(t, code, "%q: %s", edit, log)
		require.NotContains(t, log, "warning")
		require.True(t, strings.HasPrefix(fragment, "#l=2."), fragment)
		require.Contains(t, pipedOutput(t, fragment, "show", "-"), "title A message to one server\n")
	}
}

func TestLinkReportsTheEditorsErrorsAndWarnings(t *testing.T) {
	t.Parallel()
	for _, edit := range [][2]string{
		{"Goal:", "Gaol:"},
		{"expect Oslo is down", "expect Oslo is up"},
		{"```run", "```rnu"},
		{"## ", "##"},
		{"Rows:", "Row:"},
	} {
		text := editedLesson(t, edit[0], edit[1])
		var editor struct {
			Errors, Warnings []struct {
				Line, Col int
				Text      string
			}
		}
		require.NoError(t, json.Unmarshal(lessons.AppendJSON(nil, text, true), &editor))
		problems := append(editor.Errors, editor.Warnings...)
		require.NotEmpty(t, problems, edit)

		file := scenarioFile(t, text)
		for _, flag := range []string{"--html", "--html=false"} {
			out, log, code := run(t, "link", flag, file)
			for _, p := range problems {
				require.Contains(t, log, fmt.Sprintf("%s:%d:%d: %s", file, p.Line, p.Col, p.Text))
			}
			require.Equal(t, len(editor.Errors) > 0, code == cli.ExitBad, log)
			require.Equal(t, len(editor.Errors) > 0, out == "", log)
		}
	}
}

func TestLessonThatWasSentWithAnErrorIsSavedWithAWarning(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	sent := "#l" + link.Link{Text: editedLesson(t, "Goal:", "Gaol:")}.String()[len("#s"):]
	_, log, code := run(t, "link", "--html", sent)
	require.Zero(t, code, log)
	require.Regexp(t, "warning: .*needs a `Goal:`", log)
}

func TestScenarioAmongProseIsNoLesson(t *testing.T) {
	t.Parallel()
	const notes = "## Homework\nGoal: choose tea.\n```\nprotocol paxos\nservers S1\n```\n"
	_, log, code := runWithInput(t, notes, "link", "-")
	require.Equal(t, cli.ExitBad, code)
	require.Contains(t, log, "code fence")

	_, log, _ = run(t, "run", lessonTemplateFile)
	require.Contains(t, log, "is a lesson")
}

func TestScenarioInAFaultyLessonIsNotLinkedAlone(t *testing.T) {
	t.Parallel()
	const text = "protocol paxos\nproposers P1\nacceptors A1\nP1 proposes tea\n"
	const report = "## Bug\n```run\n" + text + "```\n"
	_, log, code := runWithInput(t, report, "link", "-")
	require.Equal(t, cli.ExitBad, code, log)
	require.Contains(t, log, "needs a question or a move")

	_, log, code = runWithInput(t, report, "link", "--html", "-")
	require.Equal(t, cli.ExitBad, code, log)
}
