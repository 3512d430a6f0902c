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

	titleLines    []string // the wrapped lines of SVG.Title
	subtitleLines []string // the wrapped lines of SVG.About
	labels        []wrappedLabel
	bands         []partitionBand

	rowHeight int32 // between two lifelines
	rowMargin int32 // above the first and below the last lifeline
	// by header row: how far above the first lifeline it begins; a further entry ends the last row
	headerRowOffsets [numHeaderRows + 1]int32
	stretches        []stretch // sorted by position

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
	titleLineHeight       = 21
	subtitleHeight        = 20
	partitionLabelHeight  = 18
	minRowMargin          = 34
	axisHeight            = 26
	idleLabelHeight       = 13
	headerLineHeight      = 16
	timeAxisWidth         = 66 // left of a vertical picture
	legendLineHeight      = 22
	minImageWidth         = 520
	minVerticalImageWidth = 320
)

func (sr *svgRenderer) computeDimensions() {
	sr.selectRecordRange()
	sr.legendContents = sr.collectLegendContents()
	sr.showsCutLinks = sr.hasCutLinks()
	sr.collectPartitionBands()
	if sr.layout.opt.Vertical {
		sr.arrangeVertically()
	} else {
		sr.arrangeHorizontally()
	}
	sr.height = sr.legendTop + sr.legendHeight() + 14
	if sr.firstRecord > 0 || sr.endRecord < len(sr.traceLog.Records) {
		sr.height += legendLineHeight
	}
}

func (sr *svgRenderer) arrangeVertically() {
	sr.originX = timeAxisWidth + sr.rowHeight/2
	sr.width = max(sr.originX+sr.lastRowOffset()+sr.rowHeight/2+imageMargin, minVerticalImageWidth)
	sr.wrapHeading()
	sr.wrapLabels()
	sr.makeRoomAlongTimeAxis()

	sr.originY = sr.headingHeight() + sr.rowMargin
	_, end := sr.toSVGPoint(sr.axisEnd, 0)
	sr.legendTop = end + 8
}

func (sr *svgRenderer) arrangeHorizontally() {
	d := sr.layout
	sr.originX = imageMargin + sr.nodeNameWidth() + 16
	sr.width = max(sr.originX+sr.axisEnd-sr.axisStart+imageMargin, minImageWidth)
	sr.wrapLabels()
	sr.makeRoomInLanes()
	sr.widenToFitText()
	sr.wrapHeading()

	sr.originY = sr.headingHeight() + sr.headerRowOffsets[d.Lanes]
	sr.legendTop = sr.originY + sr.lastRowOffset() + sr.rowMargin + axisHeight
	if len(d.Folds) > 0 {
		sr.legendTop += idleLabelHeight
		if d.opt.Detail != All {
			sr.legendTop += idleLabelHeight
		}
	}
}

// selectRecordRange sets the range of records to draw, and the part of the time axis that they
// cover.
func (sr *svgRenderer) selectRecordRange() {
	n := len(sr.traceLog.Records)
	most := sr.options.Max
	if most <= 0 {
		most = defaultMaxRecords
	}
	sr.endRecord = sr.options.To
	if sr.endRecord <= 0 || sr.endRecord > n {
		sr.endRecord = n
	}
	sr.firstRecord = max(0, min(sr.options.From, sr.endRecord))
	if sr.options.From == 0 && sr.options.To == 0 && n > most {
		// If only a part fits, show the last incident and a little of what led to it.
		sr.firstRecord = max(0, lastIncident(sr.traceLog)-most/16)
	}
	sr.endRecord = min(sr.endRecord, sr.firstRecord+most)
	sr.axisStart, sr.axisEnd = 0, sr.layout.Width
	if sr.firstRecord > 0 && sr.firstRecord < n {
		sr.axisStart = max(0, sr.layout.X[sr.firstRecord]-2*minTimeStepPx)
	}
	if sr.endRecord < n && sr.endRecord > 0 {
		sr.axisEnd = sr.layout.Head[sr.endRecord-1] + marginAfterLastEvent/2
	}
	sr.axisEnd = max(sr.axisEnd, sr.axisStart+marginAfterLastEvent)
}

func (sr *svgRenderer) headingHeight() int32 {
	h := int32(16)
	if n := int32(len(sr.titleLines)); n > 0 {
		h += titleHeight + (n-1)*titleLineHeight
	}
	if n := int32(len(sr.subtitleLines)); n > 0 {
		h += subtitleHeight + (n-1)*headerLineHeight
	}
	return h
}

func (sr *svgRenderer) nodeNameWidth() int32 {
	width := int32(16)
	for _, name := range sr.traceLog.Nodes[:sr.layout.rowCount] {
		width = max(width, textWidth([]byte(sr.fitName(name)))*nameFontPercent/100)
	}
	return width
}

// The maximum width of the name of a node or a kind of message, in px. An entry of the legend must
// fit in the narrowest image.
const (
	maxNameWidth         = 360
	maxVerticalNameWidth = 120
)

// fitName shortens the name of a node or a kind of message to its maximum width.
func (sr *svgRenderer) fitName(name string) string {
	if sr.layout.opt.Vertical {
		return ellipsize(name, maxVerticalNameWidth)
	}
	return ellipsize(name, maxNameWidth)
}

// toSVGPoint converts a position in the diagram to SVG coordinates. along is the position on the
// time axis, and across is the distance from the first lifeline, both in px.
func (sr *svgRenderer) toSVGPoint(along, across int32) (x, y int32) {
	if sr.layout.opt.Vertical {
		return sr.originX + across, sr.originY + along - sr.axisStart + sr.stretchBefore(along)
	}
	return sr.originX + along - sr.axisStart, sr.originY + across
}

func (sr *svgRenderer) rowOffset(r uint8) int32 { return int32(r) * sr.rowHeight }

func (sr *svgRenderer) lastRowOffset() int32 {
	return sr.rowOffset(uint8(max(sr.layout.rowCount-1, 0)))
}

// visibleArrows yields the indexes of the arrows that overlap the drawn part of the time axis.
func (sr *svgRenderer) visibleArrows() iter.Seq[int] {
	return func(yield func(int) bool) {
		for k := range sr.layout.Arrows {
			a := &sr.layout.Arrows[k]
			if int(a.Send) >= sr.endRecord || a.X2 < sr.axisStart || a.X1 > sr.axisEnd {
				continue
			}
			if !yield(k) {
				return
			}
		}
	}
}

// visibleEventMarks yields the indexes of the event symbols whose records are in the drawn range.
func (sr *svgRenderer) visibleEventMarks() iter.Seq[int] {
	return func(yield func(int) bool) {
		for k := range sr.layout.Marks {
			e := int(sr.layout.Marks[k].Event)
			if e >= sr.firstRecord && e < sr.endRecord && !yield(k) {
				return
			}
		}
	}
}

// clipToTimeRange limits the interval from x1 to x2 to the drawn part of the time axis, and reports
// whether the two overlap.
func (sr *svgRenderer) clipToTimeRange(x1, x2 int32) (int32, int32, bool) {
	return max(x1, sr.axisStart), min(x2, sr.axisEnd), x1 <= sr.axisEnd && x2 >= sr.axisStart
}
