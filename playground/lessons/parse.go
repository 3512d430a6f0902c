package lessons

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/synodlab/synod/core/scenario"
)

// The browser tab runs this parser too. It avoids fmt, regexp and encoding/json, which would
// enlarge the download.

// Limits on one path, which may come from a link.
const (
	maxLessonBytes = 64 << 10
	maxPages       = 40
	maxAnswers     = 8
	maxDiagnostics = 20
)

const codeFence = "```"

// sourceLine is a line of a lesson's text. Numbers count from 1.
type sourceLine struct {
	number int
	text   string
}

// A parsedLesson is a parsed path, together with its mistakes.
type parsedLesson struct {
	title, description string
	isBuiltIn          bool
	pages              []*pageSource
	errors             scenario.Errors
	// warnings do not keep a teacher from sending a lesson. The course must have none.
	warnings scenario.Errors
	// simStepsUsed counts the simulation steps that the checks have used.
	simStepsUsed int
}

// A pageSource is a page, together with the places in the text that its parts come from.
type pageSource struct {
	Page
	headingLine   int
	lineByField   map[string]int // by label or kind of block
	mainScript    scenarioScript
	answerScripts [maxAnswers]scenarioScript // by answer
}

func (pl *parsedLesson) addError(number int, problem string) {
	pl.errors = addDiagnostic(pl.errors, number, problem)
}

func (pl *parsedLesson) addWarning(number int, problem string) {
	pl.warnings = addDiagnostic(pl.warnings, number, problem)
}

func addDiagnostic(all scenario.Errors, number int, problem string) scenario.Errors {
	if len(all) == maxDiagnostics {
		return all
	}
	return append(all, &scenario.Error{Pos: scenario.Pos{Line: number, Col: 1}, Problem: problem})
}

// parseLesson reads the Markdown text of a path: an optional heading and description, and a
// second-level heading for each page.
func parseLesson(text string, inCourse bool) *parsedLesson {
	d := &parsedLesson{isBuiltIn: inCourse}
	if len(text) > maxLessonBytes {
		d.addError(1, "the lesson is longer than 64 KiB; split it into several lessons")
		return d
	}
	text, err := scenario.Decode(text)
	if err != nil {
		d.errors = asScenarioErrors(err)
		return d
	}

	sections := splitAtPageHeadings(text)
	if len(sections) == 1 {
		d.addError(1, "the lesson has no page; begin one with a heading such as `## Its title`")
	}
	if len(sections) > maxPages+1 {
		d.addError(sections[maxPages+1][0].number, "a lesson can have at most 40 pages")
		return d
	}

	title, about, _ := strings.Cut(strings.TrimSpace(scenarioScript(sections[0]).text()), "\n")
	d.title, _ = headingText(title, "#")
	d.description = joinLines(about)

	for _, section := range sections[1:] {
		d.parsePage(section)
	}
	return d
}

// splitAtPageHeadings returns the lines before the first page, and then the lines of each page.
func splitAtPageHeadings(text string) [][]sourceLine {
	sections := [][]sourceLine{nil}
	for i, text := range strings.Split(text, "\n") {
		text = strings.TrimRight(text, " \t")
		if _, isHeading := headingText(text, "##"); isHeading {
			sections = append(sections, nil)
		}
		last := &sections[len(sections)-1]
		*last = append(*last, sourceLine{i + 1, text})
	}
	return sections
}

// headingText returns the text after a heading's marker, or the whole line if it is no such heading.
// Any white space may follow the marker, because some keyboards easily type a no-break space there.
func headingText(line, marker string) (text string, isHeading bool) {
	rest, marked := strings.CutPrefix(line, marker)
	text = strings.TrimLeftFunc(rest, unicode.IsSpace)
	if !marked || text == rest || text == "" {
		return line, false
	}
	return text, true
}

func (pl *parsedLesson) parsePage(lines []sourceLine) {
	p := &pageSource{headingLine: lines[0].number, lineByField: map[string]int{}}
	p.Title = joinLines(strings.TrimPrefix(lines[0].text, "##"))
	p.Name = cmp.Or(slugFromTitle(p.Title), "page-"+strconv.Itoa(len(pl.pages)+1))

	earlier := len(pl.errors)
	for rest := lines[1:]; len(rest) > 0; {
		switch {
		case rest[0].text == "":
			rest = rest[1:]
		case isCodeFence(rest[0]):
			end := 1 + lineIndexOrLen(rest[1:], isCodeFence)
			if end == len(rest) || strings.TrimSpace(rest[end].text) != codeFence {
				pl.addError(rest[0].number, "this block must end with a line of three backticks")
				return
			}
			pl.readFencedBlock(p, rest[0], rest[1:end])
			rest = rest[end+1:]
		default:
			end := paragraphLength(rest)
			pl.readParagraph(p, rest[0].number, joinLines(scenarioScript(rest[:end]).text()))
			rest = rest[end:]
		}
	}

	// A part that could not be read would be reported again as missing.
	if len(pl.errors) == earlier {
		pl.validatePage(p)
	}
	if len(pl.errors) == earlier {
		pl.assemblePageScenarios(p)
	}

	pl.pages = append(pl.pages, p)
}

