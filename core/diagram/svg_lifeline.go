package diagram

import "github.com/synodlab/synod/core/trace"

// drawLifelines draws one line for each node, with its name: solid while it is up, dotted while it
// is down, thick while it is paused.
func (p *svgRenderer) drawLifelines() {
	var up [trace.MaxNodes]int32 // where the next solid segment of each lifeline starts
	for r := range p.layout.rowCount {
		up[r] = p.axisStart
	}
	for k := range p.layout.Gaps {
		g := &p.layout.Gaps[k]
		x1, x2, in := p.clipToTimeRange(g.X1, g.X2)
		if int(g.Event) >= p.endRecord || !in {
			continue
		}
		switch g.Kind {
		case Down:
			p.drawLifelineSegment("life", up[g.Row], x1, g.Row)
			p.drawLifelineSegment("gone", x1, x2, g.Row)
			up[g.Row] = x2
		case Paused:
			p.drawLifelineSegment("still", x1, x2, g.Row)
		}
	}
	for r := range p.layout.rowCount {
		p.drawLifelineSegment("life", up[r], p.axisEnd, uint8(r))
		p.drawNodeName(uint8(r))
	}
	p.writeRaw("\n")
}

func (p *svgRenderer) drawLifelineSegment(class string, x1, x2 int32, row uint8) {
	if x2 <= x1 {
		return
	}
	ax, ay := p.toSVGPoint(x1, p.rowOffset(row))
	bx, by := p.toSVGPoint(x2, p.rowOffset(row))
	p.writeRaw(`<path class="` + class)
	p.printf(`" d="M% %L% %"/>`, ax, ay, bx, by)
}

func (p *svgRenderer) drawNodeName(row uint8) {
	x, y := p.toSVGPoint(p.axisStart, p.rowOffset(row))
	name := ellipsize(p.traceLog.Nodes[row], maxNodeNameWidth)
	if p.layout.opt.Vertical {
		name = ellipsize(name, p.layout.opt.RowHeight-6)
		p.printf(`<text class="name" text-anchor="middle" x="%" y="%">`, x, y-14)
	} else {
		p.printf(`<text class="name" text-anchor="end" x="%" y="%">`, x-14, y+4)
	}
	p.writeEscaped(name)
	p.writeRaw("</text>")
}

// drawAxis draws the ticks of virtual time, below a picture or, if it is vertical, left of it.
func (p *svgRenderer) drawAxis() {
	across := p.rowOffset(uint8(max(p.layout.rowCount-1, 0))) + rowMargin
	if p.layout.opt.Vertical {
		across = -p.layout.opt.RowHeight / 2
	}
	ax, ay := p.toSVGPoint(p.axisStart, across)
	bx, by := p.toSVGPoint(p.axisEnd, across)
	p.printf(`<path class="axis" d="M% %L% %"/>`, ax, ay, bx, by)
	for k := range p.layout.Ticks {
		t := &p.layout.Ticks[k]
		if t.X < p.axisStart || t.X > p.axisEnd || int(t.Event) >= p.endRecord {
			continue
		}
		x, y := p.toSVGPoint(t.X, across)
		if p.layout.opt.Vertical {
			p.printf(`<path class="axis" d="M% %h-5"/>`, x, y)
			p.printf(`<text class="tick" text-anchor="end" x="%" y="%">`, x-9, y+4)
		} else {
			p.printf(`<path class="axis" d="M% %v5"/>`, x, y)
			p.printf(`<text class="tick" text-anchor="middle" x="%" y="%">`, x, y+18)
		}
		p.writeDuration(t.At)
		p.writeRaw("</text>")
	}
	p.writeRaw("\n")
}

// drawCollapsedIntervals draws a break across the picture at each collapsed interval, labeled with
// its duration.
func (p *svgRenderer) drawCollapsedIntervals() {
	across := p.rowOffset(uint8(max(p.layout.rowCount-1, 0))) + rowMargin
	for k := range p.layout.Folds {
		f := &p.layout.Folds[k]
		if f.X < p.axisStart || f.X > p.axisEnd || int(f.Event) >= p.endRecord {
			continue
		}
		if p.layout.opt.Vertical {
			x, y := p.toSVGPoint(f.X, -p.layout.opt.RowHeight/2)
			wide := p.rowOffset(uint8(max(p.layout.rowCount-1, 0))) + p.layout.opt.RowHeight
			p.printf(`<path class="fold" d="M% %h%v8h-%z"/>`, x, y-4, wide, wide)
			p.printf(`<path class="cut" d="M% %h%m0 8h-%"/>`, x, y-4, wide, wide)
			p.printf(`<text class="skip" text-anchor="end" x="%" y="%">`, x-9, y+4)
		} else {
			x, y := p.toSVGPoint(f.X, -rowMargin+8)
			tall := across + rowMargin - 4
			p.printf(`<path class="fold" d="M% %h8v%h-8z"/>`, x-4, y, tall)
			p.printf(`<path class="cut" d="M% %v%m8 0v-%"/>`, x-4, y, tall, tall)
			p.printf(`<text class="skip" text-anchor="middle" x="%" y="%">`, x, y+tall+31)
		}
		p.writeDuration(f.Micros)
		p.writeRaw("</text>")
		if beats := p.layout.FoldBeats[k]; beats > 0 {
			p.drawHeartbeatCount(f, int32(beats))
		}
	}
	p.writeRaw("\n")
}

// drawHeartbeatCount draws the number of heartbeats hidden in the collapsed interval f, one line
// below the interval's duration.
func (p *svgRenderer) drawHeartbeatCount(f *Fold, count int32) {
	across := p.rowOffset(uint8(max(p.layout.rowCount-1, 0))) + rowMargin
	format := "% heartbeat"
	if p.layout.opt.Vertical {
		format = "% beat" // the full word does not fit in the margin
		x, y := p.toSVGPoint(f.X, -p.layout.opt.RowHeight/2)
		p.printf(`<text class="skip" text-anchor="end" x="%" y="%">`, x-9, y+4+idleLabelHeight)
	} else {
		x, y := p.toSVGPoint(f.X, across)
		p.printf(`<text class="skip" text-anchor="middle" x="%" y="%">`, x, y+31+idleLabelHeight)
	}
	p.printf(format, count)
	if count > 1 {
		p.writeRaw("s")
	}
	p.writeRaw("</text>")
}
