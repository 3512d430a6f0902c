// Package exercise checks a student's answer against a teacher's exercise.
//
// An exercise is a scenario with `schedule by-hand` whose final `expect` lines, the goals, are not
// all met. Its steps are the opening steps, which must not violate safety in a way that fails every
// answer. An answer has the same settings and opening steps, followed by steps that the playground
// offers in an exercise.
//
// Only those last steps are taken from an answer. The run that is judged gets its settings, its
// opening steps and its goals from the exercise, so nothing else in an answer can make it pass.
// The one exception is that a saved answer keeps the defaults of its release, and its result says so.
//
// playground/src/shell/exercise.ts recognizes an exercise on the page by the same rules.
package exercise

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/scenario"
)

// answerComment is the comment that the playground writes above the first step of an answer.
const answerComment = "The answer begins here."

// wipeRefusal says why an exercise for which scenario.ForbidsWipes holds does not accept a wipe.
const wipeRefusal = "wipes a disk, which this exercise does not allow, because that breaks textbook-log even with every rule intact"

// Exercise is a teacher's scenario, against which answers can be checked.
type Exercise struct {
	file    *scenario.File
	source  Source
	task    *scenario.Scenario
	opening []*scenario.Step
	// firstGoal is the index in the task's body at which an answer's steps are inserted.
	firstGoal int
	// firstFreeEvent is the first event after which a step can run without changing the opening.
	firstFreeEvent uint64
	// openingErr says why the task is not an exercise with its own defaults.
	openingErr error
}

// Result is the verdict on one answer.
type Result struct {
	Passed bool
	Reason string // why the answer fails
	Note   string // which defaults were used, if the answer and the exercise differ in them
	Line   int    // the line of the answer that breaks a rule, or 0
	Steps  int    // the number of steps after the opening steps
	Goals  []Goal // empty if the answer breaks a rule
}

// Goal is one of the teacher's `expect` lines, and its result.
type Goal struct {
	Text   string `json:"text"`
	Met    bool   `json:"met"`
	Detail string `json:"detail,omitempty"` // what happened instead
}

// lineError is a problem with a scenario. line is 0 if the problem is a missing line.
type lineError struct {
	line int
	text string
}

func (e *lineError) Error() string { return e.text }

// errorAt returns an error that quotes a line, because a saved page or a link has no visible lines.
func errorAt(line int, text, problem string) error {
	return &lineError{line, fmt.Sprintf("line %d, `%s`, %s", line, text, problem)}
}

// New returns the exercise that f describes. The error says why f is not an exercise.
func New(f *scenario.File, source Source) (*Exercise, error) {
	task, err := onlyRun(f)
	if err != nil {
		return nil, err
	}
	if !task.Header.ByHand {
		return nil, errors.New("it needs the line `schedule by-hand`")
	}
	if err := checkOpensAsExercise(f); err != nil {
		return nil, err
	}

	e := &Exercise{file: f, source: source, task: task, opening: stepsOf(task)}
	if len(e.opening) > 0 {
		last := scenario.Statement(e.opening[len(e.opening)-1])
		e.firstGoal = slices.Index(task.Body, last) + 1
	}

	// An exercise that was written for an earlier release must still check its answers.
	e.openingErr = e.runOpening()
	if e.openingErr != nil && !e.worksWithOldDefaults() {
		return nil, e.openingErr
	}
	return e, nil
}

// runOpening runs the opening steps and sets firstFreeEvent. The error says why they leave nothing
// to solve.
func (e *Exercise) runOpening() error {
	start, err := e.run(nil)
	if err != nil {
		return err
	}
	e.firstFreeEvent = firstFreeEvent(start, e.opening)

	verdict := start.Verdict()
	if err := checkUnsolved(verdict.Expectations); err != nil {
		return err
	}
	if name := verdict.FatalViolation(); name != "" {
		return fmt.Errorf(
			"its opening steps already violate %[1]s, so no answer can pass; remove some steps, or make the goal `expect breaks %[1]s`",
			name)
	}
	return nil
}

