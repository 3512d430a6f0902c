package diagram

import (
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// SVG holds the rendering options that do not affect the layout. The zero value draws the whole
// run, up to the default Max.
type SVG struct {
	Title string
	About string // one sentence below the title
	Link  string // URL of the run; stored as metadata, and linked if http(s) or a fragment
	From  int    // only the records in [From, To) are drawn; if To is 0, up to the end
	To    int
	Max   int // maximum number of records to draw; 0: 2,000
	Theme Theme
	Uncut bool // wrap About and widen the image instead of truncating; ignored if vertical
}

// Theme is the background of a picture.
type Theme uint8

// The themes.
const (
	ThemeAuto Theme = iota // as the reader's system prefers
	ThemeLight
	ThemeDark
)

const defaultMax = 2000

// AppendSVG lays out the new records of log and appends the picture to dst. The picture is a single
// svg element without scripts, fonts or other external resources, usable as a document or an image.
// All text from the run is escaped. The output takes about 150 bytes per record.
func AppendSVG(dst []byte, d *Diagram, log *trace.Log, opt *Options, svg *SVG) []byte {
	d.Layout(log, opt)
	if svg == nil {
		svg = &SVG{}
	}
	p := picture{
		svgWriter: svgWriter{out: dst}, d: d, log: log, svg: svg, about: []string{svg.About},
	}
	p.measure()
	p.writeHeader()
	p.drawCutBands()
	p.drawAxis()
	p.drawLifelines()
	p.drawFolds()
	const clipped = `<g clip-path="url(#synod-window)">`
	p.raw(clipped)
	p.drawHairlines()
	p.drawArrows()
	// Draw labels over the lines, and crosses and marks over the labels, so that a label never
	// hides an event.
	if p.growsToFit() {
		p.raw("</g>")
		p.drawLabels()
		p.raw(clipped)
	} else {
		p.drawLabels()
	}
	p.drawCrosses()
	p.drawMarks()
	p.raw("</g>\n")
	p.drawLegend()
	p.raw("</svg>\n")
	return p.out
}

// writeHeader writes everything before the diagram. Screen readers read title and desc.
func (p *picture) writeHeader() {
	p.raw(`<svg xmlns="http://www.w3.org/2000/svg" role="img" aria-labelledby="synod-title ` +
		`synod-desc" `)
	p.printf(`viewBox="0 0 % %" width="%" height="%">`, p.width, p.height, p.width, p.height)
	p.raw("\n<title id=\"synod-title\">")
	p.text(p.title())
	p.raw("</title>\n<desc id=\"synod-desc\">")
	p.describe()
	p.raw("</desc>\n")
	if p.svg.Link != "" {
		p.raw("<metadata>")
		p.text(p.svg.Link)
		p.raw("</metadata>\n")
	}
	p.writeStyleSheet()
	p.defs()
	p.printf(`<rect class="paper" width="%" height="%"/>`, p.width, p.height)
	p.drawHeading()
}

func (p *picture) title() string {
	if p.svg.Title == "" {
		return "A run of Synod"
	}
	return p.svg.Title
}

// drawHeading writes the title, the sentence below it, and a footnote if only part of the run is
// drawn.
func (p *picture) drawHeading() {
	linked := isLinkable(p.svg.Link)
	if linked {
		p.raw(`<a href="`)
		p.text(p.svg.Link)
		p.raw(`" target="_top">`)
	}
	if p.svg.Title != "" {
		p.printf(`<text class="title" x="%" y="30">`, margin)
		p.text(ellipsize(p.svg.Title, (p.width-2*margin)*10/14))
		p.raw("</text>")
	}
	if linked {
		p.raw("</a>")
	}
	if p.svg.About != "" {
		for i, line := range p.about {
			y := p.headingHeight() - 22 + int32(i)*headerLine
			p.printf(`<text class="about" x="%" y="%">`, margin, y)
			p.text(ellipsize(line, p.aboutWidth()))
			p.raw("</text>")
		}
	}
	if p.from > 0 || p.to < len(p.log.Records) {
		p.printf(`<text class="tick" x="%" y="%">`, margin, p.height-12)
		p.printf("Events % to % of %; the others are left out.</text>", int32(p.from),
			int32(p.to-1), int32(len(p.log.Records)))
	}
	p.raw("\n")
}

// isLinkable reports whether a click on link can only open a page. Other schemes may run code.
func isLinkable(link string) bool {
	return strings.HasPrefix(link, "https://") || strings.HasPrefix(link, "http://") ||
		strings.HasPrefix(link, "#")
}

// describe writes a short description of the picture for screen readers.
func (p *picture) describe() {
	if p.svg.About != "" {
		p.text(p.svg.About)
		p.raw(" ")
	}
	p.printf("Space-time diagram of % nodes and % events. ", int32(p.d.rows), int32(p.to-p.from))
	sent, lost := int32(0), int32(0)
	for k := range p.arrowsShown() {
		sent++
		if p.d.Arrows[k].Flags&Lost != 0 {
			lost++
		}
	}
	p.printf("% messages, % of them lost.", sent, lost)
	for k := range p.marksShown() {
		if m := &p.d.Marks[k]; m.Kind == Violation {
			p.printf(" Event % ", int32(m.Event))
			p.text(p.d.Labels.Text(trace.Value(m.Label)))
			p.raw(".")
		}
	}
}
