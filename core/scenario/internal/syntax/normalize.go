package syntax

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// normalizedLine is a line in which typographic characters have been replaced by ASCII. Word
// processors, chat programs and web pages introduce such characters, for example no-break spaces,
// curly quotes and arrows. In titles, quoted text and comments, only the spaces are replaced.
type normalizedLine struct {
	text          string
	sourceColumns []int32 // for each byte and for the line's end; nil if unchanged
}

// normalizeTypography replaces the typographic characters in a line by ASCII. If asIs is set, it
// leaves the line unchanged.
func normalizeTypography(written string, asIs bool) normalizedLine {
	if asIs || isAlreadyNormalized(written) {
		return normalizedLine{text: written}
	}
	m := &typographyNormalizer{input: written, col: 1}
	for m.offset < len(written) {
		m.normalizeNext()
	}
	return normalizedLine{string(m.output), append(m.sourceColumns, int32(m.col))}
}

// isAlreadyNormalized reports whether a line certainly needs no normalization.
func isAlreadyNormalized(written string) bool {
	for i := range len(written) {
		switch c := written[i]; {
		case c >= utf8.RuneSelf, c == '&':
			return false
		case c == '-' || c == '=':
			if i > 0 && written[i-1] == c {
				return false
			}
		case c == '.':
			if i > 1 && written[i-2:i] == ".." {
				return false
			}
		}
	}
	return true
}

// typographyNormalizer replaces typographic characters, from left to right.
type typographyNormalizer struct {
	input          string
	offset         int // byte offset in input
	col            int // the column of input[offset]
	output         []byte
	sourceColumns  []int32
	openBrackets   int    // the number of open brackets
	wordCount      int    // the number of complete words, counted up to 2
	unclosedQuotes string // opening quotes known to have no closing quote, to avoid searching again
}

// replace consumes the next n bytes of input, and outputs signs in their place.
func (m *typographyNormalizer) replace(signs string, n int) {
	for range len(signs) {
		m.sourceColumns = append(m.sourceColumns, int32(m.col))
	}
	m.output = append(m.output, signs...)
	m.skip(n)
}

func (m *typographyNormalizer) skip(n int) {
	m.col += utf8.RuneCountInString(m.input[m.offset : m.offset+n])
	m.offset += n
}

// copyProse copies the next n bytes, which are free text. It only replaces no-break spaces and
// removes zero-width characters, because those were inserted by a program and not by the author.
func (m *typographyNormalizer) copyProse(n int) {
	for end := m.offset + n; m.offset < end; {
		r, size := utf8.DecodeRuneInString(m.input[m.offset:])
		switch {
		case r == '\u00ad' || r == '\u200b' || r == '\u2060' || r == '\ufeff':
			m.skip(size)
		case r >= utf8.RuneSelf && isBlankRune(r):
			m.replace(" ", size)
		default:
			m.replace(m.input[m.offset:m.offset+size], size)
		}
	}
}

// normalizeNext normalizes the next character, or the next unit such as an arrow or a quoted text.
func (m *typographyNormalizer) normalizeNext() {
	rest := m.input[m.offset:]
	r, size := utf8.DecodeRuneInString(rest)
	if sign, length := decodeHTMLEntity(rest); length > 0 {
		r, size = sign, length
	}
	switch {
	case isBlankRune(r):
		m.consumeSpace(size)
	case isInvisibleRune(r):
		m.skip(size)
	case isQuote(r):
		m.consumeQuoted(r, size)
	case r == '#' && m.openBrackets == 0 && (m.atFirstWord() || !startsWithDigit(rest[size:])):
		m.replace("#", size)
		m.copyProse(len(m.input) - m.offset)
	case isDash(r):
		m.consumeDashes()
	case r == '.' || r == '…':
		m.consumeDots()
	case r == '=' && strings.HasPrefix(rest, "==") && m.comparisonMayFollow():
		m.replace("=", 2)
	case r < utf8.RuneSelf:
		m.trackBracketDepth(r)
		m.replace(string(r), size)
	default:
		sign := asciiFor(r)
		if sign == "" {
			sign = rest[:size]
		} else {
			m.trackBracketDepth(rune(sign[0]))
		}
		m.replace(sign, size)
	}
}

