package diagram

import "github.com/synodlab/synod/core/trace"

// drawLifelines draws one line for each node, with its name: solid while it is up, dotted while it
// is down, thick while it is paused.
func (p *picture) drawLifelines() {
	var up [trace.MaxNodes]int32 // where the next solid segment of each lifeline starts
	for r := range p.d.rows {
		up[r] = p.x0
	}
	for k := range p.d.Gaps {
		g := &p.d.Gaps[k]
		x1, x2, in := p.clip(g.X1, g.X2)
		if int(g.Event) >= p.to || !in {
			continue
		}
		switch g.Kind {
		case Down:
			p.drawLine("life", up[g.Row], x1, g.Row)
			p.drawLine("gone", x1, x2, g.Row)
			up[g.Row] = x2
		case Paused:
			p.drawLine("still", x1, x2, g.Row)
		}
	}
	for r := range p.d.rows {
		p.drawLine("life", up[r], p.x1, uint8(r))
		p.drawName(uint8(r))
	}
	p.raw("\n")
}

func (p *picture) drawLine(class string, x1, x2 int32, row uint8) {
	if x2 <= x1 {
		return
	}
	ax, ay := p.point(x1, p.row(row))
	bx, by := p.point(x2, p.row(row))
	p.raw(`<path class="` + class)
	p.printf(`" d="M% %L% %"/>`, ax, ay, bx, by)
}

func (p *picture) drawName(row uint8) {
	x, y := p.point(p.x0, p.row(row))
	name := ellipsize(p.log.Nodes[row], maxNameWidth)
	if p.d.opt.Vertical {
		name = ellipsize(name, p.d.opt.RowHeight-6)
		p.printf(`<text class="name" text-anchor="middle" x="%" y="%">`, x, y-14)
	} else {
		p.printf(`<text class="name" text-anchor="end" x="%" y="%">`, x-14, y+4)
	}
	p.text(name)
	p.raw("</text>")
}

// drawAxis draws the ticks of virtual time, below a picture or, if it is vertical, left of it.
func (p *picture) drawAxis() {
	across := p.row(uint8(max(p.d.rows-1, 0))) + rowMargin
	if p.d.opt.Vertical {
		across = -p.d.opt.RowHeight / 2
	}
	ax, ay := p.point(p.x0, across)
	bx, by := p.point(p.x1, across)
	p.printf(`<path class="axis" d="M% %L% %"/>`, ax, ay, bx, by)
	for k := range p.d.Ticks {
		t := &p.d.Ticks[k]
		if t.X < p.x0 || t.X > p.x1 || int(t.Event) >= p.to {
			continue
		}
		x, y := p.point(t.X, across)
		if p.d.opt.Vertical {
			p.printf(`<path class="axis" d="M% %h-5"/>`, x, y)
			p.printf(`<text class="tick" text-anchor="end" x="%" y="%">`, x-9, y+4)
		} else {
			p.printf(`<path class="axis" d="M% %v5"/>`, x, y)
			p.printf(`<text class="tick" text-anchor="middle" x="%" y="%">`, x, y+18)
		}
		p.micros(t.At)
		p.raw("</text>")
	}
	p.raw("\n")
}

// drawFolds draws a break across the picture at each collapsed interval, labeled with its duration.
func (p *picture) drawFolds() {
	across := p.row(uint8(max(p.d.rows-1, 0))) + rowMargin
	for k := range p.d.Folds {
		f := &p.d.Folds[k]
		if f.X < p.x0 || f.X > p.x1 || int(f.Event) >= p.to {
			continue
		}
		if p.d.opt.Vertical {
			x, y := p.point(f.X, -p.d.opt.RowHeight/2)
			wide := p.row(uint8(max(p.d.rows-1, 0))) + p.d.opt.RowHeight
			p.printf(`<path class="fold" d="M% %h%v8h-%z"/>`, x, y-4, wide, wide)
			p.printf(`<path class="cut" d="M% %h%m0 8h-%"/>`, x, y-4, wide, wide)
			p.printf(`<text class="skip" text-anchor="end" x="%" y="%">`, x-9, y+4)
		} else {
			x, y := p.point(f.X, -rowMargin+8)
			tall := across + rowMargin - 4
			p.printf(`<path class="fold" d="M% %h8v%h-8z"/>`, x-4, y, tall)
			p.printf(`<path class="cut" d="M% %v%m8 0v-%"/>`, x-4, y, tall, tall)
			p.printf(`<text class="skip" text-anchor="middle" x="%" y="%">`, x, y+tall+31)
		}
		p.micros(f.Micros)
		p.raw("</text>")
		if beats := p.d.FoldBeats[k]; beats > 0 {
			p.drawHeartbeatCount(f, int32(beats))
		}
	}
	p.raw("\n")
}

// drawHeartbeatCount draws the number of heartbeats hidden in the collapsed interval f, one line
// below the interval's duration.
func (p *picture) drawHeartbeatCount(f *Fold, count int32) {
	across := p.row(uint8(max(p.d.rows-1, 0))) + rowMargin
	format := "% heartbeat"
	if p.d.opt.Vertical {
		format = "% beat" // the full word does not fit in the margin
		x, y := p.point(f.X, -p.d.opt.RowHeight/2)
		p.printf(`<text class="skip" text-anchor="end" x="%" y="%">`, x-9, y+4+foldSpace)
	} else {
		x, y := p.point(f.X, across)
		p.printf(`<text class="skip" text-anchor="middle" x="%" y="%">`, x, y+31+foldSpace)
	}
	p.printf(format, count)
	if count > 1 {
		p.raw("s")
	}
	p.raw("</text>")
}
