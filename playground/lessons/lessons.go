// Package lessons is a supporting package that holds the course that the playground shows under
// Learn. The course consists of paths, which are sequences of pages. Each page explains one idea
// with a simulated run that the learner takes part in. The manual describes the format in
// playground/docs/teaching.md.
//
// To run a scenario, use [github.com/synodlab/synod/core/scenario].
//
// # Adding a page
//
// The tests allow 45 pages in all, so look for a page to extend first.
//
//  1. Write the page at #write, until it has no errors or warnings.
//  2. Give it a Name:, and append it to a path's file. A new path needs a file such as
//     8-servers.md, whose number gives its order. Begin it with a `# Title` and one sentence.
//  3. If the page presents its protocol as safe, add it to an exhaustive search in repairs_test.go.
//  4. Run `go test ./playground/lessons`. Besides the editor's checks, it fails if the wording,
//     length or position of an answer gives it away.
//  5. Run `make page-tests`, which completes every lesson in Chromium.
//
// Before you merge or remove a page, read about mergedPages in course.go, which keeps old links and
// saved progress working.
package lessons

import (
	"slices"
	"strconv"
)

// Path is a sequence of pages, to be read in order.
type Path struct {
	// Name identifies the path in a URL. It is the file's name without its number and extension.
	Name  string `json:"name"`
	Title string `json:"title"`
	About string `json:"about"`
	Pages []Page `json:"pages"`
	// merged maps the name or number of a page that the path once had to the page that replaces it.
	merged map[string]Page
}

// Page explains one idea. It has a question, a move for the learner to make, or both.
type Page struct {
	// Name identifies the page in a URL, such as "ballots" in #paxos.ballots.
	Name string `json:"name"`
	// Numbers are alternative, numeric names of the page in a URL, such as 3 in #paxos.3.
	Numbers []int `json:"numbers"`
	// Replaces lists the addresses of earlier releases' pages that were merged into this page of
	// the course, such as "texts.disk-rule".
	Replaces []string `json:"replaces,omitempty"`
	Title    string   `json:"title"`
	// The field Say is the page's introduction. The field So is its conclusion, which is shown once
	// the learner has met the goal. In both, an empty line separates paragraphs.
	Say string `json:"say"`
	So  string `json:"so"`
	// Question is asked before the run is played. It may be nil.
	Question *Question `json:"question,omitempty"`
	// Do is the teacher's text about the page's move, and may be empty. Goal describes the result
	// that the move should have.
	Do   string `json:"do"`
	Goal string `json:"goal"`
	// Rows selects the protocol variables that are shown beside each node. Each entry is the name
	// of a variable, or a template text that contains such names in braces.
	Rows []string `json:"rows"`
	// Show names the panels below the picture: "ballots" and "algorithm". The name "exercise"
	// replaces the question and the move with a generated ballot that the learner runs. With
	// "puzzle", the target of the move is not highlighted. With "diagrams", the picture is the run
	// of the first answer that has one, beside the page's own run.
	Show []string `json:"show,omitempty"`
	// Hidden names the nodes whose state is concealed until the question is answered.
	Hidden []string `json:"hidden,omitempty"`
	// Rules are the lines that this page adds to the summary of the algorithm, which grows from
	// page to page.
	Rules []Rule `json:"rules,omitempty"`
	// Run is the text of the page's scenario. The learner has met the goal when all of its `expect`
	// lines hold.
	Run string `json:"run"`
	// Deed is the correct move, as a scenario statement. Applying it at the scenario's `open here`
	// line meets the goal. It is empty if the page has no move.
	Deed string `json:"deed"`
	// Gesture is the click that makes that move. Only AddGestures sets it.
	Gesture *Gesture `json:"gesture,omitempty"`
}

// Question asks the learner to predict the run, or to decide what a node does next.
type Question struct {
	Text string `json:"text"`
	// Prediction is true if any answer starts the run, and the right answer is revealed only
	// afterward. Otherwise each answer is explained at once, and only the right one starts the run.
	Prediction bool     `json:"prediction"`
	Answers    []Answer `json:"answers"`
}

// Answer is one possible answer to a question.
type Answer struct {
	Text    string `json:"text"`
	Right   bool   `json:"right"`
	Because string `json:"because"`
	// Run is a scenario that shows the consequence of a wrong answer. It may be empty.
	Run string `json:"run,omitempty"`
}

// Rule is one line of the summary of the algorithm that a lesson shows.
type Rule struct {
	Number int    `json:"number"`
	Text   string `json:"text"`
	// Events lists the events during which the line is highlighted. Each entry is a kind of event,
	// such as "promise". It may be followed by a kind of message or by the event's note text, as in
	// "send prepare".
	Events []string `json:"events"`
}

// Parse reads a lesson that is not part of the course, such as one from a link. The path has no
// name. The error is of type scenario.Errors, with the line of each mistake.
func Parse(text string) (Path, error) { return parseLesson(text, false).toLearningPath("") }

func (p Page) isExercise() bool { return slices.Contains(p.Show, "exercise") }

// Find returns the page with the given name or number. The empty string names the first page. If
// the page has been merged into another one, Find returns that page, even from another path.
func (p Path) Find(address string) (Page, bool) {
	number, _ := strconv.Atoi(address)
	for _, page := range p.Pages {
		if address == "" || page.Name == address || slices.Contains(page.Numbers, number) {
			return page, true
		}
	}
	page, found := p.merged[address]
	return page, found
}