// atFirstWord reports whether the normalizer is at the start of the line's first word.
func (m *typographyNormalizer) atFirstWord() bool { return m.wordCount == 0 && m.lastWord() == "" }

func (m *typographyNormalizer) trackBracketDepth(r rune) {
	switch r {
	case '(', '{':
		m.openBrackets++
	case ')', '}':
		m.openBrackets--
	}
}

// consumeSpace consumes a space. After `title`, `about` and `case NAME`, it copies the rest of the
// line as free text.
func (m *typographyNormalizer) consumeSpace(size int) {
	ended := len(m.output) > 0 && m.output[len(m.output)-1] != ' '
	m.replace(" ", size)
	if !ended || m.wordCount > 1 {
		return
	}
	m.wordCount++
	first, more, _ := strings.Cut(strings.ToLower(strings.TrimLeft(string(m.output), " ")), " ")
	if first != "title" && first != "about" && (first != "case" || strings.Trim(more, " ") == "") {
		return
	}
	m.copyProse(len(m.input) - m.offset)
}

// consumeQuoted consumes a quoted text, and replaces its quotation marks by straight ones.
func (m *typographyNormalizer) consumeQuoted(open rune, size int) {
	rest := m.input[m.offset+size:]
	end := -1
	if escape := m.input[m.offset : m.offset+size]; escape[0] == '&' {
		end = strings.Index(rest, escape)
	} else if !strings.ContainsRune(m.unclosedQuotes, open) {
		end = strings.IndexAny(rest, closingQuotes(open))
		if end < 0 {
			m.unclosedQuotes += string(open)
		}
	}
	if end < 0 { // perhaps a program replaced only one of the two quotation marks
		end = strings.IndexFunc(rest, isQuote)
	}
	m.replace(`"`, size)
	if end < 0 {
		m.copyProse(len(m.input) - m.offset)
		return
	}
	m.copyProse(end)
	if m.input[m.offset] != '&' {
		_, size = utf8.DecodeRuneInString(m.input[m.offset:])
	}
	m.replace(`"`, size)
}

// closingQuotes returns the quotation marks that can close the opening mark open.
func closingQuotes(open rune) string {
	switch open {
	case '„':
		return "“”"
	case '«':
		return "»"
	case '»':
		return "«»"
	case '"', '＂':
		return string(open)
	}
	return "”"
}

// consumeDashes consumes a run of dashes. Any number of dashes followed by `>` is an arrow. A long
// dash is a range between two numbered words, as in `S1–S3`, and a hyphen between other words.
func (m *typographyNormalizer) consumeDashes() {
	rest := m.input[m.offset:]
	behind := strings.TrimLeftFunc(rest, isDash)
	n := len(rest) - len(behind)
	_, first := utf8.DecodeRuneInString(rest)
	if sign, length := decodeHTMLEntity(behind); sign == '>' && length > 0 {
		m.replace("->", n+length)
		return
	}
	if strings.HasPrefix(behind, ">") {
		m.replace("->", n+1)
		return
	}
	if n != first || first == 1 { // several dashes, or an ASCII hyphen
		m.copyProse(n)
		return
	}
	r, _ := utf8.DecodeRuneInString(rest)
	left, right := m.lastWord(), leadingWord(behind)
	switch {
	case r < '‒' || r > '―': // a Unicode hyphen or a minus sign
		m.replace("-", n)
	case areRangeEndpoints(left, right):
		m.replace("..", n)
	case right != "" && (indexOfNumber(left) < 0 || indexOfNumber(right) < 0):
		m.replace("-", n)
	default: // the meaning is ambiguous
		m.copyProse(n)
	}
}

// consumeDots consumes a dot or an ellipsis. An ellipsis between numbered words, as in `S1...S3`,
// is a range.
func (m *typographyNormalizer) consumeDots() {
	rest := m.input[m.offset:]
	for _, dots := range [...]string{"...", "…"} {
		behind, found := strings.CutPrefix(rest, dots)
		if found && areRangeEndpoints(m.lastWord(), leadingWord(behind)) {
			m.replace("..", len(dots))
			return
		}
	}
	_, size := utf8.DecodeRuneInString(rest)
	m.copyProse(size)
}

