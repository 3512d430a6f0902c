package syntax

// parseExplore parses an `explore` line.
func (p *lineParser) parseExplore() *Explore {
	p.require("explore")
	x := &Explore{
		Attempts: Unbounded, Crashes: Unbounded, Restarts: Unbounded, Losses: Unbounded,
		Duplicates: Unbounded, Timeouts: Unbounded, Suspicions: Unbounded,
		Depth: Unbounded,
	}
	seen := map[string]bool{}
	for p.err == nil && !p.done() {
		pos := p.pos()
		bound := p.requireOneOf(boundWords)
		if seen[bound] {
			p.failAt(pos, "the bound `"+bound+"` is set twice", "each bound once")
		}
		seen[bound] = true
		p.parseBound(x, bound)
	}
	return x
}

// parseBound parses the argument of the named search bound into x.
func (p *lineParser) parseBound(x *Explore, name string) {
	const number = "a number"
	switch name {
	case "numbers":
		x.Numbers = p.numbers()
	case "values":
		from := p.i
		x.Values = p.values(boundWords...)
		if len(x.Values) == 0 {
			p.unexpected("values", nil)
		}
		p.rejectMistypedBound(from + 1)
	case "losing":
		x.Losing = p.parseLosing(boundWords...)
	case "attempts":
		x.Attempts = p.smallInt(number)
	case "crashes":
		x.Crashes = p.smallInt(number)
	case "restarts":
		x.Restarts = p.smallInt(number)
	case "losses":
		x.Losses = p.smallInt(number)
	case "duplicates":
		x.Duplicates = p.smallInt(number)
	case "timeouts":
		x.Timeouts = p.smallInt(number)
	case "suspicions":
		x.Suspicions = p.smallInt(number)
	case "depth":
		x.Depth = p.smallInt(number)
	case "messages":
		x.Once = p.requireOneOf([]string{"kept", "once"}) == "once"
	}
}

// rejectMistypedBound fails if a value from index i on looks like a misspelled bound followed by a
// number. Without this check, `values red crash 1` would propose "crash" and "1", and the search
// would include no crashes.
func (p *lineParser) rejectMistypedBound(i int) {
	for ; p.err == nil && i < p.i-1; i++ {
		_, number := parseCount(p.words[i+1].text)
		if number && Nearest(p.words[i].text, boundWords) != "" {
			p.i = i
			p.unexpected("values, or "+QuoteAll(boundWords), boundWords)
		}
	}
}

// numbers parses `0..2`.
func (p *lineParser) numbers() *Numbers {
	lo, hi, ok := parseRange(p.word())
	if !ok || hi < lo {
		p.unexpected("a range of numbers, like `0..2`", nil)
		return nil
	}
	p.i++
	return &Numbers{lo, hi}
}
