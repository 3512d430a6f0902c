package lessons

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/scenario"
)

// customLessonAbout is the `about` line of every run that a teacher has written. It appears in
// exported pictures, and tells a copy of a course page from the original.
const customLessonAbout = "This lesson is not part of the Synod course."

// A script is a scenario that is assembled from lines of a lesson. It keeps their numbers, so that
// errors can point into the lesson.
type script []line

func (s script) text() string {
	var b strings.Builder
	for _, l := range s {
		b.WriteString(l.text + "\n")
	}
	return b.String()
}

// origin returns the lesson's line for a position in the script's text.
func (s script) origin(at scenario.Pos) int { return s[min(max(at.Line, 1), len(s))-1].number }

// withMove returns the script as it is after the learner has made a move at the given event.
func (s script) withMove(move line, event int) (script, error) {
	text, err := scenario.Record(s.text(), 0, move.text, event)
	if err != nil {
		return nil, err
	}
	lines, i := strings.Split(text, "\n"), 0
	for i < len(s) && lines[i] == s[i].text {
		i++
	}
	return slices.Concat(s[:i], script{{move.number, lines[i]}}, s[i:]), nil
}

// completeRuns turns the page's blocks into complete scenarios. Each one begins with a `title` and
// an `about` line, from which the playground can tell which page it belongs to.
func (d *document) completeRuns(p *pageSource) {
	about := customLessonAbout
	if d.inCourse {
		about, _, _ = strings.Cut(p.Say, "\n")
		about = strings.ReplaceAll(strings.ReplaceAll(about, "*", ""), "`", "")
	}
	// In a scenario, a number sign would begin a comment.
	title := strings.ReplaceAll(p.Title, "#", "♯")
	head := script{{p.heading, "title " + title}, {p.heading, "about " + about}}
	// The scenario for a wrong answer starts with the page's scenario up to `open here`.
	past := p.run[:1+slices.IndexFunc(p.run, opensRun)]
	if p.run, p.Run = d.completeScript(head, p.run); p.Run == "" {
		return
	}
	for i, watch := range p.watches {
		if len(watch) == 0 {
			continue
		}
		if len(past) == 0 {
			d.fail(p.lines["run"], needsOpeningText)
			return
		}
		start := slices.Concat(head, past)
		if slices.ContainsFunc(watch, opensRun) { // the answer needs a different past
			start = head
		}
		p.watches[i], p.Question.Answers[i].Run = d.completeScript(start, watch)
	}
}

func opensRun(l line) bool {
	statement, _, _ := strings.Cut(l.text, "# ")
	return strings.HasSuffix(joinLines(statement), "open here")
}

// completeScript appends a block to the start of a scenario. It also returns the canonical text of
// the result, which is empty if the block has errors.
func (d *document) completeScript(start, block script) (script, string) {
	s := slices.Concat(start, block)
	for _, l := range block {
		switch word, _, _ := strings.Cut(strings.ToLower(joinLines(l.text)), " "); word {
		case "title", "about", "synod":
			d.fail(l.number, "leave out the `"+word+"` line, which the page supplies")
			return s, ""
		case "case", "each", "control", "explore":
			d.fail(l.number, "a page shows a single run, so it cannot use `"+word+"`")
			return s, ""
		}
	}
	f, err := scenario.Parse("", s.text(), scenario.Known())
	if err != nil {
		d.reportScriptErrors(s, err)
		return s, ""
	}
	return s, scenario.Format(f)
}

// reportScriptErrors reports the errors of a script at their lines in the lesson.
func (d *document) reportScriptErrors(s script, err error) {
	for _, e := range listErrors(err) {
		d.fail(s.origin(e.Pos), e.Message())
	}
}

func listErrors(err error) scenario.Errors {
	switch e := err.(type) {
	case scenario.Errors:
		return e
	case *scenario.Error:
		return scenario.Errors{e}
	}
	return scenario.Errors{{Problem: err.Error()}}
}
