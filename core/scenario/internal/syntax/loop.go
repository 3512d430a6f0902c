package syntax

import (
	"slices"
	"strconv"
)

// CaseCount returns the number of `case` blocks in the file. A file without any counts as having
// one unnamed block.
func (f *File) CaseCount() int { return max(1, len(f.Cases)) }

// CaseName returns the name of the `case` block with index c, or "" in a file without such blocks.
func (f *File) CaseName(c int) string {
	if len(f.Cases) == 0 {
		return ""
	}
	return f.Cases[c].Name
}

// CaseIndex returns the index of the `case` block with the given name, or -1 if there is none.
func (f *File) CaseIndex(name string) int {
	return slices.IndexFunc(f.Cases, func(c Case) bool { return c.Name == name })
}

// Runs returns the total number of runs in the file, between 1 and MaxRuns.
func (f *File) Runs() int {
	n := 0
	for _, family := range f.runBindingsByCase {
		n += len(family)
	}
	return n
}

// RunsOf returns the number of runs of case c, which is at least 1. Runs are numbered like nested
// loops, with the first `each` line outermost. The values of one line are ordered as follows:
//
//   - a list: as written, with ranges ascending;
//   - sets: by size, and then lexicographically by position in the list;
//   - splits: by number of groups, then by the group of the first name, of the second name, and so
//     on, where groups are numbered in order of their first member;
//   - orders: lexicographically by position in the list.
func (f *File) RunsOf(c int) int { return len(f.runBindingsByCase[c]) }

// loopExpander computes all combinations of the values of a file's `each` lines, and enforces the
// limits on their number and size.
type loopExpander struct {
	loopLines            []*Line     // the `each` lines that apply to the current case
	bindings             [][]Binding // the values of each run
	canonicalizeKeywords bool
	totalRuns            int // the number of runs, over all cases so far
	totalWords           int // the number of words in their values
	err                  *Error
}

// expand returns every combination of values for the variables of the given `each` lines. Each
// combination becomes one run.
func (e *loopExpander) expand(lines []*Line) [][]Binding {
	e.loopLines = lines
	e.bindings = nil
	if len(lines) > maxNestedLoops {
		e.err = &Error{
			Pos:     lines[maxNestedLoops].Pos,
			Problem: "too many `each` lines apply to one run",
			Wanted:  "at most " + strconv.Itoa(maxNestedLoops),
		}
		return nil
	}
	e.appendCombinations(0, nil)
	if e.err == nil && len(e.bindings) == 0 {
		e.err = &Error{
			Pos:     lines[len(lines)-1].Pos,
			Problem: "this `each` line produces no runs",
			Wanted:  "at least one value",
		}
	}
	e.totalRuns += len(e.bindings)
	return e.bindings
}

// appendCombinations recursively generates the combinations of variable values, and appends them to
// e.bindings. bound holds the values already picked for the `each` lines before index i.
func (e *loopExpander) appendCombinations(i int, bound []Binding) {
	if i == len(e.loopLines) {
		e.bindings = append(e.bindings, bound)
		e.failIfTooManyRuns(i, e.totalRuns+len(e.bindings) > MaxRuns)
		return
	}
	for _, value := range e.parseLoopValues(e.loopLines[i], bound) {
		for _, b := range value {
			e.totalWords += len(b.Words) + 1
		}
		e.totalWords += len(bound)
		e.failIfTooManyRuns(i, e.totalWords > maxLoopValueWords)
		if e.err != nil {
			return
		}
		e.appendCombinations(i+1, append(slices.Clip(bound), value...))
	}
}

func (e *loopExpander) failIfTooManyRuns(i int, over bool) {
	if e.err == nil && over {
		e.err = &Error{
			Pos:     e.loopLines[max(0, min(i, len(e.loopLines)-1))].Pos,
			Problem: "the file has too many runs",
			Wanted:  "at most " + strconv.Itoa(MaxRuns) + " over all cases",
		}
	}
}

