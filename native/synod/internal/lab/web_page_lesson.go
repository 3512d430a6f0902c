package lab

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/synodlab/synod/core/diagram"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/native/internal/webpage"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/playground/lessons"
)

var (
	// lessonLinkPattern matches the start of a teacher's link, which mail may have escaped.
	lessonLinkPattern = regexp.MustCompile(`(^\s*|#|%23|/r/)l(=|%3[Dd])`)
	// markedSpanPattern matches a term between asterisks, or code between backticks.
	markedSpanPattern = regexp.MustCompile("\\*+([^*\\s](?:[^*]*[^*\\s])?)\\*+|`([^`]+)`")
)

// lessonLink is a link to one page of a lesson.
type lessonLink struct {
	fragment string
	text     string // the Markdown, unless the lesson is part of the course
	path     lessons.Path
	index    int
}

// linkedLesson returns the lesson from whose link s was read. s holds only the run of one page.
func linkedLesson(s *scenarioInput) (lessonLink, bool) {
	if s.link == "" {
		return lessonLink{}, false
	}

	// A lesson is encoded like a scenario.
	if l, err := link.Parse(lessonLinkPattern.ReplaceAllString(s.link, "#s$2")); err == nil {
		path, err := lessons.Parse(l.Text)
		lesson := lessonLink{lessonFragment(l), l.Text, path, l.View.Case}
		return lesson, err == nil && l.Text != s.text
	}

	course, _ := lessons.All() // a link to the course could not have been read without it
	for _, path := range course {
		for i, page := range path.Pages {
			if page.Run == s.text {
				return lessonLink{"#" + path.Name + "." + page.Name, "", path, i}, true
			}
		}
	}
	return lessonLink{}, false
}

func lessonFragment(l link.Link) string { return "#l" + strings.TrimPrefix(l.String(), "#s") }

// lessonFileWebPage returns the page for the Markdown of a lesson.
func lessonFileWebPage(s *scenarioInput) (*webpage.Page, error) {
	path, err := s.readLesson()
	if err != nil {
		return nil, err
	}
	return lessonLink{lessonFragment(link.Link{Text: s.text}), s.text, path, 0}.webPage()
}

// warnOfProblems prints the editor's errors and warnings about a lesson that has been sent already.
// They are only warnings here, because the page opens such a link too.
func (l lessonLink) warnOfProblems(name string) error {
	if l.text == "" {
		return nil
	}
	checked, err := checkLesson(name, l.text)
	printWarnings(append(checked.errors, checked.warnings...))
	return err
}

func (l lessonLink) webPage() (*webpage.Page, error) {
	lesson := &l.path.Pages[l.index]
	file, err := scenario.Parse("lesson", lesson.Run, scenario.Known())
	if err != nil {
		return nil, cli.BadInput(err)
	}
	r, err := runWithoutSearches(file, link.View{})
	if err != nil {
		return nil, cli.BadInput(err)
	}

	page := &webpage.Page{Fragment: l.fragment, Title: lesson.Title, Explanation: l.paragraphs()}
	// The diagram must reveal neither the answer nor the nodes that the lesson conceals.
	if r.OpenAt >= 0 && len(lesson.Hidden) == 0 {
		page.Diagram = drawRun(r, &diagram.SVG{Title: "The run so far", To: r.OpenAt + 1})
	}
	return page, nil
}

// paragraphs returns the plain text that a learner sees before answering.
func (l lessonLink) paragraphs() []string {
	var texts []string
	if l.path.Name == "" {
		texts = append(texts, "This lesson is not part of the Synod course.")
	}
	if count := len(l.path.Pages); count > 1 {
		title := cmp.Or(l.path.Title, "A lesson")
		texts = append(texts, fmt.Sprintf("%s: page %d of %d.", title, l.index+1, count))
	}

	page := &l.path.Pages[l.index]
	texts = append(texts, strings.Split(page.Say, "\n\n")...)
	if page.Question != nil {
		texts = append(texts, page.Question.Text)
		for _, answer := range page.Question.Answers {
			texts = append(texts, "○ "+answer.Text)
		}
	} else if page.Goal != "" {
		texts = append(texts, "Your goal: "+page.Goal)
	}

	for i, text := range texts {
		texts[i] = markedSpanPattern.ReplaceAllString(text, "$1$2")
	}
	return texts
}
