package lab

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/native/internal/exercise"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// taskHelp is the part of the help of `synod run` that explains --task.
const taskHelp = `

With --task, each argument is a student's answer to the exercise TASK, as a saved page, a scenario
or a link. The command prints one line for each answer. An answer passes if it keeps the exercise's
settings and opening steps, adds only steps that the playground offers, and meets the exercise's
goals. Its own expectations are ignored. The exit code is 0 if all answers pass, 2 if one cannot be
read, and 1 otherwise.`

// The values of answerReport.Result.
const (
	answerPassed     = "passed"
	answerFailed     = "failed"
	answerUnreadable = "unreadable"
)

// answerReport is the result for one argument of `synod run --task`.
type answerReport struct {
	File   string          `json:"file"` // the argument, as it was given
	Result string          `json:"result"`
	Passed bool            `json:"passed"`
	Reason string          `json:"reason,omitempty"`
	Note   string          `json:"note,omitempty"`
	Line   int             `json:"line,omitempty"`
	Steps  *int            `json:"steps"` // nil if the answer was not run
	Goals  []exercise.Goal `json:"goals"` // empty if the answer was not run
}

// runArgs validates the arguments of `synod run`, which takes several only with --task.
func runArgs(c *cobra.Command, args []string) error {
	if !c.Flags().Changed("task") {
		return oneScenarioInput(c, args)
	}
	if len(args) == 0 {
		return cli.BadInputf("--task names the exercise; give at least one answer after it, as a file or a link")
	}
	return nil
}

// checkAnswers checks each answer against the exercise that --task names, and prints the results.
func (f *runFlags) checkAnswers(w io.Writer, answers []string) error {
	file, source, err := loadTaskInput(f.task)
	if err != nil {
		return err
	}
	task, err := exercise.New(file, source)
	if err != nil {
		return cli.BadInputf("%s is not an exercise: %w", file.Name, err)
	}

	code := 0
	for i, arg := range answers {
		report := checkAnswer(task, arg)
		if f.json {
			err = json.NewEncoder(w).Encode(report)
		} else {
			_, err = fmt.Fprintln(w, report.text(i+1))
		}
		if err != nil {
			return cli.BadInput(err)
		}

		switch report.Result {
		case answerFailed:
			code = max(code, cli.ExitUnmet)
		case answerUnreadable:
			code = cli.ExitBad
		}
	}

	if code != 0 {
		return &cli.Exit{Code: code}
	}
	return nil
}

// loadTaskInput reads an exercise or an answer.
func loadTaskInput(arg string) (*scenario.File, exercise.Source, error) {
	s, err := loadScenarioInput(arg)
	if err != nil {
		return nil, exercise.FromFile, cli.BadInput(err)
	}
	file, err := s.parse()
	if s.link != "" {
		return file, exercise.FromLink, err
	}
	return file, exercise.FromFile, err
}

func checkAnswer(task *exercise.Exercise, arg string) answerReport {
	report := answerReport{File: arg, Goals: []exercise.Goal{}}
	file, source, err := loadTaskInput(arg)
	if err != nil {
		report.Result = answerUnreadable
		report.Reason = err.Error()
		return report
	}

	result := task.Check(file, source)
	report.Result = answerFailed
	report.Passed = result.Passed
	report.Reason = result.Reason
	report.Note = result.Note
	report.Line = result.Line
	// An answer that breaks a rule is not run, so it has no results.
	if len(result.Goals) > 0 {
		report.Steps = &result.Steps
		report.Goals = result.Goals
	}
	if result.Passed {
		report.Result = answerPassed
	}
	return report
}

// text returns the report as one line. number is the answer's position among the arguments.
func (r *answerReport) text(number int) string {
	name := r.File
	// A link would fill several lines, and the links of one class all begin alike.
	if strings.Contains(name, "#s=") {
		name = fmt.Sprintf("answer %d (a link)", number)
	}

	var line string
	switch {
	case r.Result == answerUnreadable:
		line = fmt.Sprintf("%s: UNREADABLE: %s", name, r.Reason)
	case !r.Passed:
		line = fmt.Sprintf("%s: FAILED: %s", name, r.Reason)
	case *r.Steps == 1:
		line = name + ": passed in 1 step"
	default:
		line = fmt.Sprintf("%s: passed in %d steps", name, *r.Steps)
	}
	if r.Note != "" {
		line += " (" + r.Note + ")"
	}

	// A student chooses the file's name and text, which must not add a line or move the cursor.
	return strings.Map(func(c rune) rune {
		if !unicode.IsGraphic(c) {
			return ' '
		}
		return c
	}, line)
}
