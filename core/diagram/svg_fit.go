package diagram

import (
	"cmp"
	"slices"

	"github.com/synodlab/synod/core/trace"
)

// The layout gives each label one line, and truncates a long one, because the playground can show
// the rest on demand. A picture cannot. This file wraps the whole text to the width that the layout
// has reserved, and enlarges the image to make room for the additional lines.

// maxWrappedLabelRunes bounds the size of a picture, in which every record may repeat one text.
const maxWrappedLabelRunes = 1000

// Text widths are estimated for the font of labels. These are the widths of the other fonts, in
// percent of that one.
const (
	titleFontPercent    = 165
	subtitleFontPercent = 114
	nameFontPercent     = 124
)

// A wrappedLabel is the label of an arrow or an event symbol, broken into lines.
type wrappedLabel struct {
	lines []string
	class string
	along int32 // its position on the time axis
	hue   uint8
	row   uint8
	lane  uint8
}

// extraHeight returns the height that a label needs beyond its first line.
func (l *wrappedLabel) extraHeight() int32 { return int32(max(len(l.lines)-1, 0)) * lineHeight }

// A stretch is space that a vertical picture inserts into the time axis, for the lines of a note.
type stretch struct {
	along int32 // the position before which it is inserted
	total int32 // the space inserted up to there, including this stretch
}

// wrapLabels collects the labels to draw.
func (sr *svgRenderer) wrapLabels() {
	d := sr.layout
	var text []byte
	for k := range sr.visibleArrows() {
		a := &d.Arrows[k]
		if a.LabelX == NoPlace || int(a.Send) < sr.firstRecord {
			continue
		}
		label := wrappedLabel{
			class: "t",
			along: a.LabelX,
			hue:   sr.arrowHue(a),
			row:   a.From,
			lane:  Before,
		}
		if a.Flags&Below != 0 {
			label.lane = After
		}
		text = AppendLabel(text[:0], sr.traceLog, d.opt.Words, int(a.Send))
		sr.addWrappedLabel(label, text, trace.Value(a.Label))
	}

	for k := range sr.visibleEventMarks() {
		m := &d.Marks[k]
		if m.LabelX == NoPlace {
			continue
		}
		label := wrappedLabel{
			class: eventLabelCSSClass(m.Kind),
			along: m.LabelX,
			hue:   sr.markHue(m),
			row:   m.Row,
			lane:  m.Lane,
		}
		text = d.appendMarkLabel(text[:0], sr.traceLog, &sr.traceLog.Records[m.Event], m.Kind)
		sr.addWrappedLabel(label, text, trace.Value(m.Label))
	}
}

// addWrappedLabel adds a label with its whole text. placed is its text in the layout.
func (sr *svgRenderer) addWrappedLabel(label wrappedLabel, text []byte, placed trace.Value) {
	whole := string(truncate(text, maxWrappedLabelRunes))
	switch {
	case !sr.layout.opt.Vertical:
		label.lines = wrap(whole, sr.layout.labelWidths[placed-1])
	case label.lane >= FirstHeader:
		label.lines = wrap(whole, sr.width-timeAxisWidth-imageMargin)
	default:
		label.lines = []string{sr.fitBetweenLifelines(whole)}
	}
	sr.labels = append(sr.labels, label)
}

// makeRoomInLanes moves the lifelines and header rows of a horizontal picture apart, as far as the
// tallest labels need.
func (sr *svgRenderer) makeRoomInLanes() {
	var beside int32
	var above [numHeaderRows]int32
	for i := range sr.labels {
		l := &sr.labels[i]
		if l.lane >= FirstHeader {
			above[l.lane-FirstHeader] = max(above[l.lane-FirstHeader], l.extraHeight())
		} else {
			beside = max(beside, l.extraHeight())
		}
	}
	sr.rowHeight += 2 * beside
	sr.rowMargin += beside

	sr.headerRowOffsets[0] = sr.rowMargin
	if sr.showsCutLinks {
		sr.headerRowOffsets[0] += partitionLabelHeight
	}
	for row, extra := range above {
		sr.headerRowOffsets[row+1] = sr.headerRowOffsets[row] + headerLineHeight + extra
	}
}

// makeRoomAlongTimeAxis stretches the time axis of a vertical picture before each wrapped note.
func (sr *svgRenderer) makeRoomAlongTimeAxis() {
	var total int32
	for i := range sr.labels {
		// Only notes have several lines here, and they are sorted by position.
		if l := &sr.labels[i]; l.extraHeight() > 0 {
			total += l.extraHeight()
			sr.stretches = append(sr.stretches, stretch{along: l.along, total: total})
		}
	}
}

// stretchBefore returns the space that has been inserted into the time axis up to a position.
func (sr *svgRenderer) stretchBefore(along int32) int32 {
	n, _ := slices.BinarySearchFunc(sr.stretches, along+1, func(s stretch, x int32) int {
		return cmp.Compare(s.along, x)
	})
	if n == 0 {
		return 0
	}
	return sr.stretches[n-1].total
}

// widenToFitText widens a horizontal picture to the end of its last label and, within limits, of
// its title.
func (sr *svgRenderer) widenToFitText() {
	reach := func(along int32, line string) {
		x, _ := sr.toSVGPoint(along, 0)
		sr.width = max(sr.width, x+textWidth([]byte(line))+imageMargin)
	}
	for _, l := range sr.labels {
		for _, line := range l.lines {
			reach(l.along, line)
		}
	}
	for _, b := range sr.bands {
		if b.label != "" {
			reach(b.labelX, b.label)
		}
	}

	titleWidth := textWidth([]byte(sr.options.Title))*titleFontPercent/100 + 3*imageMargin
	sr.width = max(sr.width, min(titleWidth, 2*minImageWidth))
}

// wrapHeading breaks the title and the text below it into lines as wide as the image.
func (sr *svgRenderer) wrapHeading() {
	space := sr.width - 2*imageMargin
	sr.titleLines = wrap(sr.options.Title, space*100/titleFontPercent)
	sr.subtitleLines = wrap(sr.options.About, space*100/subtitleFontPercent)
}
