package lessons

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/scenario"
)

// The browser tab runs this parser too. It avoids fmt, regexp and encoding/json, which would
// enlarge the download.

// Limits on one path, which may come from a link.
const (
	maxBytes    = 64 << 10
	maxPages    = 40
	maxAnswers  = 8
	maxProblems = 20
)

const fence = "```"

// line is a line of a lesson's text. Numbers count from 1.
type line struct {
	number int
	text   string
}

// A document is a parsed path, together with its mistakes.
type document struct {
	title, about string
	inCourse     bool
	pages        []*pageSource
	errors       scenario.Errors
	// warnings do not keep a teacher from sending a lesson. The course must have none.
	warnings scenario.Errors
	// steps counts the simulation steps that the checks have used.
	steps int
}

// A pageSource is a page, together with the places in the text that its parts come from.
type pageSource struct {
	Page
	heading int
	lines   map[string]int // by label or kind of block
	run     script
	watches [maxAnswers]script // by answer
}

func (d *document) fail(number int, problem string) {
	d.errors = addProblem(d.errors, number, problem)
}

func (d *document) warn(number int, problem string) {
	d.warnings = addProblem(d.warnings, number, problem)
}

func addProblem(all scenario.Errors, number int, problem string) scenario.Errors {
	if len(all) == maxProblems {
		return all
	}
	return append(all, &scenario.Error{Pos: scenario.Pos{Line: number, Col: 1}, Problem: problem})
}

// parseDocument reads the Markdown text of a path: an optional heading and description, and a
// second-level heading for each page.
func parseDocument(text string, inCourse bool) *document {
	d := &document{inCourse: inCourse}
	if len(text) > maxBytes {
		d.fail(1, "the lesson is longer than 64 KiB; split it into several lessons")
		return d
	}
	text, err := scenario.Decode(text)
	if err != nil {
		d.errors = listErrors(err)
		return d
	}
	sections := splitSections(text)
	if len(sections) == 1 {
		d.fail(1, "the lesson has no page; begin one with a heading such as `## Its title`")
	}
	if len(sections) > maxPages+1 {
		d.fail(sections[maxPages+1][0].number, "a lesson can have at most 40 pages")
		return d
	}
	title, about, _ := strings.Cut(strings.TrimSpace(script(sections[0]).text()), "\n")
	d.title, d.about = strings.TrimPrefix(title, "# "), joinLines(about)
	for _, section := range sections[1:] {
		d.parsePage(section)
	}
	return d
}

// splitSections returns the lines before the first page, and then the lines of each page.
func splitSections(text string) [][]line {
	sections := [][]line{nil}
	for i, text := range strings.Split(text, "\n") {
		text = strings.TrimRight(text, " \t")
		if strings.HasPrefix(text, "## ") {
			sections = append(sections, nil)
		}
		last := &sections[len(sections)-1]
		*last = append(*last, line{i + 1, text})
	}
	return sections
}

func (d *document) parsePage(lines []line) {
	p := &pageSource{heading: lines[0].number, lines: map[string]int{}}
	p.Title = joinLines(strings.TrimPrefix(lines[0].text, "## "))
	p.Name = cmp.Or(nameOf(p.Title), "page-"+strconv.Itoa(len(d.pages)+1))
	earlier := len(d.errors)
	for rest := lines[1:]; len(rest) > 0; {
		switch {
		case rest[0].text == "":
			rest = rest[1:]
		case isFence(rest[0]):
			end := 1 + indexOrEnd(rest[1:], isFence)
			if end == len(rest) || strings.TrimSpace(rest[end].text) != fence {
				d.fail(rest[0].number, "this block must end with a line of three backticks")
				return
			}
			d.readBlock(p, rest[0], rest[1:end])
			rest = rest[end+1:]
		default:
			end := paragraphLength(rest)
			d.readParagraph(p, rest[0].number, joinLines(script(rest[:end]).text()))
			rest = rest[end:]
		}
	}
	// A part that could not be read would be reported again as missing.
	if len(d.errors) == earlier {
		d.validate(p)
	}
	if len(d.errors) == earlier {
		d.completeRuns(p)
	}
	d.pages = append(d.pages, p)
}

