package syntax

import (
	"slices"
	"strconv"
	"strings"
)

// Parse parses a text. name is the file name to use in errors. If v is not nil, protocol-specific
// names are validated too. On failure, the file is nil and the error is of type Errors.
//
// Lines without variables are validated completely. Lines with variables are validated only for the
// first and the last combination of values. Expand validates them again for the run that it builds.
func Parse(name, text string, v *Vocabulary) (*File, error) {
	f, errs := parseNormalized(name, text, v)
	if len(errs) > 0 && !isAlreadyNormalized(text) {
		// Try again without normalization, because a value may intentionally contain typographic
		// quotes or dashes.
		if own, wrong := parseText(name, text, v, true); len(wrong) == 0 {
			return own, nil
		}
	}
	if len(errs) > 0 {
		return nil, explainWrappedLines(errs, name, text, v)
	}
	return f, nil
}

func parseNormalized(name, text string, v *Vocabulary) (*File, Errors) {
	return parseText(name, text, v, false)
}

// parseText parses a text. It replaces typographic characters by ASCII unless asIs is set.
func parseText(name, text string, v *Vocabulary, asIs bool) (*File, Errors) {
	r := &fileParser{file: &File{Name: name}, keepTypography: asIs}
	r.read(text)
	r.expandLoops()
	if len(r.errs) < MaxErrors {
		r.validate(v)
	}
	if len(r.errs) > 0 {
		return nil, r.sortedErrors()
	}
	return r.file, nil
}

// fileParser builds a File from a text.
type fileParser struct {
	file             *File
	errs             Errors
	pendingComments  []string // comment lines to attach to the next statement
	sawStatement     bool     // whether any statement has been read
	openControlBlock *Control // the `control` block being read; nil outside such a block
	keepTypography   bool     // do not normalize typographic characters
	sawBadLine       bool     // a line was unreadable, so node declarations may be missing
}

// addError records an error. It keeps only the first error at each position, because a second one
// is usually a consequence of the first.
func (p *fileParser) addError(err *Error) {
	if err == nil || len(p.errs) >= maxKeptErrors {
		return
	}
	err.File = p.file.Name
	same := func(e *Error) bool { return e.Pos == err.Pos }
	if !slices.ContainsFunc(p.errs, same) {
		p.errs = append(p.errs, err)
	}
}

// warn records a warning, for a text that is valid but may not mean what its author intended.
func (p *fileParser) warn(w *Error) {
	w.File = p.file.Name
	same := func(e *Error) bool { return e.Pos == w.Pos }
	if len(p.file.Warnings) < MaxErrors && !slices.ContainsFunc(p.file.Warnings, same) {
		p.file.Warnings = append(p.file.Warnings, w)
	}
}

// sortedErrors returns the first MaxErrors errors, ordered by position.
func (p *fileParser) sortedErrors() Errors {
	slices.SortStableFunc(p.errs, func(a, b *Error) int {
		if a.Pos.Line != b.Pos.Line {
			return a.Pos.Line - b.Pos.Line
		}
		return a.Pos.Col - b.Pos.Col
	})
	return p.errs[:min(len(p.errs), MaxErrors)]
}

// read splits the text into lines and adds each one to the file.
func (p *fileParser) read(text string) {
	text, err := plainText(text)
	lines := strings.Count(strings.TrimSuffix(text, "\n"), "\n") + 1
	switch {
	case err != nil:
		p.sawBadLine = true
		p.addError(err)
	case len(text) > MaxTextBytes:
		p.sawBadLine = true
		p.addError(textTooLongError(len(text)))
	case lines > MaxLines:
		p.sawBadLine = true
		p.addError(&Error{
			Pos:     Pos{1, 1},
			Problem: "the text has too many lines",
			Wanted:  "at most " + strconv.Itoa(MaxLines),
		})
	default:
		p.readLines(strings.Split(strings.TrimSuffix(text, "\n"), "\n"))
		p.file.Tail = p.pendingComments
		p.finish()
	}
}

