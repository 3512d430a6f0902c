package lab

import (
	"encoding/json"
	"fmt"
	"regexp"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/playground/lessons"
)

// These patterns only decide whose errors a faulty text gets. The parser recognizes a valid lesson.
var (
	// pageWithRunPattern matches a heading, and a later block with a run.
	pageWithRunPattern = regexp.MustCompile("(?ms)^##.*^[\\s\\pZ]*```+[\\s\\pZ]*run\\b")
	// lessonPartPattern matches a label or a block that only a lesson has.
	lessonPartPattern = regexp.MustCompile(
		"(?m)^(Predict|Choose|Right|Wrong|Do):|^\\s*```+ *(run|move|deed|watch)\\b")
)

// isLessonText reports whether s is the Markdown of a lesson, which may have errors.
func (s *scenarioInput) isLessonText() bool {
	if s.isTrace || s.link != "" {
		return false
	}
	_, err := lessons.Parse(s.text)
	return err == nil || pageWithRunPattern.MatchString(s.text) ||
		lessonPartPattern.MatchString(s.text)
}

// readLesson parses and checks the lesson in s, and prints its warnings. As in the editor, a lesson
// with an error cannot be sent.
func (s *scenarioInput) readLesson() (lessons.Path, error) {
	checked, err := checkLesson(s.name, s.text)
	if err != nil {
		return lessons.Path{}, err
	}
	return checked.report()
}

// lessonFileFragment returns the fragment of a link to the Markdown of a lesson.
func (s *scenarioInput) lessonFileFragment() (string, error) {
	_, err := s.readLesson()
	return lessonFragment(link.Link{Text: s.text}), err
}

// checkedLesson is the result of the lesson editor's checks.
type checkedLesson struct {
	path             lessons.Path
	errors, warnings scenario.Errors
}

// report prints the lesson's warnings, and returns the lesson or its errors.
func (c *checkedLesson) report() (lessons.Path, error) {
	printWarnings(c.warnings)
	if len(c.errors) > 0 {
		return lessons.Path{}, cli.BadInput(c.errors)
	}
	return c.path, nil
}

// checkLesson calls the function that the lesson editor calls, so that the two cannot disagree.
func checkLesson(name, text string) (checkedLesson, error) {
	var result struct {
		Path             lessons.Path
		Errors, Warnings []lessonProblem
	}
	if err := json.Unmarshal(lessons.AppendJSON(nil, text, true), &result); err != nil {
		return checkedLesson{}, fmt.Errorf("cannot check the lesson %s: %w", name, err)
	}
	return checkedLesson{
		path:     result.Path,
		errors:   problemsInFile(name, result.Errors),
		warnings: problemsInFile(name, result.Warnings),
	}, nil
}

// lessonProblem is an error or a warning, as lessons.AppendJSON writes it.
type lessonProblem struct {
	Line, Col int
	Text      string
}

func problemsInFile(name string, problems []lessonProblem) (all scenario.Errors) {
	for _, p := range problems {
		at := scenario.Pos{Line: p.Line, Col: p.Col}
		all = append(all, &scenario.Error{File: name, Pos: at, Problem: p.Text})
	}
	return all
}
