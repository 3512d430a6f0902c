package diagram

import (
	"iter"

	"github.com/synodlab/synod/core/trace"
)

// svgRenderer is one SVG rendering of a diagram. It holds the range of records to draw, and the
// diagram's position within the image.
type svgRenderer struct {
	svgWriter
	layout   *Diagram
	traceLog *trace.Log
	options  *SVG

	subtitleLines []string // the wrapped lines of SVG.About

	firstRecord, endRecord int   // the range of records to draw
	axisStart, axisEnd     int32 // the range of the time axis to draw, in px
	originX, originY       int32 // position of the first lifeline at axisStart
	width, height          int32
	legendTop              int32 // y where the legend begins
	legendContents         legendContents
	showsCutLinks          bool // a link was cut at some time
	colorsValues           bool // colors stand for values instead of nodes
}

// Dimensions of the SVG image, in px.
const (
	imageMargin           = 20
	titleHeight           = 30
	subtitleHeight        = 20
	partitionLabelHeight  = 18
	rowMargin             = 34 // above the first and below the last lifeline
	axisHeight            = 26
	idleLabelHeight       = 13
	headerLineHeight      = 16
	timeAxisWidth         = 66 // left of a vertical picture
	legendLineHeight      = 22
	minImageWidth         = 520
	minVerticalImageWidth = 320
)

func (p *svgRenderer) computeDimensions() {
	p.selectRecordRange()
	p.legendContents, p.showsCutLinks = p.collectLegendContents(), p.hasCutLinks()
	d := p.layout
	along, across := p.axisEnd-p.axisStart, d.opt.RowHeight*int32(max(d.rowCount-1, 0))
	p.originY = p.headingHeight() + rowMargin
	if d.opt.Vertical {
		p.originX = timeAxisWidth + d.opt.RowHeight/2
		p.width = max(p.originX+across+d.opt.RowHeight/2+imageMargin, minVerticalImageWidth)
		p.legendTop = p.originY + along + 8
	} else {
		p.originX = imageMargin + p.nodeNameWidth() + 16
		p.originY += d.Lanes * headerLineHeight
		if p.showsCutLinks {
			p.originY += partitionLabelHeight
		}
		p.width = max(p.originX+along+imageMargin, minImageWidth)
		if p.growsToFitText() {
			p.growToFitText()
		}
		p.legendTop = p.originY + across + rowMargin + axisHeight
		if len(d.Folds) > 0 {
			p.legendTop += idleLabelHeight
			if d.opt.Detail != All {
				p.legendTop += idleLabelHeight
			}
		}
	}
	p.height = p.legendTop + p.legendHeight() + 14
	if p.firstRecord > 0 || p.endRecord < len(p.traceLog.Records) {
		p.height += legendLineHeight
	}
}

// selectRecordRange sets the range of records to draw, and the part of the time axis that they
// cover.
func (p *svgRenderer) selectRecordRange() {
	n := len(p.traceLog.Records)
	most := p.options.Max
	if most <= 0 {
		most = defaultMaxRecords
	}
	p.endRecord = p.options.To
	if p.endRecord <= 0 || p.endRecord > n {
		p.endRecord = n
	}
	p.firstRecord = max(0, min(p.options.From, p.endRecord))
	p.endRecord = min(p.endRecord, p.firstRecord+most)
	p.axisStart, p.axisEnd = 0, p.layout.Width
	if p.firstRecord > 0 && p.firstRecord < n {
		p.axisStart = max(0, p.layout.X[p.firstRecord]-2*minTimeStepPx)
	}
	if p.endRecord < n && p.endRecord > 0 {
		p.axisEnd = p.layout.Head[p.endRecord-1] + marginAfterLastEvent/2
	}
	p.axisEnd = max(p.axisEnd, p.axisStart+marginAfterLastEvent)
}

func (p *svgRenderer) headingHeight() int32 {
	h := int32(16)
	if p.options.Title != "" {
		h += titleHeight
	}
	if p.options.About != "" {
		h += subtitleHeight
	}
	return h
}

func (p *svgRenderer) nodeNameWidth() int32 {
	width := int32(16)
	for _, name := range p.traceLog.Nodes[:p.layout.rowCount] {
		width = max(width, textWidth([]byte(ellipsize(name, maxNodeNameWidth)))*12/11)
	}
	return width
}

// maxNodeNameWidth is the maximum width of a node's name, in px.
const maxNodeNameWidth = 120

// toSVGPoint converts a position in the diagram to SVG coordinates. along is the position on the
// time axis, and across is the distance from the first lifeline, both in px.
func (p *svgRenderer) toSVGPoint(along, across int32) (x, y int32) {
	if p.layout.opt.Vertical {
		return p.originX + across, p.originY + along - p.axisStart
	}
	return p.originX + along - p.axisStart, p.originY + across
}

func (p *svgRenderer) rowOffset(r uint8) int32 { return int32(r) * p.layout.opt.RowHeight }

// visibleArrows yields the indexes of the arrows that overlap the drawn part of the time axis.
func (p *svgRenderer) visibleArrows() iter.Seq[int] {
	return func(yield func(int) bool) {
		for k := range p.layout.Arrows {
			a := &p.layout.Arrows[k]
			if int(a.Send) >= p.endRecord || a.X2 < p.axisStart || a.X1 > p.axisEnd {
				continue
			}
			if !yield(k) {
				return
			}
		}
	}
}

// visibleEventMarks yields the indexes of the event symbols whose records are in the drawn range.
func (p *svgRenderer) visibleEventMarks() iter.Seq[int] {
	return func(yield func(int) bool) {
		for k := range p.layout.Marks {
			e := int(p.layout.Marks[k].Event)
			if e >= p.firstRecord && e < p.endRecord && !yield(k) {
				return
			}
		}
	}
}

// clipToTimeRange limits the interval from x1 to x2 to the drawn part of the time axis, and reports
// whether the two overlap.
func (p *svgRenderer) clipToTimeRange(x1, x2 int32) (int32, int32, bool) {
	return max(x1, p.axisStart), min(x2, p.axisEnd), x1 <= p.axisEnd && x2 >= p.axisStart
}
