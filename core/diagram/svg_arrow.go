package diagram

import "strings"

// drawArrows draws the messages.
func (sr *svgRenderer) drawArrows() {
	for k := range sr.visibleArrows() {
		a := &sr.layout.Arrows[k]
		if a.Flags&Self != 0 {
			sr.drawSelfArrow(a)
		} else {
			sr.drawArrow(a)
		}
	}
	sr.writeRaw("\n")
}

// drawArrow draws a message between two lifelines.
func (sr *svgRenderer) drawArrow(a *Arrow) {
	from := sr.rowOffset(a.From)
	x1, y1 := sr.toSVGPoint(a.X1, from)
	x2, y2 := sr.toSVGPoint(a.X2, from+(sr.rowOffset(a.To)-from)*int32(a.Reach)/arrowReachFull)
	c, s := unitVector(x2-x1, y2-y1)
	arrived := a.End >= 0 && a.Flags&Lost == 0
	tx := x2
	ty := y2
	if arrived && a.Style>>4 != Angle {
		tx = x2 - c*6/1000
		ty = y2 - s*6/1000
	}
	sr.beginArrowPath(a)
	sr.printf(`M% %L% %"/>`, x1, y1, tx, ty)
	sr.drawArrowhead(a, x2, y2, c, s)
	if a.Flags&(Held|Corrupt) != 0 {
		sr.drawMessageFaultIcon(a, (x1+x2)/2, (y1+y2)/2)
	}
	if a.Flags&Copy != 0 {
		sr.drawShape("copy", sr.arrowHue(a), x1, y1)
	}
}

// drawSelfArrow draws a message of a node to itself.
func (sr *svgRenderer) drawSelfArrow(a *Arrow) {
	x1, y1 := sr.toSVGPoint(a.X1, sr.rowOffset(a.From))
	x2, y2 := sr.toSVGPoint(a.X2, sr.rowOffset(a.From))
	side := int32(1)
	if a.Flags&Below != 0 || (sr.layout.opt.Vertical && int(a.From) == sr.layout.rowCount-1) {
		side = -1
	}
	sr.beginArrowPath(a)
	if sr.layout.opt.Vertical {
		bulge := x1 + side*selfArrowDepthPx
		sr.printf(`M% %C% % % % % %"/>`, x1, y1, bulge, y1, bulge, y2, x2+side*4, y2)
		sr.drawArrowhead(a, x2, y2, -1000*side, 0)
		return
	}
	bulge := y1 + side*selfArrowDepthPx
	sr.printf(`M% %C% % % % % %"/>`, x1, y1, x1, bulge, x2, bulge, x2, y2+side*4)
	sr.drawArrowhead(a, x2, y2, 0, -1000*side)
}

// selfArrowDepthPx is the distance of a loop's control points from its lifeline. The curve itself
// reaches three quarters of that distance.
const selfArrowDepthPx = 19

// beginArrowPath writes the start of an arrow's path element, up to the opening quote of its d
// attribute.
func (sr *svgRenderer) beginArrowPath(a *Arrow) {
	sr.printf(`<path class="m d% o%`, int32(a.Style&15), int32(sr.arrowHue(a)))
	if a.Flags&Lost != 0 {
		sr.writeRaw(" lost")
	}
	sr.writeRaw(`" d="`)
}

// drawArrowhead draws the head of arrow a at (x, y). A message that is still in flight gets a
// special head. (c, s) is the arrow's direction, as a unit vector in thousandths. A lost message
// gets no head. Its cross is drawn later, so that no label hides it.
func (sr *svgRenderer) drawArrowhead(a *Arrow, x, y, c, s int32) {
	if a.Flags&Lost != 0 {
		return
	}
	head := int32(a.Style >> 4)
	if a.End < 0 {
		head = inFlightArrowhead
	}
	sr.printf(`<use href="#synod-h%" class="o%" transform="matrix(`, head, int32(sr.arrowHue(a)))
	for _, n := range [...]int32{c, s, -s, c} {
		sr.writeFixedPointDecimal(n)
		sr.writeRaw(" ")
	}
	sr.printf(`% %)"/>`, x, y)
}

// drawLossCrosses draws a cross where each lost message ended.
func (sr *svgRenderer) drawLossCrosses() {
	for k := range sr.visibleArrows() {
		a := &sr.layout.Arrows[k]
		if a.Flags&Lost == 0 {
			continue
		}
		from := sr.rowOffset(a.From)
		x, y := sr.toSVGPoint(a.X2, from+(sr.rowOffset(a.To)-from)*int32(a.Reach)/arrowReachFull)
		sr.drawShape("cross", sr.arrowHue(a), x, y)
	}
}

func (sr *svgRenderer) drawMessageFaultIcon(a *Arrow, x, y int32) {
	if a.Flags&Corrupt != 0 {
		sr.drawShape("corrupt", sr.arrowHue(a), x, y)
		return
	}
	sr.drawShape("held", sr.arrowHue(a), x, y)
}

func (sr *svgRenderer) drawShape(glyph string, hue uint8, x, y int32) {
	sr.writeRaw(`<use href="#synod-` + glyph)
	sr.printf(`" class="o%" x="%" y="%"/>`, int32(hue), x, y)
}

// drawLabels draws the labels of all arrows and event symbols.
func (sr *svgRenderer) drawLabels() {
	for i := range sr.labels {
		l := &sr.labels[i]
		x, y, anchor := sr.labelOrigin(l)
		for _, line := range l.lines {
			sr.writeRaw(`<text class="` + l.class)
			sr.printf(` o%"`, int32(l.hue))
			sr.writeRaw(anchor)
			sr.printf(` x="%" y="%">`, x, y)
			sr.writeEscaped(line)
			sr.writeRaw("</text>")
			y += lineHeight
		}
	}
	sr.writeRaw("\n")
}

// labelOrigin returns the coordinates of a label's first line, and its text-anchor attribute if it
// needs one. Further lines extend the label away from its lifeline.
func (sr *svgRenderer) labelOrigin(l *wrappedLabel) (x, y int32, anchor string) {
	if sr.layout.opt.Vertical {
		return sr.verticalLabelOrigin(l)
	}
	x, y = sr.toSVGPoint(l.along, 0)
	switch {
	case l.lane >= FirstHeader:
		return x + 5, y - sr.headerRowOffsets[l.lane-FirstHeader] - 2 - l.extraHeight(), ""
	case l.lane == After:
		return x, y + sr.rowOffset(l.row) + 17, ""
	}
	return x, y + sr.rowOffset(l.row) - 9 - l.extraHeight(), ""
}

func (sr *svgRenderer) verticalLabelOrigin(l *wrappedLabel) (x, y int32, anchor string) {
	if l.lane >= FirstHeader {
		x, y = sr.toSVGPoint(l.along, -sr.rowHeight/2)
		return x + 6, y - 4 - l.extraHeight(), ""
	}
	x, y = sr.toSVGPoint(l.along, sr.rowOffset(l.row))
	if l.lane == Before {
		return x - 7, y - 3, ` text-anchor="end"`
	}
	return x + 7, y - 3, ""
}

// fitBetweenLifelines shortens a label to fit between two lifelines. It returns the whole label if
// that fits, and otherwise the word before its parenthesis, truncated if necessary.
func (sr *svgRenderer) fitBetweenLifelines(text string) string {
	space := (sr.rowHeight - verticalLabelMargin) * 11 / 10 // the font is 10 px here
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
