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

const defaultMaxRecords = 2000

// AppendSVG lays out the new records of log and appends the picture to dst. The picture is a single
// svg element without scripts, fonts or other external resources, usable as a document or an image.
// All text from the run is escaped. The output takes about 150 bytes per record.
func AppendSVG(dst []byte, d *Diagram, log *trace.Log, opt *Options, svg *SVG) []byte {
	d.Layout(log, opt)
	if svg == nil {
		svg = &SVG{}
	}
	p := svgRenderer{
		svgWriter: svgWriter{out: dst}, layout: d, traceLog: log, options: svg,
		subtitleLines: []string{svg.About}, colorsValues: d.hasColorValues(),
	}
	p.computeDimensions()
	p.writeHeader()
	p.drawPartitionBands()
	p.drawAxis()
	p.drawLifelines()
	p.drawCollapsedIntervals()
	const clipped = `<g clip-path="url(#synod-window)">`
	p.writeRaw(clipped)
	p.drawCalloutLines()
	p.drawArrows()
	// Draw labels over the lines, and crosses and marks over the labels, so that a label never
	// hides an event.
	if p.growsToFitText() {
		p.writeRaw("</g>")
		p.drawLabels()
		p.writeRaw(clipped)
	} else {
		p.drawLabels()
	}
	p.drawLossCrosses()
	p.drawEventMarks()
	p.writeRaw("</g>\n")
	p.drawLegend()
	p.writeRaw("</svg>\n")
	return p.out
}

// writeHeader writes everything before the diagram. Screen readers read title and desc.
func (p *svgRenderer) writeHeader() {
	p.writeRaw(`<svg xmlns="http://www.w3.org/2000/svg" role="img" aria-labelledby="synod-title ` +
		`synod-desc" `)
	p.printf(`viewBox="0 0 % %" width="%" height="%">`, p.width, p.height, p.width, p.height)
	p.writeRaw("\n<title id=\"synod-title\">")
	p.writeEscaped(p.title())
	p.writeRaw("</title>\n<desc id=\"synod-desc\">")
	p.writeAltText()
	p.writeRaw("</desc>\n")
	if p.options.Link != "" {
		p.writeRaw("<metadata>")
		p.writeEscaped(p.options.Link)
		p.writeRaw("</metadata>\n")
	}
	p.writeStyleSheet()
	p.writeShapeDefs()
	p.printf(`<rect class="paper" width="%" height="%"/>`, p.width, p.height)
	p.drawHeading()
}

func (p *svgRenderer) title() string {
	if p.options.Title == "" {
		return "A run of Synod"
	}
	return p.options.Title
}

// drawHeading writes the title, the sentence below it, and a footnote if only part of the run is
// drawn.
func (p *svgRenderer) drawHeading() {
	linked := isSafeURL(p.options.Link)
	if linked {
		p.writeRaw(`<a href="`)
		p.writeEscaped(p.options.Link)
		p.writeRaw(`" target="_top">`)
	}
	if p.options.Title != "" {
		p.printf(`<text class="title" x="%" y="30">`, imageMargin)
		p.writeEscaped(ellipsize(p.options.Title, (p.width-2*imageMargin)*10/14))
		p.writeRaw("</text>")
	}
	if linked {
		p.writeRaw("</a>")
	}
	if p.options.About != "" {
		for i, line := range p.subtitleLines {
			y := p.headingHeight() - 22 + int32(i)*headerLineHeight
			p.printf(`<text class="about" x="%" y="%">`, imageMargin, y)
			p.writeEscaped(ellipsize(line, p.subtitleWidth()))
			p.writeRaw("</text>")
		}
	}
	if p.firstRecord > 0 || p.endRecord < len(p.traceLog.Records) {
		p.printf(`<text class="tick" x="%" y="%">`, imageMargin, p.height-12)
		p.printf("Events % to % of %; the others are left out.</text>", int32(p.firstRecord),
			int32(p.endRecord-1), int32(len(p.traceLog.Records)))
	}
	p.writeRaw("\n")
}

// isSafeURL reports whether a click on link can only open a page. Other schemes may run code.
func isSafeURL(link string) bool {
	return strings.HasPrefix(link, "https://") || strings.HasPrefix(link, "http://") ||
		strings.HasPrefix(link, "#")
}

// writeAltText writes a short description of the picture for screen readers.
func (p *svgRenderer) writeAltText() {
	if p.options.About != "" {
		p.writeEscaped(p.options.About)
		p.writeRaw(" ")
	}
	p.printf("Space-time diagram of % nodes and % events. ", int32(p.layout.rowCount),
		int32(p.endRecord-p.firstRecord))
	sent, lost := int32(0), int32(0)
	for k := range p.visibleArrows() {
		sent++
		if p.layout.Arrows[k].Flags&Lost != 0 {
			lost++
		}
	}
	p.printf("% messages, % of them lost.", sent, lost)
	for k := range p.visibleEventMarks() {
		if m := &p.layout.Marks[k]; m.Kind == Violation {
			p.printf(" Event % ", int32(m.Event))
			p.writeEscaped(p.layout.Labels.Text(trace.Value(m.Label)))
			p.writeRaw(".")
		}
	}
}