// maxRangeWordBytes limits how many bytes of a word are examined to decide whether it starts or
// ends a range such as S1..S3.
const maxRangeWordBytes = 64

// lastWord returns the last, possibly empty, word of the output so far.
func (m *typographyNormalizer) lastWord() string {
	text := string(m.output[max(0, len(m.output)-maxRangeWordBytes):])
	return text[strings.LastIndexFunc(text, isWordDelimiter)+1:]
}

func leadingWord(text string) string {
	text = text[:min(len(text), maxRangeWordBytes)]
	if end := strings.IndexFunc(text, isWordDelimiter); end >= 0 {
		return text[:end]
	}
	return text
}

func isWordDelimiter(r rune) bool { return isBlankRune(r) || strings.ContainsRune("()|,#<>=", r) }

// comparisonMayFollow reports whether a comparison operator may appear at this position. If so, the
// caller accepts `==` as another spelling of `=`.
func (m *typographyNormalizer) comparisonMayFollow() bool {
	w := m.lastWord()
	return w == "" || isStateVarRef(w)
}

// areRangeEndpoints reports whether a and b have the same prefix followed by a number, like S1 and
// S3, or 5ms and 20ms.
func areRangeEndpoints(a, b string) bool {
	i, j := indexOfNumber(a), indexOfNumber(b)
	return i >= 0 && j >= 0 && a[:i] == b[:j]
}

func indexOfNumber(w string) int { return strings.IndexAny(w, "0123456789$") }

func startsWithDigit(text string) bool { return text != "" && '0' <= text[0] && text[0] <= '9' }

// decodeHTMLEntity decodes the HTML entity at the start of text, and returns its character and its
// length. The length is 0 if there is no known entity.
func decodeHTMLEntity(text string) (sign rune, length int) {
	if !strings.HasPrefix(text, "&") {
		return 0, 0
	}
	for _, e := range [...]struct {
		name string
		sign rune
	}{{"&gt;", '>'}, {"&lt;", '<'}, {"&#39;", '\''}, {"&quot;", '"'}, {"&nbsp;", ' '},
		{"&rarr;", '→'}} {
		if strings.HasPrefix(text, e.name) {
			return e.sign, len(e.name)
		}
	}
	return 0, 0
}

func isBlankRune(r rune) bool {
	return r == ' ' || r == '\t' || (r >= utf8.RuneSelf && unicode.IsSpace(r))
}

// isInvisibleRune reports whether r is invisible: a soft hyphen, a zero-width space, a joiner, a
// direction mark or a variation selector.
func isInvisibleRune(r rune) bool {
	return r == '\u00ad' || r == '\u061c' || ('\u200b' <= r && r <= '\u200f') ||
		('\u2060' <= r && r <= '\u2064') || ('\ufe00' <= r && r <= '\ufe0f') || r == '\ufeff'
}

func isQuote(r rune) bool {
	return r == '"' || ('\u201c' <= r && r <= '\u201f') || r == '«' || r == '»' || r == '＂'
}

func isDash(r rune) bool { return r == '-' || ('\u2010' <= r && r <= '\u2015') || r == '−' }

// asciiFor returns the ASCII replacement for a typographic character, or "" if there is none.
func asciiFor(r rune) string {
	switch r {
	case '→', '⟶', '⇒', '➔', '➜', '➝', '➞', '\uf0e0': // the last is Word's Wingdings arrow
		return "->"
	case '↔', '⟷', '⇔':
		return "<->"
	case '≥', '≧', '⩾':
		return ">="
	case '≤', '≦', '⩽':
		return "<="
	case '≠':
		return "!="
	case '‘', '’', '′':
		return "'"
	case '、':
		return ","
	}
	// Convert the full-width punctuation of East Asian keyboards. Full-width letters and digits are
	// kept, because they may be part of a name.
	if '！' <= r && r <= '～' && !unicode.IsLetter(r) && !unicode.IsDigit(r) {
		return string(r - '！' + '!')
	}
	return ""
}