func lineIndexOrLen(lines []sourceLine, is func(sourceLine) bool) int {
	if i := slices.IndexFunc(lines, is); i >= 0 {
		return i
	}
	return len(lines)
}

func isCodeFence(l sourceLine) bool {
	return strings.HasPrefix(strings.TrimSpace(l.text), codeFence)
}

// paragraphLength counts the lines of the first paragraph. Each item of a list is a paragraph.
func paragraphLength(lines []sourceLine) int {
	first := lines[0]
	// Only the introduction and the conclusion can have several paragraphs.
	isProse := !endsParagraph(first) || strings.HasPrefix(first.text, "So:")
	return 1 + lineIndexOrLen(lines[1:], func(l sourceLine) bool {
		marker := listMarker(l)
		// A wrapped sentence can end with a number, so only the number 1 begins a list.
		isItem := marker == "-" || marker == "1." || (marker != "" && listMarker(first) != "")
		return endsParagraph(l) || (isProse && isItem)
	})
}

// listMarker returns "-" for a line with a bullet, the number and its dot for a numbered line, and
// otherwise "".
func listMarker(l sourceLine) string {
	word, _, found := strings.Cut(strings.TrimSpace(l.text), " ")
	switch {
	case found && (word == "-" || word == "*"):
		return "-"
	case found && word != "." && strings.TrimLeft(word, "0123456789") == ".":
		return word
	}
	return ""
}

func endsParagraph(l sourceLine) bool {
	label, _, found := strings.Cut(l.text, ":")
	return l.text == "" || isCodeFence(l) || (found && slices.Contains(paragraphLabels, label))
}

// validatePage reports the parts that a page lacks.
func (pl *parsedLesson) validatePage(p *pageSource) {
	if p.Name == "" || p.Name[0] < 'a' || strings.ContainsFunc(p.Name, isInvalidSlugRune) {
		pl.addError(p.lineByField["Name"],
			"a name begins with a letter, and has only small letters, digits and hyphens")
	}

	if len(p.mainScript) == 0 {
		pl.addError(p.headingLine, "the page needs a `run` block")
	}
	if p.Do != "" && p.Deed == "" {
		pl.addError(p.lineByField["Do"], "`Do:` needs a `move` block")
	} else if p.Question == nil && p.Deed == "" && !p.isExercise() {
		pl.addError(p.headingLine, "the page needs a question or a move")
	}

	isRight := func(a Answer) bool { return a.Right }
	if p.Question != nil && !slices.ContainsFunc(p.Question.Answers, isRight) {
		pl.addError(p.lineByField["question"], "the question has no `Right:` answer")
	}

	for _, earlier := range pl.pages {
		if earlier.Title == p.Title {
			pl.addError(p.headingLine, "an earlier page has the same title")
		} else if earlier.Name == p.Name && pl.isBuiltIn {
			// Only the course uses names in its addresses.
			pl.addError(p.headingLine, "an earlier page is also named `"+p.Name+"`")
		}
	}
}

// toLearningPath returns the parsed path, or the document's errors.
func (pl *parsedLesson) toLearningPath(name string) (Path, error) {
	if len(pl.errors) > 0 {
		return Path{}, pl.errors
	}
	path := Path{Name: name, Title: pl.title, About: pl.description}
	numbered := slices.ContainsFunc(pl.pages, func(p *pageSource) bool { return p.Numbers != nil })
	for i, p := range pl.pages {
		path.Pages = append(path.Pages, p.Page)
		// If the text gives no page a number, the pages are numbered in order.
		if !numbered {
			path.Pages[i].Numbers = []int{i + 1}
		}
	}
	return path, nil
}

func isInvalidSlugRune(c rune) bool {
	return (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-'
}

// slugFromTitle derives a page's name from its title. It is empty if the title has no Latin letter.
func slugFromTitle(title string) string {
	words := strings.FieldsFunc(strings.ToLower(title), func(c rune) bool {
		return c == '-' || isInvalidSlugRune(c)
	})
	return strings.TrimLeft(strings.Join(words, "-"), "0123456789-")
}

// joinLines returns a paragraph as one line.
func joinLines(text string) string { return strings.Join(strings.Fields(text), " ") }
