package syntax

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// scanner splits one line into words and a comment.
type scanner struct {
	normalizedLine
	offset int // byte offset
	err    *Error

	cachedOffset, cachedCol int // a cache: text[:cachedOffset] has cachedCol characters
}

// scanLine splits a line into words and a comment. An error has its column set; the caller must set
// its line.
func scanLine(l normalizedLine) (words []Word, comment string, commented bool, err *Error) {
	s := &scanner{normalizedLine: l}
	text := l.text
	for {
		s.skipBlanks()
		if s.offset == len(text) || s.err != nil {
			return words, "", false, s.err
		}
		// `#` followed by a digit is a message number, as in `accept #2`, except at the start of a
		// line, where it is always a comment.
		if text[s.offset] == '#' && (len(words) == 0 || !s.digitAt(s.offset+1)) {
			return words, strings.TrimSpace(text[s.offset+1:]), true, nil
		}
		if text[s.offset] == ',' && canAttachCommaToLastWord(words) { // `m2 , m1` is `m2, m1`
			words[len(words)-1].Text += ","
			s.offset++
			continue
		}
		col := s.columnAt(s.offset)
		if w := s.scanWord(); w != "" {
			words = append(words, Word{Text: canonicalWord(w), Col: col})
		}
	}
}

// canAttachCommaToLastWord reports whether a comma that follows a space can be attached to the
// previous word.
func canAttachCommaToLastWord(words []Word) bool {
	return len(words) > 0 && !strings.HasSuffix(words[len(words)-1].Text, ",")
}

func (s *scanner) skipBlanks() {
	for s.offset < len(s.text) && isBlank(s.text[s.offset]) {
		s.offset++
	}
}

func isBlank(c byte) bool { return c == ' ' || c == '\t' }

func (s *scanner) digitAt(i int) bool {
	return i < len(s.text) && '0' <= s.text[i] && s.text[i] <= '9'
}

// columnAt returns the column of an offset.
func (s *scanner) columnAt(at int) int {
	if s.sourceColumns != nil {
		return int(s.sourceColumns[at])
	}
	if at < s.cachedOffset {
		return utf8.RuneCountInString(s.text[:at]) + 1
	}
	s.cachedCol += utf8.RuneCountInString(s.text[s.cachedOffset:at])
	s.cachedOffset = at
	return s.cachedCol + 1
}

// scanWord consumes and returns the next word.
func (s *scanner) scanWord() string {
	if n := s.operatorLen(s.offset); n > 0 {
		s.offset += n
		return s.text[s.offset-n : s.offset]
	}

	start := s.offset
	for s.offset < len(s.text) && s.err == nil && !s.atWordEnd(start) {
		switch c := s.text[s.offset]; c {
		case '"':
			s.scanQuoted()
		case '(', '{':
			s.scanBracketed()
		case ')', '}':
			s.fail(s.offset, "`"+string(c)+"` has no opening bracket",
				"an opening bracket before it")
		case ',':
			s.offset++
			// a comma ends the word, except in `key=a,b`
			if !strings.Contains(s.text[start:s.offset], "=") {
				return s.text[start:s.offset]
			}
		default:
			s.offset++
		}
	}

	return s.text[start:s.offset]
}

// atWordEnd reports whether the word that began at start ends before s.offset.
func (s *scanner) atWordEnd(start int) bool {
	c := s.text[s.offset]
	switch {
	case s.offset == start:
		return false
	case isBlank(c) || c == '#' || c == '|':
		return true
	// A hyphen belongs to a name, like `by-hand`, unless an arrow begins here.
	case c == '-' || (c == '<' && strings.HasPrefix(s.text[s.offset:], "<->")):
		return s.operatorLen(s.offset) > 0
	case c == '=' || c == '!' || c == '<' || c == '>': // `S1.n_h=11` is three words, `x=0` is one
		return s.offset-start <= maxStateVarNameBytes && isStateVarRef(s.text[start:s.offset])
	}
	return false
}

// maxStateVarNameBytes is the maximum length of `NODE.ROW`. Without this limit, scanning a long
// word full of `=` would take quadratic time.
const maxStateVarNameBytes = 256

// operatorLen returns the length of the arrow, bar or comparison at offset i, 0 if there is none.
func (s *scanner) operatorLen(i int) int {
	// Longer ones first: `<->` is not `<` and `->`.
	for _, m := range [...]string{"<->", "->", "|", "!=", "<=", ">=", "=", "<", ">"} {
		if strings.HasPrefix(s.text[i:], m) {
			return len(m)
		}
	}
	return 0
}

func (s *scanner) scanQuoted() {
	end := strings.IndexByte(s.text[s.offset+1:], '"')
	if end < 0 {
		s.fail(s.offset, "the quoted text is not closed", "a closing `\"` on this line")
		return
	}
	s.offset += end + 2
}

// scanBracketed consumes everything up to and including the bracket that closes the one at
// s.offset.
func (s *scanner) scanBracketed() {
	open := s.offset
	var closers []byte
	for s.offset < len(s.text) && s.err == nil {
		switch c := s.text[s.offset]; c {
		case '"':
			s.scanQuoted()
			continue
		case '(':
			closers = append(closers, ')')
		case '{':
			closers = append(closers, '}')
		case ')', '}':
			last := len(closers) - 1
			if closers[last] != c {
				s.fail(s.offset, "`"+string(c)+"` has no opening bracket",
					"`"+string(closers[last])+"`")
				return
			}
			closers = closers[:last]
		}

		s.offset++
		if len(closers) == 0 {
			return
		}
	}

	if s.err == nil {
		s.fail(open, "the bracket is not closed",
			"`"+string(closers[len(closers)-1])+"` on this line")
	}
}

