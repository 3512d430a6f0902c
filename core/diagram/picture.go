package diagram

import (
	"iter"

	"github.com/synodlab/synod/core/trace"
)

// picture is one SVG rendering of a diagram. It holds the range of records to draw, and the
// diagram's position within the image.
type picture struct {
	svgWriter
	d   *Diagram
	log *trace.Log
	svg *SVG

	about []string // the wrapped lines of SVG.About

	from, to      int   // the range of records to draw
	x0, x1        int32 // the range of the time axis to draw, in px
	left, top     int32 // position of the first lifeline at x0
	width, height int32
	legendTop     int32 // y where the legend begins
	legendUse     usedParts
	cuts          bool // a link was cut at some time
}

// Dimensions of the SVG image, in px.
const (
	margin         = 20
	titleHeight    = 30
	aboutHeight    = 20
	bandHeight     = 18
	rowMargin      = 34 // above the first and below the last lifeline
	axisHeight     = 26
	foldSpace      = 13
	headerLine     = 16
	timeAxisWidth  = 66 // left of a vertical picture
	legendLine     = 22
	minWidth       = 520
	minNarrowWidth = 320
)

func (p *picture) measure() {
	p.selectRange()
	p.legendUse, p.cuts = p.findUsed(), p.hasCuts()
	d := p.d
	along, across := p.x1-p.x0, d.opt.RowHeight*int32(max(d.rows-1, 0))
	p.top = p.headingHeight() + rowMargin
	if d.opt.Vertical {
		p.left = timeAxisWidth + d.opt.RowHeight/2
		p.width = max(p.left+across+d.opt.RowHeight/2+margin, minNarrowWidth)
		p.legendTop = p.top + along + 8
	} else {
		p.left = margin + p.nameWidth() + 16
		p.top += d.Lanes * headerLine
		if p.cuts {
			p.top += bandHeight
		}
		p.width = max(p.left+along+margin, minWidth)
		if p.growsToFit() {
			p.growToFit()
		}
		p.legendTop = p.top + across + rowMargin + axisHeight
		if len(d.Folds) > 0 {
			p.legendTop += foldSpace
			if d.opt.Detail != All {
				p.legendTop += foldSpace
			}
		}
	}
	p.height = p.legendTop + p.legendHeight() + 14
	if p.from > 0 || p.to < len(p.log.Records) {
		p.height += legendLine
	}
}

// selectRange sets the range of records to draw, and the part of the time axis that they cover.
func (p *picture) selectRange() {
	n := len(p.log.Records)
	most := p.svg.Max
	if most <= 0 {
		most = defaultMax
	}
	p.to = p.svg.To
	if p.to <= 0 || p.to > n {
		p.to = n
	}
	p.from = max(0, min(p.svg.From, p.to))
	p.to = min(p.to, p.from+most)
	p.x0, p.x1 = 0, p.d.Width
	if p.from > 0 && p.from < n {
		p.x0 = max(0, p.d.X[p.from]-2*instantGap)
	}
	if p.to < n && p.to > 0 {
		p.x1 = p.d.Head[p.to-1] + endMargin/2
	}
	p.x1 = max(p.x1, p.x0+endMargin)
}

func (p *picture) headingHeight() int32 {
	h := int32(16)
	if p.svg.Title != "" {
		h += titleHeight
	}
	if p.svg.About != "" {
		h += aboutHeight
	}
	return h
}

func (p *picture) nameWidth() int32 {
	width := int32(16)
	for _, name := range p.log.Nodes[:p.d.rows] {
		width = max(width, textWidth([]byte(ellipsize(name, maxNameWidth)))*12/11)
	}
	return width
}

// maxNameWidth is the maximum width of a node's name, in px.
const maxNameWidth = 120

// point converts a position in the diagram to SVG coordinates. along is the position on the time
// axis, and across is the distance from the first lifeline, both in px.
func (p *picture) point(along, across int32) (x, y int32) {
	if p.d.opt.Vertical {
		return p.left + across, p.top + along - p.x0
	}
	return p.left + along - p.x0, p.top + across
}

func (p *picture) row(r uint8) int32 { return int32(r) * p.d.opt.RowHeight }

// arrowsShown yields the indexes of the arrows that overlap the drawn part of the time axis.
func (p *picture) arrowsShown() iter.Seq[int] {
	return func(yield func(int) bool) {
		for k := range p.d.Arrows {
			a := &p.d.Arrows[k]
			if int(a.Send) >= p.to || a.X2 < p.x0 || a.X1 > p.x1 {
				continue
			}
			if !yield(k) {
				return
			}
		}
	}
}

// marksShown yields the indexes of the event symbols whose records are in the drawn range.
func (p *picture) marksShown() iter.Seq[int] {
	return func(yield func(int) bool) {
		for k := range p.d.Marks {
			if e := int(p.d.Marks[k].Event); e >= p.from && e < p.to && !yield(k) {
				return
			}
		}
	}
}

// clip limits the interval from x1 to x2 to the drawn part of the time axis, and reports whether
// the two overlap.
func (p *picture) clip(x1, x2 int32) (int32, int32, bool) {
	return max(x1, p.x0), min(x2, p.x1), x1 <= p.x1 && x2 >= p.x0
}