// onlyRun returns the run that f describes, unless f has several runs or a search.
func onlyRun(f *scenario.File) (*scenario.Scenario, error) {
	refuse := func(l *scenario.Line) error {
		return errorAt(l.Pos.Line, l.Text(), "is not allowed, because an exercise is a single run")
	}
	switch {
	case len(f.Cases) > 0:
		return nil, refuse(&f.Cases[0].Line)
	case len(f.Common.Each) > 0:
		return nil, refuse(&f.Common.Each[0])
	case len(f.Common.Controls) > 0:
		return nil, refuse(&f.Common.Controls[0].Line)
	}
	if l := findLine(f.Common.Body, "explore"); l != nil {
		return nil, refuse(l)
	}
	return f.Expand(0, 0)
}

// checkOpensAsExercise refuses the lines that make the playground treat f as something else.
func checkOpensAsExercise(f *scenario.File) error {
	if l := findLine(f.Common.Settings, "cites"); l != nil {
		return errorAt(l.Pos.Line, l.Text(), "marks a library scenario; delete that line")
	}
	for _, l := range f.Common.Body {
		if slices.Contains(l.Above, answerComment) {
			return errorAt(l.Pos.Line, l.Text(),
				"begins an answer; give the file that the students got, or delete the comment above that line")
		}
	}
	return nil
}

// checkUnsolved reports an error unless the run without an answer leaves a goal to reach.
func checkUnsolved(outcomes []scenario.Outcome) error {
	hasOpenGoal := false
	for _, o := range outcomes {
		if o.Expect.Runs.Kind != scenario.AllRuns {
			return errorAt(o.Expect.Pos.Line, o.Expect.Text,
				"is about several runs, but an exercise is a single run")
		}
		// An outcome without a claim is a step that still waits, which an answer may trigger.
		if o.Met || o.Expect.Claim == nil {
			continue
		}
		if o.Expect.Here {
			return errorAt(o.Expect.Pos.Line, o.Expect.Text,
				"fails before the opening steps end; put the goals below the last step")
		}
		hasOpenGoal = true
	}
	if !hasOpenGoal {
		return errors.New("it needs an `expect` line that is not met yet")
	}
	return nil
}

// firstFreeEvent returns the lowest N for which `at event N` runs after all opening steps.
func firstFreeEvent(start *scenario.Run, opening []*scenario.Step) uint64 {
	events := start.Log.Records
	if len(events) == 0 {
		return 0
	}

	// A last step that leaves no event of its own, such as `lose every accept`, could be overtaken.
	last := len(events) - 1
	if len(opening) > 0 && int(events[last].Line) != opening[len(opening)-1].Pos.Line {
		return uint64(len(events))
	}
	return uint64(last)
}

// Check judges an answer.
func (e *Exercise) Check(f *scenario.File, source Source) Result {
	parsed, err := onlyRun(f)
	if err != nil {
		return refusal(err)
	}

	ours, theirs, note := e.reconcileDefaults(parsed.Header.Protocol, source)
	answer := *parsed
	answer.Header.Protocol = theirs
	exercise := e
	if note != "" {
		exercise = e.withProtocol(ours)
	}

	result := exercise.check(f, &answer)
	result.Note = note
	return result
}

func (e *Exercise) check(f *scenario.File, answer *scenario.Scenario) Result {
	if e.openingErr != nil {
		return Result{Reason: "the task is not an exercise with these defaults: " + e.openingErr.Error()}
	}
	steps, err := e.ownSteps(f, answer)
	if err != nil {
		return refusal(err)
	}
	run, err := e.run(steps)
	if err != nil {
		return refusal(err)
	}

	verdict := run.Verdict()
	result := Result{Passed: verdict.Passed, Steps: len(steps)}
	for _, o := range verdict.Expectations {
		if o.Expect.Claim == nil || o.Expect.Here {
			continue
		}
		goal := Goal{Text: o.Expect.Text, Met: o.Met}
		if !o.Met {
			goal.Detail = detailOf(&o)
		}
		result.Goals = append(result.Goals, goal)
	}
	if verdict.Passed {
		return result
	}

	result.Reason = explainFailure(&verdict) + countUnmet(result.Goals)
	// The browser's own "Save page as" loses the student's steps, which is not a wrong attempt.
	if len(steps) == 0 {
		result.Reason = "it has no steps of its own, so " + result.Reason
	}
	return result
}