func (s *scanner) fail(at int, problem, wanted string) {
	s.err = &Error{Pos: Pos{Col: s.columnAt(at)}, Problem: problem, Wanted: wanted}
	s.offset = len(s.text)
}

// canonicalWord returns the canonical spelling of a word with arguments: `add( 1, 2 )` becomes
// `add(1,2)`. Text in braces or quotes is left unchanged.
func canonicalWord(w string) string {
	open := strings.IndexByte(w, '(')
	// `{(a, b)}` is a value with parentheses in it, not a command.
	if open < 0 || strings.ContainsAny(w[:open], "\"{") {
		return w
	}

	var b strings.Builder
	braces := 0
	quoted := false
	gap := false
	for i := range len(w) {
		c := w[i]
		if !quoted && braces == 0 && isBlank(c) {
			gap = true
			continue
		}
		if gap && !endsInSeparator(w[:i]) && !strings.ContainsRune(",)=(", rune(c)) {
			b.WriteByte(',')
		}
		gap = false

		switch {
		case c == '"':
			quoted = !quoted
		case c == '{' && !quoted:
			braces++
		case c == '}' && !quoted:
			braces--
		}
		b.WriteByte(c)
	}

	return b.String()
}

// endsInSeparator reports whether s is empty or ends in `(`, `,` or `=`, ignoring spaces. A space
// after such a prefix does not separate arguments.
func endsInSeparator(s string) bool {
	s = strings.TrimRight(s, " \t")
	return s == "" || strings.ContainsRune("(,=", rune(s[len(s)-1]))
}

// stripSpaces removes the spaces outside quotes from a value, so that `{1, {0,1}}` equals
// `{1,{0,1}}`.
func stripSpaces(w string) string {
	if !strings.ContainsAny(w, " \t") {
		return w
	}
	var b strings.Builder
	quoted := false
	for i := range len(w) {
		if w[i] == '"' {
			quoted = !quoted
		}
		if quoted || !isBlank(w[i]) {
			b.WriteByte(w[i])
		}
	}
	return b.String()
}

// scanFreeTextLine splits a line of free text into its first n words, and the rest as one word.
func scanFreeTextLine(l normalizedLine, n int) (words []Word, comment string, commented bool) {
	s := &scanner{normalizedLine: l}
	text := l.text
	s.skipBlanks()
	for ; len(words) < n && s.offset < len(text) && text[s.offset] != '#'; s.skipBlanks() {
		start := s.offset
		for s.offset < len(text) && !isBlank(text[s.offset]) && text[s.offset] != '#' {
			s.offset++
		}
		words = append(words, Word{Text: text[start:s.offset], Col: s.columnAt(start)})
	}

	start, end := s.offset, len(text)
	quoted := false
	for i := start; i < len(text); i++ {
		switch {
		case text[i] == '"':
			// A quotation mark that is never closed is an inch sign or a typo, and does not hide a
			// comment.
			quoted = !quoted && strings.IndexByte(text[i+1:], '"') >= 0
		case text[i] == '#' && !quoted && !s.digitAt(i+1):
			end = i
			commented = true
			comment = strings.TrimSpace(text[i+1:])
		}
		if commented {
			break
		}
	}

	if rest := strings.Join(strings.Fields(text[start:end]), " "); rest != "" {
		words = append(words, Word{Text: rest, Col: s.columnAt(start)})
	}
	return words, comment, commented
}

// indexOfForbiddenRune returns the offset of the first forbidden character in line, or -1 if there
// is none. Control characters other than tab, line separators and bidirectional overrides are
// forbidden, because they can mislead a reader.
func indexOfForbiddenRune(line string) int {
	for i, r := range line {
		switch {
		case r == '\t':
		case unicode.IsControl(r), '\u202a' <= r && r <= '\u202e', '\u2066' <= r && r <= '\u2069',
			r == '\u2028', r == '\u2029':
			return i
		}
	}
	return -1
}

// withoutCommas removes the optional commas between the items of a list. It keeps them in a `heard`
// line, where they separate states, and in option values such as `disk=n_h,n_a`.
func withoutCommas(words []Word) []Word {
	if slices.ContainsFunc(words, func(w Word) bool { return strings.EqualFold(w.Text, "heard") }) {
		return words
	}
	kept := words[:0]
	joined := false // whether this word continues an option value, as in `disk=n_h, n_a`
	for _, w := range words {
		text, comma := strings.CutSuffix(w.Text, ",")
		option := joined || (strings.Contains(text, "=") && keywordTakesOptions(words[0].Text))
		switch {
		case !comma || text == "":
			text = w.Text
		case option:
			text += ","
		}
		if joined {
			kept[len(kept)-1].Text += text
		} else {
			kept = append(kept, Word{text, w.Col})
		}
		joined = option && comma
	}
	return kept
}

// keywordTakesOptions reports whether a line that begins with the word first can have `key=value`
// options.
func keywordTakesOptions(first string) bool {
	return findIgnoringCase([]string{"protocol", "control", "machine"}, first) != ""
}