// readLines reads every line of the text.
func (p *fileParser) readLines(lines []string) {
	// The other errors of a pasted text, such as those in the prose around it, would hide the cause.
	if err := pastedTextError(lines); err != nil {
		p.sawBadLine = true
		p.addError(err)
		return
	}
	for i, line := range lines {
		p.readLine(i+1, line)
	}
}

// pastedTextError returns an error for the first line that is quoted as in an email, or is a code
// fence of Markdown. No statement begins in either way.
func pastedTextError(lines []string) *Error {
	for i, line := range lines {
		line = strings.TrimLeftFunc(line, isSpaceOrInvisible)
		switch {
		// A wrapped line may begin with `>=`.
		case strings.HasPrefix(line, ">") && !strings.HasPrefix(line, ">="):
			return &Error{
				Pos:     Pos{i + 1, 1},
				Problem: "the text looks quoted, because this line begins with `>`",
				Wanted:  "only the scenario, without the quoting",
			}
		case strings.HasPrefix(line, "```run"):
			return &Error{
				Pos:     Pos{i + 1, 1},
				Problem: "the text looks like a lesson, because this line begins a `run` block",
				Wanted:  "a scenario; a lesson belongs in the playground's lesson editor, at `#write`",
			}
		case strings.HasPrefix(line, "```") || strings.HasPrefix(line, "~~~"):
			return &Error{
				Pos:     Pos{i + 1, 1},
				Problem: "the text looks quoted, because this line is a Markdown code fence",
				Wanted:  "only the scenario, without the fences and the text around them",
			}
		}
	}
	return nil
}

func isSpaceOrInvisible(r rune) bool { return isBlankRune(r) || isInvisibleRune(r) }

// readLine reads line n.
func (p *fileParser) readLine(n int, text string) {
	l, commented, err := scanStatement(n, text, p.keepTypography)
	switch {
	case err != nil:
		p.sawBadLine = true
		p.addError(err)
	case len(l.Words) > 0:
		l.Above = p.pendingComments
		p.pendingComments = nil
		p.addLine(l)
		p.sawStatement = true
	case commented:
		p.pendingComments = append(p.pendingComments, l.Beside)
	}
}

// scanStatement splits line n into its words and its comment. It may have neither.
func scanStatement(n int, text string, keepTypography bool) (l Line, commented bool, err *Error) {
	if at := indexOfForbiddenRune(text); at >= 0 {
		return l, false, &Error{
			Pos:     Pos{n, runeLen(text[:at]) + 1},
			Problem: "the line contains an invisible character",
			Wanted:  "words and spaces",
		}
	}

	line := normalizeTypography(text, keepTypography)
	words, comment, commented, err := splitLine(line)
	if err != nil {
		err.Pos.Line = n
		return l, false, err
	}

	l = Line{Words: words, isVerbatim: isVerbatimLine(line.text)}
	if len(words) > 0 {
		l.Pos = Pos{n, words[0].Col}
	}
	if commented {
		l.Beside = comment
	}
	return l, commented, nil
}

// splitLine splits a line into words and a comment. The text after `title`, `about` and `case NAME`
// is a single word.
func splitLine(l normalizedLine) (words []Word, comment string, commented bool, err *Error) {
	if isVerbatimLine(l.text) {
		return scanVerbatimLine(l.text)
	}

	first := strings.TrimLeft(l.text, " \t")
	if end := strings.IndexAny(first, " \t#"); end >= 0 {
		first = first[:end]
	}
	switch strings.ToLower(first) {
	case "title", "about":
		words, comment, commented = scanFreeTextLine(l, 1)
		return words, comment, commented, nil
	case "case":
		words, comment, commented = scanFreeTextLine(l, 2)
		return words, comment, commented, nil
	}
	words, comment, commented, err = scanLine(l)
	return withoutCommas(words), comment, commented, err
}

