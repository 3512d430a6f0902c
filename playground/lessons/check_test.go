package lessons

import (
	"encoding/json"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/diagram"
	"github.com/synodlab/synod/core/scenario/link"
)

// checkReport is the result of AppendJSON.
type checkReport struct {
	Path             Path
	Errors, Warnings []struct {
		Line int
		Text string
	}
}

func checkLesson(t *testing.T, text string) (r checkReport) {
	t.Helper()
	require.NoError(t, json.Unmarshal(AppendJSON(nil, text, true), &r))
	return r
}

// eachFile runs a test for every file of the course, and for the template.
func eachFile(t *testing.T, test func(t *testing.T, text string)) {
	names, err := fs.Glob(courseFiles, "*.md")
	require.NoError(t, err)
	for _, name := range names {
		text, err := courseFiles.ReadFile(name)
		require.NoError(t, err)
		t.Run(name, func(t *testing.T) { test(t, string(text)) })
	}
	t.Run("template.md", func(t *testing.T) { test(t, templatePage(t)) })
}

func TestBuiltInLessonsCauseNoErrorOrWarningInTheLessonEditor(t *testing.T) {
	eachFile(t, func(t *testing.T, text string) {
		r := checkLesson(t, text)
		for _, problem := range slices.Concat(r.Errors, r.Warnings) {
			t.Errorf("line %d: %s", problem.Line, problem.Text)
		}
		path, err := Parse(text)
		require.NoError(t, err)
		path.AddGestures()
		require.Equal(t, path, r.Path)
	})
}

// drawsConclusion reports whether the diagram of a run has a written note after the opening one.
func drawsConclusion(r *finishedRun) bool {
	var d diagram.Diagram
	d.Layout(r.Log, &diagram.Options{Words: r.Words("")})
	return slices.ContainsFunc(d.Marks, func(m diagram.Mark) bool {
		return int(m.Event) > r.firstShownEvent && isAuthorNote(r.Log.Records[m.Event])
	})
}

func TestLessonShowsItsConclusionOnlyWhenItsExpectationsHold(t *testing.T) {
	testenv.Slow(t)
	eachFile(t, func(t *testing.T, text string) {
		d := parseLesson(text, true)
		require.Empty(t, d.errors)
		for _, p := range d.pages {
			if p.isExercise() {
				continue
			}
			plain, err := d.simulate(p.mainScript)
			require.NoError(t, err)
			require.Equal(t, p.Deed == "", drawsConclusion(plain), "%s without a move", p.Name)
			if p.Deed != "" {
				moved, err := d.simulateStudentAction(plain, p.Deed)
				require.NoError(t, err)
				require.True(t, drawsConclusion(moved), "%s with its move", p.Name)
			}
			misses := 0
			for _, offered := range plain.menuOffers() {
				move := offered.statement
				other, err := d.simulateStudentAction(plain, move)
				if err == nil && (len(other.unmetExpectations()) > 0 || p.Deed == "") {
					misses++
					require.False(t, drawsConclusion(other), "%s after `%s`", p.Name, move)
					require.NotContains(t, other.Words("").Withheld, plain.firstShownEvent, p.Name)
				}
			}
			require.Positive(t, misses, p.Name)
		}
	})
}

