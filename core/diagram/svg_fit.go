package diagram

import (
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// aboutLinesMax is the maximum number of lines into which SVG.About is wrapped.
const aboutLinesMax = 5

// growsToFit reports whether the image grows to fit its texts instead of truncating them.
func (p *picture) growsToFit() bool { return p.svg.Uncut && !p.d.opt.Vertical }

// growToFit widens the image to the end of the last label, and wraps SVG.About.
func (p *picture) growToFit() {
	reach := func(x int32, label trace.Value) {
		if x != NoPlace {
			p.width = max(p.width, p.left+x-p.x0+textWidth([]byte(p.d.Labels.Text(label)))+margin)
		}
	}
	for k := range p.arrowsShown() {
		reach(p.d.Arrows[k].LabelX, trace.Value(p.d.Arrows[k].Label))
	}
	for k := range p.marksShown() {
		reach(p.d.Marks[k].LabelX, trace.Value(p.d.Marks[k].Label))
	}
	p.width = max(p.width, min(textWidth([]byte(p.svg.Title))*14/10+3*margin, 2*minWidth))
	for len(p.about) < aboutLinesMax {
		last := len(p.about) - 1
		rest := p.about[last]
		fits := ellipsize(rest, p.aboutWidth())
		blank := strings.LastIndexByte(fits, ' ')
		if fits == rest || blank < 0 {
			return
		}
		p.about = append(p.about[:last], rest[:blank], rest[blank+1:])
		p.top += headerLine
	}
}

// aboutWidth returns the width available for one line of the subtitle, SVG.About. It is scaled down
// because text widths are estimated for the label font, which is smaller than the subtitle's.
func (p *picture) aboutWidth() int32 { return (p.width - 2*margin) * 10 / 11 }