// ownSteps returns the steps that an answer adds, or the first rule that it breaks.
func (e *Exercise) ownSteps(f *scenario.File, answer *scenario.Scenario) ([]*scenario.Step, error) {
	if err := e.compareSettings(f, &answer.Header); err != nil {
		return nil, err
	}
	steps := stepsOf(answer)
	if err := e.compareOpening(steps); err != nil {
		return nil, err
	}

	own := steps[len(e.opening):]
	for _, s := range own {
		if s.When.Kind == scenario.AtEvent && s.When.Event < e.firstFreeEvent {
			return nil, errorAt(s.Pos.Line, s.Text, "runs before the opening steps have ended")
		}
		if !isOffered(s, &e.task.Header) {
			return nil, errorAt(s.Pos.Line, s.Text, "is not a step that the exercise offers")
		}
		if _, wipes := s.Action.(*scenario.Wipe); wipes && scenario.ForbidsWipes(&e.task.Header.Protocol) {
			return nil, errorAt(s.Pos.Line, s.Text, wipeRefusal)
		}
	}
	return own, nil
}

// run runs the exercise with more steps between its opening steps and its goals.
func (e *Exercise) run(steps []*scenario.Step) (*scenario.Run, error) {
	s := *e.task
	s.Body = slices.Clone(e.task.Body[:e.firstGoal])
	for _, step := range steps {
		s.Body = append(s.Body, step)
	}
	s.Body = append(s.Body, e.task.Body[e.firstGoal:]...)
	s.Common = len(s.Body)
	s.SelectsByContent = true // the steps may, even if the exercise itself does not

	r, err := scenario.Begin(&s, scenario.Setup{})
	if err == nil {
		err = r.Finish()
	}

	var failure *scenario.Error
	if errors.As(err, &failure) {
		line := failure.Pos.Line
		return nil, &lineError{line, fmt.Sprintf("line %d: %s", line, failure.Message())}
	}
	return r, err
}

// refusal returns the result for an answer that cannot be judged by its goals.
func refusal(err error) Result {
	result := Result{Reason: err.Error()}
	var place *lineError
	if errors.As(err, &place) {
		result.Line = place.line
	}
	return result
}

// explainFailure names the first reason for which a run has not passed.
func explainFailure(v *scenario.RunVerdict) string {
	for _, o := range v.Expectations {
		if o.Met {
			continue
		}
		if o.Expect.Claim == nil {
			return fmt.Sprintf("`%s`: %s", o.Expect.Text, o.Detail)
		}
		return fmt.Sprintf("`%s` is not met: %s", o.Expect.Text, detailOf(&o))
	}
	for _, c := range v.Checks {
		if c.Status == check.Breaks {
			return fmt.Sprintf("%s is violated unexpectedly: %s", c.Name, c.Detail)
		}
	}
	return "the run did not end"
}

// countUnmet returns a remark on the number of unmet goals, if the reason cannot name them all.
func countUnmet(goals []Goal) string {
	unmet := 0
	for _, goal := range goals {
		if !goal.Met {
			unmet++
		}
	}
	if unmet < 2 {
		return ""
	}
	return fmt.Sprintf(" (%d of %d goals are not met)", unmet, len(goals))
}

// orderedGoal matches `expect A before B`. It skips quoted values, which can contain that keyword.
var orderedGoal = regexp.MustCompile(`(?i)expect ((?:"[^"]*"|[^"])+?) before (.+)`)

// detailOf says what happened instead of an expectation, and quotes the condition that never held.
func detailOf(o *scenario.Outcome) string {
	parts := orderedGoal.FindStringSubmatch(o.Expect.Text)
	if parts == nil {
		return o.Detail
	}
	return strings.NewReplacer(
		"the first condition", "`"+parts[1]+"`",
		"the second condition", "`"+parts[2]+"`",
	).Replace(o.Detail)
}

func stepsOf(s *scenario.Scenario) []*scenario.Step {
	var steps []*scenario.Step
	for _, statement := range s.Body {
		if step, ok := statement.(*scenario.Step); ok {
			steps = append(steps, step)
		}
	}
	return steps
}
