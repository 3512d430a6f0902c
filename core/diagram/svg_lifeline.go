package diagram

import "github.com/synodlab/synod/core/trace"

// drawLifelines draws one line for each node, with its name: solid while it is up, dotted while it
// is down, thick while it is paused.
func (sr *svgRenderer) drawLifelines() {
	var up [trace.MaxNodes]int32 // where the next solid segment of each lifeline starts
	for r := range sr.layout.rowCount {
		up[r] = sr.axisStart
	}

	for k := range sr.layout.Gaps {
		g := &sr.layout.Gaps[k]
		x1, x2, in := sr.clipToTimeRange(g.X1, g.X2)
		if int(g.Event) >= sr.endRecord || !in {
			continue
		}
		switch g.Kind {
		case Down:
			sr.drawLifelineSegment("life", up[g.Row], x1, g.Row)
			sr.drawLifelineSegment("gone", x1, x2, g.Row)
			up[g.Row] = x2
		case Paused:
			sr.drawLifelineSegment("still", x1, x2, g.Row)
		}
	}

	for r := range sr.layout.rowCount {
		sr.drawLifelineSegment("life", up[r], sr.axisEnd, uint8(r))
		sr.drawNodeName(uint8(r))
	}
	sr.writeRaw("\n")
}

func (sr *svgRenderer) drawLifelineSegment(class string, x1, x2 int32, row uint8) {
	if x2 <= x1 {
		return
	}
	ax, ay := sr.toSVGPoint(x1, sr.rowOffset(row))
	bx, by := sr.toSVGPoint(x2, sr.rowOffset(row))
	sr.writeRaw(`<path class="` + class)
	sr.printf(`" d="M% %L% %"/>`, ax, ay, bx, by)
}

func (sr *svgRenderer) drawNodeName(row uint8) {
	x, y := sr.toSVGPoint(sr.axisStart, sr.rowOffset(row))
	name := sr.fitName(sr.traceLog.Nodes[row])
	if sr.layout.opt.Vertical {
		name = ellipsize(name, sr.rowHeight-6)
		sr.printf(`<text class="name" text-anchor="middle" x="%" y="%">`, x, y-14)
	} else {
		sr.printf(`<text class="name" text-anchor="end" x="%" y="%">`, x-14, y+4)
	}
	sr.writeEscaped(name)
	sr.writeRaw("</text>")
}

// drawAxis draws the ticks of virtual time, below a picture or, if it is vertical, left of it.
func (sr *svgRenderer) drawAxis() {
	across := sr.lastRowOffset() + sr.rowMargin
	if sr.layout.opt.Vertical {
		across = -sr.rowHeight / 2
	}
	ax, ay := sr.toSVGPoint(sr.axisStart, across)
	bx, by := sr.toSVGPoint(sr.axisEnd, across)
	sr.printf(`<path class="axis" d="M% %L% %"/>`, ax, ay, bx, by)

	for k := range sr.layout.Ticks {
		t := &sr.layout.Ticks[k]
		if t.X < sr.axisStart || t.X > sr.axisEnd || int(t.Event) >= sr.endRecord {
			continue
		}

		x, y := sr.toSVGPoint(t.X, across)
		if sr.layout.opt.Vertical {
			sr.printf(`<path class="axis" d="M% %h-5"/>`, x, y)
			sr.printf(`<text class="tick" text-anchor="end" x="%" y="%">`, x-9, y+4)
		} else {
			sr.printf(`<path class="axis" d="M% %v5"/>`, x, y)
			sr.printf(`<text class="tick" text-anchor="middle" x="%" y="%">`, x, y+18)
		}
		sr.writeDuration(t.At)
		sr.writeRaw("</text>")
	}
	sr.writeRaw("\n")
}

// drawCollapsedIntervals draws a break across the picture at each collapsed interval, labeled with
// its duration.
func (sr *svgRenderer) drawCollapsedIntervals() {
	across := sr.lastRowOffset() + sr.rowMargin
	for k := range sr.layout.Folds {
		f := &sr.layout.Folds[k]
		if f.X < sr.axisStart || f.X > sr.axisEnd || int(f.Event) >= sr.endRecord {
			continue
		}

		if sr.layout.opt.Vertical {
			x, y := sr.toSVGPoint(f.X, -sr.rowHeight/2)
			wide := sr.lastRowOffset() + sr.rowHeight
			sr.printf(`<path class="fold" d="M% %h%v8h-%z"/>`, x, y-4, wide, wide)
			sr.printf(`<path class="cut" d="M% %h%m0 8h-%"/>`, x, y-4, wide, wide)
			sr.printf(`<text class="skip" text-anchor="end" x="%" y="%">`, x-9, y+4)
		} else {
			x, y := sr.toSVGPoint(f.X, -sr.rowMargin+8)
			tall := across + sr.rowMargin - 4
			sr.printf(`<path class="fold" d="M% %h8v%h-8z"/>`, x-4, y, tall)
			sr.printf(`<path class="cut" d="M% %v%m8 0v-%"/>`, x-4, y, tall, tall)
			sr.printf(`<text class="skip" text-anchor="middle" x="%" y="%">`, x, y+tall+31)
		}

		sr.writeDuration(f.Micros)
		sr.writeRaw("</text>")
		if beats := sr.layout.FoldBeats[k]; beats > 0 {
			sr.drawHeartbeatCount(f, int32(beats))
		}
	}
	sr.writeRaw("\n")
}

// drawHeartbeatCount draws the number of heartbeats hidden in the collapsed interval f, one line
// below the interval's duration.
func (sr *svgRenderer) drawHeartbeatCount(f *Fold, count int32) {
	across := sr.lastRowOffset() + sr.rowMargin
	format := "% heartbeat"
	if sr.layout.opt.Vertical {
		format = "% beat" // the full word does not fit in the margin
		x, y := sr.toSVGPoint(f.X, -sr.rowHeight/2)
		sr.printf(`<text class="skip" text-anchor="end" x="%" y="%">`, x-9, y+4+idleLabelHeight)
	} else {
		x, y := sr.toSVGPoint(f.X, across)
		sr.printf(`<text class="skip" text-anchor="middle" x="%" y="%">`, x, y+31+idleLabelHeight)
	}
	sr.printf(format, count)
	if count > 1 {
		sr.writeRaw("s")
	}
	sr.writeRaw("</text>")
}
