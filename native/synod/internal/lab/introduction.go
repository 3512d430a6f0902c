package lab

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/playground/links"
)

// proseColumns is the width of a paragraph, unless the terminal is narrower.
const proseColumns = 100

// printIntroduction prints the prose above the expectations: the scenario's explanation, the code
// that ran, and the story of the first run.
func (r *report) printIntroduction(w io.Writer) {
	header := r.cases[0].Header
	links.CorrectHeading(&header, scenario.Format(r.file), r.otherProtocol != nil)
	if header.Title != "" {
		fmt.Fprintf(w, "%s\n\n", header.Title)
	}

	// With --protocol, even an author's own explanation describes a different run.
	if len(header.About) > 0 && r.otherProtocol == nil {
		for _, paragraph := range paragraphsOf(header.About) {
			printParagraph(w, "", paragraph)
			fmt.Fprintln(w)
		}
	}

	printParagraph(w, "", protocolParagraph(r.protocolOf(r.cases[0])))
	fmt.Fprintln(w)

	// A scenario that only searches has no story.
	sentences := slices.Concat(r.story.events, r.story.ending, r.story.violations)
	if len(sentences) == 0 {
		return
	}

	heading := "What happens"
	if r.verdict.Cases[0].Runs > 1 {
		heading += " in the first run"
	}
	if len(r.cases) > 1 {
		heading += " in case " + r.cases[0].Case
	}

	fmt.Fprintln(w, heading+":")
	for _, sentence := range sentences {
		printParagraph(w, "  ", sentence)
	}
	fmt.Fprintln(w)
}

// paragraphsOf joins the `about` lines of a scenario, and splits them at their line breaks.
func paragraphsOf(about []string) []string {
	return strings.FieldsFunc(strings.Join(about, " "), func(r rune) bool { return r == '\n' })
}

// protocolOf returns the protocol on which s ran.
func (r *report) protocolOf(s *scenario.Scenario) *scenario.Protocol {
	return cmp.Or(r.otherProtocol, &s.Header.Protocol)
}

// protocolParagraph names a protocol with its options, and says which code runs it.
func protocolParagraph(p *scenario.Protocol) string {
	label, explanation := codeOf(p)
	return fmt.Sprintf("Protocol: %s (%s). %s", formatProtocol(p), label, explanation)
}

// codeOf says whether a protocol that has run is the production core or a teaching model.
func codeOf(p *scenario.Protocol) (label, explanation string) {
	options := protocols.Options{}
	for _, o := range p.Options {
		options[o.Key] = o.Values
	}
	return protocols.Find(p.Name).Code(options)
}

// formatProtocol returns a protocol with its options, as a scenario writes it.
func formatProtocol(p *scenario.Protocol) string {
	words := []string{p.Name}
	for _, o := range p.Options {
		words = append(words, o.Key+"="+strings.Join(o.Values, ","))
	}
	return strings.Join(words, " ")
}

// printParagraph prints text in indented lines, which it breaks between words.
func printParagraph(w io.Writer, indent, text string) {
	width := min(cmp.Or(cli.Columns(w), proseColumns), proseColumns)
	for words := strings.Fields(text); len(words) > 0; {
		line := indent + words[0]
		words = words[1:]
		for len(words) > 0 && utf8.RuneCountInString(line+words[0]) < width {
			line += " " + words[0]
			words = words[1:]
		}
		fmt.Fprintln(w, line)
	}
}
