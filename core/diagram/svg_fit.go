package diagram

import (
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// maxSubtitleLines is the maximum number of lines into which SVG.About is wrapped.
const maxSubtitleLines = 5

// growsToFitText reports whether the image grows to fit its texts instead of truncating them.
func (p *svgRenderer) growsToFitText() bool { return p.options.Uncut && !p.layout.opt.Vertical }

// growToFitText widens the image to the end of the last label, and wraps SVG.About.
func (p *svgRenderer) growToFitText() {
	reach := func(x int32, label trace.Value) {
		if x != NoPlace {
			labelWidth := textWidth([]byte(p.layout.Labels.Text(label)))
			p.width = max(p.width, p.originX+x-p.axisStart+labelWidth+imageMargin)
		}
	}
	for k := range p.visibleArrows() {
		reach(p.layout.Arrows[k].LabelX, trace.Value(p.layout.Arrows[k].Label))
	}
	for k := range p.visibleEventMarks() {
		reach(p.layout.Marks[k].LabelX, trace.Value(p.layout.Marks[k].Label))
	}
	p.width = max(p.width,
		min(textWidth([]byte(p.options.Title))*14/10+3*imageMargin, 2*minImageWidth))
	for len(p.subtitleLines) < maxSubtitleLines {
		last := len(p.subtitleLines) - 1
		rest := p.subtitleLines[last]
		fits := ellipsize(rest, p.subtitleWidth())
		blank := strings.LastIndexByte(fits, ' ')
		if fits == rest || blank < 0 {
			return
		}
		p.subtitleLines = append(p.subtitleLines[:last], rest[:blank], rest[blank+1:])
		p.originY += headerLineHeight
	}
}

// subtitleWidth returns the width available for one line of the subtitle, SVG.About. It is scaled
// down because text widths are estimated for the label font, which is smaller than the subtitle's.
func (p *svgRenderer) subtitleWidth() int32 { return (p.width - 2*imageMargin) * 10 / 11 }
