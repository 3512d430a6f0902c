package diagram

import (
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// A lane is a row that holds labels. Every node's lifeline has one lane above it (Before) and one
// below it (After). A few more lanes above the diagram hold labels about the whole run. Each lane
// is filled from left to right, so labels never overlap or move.
const (
	Before      uint8 = 0
	After       uint8 = 1
	FirstHeader uint8 = 2
	NoLane      uint8 = 255

	numHeaderRows = 3
)

// Dimensions of labels, in px.
const (
	lineHeight          = 14
	labelGapPx          = 9
	verticalLabelMargin = 10 // margin for a label between two vertical lifelines
	broadcastLabelShift = 24 // how far a broadcast's label moves if its arrows go both up and down
)

// labelExtent returns the space that label v takes along the time axis, in px.
func (d *Diagram) labelExtent(v trace.Value) int32 {
	if d.opt.Vertical {
		return lineHeight
	}
	return d.labelWidths[v-1] + labelGapPx
}

// placeLabel reserves space for label v on one side (lane) of node n's lifeline, at x or later, and
// returns the label's position.
func (d *Diagram) placeLabel(n trace.Node, lane uint8, v trace.Value, x int32) int32 {
	free := d.nextFreeLabelX(n, lane)
	x = max(x, *free)
	*free = x + d.labelExtent(v)
	d.extendToFitText(x + d.labelExtent(v))
	return x
}

// nextFreeLabelX returns a pointer to the first free position for labels on one side (lane) of node
// n's lifeline. In a vertical picture, two neighboring lifelines share the space between them.
func (d *Diagram) nextFreeLabelX(n trace.Node, lane uint8) *int32 {
	if d.opt.Vertical && lane == Before && n > 0 {
		n--
		lane = After
	}
	return &d.lifelines[n].nextFreeLabelX[lane]
}

// placeFullWidthLabel reserves a full-width line for label v in a vertical picture, below
// everything placed so far. Later events are placed below that line.
func (d *Diagram) placeFullWidthLabel(v trace.Value, x int32) int32 {
	if len(d.Head) > 0 {
		x = max(x, d.lastX()+lineHeight+minTimeStepPx)
	}
	for r := range d.rowCount {
		x = max(x, d.lifelines[r].nextFreeLabelX[After]+minTimeStepPx)
	}
	x = max(x, d.headerRowEndX[0])
	d.headerRowEndX[0] = x + d.labelExtent(v)
	for r := range d.rowCount {
		d.lifelines[r].nextFreeLabelX[After] = d.headerRowEndX[0]
	}
	d.timeColumn.startX = x + minTimeStepPx
	d.Lanes = 1
	d.extendToFitText(d.headerRowEndX[0])
	return x
}

// extendToFitText makes the picture wide enough for a text that ends at x.
func (d *Diagram) extendToFitText(x int32) { d.textEndX = max(d.textEndX, x) }

// placeBesideLifeline places label v above or below the lifeline of node n, whichever side has free
// space sooner. It prefers the side above.
func (d *Diagram) placeBesideLifeline(n trace.Node, v trace.Value, x int32) (int32, uint8) {
	lane := Before
	l := &d.lifelines[n]
	if l.nextFreeLabelX[Before] > x && l.nextFreeLabelX[After] < l.nextFreeLabelX[Before] {
		lane = After
	}
	return d.placeLabel(n, lane, v, x), lane
}

// placeHeaderLabel places label v in one of the rows above the diagram. It picks the first row that
// is free at x or, if none is, the row that becomes free soonest.
func (d *Diagram) placeHeaderLabel(v trace.Value, x int32) (int32, uint8) {
	if d.opt.Vertical {
		return d.placeFullWidthLabel(v, x), FirstHeader
	}
	best := 0
	for k := range numHeaderRows {
		if d.headerRowEndX[k] <= x {
			best = k
			break
		}
		if d.headerRowEndX[k] < d.headerRowEndX[best] {
			best = k
		}
	}
	x = max(x, d.headerRowEndX[best])
	d.headerRowEndX[best] = x + d.labelExtent(v)
	d.extendToFitText(x + d.labelExtent(v))
	d.Lanes = max(d.Lanes, int32(best+1))
	return x, FirstHeader + uint8(best)
}

// textWidth estimates the width of text, in px, in an 11 px system font. It errs on the high side,
// because the actual font is unknown and labels must not overlap.
func textWidth(text []byte) int32 {
	tenths := int32(0)
	for _, r := range string(text) {
		tenths += runeWidth(r)
	}
	return (tenths + 9) / 10
}

// runeWidth returns the width of r in tenths of a px.
func runeWidth(r rune) int32 {
	switch {
	case r >= 0x1f000: // mostly emoji
		return 140
	case r >= 0x1100 && r != '…':
		return 120
	case strings.ContainsRune("mwMW@%…—→↔ÆæŒœДЖМФШЩЫЮжфшщюω", r):
		return 103
	case r >= 0x370: // Greek, Cyrillic and other alphabets, which are wider than Latin
		return 80
	case strings.ContainsRune("ijlftrI.,:;'|!()[]{}- ", r):
		return 44
	case r >= 'A' && r <= 'Z':
		return 77
	}
	return 68
}