// currentBlock returns the `case` block that is being read. Before the first `case` line, it
// returns the block of shared lines.
func (p *fileParser) currentBlock() *Part {
	if n := len(p.file.Cases); n > 0 {
		return &p.file.Cases[n-1].Part
	}
	return &p.file.Common
}

// addLine adds a line to the current block, or starts a new `case` or `control` block.
func (p *fileParser) addLine(l Line) {
	l.kind = p.classifyLine(&l)
	part := p.currentBlock()

	switch l.kind {
	case lineKindHeader:
		if strings.EqualFold(l.Words[0].Text, "synod") && p.sawStatement {
			p.addError(&Error{
				Pos:     l.Pos,
				Problem: "the version must come first",
				Wanted:  "`synod 1` as the first line",
			})
		}
		replaced := part.setHeaderLine(l)
		if replaced.Line > 0 && p.file.overriddenHeaderPos.Line == 0 {
			p.file.overriddenHeaderPos = replaced
		}
	case lineKindLoop:
		part.Each = append(part.Each, l)
	case lineKindCase:
		p.openControlBlock = nil
		p.beginCaseBlock(l)
	case lineKindControl:
		part.Controls = append(part.Controls, Control{Line: l})
		p.openControlBlock = &part.Controls[len(part.Controls)-1]
	default:
		if p.openControlBlock != nil {
			p.openControlBlock.Body = append(p.openControlBlock.Body, l)
		} else {
			part.Body = append(part.Body, l)
		}
	}
}

// classifyLine classifies a line by its first words.
func (p *fileParser) classifyLine(l *Line) lineKind {
	first := strings.ToLower(l.Words[0].Text)
	switch first {
	case "case":
		return lineKindCase
	case "each":
		return lineKindLoop
	case "control":
		return lineKindControl
	case "expect":
		return lineKindExpect
	case "measure":
		return lineKindMeasure
	case "explore":
		return lineKindExplore
	case "at":
		// `at 200ms expect quiet` is an expectation. Only a step can follow `at event 57`.
		if len(l.Words) > 2 && strings.EqualFold(l.Words[2].Text, "expect") {
			return lineKindExpect
		}
	case "disk": // `disk sync 2ms` is a header line
		if !p.isDiskHeaderLine(l.Words[1:]) {
			return lineKindStep
		}
	case "timeout":
		if len(l.Words) > 1 && !p.looksLikeDuration(l.Words[1].Text) {
			return lineKindStep
		}
	}

	if slices.Contains(headerKeywords, first) {
		return lineKindHeader
	}
	return lineKindStep
}

// isDiskHeaderLine reports whether a `disk` line is a header line, given the words after `disk`. If
// a node name follows, the line is a step.
func (p *fileParser) isDiskHeaderLine(words []Word) bool {
	return len(words) == 0 || strings.EqualFold(words[0].Text, "sync") ||
		p.looksLikeDuration(words[0].Text) || (len(words) > 1 && p.looksLikeDuration(words[1].Text))
}

// looksLikeDuration reports whether w is meant as a time. This distinguishes the header line
// `timeout 100ms` from the step `timeout S1`. A variable is replaced by the first value of its
// `each` line.
func (p *fileParser) looksLikeDuration(w string) bool {
	w = p.withFirstLoopValues(w)
	_, ok := parseTimeRange(w)
	return ok || (!isNameOrRange(w) && w != "" && '0' <= w[0] && w[0] <= '9') // or a malformed time
}

// withFirstLoopValues replaces each variable in w by the first value of its `each` line.
func (p *fileParser) withFirstLoopValues(w string) string {
	for range maxNestedLoops {
		at, size, found := findVariableRef(w)
		if !found {
			break
		}
		lines := slices.Concat(p.file.Common.Each, p.currentBlock().Each)
		w = w[:at] + firstLoopValue(lines, variableName(w[at:at+size])) + w[at+size:]
	}
	return w
}

