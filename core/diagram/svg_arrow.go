package diagram

import (
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// drawArrows draws the messages.
func (p *svgRenderer) drawArrows() {
	for k := range p.visibleArrows() {
		a := &p.layout.Arrows[k]
		if a.Flags&Self != 0 {
			p.drawSelfArrow(a)
		} else {
			p.drawArrow(a)
		}
	}
	p.writeRaw("\n")
}

// drawArrow draws a message between two lifelines.
func (p *svgRenderer) drawArrow(a *Arrow) {
	from := p.rowOffset(a.From)
	x1, y1 := p.toSVGPoint(a.X1, from)
	x2, y2 := p.toSVGPoint(a.X2, from+(p.rowOffset(a.To)-from)*int32(a.Reach)/arrowReachFull)
	c, s := unitVector(x2-x1, y2-y1)
	arrived := a.End >= 0 && a.Flags&Lost == 0
	tx, ty := x2, y2
	if arrived && a.Style>>4 != Angle {
		tx, ty = x2-c*6/1000, y2-s*6/1000
	}
	p.beginArrowPath(a)
	p.printf(`M% %L% %"/>`, x1, y1, tx, ty)
	p.drawArrowhead(a, x2, y2, c, s)
	if a.Flags&(Held|Corrupt) != 0 {
		p.drawMessageFaultIcon(a, (x1+x2)/2, (y1+y2)/2)
	}
	if a.Flags&Copy != 0 {
		p.drawShape("copy", p.arrowHue(a), x1, y1)
	}
}

// drawSelfArrow draws a message of a node to itself.
func (p *svgRenderer) drawSelfArrow(a *Arrow) {
	x1, y1 := p.toSVGPoint(a.X1, p.rowOffset(a.From))
	x2, y2 := p.toSVGPoint(a.X2, p.rowOffset(a.From))
	side := int32(1)
	if a.Flags&Below != 0 || (p.layout.opt.Vertical && int(a.From) == p.layout.rowCount-1) {
		side = -1
	}
	p.beginArrowPath(a)
	if p.layout.opt.Vertical {
		bulge := x1 + side*selfArrowDepthPx
		p.printf(`M% %C% % % % % %"/>`, x1, y1, bulge, y1, bulge, y2, x2+side*4, y2)
		p.drawArrowhead(a, x2, y2, -1000*side, 0)
		return
	}
	bulge := y1 + side*selfArrowDepthPx
	p.printf(`M% %C% % % % % %"/>`, x1, y1, x1, bulge, x2, bulge, x2, y2+side*4)
	p.drawArrowhead(a, x2, y2, 0, -1000*side)
}

// selfArrowDepthPx is the distance of a loop's control points from its lifeline. The curve itself
// reaches three quarters of that distance.
const selfArrowDepthPx = 19

// beginArrowPath writes the start of an arrow's path element, up to the opening quote of its d
// attribute.
func (p *svgRenderer) beginArrowPath(a *Arrow) {
	p.printf(`<path class="m d% o%`, int32(a.Style&15), int32(p.arrowHue(a)))
	if a.Flags&Lost != 0 {
		p.writeRaw(" lost")
	}
	p.writeRaw(`" d="`)
}

// drawArrowhead draws the head of arrow a at (x, y). A message that is still in flight gets a
// special head. (c, s) is the arrow's direction, as a unit vector in thousandths. A lost message
// gets no head. Its cross is drawn later, so that no label hides it.
func (p *svgRenderer) drawArrowhead(a *Arrow, x, y, c, s int32) {
	if a.Flags&Lost != 0 {
		return
	}
	head := int32(a.Style >> 4)
	if a.End < 0 {
		head = inFlightArrowhead
	}
	p.printf(`<use href="#synod-h%" class="o%" transform="matrix(`, head, int32(p.arrowHue(a)))
	for _, n := range [...]int32{c, s, -s, c} {
		p.writeFixedPointDecimal(n)
		p.writeRaw(" ")
	}
	p.printf(`% %)"/>`, x, y)
}

// drawLossCrosses draws a cross where each lost message ended.
func (p *svgRenderer) drawLossCrosses() {
	for k := range p.visibleArrows() {
		a := &p.layout.Arrows[k]
		if a.Flags&Lost == 0 {
			continue
		}
		from := p.rowOffset(a.From)
		x, y := p.toSVGPoint(a.X2, from+(p.rowOffset(a.To)-from)*int32(a.Reach)/arrowReachFull)
		p.drawShape("cross", p.arrowHue(a), x, y)
	}
}

func (p *svgRenderer) drawMessageFaultIcon(a *Arrow, x, y int32) {
	if a.Flags&Corrupt != 0 {
		p.drawShape("corrupt", p.arrowHue(a), x, y)
		return
	}
	p.drawShape("held", p.arrowHue(a), x, y)
}

func (p *svgRenderer) drawShape(glyph string, hue uint8, x, y int32) {
	p.writeRaw(`<use href="#synod-` + glyph)
	p.printf(`" class="o%" x="%" y="%"/>`, int32(hue), x, y)
}

// drawLabels draws the labels of all arrows and event symbols.
func (p *svgRenderer) drawLabels() {
	for k := range p.visibleArrows() {
		a := &p.layout.Arrows[k]
		if a.LabelX == NoPlace || int(a.Send) < p.firstRecord {
			continue
		}
		lane := Before
		if a.Flags&Below != 0 {
			lane = After
		}
		p.drawLabel("t", p.arrowHue(a), trace.Value(a.Label), a.LabelX, a.From, lane)
	}
	for k := range p.visibleEventMarks() {
		if m := &p.layout.Marks[k]; m.LabelX != NoPlace {
			p.drawLabel(eventLabelCSSClass(m.Kind), p.markHue(m), trace.Value(m.Label), m.LabelX,
				m.Row, m.Lane)
		}
	}
	p.writeRaw("\n")
}

// drawLabel draws label v at position along on the time axis. row selects the lifeline, and lane
// says whether the label goes above it, below it or in the header.
func (p *svgRenderer) drawLabel(
	class string, hue uint8, v trace.Value, along int32, row, lane uint8,
) {
	text := p.layout.Labels.Text(v)
	x, y := p.toSVGPoint(along, 0)
	anchor := ""
	switch {
	case p.layout.opt.Vertical:
		x, y, anchor, text = p.layoutVerticalLabel(text, along, row, lane)
	case lane >= FirstHeader:
		x, y = x+5, p.originY-rowMargin-int32(lane-FirstHeader)*headerLineHeight-2
		if p.showsCutLinks {
			y -= partitionLabelHeight
		}
	case lane == After:
		y += p.rowOffset(row) + 17
	default:
		y += p.rowOffset(row) - 9
	}
	p.writeRaw(`<text class="` + class)
	p.printf(` o%"`, int32(hue))
	p.writeRaw(anchor)
	p.printf(` x="%" y="%">`, x, y)
	p.writeEscaped(text)
	p.writeRaw("</text>")
}

// layoutVerticalLabel returns the coordinates of a label in a vertical picture, and its text
// shortened to fit.
func (p *svgRenderer) layoutVerticalLabel(text string, along int32, row, lane uint8) (
	x, y int32, anchor, fitting string,
) {
	if lane >= FirstHeader {
		x, y = p.toSVGPoint(along, -p.layout.opt.RowHeight/2)
		return x + 6, y - 4, "", ellipsize(text, p.width-x-imageMargin)
	}
	x, y = p.toSVGPoint(along, p.rowOffset(row))
	text = p.fitBetweenLifelines(text)
	if lane == Before {
		return x - 7, y - 3, ` text-anchor="end"`, text
	}
	return x + 7, y - 3, "", text
}

// fitBetweenLifelines shortens a label to fit between two lifelines. It returns the whole label if
// that fits, and otherwise the word before its parenthesis, truncated if necessary.
func (p *svgRenderer) fitBetweenLifelines(text string) string {
	space := (p.layout.opt.RowHeight - verticalLabelMargin) * 11 / 10 // the font is 10 px here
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