// parseLoopValues returns the alternatives of one `each` line. Each alternative binds all variables
// of the line.
func (e *loopExpander) parseLoopValues(l *Line, bound []Binding) [][]Binding {
	r := variableSubstituter{bindings: bound}
	words, err := r.expandLine(l)
	if err != nil {
		e.err = err
		return nil
	}
	p := &lineParser{line: l, words: words, canonicalizeKeywords: e.canonicalizeKeywords}
	values := p.parseLoop(bound, maxLoopValueWords-e.totalWords)
	if p.err != nil {
		e.err = p.err
		return nil
	}
	return values
}

// parseLoop parses an `each` line. Its values may have at most budget words in total.
func (p *lineParser) parseLoop(bound []Binding, budget int) [][]Binding {
	p.requireKeyword("each")
	names := p.parseLoopVariables(bound)
	l := &combinationGenerator{wordBudget: budget}
	if p.err != nil {
		return nil
	}

	// `sets`, `splits` and `orders` are keywords only if `of` follows. Otherwise the line is a
	// plain list, whose first value may be one of those words.
	if findIgnoringCase([]string{"of"}, p.peekAhead(1)) == "" {
		return p.parseTuples(names)
	}
	if len(names) > 1 {
		p.fail("sets, splits and orders take a single variable", "one variable before `in`")
		return nil
	}

	switch p.requireOneOf([]string{"sets", "splits", "orders"}) {
	case "sets":
		p.requireKeyword("of")
		lo, hi := p.parseSizeRange()
		p.requireKeyword("from")
		l.items = p.parseDistinctValues()
		l.subsets(lo, hi)
	case "splits":
		p.requireKeyword("of")
		l.items = p.parseDistinctValues("into")
		p.requireKeyword("into")
		lo, hi := p.parseSizeRange()
		l.partitions(lo, hi)
	case "orders":
		p.requireKeyword("of")
		l.items = p.parseDistinctValues()
		l.permutations()
	}

	p.requireEnd("the end of the line")
	if p.err == nil && l.wordBudget < 0 {
		p.failAt(p.line.Pos, "the line has too many values",
			"at most "+strconv.Itoa(MaxRuns)+" runs")
	}

	values := make([][]Binding, len(l.results))
	for i, words := range l.results {
		values[i] = []Binding{{names[0], words}}
	}
	return values
}

// parseLoopVariables parses the variable names and the `in` that follows them.
func (p *lineParser) parseLoopVariables(bound []Binding) []string {
	var names []string
	for p.err == nil && !p.consume("in") {
		w := p.peekWord()
		same := func(b Binding) bool { return b.Name == w }
		switch {
		case !isVariableName(w):
			p.failUnexpected("the name of a variable, or `in`", nil)
		case slices.Contains(names, w) || slices.ContainsFunc(bound, same):
			p.fail("`$"+w+"` is already defined", "another name")
		}
		names = append(names, w)
		p.cursor++
	}
	if p.err == nil && len(names) == 0 {
		p.failAt(p.lastPos(), "the variable name is missing", "`each NAME in VALUES`")
	}
	return names
}

// parseTuples parses the values of a plain list: `1..1000`, or `3/1 4/1` for two names.
func (p *lineParser) parseTuples(names []string) [][]Binding {
	if len(names) == 1 {
		words := p.parseValues()
		values := make([][]Binding, len(words))
		for i, w := range words {
			values[i] = []Binding{{names[0], []string{w}}}
		}
		return values
	}

	var values [][]Binding
	for p.err == nil && !p.atEnd() {
		w := p.next("")
		parts := splitTuple(w)
		if len(parts) != len(names) || slices.Contains(parts, "") {
			p.failAt(p.lastPos(), "`"+w+"` does not match the variables",
				strconv.Itoa(len(names))+" values separated by `/`")
			return nil
		}

		value := make([]Binding, len(names))
		for i := range names {
			value[i] = Binding{names[i], []string{parts[i]}}
		}
		values = append(values, value)
	}

	return values
}

// splitTuple splits at each slash.
func splitTuple(w string) []string {
	var parts []string
	start := 0
	for i := range len(w) {
		if w[i] == '/' {
			parts = append(parts, w[start:i])
			start = i + 1
		}
	}
	return append(parts, w[start:])
}

