package diagram

import (
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// maxSubtitleLines is the maximum number of lines into which SVG.About is wrapped.
const maxSubtitleLines = 5

// growsToFitText reports whether the image grows to fit its texts instead of truncating them.
func (sr *svgRenderer) growsToFitText() bool { return sr.options.Uncut && !sr.layout.opt.Vertical }

// growToFitText widens the image to the end of the last label, and wraps SVG.About.
func (sr *svgRenderer) growToFitText() {
	reach := func(x int32, label trace.Value) {
		if x != NoPlace {
			labelWidth := textWidth([]byte(sr.layout.Labels.Text(label)))
			sr.width = max(sr.width, sr.originX+x-sr.axisStart+labelWidth+imageMargin)
		}
	}
	for k := range sr.visibleArrows() {
		reach(sr.layout.Arrows[k].LabelX, trace.Value(sr.layout.Arrows[k].Label))
	}

	for k := range sr.visibleEventMarks() {
		reach(sr.layout.Marks[k].LabelX, trace.Value(sr.layout.Marks[k].Label))
	}
	sr.width = max(sr.width,
		min(textWidth([]byte(sr.options.Title))*14/10+3*imageMargin, 2*minImageWidth))
	for len(sr.subtitleLines) < maxSubtitleLines {
		last := len(sr.subtitleLines) - 1
		rest := sr.subtitleLines[last]
		fits := ellipsize(rest, sr.subtitleWidth())
		blank := strings.LastIndexByte(fits, ' ')
		if fits == rest || blank < 0 {
			return
		}
		sr.subtitleLines = append(sr.subtitleLines[:last], rest[:blank], rest[blank+1:])
		sr.originY += headerLineHeight
	}
}

// subtitleWidth returns the width available for one line of the subtitle, SVG.About. It is scaled
// down because text widths are estimated for the label font, which is smaller than the subtitle's.
func (sr *svgRenderer) subtitleWidth() int32 { return (sr.width - 2*imageMargin) * 10 / 11 }
