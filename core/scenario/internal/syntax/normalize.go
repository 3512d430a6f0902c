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
// leaves the line unchanged, as it does with a verbatim title or description.
func normalizeTypography(written string, asIs bool) normalizedLine {
	if asIs || isAlreadyNormalized(written) || isVerbatimLine(written) {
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
func (tn *typographyNormalizer) replace(signs string, n int) {
	for range len(signs) {
		tn.sourceColumns = append(tn.sourceColumns, int32(tn.col))
	}
	tn.output = append(tn.output, signs...)
	tn.skip(n)
}

func (tn *typographyNormalizer) skip(n int) {
	tn.col += utf8.RuneCountInString(tn.input[tn.offset : tn.offset+n])
	tn.offset += n
}

// copyProse copies the next n bytes, which are free text. It only replaces no-break spaces and
// removes zero-width characters, because those were inserted by a program and not by the author.
func (tn *typographyNormalizer) copyProse(n int) {
	for end := tn.offset + n; tn.offset < end; {
		r, size := utf8.DecodeRuneInString(tn.input[tn.offset:])
		switch {
		case r == '\u00ad' || r == '\u200b' || r == '\u2060' || r == '\ufeff':
			tn.skip(size)
		case r >= utf8.RuneSelf && isBlankRune(r):
			tn.replace(" ", size)
		default:
			tn.replace(tn.input[tn.offset:tn.offset+size], size)
		}
	}
}

// normalizeNext normalizes the next character, or the next unit such as an arrow or a quoted text.
func (tn *typographyNormalizer) normalizeNext() {
	rest := tn.input[tn.offset:]
	r, size := utf8.DecodeRuneInString(rest)
	if sign, length := decodeHTMLEntity(rest); length > 0 {
		r = sign
		size = length
	}

	switch {
	case isBlankRune(r):
		tn.consumeSpace(size)
	case isInvisibleRune(r):
		tn.skip(size)
	case isQuote(r):
		tn.consumeQuoted(r, size)
	case r == '#' && tn.openBrackets == 0 && (tn.atFirstWord() || !startsWithDigit(rest[size:])):
		tn.replace("#", size)
		tn.copyProse(len(tn.input) - tn.offset)
	case isDash(r):
		tn.consumeDashes()
	case r == '.' || r == '…':
		tn.consumeDots()
	case r == '=' && strings.HasPrefix(rest, "==") && tn.comparisonMayFollow():
		tn.replace("=", 2)
	case r < utf8.RuneSelf:
		tn.trackBracketDepth(r)
		tn.replace(string(r), size)
	default:
		sign := asciiFor(r)
		if sign == "" {
			sign = rest[:size]
		} else {
			tn.trackBracketDepth(rune(sign[0]))
		}
		tn.replace(sign, size)
	}
}

// atFirstWord reports whether the normalizer is at the start of the line's first word.
func (tn *typographyNormalizer) atFirstWord() bool {
	return tn.wordCount == 0 && tn.lastWord() == ""
}

func (tn *typographyNormalizer) trackBracketDepth(r rune) {
	switch r {
	case '(', '{':
		tn.openBrackets++
	case ')', '}':
		tn.openBrackets--
	}
}

// consumeSpace consumes a space. After `title`, `about` and `case NAME`, it copies the rest of the
// line as free text.
func (tn *typographyNormalizer) consumeSpace(size int) {
	ended := len(tn.output) > 0 && tn.output[len(tn.output)-1] != ' '
	tn.replace(" ", size)
	if !ended || tn.wordCount > 1 {
		return
	}
	tn.wordCount++
	first, more, _ := strings.Cut(strings.ToLower(strings.TrimLeft(string(tn.output), " ")), " ")
	if first != "title" && first != "about" && (first != "case" || strings.Trim(more, " ") == "") {
		return
	}
	tn.copyProse(len(tn.input) - tn.offset)
}

// consumeQuoted consumes a quoted text, and replaces its quotation marks by straight ones.
func (tn *typographyNormalizer) consumeQuoted(open rune, size int) {
	rest := tn.input[tn.offset+size:]
	end := -1
	if escape := tn.input[tn.offset : tn.offset+size]; escape[0] == '&' {
		end = strings.Index(rest, escape)
	} else if !strings.ContainsRune(tn.unclosedQuotes, open) {
		end = strings.IndexAny(rest, closingQuotes(open))
		if end < 0 {
			tn.unclosedQuotes += string(open)
		}
	}
	if end < 0 { // perhaps a program replaced only one of the two quotation marks
		end = strings.IndexFunc(rest, isQuote)
	}
	tn.replace(`"`, size)
	if end < 0 {
		tn.copyProse(len(tn.input) - tn.offset)
		return
	}
	tn.copyProse(end)
	if tn.input[tn.offset] != '&' {
		_, size = utf8.DecodeRuneInString(tn.input[tn.offset:])
	}
	tn.replace(`"`, size)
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
func (tn *typographyNormalizer) consumeDashes() {
	rest := tn.input[tn.offset:]
	behind := strings.TrimLeftFunc(rest, isDash)
	n := len(rest) - len(behind)
	_, first := utf8.DecodeRuneInString(rest)

	if sign, length := decodeHTMLEntity(behind); sign == '>' && length > 0 {
		tn.replace("->", n+length)
		return
	}
	if strings.HasPrefix(behind, ">") {
		tn.replace("->", n+1)
		return
	}
	if n != first || first == 1 { // several dashes, or an ASCII hyphen
		tn.copyProse(n)
		return
	}

	r, _ := utf8.DecodeRuneInString(rest)
	left, right := tn.lastWord(), leadingWord(behind)
	switch {
	case r < '‒' || r > '―': // a Unicode hyphen or a minus sign
		tn.replace("-", n)
	case areRangeEndpoints(left, right):
		tn.replace("..", n)
	case right != "" && (indexOfNumber(left) < 0 || indexOfNumber(right) < 0):
		tn.replace("-", n)
	default: // the meaning is ambiguous
		tn.copyProse(n)
	}
}

// consumeDots consumes a dot or an ellipsis. An ellipsis between numbered words, as in `S1...S3`,
// is a range.
func (tn *typographyNormalizer) consumeDots() {
	rest := tn.input[tn.offset:]
	for _, dots := range [...]string{"...", "…"} {
		behind, found := strings.CutPrefix(rest, dots)
		if found && areRangeEndpoints(tn.lastWord(), leadingWord(behind)) {
			tn.replace("..", len(dots))
			return
		}
	}
	_, size := utf8.DecodeRuneInString(rest)
	tn.copyProse(size)
}

// maxRangeWordBytes limits how many bytes of a word are examined to decide whether it starts or
// ends a range such as S1..S3.
const maxRangeWordBytes = 64

// lastWord returns the last, possibly empty, word of the output so far.
func (tn *typographyNormalizer) lastWord() string {
	text := string(tn.output[max(0, len(tn.output)-maxRangeWordBytes):])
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
func (tn *typographyNormalizer) comparisonMayFollow() bool {
	w := tn.lastWord()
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
	}{
		{"&gt;", '>'}, {"&lt;", '<'}, {"&#39;", '\''}, {"&quot;", '"'}, {"&nbsp;", ' '},
		{"&rarr;", '→'},
	} {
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