// parseSizeRange parses `0..2` or `2`.
func (p *lineParser) parseSizeRange() (lo, hi int) {
	lo, hi, ok := parseRange(p.peekWord())
	if !ok {
		p.failUnexpected("a size, or a range like `0..2`", nil)
		return 0, -1
	}
	p.cursor++
	return lo, hi
}

// parseDistinctValues parses the list that sets, splits or orders are drawn from. It rejects
// duplicates.
func (p *lineParser) parseDistinctValues(until ...string) []string {
	pos := p.pos()
	words := p.parseValues(until...)
	if len(words) == 0 && !p.hasEmptyExpansion() {
		p.failUnexpected("words, or a range like `S1..S5`", nil)
	}
	if len(words) > MaxNodes {
		p.failAt(pos, "the list is too long", "at most "+strconv.Itoa(MaxNodes)+" words")
		return nil
	}
	for i, w := range words {
		if slices.Contains(words[:i], w) {
			p.failAt(pos, "`"+w+"` is listed twice", "each word once")
			return nil
		}
	}
	return words
}

// combinationGenerator generates the subsets, partitions or permutations of a list for an `each`
// line. It stops when they contain more than budget words in total.
type combinationGenerator struct {
	items      []string
	results    [][]string
	wordBudget int
}

// addCombination appends a value if the budget allows it, and reports whether it did.
func (cg *combinationGenerator) addCombination(words []string) bool {
	cg.wordBudget -= len(words) + 1
	if cg.wordBudget >= 0 && len(cg.results) < MaxRuns {
		cg.results = append(cg.results, words)
		return true
	}
	// A negative budget makes lineParser.parseLoop report that the line has too many values.
	cg.wordBudget = -1
	return false
}

func (cg *combinationGenerator) subsets(lo, hi int) {
	for size := lo; size <= min(hi, len(cg.items)); size++ {
		if !cg.extendSubset(nil, 0, size) {
			return
		}
	}
}

// extendSubset generates every set that extends chosen by size more words, picked from
// cg.items[from:].
func (cg *combinationGenerator) extendSubset(chosen []string, from, size int) bool {
	if size == 0 {
		return cg.addCombination(slices.Clone(chosen))
	}
	for i := from; i+size <= len(cg.items); i++ {
		if !cg.extendSubset(append(slices.Clip(chosen), cg.items[i]), i+1, size-1) {
			return false
		}
	}
	return true
}

func (cg *combinationGenerator) partitions(lo, hi int) {
	for groups := max(lo, 1); groups <= min(hi, len(cg.items)); groups++ {
		if !cg.extendPartition(make([]int, 0, len(cg.items)), 0, groups) {
			return
		}
	}
}

// extendPartition generates all partitions of cg.items into the given number of groups. group holds
// the group index of each word assigned so far, and used is the number of groups that those words
// occupy.
func (cg *combinationGenerator) extendPartition(group []int, used, groups int) bool {
	left := len(cg.items) - len(group)
	if left == 0 {
		return cg.addCombination(cg.formatPartition(group, groups))
	}
	for g := 0; g <= min(used, groups-1); g++ {
		now := max(used, g+1)
		// Skip this choice if too few words would remain to fill the empty groups.
		if groups-now > left-1 {
			continue
		}
		if !cg.extendPartition(append(group, g), now, groups) {
			return false
		}
	}
	return true
}

// formatPartition formats a split as the arguments of `partition`, with bars between the groups.
func (cg *combinationGenerator) formatPartition(group []int, groups int) []string {
	var words []string
	for g := range groups {
		if g > 0 {
			words = append(words, "|")
		}
		for i, w := range cg.items {
			if group[i] == g {
				words = append(words, w)
			}
		}
	}
	return words
}

func (cg *combinationGenerator) permutations() {
	if len(cg.items) > 0 {
		cg.permute(nil)
	}
}

// permute generates every permutation of the list that starts with the given prefix.
func (cg *combinationGenerator) permute(order []string) bool {
	if len(order) == len(cg.items) {
		return cg.addCombination(slices.Clone(order))
	}
	for _, w := range cg.items {
		if !slices.Contains(order, w) && !cg.permute(append(slices.Clip(order), w)) {
			return false
		}
	}
	return true
}
