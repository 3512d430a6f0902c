package lessons

import (
	"slices"
	"strconv"
	"strings"
)

// labels are the words that give a paragraph its meaning, when a colon follows them.
var labels = []string{"Name", "Numbers", "Predict", "Choose", "Right", "Wrong", "Do", "Goal", "So",
	"Rows", "Show", "Hidden"}

// recordUniquePart records the line of a part that a page can have only once.
func (d *document) recordUniquePart(p *pageSource, part string, number int) {
	if first, taken := p.lines[part]; taken {
		d.fail(number, "the page already has its `"+part+"` in line "+strconv.Itoa(first))
	}
	p.lines[part] = number
}

func (d *document) readBlock(p *pageSource, opening line, body script) {
	switch kind := strings.Trim(opening.text, "` \t"); kind {
	case "run":
		d.recordUniquePart(p, "run", opening.number)
		p.run = body
	case "move", "deed":
		d.recordUniquePart(p, "move", opening.number+1)
		p.Deed = strings.TrimSpace(body.text())
		if p.Deed == "" || strings.Contains(p.Deed, "\n") {
			d.fail(opening.number, "a `move` block holds one statement, such as `crash Oslo`")
		}
	case "watch":
		if p.Question == nil || len(p.Question.Answers) == 0 {
			d.fail(opening.number, "a `watch` block must follow an answer")
			return
		}
		watch := &p.watches[len(p.Question.Answers)-1]
		if len(*watch) > 0 {
			d.fail(opening.number, "the answer above already has a `watch` block")
		}
		*watch = body
	case "algorithm":
		for _, l := range body {
			d.readRule(p, l)
		}
	case "":
		d.fail(opening.number, "write run, move, watch or algorithm after the three backticks")
	default:
		d.fail(opening.number, "unknown block `"+kind+"`; use run, move, watch or algorithm")
	}
}

func (d *document) readRule(p *pageSource, l line) {
	digits, rest, _ := strings.Cut(strings.TrimSpace(l.text), ". ")
	number, err := strconv.ParseUint(digits, 10, 16)
	rest, closed := strings.CutSuffix(rest, "]")
	bracket := strings.LastIndex(rest, " [")
	if err != nil || !closed || bracket < 1 {
		d.fail(l.number, "a rule must look like `1. Text [send prepare]`")
		return
	}
	p.Rules = append(p.Rules, Rule{int(number), rest[:bracket], splitList(rest[bracket+2:])})
}

func (d *document) readParagraph(p *pageSource, number int, paragraph string) {
	label, text, found := strings.Cut(paragraph, ":")
	text = strings.TrimSpace(text)
	switch {
	case !found || !slices.Contains(labels, label):
		d.readProse(p, number, paragraph)
	case text == "":
		d.fail(number, "`"+label+":` must be followed by text")
	case label == "Right" || label == "Wrong":
		d.readAnswer(p, number, text, label == "Right")
	case label == "Predict" || label == "Choose":
		d.recordUniquePart(p, "question", number)
		p.Question = &Question{Text: text, Prediction: label == "Predict"}
	default:
		d.recordUniquePart(p, label, number)
		d.readField(p, label, text)
	}
}

func (d *document) readField(p *pageSource, label, text string) {
	switch label {
	case "Name":
		p.Name = text
	case "Numbers":
		for _, item := range splitList(text) {
			number, err := strconv.Atoi(item)
			if err != nil || number < 1 {
				d.fail(p.lines[label], "`"+item+"` is not a page number")
			}
			p.Numbers = append(p.Numbers, number)
		}
	case "Do":
		p.Do = text
	case "Goal":
		p.Goal = text
	case "So":
		p.So = text
	case "Rows":
		p.Rows = splitList(text)
	case "Hidden":
		p.Hidden = splitList(text)
	case "Show":
		p.Show = splitList(text)
		for _, panel := range p.Show {
			if panel != "ballots" && panel != "algorithm" && panel != "exercise" {
				d.fail(p.lines[label], "unknown panel `"+panel+"`; use ballots or algorithm")
			}
		}
	}
}

func (d *document) readAnswer(p *pageSource, number int, text string, right bool) {
	answer, because, explained := strings.Cut(text, " Because: ")
	switch {
	case p.Question == nil:
		d.fail(number, "an answer must follow `Predict:` or `Choose:`")
	case !explained:
		d.fail(number, "an answer must have a `Because:` in the same paragraph")
	case len(p.Question.Answers) == maxAnswers:
		d.fail(number, "a question can have at most 8 answers")
	default:
		p.Question.Answers = append(p.Question.Answers,
			Answer{Text: answer, Right: right, Because: because})
	}
}

// readProse adds a paragraph without a label to the conclusion if that has begun, and otherwise to
// the introduction.
func (d *document) readProse(p *pageSource, number int, paragraph string) {
	word, _, found := strings.Cut(paragraph, ":")
	meant := slices.IndexFunc(labels, func(label string) bool {
		return isMisspelling(strings.Trim(word, "* "), label)
	})
	switch {
	case found && meant >= 0:
		d.warn(number, "this is shown as plain text; did you mean `"+labels[meant]+":`?")
	case p.Question != nil && p.So == "":
		// The second paragraph of an explanation would give the answer away.
		d.warn(number, "this paragraph has no label, so it is shown above the question")
	case strings.HasPrefix(paragraph, "#") || strings.Contains(paragraph, "]("):
		d.warn(number, "subheadings, links and images are shown as plain text")
	}
	if p.So != "" {
		p.So += "\n\n" + paragraph
	} else {
		p.Say = strings.TrimSpace(p.Say + "\n\n" + paragraph)
	}
}

// isMisspelling reports whether a word is probably a misspelling of a label.
func isMisspelling(word, label string) bool {
	start := strings.ToLower(label[:min(3, len(label))])
	return strings.HasPrefix(strings.ToLower(word), start) && len(word) <= len(label)+3 &&
		!strings.Contains(word, " ")
}

// splitList splits a comma-separated list.
func splitList(text string) []string { return strings.Split(strings.TrimSuffix(text, "."), ", ") }
