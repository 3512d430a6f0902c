package diagram

import (
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// drawArrows draws the messages.
func (p *picture) drawArrows() {
	for k := range p.arrowsShown() {
		a := &p.d.Arrows[k]
		if a.Flags&Self != 0 {
			p.drawSelfArrow(a)
		} else {
			p.drawArrow(a)
		}
	}
	p.raw("\n")
}

// drawArrow draws a message between two lifelines.
func (p *picture) drawArrow(a *Arrow) {
	from := p.row(a.From)
	x1, y1 := p.point(a.X1, from)
	x2, y2 := p.point(a.X2, from+(p.row(a.To)-from)*int32(a.Reach)/reachFull)
	c, s := unitVector(x2-x1, y2-y1)
	arrived := a.End >= 0 && a.Flags&Lost == 0
	tx, ty := x2, y2
	if arrived && a.Style>>4 != Angle {
		tx, ty = x2-c*6/1000, y2-s*6/1000
	}
	p.beginPath(a)
	p.printf(`M% %L% %"/>`, x1, y1, tx, ty)
	p.drawArrowhead(a, x2, y2, c, s)
	if a.Flags&(Held|Corrupt) != 0 {
		p.markInFlight(a, (x1+x2)/2, (y1+y2)/2)
	}
	if a.Flags&Copy != 0 {
		p.useShape("copy", a.Hue, x1, y1)
	}
}

// drawSelfArrow draws a message of a node to itself.
func (p *picture) drawSelfArrow(a *Arrow) {
	x1, y1 := p.point(a.X1, p.row(a.From))
	x2, y2 := p.point(a.X2, p.row(a.From))
	side := int32(1)
	if a.Flags&Below != 0 || p.d.opt.Vertical && int(a.From) == p.d.rows-1 {
		side = -1
	}
	p.beginPath(a)
	if p.d.opt.Vertical {
		bulge := x1 + side*loopDepth
		p.printf(`M% %C% % % % % %"/>`, x1, y1, bulge, y1, bulge, y2, x2+side*4, y2)
		p.drawArrowhead(a, x2, y2, -1000*side, 0)
		return
	}
	bulge := y1 + side*loopDepth
	p.printf(`M% %C% % % % % %"/>`, x1, y1, x1, bulge, x2, bulge, x2, y2+side*4)
	p.drawArrowhead(a, x2, y2, 0, -1000*side)
}

// loopDepth is the distance of a loop's control points from its lifeline. The curve itself reaches
// three quarters of that distance.
const loopDepth = 19

// beginPath writes the start of an arrow's path element, up to the opening quote of its d
// attribute.
func (p *picture) beginPath(a *Arrow) {
	p.printf(`<path class="m d% o%`, int32(a.Style&15), int32(a.Hue))
	if a.Flags&Lost != 0 {
		p.raw(" lost")
	}
	p.raw(`" d="`)
}

// drawArrowhead draws the head of arrow a at (x, y). A message that is still in flight gets a
// special head. (c, s) is the arrow's direction, as a unit vector in thousandths. A lost message
// gets no head. Its cross is drawn later, so that no label hides it.
func (p *picture) drawArrowhead(a *Arrow, x, y, c, s int32) {
	if a.Flags&Lost != 0 {
		return
	}
	head := int32(a.Style >> 4)
	if a.End < 0 {
		head = inFlightHead
	}
	p.printf(`<use href="#synod-h%" class="o%" transform="matrix(`, head, int32(a.Hue))
	for _, n := range [...]int32{c, s, -s, c} {
		p.milli(n)
		p.raw(" ")
	}
	p.printf(`% %)"/>`, x, y)
}

// drawCrosses draws a cross where each lost message ended.
func (p *picture) drawCrosses() {
	for k := range p.arrowsShown() {
		a := &p.d.Arrows[k]
		if a.Flags&Lost == 0 {
			continue
		}
		from := p.row(a.From)
		x, y := p.point(a.X2, from+(p.row(a.To)-from)*int32(a.Reach)/reachFull)
		p.useShape("cross", a.Hue, x, y)
	}
}

func (p *picture) markInFlight(a *Arrow, x, y int32) {
	if a.Flags&Corrupt != 0 {
		p.useShape("corrupt", a.Hue, x, y)
		return
	}
	p.useShape("held", a.Hue, x, y)
}

func (p *picture) useShape(glyph string, hue uint8, x, y int32) {
	p.raw(`<use href="#synod-` + glyph)
	p.printf(`" class="o%" x="%" y="%"/>`, int32(hue), x, y)
}

// drawLabels draws the labels of all arrows and event symbols.
func (p *picture) drawLabels() {
	for k := range p.arrowsShown() {
		a := &p.d.Arrows[k]
		if a.LabelX == NoPlace || int(a.Send) < p.from {
			continue
		}
		lane := Before
		if a.Flags&Below != 0 {
			lane = After
		}
		p.drawLabel("t", a.Hue, trace.Value(a.Label), a.LabelX, a.From, lane)
	}
	for k := range p.marksShown() {
		if m := &p.d.Marks[k]; m.LabelX != NoPlace {
			p.drawLabel(markClass(m.Kind), m.Hue, trace.Value(m.Label), m.LabelX, m.Row, m.Lane)
		}
	}
	p.raw("\n")
}

// drawLabel draws label v at position along on the time axis. row selects the lifeline, and lane
// says whether the label goes above it, below it or in the header.
func (p *picture) drawLabel(class string, hue uint8, v trace.Value, along int32, row, lane uint8) {
	text := p.d.Labels.Text(v)
	x, y := p.point(along, 0)
	anchor := ""
	switch {
	case p.d.opt.Vertical:
		x, y, anchor, text = p.columnLabel(text, along, row, lane)
	case lane >= FirstHeader:
		x, y = x+5, p.top-rowMargin-int32(lane-FirstHeader)*headerLine-2
		if p.cuts {
			y -= bandHeight
		}
	case lane == After:
		y += p.row(row) + 17
	default:
		y += p.row(row) - 9
	}
	p.raw(`<text class="` + class)
	p.printf(` o%"`, int32(hue))
	p.raw(anchor)
	p.printf(` x="%" y="%">`, x, y)
	p.text(text)
	p.raw("</text>")
}

// columnLabel returns the coordinates of a label in a vertical picture, and its text shortened to
// fit.
func (p *picture) columnLabel(text string, along int32, row, lane uint8) (
	x, y int32, anchor, fitting string,
) {
	if lane >= FirstHeader {
		x, y = p.point(along, -p.d.opt.RowHeight/2)
		return x + 6, y - 4, "", ellipsize(text, p.width-x-margin)
	}
	x, y = p.point(along, p.row(row))
	text = p.fitToGutter(text)
	if lane == Before {
		return x - 7, y - 3, ` text-anchor="end"`, text
	}
	return x + 7, y - 3, "", text
}

// fitToGutter shortens a label to fit between two lifelines. It returns the whole label if that
// fits, and otherwise the word before its parenthesis, truncated if necessary.
func (p *picture) fitToGutter(text string) string {
	space := (p.d.opt.RowHeight - gutterEdge) * 11 / 10 // texts are smaller here: 10 px
	if textWidth([]byte(text)) <= space {
		return text
	}
	if word, _, found := strings.Cut(text, "("); found && word != "" {
		text = word
	}
	return ellipsize(text, space)
}

// unitVector returns the direction of (dx, dy) in thousandths.
func unitVector(dx, dy int32) (c, s int32) {
	n := intSqrt(int64(dx)*int64(dx) + int64(dy)*int64(dy))
	if n == 0 {
		return 1000, 0
	}
	return int32(int64(dx) * 1000 / n), int32(int64(dy) * 1000 / n)
}

// intSqrt returns the integer square root of n, by Newton's method.
func intSqrt(n int64) int64 {
	if n < 2 {
		return max(n, 0)
	}
	x := n
	for y := (x + 1) / 2; y < x; y = (x + n/x) / 2 {
		x = y
	}
	return x
}