func TestLessonErrorIsReportedAtItsLine(t *testing.T) {
	const watch = "```watch\nnote \"Now.\"\nwhen quiet note \"Later.\"\n"
	for _, c := range []struct {
		old, edited string
		line        int
		problem     string
	}{
		{"## ", "", 1, "has no page"},
		{"Ben has", strings.Repeat("x", maxLessonBytes), 1, "longer than 64 KiB"},
		{"## ", strings.Repeat("## x\n", maxPages) + "## ", 41, "at most 40 pages"},
		{"## ", templatePage(t) + "## ", 36, "same title"},
		{"Ben has", "\xff", 3, "UTF-8"},
		{"Ben has", "Name: Two Words\n\n", 3, "only small letters"},
		{"Ben has", "Numbers: three\n\n", 3, "`three` is not a page number"},
		{"Ben has", "Hidden: Rome\n\n", 3, "no node `Rome`"},
		{"Ben has", "Show: logs\n\n", 3, "unknown panel"},
		{"Ben has", watch + "```\n", 3, "must follow an answer"},
		{"Ben has", "```algorithm\nPick a number.\n```\n", 4, "must look like"},
		{"Predict:", "", 7, "must follow `Predict:`"},
		{"Because:", "", 7, "have a `Because:`"},
		{"Right:", "Wrong:", 5, "no `Right:` answer"},
		{"Right:", strings.Repeat("Wrong: A. Because: B.\n", 7) + "Right:", 17, "at most 8"},
		{"Right:", watch + "expect Oslo is down\n```\nRight:", 13, "does not hold"},
		{"Right:", watch + "```\nRight:", 12, "needs an `expect`"},
		{"```move\ncrash Oslo\n```", "", 13, "needs a `move` block"},
		{"Goal:", "", 1, "needs a `Goal:`"},
		{"So:", "Goal:", 17, "already has its `Goal` in line 15"},
		{"Rows:", "row:", 19, "did you mean `Rows:`"},
		{"So:", "**So:**", 17, "did you mean `So:`"},
		{"Do:", "He waits forever.\n\nDo:", 13, "shown above the question"},
		{"Ben has", "### Hint\n\n", 3, "subheadings"},
		{"Ben has", "[Notes](notes.html)", 3, "links"},
		{"```run", "```", 21, "after the three backticks"},
		{"{state}", "{stat}", 19, "unknown variable `stat`"},
		{"```run", "```go", 21, "unknown block `go`"},
		{"hello\n```", "hello", 21, "three backticks"},
		{"Ben sends", "Ben snds", 25, "sends"},
		{"Ben sends hello", "explore", 25, "single run"},
		{"Ben sends hello", "Ben sends hello to Oslo every 1ms\nuntil 600s", 1, "20,000 steps"},
		{"after 5ms open here", "", 21, "`open here`"},
		{"when quiet note", "# ", 21, "later `note`"},
		{"Oslo is down\nexpect not Ben heard hello", "Ben is up", 33, "met without this move"},
		{"expect Oslo is down", "", 34, "also shows the conclusion"},
		{"crash Oslo", "crash Ben", 29, "does not hold after the move"},
		{"crash Oslo", "crash Rome", 34, "Rome"},
		{"crash Oslo", "resume Oslo", 34, "paused"},
		{"crash Oslo", "crash Oslo\ncrash Ben", 33, "one statement"},
	} {
		t.Run(c.problem, func(t *testing.T) {
			r := checkLesson(t, strings.Replace(templatePage(t), c.old, c.edited, 1))
			problems := slices.Concat(r.Errors, r.Warnings)
			require.NotEmpty(t, problems)
			require.Contains(t, problems[0].Text, c.problem)
			require.Equal(t, c.line, problems[0].Line)
		})
	}
}

func TestStoredLessonWithAWrappedOrQuotedScenarioStillOpens(t *testing.T) {
	const whole = "protocol paxos\nproposers P1 P2\nacceptors A1..A3\nP1 proposes red\n" +
		"when chosen red P2 proposes blue with 11"
	lesson := func(block string) string {
		return "## A page\n\nDo: Crash A1.\n\n```run\n" + block + "\n```\n\n```move\ncrash A1\n```\n"
	}
	want, err := Parse(lesson(whole))
	require.NoError(t, err)

	wrapped := strings.Replace(whole, "P2 proposes", "P2\nproposes", 1)
	quoted := "> " + strings.ReplaceAll(wrapped, "\n", "\n> ")
	comments := regexp.MustCompile(`(?m)^(#.*)?\n`)
	for _, block := range []string{
		wrapped,
		quoted,
		"Ann wrote:\n" + quoted + "\n\ncrash A2",
		"~~~\n" + whole + "\n~~~",
	} {
		text, err := link.Decode(strings.Replace(link.Encode(lesson(block)), "#s=2.", "#s=1.", 1))
		require.NoError(t, err)
		got, err := Parse(text)
		require.NoError(t, err)
		require.Equal(t, comments.ReplaceAllString(want.Pages[0].Run, ""),
			comments.ReplaceAllString(got.Pages[0].Run, ""))
	}
}
