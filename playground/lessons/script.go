package lessons

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/scenario"
)

// customLessonNotice is the `about` line of every run that a teacher has written. It appears in
// exported pictures, and tells a copy of a course page from the original.
const customLessonNotice = "This lesson is not part of the Synod course."

// A scenarioScript is a scenario that is assembled from lines of a lesson. It keeps their numbers,
// so that errors can point into the lesson.
type scenarioScript []sourceLine

func (s scenarioScript) text() string {
	var b strings.Builder
	for _, l := range s {
		b.WriteString(l.text + "\n")
	}
	return b.String()
}

// lessonLineOf returns the lesson's line for a position in the script's text.
func (s scenarioScript) lessonLineOf(at scenario.Pos) int {
	return s[min(max(at.Line, 1), len(s))-1].number
}

// withStudentAction returns the script as it is after the learner has made a move at the given
// event.
func (s scenarioScript) withStudentAction(move sourceLine, event int) (scenarioScript, error) {
	text, err := scenario.Record(s.text(), 0, move.text, event)
	if err != nil {
		return nil, err
	}
	lines := strings.Split(text, "\n")
	i := 0
	for i < len(s) && lines[i] == s[i].text {
		i++
	}
	return slices.Concat(s[:i], scenarioScript{{move.number, lines[i]}}, s[i:]), nil
}

// assemblePageScenarios turns the page's blocks into complete scenarios. Each one begins with a
// `title` and an `about` line, from which the playground can tell which page it belongs to.
func (pl *parsedLesson) assemblePageScenarios(p *pageSource) {
	about := customLessonNotice
	if pl.isBuiltIn {
		about, _, _ = strings.Cut(p.Say, "\n")
		about = strings.ReplaceAll(strings.ReplaceAll(about, "*", ""), "`", "")
	}

	title := scenario.ProseLine("title", p.Title)
	head := scenarioScript{{p.headingLine, title}, {p.headingLine, "about " + about}}

	// The scenario for a wrong answer starts with the page's scenario up to `open here`.
	past := p.mainScript[:1+slices.IndexFunc(p.mainScript, isOpenHereLine)]
	p.mainScript, p.Run = pl.assembleScenario(head, p.mainScript)
	if p.Run == "" {
		return
	}

	for i, watch := range p.answerScripts {
		if len(watch) == 0 {
			continue
		}
		if len(past) == 0 {
			pl.addError(p.lineByField["run"], missingOpenHereMessage)
			return
		}

		start := slices.Concat(head, past)
		if slices.ContainsFunc(watch, isOpenHereLine) { // the answer needs a different past
			start = head
		}
		p.answerScripts[i], p.Question.Answers[i].Run = pl.assembleScenario(start, watch)
	}
}

func isOpenHereLine(l sourceLine) bool {
	statement, _, _ := strings.Cut(l.text, "# ")
	return strings.HasSuffix(joinLines(statement), "open here")
}

// assembleScenario appends a block to the start of a scenario. It also returns the canonical text
// of the result, which is empty if the block has errors.
func (pl *parsedLesson) assembleScenario(start, block scenarioScript) (scenarioScript, string) {
	s := slices.Concat(start, block)
	for _, l := range block {
		first, _, _ := strings.Cut(strings.ToLower(joinLines(l.text)), " ")
		switch word, _, _ := strings.Cut(first, "="); word {
		case "title", "about", "synod":
			pl.addError(l.number, "leave out the `"+word+"` line, which the page supplies")
			return s, ""
		case "case", "each", "control", "explore":
			pl.addError(l.number, "a page shows a single run, so it cannot use `"+word+"`")
			return s, ""
		}
	}
	f, err := scenario.Parse("", s.text(), scenario.Known())
	if err != nil {
		s = s.withWrappedLinesJoined(err)
		f, err = scenario.Parse("", s.text(), scenario.Known())
	}
	if err != nil {
		pl.reportScriptErrors(s, err)
		return s, ""
	}
	return s, scenario.Format(f)
}

// withWrappedLinesJoined appends each line that err reports as wrapped to the line above it. The
// link to a lesson holds its Markdown as it was written, and releases up to 0.12 accepted such lines.
func (s scenarioScript) withWrappedLinesJoined(err error) scenarioScript {
	s = slices.Clone(s)
	for _, e := range slices.Backward(asScenarioErrors(err)) {
		if i := e.Pos.Line - 1; e.Topic == "wrapped" {
			s[i-1].text += " " + s[i].text
			s[i].text = ""
		}
	}
	return s
}

// reportScriptErrors reports the errors of a script at their lines in the lesson.
func (pl *parsedLesson) reportScriptErrors(s scenarioScript, err error) {
	for _, e := range asScenarioErrors(err) {
		pl.addError(s.lessonLineOf(e.Pos), e.Message())
	}
}

func asScenarioErrors(err error) scenario.Errors {
	switch e := err.(type) {
	case scenario.Errors:
		return e
	case *scenario.Error:
		return scenario.Errors{e}
	}
	return scenario.Errors{{Problem: err.Error()}}
}
