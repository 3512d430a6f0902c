package syntax

import "strings"

// In a line such as `title Two leaders`, a `#` begins a comment, variables are substituted, and
// spaces are collapsed. The verbatim form `title="C# or F#?"` keeps its text exactly, and so does
// `about="…"`. Its only escapes are \", \\ and \n. Until the core has loaded, the page reads this
// form in playground/src/model/prose.ts.

var verbatimEscaper = strings.NewReplacer(`"`, `\"`, `\`, `\\`, "\n", `\n`)

// ProseLine returns a line that gives the keyword `title` or `about` exactly this text. It uses the
// verbatim form only if the plain form would change the text.
func ProseLine(keyword, text string) string {
	plain := keyword + " " + text
	words, _, _, _ := splitLine(normalizeTypography(plain, false))
	_, _, hasVariable := findVariableRef(text)
	if len(words) == 2 && words[1].Text == text && !hasVariable {
		return plain
	}
	return verbatimLine(keyword, text)
}

func verbatimLine(keyword, text string) string {
	return keyword + `="` + verbatimEscaper.Replace(text) + `"`
}

// isVerbatimLine reports whether a line begins with `title="` or `about="`.
func isVerbatimLine(line string) bool {
	keyword, _, found := strings.Cut(strings.TrimLeft(line, " \t"), `="`)
	return found && findIgnoringCase([]string{"title", "about"}, keyword) != ""
}

// scanVerbatimLine splits a line in the verbatim form into its keyword, its text and its comment.
// An error has its column set; the caller must set its line.
func scanVerbatimLine(line string) (words []Word, comment string, commented bool, err *Error) {
	s := &scanner{normalizedLine: normalizedLine{text: line}}
	s.skipBlanks()
	equals := strings.IndexByte(line, '=')
	keyword := Word{Text: line[s.offset:equals], Col: s.columnAt(s.offset)}

	s.offset = equals + 1
	text := Word{Col: s.columnAt(s.offset)}
	text.Text = s.scanEscaped(strings.EqualFold(keyword.Text, "about"))

	s.skipBlanks()
	comment, commented = strings.CutPrefix(line[s.offset:], "#")
	if comment != "" && !commented {
		s.fail(s.offset, "the line continues after the quoted text",
			"`\\\"` for a quotation mark within the text")
	}

	words = []Word{keyword}
	// Without a second word, the parser reports that the text is missing.
	if text.Text != "" {
		words = append(words, text)
	}
	return words, strings.TrimSpace(comment), commented, s.err
}

// scanEscaped consumes a text in quotes, and returns it without its quotes and escapes.
func (s *scanner) scanEscaped(allowsLineBreaks bool) string {
	opening := s.offset
	var text []byte
	for s.offset++; s.offset < len(s.text); s.offset++ {
		switch rest := s.text[s.offset:]; {
		case rest[0] == '"':
			s.offset++
			return string(text)
		case rest[0] != '\\':
			text = append(text, rest[0])
		case strings.HasPrefix(rest, `\"`), strings.HasPrefix(rest, `\\`):
			text = append(text, rest[1])
			s.offset++
		case strings.HasPrefix(rest, `\n`) && allowsLineBreaks:
			text = append(text, '\n')
			s.offset++
		default:
			s.fail(s.offset, "the escape is not valid here",
				"`\\\\`, `\\\"` or, in an `about` line, `\\n`")
			return ""
		}
	}
	s.fail(opening, "the quoted text is not closed", "a closing `\"` on this line")
	return ""
}