// firstLoopValue returns the first value that an `each` line assigns to the named variable, or "1"
// if no line defines it.
func firstLoopValue(lines []Line, name string) string {
	for _, l := range lines {
		in := slices.IndexFunc(l.Words, func(w Word) bool {
			return strings.EqualFold(w.Text, "in")
		})
		i := slices.IndexFunc(l.Words, func(w Word) bool { return w.Text == name }) - 1
		if i < 0 || in < i || in+1 >= len(l.Words) {
			continue
		}
		parts := splitTuple(l.Words[in+1].Text)
		if i < len(parts) && len(parts[i]) < maxStateVarNameBytes {
			if lo, _, isRange := strings.Cut(parts[i], ".."); isRange && isDigits(lo) {
				return lo
			}
			return parts[i]
		}
	}
	return "1"
}

// beginCaseBlock starts a new block at the `case` line l, and validates the block's name.
func (p *fileParser) beginCaseBlock(l Line) {
	l.Words[0].Text = "case"
	c := Case{Line: l}
	if len(l.Words) > 1 {
		c.Name = l.Words[1].Text
	}
	if len(l.Words) > 2 {
		c.Title = l.Words[2].Text
	}

	switch {
	case c.Name == "":
		p.addError(&Error{
			Pos:     l.Pos,
			Problem: "the case has no name",
			Wanted:  "`case NAME [title]`",
		})
	case !isValidLabel(c.Name):
		p.addError(&Error{
			Pos:     Pos{l.Pos.Line, l.Words[1].Col},
			Problem: "`" + c.Name + "` is not a valid case name",
			Wanted:  "letters, digits, `_ - '`",
		})
	case p.file.CaseIndex(c.Name) >= 0:
		p.addError(&Error{
			Pos:     Pos{l.Pos.Line, l.Words[1].Col},
			Problem: "case `" + c.Name + "` is already defined",
			Wanted:  "another name",
		})
	}

	p.file.Cases = append(p.file.Cases, c)
}

// finish sorts the setup lines of each block into canonical order.
func (p *fileParser) finish() {
	p.file.Common.canonicalize()
	for i := range p.file.Cases {
		p.file.Cases[i].Part.canonicalize()
	}
}

// expandLoops computes, for each `case` block, all combinations of values of its `each` lines.
// Each combination becomes one run.
func (p *fileParser) expandLoops() {
	m := &loopExpander{canonicalizeKeywords: true}
	for c := range p.file.CaseCount() {
		var lines []*Line
		for _, part := range p.file.sharedAndCaseBlocks(c) {
			for i := range part.Each {
				lines = append(lines, &part.Each[i])
			}
		}
		p.file.runBindingsByCase = append(p.file.runBindingsByCase, m.expand(lines))
		if m.err != nil {
			p.addError(m.err)
			m.err = nil
		}
		// Stop, because every later case would report the same error.
		if m.totalRuns > MaxRuns || m.totalWords > maxLoopValueWords {
			p.sawBadLine = true
			return
		}
	}
}

// validate expands the first and the last run of each `case` block, and records their errors.
// Expanding all runs could take minutes, and they differ only in the values of their variables.
func (p *fileParser) validate(v *Vocabulary) {
	work := 0
	for c, family := range p.file.runBindingsByCase {
		for _, run := range []int{0, len(family) - 1} {
			if len(family) == 0 || work > maxValidatedLines || len(p.errs) >= MaxErrors {
				continue
			}
			e := &scenarioBuilder{
				file:          p.file,
				vocabulary:    v,
				isFirstPass:   true,
				addError:      p.addError,
				warn:          p.warn,
				headerInvalid: p.sawBadLine,
			}
			e.substituter.bindings = family[run]
			e.build(c, run)
			work += e.linesParsed
			// With a single run, the first is also the last.
			if run == 0 && len(family) == 1 {
				break
			}
		}
	}
}
