package syntax

import (
	"slices"
	"strings"
)

// setHeaderLine adds a setup line to p. If the line overrides an earlier one, it replaces that line
// and keeps the comments of both. If the two lines differ, it returns the position of the
// overridden line. Otherwise it returns the zero Pos.
func (p *Part) setHeaderLine(l Line) (replaced Pos) {
	word := strings.ToLower(l.Words[0].Text)
	l.Words[0].Text = word
	switch word {
	case "until":
		if p.Until != nil {
			replaced = l.inheritComments(p.Until)
		}
		p.Until = &l
		return replaced
	case "about", "cites", "network", "link":
		// These lines accumulate instead of overriding each other.
		p.Settings = append(p.Settings, l)
		return replaced
	}
	for i := range p.Settings {
		if p.Settings[i].Words[0].Text == word {
			replaced = l.inheritComments(&p.Settings[i])
			p.Settings[i] = l
			return replaced
		}
	}
	p.Settings = append(p.Settings, l)
	return replaced
}

// inheritComments moves the comments of old, which l overrides, to l. It returns the position of
// old if the two lines differ.
func (l *Line) inheritComments(old *Line) (replaced Pos) {
	above := old.Above
	if old.Beside != "" {
		above = append(slices.Clip(above), old.Beside)
	}
	l.Above = slices.Concat(above, l.Above)
	if old.Text() != l.Text() {
		replaced = old.Pos
	}
	return replaced
}

// headerSortKey returns the position of a header line in the canonical order. All role lines have
// the same rank, so that a stable sort preserves their order, which defines the node order.
func (l *Line) headerSortKey() int {
	word := l.Words[0].Text
	if slices.Contains(roleKeywords, word) {
		word = roleKeywords[0]
	}
	return slices.Index(headerKeywords, word)
}

// canonicalize sorts the header lines into canonical order, and marks the body lines that are
// followed by a step.
func (p *Part) canonicalize() {
	slices.SortStableFunc(p.Settings, func(a, b Line) int {
		return a.headerSortKey() - b.headerSortKey()
	})
	if len(p.Each) > 0 {
		p.moveHeadersAfterTheirLoops()
	}
	setHasLaterStepFlags(p.Body)
	for i := range p.Controls {
		setHasLaterStepFlags(p.Controls[i].Body)
	}
}

// moveHeadersAfterTheirLoops moves the setup lines that use variables to p.Late, so that they are
// printed after the `each` lines that define those variables. Lines such as `servers` and `clients`
// determine the node order, so once one of them has moved, all later ones move too.
func (p *Part) moveHeadersAfterTheirLoops() {
	var early []Line
	lateRoles := false
	for _, l := range p.Settings {
		isRole := slices.Contains(roleKeywords, l.Words[0].Text)
		late := !l.hasNoVariables() || (isRole && lateRoles)
		lateRoles = lateRoles || (late && isRole)
		if late {
			p.Late = append(p.Late, l)
		} else {
			early = append(early, l)
		}
	}
	p.Settings = early
}

// setHasLaterStepFlags sets Line.hasLaterStep on each line that has a step somewhere after it.
func setHasLaterStepFlags(body []Line) {
	below := false
	for i := len(body) - 1; i >= 0; i-- {
		body[i].hasLaterStep = below
		below = below || body[i].kind == lineKindStep
	}
}

// indexAfterLastStep returns the index just after the last step in the body, or 0 if there is no
// step.
func (p *Part) indexAfterLastStep() int {
	for i := len(p.Body); i > 0; i-- {
		if p.Body[i-1].kind == lineKindStep {
			return i
		}
	}
	return 0
}

// eachHeaderLine calls f for each header line, in canonical order.
func (p *Part) eachHeaderLine(f func(*Line)) {
	for i := range p.Settings {
		f(&p.Settings[i])
	}
	for i := range p.Late {
		f(&p.Late[i])
	}
	if p.Until != nil {
		f(p.Until)
	}
}

// sharedAndCaseBlocks returns the lines that apply to the `case` block with index c: the shared
// lines, followed by the block itself if the file has any.
func (f *File) sharedAndCaseBlocks(c int) []*Part {
	if len(f.Cases) == 0 {
		return []*Part{&f.Common}
	}
	return []*Part{&f.Common, &f.Cases[c].Part}
}