func indexOrEnd(lines []line, is func(line) bool) int {
	if i := slices.IndexFunc(lines, is); i >= 0 {
		return i
	}
	return len(lines)
}

func isFence(l line) bool { return strings.HasPrefix(strings.TrimSpace(l.text), fence) }

// paragraphLength counts the lines of the first paragraph. Each item of a list is a paragraph.
func paragraphLength(lines []line) int {
	first := lines[0]
	// Only the introduction and the conclusion can have several paragraphs.
	isProse := !endsParagraph(first) || strings.HasPrefix(first.text, "So:")
	return 1 + indexOrEnd(lines[1:], func(l line) bool {
		marker := listMarker(l)
		// A wrapped sentence can end with a number, so only the number 1 begins a list.
		isItem := marker == "-" || marker == "1." || marker != "" && listMarker(first) != ""
		return endsParagraph(l) || isProse && isItem
	})
}

// listMarker returns "-" for a line with a bullet, the number and its dot for a numbered line, and
// otherwise "".
func listMarker(l line) string {
	word, _, found := strings.Cut(strings.TrimSpace(l.text), " ")
	switch {
	case found && (word == "-" || word == "*"):
		return "-"
	case found && word != "." && strings.TrimLeft(word, "0123456789") == ".":
		return word
	}
	return ""
}

func endsParagraph(l line) bool {
	label, _, found := strings.Cut(l.text, ":")
	return l.text == "" || isFence(l) || found && slices.Contains(labels, label)
}

// validate reports the parts that a page lacks.
func (d *document) validate(p *pageSource) {
	if p.Name == "" || p.Name[0] < 'a' || strings.ContainsFunc(p.Name, isNotInName) {
		d.fail(p.lines["Name"], "a name begins with a letter, and has only small letters, "+
			"digits and hyphens")
	}
	if len(p.run) == 0 {
		d.fail(p.heading, "the page needs a `run` block")
	}
	if (p.Do == "") != (p.Deed == "") {
		d.fail(cmp.Or(p.lines["Do"], p.lines["move"]),
			"`Do:` and the `move` block must be used together")
	} else if p.Question == nil && p.Deed == "" && !p.isExercise() {
		d.fail(p.heading, "the page needs a question or a move")
	}
	isRight := func(a Answer) bool { return a.Right }
	if p.Question != nil && !slices.ContainsFunc(p.Question.Answers, isRight) {
		d.fail(p.lines["question"], "the question has no `Right:` answer")
	}
	for _, earlier := range d.pages {
		if earlier.Title == p.Title {
			d.fail(p.heading, "an earlier page has the same title")
		} else if earlier.Name == p.Name && d.inCourse {
			// Only the course uses names in its addresses.
			d.fail(p.heading, "an earlier page is also named `"+p.Name+"`")
		}
	}
}

// path returns the parsed path, or the document's errors.
func (d *document) path(name string) (Path, error) {
	if len(d.errors) > 0 {
		return Path{}, d.errors
	}
	path := Path{Name: name, Title: d.title, About: d.about}
	numbered := slices.ContainsFunc(d.pages, func(p *pageSource) bool { return p.Numbers != nil })
	for i, p := range d.pages {
		path.Pages = append(path.Pages, p.Page)
		// If the text gives no page a number, the pages are numbered in order.
		if !numbered {
			path.Pages[i].Numbers = []int{i + 1}
		}
	}
	return path, nil
}

func isNotInName(c rune) bool { return (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' }

// nameOf derives a page's name from its title. It is empty if the title has no Latin letter.
func nameOf(title string) string {
	words := strings.FieldsFunc(strings.ToLower(title), func(c rune) bool {
		return c == '-' || isNotInName(c)
	})
	return strings.TrimLeft(strings.Join(words, "-"), "0123456789-")
}

// joinLines returns a paragraph as one line.
func joinLines(text string) string { return strings.Join(strings.Fields(text), " ") }
